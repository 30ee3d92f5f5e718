package io.github.serfhandler.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.network.dns.ServiceNames.Entry;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.SRVRecord;

class ServiceNamesTest {
  private final ServiceNames names = new ServiceNames();

  /** The records of each instance, by its number. */
  private final Map<Integer, List<DnsZone.Data>> records = new TreeMap<>();

  /** The services for which records were built. */
  private final List<String> made = new ArrayList<>();

  private Entry entry(int number, String... tags) throws UnknownHostException {
    InetAddress addr = InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) number});
    Entry entry =
        new Entry(
            List.of(tags),
            new DnsZone.Data(new ARecord(Name.root, DClass.IN, 1, addr)),
            new DnsZone.Data(new SRVRecord(Name.root, DClass.IN, 1, 1, 1, number, Name.root)),
            true);
    records.put(number, List.of(entry.address(), entry.srv()));
    return entry;
  }

  private void add(ServiceNames to, String service, List<Entry> instances) {
    to.add(
        service,
        () -> {
          made.add(service);
          return instances;
        });
  }

  @BeforeEach
  void addServices() throws UnknownHostException {
    add(
        names,
        "db",
        List.of(
            entry(1, "primary", "db", "udp"),
            entry(2, "Standby", "eu.north", "_sip._udp"),
            entry(3, "standby", "a b", "é"),
            entry(4)));
    add(names, "eu.db", List.of(entry(5, "north")));
    add(names, "DB", List.of(entry(6, "north.eu")));
    add(names, "plain", List.of(entry(7)));
  }

  @Test
  void findsATagInOtherZonesIfNoPreferredInstanceHasIt() throws UnknownHostException {
    Entry local = entry(8, "replica");
    List<Entry> all = List.of(local, entry(9, "replica"), entry(10, "primary"));
    add(names, "pg", List.of(local));
    names.addAllZones("pg", () -> all);

    assertThat(names.find("pg")).isEqualTo(records.get(8));
    assertThat(names.find("replica.pg")).isEqualTo(records.get(8));
    assertThat(names.find("primary.pg")).isEqualTo(records.get(10));
  }

  @ParameterizedTest
  @CsvSource({
    "db,              1 2 3 4 6",
    "primary.db,      1",
    "PRIMARY.Db,      1",
    "standby.db,      2 3",
    "db.db,           1",
    "a b.db,          3",
    "é.db,            3",
    "_sip._udp.db,    2",
    // "eu.db" matches the service of that name, not the tag eu of the service db.
    "eu.db,           5",
    "north.eu.db,     5",
    "eu.north.db,     2",
    "_db._tcp,        1 2 3 4 6",
    "_db._primary,    1",
    "_db._udp,        1", // "_db._udp" matches only the instance that has the tag udp.
    "_plain._udp,     7",
    "_eu.db._north,   5",
    "primary.plain,   ",
    "none.db,         ",
    "_primary.db,     ",
    "_db._none,       ",
    "_none._tcp,      ",
    "_._tcp,          ",
    "north.db,        ",
  })
  void findsInstances(String name, String expected) {
    List<DnsZone.Data> found = names.find(name);

    String numbers =
        String.join(
            " ",
            records.entrySet().stream()
                .filter(instance -> found.containsAll(instance.getValue()))
                .map(instance -> instance.getKey().toString())
                .toList());
    assertThat(numbers).isEqualTo(expected == null ? "" : expected);
    assertThat(found).hasSize(2 * (numbers.isEmpty() ? 0 : numbers.split(" ", -1).length));
  }

  @ParameterizedTest
  @CsvSource({"north.db", "_tcp", "_primary", "db._tcp", "_udp.db"})
  void knowsPartsOfNames(String name) {
    assertThat(names.isEmptyNonTerminal(name)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"none", "b", "orth.db", "north.plain", "_none._tcp", "x.eu.db"})
  void knowsNamesWithoutAnythingBelow(String name) {
    assertThat(names.isEmptyNonTerminal(name)).isFalse();
  }

  @Test
  void buildsTheRecordsOfAServiceOnceAndOnlyForAQuery() {
    ServiceNames copy = new ServiceNames().with(names);
    assertThat(names.find("none")).isEmpty();
    assertThat(names.isEmptyNonTerminal("none")).isFalse();
    assertThat(made).isEmpty();

    assertThat(names.find("primary.db")).isEqualTo(records.get(1));
    assertThat(copy.find("db")).hasSize(10);
    assertThat(made).containsExactly("db", "DB");
  }

  @Test
  void joinsProductsWhoseNamesDifferOnlyInCase() throws UnknownHostException {
    ServiceNames other = new ServiceNames();
    add(other, "db", List.of(entry(8, "primary")));

    ServiceNames both = names.with(other);

    assertThat(both.find("primary.db")).containsAll(records.get(1)).containsAll(records.get(8));
    assertThat(names.find("primary.db")).isEqualTo(records.get(1));
  }
}
