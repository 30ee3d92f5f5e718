package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Logs the events of one source, and logs each problem only once while it persists. Thread-safe.
 * Beyond {@value #MAX_SUBJECTS} subjects, problems are logged only at debug level, so that they
 * cannot flood the log.
 */
final class SourceLog {
  static final int MAX_SUBJECTS = 1000;

  /** The subject of the problem that a source contains no keys. */
  static final String EMPTY = "empty";

  private static final int MAX_SHOWN = 5;

  private final String source;
  private final Logger log;

  /** Fires when a problem of the source may have begun. */
  final Trigger changes = new Trigger();

  /** The last problem by subject. */
  private final Map<String, String> problems = new ConcurrentHashMap<>();

  /** The items that are currently not published, by name. */
  private final Map<String, LeftOut> leftOut = new ConcurrentHashMap<>();

  /** The hints that were logged. */
  private final Set<String> hints = ConcurrentHashMap.newKeySet();

  SourceLog(String source, Logger log) {
    this.source = source;
    this.log = log;
  }

  void log(Level level, String text) {
    log.log(level, source + ": " + text);
  }

  void error(String text, Throwable failure) {
    log.log(Level.ERROR, source + ": " + text, failure);
  }

  /**
   * Logs that an item is not published. Returns false if that was already logged.
   *
   * @param isProblem false for items that are not keys, such as folders, notes and files of other
   *     programs; these are logged but not reported as problems
   */
  boolean skipped(String name, String reason, boolean isProblem) {
    LeftOut item = new LeftOut(name, reason, isProblem);
    if (leftOut.size() < MAX_SUBJECTS || leftOut.containsKey(name)) {
      leftOut.put(name, item);
    }
    return problem(name, item.name() + " is skipped: " + reason);
  }

  /** Logs the problem of a subject. Returns false if it was already logged. */
  boolean problem(String subject, String text) {
    boolean isRemembered = problems.size() < MAX_SUBJECTS || problems.containsKey(subject);
    boolean isKnown = isRemembered && text.equals(problems.put(subject, text));
    if (!isKnown) {
      changes.fire();
    }
    log(isRemembered && !isKnown ? Level.WARNING : Level.DEBUG, text);
    return !isKnown;
  }

  /** Logs a hint once. A hint describes surprising behavior that is not a problem. */
  void hint(String text) {
    boolean isNew = hints.size() < MAX_SUBJECTS && hints.add(text);
    log(isNew ? Level.WARNING : Level.DEBUG, text);
  }

  /** Forgets the problem of a subject. */
  void resolved(String subject) {
    problems.remove(subject);
    leftOut.remove(subject);
  }

  /** Forgets the unpublished items that have been removed from the source. */
  void retain(Predicate<String> isPresent) {
    leftOut.keySet().stream().filter(isPresent.negate()).forEach(this::resolved);
  }

  /**
   * Returns the first five unpublished items with their reasons, and the number of further ones.
   */
  List<String> leftOut() {
    SortedMap<String, LeftOut> all = new TreeMap<>(leftOut);
    List<String> shown =
        new ArrayList<>(all.values().stream().limit(MAX_SHOWN).map(LeftOut::toString).toList());
    if (all.size() > MAX_SHOWN) {
      shown.add("and " + (all.size() - MAX_SHOWN) + " more");
    }
    return shown;
  }

  /**
   * Returns the current problems of the source. Items with the same reason are grouped.
   *
   * @param keys the keys that the source has
   * @param lost keys that disappeared all at once and that the nodes keep
   * @param ignored the files that yield no key, with the reasons; may be empty
   */
  List<Problem> problems(Supplier<Set<Key>> keys, Set<Key> lost, String ignored) {
    List<Problem> found = new ArrayList<>(0);
    SortedMap<String, LeftOut> wrong = new TreeMap<>(leftOut);
    Map<String, String> others = new TreeMap<>(problems);
    // Another thread may have added or resolved an item between the two copies.
    others.keySet().removeIf(name -> wrong.containsKey(name) || leftOut.containsKey(name));
    wrong.values().removeIf(one -> !one.isProblem());
    if (!wrong.isEmpty()) {
      boolean isAll = wrong.keySet().containsAll(keys.get().stream().map(Key::toString).toList());
      Problem problem =
          isAll
              ? Problem.critical(ProblemCode.SOURCE_NOT_PUBLISHED, source + " publishes nothing")
              : Problem.warning(
                  ProblemCode.SOURCE_PARTLY_PUBLISHED, source + " is only partly published");
      found.add(problem.because(LeftOut.describe(wrong.values(), MAX_SHOWN)));
    }
    String empty = others.remove(EMPTY);
    if (!lost.isEmpty()) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_KEYS_LOST, source + " has lost many keys at once")
              .because(
                  "the nodes keep "
                      + Names.of(new TreeSet<>(lost))
                      + (ignored.isEmpty() ? "" : "; not read: " + ignored))
              .fix(
                  "restore the keys: check that the source is mounted and that no directory was renamed. If the deletion is intended, start once with --deletes=all, or use: serf-handler config delete"));
    } else if (empty != null) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_EMPTY, source + " has no configuration")
              .because(ignored.isEmpty() ? Sources.KEY_RULE : ignored));
    }
    if (!others.isEmpty()) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_PARTLY_SYNCED, source + " is only partly synced")
              .because(Names.of(others.values(), "; ", MAX_SHOWN)));
    }
    return found;
  }
}
