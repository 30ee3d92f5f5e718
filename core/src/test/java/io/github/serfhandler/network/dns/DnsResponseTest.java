package io.github.serfhandler.network.dns;

import static io.github.serfhandler.catalog.Fixtures.member;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.SharedInstances;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.ShopMetadata;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.xbill.DNS.DClass;
import org.xbill.DNS.EDNSOption;
import org.xbill.DNS.Flags;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Header;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

class DnsResponseTest {
  static final DnsSettings SETTINGS =
      new DnsSettings(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
          "serf",
          Duration.ofSeconds(1),
          Duration.ofSeconds(5),
          /* addressLimit= */ 0,
          /* refusesUnknownAddresses= */ false);

  private static final DnsZone ZONE =
      zone(
          member("test1", "10.0.0.1", MemberStatus.ALIVE, "products=shop:blog", "svc=shop/web:80"),
          member(
              "test3",
              "10.0.0.3",
              MemberStatus.ALIVE,
              "svc=shop/web:8080,shop/web:8081,shop/my_db:5432,blog/web:90,shop/a.b:1",
              "shop.web.weight=7"),
          member("v6", "2001:db8::6", MemberStatus.ALIVE, "svc=shop/six:6,shop/web:80"),
          member("Other.Example.org", "10.0.0.4", MemberStatus.ALIVE, "svc=shop/db:10.9.0.1:5432"),
          member("odd name", "10.0.0.5", MemberStatus.ALIVE, "svc=shop/odd:1"),
          member("down", "10.0.0.6", MemberStatus.FAILED, "svc=shop/lost:1"),
          member(
              "drained",
              "10.0.0.9",
              MemberStatus.ALIVE,
              "svc=shop/web:80,shop/single:1",
              "down=shop/web,shop/single"),
          member("replaced", "10.0.0.3", MemberStatus.FAILED, "products=shop"),
          member("gone", "10.0.0.7", MemberStatus.LEFT, "svc=shop/web:80"),
          member("hidden", "10.0.0.8", MemberStatus.ALIVE, "svc=secret/web:80"));

  static Snapshot snapshot(Member... members) {
    return snapshot(PublishedMetadata.NONE, members);
  }

  private static Snapshot snapshot(PublishedMetadata published, Member... members) {
    Catalog catalog = new CatalogMetadata(published).apply(Catalog.of(List.of(members)));
    ProductSubscription products = ProductSubscription.of(List.of("shop", "blog"), List.of());
    return new Snapshot(
        members[0].name(), catalog, catalog.view(products), Map.of(), Map.of(), products);
  }

  private static DnsZone zone(Member... members) {
    PublishedMetadata metadata =
        new ShopMetadata()
            .shared("web", tags("main", "v1.2", "x"))
            .shared("my_db", tags("My_Tag", "web"))
            .build();
    return new DnsZone(snapshot(metadata, members), SETTINGS);
  }

  private static ServiceMetadata tags(String... tags) {
    return new ServiceMetadata(List.of(tags), Map.of());
  }

  /** Creates {@code count} nodes that run the service {@code shop/web}. */
  static Member[] nodes(int count) {
    Member[] members = new Member[count];
    for (int i = 0; i < count; i++) {
      String addr = "10.1." + i / 250 + "." + (i % 250 + 1);
      members[i] = member("test" + i, addr, MemberStatus.ALIVE, "products=shop", "svc=shop/web:80");
    }
    return members;
  }

  private static Message query(String name, int type) throws IOException {
    return Message.newQuery(Record.newRecord(Name.fromString(name), type, DClass.IN));
  }

  private static Message ask(DnsZone zone, Message query, boolean tcp) throws IOException {
    Message response =
        new Message(
            Objects.requireNonNull(DnsResponse.to(query.toWire(), zone, tcp, service -> {})));
    assertThat(response.getHeader().getID()).isEqualTo(query.getHeader().getID());
    assertThat(response.getHeader().getFlag(Flags.QR)).isTrue();
    return response;
  }

