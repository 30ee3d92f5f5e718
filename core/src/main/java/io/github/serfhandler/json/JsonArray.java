package io.github.serfhandler.json;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;

/** A JSON array. Immutable. */
public final class JsonArray implements JsonValue, Iterable<JsonValue> {
  /** The empty array, {@code []}. */
  public static final JsonArray EMPTY = new JsonArray(List.of());

  private final List<JsonValue> elements;
  private final int depth;

  private JsonArray(List<JsonValue> elements) {
    this.elements = elements;
    this.depth = depthAround(elements);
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
    return elements;
  }

  public int size() {
    return elements.size();
  }

  int depth() {
    return depth;
  }

  /**
   * Returns the nesting depth of an array or object that contains the given values; 1 if they are
   * all scalars.
   */
  static int depthAround(Collection<JsonValue> values) {
    int deepest = 0;
    for (JsonValue value : values) {
      if (value instanceof JsonObject object) {
        deepest = Math.max(deepest, object.depth());
      } else if (value instanceof JsonArray array) {
        deepest = Math.max(deepest, array.depth());
      }
    }
    if (deepest >= MAX_DEPTH) {
      throw new IllegalArgumentException("nested deeper than " + MAX_DEPTH + " arrays and objects");
    }
    return deepest + 1;
  }

  @Override
  public Iterator<JsonValue> iterator() {
    return elements.iterator();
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
    return other instanceof JsonArray that && elements.equals(that.elements);
  }

  @Override
  public int hashCode() {
    return elements.hashCode();
  }

  @Override
  public String toString() {
    return "an array of " + elements.size();
  }
}
