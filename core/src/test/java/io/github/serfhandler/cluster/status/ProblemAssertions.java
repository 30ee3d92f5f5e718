package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import java.util.function.Consumer;

/** Assertions on the fields of a problem that do not depend on its wording. */
final class ProblemAssertions {
  private ProblemAssertions() {}

  /** Requires a problem to have this severity and code, and exactly these nodes. */
  static Consumer<Problem> problem(Severity severity, ProblemCode code, String... nodes) {
    return actual -> {
      assertThat(actual).returns(severity, Problem::severity).returns(code, Problem::code);
      assertThat(actual.nodes()).containsExactly(nodes);
    };
  }
}
