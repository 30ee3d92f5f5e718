package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Finds members that nobody misses although they fail or do not answer. Stateless.
 *
 * <p>Serf lists the former name of a machine for a day: for some seconds as alive, then as failed.
 * A machine that was drained before its reboot fails like any other.
 */
public final class AbsentNodes {
  /** How long a drained machine may stay off before that is a warning. */
  private static final Duration MAX_REBOOT = Duration.ofMinutes(15);

  private AbsentNodes() {}

  /**
   * Returns the failed members at whose address one other is alive. An address that several nodes
   * have, behind a common one, tells nothing.
   */
  public static Set<String> renamed(Catalog catalog) {
    Map<String, List<String>> places = alive(catalog);
    Set<String> names = new HashSet<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.FAILED
          && places.getOrDefault(KnownNodes.addressOf(node), List.of()).size() == 1) {
        names.add(node.name());
      }
    }
    return names;
  }

  /** Returns those of the silent nodes that Serf has not yet noticed to have another name. */
  static Set<String> justRenamed(Catalog catalog, Set<String> silent) {
    Set<String> names = new HashSet<>();
    for (List<String> place : alive(catalog).values()) {
      if (place.size() == 2 && !silent.containsAll(place)) {
        place.stream().filter(silent::contains).forEach(names::add);
      }
    }
    return names;
  }

  /** Returns the names of the alive members by the addresses of their Serf agents. */
  private static Map<String, List<String>> alive(Catalog catalog) {
    Map<String, List<String>> places = new HashMap<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.ALIVE && node.addr() != null) {
        places
            .computeIfAbsent(KnownNodes.addressOf(node), place -> new ArrayList<>(1))
            .add(node.name());
      }
    }
    return places;
  }

  /** Returns those of these nodes that have services, and said last that all are drained. */
  static Set<String> drained(Catalog catalog, Set<String> names) {
    return names.stream()
        .filter(name -> catalog.node(name).filter(AbsentNodes::isDrained).isPresent())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /**
   * Returns a warning for the drained nodes that failed more than 15 minutes ago, and a note for
   * the other drained nodes.
   *
   * @param now in milliseconds since 1970
   */
  static List<Problem> ofDrained(Set<String> drained, KnownNodes known, long now) {
    Set<String> recent = new TreeSet<>(drained);
    recent.removeIf(name -> known.failedFor(name, now).compareTo(MAX_REBOOT) > 0);
    Set<String> overdue = new TreeSet<>(drained);
    overdue.removeAll(recent);
    List<Problem> problems = new ArrayList<>(note(recent));
    if (!overdue.isEmpty()) {
      problems.add(
          Problem.warning(
                  ProblemCode.DRAINED_NODE_OVERDUE,
                  "drained and off for more than " + MAX_REBOOT.toMinutes() + " minutes")
              .because("the machine has not come back as it would after a reboot")
              .fix(
                  "start the machine; if it is gone for good, run: serf force-leave "
                      + ClusterStatus.name(overdue))
              .on(overdue));
    }
    return problems;
  }

  /** Returns the note about drained nodes that have failed or do not answer; none without any. */
  static List<Problem> note(Set<String> drained) {
    return drained.isEmpty()
        ? List.of()
        : List.of(
            Problem.of(Severity.NOTE, ProblemCode.DRAINED_NODE_DOWN, "away after a drain")
                .because("all services there are drained, as for a reboot")
                .fix("when it is back, run there: serf-handler undrain")
                .on(drained));
  }

  private static boolean isDrained(Node node) {
    return !node.services().isEmpty()
        && node.services().stream()
            .allMatch(
                one -> one.down() && LegacyReasons.readDown(one.reason()).code() == Code.DRAINED);
  }
}
