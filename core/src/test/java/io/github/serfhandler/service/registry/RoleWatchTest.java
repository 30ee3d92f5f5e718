package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.ServiceMetadata;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the switch of an active/standby service between n1 and n2, in simulated time. */
class RoleWatchTest {
  private CheckedNode node = node("true", 0);

  private static CheckedNode node(String activeStandby, int fall) {
    return new CheckedNode(Map.of(ServiceMetadata.ACTIVE_STANDBY, activeStandby), fall);
  }

  private void seeActive(String... nodes) {
    boolean unused = node.services.checkLoop().updateCluster("n1", CheckedNode.healthyOn(nodes));
  }

  @ParameterizedTest
  @CsvSource({"true, 0, 100", "true, 3, 28000", "false, 0, 10000"})
  void aNewActiveInstanceMakesTheOldOneCheck(String activeStandby, int fall, int millis) {
    node = node(activeStandby, fall);
    node.run(2);
    node.respond("F");
    seeActive("n1", "n2");
    assertThat(node.untilChange()).isEqualTo(millis);
  }

  @Test
  void theOldInstanceMayStepDownALittleLater() {
    seeActive("n1", "n2");
    node.run(4);
    node.respond("F");
    assertThat(node.untilChange()).isEqualTo(1000);
  }

  @Test
  void aStandbyChecksWhenNoInstanceIsActive() {
    node.respond("F");
    seeActive("n2");
    node.run(62);
    seeActive();
    node.run(3);
    node.respond("P");
    assertThat(node.untilChange()).isLessThanOrEqualTo(1000);
  }

  @ParameterizedTest
  @CsvSource({"n1, 6", "n1 n2, 15"})
  void anInstanceWhoseCheckPassesStaysActive(String active, int runsInAMinute) {
    seeActive(active.split(" ", -1));
    assertThat(node.untilChange()).isEqualTo(60_000);
    assertThat(node.runs).isEqualTo(runsInAMinute);
  }

  @Test
  void aSingleFailureEndsQuicklyAndRollsNothingBack() {
    HealthGate gate = HealthGate.ofCurrentState(node.services);
    gate.begin();
    node.run(1);
    node.respond("FP");
    assertThat(node.untilChange()).isEqualTo(9000);
    assertThat(gate.result(/* isUsed= */ true).isFailure()).isFalse();
    assertThat(node.untilChange()).isEqualTo(2000);
  }
}
