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
import io.github.serfhandler.json.JsonObject;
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
 * A product as Consul's clients see it. Immutable.
 *
 * <p>Names of services and nodes are found in any case, as in DNS. Services whose names differ only
 * in case are one; of such nodes, the one that is written exactly so counts.
 *
 * @param name the name in the answers
 * @param nodes the nodes that belong to it, in order
 * @param services the instances by the legal name of their service, in order; also those that are
 *     down or on failed nodes
 */
record Datacenter(
    String name, List<NodeEntry> nodes, SortedMap<String, List<ServiceEntry>> services) {

  /**
   * A node. Immutable.
   *
   * @param passing false if it has failed
   * @param note why it is {@code passing} although it has failed; else its state
   * @param meta the tags of its Serf agent that serf-handler does not use itself
   */
  record NodeEntry(
      String name,
      @Nullable InetAddress addr,
      boolean passing,
      String note,
      Map<String, String> meta) {
    String id() {
      return nodeId(name);
    }

    /** Serf has one network, so the addresses are the same. */
    Map<String, String> taggedAddresses() {
      String text = addr == null ? "" : Addresses.text(addr);
      Map<String, String> all = new TreeMap<>(Map.of("lan", text, "wan", text));
      if (addr != null) {
        networks(addr).forEach(network -> all.put(network, text));
      }
      return all;
    }
  }

  /** Returns the names under which Consul repeats an address among the tagged ones. */
  static List<String> networks(InetAddress address) {
    return address instanceof Inet4Address
        ? List.of("lan_ipv4", "wan_ipv4")
        : List.of("lan_ipv6", "wan_ipv6");
  }

  /** Returns the ID of a node, which is the same at all times and on all nodes. */
  static String nodeId(String node) {
    return UUID.nameUUIDFromBytes(node.getBytes(UTF_8)).toString();
  }

  /** Returns the tags of each service, from the instances that match; of none without one. */
  SortedMap<String, Set<String>> tags(Predicate<ServiceEntry> filter) {
    SortedMap<String, Set<String>> tags = new TreeMap<>();
    services.forEach(
        (service, entries) -> {
          for (ServiceEntry entry : entries) {
            if (filter.test(entry)) {
              tags.computeIfAbsent(entry.service(), unused -> new LinkedHashSet<>())
                  .addAll(entry.metadata().labels().tags());
            }
          }
        });
    return tags;
  }

  /** Returns the instances of a service; none if it does not exist. */
  List<ServiceEntry> instances(String service) {
    List<ServiceEntry> found = new ArrayList<>();
    String legal = NameRules.legalFor(service);
    services.forEach(
        (name, entries) -> {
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
   * An instance of a service. Immutable.
   *
   * @param service its name, as its application has registered it
   * @param source that of the instance, whose changes end a wait
   * @param registered null if only the settings or the tags of its node name it
   * @param weights its share of the load beside the other instances
   * @param passing false if it is out of service or its node has failed
   * @param note the reason, or the state of its node
   */
  record ServiceEntry(
      NodeEntry node,
      String service,
      Instance instance,
      ServiceRegistration source,
      Listing.@Nullable Entry registered,
      Weights weights,
      boolean passing,
      String note) {
    /** Returns what its application has registered. */
    InstanceMetadata metadata() {
      return source.metadata();
    }

    /** Returns the members of its registration that change nothing. */
    JsonObject unused() {
      return registered == null ? JsonObject.EMPTY : registered.unused();
    }

    boolean hasTagOverride() {
      return unused().member("EnableTagOverride").isPresent();
    }

    /** Returns the other places where it can be reached; as in Consul, also its own address. */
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
          : id(node.name(), node.addr(), service, instance.port(), instance.addr());
    }

    /**
     * Returns the ID of an instance for which nobody has chosen one.
     *
     * @param nodeAddr the address of its node
     * @param addr its own one
     */
    static String id(
        String node,
        @Nullable InetAddress nodeAddr,
        String service,
        int port,
        @Nullable InetAddress addr) {
      String id = node + ":" + service + ":" + port;
      return addr == null || addr.equals(nodeAddr) ? id : id + ":" + addr.getHostAddress();
    }

    /** Returns whether it is in use, and no check warns. */
    boolean isPassing() {
      return passing
          && (registered == null
              ? !metadata().isWarning()
              : registered.checks().stream()
                  .noneMatch(check -> check.status().equals(Check.WARNING)));
    }

    /** Returns one check that stands for its state. */
    CheckEntry summary() {
      String status = !passing ? Check.CRITICAL : isPassing() ? Check.PASSING : Check.WARNING;
      return new CheckEntry(
          node,
          this,
          new Check("service:" + id(), "Service", "", status, "", note, /* isOfNode= */ false));
    }

    /**
     * Returns its checks and those of its node, but {@code serfHealth}. Clients add them up, so one
     * is critical if and only if the instance is out of use.
     */
    List<CheckEntry> checks() {
      if (registered == null) {
        return List.of(summary());
      }
      boolean lacksFailure = !passing && registered.checks().stream().noneMatch(Check::isCritical);
      List<CheckEntry> all = new ArrayList<>();
      for (Check check : registered.checks()) {
        if (check.isOfNode()) {
          all.add(new CheckEntry(node, null, inUse(check)));
        } else {
          all.add(
              new CheckEntry(
                  node, this, lacksFailure ? check.with(Check.CRITICAL, note) : inUse(check)));
        }
      }
      if (lacksFailure && registered.checks().stream().allMatch(Check::isOfNode)) {
        all.add(summary());
      }
      // Clients take an instance with such a check for one in maintenance, whatever its status.
      all.removeIf(one -> passing && one.check().type().equals(Check.MAINTENANCE));
      return all;
    }

    private Check inUse(Check check) {
      return passing && check.isCritical() ? check.with(Check.PASSING, note) : check;
    }
  }

  /**
   * A check: that a node is a member of the cluster, or one that counts for an instance. Immutable.
   *
   * @param service null for a check of the node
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

    /** Returns all checks that count for an instance. */
    static List<CheckEntry> allOf(ServiceEntry service) {
      List<CheckEntry> all = new ArrayList<>(List.of(of(service.node())));
      all.addAll(service.checks());
      return all;
    }

    String status() {
      return check.status();
    }

    String serviceId() {
      return service == null ? "" : service.id();
    }

    String serviceName() {
      return service == null ? "" : service.service();
    }

    List<String> serviceTags() {
      return service == null ? List.of() : service.metadata().labels().tags();
    }
  }
}
