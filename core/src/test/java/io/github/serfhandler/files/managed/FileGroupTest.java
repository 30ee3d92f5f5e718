package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests when files are checked, replaced and reloaded, with a manual clock. */
class FileGroupTest {
  private static final Duration TICK = Duration.ofMillis(100);

  @TempDir Path folder;
  private Path path;

  @BeforeEach
  void name() {
    path = folder.resolve("a.cfg");
  }

  private FileSpec checked(Path at) {
    return TextRenderer.file(at)
        .check(TextRenderer.program("judge", "{}"))
        .reload(TextRenderer.program("/sbin/control", "secret", "reload"))
        .build();
  }

  private List<Path> own() throws IOException {
    Path own = folder.resolve(".serf-handler");
    if (!Files.exists(own)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(own)) {
      return files.filter(file -> !file.endsWith("written")).toList();
    }
  }

  @Test
  void checksReplacesAndReloadsTheFirstChangeAtOnce() throws IOException {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("one");
    assertThat(fixture.ran()).containsExactly("check one", "reload");
    assertThat(path).hasContent("one");
    assertThat(own()).isEmpty();
    assertThat(fixture.log.visibleLines())
        .containsExactly("INFO updated a.cfg", "INFO reloaded a.cfg: /sbin/control (0.0 s)");
    assertThat(fixture.group.status().counters())
        .isEqualTo(new GroupStatus.Counters(1, 0, 1, 0, 0));
  }

  private FileGroupFixture changeDuringTheFirstWrite(Duration writeTime) {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.logged =
        () -> {
          fixture.logged = () -> {};
          fixture.now += writeTime.toNanos();
          fixture.group.offer(TextRenderer.snapshot("two"));
        };
    fixture.offer("one");
    return fixture;
  }

  @Test
  void reloadsOnlyTheLatestFileAfterAStall() {
    assertThat(changeDuringTheFirstWrite(Duration.ofSeconds(12)).ran())
        .containsExactly("check one", "check two", "reload");
  }

  @Test
  void doesNotDelayTheReloadForAChangeDuringAFastWrite() {
    assertThat(changeDuringTheFirstWrite(TICK).ran()).containsExactly("check one", "reload");
  }

  /** The marker file has the name that commit 67d2ff01 used for this command. */
  @Test
  void runsAReloadThatTheFirstFormatLeftPending() throws IOException {
    Path own = Files.createDirectory(folder.resolve(".serf-handler"));
    Files.writeString(own.resolve("reload-files-e1c0dd1cd1995486"), "cb8a4de2293dee7");
    Files.writeString(path, "one");
    FileSpec spec =
        TextRenderer.file(path)
            .reload(Program.of(List.of("systemctl", "reload", "haproxy"), Duration.ofSeconds(30)))
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.offer("one");
    assertThat(fixture.ran()).containsExactly("haproxy");
    assertThat(own()).isEmpty();
  }

  @Test
  void waitsForASlowReload() {
    FileSpec spec =
        TextRenderer.file(path)
            .reload(Program.of(List.of("/sbin/control", "reload"), Duration.ofMillis(1)))
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.offer("one");
    assertThat(fixture.ran()).containsExactly("reload");
    assertThat(fixture.grace).isEqualTo(GroupCommand.GRACE);
  }

  @Test
  void replacesTheFileWhileItsReloadHangsAndReloadsAgain() throws IOException {
    FileSpec spec = TextRenderer.file(path).reload(TextRenderer.program("reload")).build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    List<String> shown = new ArrayList<>();
    fixture.outcome =
        what -> {
          if (shown.isEmpty()) {
            fixture.group.offer(TextRenderer.snapshot("new"));
            fixture.runMeanwhile();
            // The group waits for further changes before it writes.
            fixture.now += Duration.ofSeconds(1).toNanos();
            fixture.runMeanwhile();
          }
          shown.add(FileGroupFixture.read(path));
          return FileGroupFixture.exited(0);
        };
    fixture.offer("old");
    assertThat(shown).containsExactly("new");
    assertThat(folder.resolve(".serf-handler")).isDirectoryContaining("glob:**/reload-files-*");
    fixture.pass(Duration.ofSeconds(1));
    assertThat(shown).containsExactly("new", "new");
    assertThat(folder.resolve(".serf-handler")).isDirectoryNotContaining("glob:**/reload-files-*");
  }

