package io.github.serfhandler.cluster.status;

import static java.util.Comparator.comparing;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/**
 * One service ID of an announced instance, as commands and the dashboard show it. Immutable.
 *
 * @param name the container's name, or else the ID
 * @param reason why this ID of a shared address is down; otherwise {@link Reason#NONE}
 */
public record NamedInstance(String id, String name, Reason reason) {
  /** Returns the IDs of an instance; none if its only ID is the name of its service. */
  public static List<NamedInstance> of(String node, ServiceRegistration service) {
    List<Listing.Entry> entries = service.metadata().listing().entries();
    List<NamedInstance> named = new ArrayList<>();
    for (Listing.Entry one : entries) {
      String name = one.id().startsWith(node + ":") ? Listing.nameOf(one.id()) : one.id();
      named.add(new NamedInstance(one.id(), name, entries.size() > 1 ? reason(one) : Reason.NONE));
    }
    return named.size() == 1 && named.get(0).id.equals(service.service()) ? List.of() : named;
  }

  /**
   * Returns the argument for {@code undrain} for each instance of a node: the instance's name if
   * its siblings are not down, and otherwise that of its service.
   */
  public static Function<ServiceRegistration, String> drainNames(Node node) {
    Set<String> up = new HashSet<>();
    for (ServiceRegistration one : node.services()) {
      if (!one.down()) {
        up.add(one.path());
      }
    }
    return instance -> {
      String service = instance.path();
      List<NamedInstance> ids = up.contains(service) ? of(node.name(), instance) : List.of();
      return ids.size() == 1 && ids.get(0).name.matches("\\w[\\w.-]*") ? ids.get(0).name : service;
    };
  }

  /**
   * Returns whether the whole node may be drained, in which case {@code undrain} rejects a name. A
   * service record is explicit about that only for services with an ID.
   */
  public static boolean mayBeNodeDrain(Node node) {
    return node.services().stream().allMatch(one -> one.decodedReason().code() == Code.DRAINED)
        && node.services().stream()
            .flatMap(one -> one.metadata().listing().entries().stream())
            .allMatch(entry -> entry.checks().stream().anyMatch(Listing.Check::isOfNode));
  }

  private static Reason reason(Listing.Entry entry) {
    List<Listing.Check> checks = new ArrayList<>(entry.checks()); // The ID's own drain comes first.
    checks.sort(comparing(one -> one.isOfNode() || !one.type().equals(Listing.Check.MAINTENANCE)));
    for (Listing.Check check : checks) {
      if (check.type().equals(Listing.Check.MAINTENANCE)) {
        // A full service record omits the output.
        return LegacyReasons.readDown(check.output().isEmpty() ? "drained" : check.output());
      } else if (check.isCritical()) {
        String output = check.output().isEmpty() ? "" : ": " + check.output();
        return Reason.other("check " + check.id() + " is critical" + output);
      }
    }
    return Reason.NONE;
  }

  public boolean isDown() {
    return !reason.equals(Reason.NONE);
  }

  /** Returns the state of this ID, given the state of its address. */
  public InstanceState state(InstanceState address) {
    InstanceState own = reason.isPlanned() ? InstanceState.DRAINED : InstanceState.UNHEALTHY;
    return isDown() && address.compareTo(InstanceState.DRAINED) <= 0 ? own : address;
  }

  /** Returns why this ID is down, as a sentence; empty if it is not. */
  public String describe() {
    return isDown() ? name + " is " + state(InstanceState.HEALTHY).describe(reason) : "";
  }
}
