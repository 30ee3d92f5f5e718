package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads and writes the messages in which a release reports failed runs and suspect changes. */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "EIGHTH")
class FrozenDiagnosesTest {

  private final FrozenMessages release;

  FrozenDiagnosesTest(FrozenMessages release) {
    this.release = release;
  }

  @Test
  void readsAndWritesTheStatusOfANodeWithoutTheDaemon() {
    Message frozen = release.find("signed/" + NodeStatus.QUERY, "response", "deploy");

    NodeStatus status = EventStatus.TYPE.responseDecoder().apply(frozen.node(), frozen.bytes());

    assertThat(EventStatus.matches(frozen.payload())).isTrue();
    assertThat(status.problems()).extracting(Problem::code).contains(ProblemCode.RUN_FAILED);
    assertThat(EventStatus.response(status.problems())).isEqualTo(frozen.bytes());
  }

  @Test
  void readsAndWritesTheQueryForASuspectChange() {
    byte[] query = release.find("traffic/" + SuspectQuery.NAME, "query", "shop/web").bytes();
    byte[] response = release.find("traffic/" + SuspectQuery.NAME, "response", "shop/app").bytes();

    assertThat(JsonValue.parse(SuspectQuery.parse(query).payload()))
        .isEqualTo(JsonValue.parse(query));
    assertThat(NodeStatus.parse(response).problems())
        .extracting(Problem::code)
        .containsExactly(ProblemCode.FAILED_AFTER_CHANGE);
    assertThat(NodeStatus.parse(response).payload()).isEqualTo(response);
  }
}
