package io.github.serfhandler.app.commands.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds numbers whose digits a program changed unintentionally. For example, many programs read
 * {@code 70000000023456781} as a double and write it back as {@code 70000000023456780}. Confined to
 * one thread.
 */
final class ChangedNumbers {
  private final List<String> paths = new ArrayList<>();

  private ChangedNumbers() {}

  /** Returns the paths of the changed numbers, such as {@code pool.sizes.0}. */
  static List<String> of(JsonObject before, JsonObject after) {
    ChangedNumbers changed = new ChangedNumbers();
    changed.compare("", before, after);
    return changed.paths;
  }

  private void compare(String fullPath, JsonValue before, JsonValue after) {
    String path = SafeText.shorten(fullPath, 200); // Each element of a list repeats the path.
    if (before instanceof JsonObject old && after instanceof JsonObject object) {
      object
          .members()
          .forEach((name, value) ->
              old.member(name).ifPresent(was -> compare(path + "." + name, was, value)));
    } else if (before instanceof JsonArray old && after instanceof JsonArray array) {
      for (int i = 0; i < Math.min(old.size(), array.size()); i++) {
        compare(path + "." + i, old.elements().get(i), array.elements().get(i));
      }
    } else if (before instanceof JsonNumber old
        && after instanceof JsonNumber number
        && !old.equals(number)
        && isSameDouble(old, number)) {
      paths.add(path.substring(1));
    }
  }

  private static boolean isSameDouble(JsonNumber one, JsonNumber other) {
    try {
      return Double.compare(one.asDouble(), other.asDouble()) == 0;
    } catch (JsonException e) {
      return false; // Too large for a double.
    }
  }
}
