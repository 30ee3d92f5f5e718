package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.Services.ttl;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that a node accepts only services whose service record other nodes can receive in full.
 */
@Tag("slow")
class RecordAdmissionTest {
  private static final ServiceTags EMPTY = new ServiceTags(Map.of("products", "shop"));
  private static final String LONG = "x".repeat(4000);
  private static final String TOO_LARGE = "but the limit is 1048576";

  private final LocalServices services =
      new LocalServices(new Scheduler(ManualClock.create(), System::nanoTime));

  private static LocalService web(int port, String tag, CheckSpec... checks) {
    List<String> tags = tag.isEmpty() ? List.of() : List.of(tag, tag + "2");
    return new LocalService(
        "web-" + port, "shop", "web", port, null, tags, Map.of(), List.of(checks), false);
  }

  private static List<LocalService> configured(int count, String tag) {
    return IntStream.range(0, count).mapToObj(i -> web(10_000 + i, tag).asConfigured()).toList();
  }

  /** Registers services with a TTL check until one is rejected, and returns their number. */
  private int fill(String tag, Owner by) {
    int before = services.size();
    assertThatThrownBy(
            () -> {
              for (int port = 1; port < 1000; port++) {
                CheckSpec check = ttl("ttl" + port, Duration.ofHours(1), Duration.ZERO);
                services.registrar().register(web(port, tag, check), by);
              }
            })
        .hasMessageStartingWith("cannot register \"web-")
        .hasMessageContaining(TOO_LARGE);
    return services.size() - before;
  }

  @ParameterizedTest
  @CsvSource({"1500, 0, false", "1501, 0, true", "1490, 10, false", "1491, 10, true"})
  void countsTheSettingsTogetherWithRegistrations(int count, int registered, boolean isRejected) {
    IntStream.rangeClosed(1, registered)
        .forEach(i -> services.registrar().register(web(i, ""), Owner.TRUSTED));
    assertThat(services.excess(configured(count, "")).orElse("").contains("1501 service instances"))
        .isEqualTo(isRejected);
    assertThat(services.size()).isEqualTo(registered);
  }

  @Test
  void countsTheServicesInTheTagsOfTheSerfAgentOnce() {
    services.adopt(EMPTY.with("svc", "shop/db:1,shop/web:10000"));
    assertThat(services.excess(configured(1499, ""))).isEmpty();
    assertThat(services.excess(configured(1500, ""))).isPresent();
  }

  @Test
  void limitsTheIdsOfOneAddress() {
    List<LocalService> ids =
        IntStream.range(0, 1001)
            .mapToObj(i -> Services.service("id" + i, "shop", 80, true))
            .toList();
    assertThat(services.excess(ids.subList(0, 1000))).isEmpty();
    assertThat(services.excess(ids).orElseThrow()).contains("1001 service IDs");
  }

  @ParameterizedTest
  @ValueSource(strings = {"x", "€", "\""})
  void allThatIsAcceptedArrivesEvenIfEveryCheckFails(String character, @TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      String tag = character.repeat(4000);
      services.configure(configured(20, tag));
      int accepted = fill(tag, Owner.TRUSTED);
      for (HealthStatus status : List.of(HealthStatus.PASSING, HealthStatus.CRITICAL)) {
        for (int port = 1; port <= accepted; port++) {
          assertThat(
                  services
                      .registrar()
                      .report("ttl" + port, status, "no route ".repeat(50), Owner.TRUSTED))
              .isTrue();
        }
        ServiceTags unused = services.next(EMPTY);
        assertThat(told.all())
            .hasSize(20 + accepted)
            .allMatch(one -> one.metadata().labels().tags().size() == 2);
        assertThat(services.recordProblems()).allMatch(one -> one.severity() == Severity.WARNING);
      }
    }
  }

  @Test
  void aRejectedChangeKeepsThePreviousState() {
    services.registrar().register(web(5000, ""), Owner.TRUSTED);
    int accepted = fill(LONG, Owner.TRUSTED);
    assertThat(accepted).isBetween(120, 131);
    List<ServiceState> before = services.services();
    assertThatThrownBy(() -> services.registrar().register(web(5000, LONG), Owner.TRUSTED))
        .hasMessageContaining(TOO_LARGE);
    CheckSpec ofNode = ttl("x".repeat(200), Duration.ofHours(1), Duration.ZERO);
    assertThatThrownBy(() -> services.registrar().addCheck("", ofNode, Owner.TRUSTED))
        .hasMessageContaining(TOO_LARGE);
    assertThat(services.excess(configured(1, LONG)).orElseThrow())
        .contains("with the " + (accepted + 1) + " services that are registered", TOO_LARGE);
    assertThat(services.services()).isEqualTo(before);
    services.registrar().register(web(1, LONG), Owner.TRUSTED);
  }

  @Test
  void noLocalUserCanFillTheRecord() {
    int accepted = fill(LONG, Owner.ANYBODY);
    services.registrar().register(web(5000, LONG), Owner.TRUSTED);
    services.registrar().register(web(5001, LONG), new Owner(false, "alice"));
    assertThat(services.services())
        .extracting(one -> one.service().port())
        .contains(1, 5000, 5001)
        .doesNotContain(accepted);
  }

  @Test
  void aRegistrationThatIsRejectedRemovesNoOther() {
    services.registrar().register(web(1, ""), Owner.ANYBODY);
    services.configure(configured(1000, ""));
    assertThatThrownBy(() -> services.registrar().register(web(2, ""), Owner.TRUSTED))
        .hasMessageContaining("only up to 1000");
    services.configure(configured(127, LONG));
    assertThatThrownBy(() ->
            IntStream.range(2, 9)
                .forEach(i -> services.registrar().register(web(i, LONG), Owner.TRUSTED)))
        .hasMessageContaining(TOO_LARGE);
    assertThat(services.service("web-1")).isPresent();
  }

  /** Startup does not reject such settings, because discovery must keep working. */
  @ParameterizedTest
  @CsvSource({"1502, 0, 1500, TOO_MANY_INSTANCES", "140, 4000, 140, METADATA_OMITTED"})
  void aNodeThatStartsBeyondALimitSendsWhatFitsAndSaysSo(
      int count, int length, int sent, ProblemCode code, @TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      List<LocalService> all = configured(count, "x".repeat(length));
      services.configure(all);
      ServiceTags tags = services.next(EMPTY);
      assertThat(told.all()).hasSize(sent);
      assertThat(services.recordProblems())
          .singleElement()
          .returns(code, Problem::code)
          .matches(one -> one.severity() == Severity.CRITICAL);
      assertThat(services.excess(all)).as("a reload that makes nothing worse").isEmpty();
      services.configure(all.subList(0, 100));
      tags = services.next(tags);
      assertThat(services.recordProblems()).as(tags.toString()).isEmpty();
    }
  }
}
