package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.ZoneId;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HistoryCommandTest {
  @ParameterizedTest
  @CsvSource({
    "drained since 2026-12-28T19:58:00Z: $1, drained since 2026-12-29T01:28:00+05:30: $1",
    "2026-13-45T1Z, 2026-13-45T1Z"
  })
  void showsTheTimesWithinAReasonInTheLocalZone(String stored, String shown) {
    assertThat(HistoryCommand.inZone(stored, ZoneId.of("Asia/Kolkata"))).isEqualTo(shown);
  }
}
