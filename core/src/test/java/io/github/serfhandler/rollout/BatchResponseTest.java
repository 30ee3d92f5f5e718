package io.github.serfhandler.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.BatchResponse.Evidence;
import io.github.serfhandler.rollout.BatchResponse.State;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BatchResponseTest {
  /** Serf's limit, less its envelope with a node name of 128 bytes. */
  private static final int MAX_PAYLOAD = 1024 - 64 - 128;

  @ParameterizedTest
  @ValueSource(strings = {"a", "a ", "\"", "\\", "\n", "é", "語", "😀"})
  void fitsASerfResponseAndKeepsTheRemedy(String piece) {
    String name = "n".repeat(63);
    String remedy = "if that is intended, add --accept=" + name + "/" + name + ":stopped";
    String reason = BatchResponse.withRemedy(new Key(name, name), piece.repeat(1000), remedy);
    byte[] joined = BatchResponse.join(Map.of(name, response(reason))).payload();

    assertThat(response(piece.repeat(1000)).payload()).hasSizeLessThan(MAX_PAYLOAD);
    assertThat(joined).hasSizeLessThan(MAX_PAYLOAD);
    assertThat(BatchResponse.parse(joined).reason()).endsWith(remedy);
  }

  private static BatchResponse response(String reason) {
    return new BatchResponse(State.RETURNED, false, 10_000, Long.MAX_VALUE, reason)
        .with(new Evidence(false, false));
  }
}
