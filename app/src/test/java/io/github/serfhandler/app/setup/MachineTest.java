package io.github.serfhandler.app.setup;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.exec.ProgramResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MachineTest {
  private static final Duration RESTART_TIME = Duration.ofMinutes(10);

  /** What systemd shows of a unit. */
  private record Unit(String job, long startedMicros, int crashes) {
    static final Unit STOPPED = new Unit("", 0, 0);
    static final Unit STARTING = new Unit("42", 0, 0);

    static Unit justStarted(int crashes) {
      return new Unit("", System.nanoTime() / 1000, crashes);
    }

    String property(String option) {
      return switch (option) {
        case "--property=Job" -> job;
        case "--property=ActiveEnterTimestampMonotonic" -> String.valueOf(startedMicros);
        case "--property=NRestarts" -> String.valueOf(crashes);
        default -> throw new AssertionError("unexpected option " + option);
      };
    }
  }

  @TempDir Path root;

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 3})
  void noticesARestartThatEndsBetweenTwoQueries(int queriesBeforeTheEnd) throws Exception {
    AtomicInteger left = new AtomicInteger(queriesBeforeTheEnd);
    assertThat(isRestarting(() -> left.getAndDecrement() > 0 ? Unit.STARTING : Unit.justStarted(0)))
        .isTrue();
  }

  @Test
  void takesNeitherAStopNorRepeatedCrashesForARestart() throws Exception {
    assertThat(isRestarting(() -> Unit.STOPPED)).isFalse();
    assertThat(isRestarting(() -> Unit.justStarted(2))).isFalse();
  }

  private boolean isRestarting(Supplier<Unit> unit) throws InterruptedException {
    Machine.Programs systemctl =
        argv -> {
          List<String> output = List.of(unit.get().property(argv.get(2)));
          return new ProgramResult(ProgramResult.End.EXITED, 0, Duration.ZERO, output, "");
        };
    return new Machine(root, /* isRoot= */ true, systemctl).isRestarting("serf", RESTART_TIME);
  }
}