  private static Message ask(String name, int type) throws IOException {
    return ask(ZONE, query(name, type), false);
  }

  private static List<String> data(Message response, int section) {
    return response.getSection(section).stream()
        .filter(record -> record.getType() != Type.OPT)
        .map(Record::rdataToString)
        .sorted()
        .toList();
  }

  @ParameterizedTest
  @CsvSource({
    "primary.pg.service.shop.serf, A, 10.0.0.1",
    "replica.pg.service.shop.serf, A, 10.0.0.2",
    "pg.service.shop.serf, SRV, 1 25600 5432 db1.node.serf. 1 25600 5432 db2.node.serf."
  })
  void findsAnAddressWithSeveralIdsOnceAndByItsCurrentRole(String name, String type, String found)
      throws IOException {
    for (boolean failsOpen : List.of(false, true)) {
      DnsZone zone = new DnsZone(SharedInstances.primaryAndReplica(failsOpen), SETTINGS);
      Message response = ask(zone, query(name + ".", Type.value(type)), false);
      assertThat(String.join(" ", data(response, Section.ANSWER))).isEqualTo(found);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "web.service.shop.serf,                A,    10.0.0.1 10.0.0.3",
    "web.service.shop.serf,                AAAA, 2001:db8:0:0:0:0:0:6",
    "web.service.serf,                     A,    10.0.0.1 10.0.0.3",
    "WEB.Service.SHOP.serf,                A,    10.0.0.1 10.0.0.3",
    "web.service.blog.serf,                A,    10.0.0.3",
    "my_db.service.shop.serf,              A,    10.0.0.3",
    "a.b.service.shop.serf,                A,    10.0.0.3",
    "_six._tcp.service.shop.serf,          SRV,  1 25600 6 v6.node.serf.",
    "_six._udp.service.serf,               SRV,  1 25600 6 v6.node.serf.",
    "six.service.shop.serf,                SRV,  1 25600 6 v6.node.serf.",
    "web.service.blog.serf,                SRV,  1 25600 90 test3.node.serf.",
    "db.service.shop.serf,                 SRV,  1 25600 5432 0a090001.addr.serf.",
    "0a090001.addr.serf,                   A,    10.9.0.1",
    "0a090002.addr.shop.serf,              A,    10.9.0.2",
    "1.0.9.10.in-addr.arpa,                PTR,  db.service.shop.serf.",
    "odd.service.shop.serf,                SRV,  1 25600 1 0a000005.addr.serf.",
    "test1.node.serf,                      A,    10.0.0.1",
    "other.example.org.node.serf,          A,    10.0.0.4",
    "main.web.service.serf,                A,    10.0.0.1 10.0.0.3",
    "Main.WEB.service.Shop.serf,           A,    10.0.0.1 10.0.0.3",
    "v1.2.web.service.shop.serf,           A,    10.0.0.1 10.0.0.3",
    "web.my_db.service.serf,               SRV,  1 25600 5432 test3.node.serf.",
    "_my_db._My_Tag.service.shop.serf,     SRV,  1 25600 5432 test3.node.serf.",
    "_a.b._tcp.service.shop.serf,          SRV,  1 25600 1 test3.node.serf.",
    "_my_db._tcp.serf,                     SRV,  1 25600 5432 test3.node.serf.",
    "_my_db._my_tag.serf,                  SRV,  1 25600 5432 test3.node.serf.",
    "_web._tcp.blog.serf,                  SRV,  1 25600 90 test3.node.serf.",
    "_web._tcp.blog.dc.serf,               SRV,  1 25600 90 test3.node.serf.",
    "_web._tcp.service.blog.dc.serf,       SRV,  1 25600 90 test3.node.serf.",
    "web.service.blog.dc.serf,             A,    10.0.0.3",
    "web.my_db.service.shop.dc.serf,       A,    10.0.0.3",
    "test1.node.shop.serf,                 A,    10.0.0.1",
    "test1.node.shop.dc.serf,              A,    10.0.0.1",
    "other.example.org.node.blog.dc.serf,  A,    10.0.0.4",
    "other.example.org.node.shop.serf,     A,    10.0.0.4",
    "down.node.serf,                       A,    10.0.0.6",
    "drained.node.serf,                    A,    10.0.0.9",
    "3.0.0.10.in-addr.arpa,                PTR,  test3.node.serf.",
    "6.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa, PTR, v6.node.serf.",
    "serf,                                 NS,   ns.serf.",
    "ns.serf,                              A,    10.0.0.1",
  })
  void answers(String name, String type, String expected) throws IOException {
    Message response = ask(name + ".", Type.value(type));

    List<String> data = data(response, Section.ANSWER);
    assertThat(String.join(" ", data)).isEqualTo(expected);
    assertThat(response.getRcode()).isEqualTo(Rcode.NOERROR);
    assertThat(response.getHeader().getFlag(Flags.AA)).isTrue();
    assertThat(response.getQuestion().getName()).hasToString(name + ".");
    assertThat(response.getSection(Section.ANSWER))
        .allSatisfy(record -> assertThat(record.getName()).hasToString(name + "."));
  }

