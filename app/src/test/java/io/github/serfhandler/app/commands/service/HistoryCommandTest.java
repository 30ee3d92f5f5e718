package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.config.Run;
import java.time.ZoneId;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HistoryCommandTest {
  @ParameterizedTest
  @CsvSource({
    "drained since 2026-12-28T19:58:00Z: $1, drained since 2026-12-29T01:28:00+05:30: $1",
    "2026-13-45T1Z, 2026-13-45T1Z"
  })
  void showsTheTimesWithinAReasonInTheLocalZone(String stored, String shown) {
    assertThat(HistoryCommand.inZone(stored, ZoneId.of("Asia/Kolkata"))).isEqualTo(shown);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--since yesterday 22:00",
        "shop/web --until 2026-12-28 3:10:30",
        "--since 22:00 yesterday",
        "--since 22:00 UTC",
        "--since 3:10 pm",
        "--since 2h ago",
        "--since 1d 12h"
      })
  void rejectsATimeWithSpacesButWithoutQuotes(String arguments) {
    Run.of(("history " + arguments).split(" ", -1)).assertFailed(2, "put quotes around");
  }
}
