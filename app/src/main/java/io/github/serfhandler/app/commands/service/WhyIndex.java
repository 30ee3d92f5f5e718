package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.cluster.status.NamedInstance;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * The facts about a whole snapshot or node that the trace of each instance needs, so that they are
 * computed once for a service with thousands of instances. Confined to one thread.
 */
final class WhyIndex {

  private final View withFailed;
  private final Map<String, Function<ServiceRegistration, String>> undrainArguments =
      new HashMap<>();

  WhyIndex(Snapshot snapshot) {
    withFailed = snapshot.withFailed();
  }

  /** Returns the number of instances, including those that are down or on failed nodes. */
  int count(ServiceRegistration service) {
    return withFailed.instances(service.product(), service.service()).size();
  }

  /** Returns the command that ends the drain of an instance. */
  String undrainCommand(Node node, ServiceRegistration service) {
    return "serf-handler undrain"
        + undrainArguments
            .computeIfAbsent(node.name(), name -> undrainArguments(node))
            .apply(service);
  }

  private static Function<ServiceRegistration, String> undrainArguments(Node node) {
    return NamedInstance.mayBeNodeDrain(node)
        ? service -> ""
        : NamedInstance.drainNames(node).andThen(name -> " " + name);
  }
}