  @Test
  void reportsWhichServicesAreRequested() throws IOException {
    List<String> asked = new ArrayList<>();
    for (String name :
        List.of("main.WEB.service", "web.service.blog", "none.service", "test1.node")) {
      byte[] unused =
          DnsResponse.to(query(name + ".serf.", Type.A).toWire(), ZONE, false, asked::add);
    }
    assertThat(asked).containsExactly("shop/web", "blog/web");
  }

  @Test
  void returnsWeightsForHaproxyAndEachAddressOnce() throws IOException {
    Message response = ask("_web._tcp.service.shop.serf.", Type.SRV);

    assertThat(data(response, Section.ANSWER))
        .containsExactly(
            "1 1792 8080 test3.node.serf.",
            "1 1792 8081 test3.node.serf.",
            "1 25600 80 test1.node.serf.",
            "1 25600 80 v6.node.serf.");
    assertThat(response.getSection(Section.ADDITIONAL))
        .extracting(record -> record.getName() + " " + record.rdataToString())
        .containsExactlyInAnyOrder(
            "test1.node.serf. 10.0.0.1",
            "test3.node.serf. 10.0.0.3",
            "v6.node.serf. 2001:db8:0:0:0:0:0:6");
  }

  /**
   * If a database is unhealthy on both of its nodes, DNS fails open and includes both instances.
   */
  @Test
  void twoNodesWithOneVirtualAddressHaveOneRecord() throws IOException {
    String service = "svc=shop/db:10.9.0.1:5432";
    Member one = member("a", "10.0.0.1", MemberStatus.ALIVE, service, "down=shop/db");
    Member other = member("b", "10.0.0.2", MemberStatus.ALIVE, service, "down=shop/db");
    Message query = query("db.service.shop.serf.", Type.SRV);
    assertThat(data(ask(zone(one, other), query, false), Section.ANSWER))
        .containsExactly("1 25600 5432 0a090001.addr.serf.");
  }

  /** Clients that query only address records do not see weights. */
  @Test
  void anInstanceWithoutLoadHasAnAddressOnlyIfAllAreWithout() throws IOException {
    Member standby =
        member("a", "10.0.0.1", MemberStatus.ALIVE, "svc=shop/web:80", "shop.web.weight=0");
    Member used = member("b", "10.0.0.2", MemberStatus.ALIVE, "svc=shop/web:80");
    Message query = query("web.service.shop.serf.", Type.A);
    assertThat(data(ask(zone(standby, used), query, false), Section.ANSWER))
        .containsExactly("10.0.0.2");
    assertThat(data(ask(zone(standby), query, false), Section.ANSWER)).containsExactly("10.0.0.1");
  }

