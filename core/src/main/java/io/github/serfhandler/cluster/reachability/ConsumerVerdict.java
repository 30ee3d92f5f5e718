package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Names;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Whether an instance serves nobody, so that its start has failed. Stateless.
 *
 * <p>That needs the word of each of its users. If one reaches it, the fault lies with the others;
 * if one is silent, or there is none, nothing is known.
 */
public final class ConsumerVerdict {
  /**
   * How the answer of a user to a {@code DrainAckQuery} begins that does not reach the instance.
   */
  static final String UNREACHED = "it does not reach ";

  private ConsumerVerdict() {}

  /** Returns whether a node gives this reason as it does not reach an instance. */
  public static boolean isUnreached(String reason) {
    return reason.startsWith(UNREACHED) && !reason.endsWith(ReachabilityTracker.CONNECTING);
  }

  /**
   * Returns who does not reach an instance, why, and the remedy; empty unless that is all users.
   *
   * @param reasons why nodes have said that they do not use the instances of its node yet. These
   *     have failures that are too new for {@code uses}
   */
  public static String failure(
      Instance instance, ConsumerReports uses, Map<String, String> reasons) {
    String service = instance.source().product() + "/" + instance.source().service();
    String place =
        "%s at %s:%d".formatted(service, Addresses.text(instance.addr()), instance.port());
    String start = UNREACHED + place + ": ";
    SortedMap<String, String> failures = new TreeMap<>();
    for (ConsumerReport use : uses.of(service)) {
      String reason = reasons.getOrDefault(use.node(), "");
      if (isUnreached(reason) && reason.startsWith(start)) {
        failures.put(use.node(), reason.substring(start.length()));
      } else if (reason.startsWith(UNREACHED + service + ": ")) { // The check of a load balancer.
        failures.put(use.node(), reason.substring((UNREACHED + service + ": ").length()));
      } else if (!use.isGuess()) {
        String known = use.unreached().get(instance.node());
        if (known == null || !isUnreached(reason) || reason.startsWith(UNREACHED + service + " ")) {
          return "";
        }
        failures.put(use.node(), known); // Its reason has room for one service.
      }
    }
    if (failures.isEmpty() || !uses.isComplete(service)) {
      return "";
    }
    String first = failures.values().iterator().next();
    return "%s %s not reach %s, and no other user does: %s; %s"
        .formatted(
            Names.of(failures.keySet()),
            failures.size() == 1 ? "does" : "do",
            place,
            first,
            ConsumerReport.remedy(
                service,
                List.of(instance.source().addr() == null ? first : first + ConsumerReport.AT)));
  }
}
