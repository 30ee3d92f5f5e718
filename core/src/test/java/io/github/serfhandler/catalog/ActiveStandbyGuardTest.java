package io.github.serfhandler.catalog;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.MemberStatus;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the mass-loss guard with a leader on db1 and a standby on db2. */
class ActiveStandbyGuardTest {
  private static final String[] ACTIVE = {"svc=shop/db:1"};
  private static final String[] STANDBY = {"svc=shop/db:1", "down=shop/db", "starting=shop/db"};
  private static final InstanceMetadata MARKED =
      new InstanceMetadata(
          new ServiceMetadata(List.of(), Map.of(ServiceMetadata.ACTIVE_STANDBY, "true")));

  private final MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
  private Instant now = Instant.EPOCH;

  /** Returns the nodes in rotation; two more nodes have the same status as db1. */
  private List<String> pass(MemberStatus first, MemberStatus second, String[] secondTags) {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("app", "10.0.0.9", ALIVE),
                member("db1", "10.0.0.1", first, ACTIVE),
                member("db2", "10.0.0.2", second, secondTags),
                member("x1", "10.0.0.3", first),
                member("x2", "10.0.0.4", first)));
    catalog =
        catalog.with(
            catalog.nodes().stream().map(node -> node.with(one -> one.with(MARKED))).toList());
    now = now.plusSeconds(1);
    return guard
        .pass(
            catalog,
            ProductSubscription.of(List.of("shop"), List.of()),
            MassLossGuard.Own.UNKNOWN,
            false,
            now)
        .instances("shop", "db")
        .stream()
        .map(Instance::node)
        .toList();
  }

  @Test
  void neverRetainsAStandby() {
    assertThat(pass(ALIVE, ALIVE, STANDBY)).containsExactly("db1");
    assertThat(pass(FAILED, FAILED, STANDBY)).containsExactly("db1");
  }

  @ParameterizedTest
  @EnumSource(names = {"FAILED", "LEFT"})
  void aPromotedStandbyReplacesTheRetainedLeader(MemberStatus status) {
    assertThat(pass(ALIVE, ALIVE, STANDBY)).containsExactly("db1");
    assertThat(pass(status, ALIVE, STANDBY)).containsExactly("db1");
    assertThat(pass(status, ALIVE, ACTIVE)).containsExactly("db2");
    assertThat(pass(status, ALIVE, STANDBY)).isEmpty();
  }
}
