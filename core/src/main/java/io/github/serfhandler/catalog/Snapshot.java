package io.github.serfhandler.catalog;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Stream;

/**
 * All the data from which generated files are rendered. Immutable. Equal snapshots produce equal
 * files.
 *
 * @param self the local node's name; empty if unknown
 * @param catalog all nodes and their services
 * @param view the visible services, with the instances that are {@linkplain Verdict#isInRotation in
 *     rotation}
 * @param distances the known round-trip times to other nodes, in milliseconds
 * @param lost the last known state of nodes that the Serf agent has forgotten but the view still
 *     contains
 * @param subscription the products that this node subscribes to or observes
 * @param allZones the same, with the instances that are {@linkplain Verdict#isPassing passing}
 */
public record Snapshot(
    String self,
    Catalog catalog,
    View view,
    Map<String, Double> distances,
    Map<String, Node> lost,
    ProductSubscription subscription,
    View allZones,
    Rotation rotation) {

  public Snapshot {
    distances = Map.copyOf(distances);
    lost = Map.copyOf(lost);
  }

  /** Creates a snapshot without a zone preference and without unreachable instances. */
  public Snapshot(
      String self,
      Catalog catalog,
      View view,
      Map<String, Double> distances,
      Map<String, Node> lost,
      ProductSubscription subscription) {
    this(self, catalog, view, distances, lost, subscription, view, Rotation.of(view));
  }

  /** Creates a snapshot with no lost nodes that subscribes to all products of the view. */
  public Snapshot(String self, Catalog catalog, View view, Map<String, Double> distances) {
    this(
        self,
        catalog,
        view,
        distances,
        Map.of(),
        ProductSubscription.of(view.products().keySet(), List.of()));
  }

  /**
   * @deprecated Use {@link #select}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Snapshot(
      String self,
      Catalog catalog,
      View view,
      Map<String, Double> distances,
      Map<String, Node> lost,
      ProductSubscription subscription,
      View allZones,
      Set<Instance> unreachable) {
    this(self, catalog, view, distances, lost, subscription, allZones, unreachable, Set.of());
  }

  /**
   * @deprecated Use {@link #select}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Snapshot(
      String self,
      Catalog catalog,
      View view,
      Map<String, Double> distances,
      Map<String, Node> lost,
      ProductSubscription subscription,
      View allZones,
      Set<Instance> unreachable,
      Set<InetSocketAddress> failing) {
    this(
        self,
        catalog,
        view,
        distances,
        lost,
        subscription,
        allZones,
        Rotation.of(allZones, unreachable, failing));
  }

  /** Returns a snapshot that contains only a view. */
  public static Snapshot of(View view) {
    return new Snapshot("", Catalog.EMPTY, view, Map.of());
  }

  /** Applies this node's observations and its zone preference to the result of the guard. */
  public Snapshot select(Reachability seen, ZonePreference zones) {
    if (seen.isUneventful() && zones.services().isEmpty()) {
      return this;
    }
    Rotation next = Rotation.of(this, seen, zones);
    Set<String> names = next.services().keySet();
    View used = view.keeping(names, one -> next.verdict(one, this), Verdict::isInRotation);
    View passing =
        seen.unreachable().isEmpty()
            ? view
            : view.keeping(names, one -> next.verdict(one, this), Verdict::isPassing);
    return new Snapshot(self, catalog, used, distances, lost, subscription, passing, next);
  }

  /**
   * Returns the verdict on any instance, including those of services that this node does not see.
   */
  public Verdict verdict(Instance instance) {
    return rotation.verdict(instance, this);
  }

  /** Returns the instances that are out of rotation because this node cannot connect to them. */
  public Set<Instance> unreachable() {
    Set<Instance> all = new HashSet<>();
    rotation.services().values().forEach(service -> all.addAll(service.unreachable()));
    return all;
  }

  /** Returns whether an instance is in the zone of the local node, ignoring case. */
  public boolean isInOwnZone(Instance instance) {
    return zoneOf(instance.node()).equalsIgnoreCase(zoneOf(self));
  }

  /** Returns the zone of a node; empty if the node has none or is unknown. */
  public String zoneOf(String node) {
    return node(node).map(Node::zone).orElse("");
  }

  /** Returns {@link #allZones} extended by the instances that are down or on failed nodes. */
  public View withFailed() {
    if (catalog.failed() == 0) {
      return allZones.withDown();
    }
    SortedMap<String, SortedMap<String, List<Instance>>> products =
        View.mutableCopy(allZones.withDown().products());
    for (String product : products.keySet()) {
      for (String service : catalog.services(product)) {
        if (subscription.sees(product, service)) {
          View.add(products, product, service, catalog.instances(product, service).failed());
        }
      }
    }
    return new View(products, allZones.retained());
  }

  /**
   * Returns the product to use when a client specifies none: the first subscribed product, or else
   * the first product in the view.
   */
  public Optional<String> defaultProduct() {
    return Stream.concat(subscription.products().stream(), view.products().keySet().stream())
        .findFirst();
  }

  /** Returns the round-trip time to a node in milliseconds; empty if it is unknown. */
  public OptionalDouble distance(String node) {
    Double distance = distances.get(node);
    return distance == null ? OptionalDouble.empty() : OptionalDouble.of(distance);
  }

  /** Returns all nodes, including lost nodes, in the natural order of their names. */
  public List<Node> nodes() {
    if (lost.isEmpty()) {
      return catalog.nodes();
    }
    List<Node> all = new ArrayList<>(catalog.nodes());
    all.addAll(lost.values());
    Collections.sort(all);
    return all;
  }

  /** Returns the node with the given name, which may be a lost node. */
  public Optional<Node> node(String name) {
    Optional<Node> node = catalog.node(name);
    return node.isPresent() ? node : Optional.ofNullable(lost.get(name));
  }

  @Override
  public String toString() {
    return view.toString();
  }

  /**
   * @deprecated Use {@link Rotation#failing}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Set<InetSocketAddress> failing() {
    return rotation.failing();
  }
}
