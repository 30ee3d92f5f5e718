package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.ManualClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Damages the files of a crashed daemon, whose journal has the last three registrations. */
class DamagedRegistryTest {
  private static final int COUNT = 10;
  private static final ServiceTags NO_TAGS = new ServiceTags(Map.of("products", "shop"));

  private final ManualClock clock = ManualClock.create();
  private final FileStore store = new FileStore(clock, notice -> {});
  @TempDir Path folder;
  private LocalServices daemon;

  @BeforeEach
  void crash() {
    daemon = open();
    daemon.onChange(() -> {}, () -> {});
    daemon.adopt(NO_TAGS);
    for (int i = 0; i < COUNT; i++) {
      daemon.useJournal(i >= COUNT - 3);
      String check = i == 0 ? "{\"CheckID\": \"ttl\", \"TTL\": \"30s\"}" : "";
      String json =
          "{\"Name\": \"web%d\", \"Port\": %d, \"Tags\": [\"%s\"], \"Checks\": [%s]}"
              .formatted(i, 8000 + i, "x".repeat(2500), check);
      daemon
          .registrar()
          .register(RegistrationBody.of(json.getBytes(UTF_8)).service("shop", null), Owner.TRUSTED);
      daemon.save();
    }
    assertThat(daemon.registrar().report("ttl", HealthStatus.CRITICAL, "error 500", Owner.TRUSTED))
        .isTrue();
    daemon.drainer().drain("shop/web1", "", Owner.OPERATOR);
    daemon.drainer().drain("shop/web2", "", Owner.OPERATOR);
    ServiceTags unused = daemon.next(NO_TAGS);
    write("checks.json", daemon.lastStatus());
  }

  private void write(String name, String text) {
    new StateFile(store, folder, name, new RecordingLog()).write(text);
  }

  private LocalServices open() {
    LocalServices services = new LocalServices(new Scheduler(clock, () -> 0));
    services.open(store, folder);
    return services;
  }

  private static List<LocalService> all(LocalServices services) {
    return services.services().stream().map(ServiceState::service).toList();
  }

  private Path file(String name) {
    return folder.resolve(StateFile.FOLDER).resolve(name);
  }

  private void edit(String name, UnaryOperator<String> change) throws IOException {
    Files.writeString(file(name), change.apply(Files.readString(file(name))));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "registrations.json",
        "registrations.journal",
        "registrations.length",
        "node-checks.json",
        "drained.json",
        "drain-reasons.json",
        "drain-owners.json",
        "announced.json",
        "checks.json",
        "ttl-checks"
      })
  @Tag("slow")
  void isIntactOrReportedAndNeverInventsAService(String name) throws Exception {
    write("drain-reasons.json", "{\"shop/web1\": \"ticket 17\"}\n");
    write("drain-owners.json", "{\"shop/web1\": \"+1000\"}\n");
    write(
        "node-checks.json",
        "[{\"ID\": \"%s\", \"Checks\": [{\"CheckID\": \"n\", \"Name\": \"n\", \"TTL\": \"9s\"}]}]\n"
            .formatted(LocalService.NODE));
    assertThat(open().nodeChecks()).hasSize(1);
    Damage.assertIntactOrReported(
        folder,
        name,
        () -> {
          LocalServices next = open();
          next.onChange(() -> {}, () -> {});
          assertThat(all(next)).isSubsetOf(all(daemon));
          return List.of(
              all(next),
              next.checks(),
              next.hasLostTags(NO_TAGS),
              SavedStates.read(store, folder),
              new DrainFile(store, folder).changed());
        });
  }

  @ParameterizedTest
  @CsvSource({
    "registrations.json, 8003, 8093, 1",
    "registrations.json, 8003, 80?3, 1",
    "registrations.json, ^., x, 0",
    "registrations.journal, ^., x, 0",
    "registrations.journal, ^.{8}, 00000000, 0",
    "registrations.journal, web8, web7, 1",
    "registrations.journal, web9, web8, 1",
    "registrations.journal, .*\\n\\z, '', 1"
  })
  @Tag("slow")
  void losesOnlyTheDamagedRegistration(String name, String from, String to, int lost)
      throws IOException {
    edit(name, text -> text.replaceFirst(from, to));
    open().refresh();
    assertThat(DamagedFiles.problems(folder)).singleElement().asString().contains(name);

    Files.move(file("damaged"), folder.resolve("inspected"));
    assertThat(all(open())).hasSize(COUNT - lost).isSubsetOf(all(daemon));
    assertThat(DamagedFiles.problems(folder)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"registrations.json, 3", "registrations.journal, 7"})
  void reportsAMissingFileAndRestoresTheOther(String name, int left) throws IOException {
    Files.delete(file(name));
    assertThat(all(open())).hasSize(left);
    assertThat(DamagedFiles.problems(folder)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"12345678 {\"put\":{", "\0\0\0", "\0\0\0}\n"})
  void isSilentAboutATornWrite(String tail) throws IOException {
    edit("registrations.journal", text -> text + tail);
    assertThat(all(open())).isEqualTo(all(daemon));
    assertThat(DamagedFiles.problems(folder)).isEmpty();
  }

  @Test
  void keepsTheJournalOfAFileThatLostItsLastByte() throws IOException {
    edit("registrations.json", text -> text.substring(0, text.length() - 1));
    assertThat(all(open())).isEqualTo(all(daemon));
  }

  @Test
  void isSilentAboutACrashBeforeTheDeletionOfAMergedJournal() throws IOException {
    byte[] journal = Files.readAllBytes(file("registrations.journal"));
    daemon.stopMonitoring();
    assertThat(daemon.registrar().deregister("web9")).isTrue();
    daemon.save();
    Files.write(file("registrations.journal"), journal);
    assertThat(all(open())).isEqualTo(all(daemon));
    assertThat(DamagedFiles.problems(folder)).isEmpty();
  }

  @Test
  void restoresTheIntactDrains() throws IOException {
    edit("drained.json", text -> text.replace("web1", "web\0"));
    assertThat(open().services()).filteredOn(ServiceState::drained).hasSize(1);
  }

  @Test
  void aRunningDaemonRepairsTheDrains() throws IOException {
    edit("drained.json", text -> "");
    daemon.refresh();
    daemon.refresh();
    assertThat(open().services()).filteredOn(ServiceState::drained).hasSize(2);
  }
}
