package io.github.serfhandler.source.watch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class CheckoutProblemTest {
  private static final Checkout GOOD = new Checkout("1a2b3c4", "main", 1, "", "");

  private final RecordingLog log = new RecordingLog();
  private long millis = 1000;
  private final CheckoutProblem problem =
      new CheckoutProblem("directory /srv", new SourceLog("directory /srv", log), () -> millis);

  private void failFor(Duration time, String reason) {
    for (long end = millis + time.toMillis(); millis < end; millis += 1000) {
      problem.update(new Checkout("1a2b3c4", "main", 1, reason, "run: git fetch"));
    }
  }

  @Test
  void reportsWhatLasts() {
    failFor(Duration.ofMinutes(4), "git fetch fails");
    problem.update(GOOD);
    failFor(Duration.ofMinutes(4), "git fetch fails");
    assertThat(problem.problems()).isEmpty();
    assertThat(log.lines()).isEmpty();

    failFor(Duration.ofHours(1), "git fetch fails: no route");
    assertThat(problem.problems())
        .singleElement()
        .returns(ProblemCode.SOURCE_OUTDATED, Problem::code)
        .satisfies(found -> {
          assertThat(found)
              .hasToString(
                  "directory /srv is out of date: git fetch fails: no route; run: git fetch");
          assertThat(found.since()).isEqualTo(241_000);
        });
    problem.update(GOOD);
    assertThat(problem.problems()).isEmpty();
    assertThat(log.lines())
        .containsExactly(
            "WARNING directory /srv: out of date: git fetch fails: no route; run: git fetch",
            "INFO directory /srv: up to date again, commit 1a2b3c4 of main");
  }
}
