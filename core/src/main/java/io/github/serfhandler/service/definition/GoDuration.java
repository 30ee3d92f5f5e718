package io.github.serfhandler.service.definition;

import io.github.serfhandler.client.SafeText;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats durations in Go's notation, such as {@code 1m30s}, {@code 1.5h} or {@code
 * 500ms}. Stateless.
 */
public final class GoDuration {
  /**
   * The maximum duration, 100 years, which stands for any longer one. Its nanoseconds fit into 64
   * bits, even in sums.
   */
  public static final Duration FOR_EVER = Duration.ofDays(36_500);

  private static final Pattern PART =
      Pattern.compile("([0-9]{1,20}(?:\\.[0-9]{0,20})?|\\.[0-9]{1,20})(ns|us|µs|μs|ms|s|m|h)");

  /** Maximum length of the input, in characters. */
  private static final int MAX_LENGTH = 100;

  private GoDuration() {}

  /**
   * Parses a duration. An empty string means zero, and the result is capped at 100 years.
   *
   * @throws IllegalArgumentException if the text is invalid
   */
  public static Duration parse(String text) {
    if (text.isEmpty() || text.equals("0")) {
      return Duration.ZERO;
    }
    BigDecimal nanos = BigDecimal.ZERO;
    Matcher part = PART.matcher(text);
    int end = 0;
    while (end < MAX_LENGTH && part.find() && part.start() == end) {
      BigDecimal unit = BigDecimal.valueOf(unit(part.group(2)).toNanos(1));
      nanos = nanos.add(new BigDecimal(part.group(1)).multiply(unit));
      end = part.end();
    }
    if (end < text.length()) {
      throw new IllegalArgumentException(
          "invalid duration " + SafeText.quote(text) + "; use a value such as 10s or 1m30s");
    }
    return Duration.ofNanos(nanos.min(BigDecimal.valueOf(FOR_EVER.toNanos())).longValue());
  }

  private static TimeUnit unit(String symbol) {
    return switch (symbol) {
      case "h" -> TimeUnit.HOURS;
      case "m" -> TimeUnit.MINUTES;
      case "s" -> TimeUnit.SECONDS;
      case "ms" -> TimeUnit.MILLISECONDS;
      case "us", "µs", "μs" -> TimeUnit.MICROSECONDS; // U+00B5, micro, and U+03BC, mu
      default -> TimeUnit.NANOSECONDS;
    };
  }

  /** Formats a duration as Go does: {@code 1m0s}, {@code 1.5s}, {@code 500ms}. */
  public static String text(Duration duration) {
    long nanos = duration.toNanos();
    if (nanos == 0) {
      return "0s";
    }
    for (Map.Entry<String, Long> unit :
        Map.of("ns", 1L, "µs", 1_000L, "ms", 1_000_000L).entrySet()) {
      if (nanos >= unit.getValue() && nanos < unit.getValue() * 1_000) {
        return decimal(nanos, unit.getValue()) + unit.getKey();
      }
    }
    long minutes = duration.toMinutes();
    String seconds = decimal(nanos - minutes * 60_000_000_000L, 1_000_000_000L) + "s";
    return minutes == 0
        ? seconds
        : (minutes < 60 ? "" : minutes / 60 + "h") + minutes % 60 + "m" + seconds;
  }

  private static String decimal(long value, long unit) {
    return BigDecimal.valueOf(value)
        .divide(BigDecimal.valueOf(unit))
        .stripTrailingZeros()
        .toPlainString();
  }
}
