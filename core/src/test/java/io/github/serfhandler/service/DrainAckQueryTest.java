package io.github.serfhandler.service;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DrainAckQueryTest {
  private static final String SERVICES = "svc=shop/web:80,shop/db:5432,blog/web:81";

  /**
   * Queries a node that subscribes to {@code product}. {@code down1} and {@code down2} are the
   * {@code down} tags of web1 and web2.
   */
  private static String ask(
      boolean inUse, String service, String product, String down1, String down2, String pending) {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("web1", "10.0.0.1", ALIVE, SERVICES, "down=" + down1),
                member("web2", "10.0.0.2", ALIVE, SERVICES, "down=" + down2)));
    ProductSubscription subscription = ProductSubscription.of(List.of(product), List.of());
    DrainAckQuery query =
        new DrainAckQuery("web1", service.isEmpty() ? List.of() : List.of(service), inUse);
    assertThat(DrainAckQuery.parse(query.payload())).isEqualTo(query);
    Snapshot snapshot = new Snapshot("lb", catalog, catalog.view(subscription), Map.of());
    return ResponseToken.NOT_YET
        .read(query.answer(snapshot, () -> Reason.other(pending)))
        .orElse("ok");
  }

  @Test
  void waitsUntilNobodyUsesTheService() {
    assertThat(ask(false, "shop/web:80", "shop", "", "", ""))
        .isEqualTo("shop/web:80 is still in rotation");
    assertThat(ask(false, "shop/web:80", "shop", "shop/web:80", "", "")).isEqualTo("ok");
    assertThat(ask(false, "shop/web:80", "shop", "shop/web", "", "updating haproxy.cfg"))
        .isEqualTo("updating haproxy.cfg");
    assertThat(
            LegacyReasons.readDrainAck(
                ask(false, "shop/web:80", "shop", "shop/web", "shop/web", "")))
        .isEqualTo(Reason.of(Reason.Code.FAIL_OPEN, "shop/web:80", ""));
    assertThat(ask(false, "", "shop", "shop/web", "", ""))
        .isEqualTo("shop/db:5432 is still in rotation");
    assertThat(ask(false, "", "shop", "shop/web,shop/db", "", "")).isEqualTo("ok");
  }

  @Test
  void waitsUntilAllUseTheServiceAgain() {
    assertThat(ask(true, "shop/web:80", "shop", "shop/web", "", ""))
        .isEqualTo(
            "shop/web:80 is not in rotation yet: its node does not report it as healthy yet");
    assertThat(ask(true, "", "shop", "", "", "")).isEqualTo("ok");
    assertThat(ask(true, "shop/new:90", "shop", "", "", ""))
        .isEqualTo("shop/new:90 is not known yet");
    assertThat(ask(true, "shop/new:90", "blog", "", "", "")).isEqualTo("ok");
  }

  @Test
  void saysThatItsSerfAgentDoesNotReachTheNode() {
    Catalog catalog = Catalog.of(List.of(member("web1", "10.0.0.1", FAILED, SERVICES)));
    ProductSubscription subscription = ProductSubscription.of(List.of("shop"), List.of());
    Snapshot snapshot = new Snapshot("lb", catalog, catalog.view(subscription), Map.of());
    DrainAckQuery known = new DrainAckQuery("web1", List.of("shop/web:80"), true);
    assertThat(ResponseToken.NOT_YET.read(known.answer(snapshot, () -> Reason.NONE)))
        .hasValue(
            "shop/web:80 is not in rotation: its Serf agent reports that web1 has failed; check the network"
                + " between them");
    DrainAckQuery unknown = new DrainAckQuery("web9", List.of("shop/web:80"), true);
    assertThat(ResponseToken.NOT_YET.read(unknown.answer(snapshot, () -> Reason.NONE)))
        .hasValue("its Serf agent does not know web9");
  }

  /** The files of such a node may be pending for an unrelated reason. */
  @Test
  void doesNotWaitForNodesThatDoNotSeeTheService() {
    assertThat(ask(false, "shop/web:80", "blog", "", "", "updating hosts")).isEqualTo("ok");
  }

  @Test
  void addsUpTheConnectionsOfASplitQuery() {
    String first = new OpenConnections(1, 2, 30, "").response();
    String second = new OpenConnections(3, 4, 9, "no socket").response();
    assertThat(OpenConnections.read(DrainAckQuery.merge(List.of(first, "ok", second), 3)))
        .contains(new OpenConnections(4, 6, 30, "no socket"));
    assertThat(DrainAckQuery.pending(DrainAckQuery.merge(List.of(first), 2))).isPresent();
    assertThat(DrainAckQuery.merge(List.of(first, "not yet: x"), 2)).isEqualTo("not yet: x");
  }
}
