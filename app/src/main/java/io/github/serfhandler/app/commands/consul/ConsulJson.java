package io.github.serfhandler.app.commands.consul;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Reads Consul's JSON, in which field names ignore case and underscores, and a missing field equals
 * its zero value. Stateless.
 */
final class ConsulJson {
  private static final Set<String> ZERO = Set.of("0", "false", "null", "[]", "{}");

  private ConsulJson() {}

  static String normalized(String name) {
    return name.replace("_", "").toLowerCase(Locale.ROOT);
  }

  static Map<String, JsonValue> fields(JsonValue json) {
    return json instanceof JsonObject object ? object.members() : Map.of();
  }

  /** Returns a field; an empty array if it is missing or null. */
  static JsonValue field(JsonValue json, String name) {
    String wanted = normalized(name);
    for (Map.Entry<String, JsonValue> one : fields(json).entrySet()) {
      if (normalized(one.getKey()).equals(wanted) && !one.getValue().isNull()) {
        return one.getValue();
      }
    }
    return JsonArray.EMPTY;
  }

  static boolean isSet(JsonValue json, String name) {
    JsonValue value = field(json, name);
    return value instanceof JsonText
        ? !List.of("", "0s").contains(value.asText())
        : !ZERO.contains(value.compact());
  }

  /** Returns the first of these fields that is set, as text; empty if none is. */
  static String text(JsonValue json, String... names) {
    return Stream.of(names)
        .filter(name -> isSet(json, name))
        .findFirst()
        .map(name -> plain(field(json, name)))
        .orElse("");
  }

  /**
   * Returns a nested field, such as {@code Member.Addr}, as text; empty if it is missing or empty.
   */
  static String at(JsonValue json, String path) {
    JsonValue value = json;
    for (String name : path.split("\\.", -1)) {
      value = field(value, name);
    }
    return value.equals(JsonArray.EMPTY) || value.equals(JsonObject.EMPTY) ? "" : plain(value);
  }

  /** Returns the elements of fields that each hold an array or a single value. */
  static List<JsonValue> items(JsonValue json, String... names) {
    return Stream.of(names)
        .filter(name -> isSet(json, name))
        .map(name -> field(json, name))
        .flatMap(
            value -> value instanceof JsonArray all ? all.elements().stream() : Stream.of(value))
        .toList();
  }

  static List<String> texts(JsonValue json, String... names) {
    return items(json, names).stream().map(ConsulJson::plain).toList();
  }

  /** Returns the same field of several objects, as text. */
  static List<String> column(List<JsonValue> objects, String name) {
    return objects.stream().map(one -> text(one, name)).toList();
  }

  /** Returns the fields whose names are selected. */
  static JsonObject select(JsonValue json, Predicate<String> names) {
    Map<String, JsonValue> kept = new TreeMap<>(fields(json));
    kept.keySet().removeIf(names.negate());
    return JsonObject.of(kept);
  }

  private static String plain(JsonValue value) {
    return value instanceof JsonText ? value.asText() : value.compact();
  }
}
