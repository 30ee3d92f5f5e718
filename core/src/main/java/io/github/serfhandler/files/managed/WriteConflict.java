package io.github.serfhandler.files.managed;

import io.github.serfhandler.util.Backoff;
import io.github.serfhandler.util.FileFingerprint;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to write a file again that another program has changed. Confined to one thread.
 *
 * <p>Somebody's edit is replaced at once. But the other program may be a second serf-handler, or a
 * tool that writes the file again and again. Each would replace the file of the other for ever,
 * with a reload each time. So the pauses grow:
 *
 * <pre>
 *   change by the other program   1.  2.  3.    4.    5.    ...
 *   written again after           0   0   10 s  20 s  40 s  ... at most 1 h
 * </pre>
 *
 * <p>It begins anew when the file has stayed as it is for 5 min, and for four times the last pause.
 * A change of the cluster is written without a pause.
 */
final class WriteConflict {
  /** The number of replacements within a day that are worth a warning. */
  static final int WORTH_A_WARNING = 3;

  /** The commands that keep files. */
  private static final List<String> RESIDENT = List.of("agent", "render");

  private static final int FREE = 2;
  private static final Duration FIRST_PAUSE = Duration.ofSeconds(10);
  private static final Duration MAX_PAUSE = Duration.ofHours(1);
  private static final Duration PEACE = Duration.ofMinutes(5);
  private static final long DAY = Duration.ofDays(1).toNanos();

  private final Backoff pauses = new Backoff(FIRST_PAUSE, MAX_PAUSE);
  private final Deque<Long> replacements = new ArrayDeque<>();
  private Duration pause = Duration.ZERO;
  private int count;

  /** The change by another program that was noticed last. */
  private @Nullable FileFingerprint edit;

  /** Returns whether this change, null for none, was not noticed before. */
  boolean isNew(@Nullable FileFingerprint found) {
    boolean isNew = found != null && !found.equals(edit);
    edit = found;
    return isNew;
  }

  /** Reports that the file is ours again. */
  void written() {
    edit = null;
  }

  /** Returns how long to wait before the change that was just noticed is replaced. */
  Duration pause(long now) {
    Long last = replacements.peekLast();
    Duration peace = pause.multipliedBy(4);
    if (last == null || now - last >= (peace.compareTo(PEACE) < 0 ? PEACE : peace).toNanos()) {
      count = 0;
      pauses.reset();
    }
    pause = count < FREE ? Duration.ZERO : pauses.next();
    return pause;
  }

  /** Reports that the file of another program was replaced. */
  void replaced(long now) {
    count++;
    replacements.add(now);
    if (replacements.size() > WORTH_A_WARNING) {
      replacements.remove();
    }
  }

  /** Returns whether the last replacements are worth a warning. */
  boolean isDisputed() {
    return replacements.size() == WORTH_A_WARNING
        && replacements.getLast() - replacements.getFirst() < DAY;
  }

  /** Returns whether another serf-handler keeps files on this machine. */
  static boolean hasOthers() {
    return !otherProcesses().isEmpty();
  }

  /** Returns which other processes of serf-handler run on this machine, for a message. */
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
        .filter(
            process -> {
              List<String> arguments = List.of(process.info().arguments().orElse(new String[0]));
              return arguments.contains("io.github.serfhandler.app.Main")
                  && !Collections.disjoint(arguments, RESIDENT);
            })
        .map(ProcessHandle::pid)
        .sorted()
        .toList();
  }
}
