package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The problems that {@code status --watch} shows: at first all, and then those that last until the
 * next look, as a restart is no problem. Not thread-safe.
 */
final class ProblemDebouncer {
  private @Nullable Set<String> before;

  /** Takes what a look has found, and returns what to show of it. */
  List<Problem> lasting(List<Problem> found) {
    Set<String> now = new HashSet<>();
    found.forEach(problem -> now.addAll(of(problem)));
    Set<String> known = before == null ? now : before;
    before = now;
    return found.stream().filter(one -> of(one).stream().anyMatch(known::contains)).toList();
  }

  /**
   * Returns what a problem is about on each node: one after the other may restart. One that gets
   * worse has another text, and lasts nevertheless.
   */
  private static List<String> of(Problem problem) {
    String what = problem.identity();
    return problem.nodes().isEmpty() || problem.kind() == Kind.SERVICE
        ? List.of(what)
        : problem.nodes().stream().map(node -> node + ": " + what).toList();
  }
}