  /** A command may read files that have no reload command of their own. */
  @Test
  void runsNoCommandBeforeThePlainFilesAreWritten() {
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder, TextRenderer.file(path).reload(TextRenderer.program("reload")).build());
    fixture.groups.hold();
    fixture.offer("0");
    assertThat(path).hasContent("0");
    assertThat(fixture.ran()).isEmpty();
    fixture.groups.release();
    fixture.step();
    assertThat(fixture.ran()).containsExactly("reload");
  }

  @Test
  void reloadsAtOnceAndOnceMoreForManyChanges() {
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder, TextRenderer.file(path).reload(TextRenderer.program("reload")).build());
    fixture.offer("0");
    fixture.pass(Duration.ofSeconds(1));
    fixture.ran();
    for (int i = 1; i <= 50; i++) {
      fixture.offer("" + i);
      assertThat(fixture.ran()).hasSize(i == 1 ? 1 : 0);
      fixture.pass(Duration.ofMillis(100));
    }
    fixture.pass(Duration.ofMillis(500));
    assertThat(path).hasContent("50");
    assertThat(fixture.ran()).hasSize(1);
  }

  @Test
  void debouncesChangesUpToAMaximumDelay() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("0");
    fixture.ran();
    fixture.offer("1");
    assertThat(fixture.group.status().files().get(0).state()).isEqualTo(GroupStatus.State.WAITING);
    fixture.pass(Duration.ofMillis(499));
    assertThat(fixture.ran()).isEmpty();
    fixture.pass(Duration.ofMillis(1));
    assertThat(fixture.ran()).containsExactly("check 1", "reload");
    for (int i = 0; i < 110; i++) {
      fixture.offer("many" + i);
      fixture.pass(TICK);
    }
    assertThat(fixture.ran()).containsExactly("check many99", "reload");
    fixture.pass(Duration.ofSeconds(1));
    assertThat(fixture.ran()).containsExactly("check many109", "reload");
  }

  @Test
  void ignoresAChangeThatIsReverted() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("0");
    fixture.ran();
    fixture.offer("1");
    fixture.pass(TICK);
    fixture.offer("0");
    fixture.pass(Duration.ofMinutes(5));
    assertThat(fixture.ran()).isEmpty();
    assertThat(fixture.group.status().files().get(0).state()).isEqualTo(GroupStatus.State.CURRENT);
    assertThat(fixture.step()).isEqualTo(WorkerThread.NEVER);
  }

  @Test
  void doesNotReloadForAChangeThatTheFileDoesNotShow() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("0");
    fixture.ran();
    Snapshot other = new Snapshot("0", Catalog.EMPTY, View.EMPTY, Map.of("far", 1.0));
    fixture.group.offer(other);
    fixture.pass(Duration.ofMinutes(5));
    assertThat(fixture.ran()).isEmpty();
    assertThat(fixture.group.status().files().get(0).state()).isEqualTo(GroupStatus.State.CURRENT);
  }

  @Test
  void reloadsOnceForSeveralFiles() {
    Path other = folder.resolve("b.cfg");
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path), checked(other));
    fixture.offer("0");
    assertThat(fixture.ran()).containsExactly("check 0", "check 0", "reload");
    assertThat(fixture.log.visibleLines())
        .contains("INFO reloaded a.cfg, b.cfg: /sbin/control (0.0 s)");
  }

  @Test
  void keepsTheOldFileAndLogsTheReasonOnce() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("0");
    fixture.ran();
    fixture.outcome = what -> FileGroupFixture.exited(what.startsWith("check") ? 1 : 0);
    fixture.offer("bad");
    fixture.pass(Duration.ofMillis(500));
    assertThat(path).hasContent("0");
    fixture.pass(Duration.ofMinutes(10));
    assertThat(path).hasContent("0");
    assertThat(fixture.ran().size()).isBetween(14, 17); // After 1, 2, 4 .. 32 s, then every minute.
    assertThat(fixture.log.visibleLines())
        .containsOnlyOnce(
            "ERROR the check command rejected "
                + path
                + ", the old file is kept: judge exited with status 1: said so (retrying)");
    GroupStatus.FileStatus status = fixture.group.status().files().get(0);
    assertThat(status.state()).isEqualTo(GroupStatus.State.REJECTED);
    assertThat(status.reason()).endsWith("judge exited with status 1: said so");
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofMinutes(1));
    assertThat(path).hasContent("bad");
    assertThat(fixture.log.visibleLines()).contains("INFO " + path + " is up to date again");
    assertThat(fixture.ran()).containsExactly("check bad", "reload");
  }

  @Test
  void retriesARejectedFileWithTheNextChange() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.outcome = what -> FileGroupFixture.exited(what.equals("check bad") ? 1 : 0);
    fixture.offer("bad");
    assertThat(path).doesNotExist();
    fixture.pass(Duration.ofSeconds(100));
    fixture.ran();
    fixture.offer("good");
    fixture.pass(Duration.ofMillis(500));
    assertThat(fixture.ran()).containsExactly("check good", "reload");
  }

  @Test
  void retriesAReloadAndRunsItAtOnceForANewerFile() throws IOException {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.outcome = what -> FileGroupFixture.exited(what.equals("reload") ? 3 : 0);
    fixture.offer("0");
    assertThat(own()).hasSize(1);
    fixture.pass(Duration.ofMinutes(10));
    assertThat(fixture.ran().size()).isBetween(15, 18);
    assertThat(fixture.group.status().reloadPending()).isTrue();
    assertThat(fixture.log.visibleLines())
        .containsOnlyOnce(
            "WARNING the reload command for a.cfg failed: /sbin/control exited with status 3: said so (retrying)");
    fixture.offer("1");
    fixture.pass(Duration.ofMillis(500));
    assertThat(fixture.ran()).containsExactly("check 1", "reload");
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.ran()).containsExactly("reload");
    assertThat(own()).isEmpty();
    assertThat(String.join("\n", fixture.log.visibleLines())).doesNotContain("secret");
  }

  @Test
  void restoresAnEditedOrDeletedFileAtTheNextPass() throws IOException {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("0");
    fixture.ran();
    fixture.offer("0");
    assertThat(fixture.ran()).isEmpty();
    Files.writeString(path, "edited");
    fixture.offer("0");
    assertThat(path).hasContent("0");
    assertThat(fixture.ran()).containsExactly("check 0", "reload");
    Files.delete(path);
    fixture.offer("0");
    assertThat(path).hasContent("0");
  }

  @Test
  void runsAPendingReloadOfAnEarlierProcess() throws IOException {
    FileGroupFixture first = new FileGroupFixture(folder, checked(path));
    first.outcome = what -> FileGroupFixture.exited(what.equals("reload") ? 1 : 0);
    first.offer("0");
    FileGroupFixture second = new FileGroupFixture(folder, checked(path));
    second.step();
    assertThat(second.ran()).containsExactly("reload");
    assertThat(own()).isEmpty();
    second.offer("0");
    second.pass(Duration.ofMinutes(1));
    assertThat(second.ran()).isEmpty();
  }

  @Test
  void runsAPendingReloadAfterTheGroupGotAnotherFile() throws IOException {
    Path other = folder.resolve("b.cfg");
    FileGroupFixture first = new FileGroupFixture(folder, checked(other));
    first.outcome = what -> FileGroupFixture.exited(what.equals("reload") ? 1 : 0);
    first.offer("0");
    FileGroupFixture second = new FileGroupFixture(folder, checked(path), checked(other));
    second.step();
    assertThat(second.ran()).containsExactly("reload");
    assertThat(own()).isEmpty();
  }

  @Test
  void isIdleDuringAReloadThatFailedBefore() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    List<Boolean> idle = new ArrayList<>();
    fixture.outcome =
        what -> {
          idle.add(fixture.group.isIdle());
          return FileGroupFixture.exited(what.equals("reload") ? 1 : 0);
        };
    fixture.offer("0");
    assertThat(fixture.group.isIdle()).isTrue();
    fixture.pass(Duration.ofSeconds(1));
    assertThat(fixture.ran()).containsExactly("check 0", "reload", "reload");
    assertThat(idle).containsExactly(true, false, true);
  }

  /** New settings may fix the hanging reload, so it must not block them. */
  @Test
  void isIdleDuringAReloadThatExceedsItsTimeout() {
    FileSpec spec = TextRenderer.file(path).reload(TextRenderer.program("reload")).build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    List<Boolean> idle = new ArrayList<>();
    fixture.outcome =
        what -> {
          idle.add(fixture.group.isIdle());
          fixture.now += spec.reload().orElseThrow().timeout().toNanos();
          idle.add(fixture.group.isIdle());
          return FileGroupFixture.exited(0);
        };
    fixture.offer("0");
    assertThat(idle).containsExactly(false, true);
  }

  /** A rolling update would attribute a failure with a new reason to its own change. */
  @Test
  void aReloadThatSucceedsAgainNeverFailsForAnotherReason() {
    FileSpec spec =
        FileSpec.of(path, new TextRenderer(Set.of("shop/db")))
            .reload(TextRenderer.program("control", "reload"))
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.outcome = what -> FileGroupFixture.exited(1);
    fixture.offer("0");
    Progress failure = fixture.group.progress(List.of("shop/db"));
    assertThat(failure.hasFailed()).isTrue();
    List<Progress> seen = new ArrayList<>();
    fixture.logged = () -> seen.add(fixture.group.progress(List.of("shop/db")));
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofSeconds(5));
    assertThat(seen).isNotEmpty().allMatch(one -> !one.hasFailed() || one.equals(failure));
    assertThat(fixture.group.progress(List.of("shop/db"))).isEqualTo(Progress.DONE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void doesNotLogWhatACheckPrintsAboutSecretsOrIfThatIsOff(boolean isSecret) {
    TextRenderer renderer = new TextRenderer();
    renderer.secret = isSecret;
    FileSpec spec =
        FileSpec.of(path, renderer)
            .check(TextRenderer.program("judge", "{}"))
            .logsOutput(isSecret)
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, spec);
    fixture.outcome = what -> FileGroupFixture.exited(1);
    fixture.offer("0");
    assertThat(fixture.log.visibleLines())
        .singleElement()
        .asString()
        .contains("judge exited with status 1: its output is not logged")
        .doesNotContain("said so");
    assertThat(fixture.group.progress().reason()).endsWith(" judge exited with status 1");
  }

  @Test
  void continuesAfterAFileThatCannotBeRendered() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.offer("impossible");
    assertThat(fixture.log.visibleLines())
        .containsExactly("ERROR cannot render text: impossible; say something else (retrying)");
    fixture.offer("fault");
    fixture.pass(Duration.ofMillis(500));
    assertThat(fixture.group.status().files().get(0).reason()).contains("a renderer's fault");
    fixture.offer("good");
    fixture.pass(Duration.ofMillis(500));
    assertThat(path).hasContent("good");
  }

  @Test
  void repeatsWhatAnErrorEnded() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.outcome =
        what -> {
          throw new InternalError("no thread");
        };
    fixture.offer("0");
    assertThat(fixture.ran()).containsExactly("check 0");
    fixture.outcome =
        what -> {
          if (what.equals("reload")) {
            throw new InternalError("no thread");
          }
          return FileGroupFixture.exited(0);
        };
    assertThatThrownBy(() -> fixture.pass(Duration.ofMinutes(1))).isInstanceOf(InternalError.class);
    assertThat(fixture.ran()).containsExactly("check 0", "reload");
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.ran()).containsExactly("reload");
  }

  /**
   * Such a reload may restart a service whose shutdown waits until it is out of rotation on all
   * nodes.
   */
  @Test
  void aReloadOfPublishedConfigurationUsesNoService() {
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder,
            FileSpec.of(path, new TextRenderer(Set.of("shop/db")))
                .reload(TextRenderer.program("control", "restart"))
                .build());
    List<String> pending = new ArrayList<>();
    fixture.outcome =
        what -> {
          fixture.group.offer(TextRenderer.snapshot("without the service"));
          pending.add(fixture.group.progress().reason());
          return FileGroupFixture.exited(0);
        };
    fixture.offer("0");
    assertThat(pending).containsExactly("");
  }

  /** Otherwise the service's unit would wait for the reload, which in turn waits for the unit. */
  @Test
  void aReloadThatRestartsAServiceOfItsFileIsNotWaitedFor() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    List<String> pending = new ArrayList<>();
    fixture.outcome =
        what -> {
          if (what.equals("reload")) {
            fixture.group.offer(TextRenderer.snapshot("without the service"));
            long before = fixture.now;
            fixture.now += Duration.ofSeconds(1).toNanos();
            long drainedAt = fixture.now;
            fixture.groups.setDrainTime(() -> drainedAt);
            pending.add(fixture.group.progress().reason());
            fixture.now += Duration.ofSeconds(3).toNanos();
            fixture.groups.setDrainTime(() -> before - 1);
            pending.add(fixture.group.progress().reason());
            fixture.groups.setDrainTime(() -> drainedAt);
            pending.add(fixture.group.progress().reason());
          }
          return FileGroupFixture.exited(0);
        };
    fixture.offer("0");
    assertThat(pending).containsExactly("updating a.cfg", "updating a.cfg", "");
  }

  /**
   * The restart removes the service from the file and adds it back. Reloading for that change would
   * restart the service forever.
   */
  @ParameterizedTest
  @CsvSource({"with the service, 1", "with another one, 2"})
  void aReloadThatRestartsAServiceOfItsFileRunsAgainOnlyForOtherChanges(String after, int runs) {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    fixture.outcome =
        what -> {
          if (what.equals("reload") && fixture.ran.stream().filter(what::equals).count() == 1) {
            fixture.now += Duration.ofSeconds(1).toNanos();
            long drainedAt = fixture.now;
            fixture.groups.setDrainTime(() -> drainedAt);
            fixture.group.offer(TextRenderer.snapshot("without the service"));
            fixture.runMeanwhile();
            fixture.now += Duration.ofSeconds(3).toNanos();
            fixture.runMeanwhile();
            assertThat(path).hasContent("without the service");
          }
          return FileGroupFixture.exited(0);
        };
    fixture.offer("with the service");
    fixture.offer(after);
    fixture.pass(Duration.ofMinutes(5));
    assertThat(fixture.ran().stream().filter("reload"::equals)).hasSize(runs);
    assertThat(path).hasContent(after);
    assertThat(fixture.group.progress().reason()).isEmpty();
  }

  @Test
  void explainsWhatIsPending() {
    FileGroupFixture fixture = new FileGroupFixture(folder, checked(path));
    assertThat(fixture.group.progress().reason()).isEmpty();
    fixture.offer("0");
    assertThat(fixture.group.progress().reason()).isEmpty();
    fixture.offer("1"); // The group is waiting for more changes.
    assertThat(fixture.group.progress().reason()).isEqualTo("updating a.cfg");
    fixture.outcome = what -> FileGroupFixture.exited(what.equals("reload") ? 3 : 0);
    fixture.pass(Duration.ofMillis(500));
    assertThat(fixture.group.progress().reason())
        .startsWith("the reload command for a.cfg failed: ")
        .endsWith(" exited with status 3: said so");
    fixture.outcome = what -> FileGroupFixture.exited(what.equals("reload") ? 0 : 1);
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.group.progress().reason()).isEmpty();
    fixture.offer("bad");
    fixture.pass(Duration.ofMillis(500));
    assertThat(fixture.group.progress().reason())
        .isEqualTo("a.cfg was rejected by its check command: said so");
  }
}
