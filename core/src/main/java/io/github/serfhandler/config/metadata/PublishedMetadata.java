package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.Key;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The tags and metadata of all services that this node sees. Immutable.
 *
 * <p>An instance has those that its own node has published of it ({@link NodeMetadata}); without
 * any, those that all have in common ({@link SharedMetadata}).
 */
public final class PublishedMetadata {
  /** Without any. */
  public static final PublishedMetadata NONE = new PublishedMetadata(Map.of(), Map.of());

  /** By {@code PRODUCT/SERVICE}. */
  private final Map<String, SharedMetadata> shared = new HashMap<>();

  /** By {@code PRODUCT/SERVICE} and node. */
  private final Map<String, Map<String, NodeMetadata>> own = new HashMap<>();

  /** Creates it from the contents of keys. */
  public PublishedMetadata(Map<Key, SharedMetadata> shared, Map<Key, NodeMetadata> own) {
    shared.forEach(
        (key, content) ->
            this.shared.put(
                name(key.product(), key.name().substring(SharedMetadata.KEY_PREFIX.length())),
                content));
    own.forEach(
        (key, content) ->
            this.own
                .computeIfAbsent(name(key.product(), content.service()), name -> new HashMap<>())
                .put(content.node(), content));
  }

  private static String name(String product, String service) {
    return product + "/" + service;
  }

  /** Returns what is known about an instance. */
  public InstanceMetadata of(String product, String service, Instance instance) {
    InstanceMetadata found = own(product, service, instance);
    return found != null
        ? found
        : shared(product, service).map(SharedMetadata::metadata).orElse(InstanceMetadata.NONE);
  }

  /** Returns whether an instance has what all have in common, because its node says no more. */
  public boolean isShared(String product, String service, Instance instance) {
    return own(product, service, instance) == null;
  }

  private @Nullable InstanceMetadata own(String product, String service, Instance instance) {
    Map<String, NodeMetadata> nodes = own.get(name(product, service));
    NodeMetadata node = nodes == null ? null : nodes.get(instance.node());
    if (node == null) {
      return null;
    }
    // The mass-loss guard does not remember whether an address was the service's own.
    InstanceMetadata found =
        node.instances().get(NodeMetadata.place(instance.addr(), instance.port()));
    return found != null || instance.source().addr() != null
        ? found
        : node.instances().get(NodeMetadata.place(null, instance.port()));
  }

  /** Returns what all instances of a service have in common. */
  public Optional<SharedMetadata> shared(String product, String service) {
    return Optional.ofNullable(shared.get(name(product, service)));
  }

  /** Returns what a node has published of its instances of a service, by their place. */
  public SortedMap<String, InstanceMetadata> ofNode(String product, String service, String node) {
    NodeMetadata found = own.getOrDefault(name(product, service), Map.of()).get(node);
    return found == null ? Collections.emptySortedMap() : found.instances();
  }

  /**
   * Returns a node whose services have what is known about them; the same if that is nothing. What
   * a node with a record has published of its services is older than that.
   */
  Node addTo(Node node) {
    return node.with(
        node.isRecorded() ? this::addWritten : service -> addTo(node.instance(service)).source());
  }

  /** Returns a service with what people have written about all its instances. */
  private ServiceRegistration addWritten(ServiceRegistration service) {
    Optional<SharedMetadata> written =
        shared(service.product(), service.service()).filter(one -> !one.isRegistered());
    return written.isEmpty() || !service.metadata().isEmpty()
        ? service
        : service.with(written.get().metadata());
  }

  /** Returns an instance with what is known about it, unless its registration has that already. */
  Instance addTo(Instance instance) {
    ServiceRegistration source = instance.source();
    if (!source.metadata().isEmpty()) {
      return instance;
    }
    InstanceMetadata found = of(source.product(), source.service(), instance);
    return found.isEmpty()
        ? instance
        : new Instance(instance.node(), instance.addr(), instance.port(), source.with(found));
  }

  /** Returns whether nothing is published. */
  public boolean isEmpty() {
    return shared.isEmpty() && own.isEmpty();
  }

  /**
   * Returns the keys of nodes that the cluster does not know any more, and those that registrations
   * have made of services that no node runs.
   */
  public Set<Key> unused(Snapshot cluster) {
    Set<Key> unused = new TreeSet<>();
    forEach(
        (product, node) -> {
          if (cluster.node(node.node()).isEmpty()) {
            unused.add(NodeMetadata.key(product, node.node(), node.service()));
          }
        });
    shared.forEach(
        (name, content) -> {
          String product = name.substring(0, name.indexOf('/'));
          String service = name.substring(product.length() + 1);
          if (content.isRegistered()
              && !cluster.catalog().services(product).contains(service)
              && cluster.view().instances(product, service).isEmpty()) {
            unused.add(SharedMetadata.key(product, service));
          }
        });
    return unused;
  }

  /** Passes everything that nodes have published of their own instances, with its product. */
  public void forEach(BiConsumer<String, NodeMetadata> action) {
    own.forEach(
        (name, nodes) -> {
          String product = name.substring(0, name.indexOf('/'));
          nodes.values().forEach(node -> action.accept(product, node));
        });
  }
}
