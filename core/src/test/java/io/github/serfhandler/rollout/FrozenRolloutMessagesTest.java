package io.github.serfhandler.rollout;

import static io.github.serfhandler.testing.FrozenMessages.FOURTH;
import static io.github.serfhandler.testing.FrozenMessages.SIXTH;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.FrozenMessages;
import io.github.serfhandler.testing.FrozenMessages.Message;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads and writes the messages about rolling updates of released nodes. */
@ParameterizedClass
@EnumSource(FrozenMessages.class)
class FrozenRolloutMessagesTest {
  private static final Key LIMITS = new Key("shop", "limits");

  private final FrozenMessages release;

  FrozenRolloutMessagesTest(FrozenMessages release) {
    this.release = release;
  }

  private BatchQuery query(String part) {
    return BatchQuery.parse(release.find(BatchQuery.NAME, "query", part).bytes()).query();
  }

  private BatchResponse response(String part) {
    return BatchResponse.parse(release.find(BatchQuery.NAME, "response", part).bytes());
  }

  @Test
  void writesTheSameMessages() {
    for (Message frozen : release.all(BatchQuery.NAME, "query")) {
      BatchQuery.Signed signed = BatchQuery.parse(frozen.bytes());
      assertThat(signed.query().payload(signed.signature(), signed.note(), signed.base()))
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
    for (Message frozen : release.all(BatchQuery.NAME, "response")) {
      assertThat(BatchResponse.parse(frozen.bytes()).payload())
          .asString(UTF_8)
          .isEqualTo(frozen.text());
    }
  }

  @Test
  void readsTheBatchOfTheCanary() {
    BatchQuery canary = query("\"n\":1");
    assertThat(canary.update())
        .isEqualTo(Update.of(LIMITS, 2, JsonValue.parse("{\"x\":2}").asObject()));
    assertThat(canary.progress()).isEqualTo(new RolloutProgress(LIMITS, 2, 1, 3, "m1", false));
    assertThat(canary.timeout()).isEqualTo(Duration.ofMinutes(2));
    assertThat(
            Stream.of("m1", "m2", "m3")
                .filter(node -> canary.window().stagesOn(Window.position(node, LIMITS, true))))
        .containsExactly("m2");
  }

  @Test
  void readsARollbackALongContentAndSeveralKeys() {
    assertThat(query(" 0\"").window().isRollback()).isTrue();
    assertThat(query("\"long\"").mustFetchContent()).isTrue();
    assertThat(CombinedUpdate.of(query("\"+\"").update()).updates())
        .extracting(part -> part.key().name())
        .containsExactly("set-a", "set-b");
  }

  @Test
  void readsTheAuthorAndTheMessage() {
    assertThat(BatchQuery.parse(release.find(BatchQuery.NAME, "query", "\"n\":1").bytes()).note())
        .isEqualTo(
            release.compareTo(SIXTH) < 0 ? Authorship.UNKNOWN : new Authorship("root@m1", "more"));
  }

  @Test
  void verifiesTheSignature() {
    Trust trust = Trust.of(List.of(PublicKey.parse(release.read("public-key.txt").strip())));
    BatchQuery.Signed signed =
        BatchQuery.parse(release.find(BatchQuery.NAME, "query", "\"n\":1").bytes());
    BatchQuery query = signed.query();
    trust.checkBatch(query.key(), query.version(), query.signedText(), signed.signature());
  }

  @Test
  void readsTheResponses() {
    assertThat(
            release.all(BatchQuery.NAME, "response").stream()
                .map(frozen -> BatchResponse.parse(frozen.bytes()).state()))
        .contains(
            BatchResponse.State.READY,
            BatchResponse.State.LENT,
            BatchResponse.State.FETCHING,
            BatchResponse.State.BUSY,
            BatchResponse.State.OTHER);
    assertThat(response("returned"))
        .isEqualTo(
            new BatchResponse(
                BatchResponse.State.RETURNED,
                true,
                0,
                -1,
                "the command for changes of shop/limits failed: "
                    + (release == FOURTH ? "sh status 1" : "sh -c '...' exited with status 1"),
                true,
                false,
                Optional.empty()));
    assertThat(response("rejected"))
        .isEqualTo(
            new BatchResponse(
                BatchResponse.State.REJECTED,
                false,
                0,
                -1,
                "check failed (status 1)",
                false,
                true,
                Optional.empty()));
    assertThat(
            BatchResponse.parse(release.find("config_updated", "response", "error: check").bytes()))
        .isEqualTo(
            new BatchResponse(
                BatchResponse.State.REJECTED, false, 0, -1, "check failed (status 1)"));
  }
}
