package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.StateTag;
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
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Identifies failed or silent members whose absence is expected: renamed, drained and ephemeral
 * nodes, and those that have announced their shutdown. Stateless.
 *
 * <p>Serf lists the former name of a renamed machine for a day, for a few seconds as alive and then
 * as failed. A machine that reboots is listed as failed like any other, but with its last tags.
 */
public final class AbsentNodes {
  /** How long a machine may stay down for a reboot before a warning is reported. */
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

  /** Returns those of the given nodes that have services, all of which an operator has drained. */
  static Set<String> drained(Catalog catalog, Set<String> names) {
    return names.stream()
        .filter(name -> catalog.node(name).filter(AbsentNodes::isDrained).isPresent())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  static boolean hasShutDown(Catalog catalog, String name) {
    return catalog.node(name).filter(StateTag::isShuttingDown).isPresent();
  }

  /**
   * Returns a warning for the drained or shut down nodes that failed more than 15 minutes ago, and
   * notes for the others.
   *
   * @param now the current time in epoch milliseconds
   */
  static List<Problem> ofExpected(Catalog catalog, Set<String> absent, KnownNodes known, long now) {
    Set<String> recent = new TreeSet<>(absent);
    recent.removeIf(name ->
        Reactions.isDue(
            TimeUnit.NANOSECONDS.convert(
                MAX_REBOOT.minus(known.failedFor(name, now)).plusMillis(1))));
    Set<String> overdue = new TreeSet<>(absent);
    overdue.removeAll(recent);
    List<Problem> problems = new ArrayList<>(notes(recent, name -> hasShutDown(catalog, name)));
    if (!overdue.isEmpty()) {
      problems.add(
          Problem.warning(
                  ProblemCode.DRAINED_NODE_OVERDUE,
                  "node has been unavailable for more than " + MAX_REBOOT.toMinutes() + " minutes")
              .because("it was shut down or drained, but a reboot should not take this long")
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
        .filter(AbsentNodes::isDrained)
        .map(one -> "; " + node + " is " + one.services().get(0).decodedReason().text())
        .orElse("");
  }

  /**
   * Returns the notes about nodes that have failed or do not respond.
   *
   * @param hasShutDown whether a node has announced its shutdown; otherwise it was drained
   */
  static List<Problem> notes(Set<String> absent, Predicate<String> hasShutDown) {
    return Stream.of(
            Problem.note(ProblemCode.NODE_REBOOTING, "node is rebooting or switched off")
                .because("it has announced its shutdown")
                .fix("wait; its instances return to rotation when their checks pass after the boot")
                .on(absent.stream().filter(hasShutDown).toList()),
            Problem.note(ProblemCode.DRAINED_NODE_DOWN, "drained node is unavailable")
                .because("all its services were drained first, so it is probably rebooting")
                .fix("if the drain outlasts the reboot, run on that node: serf-handler undrain")
                .on(absent.stream().filter(hasShutDown.negate()).toList()))
        .filter(note -> !note.nodes().isEmpty())
        .toList();
  }

  private static boolean isDrained(Node node) {
    return !node.services().isEmpty()
        && node.services().stream()
            .allMatch(one -> one.down() && one.decodedReason().code() == Code.DRAINED);
  }
}
