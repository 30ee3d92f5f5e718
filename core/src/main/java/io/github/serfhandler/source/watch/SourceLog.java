package io.github.serfhandler.source.watch;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Logs the events of one source, and each problem once as long as it stays. Thread-safe. Problems
 * of more than {@value #MAX_SUBJECTS} subjects are only logged at level debug, so that nobody can
 * fill the log with them.
 */
final class SourceLog {
  static final int MAX_SUBJECTS = 1000;

  /** The subject of the problem that a source has nothing. */
  static final String EMPTY = "empty";

  private static final int MAX_NAME_LENGTH = 200;
  private static final int MAX_SHOWN = 5;

  private final String source;
  private final Logger log;

  /** The last problem by subject. */
  @GuardedBy("this")
  private final Map<String, String> problems = new HashMap<>();

  /** What is not published now, by its name. */
  @GuardedBy("this")
  private final SortedMap<String, LeftOut> leftOut = new TreeMap<>();

  /** The hints that were logged. */
  @GuardedBy("this")
  private final Set<String> hints = new HashSet<>();

  /**
   * Something that is left out.
   *
   * @param isProblem whether it was meant for the nodes
   */
  private record LeftOut(String shown, String reason, boolean isProblem) {
    @Override
    public String toString() {
      return shown + ": " + reason;
    }
  }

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
   * Logs that something is not published. Returns false if that is known.
   *
   * @param isProblem false for what is no key, which is logged and no problem: folders, notes and
   *     files of other programs stay where they are
   */
  synchronized boolean skipped(String name, String reason, boolean isProblem) {
    String shown = SafeText.replace(SafeText.shorten(name, MAX_NAME_LENGTH), '?');
    if (leftOut.size() < MAX_SUBJECTS || leftOut.containsKey(name)) {
      leftOut.put(name, new LeftOut(shown, reason, isProblem));
    }
    return problem(name, shown + " is left out: " + reason);
  }

  /** Logs the problem of a subject. Returns false if it is known. */
  synchronized boolean problem(String subject, String text) {
    boolean isRemembered = problems.size() < MAX_SUBJECTS || problems.containsKey(subject);
    boolean isKnown = isRemembered && text.equals(problems.put(subject, text));
    log(isRemembered && !isKnown ? Level.WARNING : Level.DEBUG, text);
    return !isKnown;
  }

  /** Logs once what may surprise somebody, and is no problem. */
  synchronized void hint(String text) {
    boolean isNew = hints.size() < MAX_SUBJECTS && hints.add(text);
    log(isNew ? Level.WARNING : Level.DEBUG, text);
  }

  /** Forgets the problem of a subject. */
  synchronized void resolved(String subject) {
    problems.remove(subject);
    leftOut.remove(subject);
  }

  /** Forgets what was left out and is not in the store any more. */
  synchronized void retain(Predicate<String> isPresent) {
    List<String> gone = leftOut.keySet().stream().filter(isPresent.negate()).toList();
    gone.forEach(this::resolved);
  }

  /** Returns the first five names that are left out, with the reason, and the number of others. */
  synchronized List<String> leftOut() {
    List<String> shown =
        new ArrayList<>(leftOut.values().stream().limit(MAX_SHOWN).map(LeftOut::toString).toList());
    if (leftOut.size() > MAX_SHOWN) {
      shown.add("and " + (leftOut.size() - MAX_SHOWN) + " more");
    }
    return shown;
  }

  /**
   * Returns what is wrong; names with the same reason are one.
   *
   * @param keys the keys that the source has
   * @param lost keys that were gone at once, and that the nodes keep
   * @param ignored the files that yield no key, with the reasons; may be empty
   */
  synchronized List<Problem> problems(Supplier<Set<Key>> keys, Set<Key> lost, String ignored) {
    List<Problem> found = new ArrayList<>(0);
    SortedMap<String, LeftOut> wrong = new TreeMap<>(leftOut);
    wrong.values().removeIf(one -> !one.isProblem);
    if (!wrong.isEmpty()) {
      Map<String, List<String>> reasons = new LinkedHashMap<>();
      for (LeftOut one : wrong.values()) {
        reasons.computeIfAbsent(one.reason, unused -> new ArrayList<>()).add(one.shown);
      }
      List<String> texts = new ArrayList<>();
      reasons.forEach((reason, names) -> texts.add(Names.of(names) + ": " + reason));
      found.add(
          (wrong.keySet().containsAll(keys.get().stream().map(Key::toString).toList())
                  ? Problem.critical(
                      ProblemCode.SOURCE_NOT_PUBLISHED, source + " publishes nothing")
                  : Problem.warning(
                      ProblemCode.SOURCE_PARTLY_PUBLISHED, source + " is not published completely"))
              .because(Names.of(texts, "; ", MAX_SHOWN)));
    }
    Map<String, String> others = new TreeMap<>(problems);
    others.keySet().removeAll(leftOut.keySet());
    String empty = others.remove(EMPTY);
    if (!lost.isEmpty()) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_KEYS_LOST, source + " has lost many keys at once")
              .because(
                  "the nodes keep "
                      + Names.of(new TreeSet<>(lost))
                      + (ignored.isEmpty() ? "" : "; not read: " + ignored))
              .fix(
                  "bring them back: is it mounted, or was a folder renamed? If the deletion is intended, start once with --deletes=all, or use: serf-handler config delete"));
    } else if (empty != null) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_EMPTY, source + " has no configuration")
              .because(ignored.isEmpty() ? Sources.KEY_RULE : ignored));
    }
    if (!others.isEmpty()) {
      found.add(
          Problem.warning(ProblemCode.SOURCE_PARTLY_SYNCED, source + " is not followed completely")
              .because(Names.of(others.values(), "; ", MAX_SHOWN)));
    }
    return found;
  }
}
