package io.github.serfhandler.json;

import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A JSON object. Immutable.
 *
 * <p>A parsed object keeps the order in which its fields were written. An object built by this
 * program has its fields sorted by name. The order does not affect {@link #equals}, {@link
 * #canonical} or {@link #sha256}.
 */
public final class JsonObject implements JsonValue {
  /** The empty object. */
  public static final JsonObject EMPTY = new JsonObject(List.of());

  private static final int ORDER_DIGITS = 16;

  /**
   * The fields, sorted by name. A value of 1 MiB can consist of 200,000 objects, so an object keeps
   * no map, not even a cached view.
   */
  final JsonField[] byName;

  /** The fields in their written order; the same array as {@link #byName} if that is sorted. */
  final JsonField[] asWritten;

  private final int depth;

  private JsonObject(List<JsonField> fields) {
    asWritten = fields.toArray(new JsonField[fields.size()]);
    boolean isSorted = true;
    int deepest = 1;
    for (int i = 0; i < asWritten.length; i++) {
      isSorted = isSorted && (i == 0 || asWritten[i - 1].compareTo(asWritten[i]) < 0);
      deepest = Math.max(deepest, JsonArray.depthAround(asWritten[i].getValue()));
    }
    depth = deepest;
    byName = isSorted ? asWritten : fields.toArray(new JsonField[fields.size()]);
    if (!isSorted) {
      Arrays.sort(byName);
    }
  }

  /** Returns an object with the fields in this order. Their names must be valid and distinct. */
  static JsonObject checked(List<JsonField> fields) {
    return fields.isEmpty() ? EMPTY : new JsonObject(fields);
  }

  /**
   * Returns an object.
   *
   * @throws IllegalArgumentException if a name contains half of a surrogate pair, or if it is
   *     nested deeper than {@link #MAX_DEPTH}
   */
  public static JsonObject of(Map<String, ? extends JsonValue> members) {
    List<JsonField> fields = fields(members);
    Collections.sort(fields);
    return checked(fields);
  }

  /**
   * Returns an object that preserves the field order of the map. Throws the same exceptions as
   * {@link #of}.
   *
   * @param members the fields, in the order to preserve
   */
  public static JsonObject ofWritten(Map<String, ? extends JsonValue> members) {
    return checked(fields(members));
  }

  private static List<JsonField> fields(Map<String, ? extends JsonValue> members) {
    List<JsonField> fields = new ArrayList<>(members.size());
    for (Map.Entry<String, ? extends JsonValue> member : members.entrySet()) {
      fields.add(new JsonField(JsonText.requireWellFormed(member.getKey()), member.getValue()));
    }
    return fields;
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
      return ofWritten(members);
    }
  }

  /** Returns the fields sorted by name, as an unmodifiable map. */
  public SortedMap<String, JsonValue> members() {
    return new SortedFields(this);
  }

  /** Returns the fields in their written order, as an unmodifiable map. */
  public Map<String, JsonValue> written() {
    if (isWrittenInOrder()) {
      return members();
    }
    Map<String, JsonValue> written = new LinkedHashMap<>();
    for (JsonField field : asWritten) {
      written.put(field.getKey(), field.getValue());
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

  @SuppressWarnings("ReferenceEquality") // Both orders then share one array.
  private boolean isWrittenInOrder() {
    return asWritten == byName;
  }

  private static boolean isSorted(JsonValue value) {
    if (value instanceof JsonObject object) {
      if (!object.isWrittenInOrder()) {
        return false;
      }
      for (JsonField field : object.byName) {
        if (!isSorted(field.getValue())) {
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
    return byName.length;
  }

  /**
   * Returns a copy with one field added or replaced. A new field is appended, unless the fields are
   * sorted by name, in which case they stay sorted.
   */
  public JsonObject with(String name, JsonValue value) {
    JsonField field = new JsonField(JsonText.requireWellFormed(name), value);
    List<JsonField> fields = new ArrayList<>(Arrays.asList(asWritten));
    int index = indexOf(name);
    if (index >= 0) {
      fields.set(fields.indexOf(byName[index]), field);
    } else {
      fields.add(isWrittenInOrder() ? ~index : fields.size(), field);
    }
    return checked(fields);
  }

  /** Returns a copy without the given field. */
  public JsonObject without(String name) {
    int index = indexOf(name);
    if (index < 0) {
      return this;
    }
    List<JsonField> fields = new ArrayList<>(Arrays.asList(asWritten));
    fields.remove(byName[index]);
    return checked(fields);
  }

  /** Returns the index of a field in {@link #byName}; {@code ~i} if it is missing at index i. */
  int indexOf(String name) {
    int low = 0;
    int high = byName.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      int order = name.compareTo(byName[middle].getKey());
      if (order == 0) {
        return middle;
      }
      low = order > 0 ? middle + 1 : low;
      high = order < 0 ? middle : high;
    }
    return ~low;
  }

  /** Returns the nesting depth of arrays and objects; 1 if this object contains none. */
  public int depth() {
    return depth;
  }

  @Override
  public Optional<JsonValue> member(String name) {
    int index = indexOf(name);
    return index < 0 ? Optional.empty() : Optional.ofNullable(byName[index].getValue());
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
    return other instanceof JsonObject that && Arrays.equals(byName, that.byName);
  }

  @Override
  public int hashCode() {
    return members().hashCode();
  }

  @Override
  public String toString() {
    return "an object of " + size();
  }
}
