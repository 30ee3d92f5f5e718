package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.LiveUpdate;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests when a running program receives a live update, and when it is reloaded instead. */
class LiveUpdateTest {
  private static final LiveUpdate.Result FINE =
      new LiveUpdate.Result(false, Optional.empty(), "", List.of());

  @TempDir Path folder;
  private Path path;
  private final RecordingUpdate liveUpdate = new RecordingUpdate();

  private static final class RecordingUpdate implements LiveUpdate {
    final List<String> snapshots = new ArrayList<>();
    Result standing = FINE;
    Optional<String> failure = Optional.empty();
    boolean isStopped;
    boolean hasSocket = true;

    @Override
    public Result update(Snapshot snapshot) throws LiveUpdateException {
      snapshots.add(snapshot.self());
      if (!hasSocket) {
        throw new NoSocketException("the socket is missing", new IOException("no such file"));
      } else if (failure.isPresent()) {
        throw isStopped
            ? new NotRunningException(failure.get(), new IOException("refused"))
            : new LiveUpdateException(failure.get());
      }
      return standing;
    }

    List<String> calls() {
      List<String> all = List.copyOf(snapshots);
      snapshots.clear();
      return all;
    }
  }

  @BeforeEach
  void name() {
    path = folder.resolve("a.cfg");
  }

  private FileSpec.Builder spec() {
    return TextRenderer.file(path).live(liveUpdate).waits(DebounceDelay.NONE);
  }

  private FileGroupFixture fixture() {
    return new FileGroupFixture(
        folder, spec().reload(TextRenderer.program("control", "reload")).build());
  }

  @Test
  void updatesARunningProgramAfterAReload() {
    FileGroupFixture fixture = fixture();
    liveUpdate.standing = new LiveUpdate.Result(false, Optional.empty(), "added web1", List.of());
    fixture.offer("0");
    assertThat(liveUpdate.calls()).containsExactly("0");
    assertThat(fixture.ran()).isEmpty();
    assertThat(fixture.log.visibleLines())
        .containsExactly("INFO updated a.cfg", "INFO a.cfg: added web1");
    assertThat(fixture.group.status().counters())
        .isEqualTo(new GroupStatus.Counters(1, 0, 0, 0, 1));
    assertThat(folder.resolve(".serf-handler"))
        .isDirectoryNotContaining(file -> !file.endsWith("written"));
  }

  /** The file of a program such as HAProxy may be delayed by a slow check or by debouncing. */
  @Test
  void updatesARunningProgramBeforeItsFile() {
    FileSpec waiting =
        spec().waits(new DebounceDelay(Duration.ofSeconds(1), Duration.ofSeconds(9))).build();
    FileGroupFixture fixture = new FileGroupFixture(folder, waiting);
    fixture.offer("0");
    fixture.offer("1");
    fixture.offer("2");
    assertThat(liveUpdate.calls()).containsExactly("0", "1", "2");
    assertThat(path).hasContent("0");
    fixture.pass(Duration.ofSeconds(1));
    assertThat(path).hasContent("2");
    // The update is repeated, because the program may need a reload once the file is written.
    assertThat(liveUpdate.calls()).containsExactly("2");
  }

  @Test
  void reloadsIfAnUpdateIsNotEnough() {
    FileGroupFixture fixture = fixture();
    liveUpdate.standing = new LiveUpdate.Result(true, Optional.empty(), "", List.of());
    fixture.offer("0");
    assertThat(fixture.ran()).containsExactly("reload");
    liveUpdate.standing = FINE;
    fixture.pass(Duration.ofMinutes(1));
    // The update is repeated after the reload.
    assertThat(liveUpdate.calls()).containsExactly("0", "0");
    assertThat(fixture.ran()).isEmpty();
  }

  @Test
  void limitsReloadsOfAProgramThatAlwaysNeedsOne() {
    FileGroupFixture fixture = fixture();
    liveUpdate.standing =
        new LiveUpdate.Result(true, Optional.of(Duration.ofMillis(100)), "", List.of());
    fixture.offer("0");
    fixture.pass(Duration.ofMinutes(10));
    assertThat(fixture.ran().size()).isBetween(14, 19);
  }

