package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.testing.RecordingLog;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@SuppressWarnings("try") // No body references its deferral.
class LocksTest {
  static Stream<ThrowingCallable> calls() {
    Program program = Program.of(List.of("true"), Duration.ofMinutes(1));
    return Stream.of(
        new Trigger()::fire,
        () -> new Listeners<Runnable>().forEach(Runnable::run),
        Scheduler.SYSTEM.worker(Activity.HISTORY)::signal,
        () -> new RecordingLog().log(Level.DEBUG, "a line"),
        () -> new ProgramRunner().run(program, ProgramRunner.NO_INPUT));
  }

  @ParameterizedTest
  @MethodSource("calls")
  void aCallFailsOnlyUnderALockAndEachTime(ThrowingCallable call) {
    for (int i = 0; i < 2; i++) {
      assertThatCode(call).doesNotThrowAnyException();
      assertThatThrownBy(() -> new Holder().locked(call))
          .isInstanceOf(AssertionError.class)
          .hasMessageContaining("Holder.locked");
    }
  }

  @ParameterizedTest
  @MethodSource("calls")
  void aCallFailsWhileFilesAreLocked(ThrowingCallable call) {
    try (Deferral unused = Deferral.begin()) {
      assertThatThrownBy(call).isInstanceOf(AssertionError.class);
    }
    assertThatCode(call).doesNotThrowAnyException();
  }

  @Test
  void aDeferredLineIsLoggedAfterTheOutermostLock() {
    RecordingLog log = new RecordingLog();
    try (Deferral unused = Deferral.begin()) {
      try (Deferral unusedInner = Deferral.begin()) {
        Deferral.log(log, Level.WARNING, "a file is damaged");
      }
      assertThat(log.lines()).isEmpty();
    }
    assertThat(log.lines()).singleElement().asString().contains("a file is damaged");
  }

  private static final class Holder {
    synchronized void locked(ThrowingCallable call) throws Throwable {
      call.call();
    }
  }
}
