package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;

/**
 * Makes single {@code fsync} calls of a process stall or fail, and kills the process after it has
 * replaced a file. It needs gcc, but no privileges. Confined to the test's thread.
 */
final class InjectedFaults {
  private final Path folder;
  private final Set<Path> syncFaults = new HashSet<>();
  private int hits;

  InjectedFaults(Programs programs, Path folder) {
    this.folder = folder;
    Path source = Path.of("src/test/history/faults.c").toAbsolutePath();
    PackagedProgram compiler =
        programs.shell(folder, "gcc -shared -fPIC -o faults.so '" + source + "' -ldl");
    assertThat(compiler.status()).as(compiler.toString()).isZero();
  }

  void preload(ProcessBuilder process) {
    process.environment().put("LD_PRELOAD", folder.resolve("faults.so").toString());
    process.environment().put("FAULTS", folder.toString());
  }

  /**
   * Disturbs the next one or two syncs of a file that contains a text.
   *
   * @param text empty for every sync, or {@code DIRECTORY} for those of directories
   */
  void disturbSyncs(int count, String text, Duration stall, boolean fails) throws IOException {
    for (int i = 0; i < count; i++) {
      syncFaults.add(arm("sync" + i, stall.toMillis() + (fails ? " 1 " : " 0 ") + text));
    }
  }

  /** Kills the process as soon as it has replaced a file whose path contains a text. */
  void killAfterWriting(String text) throws IOException {
    Path unused = arm("kill", "0 0 " + text);
  }

  private Path arm(String name, String line) throws IOException {
    return Files.move(Files.writeString(folder.resolve("next"), line), folder.resolve(name));
  }

  /** Withdraws the faults that have not occurred. */
  void disarm() throws IOException {
    for (Path fault : syncFaults) {
      hits += Files.deleteIfExists(fault) ? 0 : 1;
    }
    syncFaults.clear();
    Files.deleteIfExists(folder.resolve("kill"));
  }

  /** Returns how many syncs had stalled or failed at the last {@link #disarm}. */
  int hits() {
    return hits;
  }
}
