package io.github.serfhandler.app.commands.cluster;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Filters the problems that {@code status --watch} shows. The first poll shows all of them. Later
 * polls show only those that the previous poll also found, so that a restart is not reported. Not
 * thread-safe.
 */
final class ProblemDebouncer {
  private @Nullable Set<String> before;

  /** Records the problems that a poll found, and returns those to show. */
  List<Problem> lasting(List<Problem> found) {
    Set<String> now = new HashSet<>();
    found.forEach(problem -> now.addAll(of(problem)));
    Set<String> known = before == null ? now : before;
    before = now;
    return found.stream().filter(one -> of(one).stream().anyMatch(known::contains)).toList();
  }

  /**
   * Returns the identity of a problem on each of its nodes, since nodes may restart one after
   * another. The identity stays the same when a problem gets worse and its text changes.
   */
  private static List<String> of(Problem problem) {
    String what = problem.identity();
    return problem.nodes().isEmpty() || problem.kind() == Kind.SERVICE
        ? List.of(what)
        : problem.nodes().stream().map(node -> node + ": " + what).toList();
  }
}
