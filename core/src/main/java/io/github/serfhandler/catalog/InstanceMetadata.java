package io.github.serfhandler.catalog;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What an application has registered of one instance of its service, beyond its place. Immutable.
 *
 * @param labels its tags and metadata
 * @param taggedAddresses other places where it can be reached, by the name of a network, as {@code
 *     wan}
 * @param weights its share of the load as its application has registered it; {@link Weights#NONE}
 *     if only the tags of its node have one
 * @param isWarning whether a check warns, so that it works and needs attention
 * @param listing its IDs and checks; only in the record of its node
 * @param checks what its checks tell other nodes; only in the record of its node
 */
public record InstanceMetadata(
    ServiceMetadata labels,
    SortedMap<String, TaggedAddress> taggedAddresses,
    Weights weights,
    boolean isWarning,
    Listing listing,
    CheckProfile checks) {
  /** Nothing beyond place and state. */
  public static final InstanceMetadata NONE = new InstanceMetadata(ServiceMetadata.NONE);

  private static final int MAX_ADDRESSES = 16;
  private static final int MAX_NAME = 255;
  private static final int MAX_WEIGHT = 65_535;

  /** A place where a service can be reached: a host name or an address, and a port. Immutable. */
  public record TaggedAddress(String address, int port) {}

  /** The shares of the load while all checks pass and while one warns; 0 for none. Immutable. */
  public record Weights(int passing, int warning) {
    /** Not registered. */
    public static final Weights NONE = new Weights(-1, -1);

    /** Returns the share that an instance has now. */
    public int now(InstanceMetadata instance) {
      return instance.isWarning() ? warning : passing;
    }

    /** Returns the larger one. */
    public int max() {
      return Math.max(passing, warning);
    }
  }

  public InstanceMetadata {
    taggedAddresses =
        taggedAddresses.isEmpty()
            ? Collections.emptySortedMap()
            : Collections.unmodifiableSortedMap(new TreeMap<>(taggedAddresses));
  }

  /** Creates one without a {@link CheckProfile}. */
  public InstanceMetadata(
      ServiceMetadata labels,
      SortedMap<String, TaggedAddress> taggedAddresses,
      Weights weights,
      boolean isWarning,
      Listing listing) {
    this(labels, taggedAddresses, weights, isWarning, listing, CheckProfile.NONE);
  }

  /** Creates one without a listing. */
  public InstanceMetadata(
      ServiceMetadata labels,
      SortedMap<String, TaggedAddress> taggedAddresses,
      Weights weights,
      boolean isWarning) {
    this(labels, taggedAddresses, weights, isWarning, Listing.NONE);
  }

  /** Returns the same with other tags and metadata. */
  public InstanceMetadata with(ServiceMetadata others) {
    return new InstanceMetadata(others, taggedAddresses, weights, isWarning, listing, checks);
  }

  /** Returns the same with another listing. */
  public InstanceMetadata with(Listing other) {
    return listing.equals(other)
        ? this
        : new InstanceMetadata(labels, taggedAddresses, weights, isWarning, other, checks);
  }

  /** Returns the same with another profile of its checks. */
  public InstanceMetadata with(CheckProfile other) {
    return other.isEmpty() && checks.isEmpty()
        ? this
        : new InstanceMetadata(labels, taggedAddresses, weights, isWarning, listing, other);
  }

  /** Creates one with tags and metadata only. */
  public InstanceMetadata(ServiceMetadata labels) {
    this(labels, Collections.emptySortedMap(), Weights.NONE, /* isWarning= */ false);
  }

  /** Returns the same with or without a check that warns. */
  public InstanceMetadata withWarning(boolean warns) {
    return new InstanceMetadata(labels, taggedAddresses, weights, warns, listing, checks);
  }

  /** Returns the same with other shares of the load. */
  public InstanceMetadata with(Weights others) {
    return weights.equals(others)
        ? this
        : new InstanceMetadata(labels, taggedAddresses, others, isWarning, listing, checks);
  }

  /** Returns whether its application has registered its share of the load. */
  public boolean hasWeights() {
    // The first call of a record's equals takes 10 ms, which each event would pay.
    return weights.passing != Weights.NONE.passing || weights.warning != Weights.NONE.warning;
  }

  /** Returns whether there is nothing beyond place, state, listing and check profile. */
  public boolean isEmpty() {
    return labels.isEmpty() && taggedAddresses.isEmpty() && !hasWeights() && !isWarning;
  }

  /** Returns the content that {@link #of} reads, without empty members. */
  public JsonObject content() {
    JsonObject.Builder content = JsonObject.builder();
    if (!labels.tags().isEmpty()) {
      content.put("tags", JsonArray.ofTexts(labels.tags()));
    }
    if (!labels.meta().isEmpty()) {
      JsonObject.Builder values = JsonObject.builder();
      labels.meta().forEach(values::put);
      content.put("meta", values.build());
    }
    if (!taggedAddresses.isEmpty()) {
      JsonObject.Builder addresses = JsonObject.builder();
      taggedAddresses.forEach(
          (name, place) ->
              addresses.put(
                  name,
                  JsonObject.builder()
                      .put("address", place.address())
                      .put("port", place.port())
                      .build()));
      content.put("addresses", addresses.build());
    }
    if (hasWeights()) {
      content.put(
          "weights",
          JsonObject.builder()
              .put("passing", weights.passing())
              .put("warning", weights.warning())
              .build());
    }
    listing.addTo(content);
    checks.addTo(content);
    return isWarning ? content.put("warning", true).build() : content.build();
  }

  /** Reads a content. Any member can send it, so whatever is not as it should be is ignored. */
  public static InstanceMetadata of(JsonObject content) {
    SortedMap<String, TaggedAddress> addresses = new TreeMap<>();
    for (Map.Entry<String, JsonValue> entry : object(content, "addresses").members().entrySet()) {
      if (addresses.size() < MAX_ADDRESSES
          && isShort(entry.getKey())
          && entry.getValue() instanceof JsonObject place
          && place.member("address").orElse(null) instanceof JsonText address
          && isShort(address.asText())) {
        addresses.put(
            entry.getKey(),
            new TaggedAddress(address.asText(), number(place, "port", Addresses.MAX_PORT, 0)));
      }
    }
    JsonObject weights = object(content, "weights");
    int passing = number(weights, "passing", MAX_WEIGHT, -1);
    return new InstanceMetadata(
        ServiceMetadata.of(content),
        addresses,
        passing < 0
            ? Weights.NONE
            : new Weights(passing, number(weights, "warning", MAX_WEIGHT, 0)),
        content.member("warning").equals(Optional.of(JsonValue.of(true))),
        Listing.of(content),
        CheckProfile.of(content));
  }

  private static JsonObject object(JsonObject content, String name) {
    return content.member(name).orElse(null) instanceof JsonObject object
        ? object
        : JsonObject.EMPTY;
  }

  private static boolean isShort(String text) {
    return !text.isEmpty() && text.length() <= MAX_NAME && SafeText.isSafe(text);
  }

  /** Returns a number from 0 to a maximum, or a default for anything else. */
  private static int number(JsonObject content, String name, int max, int other) {
    if (content.member(name).orElse(null) instanceof JsonNumber number) {
      int value = Addresses.number(number.text());
      return value >= 0 && value <= max ? value : other;
    }
    return other;
  }
}
