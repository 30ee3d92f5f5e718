package io.github.serfhandler.service.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the registrations of a large node survive a crash, and a downgrade after a stop. */
class RegistrationJournalTest {
  private static final int COUNT = 10;

  @TempDir Path folder;
  private LocalServices daemon;
  private Path file;
  private Path journal;

  @BeforeEach
  void startWithLargeRegistrations() {
    file = folder.resolve(".serf-handler/registrations.json");
    journal = file.resolveSibling("registrations.journal");
    daemon = open();
    for (int port = 1; port <= COUNT; port++) {
      register("web-" + port, port);
    }
    daemon.useJournal(true);
  }

  private LocalServices open() {
    LocalServices services = new LocalServices(Scheduler.SYSTEM);
    services.open(new FileStore(Clock.systemUTC(), notice -> {}), folder);
    return services;
  }

  private void register(String id, int port) {
    assertThat(tryToRegister(id, port)).isEmpty();
  }

  /** Returns why the registration is not saved. */
  private String tryToRegister(String id, int port) {
    List<String> tags = List.of("x".repeat(2000));
    LocalService service =
        new LocalService(id, "shop", "web", port, null, tags, Map.of(), List.of(), false);
    return Registries.unsaved(daemon, () -> daemon.registrar().register(service, Owner.TRUSTED));
  }

  private static List<LocalService> all(LocalServices services) {
    return services.services().stream().map(ServiceState::service).toList();
  }

  private int entriesInFile() throws IOException {
    return JsonValue.parse(Files.readString(file)).asArray().elements().size();
  }

  @Test
  void restoresAllChangesInOrderAfterACrash() throws IOException {
    String before = Files.readString(file);
    register("new", 80);
    register("web-2", 81);
    register("successor", 3);
    assertThat(daemon.registrar().deregister("web-4")).isTrue();
    daemon.save();

    assertThat(file).hasContent(before);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(journal)))
        .isEqualTo("rw-------");
    assertThat(all(open())).isEqualTo(all(daemon)).hasSize(COUNT);
  }

  @Test
  void writesNothingForARepeatedRegistration() {
    register("web-1", 1);
    assertThat(journal).doesNotExist();
  }

  @Test
  void losesOnlyTheChangeThatACrashInterrupted() throws IOException {
    register("acknowledged", 80);
    List<LocalService> acknowledged = all(daemon);
    register("torn", 81);
    String text = Files.readString(journal);
    Files.writeString(journal, text.substring(0, text.length() - 20));

    daemon = open();
    daemon.useJournal(true);
    assertThat(all(daemon)).isEqualTo(acknowledged);
    register("next", 82);
    register("last", 83);
    assertThat(all(open())).isEqualTo(all(daemon));
  }

  @Test
  void skipsOnlyACorruptChange() throws IOException {
    register("first", 80);
    register("second", 81);
    Files.writeString(journal, Files.readString(journal).replace("first", "wrong"));
    assertThat(all(open()))
        .extracting(LocalService::id)
        .contains("second")
        .doesNotContain("first", "wrong");
  }

  @Test
  void leavesACompleteFileForOlderReleasesAtAStop() throws IOException {
    register("new", 80);
    daemon.stopMonitoring();
    assertThat(entriesInFile()).isEqualTo(COUNT + 1);
    register("during-the-stop", 81);
    assertThat(entriesInFile()).isEqualTo(COUNT + 2);
    assertThat(journal).doesNotExist();
  }

  @Test
  void onlyTheDaemonMergesTheJournalOfACrashedProcess() throws IOException {
    register("new", 80);
    LocalServices next = open();
    // The command drain does this if the daemon does not respond.
    next.configure(
        List.of(
            new LocalService("db", "shop", "db", 1, null, List.of(), Map.of(), List.of(), true)));
    assertThat(Registries.unsaved(next, () -> next.drainer().drain("shop/db", "", Owner.OPERATOR)))
        .isEmpty();
    assertThat(entriesInFile()).isEqualTo(COUNT);
    next.refresh();
    assertThat(entriesInFile()).isEqualTo(COUNT + 1);
    assertThat(journal).doesNotExist();
  }

  @Test
  void ignoresTheJournalOfAFileThatAnOlderReleaseHasReplaced() throws IOException {
    register("new", 80);
    Files.writeString(file, "[]");
    assertThat(all(open())).isEmpty();
  }

  @Test
  void recoversFromADeletedFileOrJournal() throws IOException {
    register("first", 80);
    Files.delete(journal);
    register("second", 81);
    assertThat(all(open())).isEqualTo(all(daemon));
    register("third", 82);
    Files.delete(file);
    daemon.refresh();
    assertThat(all(open())).isEqualTo(all(daemon));
  }

  @Test
  void savesAFailedRegistrationLater() throws IOException {
    Path obstacle = Files.createDirectories(journal.resolve("obstacle"));
    assertThat(tryToRegister("new", 80)).contains("registrations.journal");
    Files.delete(obstacle);
    daemon.refresh();
    assertThat(all(open())).isEqualTo(all(daemon)).hasSize(COUNT + 1);
  }

  @Test
  void keepsTheJournalSmallerThanTheFile() {
    for (int port = 100; port < 100 + 3 * COUNT; port++) {
      register("web-1", port);
      assertThat(journal.toFile().length()).isLessThanOrEqualTo(file.toFile().length());
    }
    assertThat(all(open())).isEqualTo(all(daemon));
  }
}
