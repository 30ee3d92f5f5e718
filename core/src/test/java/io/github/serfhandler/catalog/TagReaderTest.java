package io.github.serfhandler.catalog;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TagReaderTest {
  private static Node read(String... tags) {
    return TagReader.read(member("n1", MemberStatus.ALIVE, tags));
  }

  private static List<String> services(Node node) {
    return node.services().stream().map(ServiceRegistration::toString).toList();
  }

  @Test
  void readsTheLongForm() {
    Node node =
        read(
            "role=web:mysql",
            "products=product1:product2",
            "product1.service_type=mysql:web",
            "product1.mysql.service_port=3306",
            "product1.web.service_port=80",
            "product2.service_type=");
    assertThat(services(node)).containsExactly("product1/mysql:3306", "product1/web:80");
    assertThat(node.roles()).containsExactly("web", "mysql");
    assertThat(node.products()).containsExactly("product1", "product2");
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void readsTheLongFormOfAllProductsForANodeOfAllProducts() {
    Node node =
        read(
            "products=*:shop",
            "shop.eu.service_type=public:web",
            "shop.eu.public.service_port=80",
            "shop.eu.web.service_port=81",
            "shop.eu.web.weight=7",
            "crm.service_type=db",
            "crm.db.service_port=1",
            "svc=crm/db:1",
            "down=shop.eu/public",
            "../x.service_type=web");
    assertThat(node.services())
        .containsExactly(
            new ServiceRegistration("crm", "db", 1),
            new ServiceRegistration("shop.eu", "public", 80).withDown(),
            new ServiceRegistration("shop.eu", "web", 81, 7, "tcp", null));
    assertThat(node.products()).containsExactly("shop");
    assertThat(node.problems())
        .containsExactly(new TagProblem("n1", "../x.service_type", "", NameRules.RULE));
    assertThat(read("products=p", "q.service_type=web", "q.web.service_port=80").services())
        .isEmpty();
  }

  @Test
  void readsTheCompactForm() {
    Node node = read("products=product1", "svc=product1/web:80,product1/mysql:3306");
    assertThat(services(node)).containsExactly("product1/web:80", "product1/mysql:3306");
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void mergesBothForms() {
    Node node =
        read(
            "svc=p/web:80,p/web:80,p/db:1",
            "products=p",
            "p.service_type=web:web:cache",
            "p.web.service_port=080",
            "p.cache.service_port=2");
    assertThat(services(node)).containsExactly("p/web:80", "p/db:1", "p/cache:2");
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void readsTwoPortsOfAServiceAsTwoInstances() {
    assertThat(
            services(
                read(
                    "svc=p/web:80,p/web:81",
                    "products=p",
                    "p.service_type=web",
                    "p.web.service_port=82")))
        .containsExactly("p/web:80", "p/web:81", "p/web:82");
  }

  @Test
  void acceptsCompactEntriesOfOtherProducts() {
    Node node = read("svc=p/web:80");
    assertThat(services(node)).containsExactly("p/web:80");
    assertThat(node.products()).isEmpty();
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void acceptsServicesGivenOnlyInTheCompactForm() {
    Node node = read("products=p:q", "svc=p/web:80,q/db:1", "q.service_type=db");
    assertThat(services(node)).containsExactly("p/web:80", "q/db:1");
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void reportsNoProblemForEmptyTags() {
    assertThat(read().problems()).isEmpty();
    Node node = read("role=", "products=", "svc=", "other=x");
    assertThat(node.problems()).isEmpty();
    assertThat(node.roles()).isEmpty();
    assertThat(node.products()).isEmpty();
  }

  @Test
  void skipsEmptyParts() {
    Node node =
        read(
            "role=::a::b:",
            "products=:p::",
            "p.service_type=:web:",
            "p.web.service_port=1",
            "svc=,,p/x:2,");
    assertThat(node.roles()).containsExactly("a", "b");
    assertThat(services(node)).containsExactly("p/x:2", "p/web:1");
    assertThat(node.problems()).isEmpty();
  }

  @Test
  void reportsMissingServicesOnlyIfThereArePorts() {
    assertThat(read("products=p").problems()).isEmpty();
    assertThat(read("products=p", "p.web.service_port=80").problems())
        .extracting(TagProblem::tag)
        .containsExactly("p.service_type");
    assertThat(read("products=p", "svc=p/db:1", "p.web.service_port=80").problems())
        .extracting(TagProblem::tag)
        .containsExactly("p.service_type");
    assertThat(read("products=p", "svc=p/web:80", "p.web.service_port=80").problems()).isEmpty();
    assertThat(read("products=p:p.q", "p.q.service_type=web", "p.q.web.service_port=80").problems())
        .isEmpty();
  }

  @Test
  void readsListsWithDifferentSeparators() {
    Node node =
        read(
            "role= web , db:cache",
            "products=p, q : r",
            "svc= p/web:80, p/api : 81 :q/web:82:q / api: 83 ,",
            "r.service_type=a, b",
            "r.a.service_port= 1",
            "r.b.service_port=2\n");
    assertThat(node.roles()).containsExactly("web", "db", "cache");
    assertThat(node.products()).containsExactly("p", "q", "r");
    assertThat(services(node))
        .containsExactly("p/web:80", "p/api:81", "q/web:82", "q/api:83", "r/a:1", "r/b:2");
    assertThat(node.problems()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "s/web:80/tcp | s/web:80 |",
        "s/ns:53/udp:s/web:80/tcp s/api:81/tcp,s/ns:53/tcp | s/ns:53 s/web:80 s/api:81 |",
        "s/db:10.0.0.1:5432/tcp | s/db:10.0.0.1:5432 |",
        "s/db:[2001:db8::1]:5432/tcp | s/db:[2001:db8::1]:5432 |",
        "s/web:80/http s/api:81 | s/api:81 | s/web:80/http",
        "s/web:80 s/api:81  s/worker 2/x:3 | s/web:80 s/api:81 | s/worker 2/x:3",
        "s/web:80:2/api:81:3/x:82 | s/web:80 2/api:81 3/x:82 |",
        "s/web:80;a1/api:81 | a1/api:81 | s/web:80;",
        "s/web:80 ; s/api:81;50 | '' | s/web:80 ; s/api:81;50",
        "s/web:8 0 | '' | s/web:8 0",
      })
  void doesNotReadAPortAsAProduct(String svc, String services, @Nullable String wrong) {
    Node node = read("svc=" + svc);
    assertThat(String.join(" ", services(node))).isEqualTo(services);
    assertThat(String.join(" ", node.problems().stream().map(TagProblem::value).toList()))
        .isEqualTo(Objects.requireNonNullElse(wrong, ""));
  }

  @Test
  void readsServicesWithTheirOwnAddressOrWithoutAPort() {
    Node node =
        read(
            "products=p",
            "svc=p/db:10.9.0.1:5432,p/db:[2001:db8::1]:5432,p/db:[2001:db8::3],p/mail:10.9.0.2,p/worker",
            "p.service_type=web",
            "p.web.service_port=80",
            "p.web.addr=2001:db8::2",
            "p.worker.addr=10.9.0.3");
    assertThat(services(node))
        .containsExactly(
            "p/db:10.9.0.1:5432",
            "p/db:[2001:db8::1]:5432",
            "p/db:[2001:db8::3]",
            "p/mail:10.9.0.2",
            "p/worker:10.9.0.3",
            "p/web:[2001:db8::2]:80");
    assertThat(node.problems()).isEmpty();
    assertThat(node.instance(node.services().get(4)))
        .isEqualTo(Fixtures.instance("n1", "10.9.0.3", 0));
    assertThat(
            services(
                TagReader.read(
                    member("n", "0.0.0.0", MemberStatus.ALIVE, "svc=p/a:1,p/b:10.0.0.1:2"))))
        .containsExactly("p/b:10.0.0.1:2");
  }

  @Test
  void sendsNobodyToTheLoopbackAddressOfAnotherMachine() {
    String[] tags = {
      "svc=p/a:127.0.0.1:1,p/b:[::1]:2,p/c:3", "p.c.addr=127.0.1.1", "down=p/a:127.0.0.1:1"
    };
    Node node = read(tags);
    assertThat(services(node)).containsExactly("p/a:1", "p/b:2", "p/c:3");
    assertThat(node.down()).containsExactly(node.services().get(0));
    assertThat(node.problems())
        .extracting(TagProblem::value)
        .containsExactly("p/a:127.0.0.1:1", "p/b:[::1]:2", "127.0.1.1", "p/a:127.0.0.1:1");
    Node local = TagReader.read(member("n1", "127.0.0.2", MemberStatus.ALIVE, tags));
    assertThat(services(local))
        .containsExactly("p/a:127.0.0.1:1", "p/b:[::1]:2", "p/c:127.0.1.1:3");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "db.example.com:5432",
        "2001:db8::1:5432",
        "0.0.0.0:1",
        "[10.0.0.1]:1",
        "224.0.0.1",
        "[::1%lo]:1",
        "10.0.0.1:http",
        ""
      })
  void skipsAnInstanceWithABadAddress(String endpoint) {
    Node node = read("svc=p/db:" + endpoint + ",p/web:1");
    assertThat(services(node)).containsExactly("p/web:1");
    assertThat(node.problems()).extracting(TagProblem::value).containsExactly("p/db:" + endpoint);
  }

  @Test
  void skipsOnlyTheInstanceWithABadTag() {
    Node node =
        read(
            "products=p:.bad:q:r",
            "p.service_type=web:b/d:db:mail:ok",
            "p.web.service_port=http",
            "p.db.service_port=65536",
            "p.ok.service_port=65535",
            "r.service_type=x",
            "r.x.service_port=1",
            "svc=p/a:1,p/a:,p:1,../x:1,p/y:0,p/z:99999999999");
    assertThat(services(node)).containsExactly("p/a:1", "p/ok:65535", "r/x:1");
    assertThat(node.products()).containsExactly("p", "q", "r");
    assertThat(node.problems())
        .extracting(problem -> problem.tag() + "=" + problem.value())
        .containsExactlyInAnyOrder(
            "svc=p/a:",
            "svc=p:1",
            "svc=../x:1",
            "svc=p/y:0",
            "svc=p/z:99999999999",
            "p.web.service_port=http",
            "p.service_type=b/d",
            "p.db.service_port=65536",
            "p.mail.service_port=",
            "products=.bad");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        " ",
        "0",
        "-1",
        "+80",
        "8 0",
        "0x50",
        "80.0",
        "1e2",
        "٣",
        "８０",
        "65536",
        "100000",
        "000080",
        "4294967376",
        "80\u0000"
      })
  void rejectsInvalidPorts(String port) {
    Node node = read("products=p", "p.service_type=web", "p.web.service_port=" + port);
    assertThat(node.services()).isEmpty();
    assertThat(node.problems())
        .singleElement()
        .isEqualTo(new TagProblem("n1", "p.web.service_port", port, Addresses.PORT_RULE));
  }

  @ParameterizedTest
  @ValueSource(strings = {"80", "080", "00080"})
  void acceptsPortsWithLeadingZerosUpToFiveDigits(String port) {
    assertThat(services(read("svc=p/web:" + port))).containsExactly("p/web:80");
  }

  @ParameterizedTest
  @ValueSource(strings = {"0.0.0.0", "::", "224.0.0.9"})
  void skipsNodesWithoutAUsableAddress(String addr) {
    Node node =
        TagReader.read(member("n1", addr, MemberStatus.ALIVE, "svc=p/web:80", "products=p"));
    assertThat(node.services()).isEmpty();
    assertThat(node.problems())
        .singleElement()
        .satisfies(problem -> assertThat(problem.tag()).isEqualTo("addr"));
  }

  @Test
  void acceptsANodeWithoutAddressAndServices() {
    Member member = new Member("n1", null, 0, Map.of("role", "x"), MemberStatus.ALIVE);
    assertThat(TagReader.read(member).problems()).isEmpty();
  }

  @Test
  void aMissingAddressRemovesOnlyTheServices() {
    Member member =
        new Member("n1", null, 0, Map.of("products", "p", "svc", "p/web:80"), MemberStatus.ALIVE);
    Node node = TagReader.read(member);
    assertThat(node.services()).isEmpty();
    assertThat(node.products()).containsExactly("p");
    assertThat(node.problems()).extracting(TagProblem::tag).containsExactly("addr");
  }

  @Test
  void limitsTheWorkForHostileTags() {
    StringBuilder services = new StringBuilder();
    for (int i = 0; i < 100; i++) {
      services.append("p/%").append(i).append(":1,");
    }
    Node node =
        read(
            "products=" + "a:".repeat(100_000), "svc=" + services, "role=" + "r".repeat(1_000_000));
    assertThat(node.problems()).hasSize(TagReader.MAX_PROBLEMS);
    assertThat(node.problems().get(TagReader.MAX_PROBLEMS - 1).reason())
        .contains("further problems");
    assertThat(node.products()).isEmpty();
    assertThat(node.roles()).isEmpty();
  }

  @Test
  void limitsTheServicesOfANode() {
    Map<String, String> tags = new HashMap<>();
    StringBuilder products = new StringBuilder();
    for (int p = 0; p < 8; p++) {
      products.append("p").append(p).append(':');
      StringBuilder types = new StringBuilder();
      for (int s = 0; s < 100; s++) {
        types.append('s').append(s).append(':');
        tags.put("p" + p + ".s" + s + ".service_port", "80");
      }
      tags.put("p" + p + ".service_type", types.toString());
    }
    tags.put("products", products.toString());
    Node node =
        TagReader.read(new Member("n", Fixtures.addr("10.0.0.1"), 0, tags, MemberStatus.ALIVE));
    assertThat(node.services()).hasSize(TagReader.MAX_SERVICES);
    assertThat(node.problems()).hasSize(TagReader.MAX_PROBLEMS);
  }

  @Test
  void readsWeightAndCheckWithBothForms() {
    Node node =
        read(
            "svc=p/web:80,p/web:81,q/web:80",
            "products=p",
            "p.service_type=db:web",
            "p.db.service_port=1",
            "p.web.service_port=82",
            "p.web.weight=007",
            "p.web.check=/health?x=1&y=[2]",
            "p.db.weight=0",
            "p.db.check=off",
            "q.web.weight=256",
            "q.web.check=tcp");
    assertThat(node.problems()).isEmpty();
    assertThat(node.services())
        .containsExactly(
            new ServiceRegistration("p", "web", 80, 7, "/health?x=1&y=[2]", null),
            new ServiceRegistration("p", "web", 81, 7, "/health?x=1&y=[2]", null),
            new ServiceRegistration("q", "web", 80, 256, "tcp", null),
            new ServiceRegistration("p", "db", 1, 0, "off", null),
            new ServiceRegistration("p", "web", 82, 7, "/health?x=1&y=[2]", null));
  }

  @Test
  void readsServicesThatAreDown() {
    Node node =
        read(
            "svc=p/web:80,p/web:81,p/db:10.0.0.9:1,p/db:2,p/worker,q/web:80",
            "products=p",
            "p.service_type=mail:web",
            "p.mail.service_port=25",
            "down= p/web:81, p/db:10.0.0.9:1,p/worker:p/mail");
    assertThat(node.problems()).isEmpty();
    assertThat(node.services())
        .filteredOn(ServiceRegistration::down)
        .extracting(ServiceRegistration::toString)
        .containsExactly("p/web:81", "p/db:10.0.0.9:1", "p/worker", "p/mail:25");
    assertThat(node.services()).hasSize(7);
  }

  @Test
  void readsAServiceThatIsDownOnAllPorts() {
    assertThat(read("svc=p/web:80,p/web:81,p/web2:82", "down=p/web").services())
        .extracting(ServiceRegistration::down)
        .containsExactly(true, true, false);
    assertThat(read("svc=p/web:80,p/web:10.0.0.2:80", "down=p/web:10.0.0.1:80").services())
        .extracting(ServiceRegistration::down)
        .containsExactly(true, false);
  }

  @ParameterizedTest
  @CsvSource({
    "p/web:81, this node has no such service; ignored",
    "p/other, this node has no such service; ignored",
    "q/web:80, this node has no such service; ignored",
    "web, not of the form PRODUCT/SERVICE:PORT",
    "p/web:x, not a valid port: use a decimal number from 1 to 65535",
  })
  void reportsADownEntryThatNamesNoService(String entry, String reason) {
    Node node = read("svc=p/web:80", "down=" + entry);
    assertThat(node.services()).containsExactly(new ServiceRegistration("p", "web", 80));
    assertThat(node.problems()).containsExactly(new TagProblem("n1", "down", entry, reason));
  }

  @Test
  void usesDefaultsForWeightAndCheck() {
    Node node = read("svc=p/web:80", "p.other.weight=x", "p.weight=x", "web.check=x");
    assertThat(node.problems()).isEmpty();
    assertThat(node.services())
        .containsExactly(new ServiceRegistration("p", "web", 80, 100, "tcp", null));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", " ", "-1", "+1", "257", "999", "1.0", "1e1", "٣", "９", "1\n", "\0", "%"})
  void keepsInstancesWithABadWeight(String weight) {
    Node node = read("svc=p/web:80", "p.web.weight=" + weight);
    assertThat(node.services()).containsExactly(new ServiceRegistration("p", "web", 80));
    assertThat(node.problems())
        .containsExactly(
            new TagProblem(
                "n1", "p.web.weight", weight, "not a number from 0 to 256; the default is used"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        " ",
        "TCP",
        "http",
        "health",
        "/a b",
        "/a\nserver evil",
        "/a\r",
        "/\0",
        "/\"",
        "/'",
        "/\\",
        "/#",
        "/%[env(x)]",
        "/$x",
        "/;",
        "/{{x}}",
        "/`",
        "/é",
        "/\u007f",
        "/\uD83D\uDE00"
      })
  void keepsInstancesWithABadCheck(String check) {
    Node node = read("svc=p/web:80", "p.web.check=" + check);
    assertThat(node.services()).containsExactly(new ServiceRegistration("p", "web", 80));
    assertThat(node.problems())
        .containsExactly(
            new TagProblem(
                "n1", "p.web.check", check, TagReader.CHECK_RULE + "; the default is used"));
    assertThat(node.problems().get(0).message()).doesNotContainPattern("\\p{Cntrl}");
  }

  @Test
  void limitsTheLengthOfACheckPath() {
    String longest = "/" + "a".repeat(127);
    assertThat(read("svc=p/web:80", "p.web.check=" + longest).services().get(0).check())
        .isEqualTo(longest);
    Node node = read("svc=p/web:80", "p.web.check=" + longest + "a");
    assertThat(node.services()).containsExactly(new ServiceRegistration("p", "web", 80));
    assertThat(node.problems()).hasSize(1);
  }

  @Test
  void reportsABadWeightOrCheckOnce() {
    Node node =
        read(
            "svc=p/web:80,p/web:81,p/web:82,p/web:80",
            "products=p",
            "p.service_type=web",
            "p.web.service_port=83",
            "p.web.weight=many",
            "p.web.check=maybe");
    assertThat(node.services()).hasSize(4);
    assertThat(node.problems())
        .extracting(TagProblem::tag)
        .containsExactlyInAnyOrder("p.web.weight", "p.web.check");
  }

  @Property
  void survivesAnyTags(@ForAll("hostileTags") Map<String, String> tags) {
    Member member = new Member("n", Fixtures.addr("::1"), 0, tags, MemberStatus.ALIVE);
    Node node = TagReader.read(member);
    assertThat(node.products()).allMatch(NameRules::isLegal).doesNotHaveDuplicates();
    assertThat(node.services())
        .doesNotHaveDuplicates()
        .allMatch(
            service -> NameRules.isLegal(service.product()) && NameRules.isLegal(service.service()))
        .allMatch(
            service -> service.weight() >= 0 && service.weight() <= ServiceRegistration.MAX_WEIGHT);
    assertThat(node.problems())
        .allSatisfy(problem -> assertThat(problem.message()).doesNotContainPattern("\\p{Cntrl}"));
  }

  @Provide
  Arbitrary<Map<String, String>> hostileTags() {
    Arbitrary<String> keys =
        Arbitraries.of(
            "products",
            "svc",
            "role",
            "a.service_type",
            "a.b.service_port",
            "b.service_type",
            "a.b.weight",
            "a.b.check",
            "a.b.addr");
    Arbitrary<String> values =
        Arbitraries.strings()
            .withChars('a', 'b', ':', ',', '/', '.', '1', '9', '-', '\n', '\u0000', '\uD800', '٣')
            .ofMaxLength(40);
    return Arbitraries.maps(keys, values);
  }

  /** A comparison of each entry with all others would not finish within the timeout. */
  @Tag("slow")
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  @Test
  void readsAnyNumberOfServicesThatAreDown() {
    List<String> entries = new ArrayList<>();
    for (int i = 0; i < 200_000; i++) {
      entries.add("shop/web:10.0.0." + (1 + i % 200) + ":" + (1 + i / 200));
    }
    Member member =
        new Member("n1", InetAddress.getLoopbackAddress(), 7946, Map.of(), MemberStatus.ALIVE);
    String down = String.join(",", entries.subList(1, entries.size()));

    Node node = TagReader.read(member, Map.of("svc", String.join(",", entries), "down", down));

    assertThat(node.services().size()).isEqualTo(entries.size());
    assertThat(node.services().stream().filter(one -> !one.down()).map(Object::toString))
        .containsExactly(entries.get(0));
  }
}
