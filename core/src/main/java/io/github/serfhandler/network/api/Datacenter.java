package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.network.api.ResponseWriter.ShownCheck;
import io.github.serfhandler.util.Addresses;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A product as it appears to Consul clients. Immutable.
 *
 * <p>Service and node names are matched case-insensitively, as in DNS. Services whose names differ
 * only in case are merged. Among such nodes, an exact match takes precedence.
 *
 * @param name the datacenter name in responses
 * @param nodes the nodes that belong to the datacenter, in order
 * @param services the instances by the legal name of their service, in order, including those that
 *     are down or on failed nodes
 */
record Datacenter(
    String name, List<NodeEntry> nodes, SortedMap<String, List<ServiceEntry>> services) {

  /**
   * A node in the catalog. Immutable.
   *
   * @param passing false if the node has failed, and none of its instances is retained
   * @param hasFailed whether Serf reports the node as failed
   * @param note the node's state, or the reason why it is {@code passing} although it has failed
   * @param meta the node's Serf tags, except those that serf-handler uses itself
   */
  record NodeEntry(
      String name,
      @Nullable InetAddress addr,
      boolean passing,
      boolean hasFailed,
      String note,
      Map<String, String> meta) {
    private NodeEntry forMonitoring() {
      return passing && hasFailed ? new NodeEntry(name, addr, false, true, note, meta) : this;
    }

    String id() {
      return nodeId(name);
    }

    /** Returns the node's tagged addresses. Serf has only one network, so they are all the same. */
    Map<String, String> taggedAddresses() {
      String text = addr == null ? "" : Addresses.text(addr);
      Map<String, String> all = new TreeMap<>(Map.of("lan", text, "wan", text));
      if (addr != null) {
        networks(addr).forEach(network -> all.put(network, text));
      }
      return all;
    }
  }

  /** Returns the keys under which Consul repeats an address in the tagged addresses. */
  static List<String> networks(InetAddress address) {
    return address instanceof Inet4Address
        ? List.of("lan_ipv4", "wan_ipv4")
        : List.of("lan_ipv6", "wan_ipv6");
  }

  /**
   * Returns the ID of a node, which is derived from its name and is therefore stable and identical
   * on all nodes.
   */
  static String nodeId(String node) {
    return UUID.nameUUIDFromBytes(node.getBytes(UTF_8)).toString();
  }

  /**
   * Returns the tags of each service, collected from the instances that match the filter. Services
   * without a matching instance are omitted.
   */
  SortedMap<String, Set<String>> tags(Predicate<ServiceEntry> filter) {
    SortedMap<String, Set<String>> tags = new TreeMap<>();
    services.values().forEach(entries -> addTags(entries, filter, tags));
    return tags;
  }

  /** Adds the tags of the entries that match the filter, by service name. */
  @SuppressWarnings("ReferenceEquality") // A fast path: most instances share one list of tags.
  private static void addTags(
      List<ServiceEntry> entries, Predicate<ServiceEntry> filter, Map<String, Set<String>> tags) {
    String lastName = "";
    List<String> lastTags = null;
    for (ServiceEntry entry : entries) {
      List<String> own = entry.metadata().labels().tags();
      if (filter.test(entry) && (own != lastTags || !entry.service().equals(lastName))) {
        tags.computeIfAbsent(entry.service(), unused -> new LinkedHashSet<>()).addAll(own);
        lastName = entry.service();
        lastTags = own;
      }
    }
  }

  /**
   * Returns the datacenter as monitoring must see it. Clients that route treat {@code passing} as
   * "in rotation", so fail-open and the mass-loss guard hide failures from them. The result shows
   * those failures.
   */
  Datacenter forMonitoring() {
    SortedMap<String, List<ServiceEntry>> all = new TreeMap<>(services);
    all.replaceAll(
        (service, entries) -> entries.stream().map(ServiceEntry::forMonitoring).toList());
    return new Datacenter(name, nodes.stream().map(NodeEntry::forMonitoring).toList(), all);
  }

  /** Returns the instances of a service; none if it does not exist. */
  List<ServiceEntry> instances(String service) {
    List<ServiceEntry> found = new ArrayList<>();
    String legal = NameRules.legalFor(service);
    services.forEach((name, entries) -> {
      if (name.equalsIgnoreCase(service) || name.equalsIgnoreCase(legal)) {
        found.addAll(entries);
      }
    });
    return found;
  }

  /** Returns the node with a name. */
  Optional<NodeEntry> node(String name) {
    Optional<NodeEntry> exact = nodes.stream().filter(one -> one.name().equals(name)).findFirst();
    return exact.isPresent()
        ? exact
        : nodes.stream().filter(one -> one.name().equalsIgnoreCase(name)).findFirst();
  }

  /** Returns the instances that a node runs. */
  List<ServiceEntry> runningOn(NodeEntry node) {
    return services.values().stream()
        .flatMap(List::stream)
        .filter(entry -> entry.node().name().equals(node.name()))
        .toList();
  }

  /**
   * The state of a service instance. Immutable.
   *
   * @param passing false if the instance is out of rotation or its node has failed
   * @param isBypassed whether it is passing, but this node prefers other instances for their zone
   * @param note the reason for the instance's state, or the state of its node
   * @param hiddenFailure why the instance would be critical without fail-open and the mass-loss
   *     guard; null if they hide nothing
   */
  record Health(boolean passing, boolean isBypassed, String note, @Nullable String hiddenFailure) {
    Health failing() {
      return new Health(/* passing= */ false, isBypassed, note, hiddenFailure);
    }
  }

  /**
   * A service instance in the catalog. Immutable.
   *
   * @param service the service name as the application registered it
   * @param source the instance's registration; it is a component so that changes to it wake
   *     blocking queries
   * @param registered the entry registered through the API; null if only the settings or the tags
   *     of the node define the instance
   * @param weights the instance's share of the load relative to the other instances
   */
  record ServiceEntry(
      NodeEntry node,
      String service,
      Instance instance,
      ServiceRegistration source,
      Listing.@Nullable Entry registered,
      Weights weights,
      Health health) {
    private ServiceEntry forMonitoring() {
      String failure = health.hiddenFailure();
      if (failure == null) {
        return this;
      }
      Health critical = new Health(/* passing= */ false, /* isBypassed= */ false, failure, null);
      return new ServiceEntry(
          node.forMonitoring(), service, instance, source, registered, weights, critical);
    }

    /** Returns a copy with other metadata. */
    ServiceEntry with(InstanceMetadata other) {
      return new ServiceEntry(
          node, service, instance, source.with(other), registered, weights, health);
    }

    /** Returns the metadata that the application registered. */
    InstanceMetadata metadata() {
      return source.metadata();
    }

    boolean passing() {
      return health.passing();
    }

    /** Returns the JSON fields of the registration that serf-handler stores but does not act on. */
    JsonObject unused() {
      return registered == null ? JsonObject.EMPTY : registered.unused();
    }

    boolean hasTagOverride() {
      return unused().member("EnableTagOverride").isPresent();
    }

    /**
     * Returns the instance's tagged addresses. As in Consul, they include the instance's own
     * address if it registered one.
     */
    Map<String, TaggedAddress> taggedAddresses() {
      if (registered == null || !registered.hasAddress()) {
        return metadata().taggedAddresses();
      }
      Map<String, TaggedAddress> all = new TreeMap<>(metadata().taggedAddresses());
      TaggedAddress own = new TaggedAddress(Addresses.text(instance.addr()), instance.port());
      networks(instance.addr()).forEach(network -> all.putIfAbsent(network, own));
      return all;
    }

    /** Returns an ID that is unique on its node. */
    String id() {
      return registered != null
          ? registered.id()
          : SharedInstance.generatedId(
              node.name(), node.addr(), service, instance.port(), instance.addr());
    }

    /**
     * Returns whether the instance is in rotation and none of its checks is in the warning state.
     */
    boolean isPassing() {
      return passing()
          && (registered == null
              ? !metadata().isWarning()
              : registered.checks().stream()
                  .noneMatch(check -> check.status().equals(Check.WARNING)));
    }

    /** Returns a synthetic check that represents the instance's state. */
    CheckEntry summary() {
      String status = !passing() ? Check.CRITICAL : isPassing() ? Check.PASSING : Check.WARNING;
      return new CheckEntry(
          node,
          this,
          new Check(
              "service:" + id(), "Service", "", status, "", health.note(), /* isOfNode= */ false));
    }

    /**
     * Returns the checks of the instance and of its node, except {@code serfHealth}. Clients
     * aggregate these checks, so at least one is critical if and only if the instance is out of
     * rotation.
     */
    List<CheckEntry> checks() {
      if (registered == null) {
        return List.of(summary());
      }
      boolean lacksFailure =
          !passing() && registered.checks().stream().noneMatch(Check::isCritical);
      List<CheckEntry> all = new ArrayList<>();
      for (Check check : registered.checks()) {
        if (check.isOfNode()) {
          all.add(new CheckEntry(node, null, passingIfInRotation(check)));
        } else {
          all.add(
              new CheckEntry(
                  node,
                  this,
                  lacksFailure
                      ? check.with(Check.CRITICAL, health.note())
                      : passingIfInRotation(check)));
        }
      }
      if (lacksFailure && registered.checks().stream().allMatch(Check::isOfNode)) {
        all.add(summary());
      }
      // Clients treat an instance with a maintenance check as being in maintenance, whatever the
      // check's status.
      all.removeIf(one -> passing() && one.check().type().equals(Check.MAINTENANCE));
      return all;
    }

    private Check passingIfInRotation(Check check) {
      return passing() && check.isCritical() ? check.with(Check.PASSING, health.note()) : check;
    }
  }

  /**
   * A check in the catalog: either a node's Serf membership or a check that applies to an instance.
   * Immutable.
   *
   * @param service the instance; null for a node-level check
   */
  record CheckEntry(NodeEntry node, @Nullable ServiceEntry service, Check check) {
    static CheckEntry of(NodeEntry node) {
      String status = node.passing() ? Check.PASSING : Check.CRITICAL;
      return new CheckEntry(
          node,
          null,
          new Check(
              "serfHealth",
              "Serf Health Status",
              "",
              status,
              "",
              node.note(),
              /* isOfNode= */ true));
    }

    /** Returns all checks that apply to an instance, including {@code serfHealth}. */
    static List<ShownCheck> allOf(ServiceEntry service) {
      List<ShownCheck> all = new ArrayList<>(List.of(of(service.node()).shown()));
      service.checks().forEach(check -> all.add(check.shown()));
      return all;
    }

    ShownCheck shown() {
      if (service == null) {
        return new ShownCheck(node.name(), check, "", "", List.of());
      }
      List<String> tags = service.metadata().labels().tags();
      return new ShownCheck(node.name(), check, service.id(), service.service(), tags);
    }
  }
}
