package io.github.serfhandler.util.advice;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Guesses the intended form of an invalid value for use in error messages, such as {@code 10s} for
 * {@code 10sec}. Stateless.
 */
public final class ValueSuggestions {
  private static final Pattern IN_HOME = Pattern.compile("(?:~|\\$HOME|\\$\\{HOME})(/[^$]*)?");

  private ValueSuggestions() {}

  /**
   * Parses a duration in the notation of other programs, such as {@code 1.5h} or {@code 30 min}.
   */
  public static Optional<Duration> duration(String text) {
    String typed = text.strip().toLowerCase(Locale.ROOT);
    if (typed.startsWith("p")) {
      try {
        return Optional.of(Duration.parse(typed)).filter(value -> !value.isNegative());
      } catch (DateTimeException e) {
        return Optional.empty();
      }
    }
    Matcher part = Pattern.compile("(\\d{1,9}(?:[.,]\\d{1,3})?)\\s*([a-z]*)\\s*").matcher(typed);
    double millis = 0;
    int end = 0;
    while (part.find() && part.start() == end) {
      double unit = millis(part.group(2));
      millis += Double.parseDouble(part.group(1).replace(',', '.')) * unit;
      end = unit > 0 ? part.end() : -1;
    }
    return end == typed.length() && end > 0
        ? Optional.of(Duration.ofMillis(Math.round(millis)))
        : Optional.empty();
  }

  private static double millis(String unit) {
    return switch (unit) {
      case "ms", "msec", "msecs", "millis", "milliseconds" -> 1;
      case "", "s", "sec", "secs", "second", "seconds" -> 1000;
      case "m", "min", "mins", "minute", "minutes" -> 60_000;
      case "h", "hr", "hrs", "hour", "hours" -> 3_600_000;
      case "d", "day", "days" -> 86_400_000;
      default -> 0;
    };
  }

  /** Converts a fraction written as {@code 50%} or {@code 0,5} to decimal notation. */
  public static Optional<String> fraction(String text) {
    Matcher percent = Pattern.compile("(\\d{1,2})\\s*%").matcher(text);
    if (percent.matches()) {
      return Optional.of(String.valueOf(Integer.parseInt(percent.group(1)) / 100.0));
    }
    return Optional.of(text.replace(',', '.')).filter(typed -> typed.matches("0\\.\\d{1,9}"));
  }

  /** Suggests one or more valid server addresses for an almost valid text. */
  public static Optional<String> address(String text, Predicate<String> isValid) {
    String bare = text.strip().replaceFirst("^\\w+://", "").replaceFirst("/$", "");
    int colon = bare.lastIndexOf(':');
    String meant = bare;
    if (bare.matches("\\*?:?\\d{1,5}")) {
      String port = bare.replaceAll("\\D", "");
      return isValid.test("0.0.0.0:" + port)
          ? Optional.of("127.0.0.1:" + port + ", or 0.0.0.0:" + port + " for all addresses")
          : Optional.empty();
    } else if (bare.indexOf(':') != colon && !bare.startsWith("[")) {
      meant = "[" + bare.substring(0, colon) + "]" + bare.substring(colon);
    }
    return Optional.of(meant).filter(address -> !address.equals(text) && isValid.test(address));
  }

  /**
   * Returns why a path is probably a mistake, with the remedy, or an empty string if it looks
   * right. This prevents, for example, creating a directory named {@code ~}. A path that exists is
   * assumed to be intended.
   */
  public static String problem(Path path) {
    Path prefix = path.isAbsolute() ? path.getRoot() : Path.of("");
    for (Path part : path) {
      prefix = prefix.resolve(part);
      String problem = problem(path, part.toString(), prefix.equals(part));
      if (!problem.isEmpty() && Files.notExists(prefix)) {
        return problem;
      }
    }
    return "";
  }

  private static String problem(Path path, String name, boolean isFirst) {
    if ((isFirst && name.startsWith("~")) || name.contains("${") || name.startsWith("$")) {
      String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home"));
      Matcher inHome = IN_HOME.matcher(path.toString());
      return "has a ~ or ${...}, which only a shell expands; write "
          + (inHome.matches()
              ? home + Objects.requireNonNullElse(inHome.group(1), "")
              : "the full path");
    }
    if (name.contains("{{")) {
      return "has {{...}}, which the tool that writes this file should have replaced";
    }
    if (isFirst && name.length() > 2 && name.charAt(1) == ':' && name.charAt(2) == '\\') {
      return "is a Windows path; use a path on this machine, such as /srv/conf";
    }
    return isSuspicious(name.charAt(0)) || isSuspicious(name.charAt(name.length() - 1))
        ? "does not exist, and begins or ends with a quote, a space or an "
            + "invisible character; remove it"
        : "";
  }

  private static boolean isSuspicious(char c) {
    return c <= ' '
        || c == '"'
        || c == '\''
        || (c >= '\u0080' && SuspectText.confusing(String.valueOf(c)).isPresent());
  }
}
