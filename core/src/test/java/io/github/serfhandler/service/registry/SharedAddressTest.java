package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckResult;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.check.Services;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how other nodes see several service IDs that share one name and port. */
class SharedAddressTest {
  private static final Owner ALICE = new Owner(false, "alice");
  private static final String TTL = "'Check': {'TTL': '1h'}";

  private final ManualClock clock = ManualClock.create();
  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));

  private final Registries registries = new Registries();

  @TempDir private Path folder;
  private LocalServices services;
  private ServiceRecordFixture told;

  @BeforeEach
  void start() {
    Instant start = clock.instant();
    services =
        new LocalServices(
            new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));
    registries.open(services, new FileStore(clock, notice -> {}), folder);
    services.onChange(() -> {}, () -> {});
    told = new ServiceRecordFixture(services, folder);
    services.adopt(tags);
  }

  @AfterEach
  void stop() {
    told.close();
  }

  private static String definition(String id, String fields) {
    return "{'ID': '%s', 'Name': 'pg', 'Port': 5432, %s}".formatted(id, fields).replace('\'', '"');
  }

  private static LocalService service(String id, String fields) {
    return RegistrationBody.of(definition(id, fields).getBytes(UTF_8)).service("", null);
  }

  private static LocalService role(String role) {
    return service(role, "'Tags': ['%s'], %s".formatted(role, TTL));
  }

  private static String probe(String path) {
    return "'Check': {'HTTP': 'http://127.0.0.1:1/%s', 'Interval': '1s'}".formatted(path);
  }

  private void define(String... roles) {
    StringBuilder file = new StringBuilder();
    for (String role : roles) {
      file.append(file.isEmpty() ? "" : ",")
          .append(definition(role, "'Tags': ['%s'], %s".formatted(role, TTL)));
    }
    ServiceDefinitions found =
        new ServiceDefinitions(List.of(), Map.of("pg.json", "{\"services\": [" + file + "]}"));
    assertThat(found.problems()).isEmpty();
    services.configure(found.services());
  }

  private void registerRoles(HealthStatus primary, HealthStatus replica) {
    services.registrar().register(role("primary"), Owner.TRUSTED);
    services.registrar().register(role("replica"), Owner.TRUSTED);
    report("primary", primary);
    report("replica", replica);
  }

  private void report(String id, HealthStatus status) {
    clock.advance(Duration.ofSeconds(1));
    assertThat(services.registrar().report("service:" + id, status, "", Owner.TRUSTED)).isTrue();
    tags = services.next(tags);
  }

  /**
   * Returns the only instance in the service record, after checking that the Serf tags agree with
   * it.
   */
  private ServiceRegistration instance() {
    tags = services.next(tags);
    assertThat(told.all()).hasSize(1);
    assertThat(tags.entries("svc")).containsExactly("shop/pg:5432");
    assertThat(tags.inRotation().isEmpty()).isEqualTo(told.all().get(0).down());
    return told.all().get(0);
  }

  private List<String> idsInRotation() {
    ServiceRegistration instance = instance();
    return instance.metadata().listing().entries().stream()
        .filter(entry -> !instance.down() && !SharedInstance.isExcluded(instance, entry))
        .map(Listing.Entry::id)
        .toList();
  }

  private List<String> ids() {
    return services.services().stream().map(state -> state.service().id()).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"api", "files", "both"})
  void theInstanceHasTheTagsOfItsCurrentRole(String source) {
    switch (source) {
      case "files" -> define("primary", "replica");
      case "both" -> define("primary");
      default -> services.registrar().register(role("primary"), Owner.TRUSTED);
    }
    if (!source.equals("files")) {
      services.registrar().register(role("replica"), Owner.TRUSTED);
    }
    for (List<String> roles :
        List.of(List.of("primary", "replica"), List.of("replica", "primary"))) {
      report(roles.get(0), PASSING);
      report(roles.get(1), CRITICAL);
      assertThat(idsInRotation()).containsExactly(roles.get(0));
      assertThat(instance().metadata().labels().tags()).containsExactly(roles.get(0));
      assertThat(SharedInstance.tags(instance())).containsExactly(roles.get(0));
    }
  }

  @ParameterizedTest
  @CsvSource({"primary, replica", "replica, primary"})
  void anInstanceThatFailsOpenHasOnlyTheRoleThatFailedLast(String last, String other) {
    registerRoles(PASSING, PASSING);
    report(other, CRITICAL);
    report(last, CRITICAL);
    assertThat(instance().down()).isTrue();
    assertThat(instance().metadata().labels().tags()).containsExactly(last);
    assertThat(SharedInstance.tags(instance())).containsExactly(last);
  }

  /** Nomad registers a job with several service stanzas in this way. */
  @Test
  void idsWithTheSameProbeFailOpenTogether() {
    services
        .registrar()
        .register(service("a", "'Tags': ['all', 'a'], " + probe("health")), Owner.TRUSTED);
    services
        .registrar()
        .register(service("b", "'Tags': ['all', 'b'], " + probe("health")), Owner.TRUSTED);
    for (int i = 0; i < 2; i++) {
      services
          .checkLoop()
          .start()
          .forEach(check -> services.checkLoop().finish(check, CheckResult.of(CRITICAL, "")));
      clock.advance(Duration.ofMillis(500));
    }
    assertThat(SharedInstance.tags(instance())).containsExactly("all", "a", "b");
  }

  @Test
  void aNewIdDoesNotInheritTheHealthOfItsAddress() {
    services.registrar().register(role("replica"), Owner.TRUSTED);
    report("replica", PASSING);
    services.adopt(tags);
    services
        .registrar()
        .register(service("primary", "'Tags': ['primary'], " + probe("primary")), Owner.TRUSTED);
    assertThat(idsInRotation()).containsExactly("replica");
    assertThat(SharedInstance.tags(instance())).containsExactly("replica");

    stop();
    start();
    assertThat(idsInRotation()).doesNotContain("primary");
  }

  @Test
  void theAddressStaysInRotationUntilItsIdsHaveResultsAfterARestart() {
    services.registrar().register(service("a", probe("a")), Owner.TRUSTED);
    services.registrar().register(service("b", probe("b")), Owner.TRUSTED);
    clock.advance(Duration.ofMillis(500));
    services
        .checkLoop()
        .start()
        .forEach(check -> services.checkLoop().finish(check, CheckResult.of(PASSING, "")));
    assertThat(idsInRotation()).containsExactly("a", "b");
    stop();
    start();
    assertThat(instance().down()).isFalse();
  }

  @Test
  void aFlappingIdIsHeldBackAlone() {
    define("primary", "replica");
    report("replica", PASSING);
    for (HealthStatus status : List.of(PASSING, CRITICAL, PASSING, CRITICAL, PASSING)) {
      report("primary", status);
    }
    assertThat(idsInRotation()).containsExactly("replica");
    clock.advance(Duration.ofSeconds(10));
    assertThat(idsInRotation()).containsExactly("primary", "replica");
  }

  @Test
  void aCheckThatIsAddedToAHealthyIdKeepsItInRotation() {
    registerRoles(PASSING, CRITICAL);
    CheckSpec added = Services.ttl("added", Duration.ofHours(1), Duration.ZERO);
    services.registrar().addCheck("primary", added, Owner.TRUSTED);
    assertThat(idsInRotation()).containsExactly("primary");
  }

  @Test
  void aPassingUdpCheckDoesNotHideAFailedTcpListener() {
    services.registrar().register(role("tcp"), Owner.TRUSTED);
    services.registrar().register(role("udp"), Owner.TRUSTED);
    report("udp", PASSING);
    report("tcp", CRITICAL);
    assertThat(instance().down()).isTrue();
  }

  @Test
  void maintenanceAppliesToOneIdAndSurvivesARestart() {
    registerRoles(PASSING, PASSING);
    services.drainer().setMaintenance("primary", true, "vacuum", Owner.TRUSTED);
    assertThat(idsInRotation()).containsExactly("replica");
    services.drainer().setMaintenance("replica", true, "", Owner.TRUSTED);
    assertThat(instance().isInMaintenance()).isTrue();

    stop();
    start();
    services.drainer().setMaintenance("replica", false, "", Owner.TRUSTED);
    report("replica", PASSING);
    assertThat(idsInRotation()).containsExactly("replica");
    assertThat(services.drainer().maintenance(role("primary")).map(Listing.Check::notes))
        .contains("vacuum");
    services.drainer().undrain("pg");
    assertThat(services.services()).noneMatch(ServiceState::drained);
  }

  @Test
  void theMaintenanceOfAnIdSurvivesItsRestartAndEndsWithItsDeregistration() {
    registerRoles(PASSING, PASSING);
    services.drainer().setMaintenance("primary", true, "", Owner.TRUSTED);
    LocalService restarted = service("next", "'Tags': ['primary'], " + TTL);
    services.registrar().register(restarted, Owner.TRUSTED);
    assertThat(services.service("next").orElseThrow().drained()).isTrue();
    assertThat(services.registrar().deregister("next")).isTrue();
    services.registrar().register(restarted, Owner.TRUSTED);
    assertThat(services.services()).noneMatch(ServiceState::drained);
  }

  @Test
  void theDrainOfAnAddressLastsUntilItsLastIdIsDeregistered() {
    registerRoles(PASSING, PASSING);
    services.drainer().drain("pg:5432", "", Owner.OPERATOR);
    assertThat(services.registrar().deregister("primary")).isTrue();
    assertThat(instance().down()).isTrue();
    assertThat(services.registrar().deregister("replica")).isTrue();
    registerRoles(PASSING, PASSING);
    assertThat(idsInRotation()).hasSize(2);
  }

  @ParameterizedTest
  @CsvSource({
    "a, health, second", // An application that chooses a new ID at each start.
    "b, health, first second",
    "a, other, first second"
  })
  void aNewIdReplacesOnlyARegistrationWithTheSameTagsAndChecks(
      String tag, String path, String ids) {
    services
        .registrar()
        .register(service("first", "'Tags': ['a'], " + probe("health")), Owner.TRUSTED);
    services
        .registrar()
        .register(service("second", "'Tags': ['" + tag + "'], " + probe(path)), Owner.TRUSTED);
    assertThat(ids()).containsExactly(ids.split(" ", -1));
  }

  @Test
  void anIdThatChangesItsTagsRemovesNoOtherId() {
    registerRoles(PASSING, PASSING);
    services.registrar().register(service("replica", "'Tags': ['primary'], " + TTL), Owner.TRUSTED);
    assertThat(ids()).containsExactly("primary", "replica");
  }

  @Test
  void anotherUserCannotAddAnIdToAnAddress() {
    services.registrar().register(role("primary"), ALICE);
    services.registrar().register(role("replica"), ALICE);
    for (Owner other : List.of(Owner.ANYBODY, new Owner(false, "bob"))) {
      assertThatThrownBy(() -> services.registrar().register(role("other"), other))
          .isInstanceOf(NotAllowedException.class);
      assertThatThrownBy(() -> services.drainer().setMaintenance("primary", true, "", other))
          .isInstanceOf(NotAllowedException.class);
    }
    services.registrar().register(role("root"), Owner.TRUSTED);
    assertThat(ids()).containsExactly("root");
  }

  @Test
  void aLocalUserCannotKeepAFailedDefinitionInRotation() {
    define("primary");
    services.registrar().register(role("replica"), ALICE);
    report("replica", PASSING);
    report("primary", CRITICAL);
    assertThat(instance().down()).isTrue();
    assertThat(SharedInstance.tags(instance())).containsExactly("primary");
  }
}
