package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static io.github.serfhandler.service.check.HealthStatus.PENDING;
import static io.github.serfhandler.service.check.Services.service;
import static io.github.serfhandler.service.check.Services.ttl;
import static io.github.serfhandler.service.check.Services.web;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.CheckTracker;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.service.tags.TagPlan;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class LocalServicesTest {
  private static final Duration TTL = Duration.ofSeconds(30);
  private static final ServiceTags EMPTY = new ServiceTags(Map.of("products", "shop"));

  private final Registries registries = new Registries();
  private final ManualClock clock = ManualClock.create();
  private final LocalServices services = create();

  private LocalServices create() {
    Instant start = clock.instant();
    return new LocalServices(
        new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));
  }

  private LocalServices open(Path folder) {
    LocalServices opened = create();
    registries.open(opened, new FileStore(clock, notice -> {}), folder);
    opened.onChange(() -> {}, () -> {}); // ServiceMonitor does the same.
    return opened;
  }

  private static CheckSpec http(int number) {
    return Services.check("http" + number, CheckKind.HTTP, "http://127.0.0.1:1/");
  }

  private ServiceState only() {
    return services.services().get(0);
  }

  /** Runs the checks that are due, all with this result. */
  private List<CheckTracker> run(CheckResult result) {
    List<CheckTracker> due = services.checkLoop().start();
    due.forEach(check -> services.checkLoop().finish(check, result));
    return due;
  }

  private Map<String, String> plan(ServiceTags present) {
    return services.plan(present).tags().all();
  }

  @Test
  void replacesAServiceWithTheSameIdOrEndpoint() {
    services.registrar().register(service("a", "shop", 8080, false, http(1)), Owner.TRUSTED);
    services.registrar().register(service("a", "shop", 8081, false, http(1)), Owner.TRUSTED);
    services.registrar().register(service("b", "shop", 8081, false, http(2)), Owner.TRUSTED);
    assertThat(services.services()).hasSize(1);
    assertThat(only().service().id()).isEqualTo("b");
    assertThat(services.checks()).singleElement().matches(check -> check.serviceId().equals("b"));
  }

  /** The thread that sets the tags may be blocked on the Serf agent. */
  @Test
  void othersKnowOfAServiceBeforeItIsInTheTags(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      services.registrar().register(web(80), Owner.TRUSTED);
      assertThat(plan(EMPTY)).containsKey("record");
      services.registrar().register(web(81), Owner.TRUSTED);
      assertThat(services.record()).isZero();
      assertThat(told.all())
          .extracting(ServiceRegistration::toString)
          .containsExactly("shop/web:80", "shop/web:81");
    }
  }

  @Test
  void savesTheRecordBeforeTheTagsNameIt(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      told.exchange.close(); // Its thread would save the record a moment later.
      services.registrar().register(web(80), Owner.TRUSTED);

      assertThat(services.next(new ServiceTags(Map.of())).all()).containsKey("record");

      assertThat(folder.resolve(".serf-handler/records").toFile().listFiles())
          .singleElement()
          .satisfies(file -> assertThat(file).content().contains("shop/web:80"));
    }
  }

  /** A leftover tag entry must not be mistaken for one that a user set manually. */
  @Test
  void aDeregisteredServiceDoesNotReturnWithOldTags(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      services.registrar().register(web(80), Owner.TRUSTED);
      // These tags are planned but not set yet.
      assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:80");
      assertThat(services.registrar().deregister("web-80")).isTrue();
      boolean unused = services.hasRecordChanged();
      assertThat(told.all()).isEmpty();

      services.registrar().register(web(80), Owner.TRUSTED);
      ServiceTags announced = services.next(EMPTY);
      services.adopt(announced);
      assertThat(services.registrar().deregister("web-80")).isTrue();
      ServiceTags removed = services.next(announced);
      TagPlan ofOldSnapshot = services.plan(announced);
      assertThat(told.all()).as(ofOldSnapshot.toString()).isEmpty();

      services.adopt(removed); // The last plan is still that of the old snapshot.
      services.registrar().register(web(81), Owner.TRUSTED);
      assertThat(services.record()).isZero();
      assertThat(told.all()).map(ServiceRegistration::toString).containsExactly("shop/web:81");
      assertThat(services.registrar().deregister("web-81")).isTrue();

      assertThat(services.plan(removed).tags().entries("svc")).isEmpty();
      services.adopt(announced); // This time a user has set the entry manually.
      assertThat(plan(announced)).containsEntry("svc", "shop/web:80");
      assertThat(told.all()).hasSize(1);
    }
  }

  @Test
  void aDrainOfAllApplicationsShowsAtEachOfThem() {
    services.registrar().register(web(80), Owner.ANYBODY);
    services.drainer().drain(LocalServices.APPLICATIONS, "the night shift", Owner.ANYBODY);
    assertThat(services.drainer().maintenance(web(80)).map(Listing.Check::notes))
        .contains("the night shift");
  }

  @Test
  void aPortForTcpAndUdpIsRegisteredTwice() {
    for (String tag : List.of("tcp", "udp")) {
      services
          .registrar()
          .register(
              new LocalService(
                  tag, "shop", "dns", 53, null, List.of(tag), Map.of(), List.of(), false),
              Owner.TRUSTED);
    }
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/dns:53");
    assertThat(services.registrar().deregister("udp")).isTrue();
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/dns:53");
    assertThat(services.registrar().deregister("tcp")).isTrue();
    assertThat(services.services()).isEmpty();
  }

  @Test
  void anotherUserAtTheSameAddressDoesNotDisableTheChecksOfTheFirst() {
    Owner alice = new Owner(false, "alice");
    Owner bob = new Owner(false, "bob");
    services.registrar().register(web(80, ttl("hers", TTL, Duration.ZERO)), alice);
    List<CheckSpec> his = List.of(ttl("his", TTL, Duration.ZERO));
    services
        .registrar()
        .register(
            new LocalService("twin", "shop", "web", 80, null, List.of("udp"), Map.of(), his, false),
            bob);
    assertThat(services.registrar().report("hers", PASSING, "", alice)).isTrue();
    assertThat(services.registrar().report("his", CRITICAL, "", bob)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:80").doesNotContainKey("down");
    assertThat(services.registrar().report("hers", CRITICAL, "", alice)).isTrue();
    assertThat(services.registrar().report("his", PASSING, "", bob)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web:80");
  }

  @Test
  void workersWithoutAPortAreDownOnlyTogether() {
    services
        .registrar()
        .register(service("a", "shop", 0, false, ttl("ttl-a", TTL, Duration.ZERO)), Owner.TRUSTED);
    services
        .registrar()
        .register(service("b", "shop", 0, false, ttl("ttl-b", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl-a", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(services.registrar().report("ttl-b", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web").doesNotContainKey("down");
    assertThat(services.registrar().report("ttl-b", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web");
    assertThat(services.registrar().deregister("b")).isTrue();
    assertThat(services.registrar().report("ttl-a", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web").doesNotContainKey("down");
  }

  /** Some applications generate a new service ID at each start. */
  @Test
  void aWorkerWithoutAPortRegistersAgainAfterACrash() {
    services
        .registrar()
        .register(service("a", "shop", 0, false, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    services
        .registrar()
        .register(service("b", "shop", 0, false, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.services()).hasSize(1);
    assertThat(only().service().id()).isEqualTo("b");
    services
        .registrar()
        .register(service("c", "shop", 0, false, ttl("other", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.services()).hasSize(2);
  }

  @Test
  void limitsTheNumberOfServices() {
    for (int i = 0; i < 1000; i++) {
      services.registrar().register(web(1000 + i), Owner.TRUSTED);
    }
    assertThatThrownBy(() -> services.registrar().register(web(9999), Owner.TRUSTED))
        .hasMessageContaining("1000 services");
    services.registrar().register(service("web-1000", "shop", 9999, false), Owner.TRUSTED);
  }

  /** Without a limit, registrations could need more memory than a small node has. */
  @Test
  @Tag("slow")
  void limitsTheLengthOfAllRegistrations() {
    CheckSpec[] long1 =
        IntStream.range(0, 16)
            .mapToObj(i -> Services.check("c" + i, CheckKind.HTTP, "http://a/" + "x".repeat(2000)))
            .toArray(CheckSpec[]::new);
    assertThatThrownBy(() ->
            IntStream.range(1, 256)
                .forEach(port -> services.registrar().register(web(port, long1), Owner.TRUSTED)))
        .hasMessageContaining("would have more than 4194304 characters");
    assertThat(services.services()).hasSizeBetween(100, 130);
    services.registrar().register(web(1, long1), Owner.TRUSTED);
    assertThat(services.registrar().deregister("web-1")).isTrue();
    services.registrar().register(web(2000, long1), Owner.TRUSTED);

    LocalServices shared = create();
    assertThatThrownBy(() ->
            IntStream.range(1, 256)
                .forEach(port -> shared.registrar().register(web(port, long1), Owner.ANYBODY)))
        .hasMessageContaining("would have more than 4194304 characters");
    int size = shared.services().size();
    shared.registrar().register(web(2000, long1), Owner.TRUSTED);
    shared.registrar().register(web(2001, long1), new Owner(false, "alice"));
    assertThat(shared.services())
        .extracting(one -> one.service().port())
        .contains(1, 2000, 2001)
        .doesNotContain(size, size - 1);
  }

  /**
   * An application that keeps crashing and restarts on a different port leaves failed registrations
   * behind.
   */
  @Test
  @Tag("slow")
  void theOldestFailedServiceGivesWayToANewOne() {
    for (int i = 0; i < 1000; i++) {
      services
          .registrar()
          .register(web(1000 + i, ttl("ttl" + i, TTL, Duration.ZERO)), Owner.TRUSTED);
      assertThat(
              services.registrar().report("ttl" + i, i < 2 ? CRITICAL : PASSING, "", Owner.TRUSTED))
          .isTrue();
      clock.advance(Duration.ofSeconds(1));
    }
    services.registrar().register(web(2000), Owner.TRUSTED);
    services.registrar().register(web(2001), Owner.TRUSTED);
    assertThat(services.services())
        .hasSize(1000)
        .extracting(one -> one.service().port())
        .doesNotContain(1000, 1001)
        .contains(1002, 2000, 2001);
    assertThatThrownBy(() -> services.registrar().register(web(2002), Owner.TRUSTED))
        .hasMessageContaining("1000 services");
  }

  /** For example, preview environments are drained before they are removed. */
  @Test
  void forgetsDrainsOfServicesThatHaveEnded() {
    services.adopt(EMPTY);
    services.registrar().register(web(80), Owner.TRUSTED);
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    for (int i = 0; i < 300; i++) {
      clock.advance(Duration.ofSeconds(1));
      services.drainer().drain("shop/preview" + i, "", Owner.OPERATOR);
    }
    assertThat(only().drained()).isTrue();
    services.adopt(EMPTY.with("svc", "shop/preview0:1,shop/preview299:1"));
    assertThat(services.drainedWithoutChecks()).containsOnlyKeys("shop/preview299:1");
  }

  @Test
  void keepsServicesOfTheSettingsFromTheApi() {
    services.configure(List.of(service("a", "shop", 8080, true)));
    assertThatThrownBy(
            () -> services.registrar().register(service("a", "shop", 8080, false), Owner.TRUSTED))
        .hasMessageContaining("is defined in the settings");
    assertThatThrownBy(() -> services.registrar().deregister("a"))
        .hasMessageContaining("remove it there");
    services.configure(List.of());
    assertThat(services.services()).isEmpty();
    assertThat(services.registrar().deregister("a")).isFalse();
  }

  @Test
  void aServiceOfTheSettingsReplacesTheSameOneOfTheApi() {
    services.registrar().register(service("api", "shop", 8080, false, http(1)), Owner.TRUSTED);
    services.configure(List.of(service("settings", "", 8080, true, http(2))));
    services.adopt(EMPTY);
    assertThat(only().service().configured()).isTrue();
    // An application that also registers itself must still be able to start and send TTL updates.
    services
        .registrar()
        .register(
            service("api", "shop", 8080, false, ttl("report", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().report("report", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).doesNotContainKey("down");
    assertThat(services.planIn()).isEqualTo(WorkerThread.NEVER);
    assertThat(only().service().configured()).isTrue();
    services.configure(List.of());
    assertThat(only().status()).isEqualTo(CRITICAL);
    services.configure(List.of(service("settings", "", 8080, true, http(2))));
    services.registrar().register(service("api", "shop", 8081, false, http(1)), Owner.TRUSTED);
    assertThat(services.services()).hasSize(2);
  }

  /** A container crashes, and its replacement has a different address but the same check ID. */
  @Test
  void aReportIsThatOfTheNewestInstanceWithTheCheck() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    services.registrar().register(web(8081, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    services
        .registrar()
        .register(
            new LocalService(
                "api",
                "shop",
                "api",
                1,
                null,
                List.of(),
                Map.of(),
                List.of(ttl("ttl", TTL, Duration.ZERO)),
                false),
            Owner.TRUSTED);
    clock.advance(TTL);
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(services.services())
        .extracting(ServiceState::status)
        .containsExactly(CRITICAL, PASSING, PASSING);
  }

  /** Ansible, for example, registers a service and its check in separate requests. */
  @Test
  void aServiceThatRegistersAgainKeepsItsSeparateChecks(@TempDir Path folder) {
    LocalServices first = open(folder);
    first.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    first.registrar().addCheck("web-8080", http(2), Owner.TRUSTED);
    LocalServices second = open(folder);
    second
        .registrar()
        .register(
            second.registrar().withSeparateChecks(web(8080, http(3)), Owner.TRUSTED),
            Owner.TRUSTED);
    assertThat(second.checks())
        .extracting(one -> one.check().id())
        .containsExactly("http3", "http2");
    second.registrar().register(web(8080, http(3)), Owner.TRUSTED);
    assertThat(second.checks()).extracting(one -> one.check().id()).containsExactly("http3");
  }

  @Test
  void aHealthyServiceStaysInRotationWhenItGetsAnotherCheck() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    services.registrar().addCheck("web-8080", ttl("early", TTL, Duration.ZERO), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsKey("starting");
    assertThat(services.registrar().report("early", PASSING, "", Owner.TRUSTED)).isTrue();
    services.registrar().addCheck("web-8080", ttl("late", TTL, Duration.ZERO), Owner.TRUSTED);
    services.registrar().register(web(8081), Owner.TRUSTED);
    services.registrar().addCheck("web-8081", ttl("only", TTL, Duration.ZERO), Owner.TRUSTED);
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:8080,shop/web:8081");
    assertThat(services.checks()).extracting(CheckState::status).contains(PENDING);
    assertThat(services.registrar().report("late", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web:8080");
  }

  /** The {@code down} tag reflects the check that the service already had, not the added one. */
  @Test
  void anotherCheckOfAServiceThatFailsHasNotFailedYet() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    ServiceTags announced = services.next(EMPTY);
    assertThat(services.registrar().report("ttl", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(services.next(announced).all()).containsEntry("down", "shop/web:8080");
    services.registrar().addCheck("web-8080", http(1), Owner.TRUSTED);
    assertThat(services.checks()).extracting(CheckState::status).containsExactly(CRITICAL, PENDING);
  }

  /** Nomad, for example, registers a service, and then its checks one by one. */
  @Test
  void theFirstResultOfACheckThatIsAddedLaterAppliesImmediately() {
    services.registrar().register(web(8080), Owner.TRUSTED);
    ServiceTags announced = services.next(EMPTY);
    assertThat(announced.all()).containsEntry("svc", "shop/web:8080");
    services.registrar().addCheck("web-8080", http(1), Owner.TRUSTED);
    assertThat(services.next(announced)).isEqualTo(announced);
    assertThat(run(CheckResult.of(CRITICAL, "refused"))).hasSize(1);
    assertThat(services.next(announced).all()).containsEntry("down", "shop/web:8080");
  }

  @Test
  void aFailedNodeCheckTakesAllServicesOutOfRotation(@TempDir Path folder) {
    ServiceTags present = EMPTY.with("svc", "shop/db:1");
    LocalServices first = open(folder);
    first.adopt(present);
    first.registrar().register(web(8080), Owner.TRUSTED);
    first.registrar().addCheck("", ttl("disk", TTL, Duration.ofMinutes(1)), Owner.TRUSTED);
    assertThat(first.next(present).all()).doesNotContainKey("down");
    assertThat(first.registrar().report("disk", CRITICAL, "full", Owner.TRUSTED)).isTrue();
    ServiceTags down = first.next(present);
    assertThat(down.all()).containsEntry("down", "shop/db:1,shop/web:8080");
    assertThat(first.services())
        .singleElement()
        .matches(one -> one.reason().equals("the check disk of the node fails: full"));
    clock.advance(Duration.ofHours(1));
    assertThat(first.checkLoop().start()).isEmpty();
    for (LocalServices node : List.of(first, open(folder))) {
      assertThat(node.nodeChecks()).hasSize(1);
      assertThat(node.services()).hasSize(1);
      assertThat(node.registrar().report("disk", PASSING, "", Owner.TRUSTED)).isTrue();
      assertThat(node.next(down).all()).doesNotContainKey("down");
    }
    assertThat(first.registrar().removeCheck("disk", Owner.TRUSTED)).isTrue();
    assertThat(first.registrar().removeCheck("disk", Owner.TRUSTED)).isFalse();
    assertThat(first.nodeChecks()).isEmpty();
  }

  @Test
  void aCheckOfTheNodeThatTheSettingsNameNoMoreEnds() {
    services.registrar().register(web(8080), Owner.TRUSTED);
    services.configure(
        List.of(LocalService.node(List.of(ttl("disk", TTL, Duration.ZERO)), Owner.OPERATOR)));
    assertThat(services.registrar().report("disk", CRITICAL, "full", Owner.TRUSTED)).isTrue();
    assertThat(only().status()).isEqualTo(CRITICAL);
    services.configure(List.of());
    assertThat(services.nodeChecks()).isEmpty();
    assertThat(only().status()).isEqualTo(PASSING);
  }

  /** Without a token, any local user can register a node check. */
  @Test
  void aNodeCheckWithoutATokenAppliesOnlyToServicesWithoutAToken() {
    services.adopt(EMPTY);
    services.registrar().register(web(80), Owner.TRUSTED);
    services.registrar().register(web(81), Owner.ANYBODY);
    services.registrar().addCheck("", ttl("disk", TTL, Duration.ZERO), Owner.ANYBODY);
    assertThat(services.registrar().report("disk", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web:81");
  }

  /** Configuration management may sort the products. */
  @Test
  void aServiceWithoutAProductStaysWhenAnotherOneBecomesTheFirst(@TempDir Path folder) {
    LocalServices first = open(folder);
    first.configure(List.of(configured(80)));
    first.registrar().register(service("api", "", 81, false), Owner.TRUSTED);
    ServiceTags tags = first.next(EMPTY);
    ServiceTags other = tags.with("products", "blog:shop");
    for (LocalServices node : List.of(first, open(folder))) {
      node.configure(List.of(configured(80)));
      assertThat(node.next(other)).isEqualTo(other);
      DrainRequest undrain =
          new DrainRequest(
              "web", /* inUse= */ true, "", /* keepsReason= */ false, /* mustExist= */ true);
      assertThat(node.drainer().apply(undrain).service()).isEqualTo("shop/web");
      // The application registers again with a different ID and port.
      node.registrar().register(service("api2", "", 82, false), Owner.TRUSTED);
      assertThat(node.next(other).all())
          .containsEntry("svc", "shop/web:80,shop/web:81,shop/web:82");
      assertThat(node.registrar().deregister("api2")).isTrue();
      assertThat(node.next(other).all()).containsEntry("svc", "shop/web:80,shop/web:81");
    }
    assertThat(first.next(tags.with("products", "blog")).all().get("svc")).contains("blog/web:80");
  }

  @Test
  void keepsTheReasonOfADrain(@TempDir Path folder) {
    LocalServices first = open(folder);
    first.registrar().register(web(80), Owner.TRUSTED);
    first.drainer().drain("shop/web:80", "disk\nswap", Owner.OPERATOR);
    LocalServices second = open(folder);
    assertThat(second.services().get(0).unmaskedReason())
        .returns(Reason.Code.DRAINED, Reason::code)
        .returns("disk swap", Reason::detail);
    assertThat(second.drainer().maintenance(web(80)).map(Listing.Check::notes).orElse(""))
        .isEqualTo("disk swap");
    second.drainer().undrain("shop/web:80");
    second.drainer().drain("shop/web:80", "", Owner.OPERATOR);
    assertThat(open(folder).drainer().maintenance(web(80)).map(Listing.Check::notes).orElse(""))
        .isEmpty();
  }

  @Test
  void readsTheReasonOfADrainByAnotherProcess(@TempDir Path folder) {
    LocalServices resident = open(folder);
    resident.registrar().register(web(80), Owner.TRUSTED);
    runCommand(folder, drainer -> drainer.drain("shop/web:80", "by anna", Owner.OPERATOR));
    resident.refresh();
    assertThat(resident.services().get(0).unmaskedReason())
        .returns(Reason.Code.DRAINED, Reason::code)
        .returns("by anna", Reason::detail);
    runCommand(folder, drainer -> drainer.drain("shop/web:80", "new disk", Owner.OPERATOR));
    resident.refresh();
    assertThat(resident.services().get(0).unmaskedReason())
        .returns(Reason.Code.DRAINED, Reason::code)
        .returns("new disk", Reason::detail);
  }

  /**
   * Otherwise any local user without a token could redirect the cluster's clients to another host.
   */
  @Test
  void showsOthersOnlyTheAddressesOfTheServiceItself() {
    LocalService service =
        body(
            """
            {"Name": "web", "Port": 80, "Address": "web.lan", "TaggedAddresses": {
             "a": {"Address": "web.lan", "Port": 1}, "b": {"Address": "10.0.0.1", "Port": 2},
             "c": {"Address": "10.6.6.6", "Port": 3}, "d": {"Address": "other.lan", "Port": 4}}}\
            """);
    assertThat(service.metadata().taggedAddresses()).hasSize(4);
    assertThat(service.withOwnAddresses(Addresses.parse("10.0.0.1")).metadata().taggedAddresses())
        .containsOnlyKeys("a", "b");
  }

  /**
   * An earlier release reads the JSON fields that it knows, and finds the closest equivalent for
   * checks that it does not support.
   */
  @Test
  void anEarlierVersionFindsAllRegistrations(@TempDir Path folder) throws Exception {
    LocalServices node = open(folder);
    String check =
        """
        {"ID": "%s", "Name": "web", "Port": 80%s, "Tags": ["%s"], "EnableTagOverride": true,
         "Check": {"Interval": "500ms", %s}}\
        """;
    node.registrar()
        .register(
            body(check.formatted("a", 1, "v1", "\"GRPC\": \"db:1/x\", \"GRPCUseTLS\": true")),
            Owner.TRUSTED);
    node.registrar().addCheck("", ttl("disk", Duration.ofDays(2), Duration.ZERO), Owner.TRUSTED);
    node.registrar()
        .register(
            body(
                check.formatted(
                    "b",
                    2,
                    "x".repeat(600),
                    "\"HTTP\": \"http://db/\", \"Header\": {\"A\": [\"b\"]}")),
            Owner.TRUSTED);
    List<LocalService> all = node.services().stream().map(ServiceState::service).toList();
    assertThat(open(folder).services()).extracting(ServiceState::service).isEqualTo(all);

    Path file = folder.resolve(".serf-handler/registrations.json");
    JsonValue saved = JsonValue.parse(Files.readString(file));
    assertThat(saved.asArray().elements())
        .allSatisfy(one -> {
          JsonObject check1 = one.required("Checks").asArray().elements().get(0).asObject();
          assertThat(check1.members()).containsKey("TCP").doesNotContainKeys("Header", "GRPC");
          assertThat(check1.required("Interval").asLong()).isEqualTo(1_000_000_000L);
          assertThat(one.required("Tags").compact()).isIn("[]", "[\"v1\"]");
        });
  }

  /**
   * With an unknown check type, commit 4ed53701 would drop the service, and 5235e92d would drop all
   * services.
   */
  @Test
  void aKindOfCheckThatAVersionDoesNotKnowCostsNoService(@TempDir Path folder) throws Exception {
    LocalService service =
        body(
            """
            {"Name": "a", "Checks": [{"Interval": "1s", "TCP": "a:1"},
                                     {"Interval": "1s", "UDP": "a:1"}]}\
            """);
    open(folder).registrar().register(service, Owner.TRUSTED);
    assertThat(open(folder).services()).extracting(ServiceState::service).containsExactly(service);
    Path file = folder.resolve(".serf-handler/registrations.json");
    JsonObject saved =
        JsonValue.parse(Files.readString(file)).asArray().elements().get(0).asObject();
    assertThat(saved.without("NewerChecks").compact()).contains("TCP").doesNotContain("UDP");

    Files.writeString(
        file, Damage.withoutChecksums(Files.readString(file)).replace("UDP", "Future"));
    assertThat(open(folder).checks())
        .extracting(state -> state.check().kind())
        .containsExactly(CheckKind.TCP);
  }

  /** An earlier release would reject the whole file because of one such URL. */
  @Test
  void anEarlierVersionFindsNoUrlThatItRejects(@TempDir Path folder) throws Exception {
    LocalService service =
        body("{\"Name\": \"a\", \"Check\": {\"Interval\": \"1s\", \"HTTP\": \"http://a/?q={b}\"}}");
    open(folder).registrar().register(service, Owner.TRUSTED);
    assertThat(open(folder).services()).extracting(ServiceState::service).containsExactly(service);
    String file = Files.readString(folder.resolve(".serf-handler/registrations.json"));
    JsonValue saved = JsonValue.parse(file).asArray().elements().get(0);
    assertThat(saved.required("Checks").asArray().elements().get(0).required("HTTP").asText())
        .isEqualTo("http://a/?q=%7Bb%7D");
  }

  private static LocalService body(String json) {
    return RegistrationBody.of(json.getBytes(UTF_8)).service("shop", null);
  }

  @Test
  void keepsTheStateOfChecksThatStay() {
    services.configure(List.of(service("a", "shop", 8080, true, http(1))));
    run(CheckResult.of(CRITICAL, "no"));
    services.configure(List.of(service("a", "shop", 8081, true, http(1), http(2))));
    assertThat(services.checks()).extracting(CheckState::status).containsExactly(CRITICAL, PENDING);
  }

  @Test
  void failsAfterThreeFailuresAndReturnsAfterTwoSuccesses() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    StringBuilder statuses = new StringBuilder();
    for (char result : "+--+----+-++".toCharArray()) {
      clock.advance(Duration.ofSeconds(1));
      assertThat(run(CheckResult.of(result == '+' ? PASSING : CRITICAL, "a"))).hasSize(1);
      statuses.append(only().status() == PASSING ? '+' : '-');
    }
    assertThat(statuses.toString()).isEqualTo("++++++-----+");
  }

  @Test
  void countsTheFirstResultAtOnce() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(only().status()).isEqualTo(PENDING);
    run(CheckResult.of(CRITICAL, "no\u0007"));
    assertThat(only().status()).isEqualTo(CRITICAL);
    assertThat(only().reason()).isEqualTo("no");
  }

  @Test
  void keepsTheStateWhileACheckCannotRun() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    run(CheckResult.of(PASSING, "200 OK"));
    for (int i = 0; i < 5; i++) {
      clock.advance(Duration.ofSeconds(1));
      run(CheckResult.problem("too many open files"));
    }
    assertThat(only().status()).isEqualTo(PASSING);
    assertThat(services.checks().get(0).problem()).isEqualTo("too many open files");
    clock.advance(Duration.ofSeconds(1));
    run(CheckResult.of(PASSING, "200 OK"));
    assertThat(services.checks().get(0).problem()).isEmpty();
  }

  @Test
  void aCheckThatHasNeverRunDoesNotPass() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(plan(EMPTY)).doesNotContainKey("svc");
    run(CheckResult.problem("cannot start ok"));
    assertThat(only().status()).isEqualTo(CRITICAL);
    assertThat(only().reason()).isEqualTo("cannot start ok");
    assertThat(new ServiceTags(plan(EMPTY)).services("shop/web:8080"))
        .singleElement()
        .matches(service -> service.down() && service.starting(), "down, and not for fail-open");
    clock.advance(Duration.ofSeconds(1));
    run(CheckResult.of(PASSING, "the first result applies at once"));
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:8080").doesNotContainKey("down");
  }

  @ParameterizedTest
  @EnumSource(HealthStatus.class)
  void theReasonForOtherNodesIsMaskedInEveryStatus(HealthStatus status) {
    ServiceState state =
        new ServiceState(
            web(80), status, Reason.other("slow dsn=Zq7"), clock.instant(), /* drained= */ false);

    assertThat(LegacyReasons.write(StateReport.downReason(state))).endsWith("slow dsn=***");
  }

  @Test
  void spreadsTheFirstRunsAndKeepsThemApart() {
    for (int i = 0; i < 20; i++) {
      services.registrar().register(web(8000 + i, http(i)), Owner.TRUSTED);
    }
    for (int i = 0; i < 3; i++) {
      List<Integer> runs = new ArrayList<>();
      for (int step = 0; step < 10; step++) {
        runs.add(run(CheckResult.of(PASSING, "")).size());
        clock.advance(Duration.ofMillis(100));
      }
      assertThat(runs).containsOnly(2);
    }
  }

  @Test
  void takesReportsOfTheServiceItselfAndFailsWithoutThem() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl", PASSING, "fine", Owner.TRUSTED)).isTrue();
    assertThat(services.registrar().report("other", PASSING, "", Owner.TRUSTED)).isFalse();
    clock.advance(TTL.minusSeconds(1));
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(only().status()).isEqualTo(PASSING);
    clock.advance(Duration.ofSeconds(1));
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(only().status()).isEqualTo(CRITICAL);
    assertThat(only().reason()).isEqualTo("no report for 30s");
    assertThat(services.registrar().report("ttl", PASSING, "back", Owner.TRUSTED)).isTrue();
    assertThat(only().status()).isEqualTo(PASSING);
    services.registrar().register(web(8081, http(1)), Owner.TRUSTED);
    assertThatThrownBy(() -> services.registrar().report("http1", PASSING, "", Owner.TRUSTED))
        .hasMessageContaining("does not have associated TTL");
  }

  /**
   * For example, a virtual machine is paused with all its programs while it migrates to another
   * host.
   */
  @Test
  void aPauseOfTheMachineIsNoMissingReport() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ofMinutes(1))), Owner.TRUSTED);
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    clock.advance(TTL.minusSeconds(1));
    for (int i = 0; i < 3; i++) {
      assertThat(services.checkLoop().remaining()).isPositive();
      clock.advance(Duration.ofMinutes(5));
      assertThat(services.checkLoop().start()).isEmpty();
      assertThat(only().status()).isEqualTo(PASSING);
    }
    assertThat(services.checkLoop().remaining()).isEqualTo(TTL.toNanos());
    clock.advance(TTL);
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(only().status()).isEqualTo(CRITICAL);
    assertThat(services.checkLoop().remaining()).isEqualTo(TTL.toNanos());
    clock.advance(Duration.ofMinutes(5));
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(services.services()).hasSize(1);
  }

  @Test
  void suspendsATtlUntilAReportOrUntilTheApiOpensButNotForever() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.registrar().suspendTtl("other", PASSING)).isFalse();
    List<Runnable> ends =
        List.of(
            () ->
                assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue(),
            services.registrar()::startAcceptingReports,
            () -> clock.advance(Duration.ofHours(23).minus(TTL)));
    for (Runnable end : ends) {
      assertThat(services.registrar().suspendTtl("ttl", PASSING)).isTrue();
      clock.advance(Duration.ofHours(1));
      assertThat(services.checkLoop().start()).isEmpty();
      end.run();
      assertThat(only().status()).isEqualTo(PASSING);
      clock.advance(TTL);
      assertThat(services.checkLoop().start()).isEmpty();
      assertThat(only().status()).isEqualTo(CRITICAL);
    }
  }

  /** A slow startup can take longer than a short TTL. */
  @Test
  void awaitsReportsOnlyWhenTheyCanArrive(@TempDir Path folder) {
    LocalServices first = open(folder);
    first.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(first.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    LocalServices next = open(folder);
    next.adopt(new ServiceTags(Map.of("products", "shop", "svc", "shop/web:8080")));
    clock.advance(TTL.plusSeconds(20));
    assertThat(next.checkLoop().start()).isEmpty();
    assertThat(next.services().get(0).status()).isEqualTo(PASSING);
    next.registrar().startAcceptingReports();
    clock.advance(TTL.minusSeconds(1));
    assertThat(next.checkLoop().start()).isEmpty();
    assertThat(next.services().get(0).status()).isEqualTo(PASSING);
    clock.advance(Duration.ofSeconds(1));
    assertThat(next.checkLoop().start()).isEmpty();
    assertThat(next.services().get(0).status()).isEqualTo(CRITICAL);
  }

  @Test
  void deregistersServicesThatFailForTooLong() {
    List<String> failures = new ArrayList<>();
    services.registrar().onFailure(failures::add);
    services.registrar().register(web(8081), Owner.TRUSTED);
    assertThat(services.registrar().deregister("web-8081")).isTrue();
    assertThat(failures).isEmpty();
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ofMinutes(1))), Owner.TRUSTED);
    services.configure(
        List.of(service("a", "shop", 9, true, ttl("other", TTL, Duration.ofMinutes(1)))));
    clock.advance(TTL);
    assertThat(services.checkLoop().start()).isEmpty();
    for (int i = 0; i < 2; i++) {
      assertThat(services.checkLoop().remaining()).isEqualTo(TTL.toNanos());
      clock.advance(TTL);
      assertThat(services.checkLoop().start()).isEmpty();
    }
    assertThat(services.services()).singleElement().matches(one -> one.service().configured());
    assertThat(failures).containsExactly("shop/web");
  }

  @Test
  void reportsAnExpiryWithoutTheLockAndBeforeTheRemoval() {
    List<Integer> sizes = new ArrayList<>();
    services
        .registrar()
        .onFailure(name -> sizes.add(Thread.holdsLock(services) ? -1 : services.size()));
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ofMinutes(1))), Owner.TRUSTED);
    for (int i = 0; i < 3; i++) {
      clock.advance(Duration.ofNanos(i == 0 ? TTL.toNanos() : services.checkLoop().remaining()));
      assertThat(services.checkLoop().start()).isEmpty();
    }
    assertThat(sizes).containsExactly(1);
    assertThat(services.size()).isZero();
  }

  @Test
  void runsAllEffectsInOrderAfterAFailedTransaction() {
    List<String> steps = new ArrayList<>();
    Runnable failing =
        () -> {
          throw new IllegalStateException("failed");
        };
    Runnable transaction =
        () -> {
          services.afterTransaction(() -> steps.add("locked: " + Thread.holdsLock(services)));
          services.afterTransaction(failing);
          services.afterTransaction(() -> steps.add("last"));
          steps.add("transaction");
          failing.run();
        };

    assertThatThrownBy(() -> services.update(transaction)).hasMessage("failed");

    assertThat(steps).containsExactly("transaction", "locked: false", "last");
  }

  @Test
  void reportsACrashAsAFailure() {
    List<String> failures = new ArrayList<>();
    services.registrar().onFailure(failures::add);
    services.registrar().register(web(8080), Owner.TRUSTED);
    services.registrar().crashed("web-8080", "status 3");
    assertThat(failures).containsExactly("shop/web");
  }

  @Test
  void announcesAServiceAfterItsFirstResult() {
    services.configure(List.of(service("a", "", 8080, true, http(1))));
    services.adopt(EMPTY);
    assertThat(plan(EMPTY)).isEqualTo(EMPTY.all());
    run(CheckResult.of(PASSING, "200 OK"));
    assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:8080").doesNotContainKey("down");
  }

  @Test
  void givesTheReasonWhyAServiceIsNotAnnounced() {
    services.configure(List.of(service("a", "", 8080, true)));
    services.registrar().register(service("b", "shop", 8081, false), Owner.TRUSTED);
    assertThat(services.services())
        .extracting(ServiceState::reason)
        .containsExactly("not announced: this node has no product", "");
    ServiceTags full = EMPTY.with("large", "x".repeat(460));
    services.adopt(full);
    assertThat(plan(full)).containsEntry("svc", "shop/web:8080");
    assertThat(services.services())
        .extracting(ServiceState::reason)
        .containsExactly("", "not announced: no space is left in the tags of this node");
  }

  /** A crashed application leaves its registration behind and restarts on a different port. */
  @Test
  void aWorkingServiceReplacesFailedOnesIfThereIsNoSpace() {
    ServiceTags tags = EMPTY;
    for (int port = 10_000; port < 10_030; port++) {
      services
          .registrar()
          .register(web(port, ttl("ttl" + port, TTL, Duration.ZERO)), Owner.TRUSTED);
      assertThat(services.registrar().report("ttl" + port, PASSING, "", Owner.TRUSTED)).isTrue();
      tags = services.next(tags);
      assertThat(tags.services("shop/web:" + port)).noneMatch(ServiceRegistration::down).hasSize(1);
      assertThat(services.registrar().report("ttl" + port, CRITICAL, "", Owner.TRUSTED)).isTrue();
      tags = services.next(tags);
    }
    assertThat(services.next(tags)).isEqualTo(tags);
  }

  /** Serf keeps the tags of its old configuration until its next start. */
  @Test
  void aServiceOfTheSettingsThatMovesIsWithdrawnAtItsOldPort() {
    ServiceTags present = EMPTY.with("svc", "shop/web:80,shop/web:90");
    services.configure(List.of(configured(80)));
    assertThat(services.next(present)).isEqualTo(present);
    services.configure(List.of(configured(81)));
    ServiceTags moved = services.next(present);
    assertThat(moved.all()).containsEntry("svc", "shop/web:90,shop/web:81");
    services.configure(List.of());
    assertThat(services.next(moved).entries("svc")).containsExactly("shop/web:90");
  }

  /**
   * Otherwise a service that Serf's tags announce would disappear when its checks are removed from
   * the settings.
   */
  @Test
  void keepsAServiceOfOthersThatTheSettingsNameNoMore() {
    ServiceTags present = EMPTY.with("svc", "shop/web:80");
    services.configure(List.of(configured(80)));
    services.adopt(present);
    services.configure(List.of());
    assertThat(services.next(present)).isEqualTo(present);
  }

  /** Serf forgets tags that were set at run time when it restarts. */
  @Test
  void restoresLostProducts(@TempDir Path folder) {
    open(folder).adopt(EMPTY.with("products", "shop:crm"));
    LocalServices restarted = open(folder);
    restarted.configure(List.of(configured(80), service("pay", "billing", 90, true)));
    assertThat(restarted.next(new ServiceTags(Map.of())).all())
        .isEqualTo(Map.of("products", "shop:crm:billing", "svc", "shop/web:80,billing/web:90"));
  }

  /** This happens, for example, after a product is renamed in the settings. */
  @Test
  void aProductWithoutServicesLeavesTheTagsWhenTheSettingsAreReadAgain() {
    ServiceTags empty = new ServiceTags(Map.of());
    services.configure(List.of(service("web", "shop", 80, true)));
    ServiceTags old = services.next(empty);
    assertThat(old.all()).containsEntry("products", "shop");
    services.configure(List.of(service("web", "store", 80, true)));
    ServiceTags renamed = services.next(old);
    assertThat(renamed.all()).isEqualTo(Map.of("products", "store", "svc", "store/web:80"));
    assertThat(services.next(renamed)).isEqualTo(renamed);
  }

  /** An application that restarts may need the configuration of its product. */
  @Test
  void theProductOfADeregisteredServiceStays() {
    services.configure(List.of());
    services.registrar().register(service("pay", "billing", 80, false), Owner.TRUSTED);
    ServiceTags tags = services.next(EMPTY);
    services.configure(List.of());
    assertThat(services.plan(tags).tags()).isEqualTo(tags);
    assertThat(services.registrar().deregister("pay")).isTrue();
    assertThat(services.next(tags).all()).containsEntry("products", "shop:billing");
  }

  private static LocalService configured(int port) {
    return LocalService.configured("", "web", port, null, List.of(), Map.of(), List.of());
  }

  /**
   * The drain must move with the service whether the new settings are applied by a reload or by a
   * restart.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void theDrainOfAPortFollowsAServiceOfTheSettings(boolean isRestarted, @TempDir Path folder) {
    LocalServices node = open(folder);
    node.configure(List.of(configured(80), configured(90)));
    ServiceTags before = node.next(EMPTY);
    node.drainer().drain("shop/web:80", "disk", Owner.OPERATOR);
    ServiceTags drained = node.next(before);
    assertThat(drained.all()).containsEntry("down", "shop/web:80");
    node = isRestarted ? open(folder) : node;
    node.configure(List.of(configured(81), configured(90)));
    assertThat(node.next(drained).all())
        .containsEntry("svc", "shop/web:90,shop/web:81")
        .containsEntry("down", "shop/web:81");
    assertThat(node.drainer().maintenance(configured(81)).map(Listing.Check::notes).orElse(""))
        .isEqualTo("disk");
  }

  /**
   * A sidecar registers alongside its service, and must not receive requests while that service is
   * unhealthy.
   */
  @Test
  void anAliasMirrorsTheServiceThatItNames(@TempDir Path folder) {
    LocalServices node = open(folder);
    node.adopt(EMPTY);
    node.registrar()
        .register(
            body(
                """
                {"Name": "proxy", "Port": 81, "Check": {"AliasService": "web"}}\
                """),
            Owner.TRUSTED);
    assertThat(aliasOf(node)).isEqualTo("CRITICAL this node has no service with the ID web");
    node.registrar()
        .register(service("web", "shop", 80, false, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(node.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(aliasOf(node)).isEqualTo("PASSING ");
    assertThat(node.registrar().report("ttl", CRITICAL, "no disk", Owner.TRUSTED)).isTrue();
    assertThat(aliasOf(node)).isEqualTo("CRITICAL web: no disk");
    assertThat(open(folder).service("proxy"))
        .map(ServiceState::service)
        .isEqualTo(node.service("proxy").map(ServiceState::service));
    assertThat(node.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    node.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(aliasOf(node)).isEqualTo("CRITICAL web is drained");
    node.drainer().undrain("shop/web");
    assertThat(aliasOf(node)).isEqualTo("PASSING ");
  }

  /**
   * Each deployment drains the service, and a drain does not count as a failure of its sidecar
   * either.
   */
  @Test
  void anAliasReturnsAtOnceAfterEachOfManyDeployments(@TempDir Path folder) {
    LocalServices node = open(folder);
    node.registrar().register(service("web", "shop", 80, false), Owner.TRUSTED);
    String json = "{'Name': '%s', 'Port': %s, 'Check': {'AliasService': '%s'}}".replace('\'', '"');
    node.registrar().register(body(json.formatted("proxy", 81, "web")), Owner.TRUSTED);
    node.registrar().register(body(json.formatted("log", 82, "proxy")), Owner.TRUSTED);
    for (int i = 0; i < 3; i++) {
      node.drainer().drain("shop/web", "", Owner.OPERATOR);
      assertThat(tagsAfter(node, Duration.ofSeconds(1)))
          .containsEntry("down", "shop/web:80,shop/proxy:81,shop/log:82");
      node.drainer().undrain("shop/web");
      assertThat(tagsAfter(node, Duration.ofSeconds(1))).doesNotContainKey("down");
    }
  }

  /**
   * Advances the clock, updates the alias checks, and returns the tags that {@code ServiceMonitor}
   * would set.
   */
  private Map<String, String> tagsAfter(LocalServices node, Duration time) {
    clock.advance(time);
    assertThat(node.checkLoop().start()).isEmpty();
    // Two rounds are needed, because an alias can refer to another alias.
    assertThat(node.checkLoop().start()).isEmpty();
    return node.plan(EMPTY).tags().all();
  }

  private static String aliasOf(LocalServices node) {
    assertThat(node.checkLoop().start()).isEmpty();
    ServiceState state = node.service("proxy").orElseThrow();
    return state.status() + " " + state.reason();
  }

  @Test
  void anAliasMayBeRestartingForAsLongAsItsTarget(@TempDir Path folder) {
    LocalServices node = open(folder);
    node.adopt(EMPTY);
    String web = "{'Name': 'web', 'Port': 80, 'Check': {'TCP': 'localhost:80', 'Interval': '10s'}}";
    String proxy = "{'Name': 'proxy', 'Port': 81, 'Check': {'AliasService': 'web'}}";
    node.registrar().register(body(web.replace('\'', '"')), Owner.TRUSTED);
    node.registrar().register(body(proxy.replace('\'', '"')), Owner.TRUSTED);
    node.checkLoop()
        .start()
        .forEach(check -> node.checkLoop().finish(check, CheckResult.of(PASSING, "")));
    node.checkLoop().seePort(node.checked().get(0), /* isOpen= */ false);
    CheckResult refused = new CheckResult(CRITICAL, "refused", "", CheckResult.Cause.REFUSED);
    for (int run = 0; run < 2; run++) {
      clock.advance(Duration.ofMillis(50));
      node.checkLoop().start().forEach(check -> node.checkLoop().finish(check, refused));
    }
    assertThat(aliasOf(node)).isEqualTo("CRITICAL web: refused");
    assertThat(node.service("proxy").orElseThrow().failure()).isEqualTo(Reason.Code.PORT_CLOSED);

    for (int run = 0; run < 4; run++) {
      clock.advance(Duration.ofSeconds(10));
      node.checkLoop().start().forEach(check -> node.checkLoop().finish(check, refused));
    }
    assertThat(aliasOf(node)).isEqualTo("CRITICAL web: refused");
    assertThat(node.service("proxy").orElseThrow().failure()).isEqualTo(Reason.Code.CHECK_FAILED);
  }

  /** Otherwise services whose aliases form a cycle would never become healthy. */
  @Test
  void mutualAliasesMirrorTheOtherChecks() {
    String json = "{'ID': '%s', 'Name': '%s', 'Port': 80, 'Checks': [{'AliasService': '%s'}%s]}";
    services
        .registrar()
        .register(body(json.formatted("a", "a", "b", "").replace('\'', '"')), Owner.TRUSTED);
    services
        .registrar()
        .register(
            body(json.formatted("b", "b", "a", ", {'TTL': '9s'}").replace('\'', '"')),
            Owner.TRUSTED);
    assertThat(services.registrar().report("service:b:2", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(services.checkLoop().start()).isEmpty();
    assertThat(services.services()).extracting(ServiceState::status).containsOnly(PASSING);
  }

  /** Consul's manual shows an alias as a node check. */
  @Test
  void aNodeCheckCanMirrorAService() {
    services.registrar().register(web(80, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    services.registrar().register(web(81), Owner.TRUSTED);
    services
        .registrar()
        .addCheck("", Services.check("alias", CheckKind.ALIAS, "web-80"), Owner.TRUSTED);
    for (HealthStatus status : List.of(CRITICAL, PASSING)) {
      assertThat(services.registrar().report("ttl", status, "", Owner.TRUSTED)).isTrue();
      assertThat(services.checkLoop().start()).isEmpty();
      assertThat(services.services()).extracting(ServiceState::status).containsOnly(status);
    }
  }

  /** Otherwise a local user could return a service to rotation that the operator has drained. */
  @Test
  void doesNotMoveTheDrainOfAServiceThatOthersAnnounce() {
    services.adopt(EMPTY.with("products", "shop").with("svc", "shop/web:80"));
    services.drainer().drain("shop/web:80", "", Owner.OPERATOR);
    services.registrar().register(service("mine", "shop", 80, false), Owner.ANYBODY);
    services.registrar().register(service("mine", "shop", 81, false), Owner.ANYBODY);
    assertThat(services.drainedWithoutChecks()).containsOnlyKeys("shop/web:80");
  }

  /**
   * Otherwise the application would fail its checks and still receive requests, with no warning.
   */
  @Test
  void namesChecksThatTheSettingsReplaceByNone() {
    services.adopt(EMPTY.with("products", "shop"));
    services.registrar().register(web(80, ttl("a", TTL, Duration.ZERO)), Owner.TRUSTED);
    services.registrar().register(web(81, ttl("b", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(services.warnings().withIgnoredChecks()).isEmpty();
    services.configure(List.of(configured(80)));
    assertThat(services.warnings().withIgnoredChecks())
        .singleElement()
        .asString()
        .endsWith("web:80");
    services.configure(List.of(web(80, ttl("c", TTL, Duration.ZERO)).asConfigured()));
    assertThat(services.warnings().withIgnoredChecks()).isEmpty();
  }

  /**
   * Otherwise the status file would list the old services forever, and {@code tags remove} would
   * refuse to remove them.
   */
  @Test
  void isNotIdleWhileTheStatusFileNamesOldServices(@TempDir Path folder) throws Exception {
    assertThat(open(folder).isIdle()).isTrue();
    services.configure(List.of(configured(80)));
    Path file = Files.createDirectories(folder.resolve(".serf-handler")).resolve("checks.json");
    Files.writeString(file, services.status(/* hasValues= */ false));
    assertThat(open(folder).isIdle()).isFalse();
    Files.writeString(file, create().status(/* hasValues= */ false));
    assertThat(open(folder).isIdle()).isTrue();
  }

  @Test
  void keepsAnnouncedStatesAtTheStart() {
    ServiceTags present =
        new ServiceTags(
            Map.of("products", "shop", "svc", "shop/web:8080,shop/web:8081", "down", "shop/web"));
    services.adopt(present);
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(only().status()).isEqualTo(CRITICAL);
    assertThat(plan(present)).isEqualTo(present.all());
    services.drainer().drain("web:8081", "", Owner.OPERATOR);
    services.registrar().register(web(8081, http(2)), Owner.TRUSTED);
    assertThat(services.services().get(1).status()).isEqualTo(PASSING);
  }

  @Test
  void aCheckWithoutAResultDoesNotTakeTheStateThatAnotherOneCaused() {
    services.adopt(EMPTY);
    services.registrar().register(web(8080, http(1), http(2)), Owner.TRUSTED);
    services.adopt(
        new ServiceTags(Map.of("products", "shop", "svc", "shop/web:8080", "down", "shop/web")));
    assertThat(services.checks()).extracting(CheckState::status).containsOnly(PENDING);
  }

  @Test
  void keepsTheTimesOfAnnouncedStatesAcrossRestarts(@TempDir Path folder) throws Exception {
    LocalServices first = open(folder);
    first.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    first.registrar().register(web(8081, http(2)), Owner.TRUSTED);
    first.registrar().register(web(8082), Owner.TRUSTED);
    finish(first, PASSING);
    clock.advance(Duration.ofMinutes(1));
    first
        .checkLoop()
        .start()
        .forEach(check -> first.checkLoop().finish(check, CheckResult.of(CRITICAL, "no")));
    List<Instant> times = first.services().stream().map(ServiceState::since).toList();
    ServiceTags announced = first.plan(EMPTY).tags();
    first.save();
    Files.writeString(
        folder.resolve(".serf-handler/checks.json"), first.status(/* hasValues= */ false));

    clock.advance(Duration.ofHours(1));
    LocalServices second = open(folder);
    second.adopt(announced);
    assertThat(second.services()).extracting(ServiceState::since).isEqualTo(times);
  }

  /**
   * Simulates a restart: saves the state of {@code first} and returns a new instance that has read
   * the given tags.
   */
  private LocalServices restarted(LocalServices first, ServiceTags tags, Path folder)
      throws IOException {
    return restarted(first, tags, folder, Duration.ZERO);
  }

  private LocalServices restarted(LocalServices first, ServiceTags tags, Path folder, Duration away)
      throws IOException {
    Files.writeString(folder.resolve(".serf-handler/checks.json"), first.lastStatus());
    clock.advance(away);
    LocalServices second = open(folder);
    second.adopt(tags);
    return second;
  }

  private static List<String> results(LocalServices node) {
    return node.checks().stream()
        .map(check -> check.check().id() + " " + check.status() + " " + check.output())
        .toList();
  }

  @ParameterizedTest
  @CsvSource({"PASSING, WARNING", "CRITICAL, PASSING", "WARNING, CRITICAL"})
  void keepsWhatWasReportedForEachCheckAcrossARestart(
      HealthStatus one, HealthStatus other, @TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    first
        .registrar()
        .register(
            web(80, ttl("a", TTL, Duration.ZERO), ttl("b", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(first.registrar().report("a", one, "first", Owner.TRUSTED)).isTrue();
    assertThat(first.registrar().report("b", other, "second", Owner.TRUSTED)).isTrue();
    ServiceTags announced = first.next(EMPTY);
    LocalServices second = restarted(first, announced, folder);
    assertThat(results(second)).containsExactly("a " + one + " first", "b " + other + " second");
    assertThat(second.next(announced)).isEqualTo(announced);
  }

  @Test
  void aFailureInMaintenanceAppliesAfterARestart(@TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80, ttl("a", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(first.registrar().report("a", PASSING, "", Owner.TRUSTED)).isTrue();
    ServiceTags working = first.next(EMPTY);
    first.drainer().drain("shop/web", "", Owner.OPERATOR);
    assertThat(first.registrar().report("a", CRITICAL, "no database", Owner.TRUSTED)).isTrue();
    ServiceTags drained = first.next(working);
    LocalServices second = restarted(first, drained, folder);
    second.drainer().undrain("shop/web");
    assertThat(second.next(drained).inRotation()).isEmpty();
    assertThat(second.services().get(0).reason()).isEqualTo("no database");
  }

  @Test
  void aFailureOfTheNodeAppliesAfterARestart(@TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80), Owner.TRUSTED);
    first.registrar().register(web(81, ttl("a", TTL, Duration.ZERO)), Owner.TRUSTED);
    first.registrar().addCheck("", ttl("disk", TTL, Duration.ZERO), Owner.TRUSTED);
    assertThat(first.registrar().report("a", PASSING, "", Owner.TRUSTED)).isTrue();
    ServiceTags working = first.next(EMPTY);
    assertThat(first.registrar().report("disk", CRITICAL, "full", Owner.TRUSTED)).isTrue();
    ServiceTags failed = first.next(working);
    LocalServices second = restarted(first, failed, folder);
    assertThat(second.next(failed).inRotation()).isEmpty();
    assertThat(second.registrar().report("disk", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(second.next(failed).inRotation()).hasSize(2);
  }

  /**
   * The cause may have been fixed in the meantime, but only a new run of the check can show that.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFailedNodeCheckAppliesUntilItHasRunAgain(boolean canRun, @TempDir Path folder)
      throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80), Owner.TRUSTED);
    ServiceTags working = first.next(EMPTY);
    first.registrar().addCheck("", http(1), Owner.TRUSTED);
    finish(first, CRITICAL);
    ServiceTags failed = first.next(working);
    assertThat(failed.inRotation()).isEmpty();
    LocalServices second = restarted(first, failed, folder);
    assertThat(second.next(failed).inRotation()).isEmpty();
    CheckResult result = canRun ? CheckResult.of(PASSING, "") : CheckResult.problem("no such host");
    second.checkLoop().start().forEach(check -> second.checkLoop().finish(check, result));
    assertThat(second.next(failed).inRotation()).hasSize(canRun ? 1 : 0);
  }

  /**
   * Otherwise the service would eventually be deregistered, or stay out of rotation after the node
   * check is removed.
   */
  @Test
  void aFailureOfTheNodeIsNoneOfItsServicesAfterARestart(@TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80, http(1), ttl("a", TTL, Duration.ZERO)), Owner.TRUSTED);
    finish(first, PASSING);
    assertThat(first.registrar().report("a", PASSING, "", Owner.TRUSTED)).isTrue();
    ServiceTags working = first.next(EMPTY);
    first.registrar().addCheck("", ttl("disk", TTL, Duration.ZERO), Owner.TRUSTED);
    assertThat(first.registrar().report("disk", CRITICAL, "full", Owner.TRUSTED)).isTrue();
    ServiceTags failed = first.next(working);
    Files.delete(folder.resolve(".serf-handler/node-checks.json"));
    LocalServices second = restarted(first, failed, folder);
    assertThat(second.checks()).extracting(CheckState::status).containsExactly(PASSING, PASSING);
    assertThat(second.next(failed).inRotation()).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"PASSING, 20, PASSING", "PASSING, 40, PENDING", "CRITICAL, 40, CRITICAL"})
  void aReportAppliesWithinItsTtlIfSerfHasRestartedAsWell(
      HealthStatus reported, int seconds, HealthStatus next, @TempDir Path folder)
      throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80, ttl("a", TTL, Duration.ZERO), http(1)), Owner.TRUSTED);
    finish(first, PASSING);
    assertThat(first.registrar().report("a", reported, "", Owner.TRUSTED)).isTrue();
    assertThat(first.next(EMPTY).entries("svc")).hasSize(1);
    LocalServices second = restarted(first, EMPTY, folder, Duration.ofSeconds(seconds));
    assertThat(second.checks()).extracting(CheckState::status).containsExactly(next, PENDING);
  }

  /** The file can be stale if the disk was full or the process was killed before it could write. */
  @Test
  void anOldSuccessInTheFileBringsNoFailedServiceBack(@TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    first.registrar().register(web(80, http(1)), Owner.TRUSTED);
    finish(first, PASSING);
    ServiceTags failed = first.next(EMPTY).with("down", "shop/web:80");
    assertThat(restarted(first, failed, folder).next(failed).inRotation()).isEmpty();
  }

  /**
   * After a reboot, Serf may still have the old tags, but it is unknown whether the service has
   * started again.
   */
  @Test
  void awaitsTheFirstResultAfterAStartOfTheMachine(@TempDir Path folder) throws Exception {
    LocalServices first = open(folder);
    first.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    finish(first, PASSING);
    ServiceTags announced = first.next(EMPTY);
    String status = first.status(/* hasValues= */ false);
    for (boolean hasRebooted : new boolean[] {false, true}) {
      String saved = hasRebooted ? status.replaceFirst("(\"boot\": \")", "$1other") : status;
      Files.writeString(folder.resolve(".serf-handler/checks.json"), saved);
      LocalServices second = open(folder);
      second.adopt(announced);
      assertThat(second.plan(announced).tags().entries("svc").isEmpty()).isEqualTo(hasRebooted);
      second
          .checkLoop()
          .start()
          .forEach(check -> second.checkLoop().finish(check, CheckResult.of(CRITICAL, "no")));
      assertThat(second.plan(announced).tags().all().containsKey("down")).isEqualTo(hasRebooted);
    }
  }

  /** The status in a registration was valid only at the time of registration. */
  @ParameterizedTest
  @EnumSource(names = {"PASSING", "CRITICAL"})
  void keepsTheAnnouncedStateOfARegistrationWithAStatus(HealthStatus last, @TempDir Path folder) {
    HealthStatus registered = last == PASSING ? CRITICAL : PASSING;
    String body =
        "{\"Name\":\"web\",\"Port\":8080,\"Check\":{\"TTL\":\"30s\",\"Status\":\"%s\"}}"
            .formatted(registered.word());
    LocalServices first = open(folder);
    first
        .registrar()
        .register(RegistrationBody.of(body.getBytes(UTF_8)).service("shop", null), Owner.TRUSTED);
    assertThat(first.services().get(0).status()).isEqualTo(registered);
    assertThat(first.registrar().report("service:web", last, "", Owner.TRUSTED)).isTrue();

    LocalServices second = open(folder);
    second.adopt(first.plan(EMPTY).tags());
    assertThat(second.services().get(0).status()).isEqualTo(last);
  }

  @Test
  void readsTimesBesideADrainedServiceWithoutChecks(@TempDir Path folder) throws Exception {
    Files.createDirectories(folder.resolve(".serf-handler"));
    Files.writeString(
        folder.resolve(".serf-handler/checks.json"),
        """
        {"services": [
         {"id": "shop/jobs:9", "status": "passing", "since": "", "checks": []},
         {"id": "web", "status": "critical", "since": "2026-12-21T18:00:00Z", "checks": []}]}
        """);
    assertThat(SavedStates.read(new FileStore(clock, notice -> {}), folder).times())
        .containsOnlyKeys(SavedStates.key("web", "critical"));
  }

  @Test
  void aRegisteredServiceReturnsAtOnceHoweverOftenItFails() {
    services.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    for (int i = 0; i < 3; i++) {
      assertThat(services.registrar().report("ttl", CRITICAL, "", Owner.TRUSTED)).isTrue();
      assertThat(plan(EMPTY)).containsKey("down");
      assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
      assertThat(plan(EMPTY)).doesNotContainKey("down");
    }
  }

  @Test
  void aServiceThatRegistersAgainAfterItsEndHasNotStarted(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      for (CheckSpec check : List.of(ttl("ttl", TTL, Duration.ZERO), http(1))) {
        services.registrar().register(web(80), Owner.TRUSTED);
        ServiceTags announced = services.next(EMPTY);
        assertThat(services.registrar().deregister("web-80")).isTrue();
        services.registrar().register(web(80, check), Owner.TRUSTED);
        boolean unused = services.hasRecordChanged();
        assertThat(told.all()).singleElement().matches(ServiceRegistration::starting);
        assertThat(services.next(announced).inRotation()).isEmpty();
      }
    }
  }

  @Test
  void aTtlCheckThatRegistersAgainKeepsItsStatus() {
    services.registrar().register(web(80, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    assertThat(only().reason()).isEqualTo("no report yet");
    assertThat(services.registrar().report("ttl", HealthStatus.WARNING, "slow", Owner.TRUSTED))
        .isTrue();
    services
        .registrar()
        .register(web(80, ttl("ttl", Duration.ofHours(2), Duration.ZERO)), Owner.TRUSTED);
    assertThat(only().reason()).isEqualTo("slow");
  }

  @Test
  void othersKnowIdNameAndChecksButOnlyALegalNameIsInTheTags(@TempDir Path folder) {
    LocalServices first = open(folder);
    first
        .registrar()
        .register(
            body(
                "{'Name':'a;b `c`/ä','ID':'x y','Port':80,'Check':{'TTL':'9s','Status':'passing'}}"
                    .replace('\'', '"')),
            Owner.TRUSTED);
    LocalServices node = open(folder);
    assertThat(node.registrar().report("service:x y", HealthStatus.WARNING, "slow", Owner.TRUSTED))
        .isTrue();
    try (ServiceRecordFixture told = new ServiceRecordFixture(node, folder)) {
      assertThat(node.next(EMPTY).all().get("svc")).matches("shop/a-b-c-[0-9a-f]{10}:80");
      Listing.Entry entry = told.all().get(0).metadata().listing().entries().get(0);
      assertThat(List.of(entry.id(), entry.name())).containsExactly("x y", "a;b `c`/ä");
      assertThat(entry.checks()).extracting(Listing.Check::output).containsExactly("slow");
    }
  }

  @Test
  void workersWithoutAPortKeepTheirOwnTags(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      for (String id : List.of("a", "b")) {
        services
            .registrar()
            .register(
                new LocalService(
                    id, "shop", "job", 0, null, List.of(id), Map.of(), List.of(), false),
                Owner.TRUSTED);
      }
      assertThat(plan(EMPTY)).containsEntry("svc", "shop/job");
      assertThat(told.all().get(0).metadata().listing().entries())
          .extracting(one -> one.labels().tags())
          .containsExactly(List.of("a"), List.of("b"));
    }
  }

  @Test
  void onlyMaintenanceThroughTheApiPreventsFailOpen(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      ServiceTags present = EMPTY.with("svc", "shop/db:1");
      services.registrar().register(web(80), Owner.TRUSTED);
      for (Owner by : List.of(Owner.OPERATOR, Owner.TRUSTED)) {
        services.drainer().drain(LocalServices.ALL, "", by);
        present = services.next(present);
        assertThat(told.all())
            .hasSize(2)
            .allMatch(one -> one.down() && one.isInMaintenance() == by.equals(Owner.TRUSTED));
        services.drainer().undrain(LocalServices.ALL);
      }
    }
  }

  @Test
  void announcesAServiceWhenItsHostNameHasAnAddress(@TempDir Path folder) {
    open(folder)
        .registrar()
        .register(
            body("{\"Name\":\"db\",\"Port\":1,\"Address\":\"db.example\"}").unresolved(),
            Owner.TRUSTED);
    LocalServices node = open(folder);
    assertThat(node.next(EMPTY).all()).doesNotContainKey("svc");
    node.registrar().move("db", "db.example", null, moved -> true);
    assertThat(node.next(EMPTY).all()).containsEntry("svc", "shop/db:1");
  }

  @Test
  void delaysTheReturnOfAServiceOfTheSettingsThatFlaps() {
    services.configure(
        List.of(
            service("web", "shop", 8080, true, ttl("ttl", Duration.ofHours(1), Duration.ZERO))));
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    List<Long> delays = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      assertThat(services.registrar().report("ttl", CRITICAL, "", Owner.TRUSTED)).isTrue();
      assertThat(plan(EMPTY)).containsEntry("down", "shop/web:8080");
      assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
      boolean isUp = !plan(EMPTY).containsKey("down");
      delays.add(isUp ? 0 : Duration.ofNanos(services.planIn()).toSeconds());
      clock.advance(Duration.ofSeconds(delays.get(i)));
      assertThat(plan(EMPTY)).containsEntry("svc", "shop/web:8080").doesNotContainKey("down");
    }
    assertThat(delays).containsExactly(0L, 10L, 20L, 40L, 80L, 160L, 300L, 300L);
    clock.advance(Duration.ofMinutes(10));
    assertThat(services.registrar().report("ttl", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).containsKey("down");
    assertThat(services.registrar().report("ttl", PASSING, "", Owner.TRUSTED)).isTrue();
    assertThat(plan(EMPTY)).doesNotContainKey("down");
  }

  /** Each deployment stops the service for some seconds, before or after the end of the drain. */
  @ParameterizedTest
  @CsvSource({"5, 0", "0, 5", "4, 4"})
  void returnsAtOnceAfterEachOfManyDeployments(int before, int after, @TempDir Path folder) {
    LocalServices resident = open(folder);
    LocalServices command = open(folder);
    resident.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    finish(resident, PASSING);
    for (int i = 0; i < 5; i++) {
      command.drainer().drain("shop/web", "", Owner.OPERATOR);
      resident.refresh();
      runEachSecond(resident, CRITICAL, before);
      command.drainer().undrain("shop/web");
      resident.refresh();
      runEachSecond(resident, CRITICAL, after);
      runEachSecond(resident, PASSING, CheckSpec.DEFAULT_RISE);
      assertThat(resident.plan(EMPTY).tags().all()).as("deployment " + i).doesNotContainKey("down");
      assertThat(resident.planIn()).isEqualTo(WorkerThread.NEVER);
    }
    // Drains do not count as failures, so they do not delay the return to rotation.
    runEachSecond(resident, CRITICAL, CheckSpec.DEFAULT_FALL);
    runEachSecond(resident, PASSING, CheckSpec.DEFAULT_RISE);
    assertThat(resident.plan(EMPTY).tags().all()).doesNotContainKey("down");
  }

  /**
   * Runs the only check once per second, and plans the tags after each run as {@code
   * ServiceMonitor} does.
   */
  private void runEachSecond(LocalServices resident, HealthStatus status, int times) {
    for (int i = 0; i < times; i++) {
      clock.advance(Duration.ofSeconds(1));
      finish(resident, status);
      TagPlan unused = resident.plan(EMPTY);
    }
  }

  @Test
  void drainsOneServiceOrAll() {
    services.adopt(EMPTY);
    services.registrar().register(web(8080), Owner.TRUSTED);
    clock.advance(Duration.ofSeconds(5));
    services.drainer().drain("web:8080", "", Owner.OPERATOR);
    assertThat(only().drained()).isTrue();
    assertThat(only().unmaskedReason())
        .isEqualTo(Reason.since(Reason.Code.DRAINED, only().since(), ""));
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web:8080");
    services.drainer().undrain("shop/web");
    assertThat(only().drained()).isFalse();
    services.drainer().drain(LocalServices.ALL, "", Owner.OPERATOR);
    assertThat(only().drained()).isTrue();
    services.drainer().undrain(LocalServices.ALL);
    assertThat(only().drained()).isFalse();
  }

  @Test
  void drainsAServiceWithItsOwnAddress() {
    services.adopt(EMPTY);
    services
        .registrar()
        .register(
            new LocalService(
                "web",
                "shop",
                "web",
                8080,
                Addresses.parse("10.9.0.1"),
                List.of(),
                Map.of(),
                List.of(),
                false),
            Owner.TRUSTED);
    services.drainer().drain("shop/web:10.9.0.1:8080", "", Owner.OPERATOR);
    assertThat(only().drained()).isTrue();
    assertThat(plan(EMPTY)).containsEntry("down", "shop/web:10.9.0.1:8080");
  }

  @Test
  void endingTheDrainOfAllKeepsThoseOfSingleServices() {
    services.adopt(EMPTY);
    services.registrar().register(web(8080), Owner.TRUSTED);
    services.registrar().register(web(8081), Owner.TRUSTED);
    services.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    services.drainer().drain(LocalServices.ALL, "", Owner.OPERATOR);
    services.drainer().undrain(LocalServices.ALL);
    assertThat(services.services()).extracting(ServiceState::drained).containsExactly(true, false);
    services.drainer().undrainAll();
    assertThat(services.services()).extracting(ServiceState::drained).containsOnly(false);
  }

  /**
   * Otherwise a restarted application would stay out of rotation. Drains that cover all ports come
   * from an operator and are kept.
   */
  @ParameterizedTest
  @CsvSource({"shop/web:8080, false", "shop/web, true", "*, true"})
  void deregistrationEndsTheDrainOfThisPort(String drained, boolean stays) {
    services.adopt(EMPTY);
    services.registrar().register(web(8080), Owner.TRUSTED);
    services.drainer().drain(drained, "", Owner.OPERATOR);
    services.drainer().drain("shop/web:8081", "", Owner.OPERATOR);
    assertThat(services.registrar().deregister("web-8080")).isTrue();
    services.registrar().register(web(8080), Owner.TRUSTED);
    services.registrar().register(web(8081), Owner.TRUSTED);
    assertThat(services.services()).extracting(ServiceState::drained).containsExactly(stays, true);
  }

  /** The tags change at most once in five seconds. */
  @Test
  void aDrainedServiceThatRestartsReturnsAfterASuccessfulCheck() {
    services.adopt(EMPTY);
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    run(CheckResult.of(PASSING, ""));
    services.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    ServiceTags drained = services.next(EMPTY);
    assertThat(drained.all()).containsEntry("down", "shop/web:8080");
    assertThat(services.registrar().deregister("web-8080")).isTrue();
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(only().status()).isEqualTo(PENDING);
    clock.advance(Duration.ofSeconds(1));
    run(CheckResult.of(PASSING, ""));
    assertThat(plan(drained)).containsEntry("svc", "shop/web:8080").doesNotContainKey("down");
  }

  @Test
  void deregistrationKeepsTheDrainOfAServiceOfTheSettings() {
    services.adopt(EMPTY);
    services.configure(List.of(service("settings", "shop", 8080, true)));
    services.registrar().register(service("api", "shop", 8080, false), Owner.TRUSTED);
    services.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    assertThat(services.registrar().deregister("api")).isTrue();
    assertThat(only().drained()).isTrue();
  }

  @Test
  void deregistrationEndsTheDrainBeforeTheProductsAreKnown(@TempDir Path folder) {
    LocalService web = service("api", "", 8080, false);
    LocalServices before = open(folder);
    before.adopt(EMPTY);
    before.registrar().register(web, Owner.TRUSTED);
    before.drainer().drain("shop/web:8080", "", Owner.OPERATOR);

    LocalServices restarted = open(folder);
    assertThat(restarted.registrar().deregister("api")).isTrue();
    restarted.adopt(EMPTY);
    restarted.registrar().register(web, Owner.TRUSTED);
    assertThat(restarted.services()).extracting(ServiceState::drained).containsExactly(false);
  }

  @Test
  void aDrainAppliesBeforeTheSerfAgentHasResponded(@TempDir Path folder) {
    LocalServices before = open(folder);
    before.adopt(EMPTY);
    before.registrar().register(service("api", "", 8080, false), Owner.TRUSTED);
    before.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    before.save();

    assertThat(open(folder).services()).extracting(ServiceState::drained).containsExactly(true);
  }

  /** A power failure can empty the file that has the products. */
  @Test
  void aDrainAppliesAtOnceAlthoughTheSavedProductsAreLost(@TempDir Path folder) throws IOException {
    LocalServices before = open(folder);
    before.adopt(EMPTY);
    before.registrar().register(service("api", "", 8080, false), Owner.TRUSTED);
    before.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    before.save();
    Files.writeString(folder.resolve(".serf-handler/announced.json"), "");

    LocalServices restarted = open(folder);
    assertThat(restarted.services()).extracting(ServiceState::drained).containsExactly(true);
    assertThat(restarted.registrar().ownProducts()).isEmpty();

    restarted.drainer().undrain("web:8080");
    restarted.adopt(EMPTY);
    assertThat(restarted.services()).extracting(ServiceState::drained).containsExactly(false);
  }

  @Test
  void savedProductsDoNotDecideTheProductOfANewService(@TempDir Path folder) {
    LocalServices before = open(folder);
    before.adopt(EMPTY);
    before.save();

    LocalServices restarted = open(folder);
    restarted.registrar().register(service("api", "", 8080, false), Owner.TRUSTED);
    restarted.adopt(new ServiceTags(Map.of("products", "blog:shop")));
    assertThat(restarted.services().get(0).service().product()).isEqualTo("blog");
  }

  /** The command exits afterwards, so the daemon would never learn of the drain. */
  @Test
  void aDrainThatCannotBeWrittenFails(@TempDir Path folder) throws IOException {
    Files.createDirectories(folder.resolve(".serf-handler/drained.json"));
    LocalServices command = open(folder);
    command.registrar().register(web(8080), Owner.TRUSTED);
    assertThat(
            Registries.unsaved(
                command, () -> command.drainer().drain("shop/web", "", Owner.OPERATOR)))
        .contains("cannot write");
    // A full disk must not keep a node in rotation.
    assertThat(command.services()).allMatch(ServiceState::drained);
  }

  /** Simulates two drain commands that run concurrently. */
  @Test
  void parallelDrainsLoseNothing(@TempDir Path folder) {
    List<CompletableFuture<Void>> commands = new ArrayList<>();
    for (String name : List.of("web", "api")) {
      LocalServices command = open(folder);
      commands.add(
          CompletableFuture.runAsync(() ->
              IntStream.range(0, 50)
                  .forEach(i -> {
                    command.drainer().drain("shop/" + name + i, "", Owner.OPERATOR);
                    command.save();
                  })));
    }
    commands.forEach(CompletableFuture::join);
    assertThat(new DrainFile(new FileStore(clock, notice -> {}), folder).changed())
        .hasValueSatisfying(drained -> assertThat(drained.entries()).hasSize(100));
  }

  /** The state files of the process that announced the service have been lost. */
  @Test
  void aServiceReturnsAfterTheLossOfTheFiles() {
    ServiceTags present =
        new ServiceTags(
            Map.of(
                "products",
                "shop",
                "svc",
                "shop/web:8080,shop/db:1",
                "down",
                "shop/web:8080,shop/db:1"));
    services.adopt(present);
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(plan(present)).isEqualTo(present.all());
    for (int i = 0; i < CheckSpec.DEFAULT_RISE; i++) {
      run(CheckResult.of(PASSING, "200 OK"));
      clock.advance(Duration.ofSeconds(1));
    }
    assertThat(plan(present)).containsEntry("down", "shop/db:1");
  }

  @Test
  void keepsRegistrationsAndDrainedServices(@TempDir Path folder) throws Exception {
    LocalServices first = open(folder);
    LocalService service = web(8080, ttl("ttl", TTL, Duration.ofMinutes(5)), http(1));
    first.registrar().register(service, Owner.TRUSTED);
    first.registrar().register(web(8081), Owner.TRUSTED);
    first.configure(List.of(service("a", "shop", 9, true)));
    assertThat(first.registrar().deregister("web-8081")).isTrue();
    first.drainer().drain("shop/web", "", Owner.OPERATOR);
    first.save();
    Path file = folder.resolve(".serf-handler/registrations.json");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");

    LocalServices second = open(folder);
    assertThat(second.services()).singleElement().matches(one -> one.service().equals(service));
    assertThat(second.services().get(0).drained()).isTrue();
    Files.writeString(file, "[{}]");
    assertThat(open(folder).services()).isEmpty();
  }

  /** Applications may never register again. */
  @Test
  void ignoresOnlySavedEntriesThatAreNotValid(@TempDir Path folder) throws Exception {
    LocalServices first = open(folder);
    first.registrar().register(web(8080), Owner.TRUSTED);
    first.registrar().register(web(8081), Owner.TRUSTED);
    first.drainer().drain("shop/web:8081", "", Owner.OPERATOR);
    first.drainer().drain("shop/db", "", Owner.OPERATOR);
    first.save();
    Path own = folder.resolve(".serf-handler");
    for (String name : List.of("registrations.json", "drained.json")) {
      String text = Damage.withoutChecksums(Files.readString(own.resolve(name)));
      String wrong = text.replace("\"Port\": 8080", "\"Port\": 99999").replaceFirst("T[0-9]", "?");
      Files.writeString(own.resolve(name), wrong);
    }
    LocalServices second = open(folder);
    assertThat(second.services())
        .singleElement()
        .matches(one -> one.service().port() == 8081 && one.drained());
    second.adopt(EMPTY.with("svc", "shop/db:1"));
    assertThat(second.drainedWithoutChecks()).containsOnlyKeys("shop/db:1");
  }

  @Test
  void writesAgainWhatSomebodyHasRemoved(@TempDir Path folder) throws IOException {
    Path conf = folder.resolve("conf");
    LocalServices first = open(conf);
    first.registrar().register(web(8080), Owner.TRUSTED);
    first.registrar().register(web(8081), Owner.TRUSTED);
    first.drainer().drain("shop/web:8080", "new disk", Owner.OPERATOR);
    first.save();
    Files.move(conf, folder.resolve("removed"));
    first.refresh();
    assertThat(first.services()).filteredOn(ServiceState::drained).hasSize(1);

    LocalServices second = open(conf);
    assertThat(second.services()).hasSize(2);
    ServiceState drained =
        second.services().stream().filter(ServiceState::drained).findFirst().orElseThrow();
    assertThat(second.drainer().maintenance(drained.service()).map(Listing.Check::notes).orElse(""))
        .isEqualTo("new disk");
    // An empty drain file still returns the services to rotation.
    first.drainer().undrain("shop/web:8080");
    first.save();
    second.refresh();
    assertThat(second.services()).noneMatch(ServiceState::drained);
  }

  /** A full disk or an unavailable directory must not return drained services to rotation. */
  @Test
  void keepsDrainedServicesWhileNothingCanBeWritten(@TempDir Path folder) throws IOException {
    Path conf = folder.resolve("conf");
    LocalServices node = open(conf);
    node.registrar().register(web(8080), Owner.TRUSTED);
    node.drainer().drain("shop/web", "", Owner.OPERATOR);
    node.save();
    Files.move(conf, folder.resolve("removed"));
    Path obstacle = Files.createFile(conf);
    for (int i = 0; i < 2; i++) {
      node.refresh();
      assertThat(node.services()).allMatch(ServiceState::drained);
    }
    Files.delete(obstacle);
    node.refresh();
    assertThat(open(conf).services()).allMatch(ServiceState::drained);
  }

  @Test
  void repairsADamagedFileWithoutAnotherEvent(@TempDir Path folder) throws IOException {
    LocalServices node = open(folder);
    node.registrar().register(web(8080), Owner.TRUSTED);
    node.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    node.save();
    Path file = Files.writeString(folder.resolve(".serf-handler/drained.json"), "junk");
    Reactions tasks = new Reactions(() -> 0, () -> {});
    tasks.add("refresh", Duration.ofSeconds(1), node::refresh);
    assertThat(tasks.run()).isZero();
    assertThat(tasks.run()).isPositive();
    assertThat(file).content().contains("shop/web:8080");
  }

  @Test
  void aDamagedFileBringsNoDrainedServiceBack(@TempDir Path folder) throws IOException {
    LocalServices node = open(folder);
    node.registrar().register(web(8080), Owner.TRUSTED);
    node.registrar().register(web(8081), Owner.TRUSTED);
    node.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    node.save();
    Files.writeString(folder.resolve(".serf-handler/drained.json"), "{\"shop/w");
    node.refresh();
    assertThat(node.services()).filteredOn(ServiceState::drained).hasSize(1);
    node.drainer().drain("shop/web:8081", "", Owner.OPERATOR);
    assertThat(open(folder).services()).allMatch(ServiceState::drained);
  }

  @Test
  void writesAgainWhatCouldNotBeWritten(@TempDir Path folder) throws IOException {
    Path own = Files.createDirectory(folder.resolve(".serf-handler"));
    Path announced = Files.createDirectory(own.resolve("announced.json"));
    LocalServices first = open(folder);
    first.registrar().register(web(8080), Owner.TRUSTED);
    ServiceTags tags = first.next(EMPTY);
    assertThat(tags.all()).containsEntry("svc", "shop/web:8080");
    Files.delete(announced);
    first.refresh();

    LocalServices second = open(folder);
    assertThat(second.registrar().deregister("web-8080")).isTrue();
    assertThat(second.next(tags).services("shop/web")).isEmpty();
  }

  /**
   * A client whose registration was acknowledged does not register again after serf-handler
   * restarts.
   */
  @Test
  void rejectsRegistrationsThatWouldBeLost(@TempDir Path folder) throws IOException {
    LocalServices first = open(folder);
    assertThat(
            Registries.unsaved(first, () -> first.registrar().register(web(8080), Owner.TRUSTED)))
        .isEmpty();
    Path file = folder.resolve(".serf-handler/registrations.json");
    Path saved = Files.move(file, folder.resolve("saved"));
    Path obstacle = Files.createDirectory(file);
    // An identical registration succeeds, because nothing has to be written.
    assertThat(
            Registries.unsaved(first, () -> first.registrar().register(web(8080), Owner.TRUSTED)))
        .isEmpty();
    LocalService other = web(8081, ttl("ttl", TTL, Duration.ZERO));
    assertThat(Registries.unsaved(first, () -> first.registrar().register(other, Owner.TRUSTED)))
        .startsWith("cannot write " + file);
    assertThat(first.registrar().deregister(other.id())).as("applied in memory").isTrue();

    // An application that is shutting down must not receive requests, even if the file cannot be
    // written.
    assertThat(Registries.unsaved(first, () -> first.registrar().deregister("web-8080")))
        .startsWith("cannot write " + file);
    assertThat(Registries.unsaved(first, () -> first.registrar().deregister("web-8080")))
        .startsWith("cannot write " + file);
    assertThat(first.services()).isEmpty();
    Files.delete(obstacle);
    Path unused = Files.move(saved, file);
    assertThat(file).content().contains("web-8080");
    first.refresh();
    assertThat(open(folder).services()).isEmpty();
    assertThat(first.registrar().deregister("web-8080")).isFalse();
  }

  /** The local node keeps these services in rotation although its tags have lost them. */
  @Test
  void namesTheWorkingServicesThatTheTagsHaveLost() {
    for (int port = 80; port < 84; port++) {
      services
          .registrar()
          .register(web(port, ttl("ttl" + port, TTL, Duration.ZERO)), Owner.TRUSTED);
      assertThat(services.registrar().report("ttl" + port, PASSING, "", Owner.TRUSTED)).isTrue();
    }
    ServiceTags tags = services.next(EMPTY);
    assertThat(services.missingIn(tags.node())).isEmpty();
    services
        .registrar()
        .register(web(84), Owner.TRUSTED); // This service has not been announced yet.
    services.drainer().drain("shop/web:80", "", Owner.OPERATOR);
    assertThat(services.registrar().report("ttl81", CRITICAL, "", Owner.TRUSTED)).isTrue();
    assertThat(services.registrar().deregister("web-82")).isTrue();
    assertThat(services.missingIn(EMPTY.node()))
        .containsExactly(new ServiceRegistration("shop", "web", 83));
    assertThat(services.missingIn(EMPTY.with("svc", "shop/web:83").node())).isEmpty();
  }

  @Test
  @Tag("slow")
  void nobodyTakesAllSlots() {
    Owner alice = new Owner(false, "alice");
    for (int i = 0; i < 1000; i++) {
      services.registrar().register(web(1000 + i), Owner.ANYBODY);
    }
    services.registrar().register(web(1), Owner.TRUSTED);
    services.registrar().register(web(2), alice);
    assertThat(services.services())
        .extracting(one -> one.service().port())
        .hasSize(1000)
        .contains(1, 2, 1000)
        .doesNotContain(1999, 1998);
    assertThatThrownBy(() -> services.registrar().register(web(3), Owner.ANYBODY))
        .hasMessageContaining("1000 services");

    assertThat(services.registrar().deregister("web-1")).isTrue();
    services.drainer().drainEach(true, "", alice);
    services.registrar().register(web(1), Owner.TRUSTED);
    services.drainer().drain("shop/web:1", "", Owner.OPERATOR);
    assertThat(services.services()).hasSize(1000).allMatch(ServiceState::drained);
    assertThat(services.registrar().deregister("web-1")).isTrue();
    services.drainer().drainEach(false, "", alice);
    assertThat(services.services()).noneMatch(ServiceState::drained);
  }

  @Test
  void nobodyTakesTheSpaceOfOthersInTheRecord(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      for (int port = 3; port < 250; port++) {
        services.registrar().register(tagged(port, 3_900), Owner.ANYBODY);
      }
      // At startup, settings are accepted even if they do not fit alongside the registrations.
      services.configure(
          IntStream.range(1000, 1050).mapToObj(i -> tagged(i, 4_000).asConfigured()).toList());
      assertThat(Node.encodedSize(plan(EMPTY))).as("with space for other tags").isBetween(400, 460);
      assertThat(told.all())
          .hasSize(297)
          .filteredOn(one -> one.metadata().isEmpty())
          .isNotEmpty()
          .allMatch(one -> one.port() < 1000);
    }
  }

  @Test
  void aNodeThatSignsPublishesNoTagsOfLocalUsers(@TempDir Path folder) {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      services.signs(true);
      services.registrar().register(tagged(1, 5), Owner.TRUSTED);
      services.registrar().register(tagged(2, 5), Owner.ANYBODY);
      assertThat(plan(EMPTY)).containsKey("record");
      assertThat(told.all())
          .extracting(one -> one.metadata().labels().tags())
          .containsExactly(List.of("xxxxx"), List.of());
    }
  }

  private static LocalService tagged(int port, int length) {
    List<String> tags = List.of("x".repeat(length));
    return new LocalService(
        "web-" + port, "shop", "web", port, null, tags, Map.of(), List.of(), false);
  }

  /**
   * A check that any local user could have registered must not take other owners' services out of
   * rotation.
   */
  @Test
  void checksWithoutATokenDoNotCountForServicesOfOthers(@TempDir Path folder) {
    ServiceTags present = EMPTY.with("svc", "shop/web:80");
    LocalServices first = open(folder);
    first.adopt(present);
    first.registrar().register(web(80, ttl("a", TTL, Duration.ZERO)), Owner.ANYBODY);
    first.registrar().register(web(81, ttl("b", TTL, Duration.ZERO)), Owner.ANYBODY);
    for (LocalServices node : List.of(first, open(folder))) {
      node.adopt(present);
      assertThat(node.registrar().report("a", PASSING, "", Owner.TRUSTED)).isTrue();
      assertThat(node.registrar().report("b", PASSING, "", Owner.TRUSTED)).isTrue();
      ServiceTags tags = node.next(present);
      assertThat(node.registrar().report("a", CRITICAL, "", Owner.TRUSTED)).isTrue();
      assertThat(node.registrar().report("b", CRITICAL, "", Owner.TRUSTED)).isTrue();
      assertThat(node.next(tags).all()).containsEntry("down", "shop/web:81");
      assertThat(node.shadowed()).containsExactly("shop/web:80");
      assertThat(
              node.status(
                  // The first service has the source "tags", so "tags remove" may remove it.
                  /* hasValues= */ false))
          .containsSubsequence(
              "web:80\"", "\"source\": \"tags\"", "web:81\"", "\"source\": \"api\"");
      assertThat(node.drainer().mayChange("shop/web:80", Owner.ANYBODY)).isFalse();
      assertThat(node.drainer().mayChange("shop/web:81", Owner.ANYBODY)).isTrue();
      node.drainer().drain("shop/web:80", "", Owner.OPERATOR);
      assertThat(node.registrar().deregister("web-80")).isTrue();
      assertThat(node.drainedWithoutChecks()).containsOnlyKeys("shop/web:80");
      node.drainer().undrainAll();
      node.registrar().register(web(80, ttl("a", TTL, Duration.ZERO)), Owner.ANYBODY);
    }
  }

  /** An application may register before the Serf agent has responded for the first time. */
  @Test
  void removesWhatRegisteredForAnotherProductBeforeThoseOfTheNodeWereKnown() {
    assertThat(services.registrar().ownProducts()).isEmpty();
    services.registrar().register(service("a", "bank", 80, false), Owner.ANYBODY);
    services.registrar().register(service("b", "shop", 81, false), Owner.ANYBODY);
    services.registrar().register(service("c", "crm", 82, false), Owner.TRUSTED);
    services.adopt(EMPTY);
    assertThat(services.services()).extracting(one -> one.service().id()).containsExactly("b", "c");
    assertThat(services.registrar().ownProducts()).hasValue(Set.of("crm", "shop"));
  }

  /** The directory changes when a reload sets a different {@code conf_dir}. */
  @Test
  void movesToAnotherDirectoryWithItsState(@TempDir Path old, @TempDir Path folder) {
    LocalServices moved = open(old);
    moved.registrar().register(web(8080, ttl("ttl", TTL, Duration.ZERO)), Owner.TRUSTED);
    moved.registrar().register(web(8081), Owner.TRUSTED);
    assertThat(moved.registrar().report("ttl", CRITICAL, "no", Owner.TRUSTED)).isTrue();
    moved.drainer().drain("shop/web:8081", "", Owner.OPERATOR);
    ServiceTags tags = moved.next(EMPTY);
    assertThat(tags.all()).containsEntry("down", "shop/web:8080,shop/web:8081");
    registries.open(moved, new FileStore(clock, notice -> {}), folder);
    assertThat(moved.next(tags)).isEqualTo(tags);

    LocalServices restarted = open(folder);
    restarted.adopt(tags);
    assertThat(restarted.services()).hasSameSizeAs(moved.services());
    assertThat(restarted.services().get(1).drained()).isTrue();
    for (LocalServices one : List.of(moved, restarted)) {
      assertThat(one.next(tags)).isEqualTo(tags);
      assertThat(one.registrar().deregister("web-8080")).isTrue();
      assertThat(one.registrar().deregister("web-8081")).isTrue();
      assertThat(one.next(tags)).isEqualTo(EMPTY.with("svc", ","));
    }
  }

  /** Otherwise state that is left from an earlier use of the directory would be announced again. */
  @Test
  void doesNotBringBackWhatItFindsInAnotherDirectory(@TempDir Path one, @TempDir Path other) {
    FileStore store = new FileStore(clock, notice -> {});
    LocalServices moved = open(one);
    moved.registrar().register(web(8080), Owner.TRUSTED);
    moved.drainer().drain("shop/db", "", Owner.OPERATOR);
    clock.advance(Duration.ofMinutes(1));
    moved.open(store, other);
    assertThat(moved.registrar().deregister("web-8080")).isTrue();
    moved.drainer().undrain("shop/db");
    clock.advance(Duration.ofMinutes(1));
    // The last drain comes from a command that has already read the new settings.
    runCommand(one, drainer -> drainer.drain("shop/new", "", Owner.OPERATOR));
    moved.open(store, one);
    moved.adopt(EMPTY.with("svc", "shop/db:1,shop/new:2"));
    assertThat(moved.services()).isEmpty();
    assertThat(moved.drainedWithoutChecks()).containsOnlyKeys("shop/new:2");
    assertThat(open(one).services()).isEmpty();
  }

  /** The service may have been restarted during the drain, so its last check result is stale. */
  @Test
  void bringsAServiceBackAfterASuccessfulCheck(@TempDir Path folder) {
    LocalServices resident = open(folder);
    resident.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    finish(resident, PASSING);
    LocalServices command = open(folder);
    command.drainer().drain("shop/web", "", Owner.OPERATOR);
    command.save();
    resident.refresh();
    command.drainer().undrain("shop/web");
    command.save();
    resident.refresh();
    assertThat(resident.services().get(0).status()).isEqualTo(PENDING);
    assertThat(resident.plan(EMPTY).tags().all()).containsEntry("down", "shop/web:8080");
    finish(resident, CRITICAL);
    assertThat(resident.services().get(0).drained()).isFalse();
    assertThat(resident.services().get(0).status()).as("it may be starting").isEqualTo(PENDING);
    clock.advance(Duration.ofSeconds(61));
    finish(resident, CRITICAL);
    assertThat(resident.services().get(0).status()).isEqualTo(CRITICAL);
    assertThat(resident.plan(EMPTY).tags().all()).containsEntry("down", "shop/web:8080");
    clock.advance(Duration.ofSeconds(1));
    finish(resident, PASSING);
    assertThat(resident.services().get(0).status()).isEqualTo(PASSING);
    assertThat(resident.plan(EMPTY).tags().all()).doesNotContainKey("down");
  }

  /**
   * A service that crashed was never drained, and its next check may not be due for a long time.
   */
  @Test
  void undrainChecksAServiceAgainThatWasNotDrained(@TempDir Path folder) {
    LocalServices resident = open(folder);
    resident.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    finish(resident, CRITICAL);
    assertThat(resident.checkLoop().start()).isEmpty();
    runCommand(folder, drainer -> drainer.undrain("shop/web"));
    resident.refresh();
    finish(resident, PASSING);
  }

  /** The daemon itself ends a drain when the request comes through the HTTP API. */
  @Test
  void theProcessThatEndsADrainAwaitsASuccessfulCheck(@TempDir Path folder) {
    LocalServices resident = open(folder);
    resident.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    finish(resident, PASSING);
    resident.drainer().drain("shop/web:8080", "", Owner.OPERATOR);
    resident.drainer().undrain("shop/web:8080");
    assertThat(resident.plan(EMPTY).tags().all()).containsEntry("down", "shop/web:8080");
    finish(resident, PASSING);
    assertThat(resident.plan(EMPTY).tags().all()).doesNotContainKey("down");
  }

  @Test
  void aProcessWithoutChecksDrainsAndUndrains() {
    ServiceTags up = new ServiceTags(Map.of("products", "shop", "svc", "shop/web:8080"));
    services.configure(List.of(service("a", "shop", 8080, true, http(1))));
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    services.adopt(up);
    ServiceTags drained = services.plan(up).tags();
    assertThat(drained.all()).containsEntry("down", "shop/web:8080");

    LocalServices next = create();
    next.configure(List.of(service("a", "shop", 8080, true, http(1))));
    next.drainer().drain("shop/web", "", Owner.OPERATOR);
    next.adopt(drained);
    next.drainer().undrain("shop/web");
    next.adopt(drained);
    assertThat(next.services().get(0).status()).isEqualTo(PASSING);
  }

  @Test
  void explainsToOtherNodesWhatIsDown() {
    assertThat(new String(services.downReasons(), UTF_8)).isEqualTo("{}");
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    services.drainer().drain("shop/jobs", "", Owner.OPERATOR);
    ServiceTags present =
        new ServiceTags(
            Map.of(
                "products",
                "shop",
                "svc",
                "shop/jobs:10.0.0.3:9,shop/db:1",
                "down",
                "shop/db:1")); // The down tag of shop/db was set manually.
    services.adopt(present);
    List<CheckTracker> due = services.checkLoop().start();
    services.checkLoop().finish(due.get(0), CheckResult.of(CRITICAL, "503"));
    services.adopt(new ServiceTags(plan(present)));
    Instant now = clock.instant().truncatedTo(ChronoUnit.SECONDS);
    assertThat(DownReasons.parse(services.downReasons()))
        .isEqualTo(
            Map.of(
                "shop/db:1", Reason.of(Reason.Code.SET_BY_HAND),
                "shop/jobs:9", Reason.since(Reason.Code.DRAINED, now, ""),
                "shop/web:8080", Reason.since(Reason.Code.STARTING, now, "503")));
  }

  @Test
  void failuresCountAsAStartForTwoMinutesDespiteRepeatedRegistrations() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(run(CheckResult.of(CRITICAL, "503"))).hasSize(1);
    clock.advance(Duration.ofSeconds(119));
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(only().failure()).isEqualTo(Reason.Code.STARTING);
    assertThat(services.planIn()).isEqualTo(Duration.ofSeconds(1).toNanos());

    clock.advance(Duration.ofSeconds(1));

    assertThat(only().failure()).isEqualTo(Reason.Code.CHECK_FAILED);
  }

  @Test
  void aFailureAfterASuccessIsNoStart() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    assertThat(run(CheckResult.of(PASSING, ""))).hasSize(1);
    while (only().status() != CRITICAL) {
      clock.advance(Duration.ofSeconds(1));
      List<CheckTracker> unused = run(CheckResult.of(CRITICAL, "503"));
    }
    assertThat(only().failure()).isEqualTo(Reason.Code.CHECK_FAILED);
  }

  @Test
  void aFailureFromBeforeTheRestartOfTheDaemonIsNoStart() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    services.adopt(
        new ServiceTags(
            Map.of("products", "shop", "svc", "shop/web:8080", "down", "shop/web:8080")));
    assertThat(run(CheckResult.of(CRITICAL, "503"))).hasSize(1);
    assertThat(only().failure()).isEqualTo(Reason.Code.CHECK_FAILED);
  }

  @Test
  void aShutdownDrainsAllServicesUntilTheNextDaemon(@TempDir Path folder) {
    LocalServices before = open(folder);
    before.registrar().register(web(80), Owner.ANYBODY);
    ServiceTags tags = new ServiceTags(Map.of("products", "shop", "svc", "shop/db:1"));
    before.adopt(tags);

    assertThat(before.drainer().apply(DrainRequest.SHUTDOWN).unsaved()).isEmpty();

    assertThat(before.plan(tags).tags().entries("down")).contains("shop/web:80", "shop/db:1");
    assertThat(before.services().get(0).unmaskedReason().code()).isEqualTo(Reason.Code.SHUTDOWN);
    LocalServices after = open(folder);
    after.drainer().endShutdown();
    assertThat(after.services()).singleElement().returns(false, ServiceState::drained);
  }

  @ParameterizedTest
  @CsvSource({"*, true", "*, false", "shop/web, true", "shop/web, false"})
  void otherDrainsSurviveAShutdown(String entry, boolean isEarlier, @TempDir Path folder) {
    LocalServices before = open(folder);
    before.registrar().register(web(80), Owner.TRUSTED);
    before.adopt(EMPTY);
    if (!isEarlier) {
      DrainRequest.Outcome unused = before.drainer().apply(DrainRequest.SHUTDOWN);
    }
    before.drainer().drain(entry, "new disk", Owner.TRUSTED);
    DrainRequest.Outcome unused = before.drainer().apply(DrainRequest.SHUTDOWN);

    LocalServices after = open(folder);
    after.drainer().endShutdown();

    assertThat(after.services().get(0).unmaskedReason())
        .returns(Reason.Code.DRAINED, Reason::code)
        .returns("new disk", Reason::detail);
  }

  @ParameterizedTest
  @CsvSource({
    "shop/web, by root, shop/web, true",
    "shop/web:80, by root: new disk, shop/web, true",
    "shop/web, by root, , true",
    "shop/web, by the systemd unit of the service, shop/web, false",
    ", by the systemd unit of the service: stopped, , false"
  })
  void anAutomaticStartEndsOnlyTheDrainOfItsUnit(
      @Nullable String drained, String reason, @Nullable String started, boolean staysDrained) {
    services.registrar().register(web(80), Owner.TRUSTED);
    services.drainer().drain(drained == null ? LocalServices.ALL : drained, reason, Owner.OPERATOR);

    DrainRequest start =
        new DrainRequest(
            started,
            /* inUse= */ true,
            "",
            /* keepsReason= */ true,
            /* mustExist= */ false,
            /* isAutomatic= */ true);

    assertThat(services.drainer().apply(start).isKept()).isEqualTo(staysDrained);
    assertThat(services.services()).singleElement().returns(staysDrained, ServiceState::drained);
  }

  @Test
  void endsTheShutdownThatAnEarlierReleaseStored(@TempDir Path folder) {
    LocalServices before = open(folder);
    before.registrar().register(web(80), Owner.TRUSTED);
    DrainRequest.Outcome unused =
        before
            .drainer()
            .apply(
                new DrainRequest(
                    null,
                    /* inUse= */ false,
                    "by the shutdown of the machine",
                    /* keepsReason= */ true,
                    /* mustExist= */ false));

    LocalServices after = open(folder);
    after.drainer().endShutdown();
    after.save();

    assertThat(open(folder).services()).singleElement().returns(false, ServiceState::drained);
  }

  @Test
  void explainsToOtherNodesWhatIsNotAnnounced() {
    services.registrar().register(web(8080, http(1)), Owner.TRUSTED);
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    assertThat(new String(services.downReasons(), UTF_8))
        .isEqualTo("{\"shop/web:8080\":\"not announced: its checks have no result yet\"}");
  }

  /** The tags change at most once in five seconds. */
  @Test
  void saysThatAServiceReturnsUntilItsTagHasChanged() {
    ServiceTags up = new ServiceTags(Map.of("products", "shop", "svc", "shop/web:8080"));
    services.drainer().drain("shop/web", "", Owner.OPERATOR);
    ServiceTags down = services.next(up);
    services.drainer().undrain("shop/web");
    assertThat(DownReasons.parse(services.downReasons()))
        .isEqualTo(Map.of("shop/web:8080", Reason.of(Reason.Code.RETURNING)));
    assertThat(services.next(down).all()).doesNotContainKey("down");
  }

  private static void finish(LocalServices resident, HealthStatus status) {
    List<CheckTracker> due = resident.checkLoop().start();
    assertThat(due).hasSize(1);
    resident.checkLoop().finish(due.get(0), CheckResult.of(status, ""));
  }

  /** Changes the drains as a command does that finds no daemon's socket. */
  private void runCommand(Path folder, Consumer<Drainer> change) {
    LocalServices command = open(folder);
    change.accept(command.drainer());
    command.save();
  }
}
