package io.github.serfhandler.app.faults;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The log of operations, the counts and the violations of a {@link ClusterHistoryIT}. Thread-safe.
 */
final class ClusterHistory {
  private static final int EXAMPLES_PER_KIND = 4;

  /** The ways in which a cluster can break its guarantees. */
  enum Violation {
    WRITE_LOST,
    WRITE_AFTER_START_LOST,
    WRITE_DURING_ROLLING_UPDATE_LOST,
    ROLLING_UPDATE_LOST,
    ROLLBACK_INCOMPLETE,
    EXISTING_KEY_CREATED,
    EXISTING_KEY_REPORTED_ABSENT,
    COMMIT_LOST,
    REVERT_LOST,
    PART_OF_COMMIT_LOADED,
    OLDER_SOURCE_VALUE_RETURNED,
    PURGED_VALUE_STORED,
    OPERATION_NEVER_ACCEPTED
  }

  private final Path file;
  private final Map<Violation, List<String>> violations = new EnumMap<>(Violation.class);
  private final Map<String, Integer> judged = new TreeMap<>();
  private final Map<String, Integer> attempted = new TreeMap<>();
  private final Map<String, Integer> refused = new TreeMap<>();

  ClusterHistory(Path folder) throws IOException {
    this.file = Files.writeString(Files.createDirectories(folder).resolve("history.log"), "");
  }

  /** Returns the file for a node's log, which outlives the test. */
  Path logOf(String node) {
    return file.resolveSibling(node + ".log");
  }

  synchronized void log(String text) {
    try {
      String line = Instant.now() + " " + text.replaceAll("\\s+", " ") + "\n";
      Files.writeString(file, line, StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  synchronized void report(Violation kind, String text) {
    log(kind + " " + text);
    violations.computeIfAbsent(kind, unused -> new ArrayList<>()).add(text);
  }

  synchronized void countAttempt(String operation, boolean isAcknowledged) {
    attempted.merge(operation, 1, Integer::sum);
    if (!isAcknowledged) {
      refused.merge(operation, 1, Integer::sum);
    }
  }

  /** Counts an acknowledged write whose result was checked on all running nodes. */
  synchronized void countJudged(String operation) {
    judged.merge(operation, 1, Integer::sum);
  }

  synchronized int judged() {
    return sum(judged);
  }

  synchronized String summary() {
    return "%d judged writes %s, %d of %d attempts refused %s"
        .formatted(sum(judged), judged, sum(refused), sum(attempted), refused);
  }

  /**
   * Returns one text for each kind of violation. Refusals are a violation if they exceed a tenth of
   * all writes, or half of an operation that was attempted at least ten times.
   */
  synchronized List<String> failures() {
    List<String> failures = new ArrayList<>();
    violations.forEach((kind, all) -> {
      List<String> examples = all.stream().limit(EXAMPLES_PER_KIND).toList();
      failures.add("%s (%d):\n  %s".formatted(kind, all.size(), String.join("\n  ", examples)));
    });
    if (sum(refused) > sum(attempted) / 10) {
      failures.add("%d of %d writes were refused".formatted(sum(refused), sum(attempted)));
    }
    attempted.forEach((operation, attempts) -> {
      int refusals = refused.getOrDefault(operation, 0);
      if (attempts >= 10 && refusals > attempts / 2) {
        failures.add("%s was refused %d of %d times".formatted(operation, refusals, attempts));
      }
    });
    return failures;
  }

  private static int sum(Map<String, Integer> counts) {
    return counts.values().stream().mapToInt(Integer::intValue).sum();
  }
}