  /** Returns the records of {@code shop/web} on three nodes that have registered their weights. */
  private static DnsZone weighted(Weights first, Weights second, boolean isWarning) {
    ShopMetadata metadata = new ShopMetadata();
    for (Map.Entry<String, Weights> node : Map.of("test0", first, "test1", second).entrySet()) {
      InstanceMetadata own =
          new InstanceMetadata(tags(node.getKey()), new TreeMap<>(), node.getValue(), isWarning);
      metadata = metadata.own(node.getKey(), "web", Map.of("80", own));
    }
    return new DnsZone(snapshot(metadata.build(), nodes(3)), SETTINGS);
  }

  @Test
  void returnsRegisteredWeightsOfTheState() throws IOException {
    Message query = query("web.service.serf.", Type.SRV);
    Weights ten = new Weights(10, 3);

    assertThat(data(ask(weighted(ten, Weights.NONE, false), query, false), Section.ANSWER))
        .containsExactly(
            "1 256 80 test1.node.serf.", "1 256 80 test2.node.serf.", "1 2560 80 test0.node.serf.");
    assertThat(data(ask(weighted(ten, Weights.NONE, true), query, false), Section.ANSWER))
        .contains("1 768 80 test0.node.serf.");
    assertThat(data(ask(weighted(new Weights(65_535, 1), ten, false), query, false), 1))
        .contains("1 65535 80 test0.node.serf.", "1 10 80 test1.node.serf.");
  }

  private static DnsZone limited(int limit, Snapshot snapshot) {
    return limited(limit, SETTINGS.ttl(), snapshot);
  }

  private static DnsZone limited(int limit, Duration ttl, Snapshot snapshot) {
    return new DnsZone(
        snapshot,
        new DnsSettings(
            SETTINGS.listen(),
            "serf",
            ttl,
            SETTINGS.nodeTtl(),
            limit,
            /* refusesUnknownAddresses= */ false));
  }

  /** Returns the distinct answers to so many queries that chance cannot hide one of 60. */
  private static Set<List<String>> samples(DnsZone zone, String name, int type) throws IOException {
    Set<List<String>> seen = new HashSet<>();
    for (int i = 0; i < 2000; i++) {
      seen.add(data(ask(zone, query(name, type), false), Section.ANSWER));
    }
    return seen;
  }

  @ParameterizedTest
  @CsvSource({
    "1, 0, false, 1, false",
    "1, 513, false, 1, false",
    "5, 4096, false, 5, false",
    "2, 0, true, 2, false",
    "99, 0, true, 60, false",
    "40, 0, false, 29, true",
    "40, 0, true, 40, false"
  })
  void limitsAddressesOnEachTransportAndTruncatesOnlyForSize(
      int limit, int ednsSize, boolean tcp, int count, boolean isTruncated) throws IOException {
    Message query = query("web.service.serf.", Type.A);
    if (ednsSize > 0) {
      query.addRecord(new OPTRecord(ednsSize, 0, 0), Section.ADDITIONAL);
    }

    Message response = ask(limited(limit, snapshot(nodes(60))), query, tcp);

    assertThat(data(response, Section.ANSWER)).hasSize(count).doesNotHaveDuplicates();
    assertThat(response.getHeader().getFlag(Flags.TC)).isEqualTo(isTruncated);
  }

  @ParameterizedTest
  @CsvSource({"1, 60, 60", "2, 4, 6"})
  void returnsEveryCombinationOfAddresses(int limit, int instances, int combinations)
      throws IOException {
    assertThat(samples(limited(limit, snapshot(nodes(instances))), "web.service.serf.", Type.A))
        .hasSize(combinations);
  }

  @ParameterizedTest
  @CsvSource({"1, 1, A, 0", "1, 30, A, 30", "3, 1, A, 1", "0, 1, A, 1", "1, 1, SRV, 1"})
  void letsResolversCacheASampleOnlyWithALongerTtl(int limit, int ttl, String type, long expected)
      throws IOException {
    DnsZone zone = limited(limit, Duration.ofSeconds(ttl), snapshot(nodes(3)));

    Message response = ask(zone, query("web.service.serf.", Type.value(type)), false);

    assertThat(response.getSection(Section.ANSWER))
        .extracting(Record::getTTL)
        .containsOnly(expected);
  }

