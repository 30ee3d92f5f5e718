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
 * Whether an instance serves nobody, so that its start has failed. Stateless.
 *
 * <p>That needs the word of each of its users. If one reaches it, the fault lies with the others;
 * if one is silent, or there is none, nothing is known.
 */
public final class ConsumerVerdict {
  private ConsumerVerdict() {}

  /** Returns whether a node gives this reason as it does not reach an instance. */
  public static boolean isUnreached(Reason reason) {
    return reason.code() == Code.UNREACHABLE && reason.cause().code() != Code.CONNECTING;
  }

  /**
   * Returns who does not reach an instance, why, and the remedy; empty unless that is all users.
   *
   * @param reasons why nodes have said that they do not use the instances of its node yet. These
   *     have failures that are too new for {@code uses}
   */
  public static String failure(
      Instance instance, ConsumerReports uses, Map<String, Reason> reasons) {
    String service = instance.source().product() + "/" + instance.source().service();
    String address = Addresses.text(instance.addr()) + ":" + instance.port();
    SortedMap<String, Reason> failures = new TreeMap<>();
    for (ConsumerReport use : uses.of(service)) {
      Reason reason = reasons.getOrDefault(use.node(), Reason.NONE);
      boolean isAboutService = isUnreached(reason) && reason.subject().equals(service);
      // The check of a load balancer names no address.
      if (isAboutService && (reason.address().isEmpty() || reason.address().equals(address))) {
        failures.put(use.node(), reason.cause());
      } else if (!use.isGuess()) {
        Reason known = use.unreached().get(instance.node());
        if (known == null || !isUnreached(reason) || isAboutService) {
          return "";
        }
        failures.put(use.node(), known); // Its reason has room for one service.
      }
    }
    if (failures.isEmpty() || !uses.isComplete(service)) {
      return "";
    }
    Reason first = failures.values().iterator().next();
    return "%s %s not reach %s at %s, and no other user does: %s; %s"
        .formatted(
            Names.of(failures.keySet()),
            failures.size() == 1 ? "does" : "do",
            service,
            address,
            first.text(),
            ConsumerReport.remedy(
                service, List.of(instance.source().addr() == null ? first : first.at(address))));
  }
}
