package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.handler.dispatch.HandlerStatus.State;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class HandlerStatusTest {
  private static List<String> problems(State state, int failedInRow, boolean isTooSlow) {
    CallHistory calls = new CallHistory(Map.of(), failedInRow, 0, 1, "", "status 1");
    return new HandlerStatus("deploy", state, "", 0, 0, calls, isTooSlow)
        .problems().stream().map(one -> one.code().word() + " " + one).toList();
  }

  @Test
  void reportsPersistentFailuresButNotASingleOne() {
    assertThat(problems(State.RUNNING, 2, false)).isEmpty();
    assertThat(problems(State.IDLE, 3, false))
        .containsExactly("handler_failing the handler deploy fails repeatedly: status 1");
    assertThat(problems(State.STUCK, 3, true))
        .satisfiesExactly(
            stuck ->
                assertThat(stuck)
                    .startsWith("handler_stuck the handler deploy is stuck: it ignored"),
            slow ->
                assertThat(slow)
                    .startsWith("handler_too_slow the handler deploy is too slow: more events"));
  }
}
