package io.github.serfhandler.json.internal;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Reads optional fields, and converts between JSON and Java's collections. Stateless.
 *
 * <p>A missing field is empty, zero or false. A field of another type, including {@code null},
 * causes a {@link io.github.serfhandler.json.JsonException}. The methods create no lambdas or
 * streams, which would slow down the start of a command.
 */
public final class Json {
  private Json() {}

  public static String text(JsonValue json, String name) {
    Optional<JsonValue> field = json.member(name);
    return field.isPresent() ? field.get().asText() : "";
  }

  public static long number(JsonValue json, String name) {
    Optional<JsonValue> field = json.member(name);
    return field.isPresent() ? field.get().asLong() : 0;
  }

  public static boolean isTrue(JsonValue json, String name) {
    return json.member(name).orElse(JsonValue.of(false)).asBoolean();
  }

  public static JsonArray array(JsonValue json, String name) {
    return json.member(name).orElse(JsonArray.EMPTY).asArray();
  }

  public static JsonObject object(JsonValue json, String name) {
    return json.member(name).orElse(JsonObject.EMPTY).asObject();
  }

  /** Returns the strings of an array as an unmodifiable list. */
  public static List<String> texts(JsonValue array) {
    List<String> texts = new ArrayList<>();
    for (JsonValue element : array.asArray()) {
      texts.add(element.asText());
    }
    return Collections.unmodifiableList(texts);
  }

  /** Converts the elements of an array into an unmodifiable list. */
  public static <T> List<T> toList(JsonValue array, Function<JsonValue, T> reader) {
    List<T> list = new ArrayList<>();
    for (JsonValue element : array.asArray()) {
      list.add(reader.apply(element));
    }
    return Collections.unmodifiableList(list);
  }

  /** Converts the fields of an object into a new map, which the caller may change. */
  public static <T> SortedMap<String, T> toMap(JsonValue object, Function<JsonValue, T> reader) {
    SortedMap<String, T> map = new TreeMap<>();
    for (Map.Entry<String, JsonValue> field : object.asObject().members().entrySet()) {
      map.put(field.getKey(), reader.apply(field.getValue()));
    }
    return map;
  }

  public static <T> JsonArray toArray(Iterable<T> items, Function<T, JsonValue> writer) {
    List<JsonValue> elements = new ArrayList<>();
    for (T item : items) {
      elements.add(writer.apply(item));
    }
    return JsonArray.of(elements);
  }

  public static <T> JsonObject toObject(Map<String, T> map, Function<T, JsonValue> writer) {
    JsonObject.Builder object = JsonObject.builder();
    for (Map.Entry<String, T> entry : map.entrySet()) {
      object.put(entry.getKey(), writer.apply(entry.getValue()));
    }
    return object.build();
  }
}
