package io.github.serfhandler.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToIntFunction;

/**
 * Selects what fits into a query or a response. Each method returns the longest prefix that needs
 * no more than {@code room} bytes, so callers put the most important items first. Stateless.
 */
public final class MessageSize {
  private MessageSize() {}

  /** Returns the bytes of a value, with the comma or colon that follows it. */
  public static int of(JsonValue value) {
    return value.compact().getBytes(UTF_8).length + 1;
  }

  /** Returns the items that fit as the elements of an array, in a list that may be changed. */
  public static <T> List<T> fitting(Iterable<T> items, Function<T, JsonValue> writer, int room) {
    return prefix(items, item -> of(writer.apply(item)), room);
  }

  /** Returns the entries that fit as the fields of an object. */
  public static <T> Map<String, T> fitting(
      Map<String, T> fields, Function<T, JsonValue> writer, int room) {
    ToIntFunction<Map.Entry<String, T>> size =
        field -> of(JsonValue.of(field.getKey())) + of(writer.apply(field.getValue()));
    Map<String, T> fitting = new LinkedHashMap<>();
    prefix(fields.entrySet(), size, room).forEach(one -> fitting.put(one.getKey(), one.getValue()));
    return fitting;
  }

  private static <T> List<T> prefix(Iterable<T> items, ToIntFunction<T> size, int room) {
    List<T> fitting = new ArrayList<>();
    int used = 0;
    for (T item : items) {
      used += size.applyAsInt(item);
      if (used > room) {
        break;
      }
      fitting.add(item);
    }
    return fitting;
  }
}
