package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Identifies failed or silent members whose absence is expected: renamed, drained and ephemeral
 * nodes. Stateless.
 *
 * <p>Serf lists the former name of a renamed machine for a day, for a few seconds as alive and then
 * as failed. A machine that was drained before a reboot is listed as failed like any other.
 */
public final class AbsentNodes {
  /** How long a drained machine may stay down before a warning is reported. */
  private static final Duration MAX_REBOOT = Duration.ofMinutes(15);

  private AbsentNodes() {}

  /**
   * Returns the failed members whose address is used by exactly one alive member. An address that
   * several alive nodes share is no evidence of a rename.
   */
  public static Set<String> renamed(Catalog catalog) {
    Map<String, List<String>> byAddress = alive(catalog);
    Set<String> names = new HashSet<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.FAILED
          && byAddress.getOrDefault(KnownNodes.addressOf(node), List.of()).size() == 1) {
        names.add(node.name());
      }
    }
    return names;
  }

  /**
   * Returns the silent nodes that have been renamed but that Serf still lists as alive under the
   * old name.
   */
  static Set<String> justRenamed(Catalog catalog, Set<String> silent) {
    Set<String> names = new HashSet<>();
    for (List<String> sharing : alive(catalog).values()) {
      if (sharing.size() == 2 && !silent.containsAll(sharing)) {
        sharing.stream().filter(silent::contains).forEach(names::add);
      }
    }
    return names;
  }

  /** Returns the names of the alive members, grouped by the address of their Serf agent. */
  private static Map<String, List<String>> alive(Catalog catalog) {
    Map<String, List<String>> byAddress = new HashMap<>();
    for (Node node : catalog.nodes()) {
      if (node.status() == MemberStatus.ALIVE && node.addr() != null) {
        byAddress
            .computeIfAbsent(KnownNodes.addressOf(node), address -> new ArrayList<>(1))
            .add(node.name());
      }
    }
    return byAddress;
  }

  /**
   * Returns those of the given nodes that have services and last reported all of them as drained.
   */
  static Set<String> drained(Catalog catalog, Set<String> names) {
    return names.stream()
        .filter(name -> catalog.node(name).filter(AbsentNodes::isDrained).isPresent())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /**
   * Returns a warning for the drained nodes that failed more than 15 minutes ago, and a note for
   * the other drained nodes.
   *
   * @param now the current time in epoch milliseconds
   */
  static List<Problem> ofDrained(Catalog catalog, Set<String> drained, KnownNodes known, long now) {
    Set<String> recent = new TreeSet<>(drained);
    recent.removeIf(
        name ->
            Reactions.isDue(
                TimeUnit.NANOSECONDS.convert(
                    MAX_REBOOT.minus(known.failedFor(name, now)).plusMillis(1))));
    Set<String> overdue = new TreeSet<>(drained);
    overdue.removeAll(recent);
    List<Problem> problems = new ArrayList<>(note(recent));
    if (!overdue.isEmpty()) {
      problems.add(
          Problem.warning(
                  ProblemCode.DRAINED_NODE_OVERDUE,
                  "drained node has been unavailable for more than "
                      + MAX_REBOOT.toMinutes()
                      + " minutes")
              .because("the node has been unavailable for longer than a reboot should take")
              .fix(
                  "start the machine; if it was removed permanently, run: serf-handler remove "
                      + ClusterStatus.name(overdue))
              .on(overdue));
    }
    problems.replaceAll(one -> one.because(one.reason() + drainOf(catalog, one.nodes().get(0))));
    return problems;
  }

  /** Returns a note about failed ephemeral nodes; empty if there are none. */
  static List<Problem> ofEphemeral(Set<String> failed) {
    return failed.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(ProblemCode.EPHEMERAL_NODE_FAILED, "ephemeral node failed")
                .because("it is forgotten after some minutes, unless a network partition is likely")
                .fix("wait, or run: serf-handler remove --failed")
                .on(failed));
  }

  private static String drainOf(Catalog catalog, String node) {
    return catalog
        .node(node)
        .map(one -> "; " + node + " is " + one.services().get(0).decodedReason().text())
        .orElse("");
  }

  /**
   * Returns a note about drained nodes that have failed or do not respond; empty if there are none.
   */
  static List<Problem> note(Set<String> drained) {
    return drained.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(ProblemCode.DRAINED_NODE_DOWN, "drained node is unavailable")
                .because("all its services were drained first, so it is probably rebooting")
                .fix("if the drain outlasts the reboot, run on that node: serf-handler undrain")
                .on(drained));
  }

  private static boolean isDrained(Node node) {
    return !node.services().isEmpty()
        && node.services().stream()
            .allMatch(one -> one.down() && one.decodedReason().code() == Code.DRAINED);
  }
}
