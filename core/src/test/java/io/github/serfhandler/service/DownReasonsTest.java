package io.github.serfhandler.service;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.net.InetAddress;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DownReasonsTest {
  @Test
  void theRecordHasTheReasonsThatNoResponseHas() {
    ServiceRegistration web = new ServiceRegistration("shop", "web", 80).withReason("disk is full");
    Instance instance = new Instance("n1", InetAddress.getLoopbackAddress(), 80, web);
    assertThat(DownReasons.NONE.of("shop", "web", instance)).contains(Reason.other("disk is full"));
    DownReasons asked =
        new DownReasons(Map.of("n1", Map.of("shop/web:80", Reason.other("timeout"))));
    assertThat(asked.of("shop", "web", instance)).contains(Reason.other("timeout"));
  }

  /** The test uses as many services as a node's tags can mark as down. */
  @Test
  void cutsReasonsUntilTheResponseFits() {
    Map<String, Reason> reasons = new TreeMap<>();
    for (int i = 10; i < 28; i++) {
      reasons.put(
          "shop/web" + i + ":8080", Reason.since(Code.DRAINED, Instant.EPOCH, "é".repeat(500)));
    }
    byte[] answer = DownReasons.answer(reasons);
    assertThat(answer).hasSizeLessThanOrEqualTo(800);
    assertThat(JsonValue.parse(new String(answer, UTF_8)).asObject().members())
        .hasSize(18)
        .allSatisfy((service, reason) ->
            assertThat(LegacyReasons.readDown(reason.asText()).code()).isEqualTo(Code.DRAINED));
  }

  @Test
  void theRecordHasTheCurrentReasonOfADrain() {
    Reason drain = Reason.since(Code.DRAINED, Instant.EPOCH, "by alice: new disks");
    ServiceRegistration web =
        new ServiceRegistration("shop", "web", 80).withReason(LegacyReasons.write(drain));
    Reason earlier = Reason.since(Code.DRAINED, Instant.EPOCH, "by bob");
    DownReasons asked = new DownReasons(Map.of("n1", Map.of("shop/web:80", earlier)));
    assertThat(
            asked.of("shop", "web", new Instance("n1", InetAddress.getLoopbackAddress(), 80, web)))
        .contains(drain);
  }
}
