package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem.Kind;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ProblemLabelsTest {
  private static final Problem DOWN = Problem.warning(Kind.SERVICE, "shop/web is out of service");

  private final ProblemLabels labels = new ProblemLabels();

  @Test
  void leavesOutWhatChangesAllTheTime() {
    String reason =
        "500 from 10.0.0.2:8080 after 31 ms since 2026-12-25T10:11:12Z, 1.5 MiB; 2 of 3";
    assertThat(labels.of(DOWN.because(reason).fix("mend it"), 0))
        .containsExactly(
            "cause", "500 from 10.0.0.2:8080 after N ms since TIME, N MiB; 2 of 3",
            "remedy", "mend it");
  }

  @Test
  void findsTheRemedyAtTheEndOfAnError() {
    assertThat(labels.of(DOWN.because("cannot render a: line 3; correct the name"), 0))
        .containsExactly("cause", "cannot render a: line 3", "remedy", "correct the name");
  }

  @Test
  void limitsTheValuesOfADay() {
    Set<List<String>> ofOne = new HashSet<>();
    Set<List<String>> ofAll = new HashSet<>();
    for (int i = 0; i < 100; i++) {
      ofOne.add(labels.of(DOWN.because("request " + i), i));
    }
    assertThat(ofOne).hasSize(6);
    for (int i = 0; i < 2000; i++) {
      ofAll.add(labels.of(DOWN.because("request " + i).on(List.of("web" + i)), i));
    }
    assertThat(ofAll).hasSize(996);
    assertThat(labels.of(DOWN.because("request 0"), 5000)).contains("request 0");
    assertThat(labels.of(DOWN.because("new"), 5000)).contains("run: serf-handler status");
    assertThat(labels.of(DOWN.because("new"), Duration.ofDays(1).toMillis())).contains("new");
  }
}
