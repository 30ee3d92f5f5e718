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
 * One consumer's report of how it uses a service and which instances it can reach. Immutable.
 *
 * <p>The severity of unreachable instances depends on the other consumers:
 *
 * <ul>
 *   <li>If the consumer reaches no instance, the problem is critical if it is a load balancer or no
 *       other consumer reaches an instance, and otherwise a warning.
 *   <li>If it reaches some instances, the problem is a warning if it is a load balancer or one of
 *       the remaining instances is reached by no consumer, and otherwise a note.
 *   <li>The problem is always a note while the dependency on the service is only inferred.
 * </ul>
 *
 * @param node the consumer's node
 * @param program the load balancer, such as {@code HAProxy}; empty for other programs
 * @param service the service, such as {@code shop/web}
 * @param instances the number of instances that their own nodes report as healthy
 * @param reached how many of those the consumer reaches, as far as it knows
 * @param unreached the reason for each unreachable instance, by node name; may be incomplete if
 *     there are many
 * @param isInferred whether the dependency is only inferred: a program has looked up the service,
 *     and no instance was ever reached
 * @param isInDoubt whether a connection has just failed, which may be transient
 * @param omitsNodes whether some unreachable nodes did not fit into the response
 */
public record ConsumerReport(
    String node,
    String program,
    String service,
    int instances,
    int reached,
    SortedMap<String, Reason> unreached,
    boolean isInferred,
    boolean isInDoubt,
    boolean omitsNodes) {

  public ConsumerReport {
    unreached = Collections.unmodifiableSortedMap(new TreeMap<>(unreached));
  }

  /** Returns whether the consumer is a load balancer. */
  public boolean isBalancer() {
    return !program.isEmpty();
  }

  /** Returns whether the consumer reaches all instances. */
  public boolean reachesAll() {
    return reached >= instances;
  }

  /** Returns whether the consumer is known to reach the instances on the given node. */
  private boolean reaches(String name) {
    boolean namesAll = unreached.size() >= instances - reached;
    return reached > 0 && namesAll && !unreached.containsKey(name);
  }

  /**
   * Returns the problem to report if {@link #reachesAll} is false.
   *
   * @param consumers the reports of all known consumers of the service; may include this report
   */
  public Problem problem(Collection<ConsumerReport> consumers) {
    String text =
        (isBalancer() ? program + " " : "")
            + "reaches %d of %d instance%s of %s"
                .formatted(reached, instances, instances == 1 ? "" : "s", service);
    return Problem.of(severity(consumers), ProblemCode.INSTANCE_UNREACHABLE, text)
        .because(reason() + (omitsNodes ? "; further nodes did not fit in the response" : ""))
        .fix(remedy())
        .naming(service)
        .on(List.of(node));
  }

  private Severity severity(Collection<ConsumerReport> consumers) {
    if (isInferred) {
      return Severity.NOTE;
    } else if (reached == 0) {
      boolean isServed = !isBalancer() && consumers.stream().anyMatch(user -> user.reached > 0);
      return isServed ? Severity.WARNING : Severity.CRITICAL;
    }
    return !isBalancer() && isDisputedBy(consumers) ? Severity.NOTE : Severity.WARNING;
  }

  /** Returns whether this consumer reaches some instances, and other consumers reach the rest. */
  boolean isDisputedBy(Collection<ConsumerReport> consumers) {
    return reached > 0
        && !unreached.isEmpty()
        && (!omitsNodes
            || consumers.stream().anyMatch(user -> user.reached > 0 && user.reachesAll()))
        && unreached.keySet().stream()
            .allMatch(name -> consumers.stream().anyMatch(user -> user.reaches(name)));
  }

  /** Returns the unreachable nodes, grouped by reason. */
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
    if (isInferred) {
      return "open the service's port to this node, or list the services that this node"
          + " needs in the setting uses";
    }
    return remedy(service, unreached.values());
  }

  /** Returns the remedy to suggest when a service is unreachable for the given reasons. */
  static String remedy(String service, Collection<Reason> reasons) {
    if (reasons.stream().anyMatch(reason -> reason.code() == Code.BAD_RESPONSE)) {
      return "for details, run on the consumer: serf-handler why " + service;
    } else if (reasons.stream().anyMatch(reason -> !reason.address().isEmpty())) {
      return "announce an address that other machines can reach, or make this address routable";
    } else if (reasons.stream().allMatch(reason -> reason.code() == Code.REFUSED)) {
      return "make the service listen on all addresses, not only on 127.0.0.1, and open"
          + " its port in the firewall";
    }
    return "open the service's port in the firewall, and check the network between the nodes";
  }
}
