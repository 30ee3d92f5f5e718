package io.github.serfhandler.json;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A JSON array. Immutable. */
public final class JsonArray implements JsonValue, Iterable<JsonValue> {
  /** The empty array, {@code []}. */
  public static final JsonArray EMPTY = new JsonArray(List.of());

  /**
   * The element of an array of one; otherwise null. Such an array can take only two bytes of JSON,
   * and a list would double its memory.
   */
  private final @Nullable JsonValue only;

  /** The elements, unless {@link #only} is set. */
  private final List<JsonValue> elements;

  private final int depth;

  private JsonArray(List<JsonValue> elements) {
    this.only = elements.size() == 1 ? elements.get(0) : null;
    this.elements = only == null ? elements : List.of();
    int deepest = 1;
    for (JsonValue element : elements) {
      deepest = Math.max(deepest, depthAround(element));
    }
    this.depth = deepest;
  }

  /**
   * Returns an array.
   *
   * @throws IllegalArgumentException if it is nested deeper than {@link #MAX_DEPTH}
   */
  public static JsonArray of(List<? extends JsonValue> elements) {
    return elements.isEmpty() ? EMPTY : new JsonArray(List.copyOf(elements));
  }

  /** Returns an array. */
  public static JsonArray of(JsonValue... elements) {
    return of(List.of(elements));
  }

  /** Returns an array of strings. */
  public static JsonArray ofTexts(List<String> texts) {
    List<JsonValue> elements = new ArrayList<>(texts.size());
    for (String text : texts) {
      elements.add(new JsonText(text));
    }
    return of(elements);
  }

  /** Returns the elements, unmodifiable. */
  public List<JsonValue> elements() {
    return only == null ? elements : List.of(only);
  }

  public int size() {
    return only == null ? elements.size() : 1;
  }

  /** Returns the nesting depth of an array or object around a value; 1 for a scalar. */
  static int depthAround(JsonValue value) {
    int inner =
        value instanceof JsonObject object
            ? object.depth()
            : value instanceof JsonArray array ? array.depth : 0;
    if (inner >= MAX_DEPTH) {
      throw new IllegalArgumentException("nested deeper than " + MAX_DEPTH + " arrays and objects");
    }
    return inner + 1;
  }

  @Override
  public Iterator<JsonValue> iterator() {
    return elements().iterator();
  }

  @Override
  public String kind() {
    return "an array";
  }

  @Override
  public JsonArray asArray() {
    return this;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof JsonArray that && elements().equals(that.elements());
  }

  @Override
  public int hashCode() {
    return elements().hashCode();
  }

  @Override
  public String toString() {
    return "an array of " + size();
  }
}
