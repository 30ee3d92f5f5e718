package io.github.serfhandler.json;

import java.util.AbstractMap;

/** A field of a {@link JsonObject}. Fields are ordered by name. Immutable. */
final class JsonField extends AbstractMap.SimpleImmutableEntry<String, JsonValue>
    implements Comparable<JsonField> {
  private static final long serialVersionUID = 1;

  JsonField(String name, JsonValue value) {
    super(name, value);
  }

  @Override
  public int compareTo(JsonField other) {
    return getKey().compareTo(other.getKey());
  }
}
