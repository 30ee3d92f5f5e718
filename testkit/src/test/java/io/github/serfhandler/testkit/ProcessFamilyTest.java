package io.github.serfhandler.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import org.junit.jupiter.api.RepeatedTest;

class ProcessFamilyTest {
  /** Like nginx, it replaces a worker that ends, and its workers lack the environment. */
  private static final String SERVER =
      "while :; do env -i /bin/sh -c 'echo started; exec /bin/sleep 60'; done";

  /** Repeated, because a wrong order of the signals would depend on the process IDs. */
  @RepeatedTest(5)
  void aServerCannotReplaceItsKilledWorker() throws IOException {
    ProcessFamily family = new ProcessFamily();
    Process server = family.start(new ProcessBuilder("/bin/sh", "-c", SERVER));
    try (BufferedReader output = server.inputReader()) {
      assertThat(output.readLine()).isEqualTo("started");

      family.kill();

      assertThat(output.readLine()).isNull();
    }
  }
}
