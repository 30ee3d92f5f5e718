package io.github.serfhandler.app.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RejectedJoinsTest {
  private static final String ERROR = "No installed keys could decrypt the message";
  private boolean knowsNobody = true;
  private long now;
  private final RejectedJoins joins = new RejectedJoins(() -> knowsNobody, () -> now);

  /** The lines of Serf 0.9.4, followed by those of Serf 0.11.0. */
  @ParameterizedTest
  @CsvSource({
    "failed to receive: %s from=203.0.113.7:4711, 203.0.113.7",
    "failed to receive: %s from=[2001:db8::7]:4711, 2001:db8::7",
    "* Failed to join 2001:db8::7: %s, 2001:db8::7",
    "* Failed to join 203.0.113.7:7946: %s, 203.0.113.7",
    "[ERR] memberlist: failed to receive: no installed keys could decrypt the message from=203.0.113.7:45142, 203.0.113.7",
    "* failed to join 203.0.113.7:7946: no installed keys could decrypt the message, 203.0.113.7",
    "* failed to join [2001:db8::7]:7946: no installed keys could decrypt the message, 2001:db8::7"
  })
  void namesTheOtherMachineUntilItsAttemptsEnd(String line, String address) {
    joins.logged(line.formatted(ERROR));
    assertThat(joins.problems()).singleElement().asString().contains("keys differ", address + ";");

    now += RejectedJoins.EXPIRY.toNanos();
    assertThat(joins.problems()).isEmpty();
  }

  @Test
  void ignoresPacketsAndThisMachine() {
    joins.logged("Decrypt packet failed: " + ERROR + " from=203.0.113.7:7946");
    joins.logged("failed to receive: " + ERROR + " from=127.0.0.1:4711");
    assertThat(joins.problems()).isEmpty();
  }

  @Test
  void endsWhenTheNodeHasOtherMembers() {
    joins.logged("Failed to join 203.0.113.7: " + ERROR);
    knowsNobody = false;
    assertThat(joins.problems()).isEmpty();
  }
}
