package io.github.serfhandler.service.tags;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The entries of the node's tags that serf-handler has added, so that it withdraws no others.
 * Immutable.
 *
 * @param services its entries of the tag {@code svc}
 * @param products the last value of the tag {@code products} that was not empty
 * @param added its entries of that tag
 * @param down its entries of the tag {@code down}
 * @param starting those of its services that are excluded from fail-open
 */
public record ManagedTags(
    Set<String> services,
    String products,
    Set<String> added,
    Set<String> down,
    Set<String> starting) {
  private static final String ADDED_PRODUCTS = "added_products";

  /** Nothing. */
  public static final ManagedTags NONE =
      new ManagedTags(Set.of(), "", Set.of(), Set.of(), Set.of());

  public ManagedTags {
    services = Set.copyOf(services);
    added = Set.copyOf(added);
    down = Set.copyOf(down);
    starting = Set.copyOf(starting);
  }

  /** Reads what {@link #json} returned. */
  public static ManagedTags parse(JsonValue json) {
    return new ManagedTags(
        texts(json.required(ServiceTags.SVC)),
        json.required(ServiceTags.PRODUCTS).asText(),
        texts(json.required(ADDED_PRODUCTS)),
        texts(json.required(ServiceTags.DOWN)),
        texts(json.asObject().member(ServiceTags.STARTING).orElse(JsonArray.EMPTY)));
  }

  private static Set<String> texts(JsonValue array) {
    Set<String> texts = new HashSet<>();
    array.asArray().forEach(text -> texts.add(text.asText()));
    return texts;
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

  /** Returns the same with another entry of the tag {@code svc}. */
  public ManagedTags withService(String entry) {
    Set<String> all = new HashSet<>(services);
    all.add(entry);
    return new ManagedTags(all, products, added, down, starting);
  }

  /** Returns the same with other services that are excluded from fail-open. */
  public ManagedTags withStarting(Set<String> entries) {
    return new ManagedTags(services, products, added, down, entries);
  }

  /** Returns the same with the products of these tags, if they have any. */
  public ManagedTags withProducts(ServiceTags tags) {
    String text = products(tags);
    return text.isEmpty() ? this : new ManagedTags(services, text, added, down, starting);
  }

  /** Returns the tags without products that serf-handler added and that no service has. */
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
   * Returns the tags with the last products if they have none and there is space: Serf forgets
   * products that were set at run time.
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

  /** Returns the own entries after a change of the tags. */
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

  /** Returns the entries that describe a service: another tag may set its address. */
  public static List<String> entries(ServiceRegistration service) {
    return List.of(
        service.toString(),
        new ServiceRegistration(service.product(), service.service(), service.port()).toString());
  }
}
