package io.github.serfhandler.catalog;

import static io.github.serfhandler.catalog.Fixtures.instance;
import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class CatalogTest {
  private static final ProductSubscription P = ProductSubscription.of(List.of("p"), List.of());

  @Test
  void ordersInstancesByNodeThenPort() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("test10", "10.0.0.10", MemberStatus.ALIVE, "svc=p/web:80"),
                member("test2", "10.0.0.2", MemberStatus.ALIVE, "svc=p/web:8080,p/web:80"),
                member("test1", "::1", MemberStatus.ALIVE, "svc=p/web:80")));
    assertThat(catalog.view(P).instances("p", "web"))
        .containsExactly(
            instance("test1", "::1", 80),
            instance("test2", "10.0.0.2", 80),
            instance("test2", "10.0.0.2", 8080),
            instance("test10", "10.0.0.10", 80));
    assertThat(catalog.nodes()).extracting(Node::name).containsExactly("test1", "test2", "test10");
  }

  @Test
  void ordersAliveAndFailedInstances() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("b", MemberStatus.FAILED, "svc=p/web:2,p/web:1"),
                member("a", MemberStatus.FAILED, "svc=p/web:2,p/web:1"),
                member("c", MemberStatus.ALIVE, "svc=p/web:2,p/web:1")));
    View all = new Snapshot("c", catalog, catalog.view(P), Map.of()).withFailed();
    assertThat(all.instances("p", "web"))
        .containsExactly(
            instance("a", "10.0.0.1", 1),
            instance("a", "10.0.0.1", 2),
            instance("b", "10.0.0.1", 1),
            instance("b", "10.0.0.1", 2),
            instance("c", "10.0.0.1", 1),
            instance("c", "10.0.0.1", 2));
  }

  @Test
  void leavesOutInstancesThatAreDown() {
    View view =
        Catalog.of(
                List.of(
                    member("a", MemberStatus.ALIVE, "svc=p/web:1,p/db:2,p/x:3", "down=p/web,p/x"),
                    member("b", MemberStatus.ALIVE, "svc=p/web:1,p/db:2"),
                    member("c", MemberStatus.FAILED, "svc=p/web:1", "down=p/web")))
            .view(P);
    assertThat(view.instances("p", "web")).containsExactly(instance("b", "10.0.0.1", 1));
    assertThat(view.down("p", "web")).containsExactly(instance("a", "10.0.0.1", 1));
    assertThat(view.instances("p", "db")).hasSize(2);
    assertThat(view.down("p", "db")).isEmpty();
    assertThat(view.services("p")).doesNotContainKey("x"); // The only instance of x is down.
    assertThat(view.down("p", "x")).hasSize(1);
  }

  @Test
  void leavesOutTheInstanceAtOneAddress() {
    String services = "svc=p/web:10.0.0.2:1,p/web:1";
    View view =
        Catalog.of(List.of(member("a", MemberStatus.ALIVE, services, "down=p/web:10.0.0.2:1")))
            .view(P);
    assertThat(view.instances("p", "web")).containsExactly(instance("a", "10.0.0.1", 1));
    assertThat(view.down("p", "web")).containsExactly(instance("a", "10.0.0.2", 1));
  }

  @Test
  void leavesOutNothingIfAllInstancesAreDown() {
    List<Member> members =
        new ArrayList<>(
            List.of(
                member("b", MemberStatus.ALIVE, "svc=p/web:1", "down=p/web"),
                member("a", MemberStatus.ALIVE, "svc=p/web:1", "down=p/web"),
                member("c", MemberStatus.FAILED, "svc=p/web:1")));
    View view = Catalog.of(members).view(P);
    assertThat(view.instances("p", "web")).extracting(Instance::node).containsExactly("a", "b");
    assertThat(view.down()).isEmpty();
    members.add(member("d", MemberStatus.ALIVE, "svc=p/web:1"));
    view = Catalog.of(members).view(P);
    assertThat(view.instances("p", "web")).extracting(Instance::node).containsExactly("d");
    assertThat(view.down("p", "web")).extracting(Instance::node).containsExactly("a", "b");
  }

  @Test
  void neverShowsInstancesThatHaveNotWorkedYet() {
    String[] failed = {"svc=shop/web:80", "down=shop/web:80"};
    String[] added = {"svc=shop/web:80", "down=shop/web:80", "starting=shop/web:80"};
    assertThat(shown(added, added)).isEmpty();
    assertThat(shown(failed, added)).isEmpty();
    assertThat(shown(failed, added, failed)).containsExactly("node0", "node2");
  }

  private static List<String> shown(String[]... tags) {
    List<Member> members = new ArrayList<>();
    for (String[] one : tags) {
      members.add(Fixtures.member("node" + members.size(), MemberStatus.ALIVE, one));
    }
    View view = Catalog.of(members).view(ProductSubscription.of(List.of("shop"), List.of()));
    assertThat(view.withDown().instances("shop", "web")).hasSize(tags.length);
    return view.instances("shop", "web").stream().map(Instance::node).toList();
  }

  @Test
  void leavesOutThePublicServiceOfAnObservedProductOnly() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("a", MemberStatus.ALIVE, "svc=q/public:1,q/web:2", "down=q/public,q/web")));
    View view = catalog.view(ProductSubscription.of(List.of(), List.of("q")));
    assertThat(view.services("q")).isEmpty();
    assertThat(view.down().get("q")).containsOnlyKeys("public");
  }

  @Test
  void showsOnlyAliveMembers() {
    List<Member> members = new ArrayList<>();
    for (MemberStatus status : MemberStatus.values()) {
      members.add(member(status.word(), status, "svc=p/web:80", "products=p"));
    }
    assertThat(Catalog.of(members).view(P).instances("p", "web"))
        .extracting(Instance::node)
        .containsExactly("alive");
  }

  @Test
  void showsAllSubscribedAndThePublicObservedServices() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member(
                    "a", MemberStatus.ALIVE, "svc=p/web:1,p/public:2,q/web:3,q/public:4,r/web:5"),
                member("b", MemberStatus.FAILED, "svc=p/dead:1")));
    View view = catalog.view(ProductSubscription.of(List.of("p", "none"), List.of("q", "r", "p")));
    assertThat(view.products().keySet()).containsExactly("none", "p", "q", "r");
    assertThat(view.services("p").keySet()).containsExactly("public", "web");
    assertThat(view.services("q").keySet()).containsExactly("public");
    assertThat(view.services("r")).isEmpty();
    assertThat(view.services("none")).isEmpty();
    assertThat(view.size()).isEqualTo(3);
  }

  @Test
  void listsTheProductsOfAliveAndFailedNodes() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("a", MemberStatus.ALIVE, "svc=q/web:1,p/web:1"),
                member("b", MemberStatus.FAILED, "svc=f/web:1", "products=g"),
                member("c", MemberStatus.LEFT, "svc=left/web:1")));
    assertThat(catalog.products()).containsExactly("f", "g", "p", "q");
  }

  @Test
  void findsNodesByName() {
    List<Member> members = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      members.add(member("n" + i, MemberStatus.ALIVE));
    }
    Catalog catalog = Catalog.of(members);
    for (int i = 0; i < 50; i++) {
      String name = "n" + i;
      assertThat(catalog.node(name)).map(Node::name).contains(name);
    }
    assertThat(catalog.node("n50")).isEmpty();
    assertThat(Catalog.EMPTY.node("")).isEmpty();
  }

  @Test
  void reportsTagProblemsOfAliveAndFailedNodes() {
    List<Member> members = new ArrayList<>();
    for (MemberStatus status : MemberStatus.values()) {
      members.add(member(status.word(), status, "svc=p"));
    }
    Catalog catalog = Catalog.of(members);
    assertThat(catalog.problems()).extracting(TagProblem::node).containsExactly("alive", "failed");
    assertThat(catalog.node("left"))
        .hasValueSatisfying(node -> assertThat(node.problems()).hasSize(1));
  }

  @Test
  void doesNotDependOnTheOrderOfMembers() {
    List<Member> members = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      MemberStatus status = i % 3 == 0 ? MemberStatus.FAILED : MemberStatus.ALIVE;
      String down = i % 4 == 0 ? "down=p/web" : "products=x";
      members.add(member("n" + i, "10.0.0." + i, status, "svc=p/web:8" + i % 7, down));
    }
    Catalog expected = Catalog.of(members);
    for (int seed = 0; seed < 20; seed++) {
      Collections.shuffle(members, new Random(seed));
      Catalog catalog = Catalog.of(members);
      assertThat(catalog).isEqualTo(expected).hasSameHashCodeAs(expected);
      assertThat(catalog.view(P)).isEqualTo(expected.view(P));
      assertThat(catalog.problems()).isEqualTo(expected.problems());
    }
    assertThat(expected.nodes()).hasSize(50);
    assertThat(expected.view(P).down("p", "web")).isNotEmpty();
  }

  @Test
  void isEqualAfterAnUpdateWithoutChanges() {
    List<Member> members =
        List.of(
            member("a", MemberStatus.ALIVE, "svc=p/web:80"),
            member("b", MemberStatus.ALIVE, "svc=p/web:80"));
    Catalog catalog = Catalog.of(members);
    assertThat(catalog.update(List.of(members.get(1), members.get(0)))).isSameAs(catalog);
    for (Member changed :
        List.of(
            member("b", MemberStatus.FAILED, "svc=p/web:80"),
            member("b", "10.0.0.9", MemberStatus.ALIVE, "svc=p/web:80"),
            member("b", MemberStatus.ALIVE, "svc=p/web:81"),
            member("c", MemberStatus.ALIVE, "svc=p/web:80"))) {
      List<Member> now = List.of(members.get(0), changed);
      assertThat(catalog.update(now)).isNotEqualTo(catalog).isEqualTo(Catalog.of(now));
    }
    assertThat(catalog.update(members.subList(0, 1)).nodes()).hasSize(1);
  }

  @Test
  void keepsInstancesWithABadWeightAndReportsIt() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("a", MemberStatus.ALIVE, "svc=p/web:80", "p.web.weight=many"),
                member("b", MemberStatus.LEFT, "svc=p/web:80", "p.web.weight=many")));
    assertThat(catalog.view(P).instances("p", "web")).hasSize(1);
    assertThat(catalog.problems())
        .singleElement()
        .returns("a", TagProblem::node)
        .returns("p.web.weight", TagProblem::tag)
        .returns("many", TagProblem::value);
  }

  @Test
  void differsWithAnotherWeightOrCheck() {
    Catalog plain = Catalog.of(List.of(member("a", MemberStatus.ALIVE, "svc=p/web:80")));
    for (String tag : List.of("p.web.weight=1", "p.web.check=off")) {
      Catalog other = Catalog.of(List.of(member("a", MemberStatus.ALIVE, "svc=p/web:80", tag)));
      assertThat(other).isNotEqualTo(plain);
      assertThat(other.view(P)).isEqualTo(plain.view(P));
    }
  }
}
