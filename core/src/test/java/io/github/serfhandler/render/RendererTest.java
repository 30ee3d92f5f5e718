package io.github.serfhandler.render;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class RendererTest {
  private static final ProductSubscription SUBSCRIPTION =
      ProductSubscription.of(List.of("product1", "product2", "1.0", "no"), List.of("seen"));

  static List<Renderer> renderers() {
    return List.of(
        new JsonRenderer(),
        new YamlRenderer(),
        new HostsRenderer(HostsRenderer.DEFAULT_SLOTS),
        new NginxRenderer(),
        new PrometheusRenderer(),
        new EnvRenderer());
  }

  private static List<Member> members() {
    return new ArrayList<>(
        List.of(
            Fixtures.member(
                "test2",
                "10.1.0.2",
                MemberStatus.ALIVE,
                "role=web:mysql",
                "products=product1",
                "product1.service_type=web:mysql",
                "product1.web.service_port=8080",
                "product1.mysql.service_port=3306",
                "product1.mysql.weight=0",
                "product1.web.weight=7"),
            Fixtures.member(
                "test3",
                "127.0.0.36",
                MemberStatus.ALIVE,
                "svc=product1/web:8080",
                "data-center=eu \"1\"\n"),
            Fixtures.member(
                "test10",
                "2001:db8::10",
                MemberStatus.ALIVE,
                "svc=product1/web:80,product1/web:81"),
            Fixtures.member("test11", "10.1.0.11", MemberStatus.FAILED, "svc=product1/web:80"),
            Fixtures.member("Zoë \"✓\" \u0000\n\t\\", "::1", MemberStatus.ALIVE, "svc=no/on:1"),
            Fixtures.member("12:30", "10.1.0.12", MemberStatus.ALIVE, "svc=1.0/0x1:65535"),
            Fixtures.member("null", "10.1.0.13", MemberStatus.ALIVE, "svc=1.0/0x1:1"),
            Fixtures.member(
                "pub", "10.1.0.14", MemberStatus.ALIVE, "svc=seen/public:443,seen/web:80"),
            Fixtures.member("plain", "10.1.0.15", MemberStatus.ALIVE)));
  }

  private static String render(Renderer renderer, View view) {
    return render(renderer, Snapshot.of(view));
  }

  private static String render(Renderer renderer, Snapshot snapshot) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(snapshot, out);
    return StandardCharsets.UTF_8.decode(out.bytes()).toString();
  }

  private static Snapshot snapshot(List<Member> members) {
    Catalog catalog = Catalog.of(members);
    return new Snapshot("test2", catalog, catalog.view(SUBSCRIPTION), Map.of());
  }

  private static String golden(String name) throws IOException {
    try (InputStream in = RendererTest.class.getResourceAsStream(name)) {
      return new String(Objects.requireNonNull(in, name).readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  @ParameterizedTest
  @MethodSource("renderers")
  void writesTheGoldenFile(Renderer renderer) throws IOException {
    assertThat(render(renderer, snapshot(members()))).isEqualTo(golden(renderer.fileName()));
  }

  @Test
  void writesTheDocumentedExample() {
    View view =
        Catalog.of(
                List.of(
                    Fixtures.member(
                        "test3", "127.0.0.36", MemberStatus.ALIVE, "svc=product1/web:8080")))
            .view(ProductSubscription.of(List.of("product1"), List.of()));
    assertThat(render(new JsonRenderer(), view))
        .isEqualTo(
            """
            {
                "product1": {
                    "web": [
                        {
                            "addr": "127.0.0.36",
                            "name": "test3",
                            "port": 8080
                        }
                    ]
                }
            }
            """);
    assertThat(render(new HostsRenderer(2), view))
        .isEqualTo("127.0.0.36\tsvc-product1-web-0\n127.0.0.36\tsvc-product1-web-1\n");
  }

  /**
   * An instance with weight 0 gets no traffic from these formats, just as it gets none from a load
   * balancer.
   */
  @Test
  void namesNoInstanceWithoutLoadWhereOnlyOneIsUsed() {
    Member standby =
        Fixtures.member("a", "10.0.0.1", MemberStatus.ALIVE, "svc=p/web:80", "p.web.weight=0");
    Member used = Fixtures.member("b", "10.0.0.2", MemberStatus.ALIVE, "svc=p/web:80");
    ProductSubscription products = ProductSubscription.of(List.of("p"), List.of());
    View both = Catalog.of(List.of(standby, used)).view(products);
    assertThat(render(new HostsRenderer(2), both))
        .isEqualTo("10.0.0.2\tsvc-p-web-0\n10.0.0.2\tsvc-p-web-1\n");
    assertThat(render(new EnvRenderer(), both))
        .contains("SVC_P__WEB=10.0.0.1:80,10.0.0.2:80\n", "__ADDR=10.0.0.2\n");
    assertThat(render(new HostsRenderer(1), Catalog.of(List.of(standby)).view(products)))
        .isEqualTo("10.0.0.1\tsvc-p-web-0\n");
  }

  @Test
  void writesEmptyMapsWithoutServices() {
    View view = Catalog.EMPTY.view(ProductSubscription.of(List.of("p"), List.of("o")));
    assertThat(render(new JsonRenderer(), view)).isEqualTo("{\n    \"o\": {},\n    \"p\": {}\n}\n");
    assertThat(render(new YamlRenderer(), view)).isEqualTo("o: {}\np: {}\n");
    assertThat(render(new HostsRenderer(4), view)).isEmpty();
    assertThat(render(new JsonRenderer(), View.EMPTY)).isEqualTo("{}\n");
    assertThat(render(new YamlRenderer(), View.EMPTY)).isEqualTo("{}\n");
  }

  @ParameterizedTest
  @MethodSource("renderers")
  void doesNotDependOnTheOrderOfMembers(Renderer renderer) {
    List<Member> members = members();
    String expected = render(renderer, snapshot(members));
    for (int seed = 0; seed < 10; seed++) {
      Collections.shuffle(members, new Random(seed));
      assertThat(render(renderer, snapshot(members))).isEqualTo(expected);
    }
  }

  @Test
  void distributesInstancesToTheSlots() {
    List<Member> members = new ArrayList<>();
    for (int i = 1; i <= 3; i++) {
      members.add(Fixtures.member("n" + i, "10.0.0." + i, MemberStatus.ALIVE, "svc=p/web:80"));
    }
    View view = Catalog.of(members).view(ProductSubscription.of(List.of("p"), List.of()));
    assertThat(render(new HostsRenderer(4), view).lines())
        .containsExactly(
            "10.0.0.1\tsvc-p-web-0",
            "10.0.0.2\tsvc-p-web-1",
            "10.0.0.3\tsvc-p-web-2",
            "10.0.0.1\tsvc-p-web-3");
    assertThat(render(new HostsRenderer(2), view).lines())
        .containsExactly("10.0.0.1\tsvc-p-web-0", "10.0.0.2\tsvc-p-web-1");
  }

  @Test
  void usesEachHostNameForOneService() {
    Snapshot snapshot =
        snapshot(
            "shop/eu-api:1,shop-eu/api:1,Shop/EU-api:1,my_shop/web:1,my-shop/web:1,a_b/c:1,"
                + "d/"
                + "x".repeat(60)
                + ":1");
    HostsRenderer block = HostsRenderer.block(1);
    assertThat(render(block, snapshot).lines())
        .containsExactly(
            "# Shop/EU-api is left out: shop/eu-api has the same host name",
            "10.0.0.1\tsvc-a-b-c-0\tsvc-a_b-c-0",
            "# d/" + "x".repeat(60) + " is left out: its host name would be illegal",
            "10.0.0.1\tsvc-my-shop-web-0",
            "# my_shop/web is left out: my-shop/web has the same host name",
            "10.0.0.1\tsvc-shop-eu-api-0",
            "# shop-eu/api is left out: shop/eu-api has the same host name");
    assertThat(block.warnings(snapshot))
        .hasSize(4)
        .contains("shop-eu/api is left out: shop/eu-api has the same host name");
    assertThat(render(new HostsRenderer(1), snapshot).lines())
        .contains("10.0.0.1\tsvc-my_shop-web-0", "10.0.0.1\tsvc-my-shop-web-0")
        .contains("10.0.0.1\tsvc-d-" + "x".repeat(60) + "-0")
        .contains("# shop-eu/api is left out: shop/eu-api has the same host name");
  }

  @Test
  void writesHostNamesForNodes() {
    Catalog catalog =
        Catalog.of(
            List.of(
                Fixtures.member("web_10", "10.0.0.10", MemberStatus.ALIVE, "svc=p/web:80"),
                Fixtures.member("web2.example", "10.0.0.2", MemberStatus.ALIVE),
                Fixtures.member("gone", "10.0.0.3", MemberStatus.FAILED),
                Fixtures.member("Localhost", "10.0.0.4", MemberStatus.ALIVE),
                Fixtures.member("8.8.8.8", "10.0.0.5", MemberStatus.ALIVE),
                Fixtures.member("x\n1.2.3.4 bank", "10.0.0.6", MemberStatus.ALIVE),
                Fixtures.member("SVC-p-web-0", "10.0.0.7", MemberStatus.ALIVE)));
    Snapshot snapshot =
        new Snapshot(
            "", catalog, catalog.view(ProductSubscription.of(List.of("p"), List.of())), Map.of());
    assertThat(render(HostsRenderer.block(2).withNodes(), snapshot).lines())
        .containsExactly(
            "10.0.0.10\tsvc-p-web-0",
            "10.0.0.10\tsvc-p-web-1",
            "# node \"8.8.8.8\" is left out: its host name would be illegal",
            "# node \"Localhost\" is left out: its host name would be illegal",
            "# node \"SVC-p-web-0\" is left out: p/web has the same host name",
            "10.0.0.2\tweb2.example",
            "10.0.0.10\tweb-10",
            "# node \"x\\n1.2.3.4 bank\" is left out: its host name would be illegal");
    assertThat(render(new HostsRenderer(1).withNodes(), snapshot).lines())
        .contains("10.0.0.10\tweb-10")
        .noneMatch(line -> line.startsWith("1.2.3.4"));
  }

  @Test
  void keepsHostNamesOfHeldNodesThatSerfHasForgotten() {
    Catalog before =
        Catalog.of(
            List.of(
                Fixtures.member("n1", "10.0.0.1", MemberStatus.ALIVE, "svc=p/web:80"),
                Fixtures.member("n2", "10.0.0.2", MemberStatus.ALIVE)));
    ProductSubscription subscription = ProductSubscription.of(List.of("p"), List.of());
    View view = before.view(subscription);
    Instance held = view.instances("p", "web").get(0);
    Snapshot snapshot =
        new Snapshot(
            "n2",
            Catalog.of(List.of(before.members().get(1))),
            new View(view.products(), List.of(new RetainedInstance("p", "web", held, Instant.MAX))),
            Map.of(),
            Map.of("n1", before.nodes().get(0)),
            subscription);
    assertThat(render(HostsRenderer.block(1).withNodes(), snapshot).lines())
        .containsExactly("10.0.0.1\tsvc-p-web-0", "10.0.0.1\tn1", "10.0.0.2\tn2");
  }

  @Test
  void omitsServicesWithoutAPortInLoadBalancers() {
    Snapshot snapshot = snapshot("p/worker,p/web:80,p/web:10.0.0.9");
    assertThat(render(new JsonRenderer(), snapshot))
        .contains("\"worker\": [\n            {\n                \"addr\": \"10.0.0.1\",\n")
        .contains("\"name\": \"node1\"\n            }");
    assertThat(render(new YamlRenderer(), snapshot))
        .endsWith("addr: \"10.0.0.1\"\n    name: node1\n");
    assertThat(render(new NginxRenderer(), snapshot))
        .contains("server 10.0.0.1:80 ")
        .doesNotContain("worker", "10.0.0.9");
    assertThat(render(new PrometheusRenderer(), snapshot)).doesNotContain("worker", "10.0.0.9");
    assertThat(render(new EnvRenderer(), snapshot))
        .contains("SVC_P__WORKER=10.0.0.1\n")
        .doesNotContain("WORKER__PORT");
  }

  private static Snapshot snapshot(String svc) {
    return HostileSnapshots.snapshot(
        List.of(Fixtures.member("node1", MemberStatus.ALIVE, "svc=" + svc)));
  }
}
