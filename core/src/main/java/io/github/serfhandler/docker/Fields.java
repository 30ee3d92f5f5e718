package io.github.serfhandler.docker;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Reads Docker's JSON, in which an empty value may also be null or missing. Stateless. */
final class Fields {
  private Fields() {}

  /** Returns the value at a path of field names. */
  static Optional<JsonValue> find(JsonValue json, String... path) {
    Optional<JsonValue> value = Optional.of(json).filter(one -> !one.isNull());
    for (String name : path) {
      value = value.flatMap(one -> one.member(name)).filter(one -> !one.isNull());
    }
    return value;
  }

  static String text(JsonValue json, String... path) {
    return find(json, path).map(JsonValue::asText).orElse("");
  }

  static boolean isTrue(JsonValue json, String... path) {
    return find(json, path).map(JsonValue::asBoolean).orElse(false);
  }

  static List<JsonValue> list(JsonValue json, String... path) {
    return find(json, path).map(one -> one.asArray().elements()).orElse(List.of());
  }

  static Map<String, JsonValue> map(JsonValue json, String... path) {
    return find(json, path).map(JsonValue::asObject).orElse(JsonObject.EMPTY).members();
  }
}
