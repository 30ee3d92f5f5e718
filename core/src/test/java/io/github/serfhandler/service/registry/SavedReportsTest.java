package io.github.serfhandler.service.registry;

import static io.github.serfhandler.service.check.HealthStatus.CRITICAL;
import static io.github.serfhandler.service.check.HealthStatus.PASSING;
import static io.github.serfhandler.service.check.HealthStatus.PENDING;
import static io.github.serfhandler.service.check.HealthStatus.WARNING;
import static io.github.serfhandler.service.check.Services.service;
import static io.github.serfhandler.service.check.Services.ttl;
import static io.github.serfhandler.service.check.Services.web;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests which state survives if the process is killed right after it has acknowledged a request.
 */
class SavedReportsTest {
  private static final Duration TTL = Duration.ofSeconds(30);
  private static final CheckSpec CHECK = ttl("a", TTL, Duration.ZERO);
  private static final ServiceTags EMPTY = new ServiceTags(Map.of("products", "shop"));

  private final ManualClock clock = ManualClock.create();
  private final FileStore store = new FileStore(clock, notice -> {});
  private List<LocalService> configured = List.of();
  private ServiceTags tags = EMPTY;

  private final Registries registries = new Registries();

  @TempDir private Path folder;
  private LocalServices services;

  @BeforeEach
  void restart() {
    Instant start = clock.instant();
    services =
        new LocalServices(
            new Scheduler(clock, () -> Duration.between(start, clock.instant()).toNanos()));
    registries.open(services, store, folder);
    services.configure(configured);
    services.onChange(() -> {}, () -> {});
    services.adopt(tags);
  }

  private void report(HealthStatus status, String output) {
    assertThat(services.registrar().report("a", status, output, Owner.TRUSTED)).isTrue();
    services.save();
  }

  private void announce() {
    tags = services.next(tags);
  }

  private HealthStatus status() {
    return services.checks().get(0).status();
  }

  private List<Path> files() throws IOException {
    try (Stream<Path> files = Files.list(folder.resolve(".serf-handler/ttl-checks"))) {
      return files.toList();
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"PASSING", "WARNING", "CRITICAL"})
  void theStatusInARegistrationSurvives(HealthStatus status) {
    String body = "{\"Name\":\"../web\",\"Check\":{\"TTL\":\"30s\",\"Status\":\"%s\"}}";
    byte[] bytes = body.formatted(status.word()).getBytes(UTF_8);
    services.registrar().register(RegistrationBody.of(bytes).service("", null), Owner.TRUSTED);
    restart();
    assertThat(status()).isEqualTo(status);
  }

  @ParameterizedTest
  @CsvSource({"CRITICAL, PASSING", "PASSING, CRITICAL", "PASSING, WARNING", "PASSING, PASSING"})
  void theLastReportTakesPrecedenceOverOlderTags(HealthStatus announced, HealthStatus last) {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(announced, "first");
    announce();
    clock.advance(Duration.ofSeconds(5));
    report(last, "last");
    List<CheckState> before = services.checks();
    for (int i = 0; i < 2; i++) {
      restart();
      assertThat(services.checks()).isEqualTo(before);
    }
    assertThat(services.next(tags).inRotation().isEmpty()).isEqualTo(last == CRITICAL);
  }

  @Test
  void reportsForTheSettingsAndForTheNodeSurvive() {
    configured = List.of(service("web", "shop", 80, true, CHECK));
    restart();
    services.registrar().addCheck("", ttl("disk", TTL, Duration.ZERO), Owner.TRUSTED);
    report(PASSING, "");
    assertThat(services.registrar().report("disk", WARNING, "", Owner.TRUSTED)).isTrue();
    restart();
    assertThat(services.checks()).extracting(CheckState::status).containsExactly(WARNING, PASSING);
  }

  private static LocalService startingAs(HealthStatus status) {
    String body =
        "{\"Name\":\"web\",\"Check\":{\"CheckID\":\"a\",\"TTL\":\"30s\",\"Status\":\"%s\"}}";
    return RegistrationBody.of(body.formatted(status.word()).getBytes(UTF_8)).service("", null);
  }

  /** Restarts as after a kill between saving a registration and saving its state. */
  private void restartWithoutState() throws IOException {
    services.save();
    Files.delete(files().get(0));
    restart();
  }

  @ParameterizedTest
  @EnumSource(names = {"PASSING", "WARNING", "CRITICAL"})
  void aNodeCheckWithoutSavedStateHasItsInitialStatus(HealthStatus initial) throws IOException {
    services.registrar().register(web(80), Owner.TRUSTED);
    services.registrar().addCheck("", startingAs(initial).checks().get(0), Owner.TRUSTED);
    restartWithoutState();
    assertThat(status()).isEqualTo(initial);
    assertThat(services.next(tags).inRotation().isEmpty()).isEqualTo(initial == CRITICAL);
  }

  @Test
  void theInitialStatusNeverReplacesAReport() {
    CheckSpec check = startingAs(PASSING).checks().get(0);
    services.registrar().addCheck("", check, Owner.TRUSTED);
    report(CRITICAL, "");
    restart();
    services.registrar().addCheck("", check, Owner.TRUSTED);
    assertThat(status()).isEqualTo(CRITICAL);
  }

