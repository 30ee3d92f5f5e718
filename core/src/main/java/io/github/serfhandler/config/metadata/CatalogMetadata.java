package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.TagReader;
import io.github.serfhandler.util.Addresses;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/**
 * Enriches a catalog with the service metadata that nodes have published, so that every view of the
 * services has the tags, metadata and weights that applications registered. Confined to one thread,
 * except {@link #use}.
 */
public final class CatalogMetadata implements UnaryOperator<Catalog> {
  // The metadata keys that replicate the fields weight and haproxy_check of a service definition.
  public static final String WEIGHT = "serf_handler_weight";
  public static final String CHECK = "serf_handler_haproxy_check";

  private volatile PublishedMetadata latest;

  // The last result.
  private PublishedMetadata published = PublishedMetadata.NONE;
  private Catalog ofTags = Catalog.EMPTY;
  private Catalog complete = Catalog.EMPTY;

  private final NodeChanges described = new NodeChanges(node -> published.addTo(node));
  private final NodeChanges options = new NodeChanges(n -> n.with(CatalogMetadata::withOptions));
  private final ServiceWeights weights = new ServiceWeights();

  /** Creates an enricher with the given published metadata. */
  public CatalogMetadata(PublishedMetadata published) {
    latest = published;
  }

  /** Replaces the published metadata. Any thread may call this. */
  public void use(PublishedMetadata next) {
    latest = next;
  }

  /** Returns the enriched catalog. The same object is returned as long as nothing has changed. */
  @Override
  @SuppressWarnings("ReferenceEquality") // Unchanged values are the same object.
  public Catalog apply(Catalog catalog) {
    PublishedMetadata next = latest;
    if (next != published) {
      published = next;
      described.invalidate();
    } else if (catalog == ofTags) {
      return complete;
    }
    List<Node> nodes = new ArrayList<>(catalog.nodes());
    if (!next.isEmpty()) {
      described.apply(nodes);
    }
    options.apply(nodes);
    weights.apply(nodes);
    nodes.removeIf(node -> node == catalog.node(node.name()).orElse(null));
    ofTags = catalog;
    complete = catalog.with(nodes);
    return complete;
  }

  /** Adds the published metadata to an instance that its node's tags do not currently describe. */
  public Instance apply(Instance instance) {
    return latest.addTo(instance);
  }

  /** Overrides the tags' weight and check. Any member can send metadata, so it is validated. */
  private static ServiceRegistration withOptions(ServiceRegistration one) {
    Map<String, String> meta = one.metadata().labels().meta();
    if (!meta.containsKey(WEIGHT) && !meta.containsKey(CHECK)) {
      return one;
    }
    int weight = Addresses.number(meta.getOrDefault(WEIGHT, ""));
    String check = meta.getOrDefault(CHECK, "");
    return new ServiceRegistration(
        one.product(),
        one.service(),
        one.port(),
        weight >= 0 && weight <= ServiceRegistration.MAX_WEIGHT ? weight : one.weight(),
        TagReader.isCheck(check) ? check : one.check(),
        one.addr(),
        one.down(),
        one.starting(),
        one.metadata(),
        one.reason());
  }
}
