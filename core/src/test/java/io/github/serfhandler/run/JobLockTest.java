package io.github.serfhandler.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JobLockTest {
  private static final long SELF = ProcessHandle.current().pid();

  @TempDir Path folder;

  private Path record(long pid) throws IOException {
    JobLock.acquire(folder, "job").started(pid);
    try (Stream<Path> files = Files.list(folder)) {
      return files.findFirst().orElseThrow();
    }
  }

  private OptionalLong running(String job) throws IOException {
    try (JobLock lock = JobLock.acquire(folder, job)) {
      return lock.running();
    }
  }

  @Test
  void aJobRunsAsLongAsItsProcessExists() throws Exception {
    Process job = new ProcessBuilder("cat").start();
    try {
      record(job.pid());
      assertThat(running("job")).hasValue(job.pid());
      assertThat(running("other job")).isEmpty();
    } finally {
      job.destroyForcibly().waitFor();
    }
    assertThat(running("job")).isEmpty();
  }

  /** Fields 1 to 3 of the lock file are the start time, the PID namespace and the boot ID. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void anotherProcessWithTheSameIdIsNotTheJob(int field) throws IOException {
    Path file = record(SELF);
    String[] fields = Files.readString(file).split(" ", -1);
    fields[field] = "1" + fields[field];
    Files.writeString(file, String.join(" ", fields));

    assertThat(running("job")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\0\0\0", "1", "99999999999999999999 1", "../self 1"})
  void aDamagedRecordBlocksNothing(String text) throws IOException {
    Files.writeString(record(SELF), text);

    assertThat(running("job")).isEmpty();
  }

  @Test
  void ignoresTheFileOfAnotherUserAndStillProtectsTheJob() throws IOException {
    assumeTrue(Files.getAttribute(folder, "unix:uid").equals(0), "run as root");
    Files.setAttribute(record(SELF), "unix:uid", 65534);

    assertThat(running("job")).isEmpty();
    record(SELF);
    assertThat(running("job")).hasValue(SELF);
  }

  @Test
  void ignoresLinksAndFilesThatOthersCanWrite() throws IOException {
    Path file = record(SELF);
    Path moved = Files.move(file, folder.resolve("moved"));
    Files.createSymbolicLink(file, moved);
    assertThat(running("job")).isEmpty();

    Files.delete(file);
    Files.createLink(file, moved);
    assertThat(running("job")).isEmpty();

    Files.delete(moved);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-rw-rw-"));
    assertThat(running("job")).isEmpty();
  }
}
