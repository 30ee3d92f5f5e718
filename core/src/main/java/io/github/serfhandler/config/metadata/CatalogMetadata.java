package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Enriches a catalog with the service metadata that nodes have published, so that every view of the
 * services has the tags, metadata and weights that applications registered. Confined to one thread,
 * except {@link #use}.
 */
public final class CatalogMetadata implements UnaryOperator<Catalog> {
  private volatile PublishedMetadata latest;

  // The last result.
  private PublishedMetadata published = PublishedMetadata.NONE;
  private Catalog ofTags = Catalog.EMPTY;
  private Catalog complete = Catalog.EMPTY;

  private final NodeChanges described = new NodeChanges(node -> published.addTo(node));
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
}
