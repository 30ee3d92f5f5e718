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
 * <p>An instance has the metadata that its own node published for it ({@link NodeMetadata}), or
 * else the metadata that all instances have in common ({@link SharedMetadata}).
 */
public final class PublishedMetadata {
  /** Empty metadata. */
  public static final PublishedMetadata NONE = new PublishedMetadata(Map.of(), Map.of());

  /** The shared metadata by {@code PRODUCT/SERVICE}. */
  private final Map<String, SharedMetadata> shared = new HashMap<>();

  /** The per-node metadata by {@code PRODUCT/SERVICE} and node name. */
  private final Map<String, Map<String, NodeMetadata>> own = new HashMap<>();

  /** Creates the metadata from the parsed contents of its keys. */
  public PublishedMetadata(Map<Key, SharedMetadata> shared, Map<Key, NodeMetadata> own) {
    shared.forEach((key, content) ->
        this.shared.put(
            name(key.product(), key.name().substring(SharedMetadata.KEY_PREFIX.length())),
            content));
    own.forEach((key, content) ->
        this.own
            .computeIfAbsent(name(key.product(), content.service()), name -> new HashMap<>())
            .put(content.node(), content));
  }

  private static String name(String product, String service) {
    return product + "/" + service;
  }

  /** Returns the metadata of an instance. */
  public InstanceMetadata of(String product, String service, Instance instance) {
    InstanceMetadata found = own(product, service, instance);
    return found != null
        ? found
        : shared(product, service).map(SharedMetadata::metadata).orElse(InstanceMetadata.NONE);
  }

  /**
   * Returns whether an instance uses the shared metadata because its node has published none for
   * it.
   */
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
        node.instances().get(NodeMetadata.instanceId(instance.addr(), instance.port()));
    return found != null || instance.source().addr() != null
        ? found
        : node.instances().get(NodeMetadata.instanceId(null, instance.port()));
  }

  /** Returns what all instances of a service have in common. */
  public Optional<SharedMetadata> shared(String product, String service) {
    return Optional.ofNullable(shared.get(name(product, service)));
  }

  /**
   * Returns the metadata that a node has published for its instances of a service, by {@link
   * NodeMetadata#instanceId}.
   */
  public SortedMap<String, InstanceMetadata> ofNode(String product, String service, String node) {
    NodeMetadata found = own.getOrDefault(name(product, service), Map.of()).get(node);
    return found == null ? Collections.emptySortedMap() : found.instances();
  }

  /**
   * Returns the node with metadata added to its services, or the same object if there is nothing to
   * add. If the node has a service record, the record supersedes the metadata that the node
   * published as keys.
   */
  Node addTo(Node node) {
    return node.with(
        node.isRecorded() ? this::addWritten : service -> addTo(node.instance(service)).source());
  }

  /** Adds the shared metadata that a user has written for all instances of a service. */
  private ServiceRegistration addWritten(ServiceRegistration service) {
    Optional<SharedMetadata> written =
        shared(service.product(), service.service()).filter(one -> !one.isRegistered());
    return written.isEmpty() || !service.metadata().isEmpty()
        ? service
        : service.with(written.get().metadata());
  }

  /** Adds the published metadata to an instance, unless its registration already has metadata. */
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
   * Returns the obsolete keys: those of nodes that are not in the cluster, and those that
   * registrations created for services that no node runs.
   */
  public Set<Key> unused(Snapshot cluster) {
    Set<Key> unused = new TreeSet<>();
    forEach((product, node) -> {
      if (cluster.node(node.node()).isEmpty()) {
        unused.add(NodeMetadata.key(product, node.node(), node.service()));
      }
    });
    shared.forEach((name, content) -> {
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

  /** Calls {@code action} with the product and the metadata for each per-node entry. */
  public void forEach(BiConsumer<String, NodeMetadata> action) {
    own.forEach((name, nodes) -> {
      String product = name.substring(0, name.indexOf('/'));
      nodes.values().forEach(node -> action.accept(product, node));
    });
  }
}
