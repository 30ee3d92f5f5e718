package io.github.serfhandler.app.doctor;

import static io.github.serfhandler.problem.ProblemCode.FILE_OUTDATED;
import static io.github.serfhandler.problem.ProblemCode.LISTEN_FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import java.util.List;
import org.junit.jupiter.api.Test;

class FindingsTest {
  private final Findings found = new Findings();

  @Test
  void findsAReportedProblemByItsCodeAndValueWhateverItsWording() {
    found.reported(List.of(Problem.critical(LISTEN_FAILED, "port 127.0.0.1:8500 is taken")));
    assertThat(found.isReported("127.0.0.1:8500", LISTEN_FAILED)).isTrue();
    assertThat(found.isReported("127.0.0.1:8500")).isTrue();
    assertThat(found.isReported("127.0.0.1:8600", LISTEN_FAILED)).isFalse();
    assertThat(found.isReported("127.0.0.1:8500", FILE_OUTDATED)).isFalse();
  }

  @Test
  void findsTheProblemOfAReleasedNode() {
    found.reported(List.of(Problem.critical(Problem.Kind.FILE, "haproxy.cfg is out of date")));
    assertThat(found.isReported("haproxy.cfg", FILE_OUTDATED)).isTrue();
  }
}
