package io.github.serfhandler.catalog;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.util.Addresses;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The details that an application has registered for a service instance, other than its address and
 * port. Immutable.
 *
 * @param labels the tags and metadata
 * @param taggedAddresses additional addresses of the instance by network name, such as {@code wan}
 * @param weights the load-balancing weights that the application registered; {@link Weights#NONE}
 *     if only the node's tags define a weight
 * @param isWarning whether a check is in the warning state, so that the instance is healthy but
 *     needs attention
 * @param listing the service IDs and checks; only present in the node's service record
 * @param checks what other nodes need to know about the checks; only present in the node's service
 *     record
 */
public record InstanceMetadata(
    ServiceMetadata labels,
    SortedMap<String, TaggedAddress> taggedAddresses,
    Weights weights,
    boolean isWarning,
    Listing listing,
    CheckProfile checks) {
  /** Empty metadata. */
  public static final InstanceMetadata NONE = new InstanceMetadata(ServiceMetadata.NONE);

  private static final int MAX_ADDRESSES = 16;
  private static final int MAX_NAME = 255;
  private static final int MAX_WEIGHT = 65_535;

  /** An additional endpoint of a service: a host name or IP address, and a port. Immutable. */
  public record TaggedAddress(String address, int port) {
    private JsonObject json() {
      return JsonObject.builder().put("address", address).put("port", port).build();
    }
  }

  /**
   * The load-balancing weights of an instance while all checks pass and while a check warns. Weight
   * 0 means no traffic. Immutable.
   */
  public record Weights(int passing, int warning) {
    /** Indicates that no weights were registered. */
    public static final Weights NONE = new Weights(-1, -1);

    /** Returns the weight that applies to the instance's current check status. */
    public int now(InstanceMetadata instance) {
      return instance.isWarning() ? warning : passing;
    }

    /** Returns the larger of the two weights. */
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

  /** Creates metadata without a {@link CheckProfile}. */
  public InstanceMetadata(
      ServiceMetadata labels,
      SortedMap<String, TaggedAddress> taggedAddresses,
      Weights weights,
      boolean isWarning,
      Listing listing) {
    this(labels, taggedAddresses, weights, isWarning, listing, CheckProfile.NONE);
  }

  /** Creates metadata without a {@link Listing} or {@link CheckProfile}. */
  public InstanceMetadata(
      ServiceMetadata labels,
      SortedMap<String, TaggedAddress> taggedAddresses,
      Weights weights,
      boolean isWarning) {
    this(labels, taggedAddresses, weights, isWarning, Listing.NONE);
  }

  /** Returns a copy with the given tags and metadata. */
  public InstanceMetadata with(ServiceMetadata others) {
    return new InstanceMetadata(others, taggedAddresses, weights, isWarning, listing, checks);
  }

  /** Returns a copy with the given listing. */
  public InstanceMetadata with(Listing other) {
    return listing.equals(other)
        ? this
        : new InstanceMetadata(labels, taggedAddresses, weights, isWarning, other, checks);
  }

  /** Returns a copy with the given check profile. */
  public InstanceMetadata with(CheckProfile other) {
    return other.isEmpty() && checks.isEmpty()
        ? this
        : new InstanceMetadata(labels, taggedAddresses, weights, isWarning, listing, other);
  }

  /** Creates instance metadata that has only tags and key/value metadata. */
  public InstanceMetadata(ServiceMetadata labels) {
    this(labels, Collections.emptySortedMap(), Weights.NONE, /* isWarning= */ false);
  }

  /** Returns a copy with the given warning state. */
  public InstanceMetadata withWarning(boolean warns) {
    return new InstanceMetadata(labels, taggedAddresses, weights, warns, listing, checks);
  }

  /** Returns a copy with the given weights. */
  public InstanceMetadata with(Weights others) {
    return weights.equals(others)
        ? this
        : new InstanceMetadata(labels, taggedAddresses, others, isWarning, listing, checks);
  }

  /**
   * Returns only what describes the instance's state, without tags, metadata, addresses and IDs.
   */
  public InstanceMetadata withoutDetails() {
    if (!hasWeights() && !isWarning && !listing.isInMaintenance() && checks.isEmpty()) {
      return NONE;
    }
    return new InstanceMetadata(
        ServiceMetadata.NONE,
        Collections.emptySortedMap(),
        weights,
        isWarning,
        listing.isInMaintenance() ? new Listing(List.of(), true) : Listing.NONE,
        checks);
  }

  /** Returns whether the application has registered weights. */
  public boolean hasWeights() {
    // Avoids the generated record equals, whose first call would add 10 ms to every event.
    return weights.passing != Weights.NONE.passing || weights.warning != Weights.NONE.warning;
  }

  /**
   * Returns whether there are no tags, metadata, tagged addresses, weights or warning. The listing
   * and the check profile are ignored.
   */
  public boolean isEmpty() {
    return labels.isEmpty() && taggedAddresses.isEmpty() && !hasWeights() && !isWarning;
  }

  /** Returns the JSON form that {@link #of} reads. Empty fields are omitted. */
  public JsonObject content() {
    JsonObject.Builder content = JsonObject.builder();
    if (!labels.tags().isEmpty()) {
      content.put("tags", JsonArray.ofTexts(labels.tags()));
    }
    if (!labels.meta().isEmpty()) {
      content.put("meta", Json.toObject(labels.meta(), JsonValue::of));
    }
    if (!taggedAddresses.isEmpty()) {
      content.put("addresses", Json.toObject(taggedAddresses, TaggedAddress::json));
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

  /** Parses the JSON form. Any cluster member can send it, so invalid fields are ignored. */
  public static InstanceMetadata of(JsonObject content) {
    SortedMap<String, TaggedAddress> addresses = new TreeMap<>();
    for (Map.Entry<String, JsonValue> entry : object(content, "addresses").members().entrySet()) {
      if (addresses.size() < MAX_ADDRESSES
          && isShort(entry.getKey())
          && entry.getValue() instanceof JsonObject tagged
          && tagged.member("address").orElse(null) instanceof JsonText address
          && isShort(address.asText())) {
        addresses.put(
            entry.getKey(),
            new TaggedAddress(address.asText(), number(tagged, "port", Addresses.MAX_PORT, 0)));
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
        Listing.isSet(content, "warning"),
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

  /** Returns the field's value if it is a number from 0 to {@code max}, otherwise {@code other}. */
  static int number(JsonObject content, String name, int max, int other) {
    if (content.member(name).orElse(null) instanceof JsonNumber number) {
      int value = Addresses.number(number.text());
      return value >= 0 && value <= max ? value : other;
    }
    return other;
  }

  // Written out, because linking the generated methods would slow down each start.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof InstanceMetadata that
            && labels.equals(that.labels)
            && taggedAddresses.equals(that.taggedAddresses)
            && weights.equals(that.weights)
            && isWarning == that.isWarning
            && listing.equals(that.listing)
            && checks.equals(that.checks));
  }

  @Override
  public int hashCode() {
    return Objects.hash(labels, taggedAddresses, weights, isWarning, listing, checks);
  }
}