  @Test
  void samplesOnlyUsableAddressesOfTheRequestedFamily() throws IOException {
    String web = "svc=shop/web:80";
    DnsZone zone =
        limited(
            1,
            snapshot(
                member("a", "10.0.0.1", MemberStatus.ALIVE, web),
                member("b", "10.0.0.2", MemberStatus.ALIVE, web, "shop.web.weight=0"),
                member("c", "10.0.0.3", MemberStatus.ALIVE, web, "down=shop/web"),
                member("d", "2001:db8::4", MemberStatus.ALIVE, web),
                member("e", "2001:db8::5", MemberStatus.ALIVE, web)));

    assertThat(samples(zone, "web.service.shop.serf.", Type.A)).containsOnly(List.of("10.0.0.1"));
    assertThat(samples(zone, "web.service.shop.serf.", Type.AAAA))
        .containsOnly(List.of("2001:db8:0:0:0:0:0:4"), List.of("2001:db8:0:0:0:0:0:5"));
  }

  @ParameterizedTest
  @CsvSource({"SRV, 3", "ANY, 4"})
  void doesNotLimitSrvRecordsOrTheirTargets(String type, int answers) throws IOException {
    Message response =
        ask(limited(1, snapshot(nodes(3))), query("web.service.serf.", Type.value(type)), false);

    assertThat(data(response, Section.ANSWER)).hasSize(answers);
    assertThat(data(response, Section.ADDITIONAL)).hasSize(3);
  }

  @Test
  void findsTheInstanceWithATag() throws IOException {
    DnsZone zone = weighted(Weights.NONE, Weights.NONE, false);

    Message response = ask(zone, query("test1.web.service.serf.", Type.A), false);

    assertThat(data(response, Section.ANSWER)).containsExactly("10.1.0.2");
  }

  @ParameterizedTest
  @CsvSource({
    "web.service.shop.serf,  MX,   NOERROR",
    "test1.node.serf,        AAAA, NOERROR",
    "service.serf,           A,    NOERROR",
    "service.shop.serf,      A,    NOERROR",
    "shop.serf,              A,    NOERROR",
    "_tcp.service.shop.serf, A,    NOERROR",
    "_tcp.serf,              A,    NOERROR",
    "b._tcp.service.serf,    A,    NOERROR",
    "b.service.serf,         A,    NOERROR",
    "2.web.service.serf,     A,    NOERROR",
    "_my_tag.service.shop.dc.serf, A, NOERROR",
    "dc.serf,                A,    NOERROR",
    "shop.dc.serf,           A,    NOERROR",
    "service.shop.dc.serf,   A,    NOERROR",
    "node.shop.dc.serf,      A,    NOERROR",
    "example.org.node.shop.serf, A, NOERROR",
    "node.serf,              A,    NOERROR",
    "example.org.node.serf,  A,    NOERROR",
    "serf,                   A,    NOERROR",
    "10.in-addr.arpa,        PTR,  NOERROR",
    "none.service.shop.serf, A,    NXDOMAIN",
    "none.web.service.serf,  A,    NXDOMAIN",
    "main.web.service.blog.serf, A, NXDOMAIN",
    "x.main.web.service.serf, A,   NXDOMAIN",
    "_none._tcp.service.serf, A,   NXDOMAIN",
    "_web._none.serf,        SRV,  NXDOMAIN",
    "web.serf,               A,    NXDOMAIN",
    "web.service.dc.serf,    A,    NXDOMAIN",
    "web.service.shop.other.serf, A, NXDOMAIN",
    "web.service.shop.dc.dc.serf, A, NXDOMAIN",
    "lost.service.shop.serf, A,    NXDOMAIN",
    "single.service.shop.serf, A,  NXDOMAIN",
    "test1.node.other.serf,  A,    NXDOMAIN",
    "none.node.shop.serf,    A,    NXDOMAIN",
    "web.service.secret.serf, A,   NXDOMAIN",
    "gone.node.serf,         A,    NXDOMAIN",
    "99.0.0.10.in-addr.arpa,  PTR,  NXDOMAIN",
  })
  void allowsResolversToCacheMissingNames(String name, String type, String rcode)
      throws IOException {
    Message response = ask(name + ".", Type.value(type));

    assertThat(Rcode.string(response.getRcode())).isEqualTo(rcode);
    assertThat(response.getSection(Section.ANSWER)).isEmpty();
    SOARecord soa = (SOARecord) response.getSection(Section.AUTHORITY).get(0);
    assertThat(Name.fromString(name + ".").subdomain(soa.getName())).isTrue();
    // A tag may be missing only briefly while it moves from one instance to another.
    int seconds = name.matches("[^.]+\\.[^.]+\\..*service\\..*") ? 1 : 5;
    assertThat(soa.getMinimum()).isEqualTo(seconds);
    assertThat(soa.getTTL()).isEqualTo(seconds);
  }

