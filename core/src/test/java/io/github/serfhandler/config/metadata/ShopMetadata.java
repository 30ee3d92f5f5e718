package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.config.Key;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/** Builds the published metadata for services of the product {@code shop}. */
public final class ShopMetadata {
  private final Map<Key, SharedMetadata> shared = new HashMap<>();
  private final Map<Key, NodeMetadata> own = new HashMap<>();

  /** Adds user-written metadata that applies to all instances of a service. */
  public ShopMetadata shared(String service, ServiceMetadata labels) {
    shared.put(
        SharedMetadata.key("shop", service),
        new SharedMetadata(new InstanceMetadata(labels), false));
    return this;
  }

  /**
   * Adds the metadata that a node has published for its instances, keyed by port or by address and
   * port.
   */
  public ShopMetadata own(String node, String service, Map<String, InstanceMetadata> instances) {
    own.put(
        NodeMetadata.key("shop", node, service),
        new NodeMetadata(node, service, new TreeMap<>(instances)));
    return this;
  }

  public PublishedMetadata build() {
    return new PublishedMetadata(shared, own);
  }
}
