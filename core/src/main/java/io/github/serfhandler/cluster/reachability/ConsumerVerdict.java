package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Decides whether an instance is unreachable for all of its consumers, in which case its start
 * counts as failed. Stateless.
 *
 * <p>Every consumer must confirm the failure. If one consumer reaches the instance, the fault lies
 * with the others. If a consumer does not respond, or there are no consumers, the result is
 * inconclusive.
 */
public final class ConsumerVerdict {
  private ConsumerVerdict() {}

  /** Returns whether a reason from a consumer means that it failed to reach an instance. */
  public static boolean isUnreached(Reason reason) {
    return reason.code() == Code.UNREACHABLE && !reason.isConnecting();
  }

  /**
   * Returns a message with the consumers that cannot reach an instance, the cause and the remedy.
   * Returns an empty string unless all consumers fail to reach the instance.
   *
   * @param reasons the reason, by consumer, why it has not yet put the instances of that node into
   *     rotation. These include failures that are too recent to appear in {@code uses}
   */
  public static String failure(
      Instance instance, ConsumerReports uses, Map<String, Reason> reasons) {
    String service = instance.source().path();
    String address = Addresses.text(instance.addr()) + ":" + instance.port();
    SortedMap<String, Reason> failures = new TreeMap<>();
    for (ConsumerReport use : uses.of(service)) {
      Reason reason = reasons.getOrDefault(use.node(), Reason.NONE);
      boolean isAboutService = isUnreached(reason) && reason.subject().equals(service);
      // The check of a load balancer names no address.
      if (isAboutService && (reason.address().isEmpty() || reason.address().equals(address))) {
        failures.put(use.node(), reason.cause());
      } else if (!use.isInferred()) {
        Reason known = use.unreached().get(instance.node());
        if (known == null || !isUnreached(reason) || isAboutService) {
          return "";
        }
        // The consumer's reason only has room for one service, so its report is used.
        failures.put(use.node(), known);
      }
    }
    if (failures.isEmpty() || !uses.isComplete(service)) {
      return "";
    }
    Reason first = failures.values().iterator().next();
    return "%s cannot reach %s at %s, and no other consumer can: %s; %s"
        .formatted(
            Names.of(failures.keySet()),
            service,
            address,
            first.text(),
            ConsumerReport.remedy(
                service, List.of(instance.source().addr() == null ? first : first.at(address))));
  }
}
