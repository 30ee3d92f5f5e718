package io.github.serfhandler.cluster.reachability;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.testing.Sites;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GuardChecksTest {
  private static final long ROUND = Duration.ofSeconds(2).toNanos();

  private final GuardChecks checks = new GuardChecks(new Random(1), 0);
  private final Map<InetSocketAddress, String> failures = new HashMap<>();
  private long now;
  private int connections;
  private boolean isAllowed = true;

  private void fail(String reason, String nodes) {
    Stream.of(nodes.split(" ", -1))
        .filter(node -> !node.isEmpty())
        .forEach(node -> failures.put(Sites.endpoint(node), reason));
  }

  /** Makes rounds of connections, and returns the nodes that are in rotation afterwards. */
  private String after(int rounds, String instances) {
    Snapshot snapshot = Sites.of(instances);
    List<Loss> losses = new ArrayList<>();
    for (Node node : snapshot.nodes()) {
      if (node.status() == MemberStatus.FAILED) {
        Instance one = node.instance(node.services().get(0));
        boolean isRetained = snapshot.view().all().contains(one);
        losses.add(
            new Loss(
                "shop", "web", one, GuardState.Cause.FAILED, Instant.EPOCH, 3, isRetained, false));
      }
    }
    boolean isActive = checks.update(snapshot, losses, service -> isAllowed, now);
    for (int i = 0; i < rounds && isActive; i++) {
      List<InetSocketAddress> due = checks.due(20, Set.of(), now);
      connections += due.size();
      checks.record(due, failures, now);
      now += ROUND;
    }
    return Sites.used(snapshot.select(checks.results(), ZonePreference.NONE));
  }

  private static String many(String zone, int count) {
    return IntStream.rangeClosed(1, count).mapToObj(i -> zone + i).collect(Collectors.joining(" "));
  }

  @ParameterizedTest
  @CsvSource({
    "a1 b1:retained b2:retained,      b1 b2,    a1",
    "a1 b1:retained b2:retained,      b1,       a1 b2",
    "a1 b1:retained b2:retained,      '',       a1 b1 b2",
    "a1 b1:retained b2:retained,      a1 b1 b2, a1 b1 b2",
    "b1:retained b2:retained,         b1,       b2",
    "b1:retained b2:retained,         b1 b2,    b1 b2",
    "a1:idle b1:retained b2:retained, b1 b2,    a1 b1 b2",
    "a1 b1:retained b2:unchecked,     b1 b2,    a1 b2",
  })
  void removesUnreachableInstancesOnlyBesideAReachableOne(
      String instances, String silent, String used) {
    fail(ConnectProbe.NO_ANSWER, silent);

    assertThat(after(2, instances)).isEqualTo(used);
  }

  @Test
  void connectsNeitherAfterASingleFailureNorIfTheSettingsForbidIt() {
    assertThat(after(9, "a1 a2 b1:failed")).isEqualTo("a1 a2");
    isAllowed = false;
    assertThat(after(9, "a1 b1:retained")).isEqualTo("a1 b1");

    assertThat(connections).isZero();
  }

  @Test
  void anInstanceOnAnAliveNodeNeedsTwoConnectionsWithoutAResponse() {
    checks.suspect(now);
    fail(ConnectProbe.NO_ANSWER, "b1");
    fail(ConnectProbe.REFUSED, "b2");

    assertThat(after(1, "a1 b1 b2")).isEqualTo("a1 b1 b2");
    assertThat(after(1, "a1 b1 b2")).isEqualTo("a1 b2");
    now += Duration.ofSeconds(30).toNanos();
    assertThat(after(0, "a1 b1 b2")).as("the suspicion has ended").isEqualTo("a1 b1 b2");
  }

  @Test
  void anInstanceStaysOutUntilItRespondsOrSerfRediscoversIt() {
    checks.suspect(now);
    fail(ConnectProbe.NO_ANSWER, "b1 b2");

    assertThat(after(2, "a1 b1 b2:failed")).isEqualTo("a1");
    assertThat(after(0, "a1 b1:failed b2:failed")).isEqualTo("a1");
    assertThat(after(0, "a1 b1:retained b2:retained")).isEqualTo("a1");
    failures.clear();
    assertThat(after(0, "a1 b1 b2:retained")).isEqualTo("a1 b1");
    assertThat(after(6, "a1 b1 b2:retained")).isEqualTo("a1 b1 b2");
  }

  @Test
  void aNodeThatReachesMostInstancesOnlyTakesSamples() {
    checks.suspect(now);

    assertThat(after(10, many("a", 200))).isEqualTo(many("a", 200));
    assertThat(connections).isEqualTo(2 * 20);
  }

  @Test
  void anIsolatedNodeChecksAllInstancesAtTheFullRate() {
    checks.suspect(now);
    fail(ConnectProbe.NO_ANSWER, many("b", 90));

    assertThat(after(10, many("a", 10) + " " + many("b", 90))).isEqualTo(many("a", 10));
  }

  @Test
  void aRestartedDaemonUsesTheSavedResultsUntilItHasChecked() {
    checks.restore(
        new Reachability(Set.of(Sites.endpoint("a1")), Set.of(Sites.endpoint("b1"))), now);

    assertThat(after(0, "a1 b1:retained")).isEqualTo("a1");
    assertThat(after(1, "a1 b1:retained")).isEqualTo("a1 b1");
  }

  @Test
  void aSuspicionEndsAtItsDeadline() {
    checks.suspect(0);
    now = Duration.ofSeconds(28).toNanos();
    ObservedTask<Boolean> isActive =
        new ObservedTask<>(() -> checks.update(Sites.of("a1 a2"), List.of(), any -> true, now));
    assertThat(isActive.get()).isTrue();
    now += ROUND;
    assertThat(isActive.after(Duration.ofNanos(ROUND))).isFalse();
  }
}
