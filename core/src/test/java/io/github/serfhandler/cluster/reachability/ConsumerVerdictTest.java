package io.github.serfhandler.cluster.reachability;

import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ConsumerVerdictTest {
  private static final Reason SILENT = Reason.other("no answer");
  private static final Reason CLOSED = Reason.unreachable("shop/web", "127.0.0.1:80", SILENT);
  private static final Instance WEB =
      ReachabilityTrackerTest.snapshot(
              new Member(
                  "web1", InetAddress.getLoopbackAddress(), 1, Map.of("svc", "shop/web:80"), ALIVE))
          .view()
          .instances("shop", "web")
          .get(0);

  private final Map<String, List<ConsumerReport>> uses = new HashMap<>();
  private final Map<String, Reason> reasons = new HashMap<>();

  private void user(String node, Reason reason, boolean isGuess, Map<String, Reason> unreached) {
    int reached = 2 - unreached.size();
    uses.put(
        node,
        List.of(
            new ConsumerReport(
                node,
                "",
                "shop/web",
                2,
                reached,
                new TreeMap<>(unreached),
                isGuess,
                false,
                /* omitsNodes= */ false)));
    reasons.put(node, reason);
  }

  private String failure(String... silent) {
    return ConsumerVerdict.failure(
        WEB, new ConsumerReports(uses, Set.of(), Set.of(silent)), reasons);
  }

  @Test
  void failsIfNoUserReachesIt() {
    assertThat(failure()).as("without users").isEmpty();
    user("lb1", CLOSED, false, Map.of());
    user("admin1", Reason.NONE, /* isGuess= */ true, Map.of());
    assertThat(failure())
        .isEqualTo(
            "lb1 cannot reach shop/web at 127.0.0.1:80, and no other consumer can: no"
                + " answer; open the service's port in the firewall, and check the network"
                + " between the nodes");
    assertThat(failure("lb2")).as("a silent node may reach it").isEmpty();
    user(
        "lb2",
        Reason.unreachable("shop/db", "127.0.0.1:1", Reason.other("x")),
        false,
        Map.of("web1", SILENT));
    assertThat(failure()).startsWith("lb1, lb2 cannot reach shop/web");
  }

  @Test
  void doesNotFailIfOneUserMayReachIt() {
    user("lb1", CLOSED, false, Map.of("web1", SILENT));
    for (Reason reason :
        List.of(
            Reason.NONE,
            Reason.other("haproxy.cfg is rejected by its check"),
            Reason.unreachable("shop/web", "127.0.0.1:80", Reason.of(Code.CONNECTING)),
            Reason.unreachable("shop/web", "127.0.0.1:81", SILENT))) {
      user("lb2", reason, false, Map.of("web1", SILENT));
      assertThat(failure()).as(reason.text()).isEmpty();
    }
  }

  @Test
  void believesTheCheckOfALoadBalancer() {
    user(
        "lb1",
        Reason.unreachable("shop/web", "", Reason.of(Code.BAD_RESPONSE, "", "with the status 503")),
        false,
        Map.of());
    assertThat(failure())
        .endsWith("503; for details, run on the consumer: serf-handler why shop/web");
  }
}
