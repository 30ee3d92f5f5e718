package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.TagProblem;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The products (namespaces) that the settings select for this node. Immutable.
 *
 * @param products the products to subscribe to, or {@code *}; empty to use the {@code products} tag
 *     of the local Serf agent
 * @param observed the products to observe, or {@code *}
 */
public record ProductSelection(Optional<List<String>> products, List<String> observed) {

  public ProductSelection {
    products = products.map(List::copyOf);
    observed = List.copyOf(observed);
  }

  /**
   * Resolves this selection to the subscription of the named Serf agent.
   *
   * @param recent products that {@code *} includes although no node currently has them
   * @throws IllegalArgumentException if a name is illegal; the message is one line
   */
  public ProductSubscription subscription(Catalog catalog, String agentName, Set<String> recent) {
    Set<String> all = new TreeSet<>(catalog.products());
    all.addAll(recent);
    List<String> subscribed = subscribed(catalog, agentName);
    boolean isOfAll = subscribed.contains(ProductSubscription.ALL);
    return new ProductSubscription(
        new TreeSet<>(isOfAll ? with(subscribed, all) : subscribed),
        new TreeSet<>(observed.contains(ProductSubscription.ALL) ? with(observed, all) : observed),
        isOfAll);
  }

  /**
   * Returns the effective subscription from which a node renders its files.
   *
   * <p>It contains the currently selected products. While that list may be {@link #isIncomplete
   * incomplete}, it also contains the products in {@code last}.
   *
   * <p>The first product is the default product, which must not change when a tag is lost or a
   * product is added. The order is therefore: the products in the node's own tag (or {@code last}
   * if the list is incomplete), those in the settings, those in {@code last}, and then all others
   * by name.
   *
   * @param recent products that {@code *} includes although no node currently has them
   * @param last the last complete list of products, in order
   */
  ProductSubscription subscription(
      Catalog catalog, Node self, Set<String> recent, List<String> last) {
    ProductSubscription selected = subscription(catalog, self.name(), recent);
    boolean isIncomplete = isIncomplete(catalog, self.name());
    Set<String> shown = new TreeSet<>(selected.products());
    if (isIncomplete) {
      shown.addAll(last);
    }
    Set<String> ordered = new LinkedHashSet<>(isIncomplete ? last : self.products());
    ordered.addAll(products.orElse(List.of()));
    ordered.addAll(last);
    ordered.retainAll(shown);
    ordered.addAll(shown);
    return new ProductSubscription(ordered, selected.observed(), selected.open() || isIncomplete);
  }

  private static Collection<String> with(List<String> names, Set<String> all) {
    Set<String> products = new TreeSet<>(all);
    products.addAll(names);
    products.remove(ProductSubscription.ALL);
    return products;
  }

  private List<String> subscribed(Catalog catalog, String agentName) {
    if (products.isPresent()) {
      return products.get();
    }
    Optional<Node> self = catalog.node(agentName);
    if (self.isEmpty()) {
      return List.of();
    }
    String tag = self.get().tags().getOrDefault("products", "");
    return NameRules.names(tag).contains(ProductSubscription.ALL)
        ? List.of(ProductSubscription.ALL)
        : self.get().products();
  }

  /**
   * Returns the product list to save as a fallback for later passes. This is the current list,
   * unless that is {@link #isIncomplete incomplete} or the settings name every product; then {@code
   * last} is returned. The default product stays first even while no node has it, because it may
   * return.
   */
  List<String> productsToSave(
      Catalog catalog, String agentName, ProductSubscription shown, List<String> last) {
    boolean isFixed = products.isPresent() && !products.get().contains(ProductSubscription.ALL);
    if (isFixed || isIncomplete(catalog, agentName)) {
      return last;
    }
    List<String> next = new ArrayList<>(shown.products());
    if (shown.open() && !last.isEmpty() && !next.contains(last.get(0))) {
      next.add(0, last.get(0));
    }
    return next;
  }

  /**
   * Returns whether the subscription may be incomplete: the {@code products} tag of the Serf agent
   * is missing or illegal, or all products are selected and the agent knows no other node.
   */
  private boolean isIncomplete(Catalog catalog, String agentName) {
    List<String> subscribed = subscribed(catalog, agentName);
    if (subscribed.contains(ProductSubscription.ALL)) {
      return catalog.nodes().size() <= 1;
    } else if (products.isPresent()) {
      return false;
    }
    for (TagProblem problem : catalog.node(agentName).map(Node::problems).orElse(List.of())) {
      if (problem.tag().equals("products")) {
        return true;
      }
    }
    return subscribed.isEmpty();
  }
}
