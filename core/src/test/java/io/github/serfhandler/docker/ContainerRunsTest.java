package io.github.serfhandler.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.docker.ContainerEvent.Kind;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.schedule.Scheduler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ContainerRunsTest {
  @TempDir Path folder;
  private final TestContainer web = new TestContainer("web", "SERVICE_NAME=web");
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");
  private ContainerRuns runs;

  static StateFile file(Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    return new StateFile(store, folder, "containers.json", System.getLogger("test"));
  }

  @BeforeEach
  void load() {
    runs =
        new ContainerRuns(
            new Scheduler(((InstantSource) () -> now).withZone(ZoneOffset.UTC), System::nanoTime),
            file(folder));
  }

  private void reloadAfter(int seconds) {
    now = now.plusSeconds(seconds);
    runs.save();
    load();
  }

  private void inspect(TestContainer container) {
    runs.inspected("web", Container.parse(JsonValue.parse(container.json())));
  }

  /** Podman restarts at once, and never sets {@code State.Restarting}. */
  private void crashUnderPodman() {
    assertThat(runs.stops(new ContainerEvent(Kind.ENDED, "web", 3, 0))).isTrue();
    runs.listed(Set.of());
    runs.save();
    inspect(web.restart());
  }

  @ParameterizedTest
  @ValueSource(strings = {"healthy", "unhealthy"})
  void healthSurvivesALiveRestoreButNotANewRun(String health) {
    inspect(web.health(health));
    reloadAfter(3600);
    inspect(web.health("starting"));
    assertThat(runs.of("web").health).isEqualTo(health);
    inspect(web.restart());
    assertThat(runs.of("web").health).isEqualTo("starting");
  }

  @Test
  void aStopSignalAppliesForFiveMinutes() {
    inspect(web.stopSignal("SIGQUIT"));
    reloadAfter(0);
    assertThat(runs.stops(new ContainerEvent(Kind.SIGNALLED, "web", 3, 0))).isTrue();
    reloadAfter(299);
    inspect(web);
    assertThat(runs.isStopping("web")).isTrue();
    reloadAfter(1);
    assertThat(runs.isStopping("web")).isFalse();
  }

  @ParameterizedTest
  @EnumSource(names = {"SIGNALLED", "ENDED"})
  void ignoresALateEventOfAnEarlierRun(Kind kind) {
    inspect(web.restart());
    assertThat(runs.stops(new ContainerEvent(kind, "web", 15, 999_999_999))).isFalse();
    assertThat(runs.isStopping("web")).isFalse();
    assertThat(runs.stops(new ContainerEvent(kind, "web", 15, 1_000_000_001))).isTrue();
  }

  private void exit(int status) {
    inspect(web.state("Running", "false").state("ExitCode", Integer.toString(status)));
  }

  @Test
  void reportsACrashUntilTheContainerStartsAgain() {
    inspect(web);
    exit(1);
    reloadAfter(3600);
    assertThat(runs.problems()).map(Problem::text).containsExactly("the container web has crashed");
    assertThat(runs.needsTimer()).isFalse();
    inspect(web.state("Running", "true").state("StartedAt", "\"2026-01-01T01:00:00Z\""));
    assertThat(runs.problems()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 137, 143})
  void aStopIsNoCrashWhateverTheExitStatus(int status) {
    inspect(web);
    assertThat(runs.stops(new ContainerEvent(Kind.SIGNALLED, "web", 15, 0))).isTrue();
    exit(status);
    assertThat(runs.problems()).isEmpty();
    reloadAfter(30);
    exit(status);
    assertThat(runs.problems()).as("after the events are replayed").isEmpty();
  }

  @Test
  void reportsACrashLoopUntilTheContainerHasRunForAWhile() {
    inspect(web);
    crashUnderPodman();
    assertThat(runs.problems()).isEmpty();
    crashUnderPodman();
    reloadAfter(69);
    assertThat(runs.problems()).map(Problem::reason).containsExactly("it last ended with status 3");
    reloadAfter(1);
    assertThat(runs.problems()).isEmpty();
    crashUnderPodman();
    assertThat(runs.problems()).isEmpty();
  }

  @Test
  void forgetsACrashLoopOnceTheContainerStaysStopped() {
    inspect(web);
    crashUnderPodman();
    crashUnderPodman();
    inspect(web.state("Running", "false"));
    reloadAfter(10);
    assertThat(runs.problems()).isEmpty();
  }

  @Test
  void manualRestartsAreNoCrashLoop() {
    for (int run = 0; run < 4; run++) {
      inspect(web.state("StartedAt", "\"" + now.plusSeconds(run) + "\""));
    }
    assertThat(runs.problems()).isEmpty();
  }

  @Test
  void reliesOnTheEngineIfTheFileIsDamaged() throws IOException {
    inspect(web.health("healthy"));
    runs.save();
    Files.writeString(Path.of(file(folder).toString()), "{\"web\": {\"name\": 1}}");
    load();
    inspect(web.health("starting"));
    assertThat(runs.of("web").health).isEqualTo("starting");
  }
}
