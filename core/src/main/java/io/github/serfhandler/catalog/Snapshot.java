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
 * @param view the services that are visible to this node, with the instances that it uses
 * @param distances the known round-trip times to other nodes, in milliseconds
 * @param lost the last known state of nodes that the Serf agent has forgotten but the view still
 *     contains
 * @param subscription the products that this node subscribes to or observes
 * @param allZones the view without the {@link ZonePreference}
 * @param unreachable the instances that {@link Reachability} has taken out of rotation
 * @param failing the endpoints that stay in rotation, but do not count towards the minimum of the
 *     {@link ZonePreference}
 */
public record Snapshot(
    String self,
    Catalog catalog,
    View view,
    Map<String, Double> distances,
    Map<String, Node> lost,
    ProductSubscription subscription,
    View allZones,
    Set<Instance> unreachable,
    Set<InetSocketAddress> failing) {

  public Snapshot {
    distances = Map.copyOf(distances);
    lost = Map.copyOf(lost);
    // Set.copyOf takes quadratic time for consecutive ports, whose hashes cluster.
    unreachable = Collections.unmodifiableSet(new HashSet<>(unreachable));
    failing = Collections.unmodifiableSet(new HashSet<>(failing));
  }

  /** Creates a snapshot without failing endpoints. */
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

  /** Creates a snapshot without a zone preference and without unreachable instances. */
  public Snapshot(
      String self,
      Catalog catalog,
      View view,
      Map<String, Double> distances,
      Map<String, Node> lost,
      ProductSubscription subscription) {
    this(self, catalog, view, distances, lost, subscription, view, Set.of(), Set.of());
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

  /** Returns a snapshot that contains only a view. */
  public static Snapshot of(View view) {
    return new Snapshot("", Catalog.EMPTY, view, Map.of());
  }

  Snapshot with(View used, View ofAllZones, Set<Instance> removed) {
    return new Snapshot(
        self, catalog, used, distances, lost, subscription, ofAllZones, removed, failing);
  }

  Snapshot withFailing(Set<InetSocketAddress> endpoints) {
    return new Snapshot(
        self, catalog, view, distances, lost, subscription, allZones, unreachable, endpoints);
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
    products.forEach(
        (product, services) ->
            catalog
                .instances(product)
                .forEach(
                    (service, instances) -> {
                      if (subscription.sees(product, service)) {
                        View.add(services, service, instances.failed());
                      }
                    }));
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
}
