package io.github.serfhandler.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessFamilyTest {
  /** So many that a server has time to react if the workers are killed first. */
  private static final int SERVERS = 100;

  /** Like nginx, a server replaces a worker that ends, and its workers lack the environment. */
  private static final String SCRIPT =
      """
      for server in $(seq %d); do
        while :; do env -i /bin/sh -c 'echo >>workers; exec /bin/sleep 60'; done &
      done
      wait
      """
          .formatted(SERVERS);

  @Test
  void aServerCannotReplaceItsKilledWorker(@TempDir Path folder) throws IOException {
    Path workers = Files.createFile(folder.resolve("workers"));
    ProcessFamily family = new ProcessFamily();
    try {
      Process unused =
          family.start(
              new ProcessBuilder("/bin/sh", "-c", SCRIPT)
                  .directory(folder.toFile())
                  .redirectError(ProcessBuilder.Redirect.DISCARD));
      Awaitility.await().atMost(ChildLog.TIMEOUT).until(() -> Files.size(workers) == SERVERS);
    } finally {
      family.kill();
    }

    assertThat(workers).content().hasLineCount(SERVERS);
  }
}
