package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;

/**
 * Checks that an unusual registration does not affect the node's other services, whatever it
 * contains.
 */
class OddRegistrationTest {
  private static final ServiceTags TAGS = new ServiceTags(Map.of("products", "shop"));

  private static LocalServices open(ManualClock clock, Path folder) {
    Instant start = clock.instant();
    LocalServices services =
        new LocalServices(
            new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));
    services.open(new FileStore(clock, notice -> {}), folder);
    services.onChange(() -> {}, () -> {});
    return services;
  }

  @Property(tries = 1000, edgeCases = EdgeCasesMode.NONE)
  @Tag("simulation")
  void disturbsNoOtherService(@ForAll("bodies") String body, @ForAll("addresses") String address)
      throws IOException {
    Path folder = Files.createTempDirectory(Path.of("target"), "odd");
    try {
      register(body, address, folder);
    } finally {
      try (Stream<Path> files = Files.walk(folder)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  private static void register(String body, String address, Path folder) {
    ManualClock clock = ManualClock.create();
    LocalServices services = open(clock, folder);
    services.adopt(TAGS);
    services
        .registrar()
        .register(
            Services.web(80, Services.ttl("honest", Duration.ofMinutes(1), Duration.ZERO)),
            Owner.TRUSTED);
    try {
      services
          .registrar()
          .register(
              RegistrationBody.of(body.getBytes(UTF_8)).service("", Addresses.parse(address)),
              Owner.ANYBODY);
    } catch (IllegalArgumentException e) {
      assertThat(e.getMessage().lines()).as(body).hasSize(1);
    }
    int kept = services.services().size();
    for (HealthStatus status : List.of(HealthStatus.PASSING, HealthStatus.CRITICAL)) {
      assertThat(services.registrar().report("honest", status, "\ud800", Owner.TRUSTED)).isTrue();
      services
          .checkLoop()
          .start()
          .forEach(check -> services.checkLoop().finish(check, CheckResult.of(status, "")));
      ServiceTags tags = services.next(TAGS);
      assertThat(services.checkLoop().remaining()).isNotNegative();
      assertThat(services.planIn()).isNotNegative();
      assertThat(Node.encodedSize(tags.all())).isLessThanOrEqualTo(Node.MAX_TAG_BYTES);
      assertThat(tags.services("shop/web:80"))
          .singleElement()
          .matches(one -> one.down() == (status == HealthStatus.CRITICAL));
      JsonValue unused = JsonValue.parse(services.status(/* hasValues= */ false));
      clock.advance(Duration.ofSeconds(1));
    }
    services.registrar().register(Services.web(81), Owner.TRUSTED);
    services.save();
    assertThat(open(clock, folder).services()).as(body).hasSize(kept + 1);
    clock.advance(Duration.ofDays(400));
    services.checkLoop().start().forEach(check -> services.checkLoop().finish(check, null));
    assertThat(services.services()).hasSizeGreaterThanOrEqualTo(2);
  }

  @Provide
  Arbitrary<String> addresses() {
    return Arbitraries.of(
        "", "::1", "10.9.0.1", "fe80::1", "::ffff:10.9.0.1", "0.0.0.0", "ff02::1");
  }

  private static final List<String> TEXTS =
      List.of("web", "honest", "%s%n", "\\u0000", "\\u202e", "a\\nb", "../x", "x".repeat(600));

  private static final List<String> DURATIONS =
      List.of("1s", "24h", "1.5h", "1h1ms", "9999999h", "99999999999999999999h", "-5m", "0s", "1");

  private static final List<String> NUMBERS =
      List.of(
          "0",
          "1",
          "80",
          "65536",
          "-1",
          "0.5",
          "1e999999999",
          "9223372036854775807",
          "-9223372036854775808",
          "99999999999999999999");

  /** Generates JSON fields whose values mostly have the correct type. */
  private static Arbitrary<String> members(Map<String, List<String>> types) {
    Arbitrary<Map.Entry<String, String>> member =
        Arbitraries.of(types.keySet())
            .flatMap(name -> Arbitraries.of(types.get(name)).map(value -> Map.entry(name, value)));
    return member
        .list()
        .uniqueElements(Map.Entry::getKey)
        .ofMaxSize(3)
        .map(all ->
            all.stream()
                .map(one -> ",\"" + one.getKey() + "\":" + one.getValue())
                .collect(Collectors.joining()));
  }

  private static List<String> quoted(List<String> texts) {
    return texts.stream().map(text -> '"' + text + '"').toList();
  }

  private static List<String> durations() {
    return Stream.concat(quoted(DURATIONS).stream(), NUMBERS.stream()).toList();
  }

  @Provide
  Arbitrary<String> bodies() {
    List<String> lists = List.of("null", "[null]", "[\"v1\",\"v1\"]", "[\"\\u0000\"]", "{}");
    List<String> objects = List.of("null", "[]", "{\"a\":1}", "{\"\":\"\\u0000\"}");
    Arbitrary<String> service =
        members(Map.of("ID", quoted(TEXTS), "Port", NUMBERS, "Tags", lists, "Meta", objects));
    Arbitrary<String> more =
        members(
            Map.of(
                "CheckID",
                quoted(TEXTS),
                "Name",
                quoted(TEXTS),
                "Timeout",
                durations(),
                "SuccessBeforePassing",
                NUMBERS,
                "FailuresBeforeCritical",
                NUMBERS,
                "DeregisterCriticalServiceAfter",
                durations(),
                "Status",
                quoted(List.of("passing", "critical", "none"))));
    Arbitrary<String> kind =
        Arbitraries.of(
            "\"TTL\":\"1s\"",
            "\"TTL\":\"9999999h\"",
            "\"Interval\":\"1s\",\"HTTP\":\"http://[::1]:99999/\"",
            "\"Interval\":\"1s\",\"HTTP\":\"http://127.0.0.1:1/\"",
            "\"Interval\":1000000000,\"TCP\":\"127.0.0.1:1\"");
    return Combinators.combine(service, kind, more)
        .as("{\"Name\":\"odd\"%s,\"Check\":{%s%s}}"::formatted);
  }
}