  @ParameterizedTest
  @CsvSource({".,NS", "www.example.org.,A", "service.consul.,A", "serf.,AXFR", "arpa.,A"})
  void refusesOtherZones(String name, String type) throws IOException {
    assertThat(ask(name, Type.value(type)).getRcode()).isEqualTo(Rcode.REFUSED);
  }

  @ParameterizedTest
  @CsvSource({
    "1.0.0.10.in-addr.arpa.,  PTR, NOERROR",
    "99.0.0.10.in-addr.arpa., PTR, REFUSED",
    "none.service.serf.,      A,   NXDOMAIN",
  })
  void canLeaveUnknownAddressesToTheNextServer(String name, String type, String rcode)
      throws IOException {
    DnsZone zone =
        new DnsZone(
            snapshot(member("test1", "10.0.0.1", MemberStatus.ALIVE, "products=shop")),
            new DnsSettings(
                SETTINGS.listen(),
                "serf",
                SETTINGS.ttl(),
                SETTINGS.nodeTtl(),
                /* addressLimit= */ 0,
                /* refusesUnknownAddresses= */ true));

    Message response = ask(zone, query(name, Type.value(type)), false);

    assertThat(Rcode.string(response.getRcode())).isEqualTo(rcode);
  }

  @Test
  void allowsServicesToBeCachedForOneSecondAndNodesForFive() throws IOException {
    Message service = ask("web.service.serf.", Type.A);
    Message node = ask("test1.node.serf.", Type.A);

    assertThat(service.getSection(Section.ANSWER).get(0).getTTL()).isEqualTo(1);
    assertThat(node.getSection(Section.ANSWER).get(0).getTTL()).isEqualTo(5);
  }

  @ParameterizedTest
  @CsvSource({"0, 512, 28", "100, 512, 27", "1232, 1232, 72", "9000, 8192, 400"})
  void fillsUdpResponsesAndTruncatesThemConsistently(int payload, int limit, int expected)
      throws IOException {
    DnsZone zone = zone(nodes(600));
    Message query = query("web.service.shop.serf.", Type.A);
    if (payload > 0) {
      query.addRecord(new OPTRecord(payload, 0, 0), Section.ADDITIONAL);
    }

    Message first = ask(zone, query, false);

    assertThat(first.getHeader().getFlag(Flags.TC)).isTrue();
    assertThat(first.numBytes()).isBetween(limit - 16, limit);
    assertThat(first.getSection(Section.ANSWER)).hasSizeGreaterThanOrEqualTo(expected);
    for (int i = 0; i < 20; i++) {
      assertThat(ask(zone, query, false).toWire()).isEqualTo(first.toWire());
    }
    Message complete = ask(zone, query, true);
    assertThat(complete.getHeader().getFlag(Flags.TC)).isFalse();
    assertThat(complete.getSection(Section.ANSWER)).hasSize(600);
  }

