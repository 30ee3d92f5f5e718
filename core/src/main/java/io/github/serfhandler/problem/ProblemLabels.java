package io.github.serfhandler.problem;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Converts the cause and remedy of problems to metric labels with bounded cardinality. Thread-safe.
 *
 * <p>Each new label value creates a new Prometheus series, and a reason can contain arbitrary
 * program output. Times and measurements are therefore masked. Each problem may have five different
 * causes per day, and all problems together a thousand. Beyond that, the labels refer the reader to
 * {@code status}.
 */
final class ProblemLabels {
  private static final int MAX_CAUSES = 5;
  private static final int MAX_ALL = 1000;
  private static final int MAX_LENGTH = 600;
  private static final long DAY_MILLIS = Duration.ofDays(1).toMillis();
  private static final String STATUS = "run: serf-handler status";
  private static final List<String> TOO_MANY =
      labels("the cause changes too often to be a label", STATUS);

  private static final Pattern TIME =
      Pattern.compile("(?:\\d{4}-\\d\\d-\\d\\d[T ])?\\d\\d:\\d\\d:\\d\\d(?![:\\d])(?:\\.\\d+)?Z?");
  private static final Pattern MEASURED =
      Pattern.compile(
          "\\b\\d+(?:[.,]\\d+)*(?= ?(?:%|(?:ms|s|min|h|days|bytes|(?:of \\d+ )?requests|[kKMG]i?B)\\b))");

  /** The labels that each problem has had since {@link #begin}. */
  @GuardedBy("this")
  private final Map<String, Set<List<String>>> used = new HashMap<>();

  @GuardedBy("this")
  private int count;

  @GuardedBy("this")
  private long begin;

  /**
   * Returns the labels for a problem as alternating names and values.
   *
   * @param now the current time in milliseconds since the epoch
   */
  synchronized List<String> of(Problem problem, long now) {
    if (Math.abs(now - begin) >= DAY_MILLIS) {
      begin = now;
      count = 0;
      used.clear();
    }
    List<String> labels = labels(problem);
    String name = problem.text() + problem.nodes();
    Set<List<String>> before = used.getOrDefault(name, Set.of());
    if (!before.contains(labels)) {
      if (before.size() >= MAX_CAUSES || count >= MAX_ALL) {
        return TOO_MANY;
      }
      used.computeIfAbsent(name, first -> new HashSet<>()).add(labels);
      count++;
    }
    return labels;
  }

  private static List<String> labels(Problem problem) {
    String reason = problem.reason();
    if (!problem.remedy().isEmpty()) {
      return labels(masked(reason), masked(problem.remedy()));
    }
    int end = LegacyReasons.remedySeparator(reason);
    return end < 0
        ? labels(masked(reason), STATUS)
        : labels(masked(reason.substring(0, end)), masked(reason.substring(end + 2)));
  }

  private static List<String> labels(String cause, String remedy) {
    return List.of("cause", cause, "remedy", remedy);
  }

  private static String masked(String text) {
    String shown =
        text.substring(
            0,
            text.offsetByCodePoints(
                0, Math.min(MAX_LENGTH, text.codePointCount(0, text.length()))));
    return MEASURED.matcher(TIME.matcher(shown).replaceAll("TIME")).replaceAll("N");
  }
}