  @Test
  void aServiceWithoutSavedStateGetsItsInitialStatusOnlyWhenItRegistersAgain() throws IOException {
    services.registrar().register(startingAs(PASSING), Owner.TRUSTED);
    restartWithoutState();
    services.registrar().addCheck("web", ttl("other", TTL, Duration.ZERO), Owner.TRUSTED);
    assertThat(services.registrar().removeCheck("other", Owner.TRUSTED)).isTrue();
    assertThat(status()).isEqualTo(PENDING);
    services.registrar().register(startingAs(PASSING), Owner.TRUSTED);
    assertThat(status()).isEqualTo(PASSING);
  }

  @Test
  void aCheckWithoutAReportKeepsItsMeaning() {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    services.registrar().register(web(81), Owner.TRUSTED);
    services.registrar().addCheck("web-81", ttl("added", TTL, Duration.ZERO), Owner.TRUSTED);
    configured = List.of(service("web", "shop", 82, true, ttl("other", TTL, Duration.ZERO)));
    services.configure(configured);
    restart();
    assertThat(services.services().get(0).reason()).isEqualTo("no report yet");
    assertThat(services.next(tags).inRotation()).containsExactly("shop/web:81");
  }

  @Test
  void theStartAndTheEndOfMaintenanceSurvive() {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    announce();
    services.drainer().setMaintenance("web-80", true, "", Owner.TRUSTED);
    restart();
    announce();
    assertThat(tags.inRotation()).isEmpty();
    services.drainer().setMaintenance("web-80", false, "", Owner.TRUSTED);
    restart();
    assertThat(services.next(tags).inRotation()).hasSize(1);
  }

  @Test
  void aDeregistrationSurvivesAndLeavesNoState() throws IOException {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    announce();
    assertThat(services.registrar().deregister("web-80")).isTrue();
    services.save();
    assertThat(files()).isEmpty();
    restart();
    assertThat(services.next(tags).entries("svc")).isEmpty();
  }

  @Test
  void aNodeIsNotIdleWhileItsRecordMayNameADeregisteredService() {
    try (ServiceRecordFixture told = new ServiceRecordFixture(services, folder)) {
      services.registrar().register(web(80), Owner.TRUSTED);
      assertThat(services.plan(tags).own().services()).hasSize(1);
      assertThat(services.registrar().deregister("web-80")).isTrue();
      assertThat(services.isIdle()).as(told.all().toString()).isFalse();
    }
  }

  @Test
  void anExpiredTtlDoesNotPassAgain() {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    announce();
    clock.advance(TTL);
    assertThat(services.checkLoop().start()).isEmpty();
    restart();
    assertThat(status()).isEqualTo(CRITICAL);
  }

  @ParameterizedTest
  @CsvSource({"29, PASSING", "32, PENDING"})
  void aSuccessAppliesForOneTtlAfterTheLastHeartbeat(int seconds, HealthStatus expected) {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    for (int i = 0; i < 10; i++) {
      clock.advance(Duration.ofSeconds(20));
      report(PASSING, "");
    }
    clock.advance(Duration.ofSeconds(seconds));
    restart();
    assertThat(status()).isEqualTo(expected);
  }

  @Test
  void aHeartbeatRewritesOnlyAMissingFile() throws IOException {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    Path file = files().get(0);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    Object inode = Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    clock.advance(Duration.ofSeconds(10));
    report(PASSING, "");
    assertThat(Files.readAttributes(file, BasicFileAttributes.class).fileKey()).isEqualTo(inode);
    Files.delete(file);
    clock.advance(Duration.ofSeconds(10));
    report(PASSING, "");
    assertThat(file).exists();
  }

  @ParameterizedTest
  @CsvSource({"'\"boot\":\"', '\"boot\":\"other'", "passing, unknown", "checks, ''"})
  void ignoresAFileOfAnEarlierBootOrWithDamage(String text, String replacement) throws IOException {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    Path file = files().get(0);
    Files.writeString(file, Files.readString(file).replace(text, replacement));
    restart();
    assertThat(status()).isEqualTo(PENDING);
  }

  @Test
  void aReportThatCannotBeSavedAppliesButIsNotAcknowledged() throws IOException {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(PASSING, "");
    Path file = files().get(0);
    Files.delete(file);
    Path obstacle = Files.createDirectories(file.resolve("obstacle"));
    for (int i = 0; i < 2; i++) {
      assertThat(
              Registries.unsaved(
                  services, () -> services.registrar().report("a", CRITICAL, "", Owner.TRUSTED)))
          .contains(file.toString());
    }
    assertThat(status()).isEqualTo(CRITICAL);
    assertThat(services.warnings().unsavedReports()).contains(file.toString());
    Files.delete(obstacle);
    Files.delete(file);
    services.refresh();
    assertThat(services.warnings().unsavedReports()).isEmpty();
    restart();
    assertThat(status()).isEqualTo(CRITICAL);
  }

  @Test
  void theStatesMoveWithTheConfigurationDirectory(@TempDir Path other) {
    services.registrar().register(web(80, CHECK), Owner.TRUSTED);
    report(WARNING, "");
    services.open(store, other);
    folder = other;
    restart();
    assertThat(status()).isEqualTo(WARNING);
  }
}
