package io.github.serfhandler.catalog;

import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The products whose services are visible to a node. Immutable. A node sees all services of a
 * subscribed product, but only the service {@code public} of an observed product.
 *
 * @param products the subscribed products; the first is the default product
 * @param observed the products that are observed but not subscribed
 * @param open whether the node may also be subscribed to unlisted products, either because it
 *     subscribes to all products (including those that no node currently has) or because its tag is
 *     unreadable
 */
public record ProductSubscription(Set<String> products, Set<String> observed, boolean open) {
  /** The name of the only service of an observed product that is visible. */
  public static final String PUBLIC = "public";

  /** The wildcard that stands for every product of the cluster in a list of products. */
  public static final String ALL = "*";

  /** The subscription to no products. */
  public static final ProductSubscription NONE = of(List.of(), List.of());

  /**
   * Copies and checks the names; keeps their order.
   *
   * @throws IllegalArgumentException for an illegal name; the message is one line
   */
  public ProductSubscription {
    Set<String> subscribed = legal(products);
    Set<String> onlyObserved = legal(observed);
    onlyObserved.removeAll(subscribed);
    products = Collections.unmodifiableSet(subscribed);
    observed = Collections.unmodifiableSet(onlyObserved);
  }

  /** Also compares the order of the products. */
  @Override
  public boolean equals(Object other) {
    return other instanceof ProductSubscription that
        && open == that.open
        && observed.equals(that.observed)
        && List.copyOf(products).equals(List.copyOf(that.products));
  }

  @Override
  public int hashCode() {
    return products.hashCode();
  }

  /**
   * Returns a subscription to exactly these products. The names are validated as in the
   * constructor.
   */
  public static ProductSubscription of(Collection<String> products, Collection<String> observed) {
    return new ProductSubscription(
        new LinkedHashSet<>(products), new LinkedHashSet<>(observed), false);
  }

  private static Set<String> legal(Collection<String> names) {
    Set<String> legal = new LinkedHashSet<>();
    for (String name : names) {
      legal.add(NameRules.requireLegal("product", name));
    }
    return legal;
  }

  /** Returns whether a product is subscribed or observed. */
  public boolean sees(String product) {
    return products.contains(product) || observed.contains(product);
  }

  /** Returns whether a service is visible with this subscription. */
  public boolean sees(String product, String service) {
    return products.contains(product) || (service.equals(PUBLIC) && observed.contains(product));
  }

  @Override
  public String toString() {
    return "subscribed " + products + ", observed " + observed;
  }
}
