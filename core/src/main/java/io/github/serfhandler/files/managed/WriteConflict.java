package io.github.serfhandler.files.managed;

import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.util.FileFingerprint;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to rewrite a file that another program has modified. Confined to one thread.
 *
 * <p>A manual edit is overwritten immediately. However, the other program may be a second
 * serf-handler or a tool that writes the file repeatedly. The two would then overwrite each other's
 * file forever, with a reload each time. The delay therefore grows:
 *
 * <pre>
 *   change by the other program   1   2   3     4     5     ...
 *   rewritten after               0   0   10 s  20 s  40 s  ... at most 1 h
 * </pre>
 *
 * <p>The backoff is reset when the file has been left alone for 5 min or four times the last delay,
 * whichever is longer. A change in the cluster is written without this delay.
 */
final class WriteConflict {
  /** The number of overwritten edits within one day that triggers a warning. */
  static final int WARNING_THRESHOLD = 3;

  private static final String MAIN_PROGRAM =
      ".*/serf-handler\\.jar|io\\.github\\.serfhandler\\.app\\.Main";

  /** The serf-handler commands that keep files up to date. */
  private static final List<String> DAEMON_COMMANDS = List.of("agent", "render");

  private static final int IMMEDIATE_REWRITES = 2;
  private static final Duration FIRST_PAUSE = Duration.ofSeconds(10);
  private static final Duration MAX_PAUSE = Duration.ofHours(1);
  private static final Duration RESET_AFTER = Duration.ofMinutes(5);
  private static final long DAY = Duration.ofDays(1).toNanos();

  private final Backoff pauses = new Backoff(FIRST_PAUSE, MAX_PAUSE);
  private final Deque<Long> replacements = new ArrayDeque<>();
  private Duration pause = Duration.ZERO;
  private int count;

  /** The fingerprint of the last external edit that was noticed. */
  private @Nullable FileFingerprint edit;

  /** Records an external edit, or null for none, and returns whether it was not seen before. */
  boolean isNew(@Nullable FileFingerprint found) {
    boolean isNew = found != null && !found.equals(edit);
    edit = found;
    return isNew;
  }

  /** Records that the file has serf-handler's content again. */
  void written() {
    edit = null;
  }

  /** Returns how long to wait before overwriting the edit that was just noticed. */
  Duration pause(long now) {
    Long last = replacements.peekLast();
    Duration peace = pause.multipliedBy(4);
    if (last == null
        || now - last >= (peace.compareTo(RESET_AFTER) < 0 ? RESET_AFTER : peace).toNanos()) {
      count = 0;
      pauses.reset();
    }
    pause = count < IMMEDIATE_REWRITES ? Duration.ZERO : pauses.next();
    return pause;
  }

  /** Records that an external edit was overwritten. */
  void replaced(long now) {
    count++;
    replacements.add(now);
    if (replacements.size() > WARNING_THRESHOLD) {
      replacements.remove();
    }
  }

  /** Returns whether external edits were overwritten often enough to warrant a warning. */
  boolean isDisputed() {
    return replacements.size() == WARNING_THRESHOLD
        && replacements.getLast() - replacements.getFirst() < DAY;
  }

  /** Returns whether another serf-handler process that manages files is running on this machine. */
  static boolean hasOthers() {
    return !otherProcesses().isEmpty();
  }

  /**
   * Describes the other writer for a message, including the IDs of any other serf-handler processes
   * on this machine.
   */
  static String others() {
    List<Long> found = otherProcesses();
    return found.isEmpty()
        ? "another program, perhaps on another machine or in a container"
        : "another program; serf-handler also runs as process "
            + found.stream().map(String::valueOf).collect(Collectors.joining(", "));
  }

  private static List<Long> otherProcesses() {
    long self = ProcessHandle.current().pid();
    return ProcessHandle.allProcesses()
        .filter(process -> process.pid() != self)
        .filter(process -> {
          List<String> arguments = List.of(process.info().arguments().orElse(new String[0]));
          return arguments.stream().anyMatch(word -> word.matches(MAIN_PROGRAM))
              && !Collections.disjoint(arguments, DAEMON_COMMANDS);
        })
        .map(ProcessHandle::pid)
        .sorted()
        .toList();
  }
}
