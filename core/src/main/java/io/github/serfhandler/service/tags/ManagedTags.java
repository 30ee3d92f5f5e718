package io.github.serfhandler.service.tags;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The entries that serf-handler has added to the node's Serf tags. They are tracked so that it
 * never withdraws other entries. Immutable.
 *
 * @param services the entries added to the tag {@code svc}
 * @param products the last non-empty value of the tag {@code products}
 * @param added the entries added to the tag {@code products}
 * @param down the entries added to the tag {@code down}
 * @param starting the managed services that are excluded from fail-open
 */
public record ManagedTags(
    Set<String> services,
    String products,
    Set<String> added,
    Set<String> down,
    Set<String> starting) {
  private static final String ADDED_PRODUCTS = "added_products";

  /** No managed entries. */
  public static final ManagedTags NONE =
      new ManagedTags(Set.of(), "", Set.of(), Set.of(), Set.of());

  public ManagedTags {
    services = Set.copyOf(services);
    added = Set.copyOf(added);
    down = Set.copyOf(down);
    starting = Set.copyOf(starting);
  }

  /** Parses the result of {@link #json}. */
  public static ManagedTags parse(JsonValue json) {
    return new ManagedTags(
        texts(json.required(ServiceTags.SVC)),
        json.required(ServiceTags.PRODUCTS).asText(),
        texts(json.required(ADDED_PRODUCTS)),
        texts(json.required(ServiceTags.DOWN)),
        texts(json.asObject().member(ServiceTags.STARTING).orElse(JsonArray.EMPTY)));
  }

  private static Set<String> texts(JsonValue array) {
    return Set.copyOf(Json.texts(array));
  }

  public JsonObject json() {
    return JsonObject.builder()
        .put(ServiceTags.SVC, sorted(services))
        .put(ServiceTags.PRODUCTS, products)
        .put(ADDED_PRODUCTS, sorted(added))
        .put(ServiceTags.DOWN, sorted(down))
        .put(ServiceTags.STARTING, sorted(starting))
        .build();
  }

  private static JsonArray sorted(Set<String> texts) {
    return JsonArray.ofTexts(texts.stream().sorted().toList());
  }

  /** Returns a copy with one more entry of the tag {@code svc}. */
  public ManagedTags withService(String entry) {
    return new ManagedTags(union(services, Set.of(entry)), products, added, down, starting);
  }

  /** Returns a copy that also manages the entries of an earlier state. */
  public ManagedTags including(ManagedTags earlier) {
    return new ManagedTags(
        union(services, earlier.services),
        products,
        union(added, earlier.added),
        union(down, earlier.down),
        starting);
  }

  private static Set<String> union(Set<String> one, Set<String> other) {
    Set<String> all = new HashSet<>(one);
    all.addAll(other);
    return all;
  }

  /** Returns a copy with another set of services that are excluded from fail-open. */
  public ManagedTags withStarting(Set<String> entries) {
    return new ManagedTags(services, products, added, down, entries);
  }

  /** Returns a copy that remembers the products of these tags, if they have any. */
  public ManagedTags withProducts(ServiceTags tags) {
    String text = products(tags);
    return text.isEmpty() ? this : new ManagedTags(services, text, added, down, starting);
  }

  /** Returns the tags without the products that serf-handler added and that no service uses. */
  ServiceTags withoutUnusedProducts(ServiceTags tags, Set<String> used) {
    List<String> kept = new ArrayList<>(NameRules.names(products(tags)));
    return kept.removeIf(product -> added.contains(product) && !used.contains(product))
            && !kept.isEmpty()
        ? tags.with(ServiceTags.PRODUCTS, String.join(":", kept))
        : tags;
  }

  private static String products(ServiceTags tags) {
    return tags.all().getOrDefault(ServiceTags.PRODUCTS, "").strip();
  }

  /**
   * Restores the last known products if the tags have none and there is space. The Serf agent does
   * not keep products that were set at run time.
   */
  public ServiceTags restoreProducts(ServiceTags tags) {
    ServiceTags restored = tags.with(ServiceTags.PRODUCTS, products);
    return products(tags).isEmpty() && Node.encodedSize(restored.all()) <= Node.MAX_TAG_BYTES
        ? restored
        : tags;
  }

  /** Returns whether the tags have all entries that serf-handler has added. */
  public boolean areIn(ServiceTags tags) {
    return tags.entries(ServiceTags.SVC).containsAll(services)
        && tags.entries(ServiceTags.DOWN).containsAll(down);
  }

  /** Returns the managed entries after a change of the tags. */
  ManagedTags after(ServiceTags before, ServiceTags after) {
    return new ManagedTags(
            own(services, before.entries(ServiceTags.SVC), after.entries(ServiceTags.SVC)),
            products,
            own(added, NameRules.names(products(before)), NameRules.names(products(after))),
            own(down, before.entries(ServiceTags.DOWN), after.entries(ServiceTags.DOWN)),
            starting)
        .withProducts(after);
  }

  private static Set<String> own(Set<String> own, List<String> before, List<String> after) {
    Set<String> result = new HashSet<>(after);
    result.removeIf(entry -> before.contains(entry) && !own.contains(entry));
    return result;
  }

  /**
   * Returns the tag entries that can denote a service: with and without its address, because
   * another tag may set the address.
   */
  public static List<String> entries(ServiceRegistration service) {
    return List.of(
        service.toString(),
        new ServiceRegistration(service.product(), service.service(), service.port()).toString());
  }
}
