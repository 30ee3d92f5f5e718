package io.github.serfhandler.problem;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Merges the problems that overload causes on many nodes into the problem that reports the
 * overload. Stateless.
 *
 * <p>While gossip is overloaded, a missing response says nothing about the node that was asked. The
 * merged problem names all affected nodes and has the highest severity of its parts, so the exit
 * status and alerts stay the same. One or two overloaded nodes elsewhere explain only their own
 * symptoms.
 */
final class OverloadSymptoms {
  private static final Set<ProblemCode> SYMPTOMS =
      EnumSet.of(
          ProblemCode.DAEMON_UNAVAILABLE,
          ProblemCode.NODE_LOST_MEMBERS,
          ProblemCode.RECORD_MISSING,
          ProblemCode.CONFIG_DIVERGED,
          ProblemCode.DIRECT_MESSAGES_FAILING,
          ProblemCode.UDP_BLOCKED,
          ProblemCode.MORE_PROBLEMS);

  /** The number of other overloaded nodes from which the whole cluster counts as overloaded. */
  private static final int MANY_NODES = 3;

  private OverloadSymptoms() {}

  /** Returns the problems that the node {@code self} shows, in no particular order. */
  static List<Problem> merge(List<Problem> problems, String self) {
    Problem overload =
        problems.stream()
            .filter(one -> one.code() == ProblemCode.GOSSIP_OVERLOADED)
            .findFirst()
            .orElse(null);
    if (overload == null) {
      return problems;
    }
    boolean isEverywhere = overload.nodes().contains(self) || overload.nodes().size() >= MANY_NODES;
    Set<String> nodes = new TreeSet<>(overload.nodes());
    Set<String> symptoms = new TreeSet<>();
    Problem.Severity severity = overload.severity();
    List<Problem> shown = new ArrayList<>();
    for (Problem one : problems) {
      if (one.code() == ProblemCode.NODE_ISOLATED || one.code() == ProblemCode.SERF_UNAVAILABLE) {
        if (one.nodes().contains(self)) { // This explains the late probes.
          return problems.stream().filter(other -> !other.equals(overload)).toList();
        }
      }
      if (SYMPTOMS.contains(one.code())
          && (isEverywhere || overload.nodes().containsAll(one.nodes()))) {
        nodes.addAll(one.nodes());
        symptoms.add(one.code().word());
        severity = one.severity().compareTo(severity) < 0 ? one.severity() : severity;
      } else if (!one.equals(overload)) {
        shown.add(one);
      }
    }
    String included =
        symptoms.isEmpty() ? "" : "; this includes the problems " + String.join(", ", symptoms);
    shown.add(
        Problem.of(severity, overload.code(), overload.text())
            .because(overload.reason() + included)
            .fix(overload.remedy())
            .on(nodes)
            .found(overload.since()));
    return shown;
  }
}
