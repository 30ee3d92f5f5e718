package io.github.serfhandler.catalog;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toSet;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * The services that are visible to one node. Immutable.
 *
 * @param products the sorted instances by product and service. Every subscribed product is present,
 *     even without services; every service has at least one instance
 * @param down the instances that are omitted from {@code products} because they are out of
 *     rotation, in the same structure; contains only products and services that have such an
 *     instance
 * @param retained the instances that are in {@code products} only because the mass-loss guard
 *     retains them
 */
public record View(
    SortedMap<String, SortedMap<String, List<Instance>>> products,
    SortedMap<String, SortedMap<String, List<Instance>>> down,
    List<RetainedInstance> retained) {
  /** A view with no products. */
  public static final View EMPTY = new View(new TreeMap<>(), List.of());

  /**
   * Copies the maps, sorts the instances, and drops duplicate instances and empty services.
   *
   * @throws IllegalArgumentException if a product or service name is illegal
   */
  public View {
    products = copyOf(products);
    down = down.isEmpty() ? Collections.emptySortedMap() : copyOf(down);
    retained = List.copyOf(retained);
  }

  /** Creates a view in which no instance is out of rotation. */
  public View(
      SortedMap<String, SortedMap<String, List<Instance>>> products,
      List<RetainedInstance> retained) {
    this(products, Collections.emptySortedMap(), retained);
  }

  private static SortedMap<String, SortedMap<String, List<Instance>>> copyOf(
      SortedMap<String, SortedMap<String, List<Instance>>> products) {
    SortedMap<String, SortedMap<String, List<Instance>>> copy = new TreeMap<>();
    products.forEach((product, services) -> {
      SortedMap<String, List<Instance>> lists = new TreeMap<>();
      services.forEach((service, instances) -> {
        if (!instances.isEmpty()) {
          lists.put(NameRules.requireLegal("service", service), SortedInstances.of(instances));
        }
      });
      copy.put(
          NameRules.requireLegal("product", product), Collections.unmodifiableSortedMap(lists));
    });
    return Collections.unmodifiableSortedMap(copy);
  }

  /**
   * Returns the retained instances.
   *
   * @deprecated Use {@link #retained}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public List<Held> held() {
    return retained.stream()
        .map(one -> new Held(one.product(), one.service(), one.instance(), one.until()))
        .toList();
  }

  /** Returns the services of a product; empty if there are none. */
  public SortedMap<String, List<Instance>> services(String product) {
    return products.getOrDefault(product, Collections.emptySortedMap());
  }

  /** Returns the instances of a service; empty if there are none. */
  public List<Instance> instances(String product, String service) {
    return services(product).getOrDefault(service, List.of());
  }

  /** Returns the instances of a service that are out of rotation; empty if there are none. */
  public List<Instance> down(String product, String service) {
    return down.getOrDefault(product, Collections.emptySortedMap())
        .getOrDefault(service, List.of());
  }

  /** Returns whether a service has the given instance, in or out of rotation. */
  boolean has(String product, String service, Instance instance) {
    return Collections.binarySearch(instances(product, service), instance) >= 0
        || Collections.binarySearch(down(product, service), instance) >= 0;
  }

  /** Returns the sorted instances of a service, including those out of rotation. */
  List<Instance> withDown(String product, String service) {
    List<Instance> shown = instances(product, service);
    List<Instance> leftOut = down(product, service);
    if (leftOut.isEmpty()) {
      return shown;
    }
    List<Instance> all = new ArrayList<>(shown);
    all.addAll(leftOut);
    Collections.sort(all);
    return all;
  }

  /**
   * Returns a view in which the instances that are out of rotation are merged into {@code
   * products}.
   */
  public View withDown() {
    if (down.isEmpty()) {
      return this;
    }
    SortedMap<String, SortedMap<String, List<Instance>>> all = mutableCopy(products);
    down.forEach((product, services) ->
        services.forEach((service, instances) -> add(all, product, service, instances)));
    return new View(all, retained);
  }

  /** Returns a copy in which {@code by} has been applied to every instance in {@code products}. */
  public View with(UnaryOperator<Instance> by) {
    SortedMap<String, SortedMap<String, List<Instance>>> changed = mutableCopy(products);
    for (SortedMap<String, List<Instance>> services : changed.values()) {
      services.replaceAll((service, instances) -> instances.stream().map(by).toList());
    }
    return new View(changed, down, retained);
  }

  /**
   * Returns a copy in which the named services keep only the instances with an accepted verdict.
   * The others are out of rotation, or removed altogether if they were only retained.
   */
  View keeping(
      Set<String> services, Function<Instance, Verdict> verdicts, Predicate<Verdict> isKept) {
    SortedMap<String, SortedMap<String, List<Instance>>> used = mutableCopy(products);
    SortedMap<String, SortedMap<String, List<Instance>>> unused = mutableCopy(down);
    for (String name : services) {
      String[] parts = name.split("/", 2);
      List<Instance> all = instances(parts[0], parts[1]);
      List<Instance> kept = new ArrayList<>();
      for (Instance one : all) {
        Verdict verdict = verdicts.apply(one);
        if (isKept.test(verdict)) {
          kept.add(one);
        } else if (verdict.isAnnounced()) {
          add(unused, parts[0], parts[1], List.of(one));
        }
      }
      Objects.requireNonNull(used.get(parts[0]))
          .put(parts[1], kept.size() < all.size() ? kept : all);
    }
    return new View(
        used,
        unused,
        retained.stream().filter(one -> isKept.test(verdicts.apply(one.instance()))).toList());
  }

  /** Returns a copy that also has the given instances in rotation. */
  View retaining(List<RetainedInstance> added) {
    if (added.isEmpty()) {
      return this;
    }
    SortedMap<String, SortedMap<String, List<Instance>>> all = mutableCopy(products);
    for (RetainedInstance one : added) {
      add(all, one.product(), one.service(), List.of(one.instance()));
    }
    return new View(all, down, added);
  }

  /** Calls an action with each {@code PRODUCT/SERVICE} and its instances in rotation. */
  public void forEachService(BiConsumer<String, List<Instance>> action) {
    products.forEach((product, services) ->
        services.forEach((service, all) -> action.accept(product + "/" + service, all)));
  }

  /** Returns a copy whose maps can be changed. */
  static SortedMap<String, SortedMap<String, List<Instance>>> mutableCopy(
      SortedMap<String, SortedMap<String, List<Instance>>> products) {
    SortedMap<String, SortedMap<String, List<Instance>>> copy = new TreeMap<>(products);
    copy.replaceAll((product, services) -> new TreeMap<>(services));
    return copy;
  }

  /** Adds instances to a service of a {@link #mutableCopy}. */
  static void add(
      SortedMap<String, SortedMap<String, List<Instance>>> products,
      String product,
      String service,
      List<Instance> instances) {
    if (instances.isEmpty()) {
      return;
    }
    SortedMap<String, List<Instance>> services =
        products.computeIfAbsent(product, name -> new TreeMap<>());
    List<Instance> present = services.getOrDefault(service, List.of());
    List<Instance> all = present instanceof ArrayList ? present : new ArrayList<>(present);
    all.addAll(instances);
    services.put(service, all);
  }

  /** Returns the number of instances. */
  public int size() {
    return all().size();
  }

  /** Returns the instances of all services. */
  public List<Instance> all() {
    List<Instance> all = new ArrayList<>();
    for (SortedMap<String, List<Instance>> services : products.values()) {
      services.values().forEach(all::addAll);
    }
    return all;
  }

  /**
   * @deprecated Use {@link #retained}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Map<String, Set<Instance>> retainedByService() {
    return retained.stream()
        .collect(
            groupingBy(
                RetainedInstance::serviceName, mapping(RetainedInstance::instance, toSet())));
  }
}
