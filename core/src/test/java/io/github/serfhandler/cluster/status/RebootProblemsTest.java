package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.service.DownReasons;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Follows what {@code status} reports on one of two nodes while the other, silent one reboots. */
class RebootProblemsTest {
  private static final String DAEMON = "config_peer=7947";
  private static final String SHUTDOWN = "serf_handler=shutdown";
  private static final String REBOOTING = "note node_rebooting";

  private long now = 1_000_000;
  private KnownNodes known = KnownNodes.NONE;

  @BeforeEach
  void meet() {
    List<String> unused = see(ALIVE, DAEMON);
    known = known.withHandler(List.of("lb1"));
  }

  /**
   * Returns the severity and code of each problem, with the known nodes as a command reads them.
   */
  private List<String> see(MemberStatus status, String... tags) {
    Member self = member("web1", "10.0.0.1", ALIVE);
    Catalog catalog = Catalog.of(List.of(self, member("lb1", "10.0.0.2", status, tags)));
    known = KnownNodes.parse(known.json()).next("web1", catalog, false, now);
    ClusterStatus silent =
        new ClusterStatus(Map.of(), Set.of("lb1"), Set.of(), Map.of(), List.of());
    return new ProblemAssembly(Duration.ZERO, () -> 0)
            .assemble(
                new Snapshot("web1", catalog, View.EMPTY, Map.of()),
                known,
                DownReasons.NONE,
                silent,
                ConsumerReports.NONE,
                List.of(),
                now)
            .stream()
            .map(one -> one.severity().word() + " " + one.code().word())
            .toList();
  }

  private void pass(Duration time) {
    now += time.toMillis();
  }

  @Test
  void aSlowRebootIsANoteThroughout() {
    assertThat(see(ALIVE, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    pass(Duration.ofMinutes(14));
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    assertThat(see(ALIVE)).as("Serf starts before the daemon").containsExactly(REBOOTING);
    pass(Duration.ofMinutes(2));
    assertThat(see(ALIVE)).containsExactly(REBOOTING);
  }

  @Test
  void aRebootThatSerfDoesNotNoticeIsANote() {
    assertThat(see(ALIVE, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    assertThat(see(ALIVE)).containsExactly(REBOOTING);
  }

  @Test
  void aMachineThatStaysOffIsAWarning() {
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    pass(Duration.ofMinutes(16));
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly("warning drained_node_overdue");
  }

  @Test
  void aDaemonThatDoesNotStartIsCritical() {
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    assertThat(see(ALIVE)).containsExactly(REBOOTING);
    pass(Duration.ofMinutes(3));
    assertThat(see(ALIVE)).containsExactly("critical daemon_unavailable");
  }

  @Test
  void aShutdownThatHangsIsCritical() {
    assertThat(see(ALIVE, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    pass(Duration.ofMinutes(3));
    assertThat(see(ALIVE, DAEMON, SHUTDOWN)).containsExactly("critical daemon_unavailable");
  }

  @Test
  void aFailureDirectlyAfterTheBootIsReported() {
    assertThat(see(FAILED, DAEMON, SHUTDOWN)).containsExactly(REBOOTING);
    assertThat(see(ALIVE, DAEMON)).containsExactly("critical daemon_unavailable");
    assertThat(see(FAILED, DAEMON)).containsExactly("critical node_isolated");
  }

  @Test
  void onlyAnUnexplainedLossOfTagsOrMembersSuggestsARestartOfSerf() {
    known = known.withReleases(Map.of("lb1", Release.CURRENT));
    Member self = member("web1", "10.0.0.1", ALIVE, DAEMON);
    Member other = member("lb1", "10.0.0.2", ALIVE, DAEMON);
    Member bare = member("lb1", "10.0.0.2", ALIVE);

    assertThat(suggestsRestart(self, bare)).isTrue();
    assertThat(suggestsRestart(member("web1", "10.0.0.1", ALIVE), other)).isTrue();
    assertThat(suggestsRestart(self)).isTrue();

    assertThat(suggestsRestart(self, other)).isFalse();
    assertThat(suggestsRestart(self, member("lb1", "10.0.0.2", FAILED))).isFalse();
    known = known.next("web1", Catalog.of(List.of(self)), /* mayHaveRestarted= */ true, now);
    pass(Duration.ofSeconds(5));
    assertThat(suggestsRestart(self)).as("lb1 has had time to rejoin").isFalse();
  }

  private boolean suggestsRestart(Member... members) {
    return known.suggestsRestart(Catalog.of(List.of(members)), now);
  }

  @Test
  void theOnlyInstanceOfAServiceIsStillMissed() {
    assertThat(see(FAILED, DAEMON, SHUTDOWN, "svc=shop/web:80", "down=shop/web:80"))
        .containsExactly("critical service_down");
  }
}
