package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.cli.UsageException;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TypedTimeTest {
  /** Summer time has ended in the night before. */
  private static final ZonedDateTime NOW =
      ZonedDateTime.parse("2026-10-25T09:00+01:00[Europe/Berlin]");

  private static long since(String text) {
    return TypedTime.parse("--since", text, NOW, OptionalLong.empty(), /* isEnd= */ false);
  }

  @ParameterizedTest
  @CsvSource({
    "2h, 10-25T06:00",
    "1h30m ago, 10-25T06:30",
    "-2d, 10-23T07:00",
    "now, 10-25T08:00",
    "3:10, 10-25T02:10",
    "23:50, 10-24T21:50",
    "yesterday 08:00, 10-24T06:00",
    "today, 10-24T22:00",
    "2026-01-02, 01-01T23:00",
    "2026-01-02 03:10, 01-02T02:10",
    "2026-01-02T03:10:00.000Z, 01-02T03:10",
    "2026-01-02T03:10:00+05:30, 01-01T21:40"
  })
  void readsTheBeginning(String text, String utc) {
    assertThat(Instant.ofEpochMilli(since(text))).hasToString("2026-" + utc + ":00Z");
  }

  @ParameterizedTest
  @CsvSource({
    "23:50, 00:10, 10-24T22:10",
    "08:55, 09:05, 10-25T08:05",
    "02:10, 02:10, 10-25T01:10",
    "02:40, 02:10, 10-25T01:10",
    "2026-01-02, 2026-01-02, 01-02T22:59"
  })
  void includesAllOfTheEnd(String since, String until, String utc) {
    long end =
        TypedTime.parse("--until", until, NOW, OptionalLong.of(since(since)), /* isEnd= */ true);
    assertThat(Instant.ofEpochMilli(end)).hasToString("2026-" + utc + ":59.999Z");
  }

  /** Summer time ends at 01:00 UTC on 10-25, and begins at 01:00 UTC on 03-29. */
  @ParameterizedTest
  @CsvSource({
    "10-25T01:20, 02:40, 10-25T00:40",
    "10-25T01:20, 02:10, 10-25T00:10",
    "10-25T00:20, 02:40, 10-24T00:40",
    "03-29T01:20, 02:40, 03-28T01:40"
  })
  void findsATimeOfDayWhileTheClocksChange(String nowUtc, String text, String utc) {
    ZonedDateTime now = Instant.parse("2026-" + nowUtc + ":00Z").atZone(NOW.getZone());
    long since = TypedTime.parse("--since", text, now, OptionalLong.empty(), /* isEnd= */ false);
    assertThat(Instant.ofEpochMilli(since)).hasToString("2026-" + utc + ":00Z");
  }

  @ParameterizedTest
  @CsvSource({"2h, s3", "2h, pm", "yesterday, web:8080", "yesterday 22:00, shop/web", "3:10, ago"})
  void acceptsAServiceAfterATime(String text, String argument) {
    assertThatCode(() -> TypedTime.requireQuoted("--since", text, List.of(argument)))
        .doesNotThrowAnyException();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "5", "25:00", "2026-02-30", "soon", "Z"})
  void rejectsOtherTexts(String text) {
    assertThatThrownBy(() -> since(text))
        .isInstanceOf(UsageException.class)
        .hasMessageContaining("03:10");
  }
}
