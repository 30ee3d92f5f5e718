package io.github.serfhandler.problem;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Reason.Code;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Pins the text for people of each code. */
class ReasonTest {
  @Test
  void explainsWhyAServiceIsOutOfRotation() {
    assertThat(Reason.since(Code.DRAINED, Instant.EPOCH, "").text())
        .isEqualTo("drained since 1970-01-01T00:00:00Z");
    assertThat(Reason.since(Code.DRAINED, Instant.EPOCH, "new disks").text())
        .endsWith("Z: new disks");
    assertThat(Reason.since(Code.CHECK_FAILED, Instant.EPOCH, "full").text())
        .isEqualTo("check failed at 1970-01-01T00:00:00Z: full");
    assertThat(Reason.of(Code.SET_BY_HAND).text()).isEqualTo("added to the Serf tag down manually");
    assertThat(Reason.of(Code.AWAITING_CHECK).text())
        .isEqualTo("undrained; waiting for a passing check");
    assertThat(Reason.of(Code.RETURNING).text())
        .isEqualTo("its checks pass again; it returns to rotation within seconds");
  }

  @Test
  void explainsWhyAnInstanceIsUnreachable() {
    assertThat(Reason.unreachable("shop/web", "10.0.0.1:80", Reason.of(Code.CONNECTING)).text())
        .isEqualTo("the consumer is still connecting to shop/web at 10.0.0.1:80");
    assertThat(Reason.of(Code.REFUSED).at("10.0.0.1").text())
        .isEqualTo("connection refused at 10.0.0.1");
    assertThat(Reason.of(Code.BAD_RESPONSE, "", "too late").text())
        .isEqualTo("the instance responds too late");
  }

  @Test
  void explainsWhyAChangeIsNotApplied() {
    assertThat(Reason.of(Code.FAIL_OPEN, "shop/web:80", "").text())
        .isEqualTo("shop/web:80 stays in rotation because no instance is healthy (fail-open)");
    assertThat(Reason.of(Code.WAITING, "db", "the reload of a.cfg").text())
        .isEqualTo("db: waiting for the reload of a.cfg");
  }

  @Test
  void showsFreeTextAsItIs() {
    assertThat(Reason.NONE.text()).isEmpty();
    assertThat(Reason.verbatim(Code.DRAINED, "drained s...").text()).isEqualTo("drained s...");
  }

  @Test
  void omitsTheColonWithoutOutput() {
    assertThat(Reason.since(Code.CHECK_FAILED, Instant.EPOCH, "").text()).endsWith("00Z");
  }
}
