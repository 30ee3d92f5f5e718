package io.github.serfhandler.catalog;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The Consul-style tags and key/value metadata of a service. Immutable.
 *
 * @param tags the tags in order, without duplicates
 * @param meta the metadata values by key
 */
public record ServiceMetadata(List<String> tags, SortedMap<String, String> meta) {
  /** No tags and no metadata. */
  public static final ServiceMetadata NONE = new ServiceMetadata(List.of(), Map.of());

  /** Maximum total length of tags and metadata. API responses repeat them for every instance. */
  public static final int MAX_CHARACTERS = 32 * 1024;

  /** The metadata key that marks an active/standby service. */
  public static final String ACTIVE_STANDBY = "active_standby";

  private static final List<String> TRUE = List.of("true", "on", "yes", "1");

  public ServiceMetadata {
    tags = tags.isEmpty() ? List.of() : Interner.texts(new ArrayList<>(new LinkedHashSet<>(tags)));
    meta = CompactMap.copyOf(meta);
  }

  /** Creates metadata from any map. */
  public ServiceMetadata(List<String> tags, Map<String, String> meta) {
    this(tags, new TreeMap<>(meta));
  }

  /**
   * Parses the JSON form. Any cluster member can send it, so values that are not strings are
   * ignored. Returns {@link #NONE} if the result is too long.
   */
  public static ServiceMetadata of(JsonObject content) {
    List<String> tags = new ArrayList<>();
    Map<String, String> meta = new TreeMap<>();
    if (content.member("tags").orElse(null) instanceof JsonArray array) {
      for (JsonValue tag : array) {
        if (tag instanceof JsonText text) {
          tags.add(text.asText());
        }
      }
    }
    if (content.member("meta").orElse(null) instanceof JsonObject object) {
      for (Map.Entry<String, JsonValue> entry : object.members().entrySet()) {
        if (entry.getValue() instanceof JsonText text) {
          meta.put(entry.getKey(), text.asText());
        }
      }
    }
    ServiceMetadata found = new ServiceMetadata(tags, meta);
    return found.isEmpty() || found.isTooLong() ? NONE : found;
  }

  /**
   * Returns whether the metadata marks a service as active/standby, meaning that only one instance
   * is active at a time.
   */
  public static boolean isActiveStandby(Map<String, String> meta) {
    String value = meta.get(ACTIVE_STANDBY);
    return value != null && TRUE.contains(value.toLowerCase(Locale.ROOT));
  }

  /**
   * Returns whether the total length exceeds {@link #MAX_CHARACTERS}, in which case nodes ignore
   * the tags and metadata.
   */
  public boolean isTooLong() {
    return characters() > MAX_CHARACTERS;
  }

  /** Returns the total length of all tags, keys and values. */
  public int characters() {
    int characters = 0;
    for (String tag : tags) {
      characters += tag.length();
    }
    for (Map.Entry<String, String> entry : meta.entrySet()) {
      characters += entry.getKey().length() + entry.getValue().length();
    }
    return characters;
  }

  /** Returns the JSON form that {@link #of} reads. */
  public JsonObject content() {

    return JsonObject.builder()
        .put("meta", Json.toObject(meta, JsonValue::of))
        .put("tags", JsonArray.ofTexts(tags))
        .build();
  }

  /** Returns whether there are neither tags nor metadata. */
  // The identity comparison is a fast path: this is called for every instance in every file.
  @SuppressWarnings("ReferenceEquality")
  public boolean isEmpty() {
    return this == NONE || (tags.isEmpty() && meta.isEmpty());
  }
}
