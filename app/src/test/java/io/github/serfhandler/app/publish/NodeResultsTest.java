package io.github.serfhandler.app.publish;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class NodeResultsTest {
  @Test
  void theLastQueryBeforeTheTimeoutCanGetAResponse() {
    Duration timeout = Duration.ofSeconds(9);
    assertThat(NodeResults.limit(timeout, Duration.ZERO, 150))
        .as("Serf would wait longer")
        .hasSeconds(9);
    assertThat(NodeResults.limit(timeout, Duration.ZERO, 3)).as("as long as Serf waits").isZero();
    assertThat(NodeResults.limit(timeout, Duration.ofSeconds(7), 3)).hasSeconds(2);
    assertThat(NodeResults.limit(timeout, Duration.ofMillis(8990), 3)).hasMillis(500);
    assertThat(NodeResults.limit(timeout, Duration.ofMillis(9400), 3)).hasMillis(500);
    assertThat(NodeResults.limit(Duration.ofMillis(100), timeout, 3)).hasMillis(100);
  }
}
