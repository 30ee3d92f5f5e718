package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.service.definition.GoDuration;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads a point in time as people type it. Stateless. */
final class TypedTime {
  private static final Pattern AGO =
      Pattern.compile("-?(?:(\\d{1,5})d)?([\\d.]+[hms][\\d.hms]*)?(?: ago)?");
  private static final Pattern CLOCK =
      Pattern.compile(
          "(\\d{4}-\\d\\d-\\d\\d|today|yesterday)?[T ]?(\\d?\\d:\\d\\d(?::[\\d.]+)?)? ?(Z|UTC|[+-][\\d:]+)?");

  /** Matches a time followed by a word that belongs to it, such as {@code 2h ago}. */
  private static final Pattern SPLIT =
      Pattern.compile(
          ".* \\d?\\d:\\d\\d\\S*|.*\\d[dhms] (ago|\\d+[hms])|.*:\\d\\d (UTC|Z|\\+[\\d:]+|(?i:[ap]m)|today|yesterday|\\d{4}-\\d\\d-\\d\\d)");

  private TypedTime() {}

  /** Rejects a time without quotes, whose second word has become an argument of the command. */
  static void requireQuoted(String option, String text, List<String> arguments) {
    for (String argument : arguments) {
      if (SPLIT.matcher(text + " " + argument).matches()) {
        throw new UsageException(
            "%s: %s looks like a part of the time %s; put quotes around a time with spaces, as in %s \"yesterday 22:00\""
                .formatted(option, SafeText.quote(argument), SafeText.quote(text), option));
      }
    }
  }

  /**
   * Returns a time in epoch milliseconds. A time of day means its last occurrence.
   *
   * @param after for the end of a period, its beginning: a time of day is then the next one
   * @param isEnd whether the result is the end of the day, minute or second that was typed
   */
  static long parse(
      String option, String text, ZonedDateTime now, OptionalLong after, boolean isEnd) {
    try {
      Matcher ago = AGO.matcher(text.equals("now") ? "0s" : text);
      Matcher clock = CLOCK.matcher(text);
      if (ago.matches() && (ago.group(1) != null || ago.group(2) != null)) {
        long days = Long.parseLong(Objects.requireNonNullElse(ago.group(1), "0"));
        return now.minusDays(days)
            .minus(GoDuration.parse(Objects.requireNonNullElse(ago.group(2), "0s")))
            .toInstant()
            .toEpochMilli();
      } else if (clock.matches() && (clock.group(1) != null || clock.group(2) != null)) {
        ZonedDateTime base =
            clock.group(3) == null ? now : now.withZoneSameInstant(ZoneId.of(clock.group(3)));
        return onClock(
            Objects.requireNonNullElse(clock.group(1), ""),
            Objects.requireNonNullElse(clock.group(2), ""),
            base,
            after,
            isEnd);
      }
    } catch (DateTimeException | IllegalArgumentException e) {
      // Reported below.
    }
    throw new UsageException(
        "%s: %s is not a time; use, for example, 2h, 3d, 03:10, \"yesterday 22:00\" or 2026-12-28T03:10"
            .formatted(option, SafeText.quote(text)));
  }

  private static long onClock(
      String day, String time, ZonedDateTime now, OptionalLong after, boolean isEnd) {
    LocalTime clock =
        time.isEmpty() ? LocalTime.MIN : LocalTime.parse(time.replaceFirst("^\\d:", "0$0"));
    LocalDate date =
        switch (day) {
          case "today" -> now.toLocalDate();
          case "yesterday" -> now.toLocalDate().minusDays(1);
          case "" ->
              now.toLocalDate()
                  .minusDays(now.with(clock).withEarlierOffsetAtOverlap().isAfter(now) ? 1 : 0);
          default -> LocalDate.parse(day);
        };
    if (day.isEmpty() && after.isPresent()) {
      ZonedDateTime begin = Instant.ofEpochMilli(after.getAsLong()).atZone(now.getZone());
      ZonedDateTime sameDay = begin.with(clock).withLaterOffsetAtOverlap();
      date =
          begin
              .toLocalDate()
              .plusDays(sameDay.isBefore(begin.truncatedTo(ChronoUnit.MINUTES)) ? 1 : 0);
    }
    ZonedDateTime begin = ZonedDateTime.of(date, clock, now.getZone());
    ChronoUnit unit =
        time.isEmpty()
            ? ChronoUnit.DAYS
            : time.length() <= 5 ? ChronoUnit.MINUTES : ChronoUnit.SECONDS;
    // If summer time ends, an hour occurs twice, and the period covers both.
    return isEnd
        ? begin.withLaterOffsetAtOverlap().plus(1, unit).toInstant().toEpochMilli() - 1
        : begin.toInstant().toEpochMilli();
  }
}
