package io.github.serfhandler.app.drain;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DrainWaitTest {
  @Test
  void progressDoesNotExtendTheWaitInASystemdUnit() {
    Map<String, String> unit = Map.of("INVOCATION_ID", "1", "MAINPID", "2");
    assertThat(DrainWait.limit(Optional.empty(), Map.of())).isEmpty();
    assertThat(DrainWait.limit(Optional.empty(), unit)).contains(Duration.ofMinutes(1));
    assertThat(DrainWait.limit(Optional.of(Duration.ofHours(1)), unit))
        .contains(Duration.ofHours(1));
  }
}
