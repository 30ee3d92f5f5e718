package io.github.serfhandler.app.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Waiting;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * A file system on a loop device that can lose its unsynced data. Confined to the test's thread.
 *
 * <p>Commands that run in this JVM must see the mount, so it has no namespace of its own. A
 * separate process unmounts it when the JVM ends, even by SIGKILL.
 */
final class LoopDisk implements AutoCloseable {
  static final List<String> FILE_SYSTEMS = List.of("ext4", "xfs");

  private final Process holder;

  /** Mounts a new file system on a new directory, or skips the test if that is not possible. */
  LoopDisk(Path directory, String fileSystem) throws IOException {
    holder =
        new ProcessBuilder("../scripts/checks/loop-disk", "hold", directory.toString(), fileSystem)
            .redirectErrorStream(true)
            .start();
    List<String> errors = awaitReady();
    Trial.require(
        errors.isEmpty(),
        "may not mount a loop device here: needs root, e2fsprogs and xfsprogs: " + errors);
  }

  /** Discards all unsynced data, and mounts the file system again. */
  void cutPower() throws IOException {
    holder.getOutputStream().write('\n');
    holder.getOutputStream().flush();
    assertThat(awaitReady()).isEmpty();
  }

  /** Returns the error messages of the current operation. */
  private List<String> awaitReady() {
    return holder.inputReader(UTF_8).lines().takeWhile(line -> !line.equals("ready")).toList();
  }

  @Override
  public void close() throws IOException {
    holder.getOutputStream().close();
    Waiting.until("the unmount", () -> assertThat(holder.isAlive()).isFalse());
    assertThat(holder.exitValue()).isZero();
  }
}
