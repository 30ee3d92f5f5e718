package io.github.serfhandler.app.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.rollout.Rollout.Wait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests when a command prints progress lines. */
class ProgressThrottleTest {
  private final ProgressThrottle throttle = new ProgressThrottle();

  private Optional<String> at(int seconds, String stage, String detail) {
    return throttle.line(new Wait(stage, detail), Duration.ofSeconds(seconds).toNanos());
  }

  @Test
  void repeatsAnUnchangedStateEveryTenSeconds() {
    assertThat(at(100, "batch 1", "waiting")).contains("batch 1: waiting");
    assertThat(at(108, "batch 1", "waiting")).isEmpty();
    assertThat(at(110, "batch 1", "waiting")).contains("batch 1 (10 s): waiting");
    assertThat(at(118, "batch 1", "waiting")).isEmpty();
  }

  @Test
  void printsANewStageAtOnceAndLimitsChangingDetails() {
    assertThat(at(0, "batch 1", "a")).isPresent();
    assertThat(at(2, "batch 1", "b")).isEmpty();
    assertThat(at(4, "batch 1", "c")).contains("batch 1 (4 s): c");
    assertThat(at(5, "batch 2", "c")).contains("batch 2: c");
  }

  @Test
  void aShortWaitPrintsNothing() {
    List<String> lines = new ArrayList<>();
    AtomicLong now = new AtomicLong();
    Consumer<String> display = ProgressThrottle.display(lines::add, now::get);
    for (int second = 0; second < 15; second++) {
      now.set(Duration.ofSeconds(second).toNanos());
      display.accept(second + " of 60");
    }
    assertThat(lines).containsExactly("waiting (10 s): 10 of 60", "waiting (14 s): 14 of 60");
  }
}