  /**
   * For example, the reload command of HAProxy succeeds even if the new process cannot bind a port.
   */
  @Test
  void reportsReloadsWithoutEffect() {
    FileGroupFixture fixture = fixture();
    liveUpdate.standing = new LiveUpdate.Result(true, Optional.empty(), "", List.of());
    fixture.offer("0");
    fixture.pass(Duration.ofSeconds(3)); // The program may just be slow to start.
    assertThat(fixture.group.status().problem()).isEmpty();
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.group.status().problem()).startsWith("a.cfg was reloaded without effect");
    liveUpdate.standing = FINE;
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.group.status().problem()).isEmpty();
  }

  @Test
  void reloadsIfTheProgramCannotBeUpdated() {
    FileGroupFixture fixture = fixture();
    liveUpdate.failure = Optional.of("nobody listens at a.sock; start the program");
    fixture.offer("0");
    assertThat(fixture.ran()).containsExactly("reload");
    fixture.pass(Duration.ofMinutes(10));
    assertThat(fixture.ran()).isEmpty();
    assertThat(liveUpdate.calls().size())
        .isBetween(22, 27); // After 1, 2, 4 .. 16 s, then every 30 s.
    assertThat(fixture.log.visibleLines())
        .containsOnlyOnce(
            "INFO nobody listens at a.sock; start the program; reloading instead",
            "WARNING nobody listens at a.sock; start the program (retrying)");
    assertThat(fixture.group.status().problem())
        .isEqualTo("nobody listens at a.sock; start the program");
    liveUpdate.failure = Optional.empty();
    fixture.pass(Duration.ofSeconds(30));
    assertThat(liveUpdate.calls()).containsExactly("0");
    assertThat(fixture.log.visibleLines())
        .endsWith("INFO the program that reads a.cfg is up to date again");
    assertThat(fixture.group.status().problem()).isEmpty();
  }

  @Test
  void reportsOnceThatTheProgramCannotBeUpdated() throws IOException {
    Files.writeString(path, "0");
    FileGroupFixture fixture = fixture();
    liveUpdate.failure = Optional.of("nobody listens; start the program");
    fixture.offer("0");
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.ran()).isEmpty();
    assertThat(fixture.log.visibleLines())
        .containsExactly("WARNING nobody listens; start the program (retrying)");
  }

  @Test
  void aProgramThatIsDownIsNoErrorIfItsFileIsCurrent() throws Exception {
    Files.writeString(path, "0");
    liveUpdate.failure = Optional.of("nobody listens; start the program");
    FileSpec spec =
        TextRenderer.file(path)
            .reload(TextRenderer.program("control", "reload"))
            .live(liveUpdate)
            .build();
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    assertThat(ManagedFiles.updateOnce(List.of(spec), store, folder, TextRenderer.snapshot("0")))
        .isEqualTo(new ManagedFiles.Result(List.of(), List.of(), List.of()));
    assertThat(liveUpdate.calls()).hasSize(1);
  }

  /**
   * No drain has to wait for a stopped program, such as HAProxy on the passive node of a load
   * balancer pair.
   */
  @Test
  void aProgramThatDoesNotRunUsesNoService() throws IOException {
    FileGroupFixture fixture = fixture();
    fixture.offer("0");
    fixture.outcome = what -> FileGroupFixture.exited(1); // There is nothing to reload.
    liveUpdate.failure = Optional.of("the program has crashed");
    fixture.offer("1");
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.group.progress().reason()).isEqualTo("the program has crashed");
    liveUpdate.isStopped = true;
    fixture.offer("2");
    fixture.pass(Duration.ofSeconds(1));
    assertThat(path).hasContent("2");
    assertThat(fixture.group.progress().reason()).isEmpty();
    assertThat(fixture.group.status().problem()).isNotEmpty();
    liveUpdate.isStopped = false;
    fixture.offer("3");
    fixture.pass(Duration.ofSeconds(1));
    assertThat(fixture.group.progress().reason()).isEqualTo("the program has crashed");
  }

  @Test
  void namesAProgramThatDoesNotRunUntilItIsStarted() {
    FileGroupFixture fixture = fixture();
    fixture.offer("0");
    fixture.outcome = what -> FileGroupFixture.exited(1); // There is nothing to reload.
    liveUpdate.failure = Optional.of("connection refused");
    liveUpdate.isStopped = true;
    fixture.offer("1");
    fixture.pass(Duration.ofMinutes(10));
    assertThat(fixture.group.status().problems())
        .singleElement()
        .returns(ProblemCode.HAPROXY_DOWN, Problem::code)
        .asString()
        .startsWith("HAProxy is not running: ")
        .endsWith("systemctl start haproxy");
    liveUpdate.failure = Optional.empty();
    fixture.outcome = what -> FileGroupFixture.exited(0);
    fixture.pass(Duration.ofSeconds(2));
    assertThat(fixture.group.status().problems()).isEmpty();
  }

  @Test
  void namesAProgramWithoutItsSocketWhichMayStillUseServices() {
    FileGroupFixture fixture = fixture();
    fixture.offer("0");
    liveUpdate.hasSocket = false;
    fixture.offer("1");
    fixture.pass(Duration.ofMinutes(10));
    assertThat(fixture.group.status().problems())
        .singleElement()
        .returns(ProblemCode.HAPROXY_DOWN, Problem::code)
        .asString()
        .startsWith("HAProxy is not running, or has not loaded ")
        .contains("the socket is missing");
    assertThat(fixture.group.progress().reason()).isNotEmpty();
    liveUpdate.hasSocket = true;
    fixture.pass(Duration.ofSeconds(2));
    assertThat(fixture.group.status().problems()).isEmpty();
  }

  @Test
  void repeatsTheUpdateOnRequest() throws IOException {
    Files.writeString(path, "0");
    FileGroupFixture fixture = fixture();
    liveUpdate.standing =
        new LiveUpdate.Result(false, Optional.of(Duration.ofSeconds(2)), "", List.of());
    fixture.offer("0");
    fixture.pass(Duration.ofSeconds(7));
    assertThat(liveUpdate.calls()).hasSize(4);
    liveUpdate.standing = FINE;
    fixture.pass(Duration.ofMinutes(10));
    assertThat(liveUpdate.calls()).hasSize(1);
  }

  @Test
  void reportsAMissingReloadCommand() {
    FileGroupFixture fixture = new FileGroupFixture(folder, spec().build());
    liveUpdate.standing =
        new LiveUpdate.Result(true, Optional.of(Duration.ofSeconds(1)), "", List.of());
    fixture.offer("0");
    fixture.pass(Duration.ofMinutes(1));
    assertThat(fixture.log.visibleLines())
        .containsExactly(
            "INFO updated a.cfg",
            "ERROR a.cfg needs a reload but has no reload command; set reload for this file (retrying)");
    assertThat(fixture.group.status().problem())
        .isEqualTo("a.cfg needs a reload but has no reload command; set reload for this file");
  }

  @ParameterizedTest
  @ValueSource(strings = {"bad", "impossible"})
  void isUpdatedButNotReloadedWhileTheFileIsRejectedOrFails(String text) {
    FileSpec checked =
        spec()
            .check(TextRenderer.program("judge", "{}"))
            .reload(TextRenderer.program("control", "reload"))
            .build();
    FileGroupFixture fixture = new FileGroupFixture(folder, checked);
    fixture.offer("0");
    fixture.outcome = what -> FileGroupFixture.exited(1);
    liveUpdate.standing = new LiveUpdate.Result(true, Optional.empty(), "", List.of());
    fixture.offer(text);
    fixture.pass(Duration.ofMinutes(1));
    assertThat(liveUpdate.calls()).containsExactly("0", text);
    assertThat(fixture.ran()).doesNotContain("reload");
    assertThat(fixture.group.progress().reason()).isEmpty();
  }

  @Test
  void repeatsAnUpdateAfterAnError() {
    int[] calls = {0};
    LiveUpdate failsOnce =
        snapshot -> {
          if (calls[0]++ == 0) {
            throw new InternalError("no thread");
          }
          return FINE;
        };
    FileGroupFixture fixture =
        new FileGroupFixture(folder, TextRenderer.file(path).live(failsOnce).build());
    fixture.offer("0");
    fixture.pass(Duration.ofMinutes(1));
    assertThat(calls[0]).isEqualTo(2);
  }

  @Test
  void leavesTheReloadPendingIfStoppedBeforeTheUpdate() {
    LiveUpdate ended =
        snapshot -> {
          throw new InterruptedException();
        };
    FileGroupFixture fixture =
        new FileGroupFixture(
            folder,
            TextRenderer.file(path)
                .live(ended)
                .reload(TextRenderer.program("control", "reload"))
                .build());
    assertThatThrownBy(() -> fixture.offer("0")).hasCauseInstanceOf(InterruptedException.class);
    assertThat(fixture.group.status().reloadPending()).isTrue();
    FileGroupFixture next = fixture();
    next.step();
    assertThat(next.ran()).containsExactly("reload");
  }
}
