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
      new ProblemGracePeriod(Duration.ofSeconds(3), () -> now);

  private List<Problem> after(int seconds) {
    now += Duration.ofSeconds(seconds).toNanos();
    return problems.lasting(found);
  }

  @Test
  void keepsShowingAProblemThatGetsWorse() {
    found =
        List.of(
            Problem.warning(Kind.REACH, "reaches 2 of 3").naming("shop/web").on(List.of("lb1")));
    assertThat(after(0)).isEmpty();
    found =
        List.of(
            Problem.critical(Kind.REACH, "reaches 0 of 3")
                .naming("shop/web")
                .on(List.of("lb1", "lb2")));
    assertThat(after(3)).isEqualTo(found);
  }

  @Test
  void givesEachNodeOfARollingRestartItsOwnGracePeriod() {
    Problem silent = Problem.critical(Kind.NODE, "serf-handler does not respond");
    found = List.of(silent.on(List.of("web1")));
    assertThat(after(0)).isEmpty();
    found = List.of(silent.on(List.of("web2")));
    assertThat(after(3)).isEmpty();
    assertThat(after(3)).isEqualTo(found);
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
