package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Adds to the services of a catalog what nodes have published of them, so that everything that
 * shows services knows the tags, metadata and weights that their applications have registered. Used
 * by one thread, except {@link #use}.
 */
public final class CatalogMetadata implements UnaryOperator<Catalog> {
  private volatile PublishedMetadata latest;

  // The last result.
  private PublishedMetadata published = PublishedMetadata.NONE;
  private Catalog ofTags = Catalog.EMPTY;
  private Catalog complete = Catalog.EMPTY;

  private final NodeChanges described = new NodeChanges(node -> published.addTo(node));
  private final ServiceWeights weights = new ServiceWeights();

  /** Creates one that knows what all nodes have published. */
  public CatalogMetadata(PublishedMetadata published) {
    latest = published;
  }

  /** Uses what all nodes have published now. Any thread may call this. */
  public void use(PublishedMetadata next) {
    latest = next;
  }

  /** Returns the complete catalog; the same object again while nothing has changed. */
  @Override
  @SuppressWarnings("ReferenceEquality") // What is unchanged is the same object.
  public Catalog apply(Catalog catalog) {
    PublishedMetadata next = latest;
    if (next != published) {
      published = next;
      described.forget();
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

  /**
   * Returns an instance that the tags of its node do not describe now, with what is known of it.
   */
  public Instance apply(Instance instance) {
    return latest.addTo(instance);
  }
}
