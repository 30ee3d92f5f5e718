package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how a failed run or a load balancer's request speeds up a check, in simulated time. */
class SuspicionTest {
  private CheckedNode node = new CheckedNode();

  /** The failure begins directly after a run, which is the worst case. */
  @ParameterizedTest
  @CsvSource({
    "F, false, 0, 12000",
    "H, false, 0, 17000",
    "F, true, 0, 3000",
    "H, true, 0, 8000",
    "F, false, 3, 30000",
    "F, true, 3, 30000",
    "F, true, 1, 10000"
  })
  void confirmsAFailureUnlessFallIsSet(String response, boolean isSuspected, int fall, int millis) {
    node = new CheckedNode(Map.of(), fall);
    node.isSuspected = isSuspected;
    node.respond(response);
    assertThat(node.untilChange()).isEqualTo(millis);
  }

  @ParameterizedTest
  @CsvSource({"F, 4500", "H, 9500"})
  @Tag("slow")
  void aLastingSuspicionStillFindsAFailureSoon(String response, int millis) {
    node.isSuspected = true;
    node.run(301);
    node.respond(response);
    assertThat(node.untilChange()).isEqualTo(millis);
  }

  @ParameterizedTest
  @CsvSource({"P, false, 6", "P, true, 24", "FFP, true, 15", "HHP, true, 12"})
  void anInstanceStaysInRotationWithFewRunsAMinute(
      String responses, boolean isSuspected, int runs) {
    node.isSuspected = isSuspected;
    node.respond(responses);
    assertThat(node.untilChange()).isEqualTo(60_000);
    assertThat(node.runs).isEqualTo(runs);
  }

  @ParameterizedTest
  @CsvSource({"F", "H"})
  void aLastingFailureReturnsToTheRegularInterval(String response) {
    node.isSuspected = true;
    node.respond(response);
    node.run(30);
    assertThat(node.runs).isLessThanOrEqualTo(13);
    node.runs = 0;
    node.run(60);
    assertThat(node.runs).isEqualTo(6);
  }

  /** Fails until the instance is out of rotation, and returns the milliseconds until its return. */
  private long failBriefly() {
    node.respond("F");
    assertThat(node.untilChange()).isLessThanOrEqualTo(12_000);
    node.respond("P");
    return node.untilChange();
  }

  @Test
  @Tag("slow")
  void aBriefFailureEndsQuicklyUnlessItRepeats() {
    for (int i = 0; i < 4; i++) {
      node.run(60);
      assertThat(failBriefly()).isEqualTo(3000);
    }
    assertThat(failBriefly()).isEqualTo(3000);
    assertThat(failBriefly()).isEqualTo(20_000);
    assertThat(failBriefly()).as("with the delay for flapping").isEqualTo(30_000);
  }

  private HealthGate failDuringAnUpdate() {
    HealthGate gate = HealthGate.ofCurrentState(node.services);
    gate.begin();
    node.run(1);
    node.respond("F");
    long unused = node.untilChange();
    assertThat(node.isInRotation()).isFalse();
    return gate;
  }

  private void assertWaits(HealthGate gate, String response, int seconds) {
    node.respond(response);
    for (int i = 0; i < seconds; i++) {
      node.run(1);
      assertThat(gate.result(/* isUsed= */ true).isFailure()).isFalse();
    }
  }

  @Test
  void errorsDuringAShortRestartRollNothingBack() {
    HealthGate gate = failDuringAnUpdate();
    assertWaits(gate, "F", 3);
    assertWaits(gate, "P", 3);
    assertThat(gate.result(/* isUsed= */ true)).isEqualTo(HealthGate.Result.HEALTHY);
  }

  @Test
  void errorsBeforeThePortClosesArePartOfTheRestart() {
    Registration web = node.services.checked().get(0);
    node.services.checkLoop().seePort(web, /* isOpen= */ true);
    HealthGate gate = failDuringAnUpdate();
    node.services.checkLoop().seePort(web, /* isOpen= */ false);
    assertWaits(gate, "R", 25);
    node.services.checkLoop().seePort(web, /* isOpen= */ true);
    assertWaits(gate, "P", 1);
    assertThat(gate.result(/* isUsed= */ true)).isEqualTo(HealthGate.Result.HEALTHY);
  }

  @Test
  void lastingErrorsFailTheHealthGate() {
    HealthGate gate = failDuringAnUpdate();
    node.run(4);
    assertThat(gate.result(/* isUsed= */ true).isFailure()).isTrue();
  }
}
