package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstances;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.api.CatalogData.AnswerKey;
import io.github.serfhandler.network.api.Datacenter.ServiceEntry;
import io.github.serfhandler.service.DownReasons;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class CatalogDataTest {
  private final CatalogData data =
      new CatalogData(Snapshot.of(View.EMPTY), DownReasons.NONE, false);

  private static ServerResponse response(int length) {
    return ServerResponse.of("application/json", new byte[length]);
  }

  private boolean isKept(String key) {
    ServerResponse answer = data.answer(key(key), () -> response(1));
    return data.answer(key(key), () -> response(1)) == answer;
  }

  @Test
  void keepsOtherResponsesIfTwoRequestsMakeTheSameOne() {
    ServerResponse answer =
        data.answer(
            key("web"),
            () -> {
              ServerResponse unused = data.answer(key("web"), () -> response(1_200_000));
              return response(1_200_000);
            });

    assertThat(answer.body()).hasSize(1_200_000);
    assertThat(isKept("db")).isTrue();
  }

  @Test
  void keepsOnlySomeResponsesBeyondTwoMegabytes() {
    ServerResponse first = data.answer(key("0"), () -> response(1_200_000));
    for (int i = 1; i < 20; i++) {
      ServerResponse unused = data.answer(key("" + i), () -> response(900_000));
    }
    assertThat(data.answer(key("0"), () -> response(1))).isSameAs(first);
    assertThat(data.answer(key("1"), () -> response(1)).body()).hasSize(1);
    assertThat(isKept("db")).isTrue();
  }

  /** Only nodes whose registrations contain no reason have to be queried. */
  @Test
  void showsTheReasonOfARegistration() {
    Catalog members =
        Catalog.of(
            List.of(
                member("a", MemberStatus.ALIVE, "svc=shop/web:80", "down=shop/web"),
                member("b", MemberStatus.ALIVE, "svc=shop/web:80", "down=shop/web"),
                member("c", MemberStatus.ALIVE, "svc=shop/web:80")));
    Node told = members.nodes().get(0).with(one -> one.withReason("connection refused"));
    Catalog catalog = members.with(List.of(told));
    View view = catalog.view(ProductSubscription.of(List.of("shop"), List.of()));
    CatalogData shown =
        new CatalogData(new Snapshot("c", catalog, view, Map.of()), DownReasons.NONE, false);
    assertThat(shown.datacenter("shop").instances("web"))
        .extracting(entry -> entry.health().note())
        .contains("connection refused", "Agent alive and reachable");
    assertThat(shown.withoutReason()).containsExactly("b");
  }

  @Test
  void onlyTheIdOfTheCurrentRolePassesEvenIfTheServiceFailsOpen() {
    for (boolean failsOpen : List.of(false, true)) {
      CatalogData shown =
          new CatalogData(SharedInstances.primaryAndReplica(failsOpen), DownReasons.NONE, false);
      assertThat(shown.datacenter("shop").instances("pg"))
          .hasSize(4)
          .filteredOn(ServiceEntry::isPassing)
          .extracting(one -> one.node().name() + " " + one.id())
          .containsExactly("db1 primary", "db2 replica");
    }
  }

  private static CatalogData shown(Catalog catalog, @Nullable CatalogData previous) {
    View view = catalog.view(ProductSubscription.of(List.of("shop", "blog"), List.of()));
    return new CatalogData(
        new Snapshot("n0", catalog, view, Map.of()), DownReasons.NONE, true, previous);
  }

  @Test
  void reusesTheEntriesOfServicesOnUnchangedNodes() {
    Member db = member("a", MemberStatus.ALIVE, "svc=shop/db:1");
    Catalog first = Catalog.of(List.of(db, member("b", MemberStatus.ALIVE, "svc=shop/web:80")));
    Catalog second = first.update(List.of(db, member("b", MemberStatus.ALIVE, "svc=shop/web:81")));
    CatalogData before = shown(first, null);
    assertThat(shown(second, before).datacenter("shop").services().get("db"))
        .isSameAs(before.datacenter("shop").services().get("db"));
  }

  @Test
  @Tag("slow")
  void aCatalogThatFollowsRandomChangesEqualsANewOne() {
    Random random = new Random(1);
    List<String> services = List.of("shop/web:80", "shop/web:81,shop/web:80", "blog/db:1", "");
    List<String> others = List.of("down=shop/web", "down=blog/db", "zone=a", "zone=b");
    MemberStatus[] states = {
      MemberStatus.ALIVE, MemberStatus.ALIVE, MemberStatus.FAILED, MemberStatus.LEFT
    };
    Map<String, Member> members = new TreeMap<>();
    Catalog catalog = Catalog.EMPTY;
    CatalogData followed = null;
    for (int step = 0; step < 1000; step++) {
      String name = "n" + 3 * random.nextInt(6);
      String svc = "svc=" + services.get(random.nextInt(4));
      members.put(
          name, member(name, states[random.nextInt(4)], svc, others.get(random.nextInt(4))));
      if (random.nextInt(6) == 0) {
        members.remove(name);
      }
      catalog = catalog.update(List.copyOf(members.values()));
      followed = shown(catalog, followed);
      Catalog fresh = Catalog.of(List.copyOf(members.values()));
      assertThat(catalog.products()).isEqualTo(fresh.products());
      assertThat(catalog.services("shop")).isEqualTo(fresh.services("shop"));
      assertThat(catalog.healthy("shop", "web")).isEqualTo(fresh.healthy("shop", "web"));
      assertThat(followed.parts()).isEqualTo(shown(fresh, null).parts());
      assertThat(followed.withoutReason()).isEqualTo(shown(fresh, null).withoutReason());
    }
  }

  private static AnswerKey key(String path) {
    return AnswerKey.of(path, "");
  }

  /** A comparison of each ID with all instances would not finish within the timeout. */
  @Tag("slow")
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @Test
  void findsTheIdThatCollidesWithAGeneratedOneAmongManyContainers() {
    List<ServiceRegistration> services = new ArrayList<>();
    services.add(new ServiceRegistration("shop", "c7", 80));
    for (int port = 1; port <= 60_000; port++) {
      Listing.Entry entry =
          new Listing.Entry(
              "n1:c" + port + ":80", "", false, List.of(), JsonObject.EMPTY, ServiceMetadata.NONE);
      services.add(
          new ServiceRegistration("shop", "web", port)
              .with(InstanceMetadata.NONE.with(new Listing(List.of(entry), false))));
    }
    Catalog members =
        Catalog.of(
            List.of(
                new Member(
                    "n1",
                    InetAddress.getLoopbackAddress(),
                    7946,
                    Map.of("products", "shop"),
                    MemberStatus.ALIVE)));
    Catalog catalog = members.with(List.of(members.nodes().get(0).withRecorded(services)));
    Snapshot snapshot =
        new Snapshot(
            "n1",
            catalog,
            catalog.view(ProductSubscription.of(List.of("shop"), List.of())),
            Map.of());

    Datacenter shop = new CatalogData(snapshot, DownReasons.NONE, false).datacenter("shop");

    assertThat(
            shop.instances("web").stream().map(one -> one.id()).filter(id -> !id.endsWith(":80")))
        .containsExactly("n1:c7:80:registered");
  }
}
