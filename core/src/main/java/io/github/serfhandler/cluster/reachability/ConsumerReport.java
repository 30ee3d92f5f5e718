package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * How a node uses a service, and what it sees of it. Immutable.
 *
 * <p>How much it matters that the node does not reach instances depends on the other users:
 *
 * <ul>
 *   <li>it reaches none: critical if it is a load balancer, or if nobody else reaches one;
 *       otherwise a warning;
 *   <li>it reaches some: a warning if nobody reaches one of the others; otherwise a note;
 *   <li>always a note while it is only a guess that the node is meant to reach the service.
 * </ul>
 *
 * @param node the node that uses it
 * @param program the load balancer, as in {@code HAProxy}; empty for other programs
 * @param service as in {@code shop/web}
 * @param instances how many instances work for their own nodes
 * @param reached how many of them the node reaches, as far as it knows
 * @param unreached why it does not reach the others, by their nodes; may lack some of many
 * @param isGuess whether a program has only asked for the service, and no instance was ever reached
 * @param isInDoubt whether a connection has failed a moment ago, which may mean nothing
 */
public record ConsumerReport(
    String node,
    String program,
    String service,
    int instances,
    int reached,
    SortedMap<String, Reason> unreached,
    boolean isGuess,
    boolean isInDoubt) {

  public ConsumerReport {
    unreached = Collections.unmodifiableSortedMap(new TreeMap<>(unreached));
  }

  /** Returns whether the node passes on the requests of others. */
  public boolean isBalancer() {
    return !program.isEmpty();
  }

  /** Returns whether it reaches all instances. */
  public boolean isWell() {
    return reached >= instances;
  }

  /** Returns whether it is known to reach the instances of a node. */
  private boolean reaches(String name) {
    boolean namesAll = unreached.size() >= instances - reached;
    return reached > 0 && namesAll && !unreached.containsKey(name);
  }

  /**
   * Returns what is wrong if it is not {@link #isWell well}.
   *
   * @param users all known uses of the service; may contain this one
   */
  public Problem problem(Collection<ConsumerReport> users) {
    String text =
        (isBalancer() ? program + " " : "")
            + "reaches %d of %d instance%s of %s"
                .formatted(reached, instances, instances == 1 ? "" : "s", service);
    return Problem.of(severity(users), ProblemCode.INSTANCE_UNREACHABLE, text)
        .because(reason())
        .fix(remedy())
        .naming(service)
        .on(List.of(node));
  }

  private Severity severity(Collection<ConsumerReport> users) {
    if (isGuess) {
      return Severity.NOTE;
    } else if (reached == 0) {
      boolean isServed = !isBalancer() && users.stream().anyMatch(user -> user.reached > 0);
      return isServed ? Severity.WARNING : Severity.CRITICAL;
    }
    boolean othersReach =
        !unreached.isEmpty()
            && unreached.keySet().stream()
                .allMatch(name -> users.stream().anyMatch(user -> user.reaches(name)));
    return othersReach ? Severity.NOTE : Severity.WARNING;
  }

  /** Returns the nodes that it does not reach, by the reason. */
  Map<Reason, List<String>> byReason() {
    Map<Reason, List<String>> nodes = new LinkedHashMap<>();
    unreached.forEach(
        (name, reason) -> nodes.computeIfAbsent(reason, same -> new ArrayList<>()).add(name));
    return nodes;
  }

  private String reason() {
    return byReason().entrySet().stream()
        .map(one -> Names.of(one.getValue()) + ": " + one.getKey().text())
        .collect(Collectors.joining("; "));
  }

  private String remedy() {
    if (isGuess) {
      return "open its port for this node, or say in the setting uses which services it needs";
    }
    return remedy(service, unreached.values());
  }

  /** Returns what mends it if a service is not reached for these reasons. */
  static String remedy(String service, Collection<Reason> reasons) {
    if (reasons.stream().anyMatch(reason -> reason.code() == Code.BAD_RESPONSE)) {
      return "see each step there: serf-handler why " + service;
    } else if (reasons.stream().anyMatch(reason -> !reason.address().isEmpty())) {
      return "announce an address that other machines reach, or open the way to this one";
    } else if (reasons.stream().allMatch(reason -> reason.code() == Code.REFUSED)) {
      return "let it listen on all addresses, not on 127.0.0.1 alone, and open its port in the"
          + " firewall";
    }
    return "open its port in the firewall, and check the network between the nodes";
  }
}
