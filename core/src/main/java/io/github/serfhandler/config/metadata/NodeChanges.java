package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Node;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Applies a function to all nodes of a catalog and caches the results by identity, since most nodes
 * are the same objects in the next catalog. Confined to one thread.
 */
final class NodeChanges {
  private final UnaryOperator<Node> change;
  private IdentityHashMap<Node, Node> known = new IdentityHashMap<>();

  NodeChanges(UnaryOperator<Node> change) {
    this.change = change;
  }

  void apply(List<Node> nodes) {
    IdentityHashMap<Node, Node> next = new IdentityHashMap<>(nodes.size());
    nodes.replaceAll(node -> {
      Node result = known.get(node);
      next.put(node, result == null ? change.apply(node) : result);
      return next.get(node);
    });
    known = next;
  }

  /** Clears the cache, for use when the function would give different results. */
  void invalidate() {
    known = new IdentityHashMap<>();
  }
}
