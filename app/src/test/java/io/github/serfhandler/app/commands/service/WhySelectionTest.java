package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WhySelectionTest {
  private static final ZonePreference ZONES = new ZonePreference(Set.of("shop/web"), 1);
  private static final InetAddress HOST = InetAddress.getLoopbackAddress();

  private static Member web(String name, String zone, int port, String down) {
    Map<String, String> tags = Map.of("svc", "shop/web:" + port, "zone", zone, "down", down);
    return new Member(name, HOST, 7946, tags, MemberStatus.ALIVE);
  }

  @ParameterizedTest
  @CsvSource({
    "'',       a1, OK,   uses its own zone a",
    "'',       b1, FAIL, is in zone b",
    "'',       x1, FAIL, is in no zone",
    "shop/web, b1, OK,   zone a has no healthy instance",
    "'',       c1, FAIL, cannot connect to it",
  })
  void explainsTheChoice(String down, String name, Result result, String finding) {
    Catalog catalog =
        Catalog.of(
            List.of(
                web("a1", "a", 1, down),
                web("b1", "b", 2, ""),
                web("c1", "c", 3, ""),
                web("x1", "", 4, "")));
    View view = catalog.view(ProductSubscription.of(List.of("shop"), List.of()));
    Reachability results =
        new Reachability(
            Set.of(new InetSocketAddress(HOST, 1)), Set.of(new InetSocketAddress(HOST, 3)));
    Snapshot snapshot = new Snapshot("a1", catalog, view, Map.of()).select(results, ZONES);
    Node node = snapshot.node(name).orElseThrow();

    WhyInstance.Step step =
        WhySelection.step(node.instance(node.services().get(0)), snapshot).orElseThrow();

    assertThat(step.result()).isEqualTo(result);
    assertThat(step.finding()).contains(finding);
  }
}
