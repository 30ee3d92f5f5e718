package io.github.serfhandler.app.commands.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProblemDebouncerTest {
  private final ProblemDebouncer sightings = new ProblemDebouncer();

  private static List<Problem> reaches(int count) {
    return List.of(
        Problem.warning(Kind.REACH, "reaches " + count + " of 3 instances of shop/web")
            .naming("shop/web")
            .on(List.of("lb1")));
  }

  @Test
  void keepsShowingAProblemThatGetsWorse() {
    assertThat(sightings.lasting(List.of())).isEmpty();
    assertThat(sightings.lasting(reaches(2))).isEmpty();
    assertThat(sightings.lasting(reaches(1))).isEqualTo(reaches(1));
    assertThat(sightings.lasting(reaches(0))).isEqualTo(reaches(0));
  }

  @Test
  void showsAllAtFirstButNotOneRestartAfterTheOther() {
    Problem silent = Problem.critical(Kind.NODE, "serf-handler does not answer");
    assertThat(sightings.lasting(List.of(silent.on(List.of("web1"))))).hasSize(1);
    assertThat(sightings.lasting(List.of(silent.on(List.of("web2"))))).isEmpty();
    assertThat(sightings.lasting(List.of(silent.on(List.of("web2"))))).hasSize(1);
  }
}
