package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem.Kind;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProblemGracePeriodTest {
  private static final Problem RELOAD = Problem.critical(Kind.FILE, "a.cfg is not reloaded");

  private List<Problem> found = List.of(RELOAD);
  private long now = -5;
  private final ProblemGracePeriod problems =
      new ProblemGracePeriod(() -> found, Duration.ofSeconds(3), () -> now);

  private List<Problem> after(int seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
    return problems.get();
  }

  @Test
  void leavesOutWhatEndsByItself() {
    assertThat(after(0)).isEmpty();
    assertThat(after(2)).isEmpty();
    found = List.of();
    assertThat(after(1)).isEmpty();
    found = List.of(RELOAD);
    assertThat(after(1)).isEmpty();
  }

  @Test
  void showsWhatLastsWhileItsReasonChanges() {
    assertThat(after(0)).isEmpty();
    found = List.of(RELOAD.because("exit status 1"));
    assertThat(after(3)).isEqualTo(found);
    found = List.of();
    assertThat(after(1)).isEmpty();
  }
}
