package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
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
    "passing, false, healthy",
    "warning, false, healthy",
    "pending, false, starting",
    "critical, false, unhealthy",
    "critical, true, drained"
  })
  void translatesTheStatusOfChecks(String status, boolean isDrained, String word) {
    assertThat(InstanceState.ofChecks(status, isDrained).word()).isEqualTo(word);
  }
}
