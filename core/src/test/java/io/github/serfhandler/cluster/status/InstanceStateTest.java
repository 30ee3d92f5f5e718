package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class InstanceStateTest {
  @ParameterizedTest
  @CsvSource({
    "ALIVE, '', OTHER, healthy",
    "ALIVE, a/b, CHECK_FAILED, unhealthy",
    "ALIVE, a/b, DRAINED, drained",
    "ALIVE, a/b, SET_BY_HAND, drained",
    "ALIVE, a/b, AWAITING_CHECK, starting",
    "ALIVE, a/b, OTHER, unknown",
    "FAILED, a/b, DRAINED, node failed",
    "LEAVING, '', OTHER, node left"
  })
  void combinesTheNodeTheTagAndTheReason(MemberStatus node, String down, Code code, String word) {
    Map<String, String> tags = Map.of("svc", "a/b:1", "down", down);
    Member member = new Member("n", InetAddress.getLoopbackAddress(), 1, tags, node);
    ServiceRegistration service = Catalog.of(List.of(member)).nodes().get(0).services().get(0);
    assertThat(InstanceState.of(node, service, Reason.of(code)).word()).isEqualTo(word);
  }

  @ParameterizedTest
  @CsvSource({
    "passing, false, false, healthy",
    "warning, false, false, healthy",
    "pending, false, false, starting",
    "critical, false, false, unhealthy",
    "critical, true, false, drained",
    "critical, false, true, standby",
    "passing, false, true, healthy"
  })
  void translatesTheStatusOfChecks(
      String status, boolean isDrained, boolean isActiveStandby, String word) {
    JsonObject entry =
        JsonObject.builder()
            .put("status", status)
            .put("drained", isDrained)
            .put("active_standby", isActiveStandby)
            .build();
    assertThat(InstanceState.ofLocal(entry).word()).isEqualTo(word);
  }
}
