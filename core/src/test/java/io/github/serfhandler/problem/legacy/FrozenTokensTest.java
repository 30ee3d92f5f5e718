package io.github.serfhandler.problem.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Pins the response tokens and the problem texts of released versions. */
class FrozenTokensTest {
  @ParameterizedTest
  @CsvSource({
    "ERROR, why, error: why",
    "BUSY, '', error: busy",
    "BUSY, why, error: busy: why",
    "PENDING, why, 'ok\npending: why'",
    "NOT_YET, why, not yet: why"
  })
  void writesAndReadsEachToken(ResponseToken token, String reason, String response) {
    assertThat(token.write(reason)).isEqualTo(response);
    assertThat(token.read(response)).contains(reason);
    assertThat(token.read(ResponseToken.OK)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "MACHINE, serf-handler cannot listen at 127.0.0.1:8500, LISTEN_FAILED",
    "MACHINE, the new settings are not in effect, SETTINGS_REJECTED",
    "FILE, haproxy.cfg is out of date, FILE_OUTDATED",
    "CONFIG, shop/db is out of date, OTHER"
  })
  void infersTheCodeOfAProblemFromAReleasedNode(Kind kind, String text, ProblemCode code) {
    assertThat(LegacyReasons.code(Problem.critical(kind, text))).isEqualTo(code);
  }

  @Test
  void keepsTheCodeThatAProblemHas() {
    Problem problem = Problem.critical(ProblemCode.FILE_REJECTED, "haproxy.cfg is out of date");
    assertThat(LegacyReasons.code(problem)).isEqualTo(ProblemCode.FILE_REJECTED);
  }
}
