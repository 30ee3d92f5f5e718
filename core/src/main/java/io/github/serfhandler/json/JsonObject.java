package io.github.serfhandler.json;

import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A JSON object. Immutable.
 *
 * <p>A parsed object keeps the order in which its fields were written. An object built by this
 * program has its fields sorted by name. The order does not affect {@link #equals}, {@link
 * #canonical} or {@link #sha256}.
 */
public final class JsonObject implements JsonValue {
  /** The empty object. */
  public static final JsonObject EMPTY = new JsonObject(new TreeMap<>(), null);

  private static final int ORDER_DIGITS = 16;

  private final SortedMap<String, JsonValue> members;

  /** The field names in their written order; null if that order is sorted. */
  private final @Nullable List<String> names;

  private final int depth;

  private JsonObject(SortedMap<String, JsonValue> members, @Nullable List<String> names) {
    this.members = Collections.unmodifiableSortedMap(members);
    this.names = names;
    this.depth = JsonArray.depthAround(members.values());
  }

  /**
   * Wraps a map whose field names the caller has already validated.
   *
   * @param names the field names in their written order; null if that order is sorted
   */
  static JsonObject checked(SortedMap<String, JsonValue> members, @Nullable List<String> names) {
    return members.isEmpty() ? EMPTY : new JsonObject(members, names);
  }

  /**
   * Returns an object.
   *
   * @throws IllegalArgumentException if a name contains half of a surrogate pair, or if it is
   *     nested deeper than {@link #MAX_DEPTH}
   */
  public static JsonObject of(Map<String, ? extends JsonValue> members) {
    TreeMap<String, JsonValue> copy = new TreeMap<>();
    for (Map.Entry<String, ? extends JsonValue> member : members.entrySet()) {
      copy.put(JsonText.requireWellFormed(member.getKey()), member.getValue());
    }
    return checked(copy, null);
  }

  /**
   * Returns an object that preserves the field order of the map. Throws the same exceptions as
   * {@link #of}.
   *
   * @param members the fields, in the order to preserve
   */
  public static JsonObject ofWritten(Map<String, ? extends JsonValue> members) {
    return checked(of(members).members, unlessSorted(List.copyOf(members.keySet())));
  }

  /** Returns the names, or null if they are already sorted. */
  private static @Nullable List<String> unlessSorted(List<String> names) {
    for (int i = 1; i < names.size(); i++) {
      if (names.get(i - 1).compareTo(names.get(i)) > 0) {
        return names;
      }
    }
    return null;
  }

  /** Returns an empty builder. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Builds an object. If a field name is repeated, the last value takes precedence. Not
   * thread-safe.
   */
  public static final class Builder {
    private final Map<String, JsonValue> members = new TreeMap<>();

    private Builder() {}

    public Builder put(String name, JsonValue value) {
      members.put(name, value);
      return this;
    }

    public Builder put(String name, String text) {
      return put(name, new JsonText(text));
    }

    public Builder put(String name, long number) {
      return put(name, JsonNumber.of(number));
    }

    public Builder put(String name, boolean value) {
      return put(name, JsonValue.of(value));
    }

    /** Returns the object. Throws the same exceptions as {@link JsonObject#of}. */
    public JsonObject build() {
      return of(members);
    }
  }

  /** Returns the fields sorted by name, as an unmodifiable map. */
  public SortedMap<String, JsonValue> members() {
    return members;
  }

  /** Returns the fields in their written order, as an unmodifiable map. */
  public Map<String, JsonValue> written() {
    if (names == null) {
      return members;
    }
    Map<String, JsonValue> written = new LinkedHashMap<>();
    for (String name : names) {
      written.put(name, members.get(name));
    }
    return Collections.unmodifiableMap(written);
  }

  /**
   * Returns a hash of 16 hexadecimal digits that distinguishes different field orders of equal
   * objects; empty if the fields are sorted by name at every level.
   */
  public String order() {
    return isSorted(this)
        ? ""
        : HexFormat.of().formatHex(Sha256.of(line())).substring(0, ORDER_DIGITS);
  }

  private static boolean isSorted(JsonValue value) {
    if (value instanceof JsonObject object) {
      if (object.names != null) {
        return false;
      }
      for (JsonValue member : object.members.values()) {
        if (!isSorted(member)) {
          return false;
        }
      }
    } else if (value instanceof JsonArray array) {
      for (JsonValue element : array) {
        if (!isSorted(element)) {
          return false;
        }
      }
    }
    return true;
  }

  /** Returns an equal object whose fields are sorted by name at every level. */
  public JsonObject sorted() {
    return isSorted(this) ? this : JsonValue.parse(canonical()).asObject();
  }

  /** Serializes the object like {@link #canonical}, but keeps all fields in their written order. */
  public byte[] line() {
    Utf8Buffer out = new Utf8Buffer();
    JsonWriter.line(out).write(this);
    return out.toByteArray();
  }

  public int size() {
    return members.size();
  }

  /**
   * Returns a copy with one field added or replaced. A new field is appended, unless the fields are
   * sorted by name, in which case they stay sorted.
   */
  public JsonObject with(String name, JsonValue value) {
    TreeMap<String, JsonValue> copy = new TreeMap<>(members);
    boolean isNew = copy.put(JsonText.requireWellFormed(name), value) == null;
    List<String> order = names;
    if (order != null && isNew) {
      order = new ArrayList<>(order);
      order.add(name);
    }
    return checked(copy, order);
  }

  /** Returns a copy without the given field. */
  public JsonObject without(String name) {
    if (!members.containsKey(name)) {
      return this;
    }
    TreeMap<String, JsonValue> copy = new TreeMap<>(members);
    copy.remove(name);
    List<String> order = names;
    if (order != null) {
      order = new ArrayList<>(order);
      order.remove(name);
      order = unlessSorted(order);
    }
    return checked(copy, order);
  }

  /** Returns the nesting depth of arrays and objects; 1 if this object contains none. */
  public int depth() {
    return depth;
  }

  @Override
  public Optional<JsonValue> member(String name) {
    return Optional.ofNullable(members.get(name));
  }

  @Override
  public String kind() {
    return "an object";
  }

  @Override
  public JsonObject asObject() {
    return this;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof JsonObject that && members.equals(that.members);
  }

  @Override
  public int hashCode() {
    return members.hashCode();
  }

  @Override
  public String toString() {
    return "an object of " + members.size();
  }
}