  @Test
  void startsWithARandomInstanceIfAllFit() throws IOException {
    DnsZone zone = zone(nodes(5));
    List<String> firsts = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      firsts.add(data(ask(zone, query("web.service.serf.", Type.A), false), Section.ANSWER).get(0));
      Message response = ask(zone, query("web.service.serf.", Type.A), false);
      firsts.add(response.getSection(Section.ANSWER).get(0).rdataToString());
    }

    assertThat(firsts).contains("10.1.0.1", "10.1.0.2", "10.1.0.3", "10.1.0.4", "10.1.0.5");
  }

  @Test
  void omitsAddressesThatDoNotFitWithoutRequiringTcp() throws IOException {
    Message response = ask(zone(nodes(12)), query("_web._tcp.service.serf.", Type.SRV), false);

    assertThat(response.getHeader().getFlag(Flags.TC)).isFalse();
    assertThat(response.getSection(Section.ANSWER)).hasSize(12);
    assertThat(response.getSection(Section.ADDITIONAL)).hasSizeBetween(1, 11);
  }

  @Test
  void truncatesSrvRecordsThatDoNotFitIntoTcp() throws IOException {
    Message response = ask(zone(nodes(3000)), query("web.service.serf.", Type.SRV), true);

    assertThat(response.getHeader().getFlag(Flags.TC)).isTrue();
    assertThat(response.numBytes()).isBetween(65_000, 65_535);
  }

  @Test
  void respondsWithEdnsOnlyToEdnsAndIgnoresItsOptions() throws IOException {
    Message query = query("web.service.serf.", Type.A);
    EDNSOption cookie = new GenericEDNSOption(10, new byte[8]);
    query.addRecord(new OPTRecord(1232, 0, 0, 0x8000, cookie), Section.ADDITIONAL);

    OPTRecord opt = ask(ZONE, query, false).getOPT();

    assertThat(opt.getPayloadSize()).isEqualTo(1232);
    assertThat(opt.getFlags()).isEqualTo(0x8000);
    assertThat(opt.getOptions()).isEmpty();
    assertThat(ask("web.service.serf.", Type.A).getOPT()).isNull();
  }

  @Test
  void reportsAnUnknownVersionOfEdns() throws IOException {
    Message query = query("web.service.serf.", Type.A);
    query.addRecord(new OPTRecord(1232, 0, 1), Section.ADDITIONAL);

    assertThat(ask(ZONE, query, false).getRcode()).isEqualTo(Rcode.BADVERS);
  }

  @Test
  void setsNoBitThatResolversReject() throws IOException {
    Message query = query("web.service.serf.", Type.A);
    query.getHeader().setFlag(Flags.AD);
    query.getHeader().setFlag(Flags.CD);

    Header header = ask(ZONE, query, false).getHeader();

    assertThat(header.printFlags().strip()).isEqualTo("qr aa rd");
  }

  @Test
  void rejectsOtherOperationsAndSeveralQuestions() throws IOException {
    Message update = query("serf.", Type.SOA);
    update.getHeader().setOpcode(Opcode.UPDATE);
    Message two = query("web.service.serf.", Type.A);
    two.addRecord(query("web.service.serf.", Type.AAAA).getQuestion(), Section.QUESTION);

    assertThat(ask(ZONE, update, false).getRcode()).isEqualTo(Rcode.NOTIMP);
    assertThat(ask(ZONE, two, false).getRcode()).isEqualTo(Rcode.FORMERR);
  }

  @Test
  void doesNotRespondToResponses() throws IOException {
    Message response = ask("web.service.serf.", Type.A);

    assertThat(DnsResponse.to(response.toWire(), ZONE, false, service -> {})).isNull();
  }

  @Test
  void failsBeforeTheFirstSnapshot() throws IOException {
    byte[] query = query("web.service.serf.", Type.A).toWire();

    byte[] response = Objects.requireNonNull(DnsResponse.to(query, null, false, service -> {}));

    Message failure = new Message(response);
    assertThat(failure.getRcode()).isEqualTo(Rcode.SERVFAIL);
    assertThat(failure.getQuestion()).isEqualTo(new Message(query).getQuestion());
    assertThat(failure.getOPT()).isNull();
  }

  @Test
  void aFailureKeepsTheCaseOfTheQuestionAndSupportsEdns() throws IOException {
    Message query = query("WeB.service.SERF.", Type.SRV);
    query.addRecord(new OPTRecord(4096, 0, 0), Section.ADDITIONAL);

    for (boolean tcp : List.of(false, true)) {
      Message failure =
          new Message(
              Objects.requireNonNull(DnsResponse.to(query.toWire(), null, tcp, service -> {})));

      assertThat(failure.getRcode()).isEqualTo(Rcode.SERVFAIL);
      assertThat(failure.getQuestion().getName()).hasToString("WeB.service.SERF.");
      assertThat(failure.getOPT()).isNotNull();
    }
  }

  @Test
  void resolvesTheLongestNames() throws IOException {
    String label = "x".repeat(61) + ".";
    String name = label.repeat(4) + "serf.";
    assertThat(Name.fromString(name).length()).isBetween((short) 250, (short) 255);

    assertThat(ask(name, Type.A).getRcode()).isEqualTo(Rcode.NXDOMAIN);
  }

  @Test
  void hasPortZeroOnlyIfNoInstanceHasAPortAndFindsAnyRegisteredName() throws IOException {
    String legal = NameRules.legalFor("-job");
    DnsZone zone =
        zone(member("a", "10.0.0.1", MemberStatus.ALIVE, "svc=shop/web,shop/web:1,shop/" + legal));

    assertThat(data(ask(zone, query("-job.service.shop.serf.", Type.SRV), false), Section.ANSWER))
        .containsExactly("1 25600 0 a.node.serf.");
    assertThat(data(ask(zone, query("web.service.shop.serf.", Type.SRV), false), Section.ANSWER))
        .containsExactly("1 25600 1 a.node.serf.");
  }

  @Test
  void showsNodesWhoseNamesAndServicesBarelyFit() throws IOException {
    String longest = "x".repeat(63);
    DnsZone zone =
        zone(
            member("a".repeat(70), "10.0.0.1", MemberStatus.ALIVE, "svc=shop/" + longest + ":1"),
            member("web.", "10.0.0.2", MemberStatus.ALIVE, "svc=shop/web.:2"));

    Message response = ask(zone, query(longest + ".service.shop.serf.", Type.SRV), false);

    assertThat(data(response, Section.ANSWER)).containsExactly("1 25600 1 0a000001.addr.serf.");
  }

  /** Returns a copy of the message with a random length and up to five corrupted bytes. */
  static byte[] damaged(byte[] message, Random random) {
    byte[] damaged = Arrays.copyOf(message, random.nextInt(message.length + 20));
    for (int i = random.nextInt(6); i > 0 && damaged.length > 0; i--) {
      damaged[random.nextInt(damaged.length)] = (byte) random.nextInt();
    }
    return damaged;
  }

  /** 20,000 damaged messages take a second. */
  @Test
  void survivesDamagedMessages() throws IOException {
    Message edns = query("_web._tcp.service.shop.serf.", Type.SRV);
    edns.addRecord(new OPTRecord(1232, 0, 0, 0, new GenericEDNSOption(10, new byte[8])), 3);
    List<byte[]> originals =
        List.of(edns.toWire(), query("3.0.0.10.in-addr.arpa.", Type.PTR).toWire());
    Random random = new Random(1);
    for (int i = 0; i < 20_000; i++) {
      byte[] damaged = damaged(originals.get(i % 2), random);
      byte[] response = DnsResponse.to(damaged, ZONE, i % 3 == 0, service -> {});
      if (response == null) {
        assertThat(damaged.length < Header.LENGTH || damaged[2] < 0).isTrue();
      } else {
        assertThat(Arrays.copyOf(response, 2)).isEqualTo(Arrays.copyOf(damaged, 2));
        assertThat(new Message(response).getHeader().getFlag(Flags.QR)).isTrue();
      }
    }
  }
}
