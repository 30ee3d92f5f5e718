package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.Node;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * Makes the same change to all nodes of a cluster, and remembers the results: the next time, most
 * nodes are the same objects. Used by one thread.
 */
final class NodeChanges {
  private final UnaryOperator<Node> change;
  private IdentityHashMap<Node, Node> known = new IdentityHashMap<>();

  NodeChanges(UnaryOperator<Node> change) {
    this.change = change;
  }

  void apply(List<Node> nodes) {
    IdentityHashMap<Node, Node> next = new IdentityHashMap<>(nodes.size());
    nodes.replaceAll(
        node -> {
          Node result = known.get(node);
          next.put(node, result == null ? change.apply(node) : result);
          return next.get(node);
        });
    known = next;
  }

  /** Makes the change again for all nodes, because the result would be another one. */
  void forget() {
    known = new IdentityHashMap<>();
  }
}
