package io.github.serfhandler.rollout;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads and writes a release's messages about rolling updates of a service with one instance. */
@ParameterizedClass
@EnumSource(value = FrozenMessages.class, from = "NINTH")
class FrozenExperimentMessagesTest {
  private static final String BATCH = "single/" + BatchQuery.NAME;
  private static final String TRAFFIC = "single/" + TrafficQuery.NAME;

  private final FrozenMessages release;

  FrozenExperimentMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  private BatchQuery.Signed batch(String part) {
    return BatchQuery.parse(release.find(BATCH, "query", part).bytes());
  }

  private List<Finding> findings() {
    return release.all(TRAFFIC, "response").stream()
        .flatMap(frozen -> TrafficReport.parse(frozen.bytes()).findings().stream())
        .toList();
  }

  @Test
  void writesTheSameMessages() {
    for (Message frozen : release.all(BATCH, "query")) {
      BatchQuery.Signed signed = BatchQuery.parse(frozen.bytes());
      assertSame(signed.query().payload(signed.signature(), signed.note(), signed.base()), frozen);
    }
    for (Message frozen : release.all(BATCH, "response")) {
      assertSame(BatchResponse.parse(frozen.bytes()).payload(), frozen);
    }
    for (Message frozen : release.all(TRAFFIC, "query")) {
      assertSame(TrafficQuery.parse(frozen.bytes()).payload(), frozen);
    }
    for (Message frozen : release.all(TRAFFIC, "response")) {
      assertSame(TrafficReport.parse(frozen.bytes()).payload(), frozen);
    }
  }

  private static void assertSame(byte[] payload, Message frozen) {
    assertThat(payload).asString(UTF_8).isEqualTo(frozen.text());
  }

  @Test
  void readsTheBaseOfAVersionThatSkipsARolledBackNumber() {
    assertThat(batch("\"v\":4").base()).isEqualTo(2);
  }

  @Test
  void readsARelapseWithAnUnclearCause() {
    byte[] response = release.find(BATCH, "response", "is unhealthy").bytes();

    assertThat(BatchResponse.parse(response).seconds()).isEqualTo(BatchResponse.RELAPSED);
    assertThat(batch("\"u\":").query().isCauseUnclear()).isTrue();
  }

  @Test
  void readsTheControl() {
    assertThat(TrafficQuery.parse(release.find(TRAFFIC, "query", "\"c\":").bytes()).control())
        .hasValue(Aliases.of("m2"));
  }

  @Test
  void readsRedirectsThatNoOtherInstanceWasComparedWith() {
    assertThat(findings())
        .filteredOn(one -> one.effect() == Effect.REDIRECTS)
        .isNotEmpty()
        .allMatch(one -> one.node().equals(Optional.of(Aliases.of("m2"))) && !one.isCompared());
  }

  @Test
  void readsAnOutageThatPrecedesTheUpdate() {
    assertThat(findings()).anyMatch(one -> one.kind() == Finding.Kind.OUTAGE);
  }

  @Test
  void readsAndWritesAHighErrorRate() {
    Message frozen = release.find("single/" + NodeStatus.QUERY, "response", "many requests");
    NodeStatus status = NodeStatus.parse(frozen.bytes());

    assertThat(status.problems()).extracting(Problem::code).contains(ProblemCode.ERROR_RATE_HIGH);
    assertSame(status.payload(), frozen);
  }
}
