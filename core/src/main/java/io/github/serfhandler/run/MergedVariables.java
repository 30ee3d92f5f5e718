package io.github.serfhandler.run;

import io.github.serfhandler.config.ConfigRenderer;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.DeepMerge;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Combines the keys and folders of a program into its variables. Not thread-safe.
 *
 * <p>Keys are merged as in templates ({@link DeepMerge}) and then flattened: {@code {"hosts": ["a",
 * "b"]}} followed by {@code {"hosts": ["c"]}} yields only {@code hosts_0=c}. If different fields of
 * two keys flatten to the same name, such as {@code pool.max} and {@code pool_max}, the later key
 * takes precedence. The same applies to the variables of folders.
 */
final class MergedVariables {
  /** A value other than an object, with the position of the key that it comes from. */
  private record Leaf(int layer, JsonValue value) {}

  private final List<Supplier<Map<String, String>>> layers = new ArrayList<>();
  private Map<?, ?> merged = Map.of();

  /** The remaining bytes: more than {@link ExecLimits} allows, and too few to fill the heap. */
  private long budget = 8 << 20;

  /** Adds a key, which overrides everything added before. */
  void add(Key key, JsonObject content) {
    int layer = layers.size();
    merged = DeepMerge.of(merged, tree(content, layer));
    layers.add(() -> flatten(key, remainder(merged, layer)));
  }

  /** Adds the variables of a folder, which override those of the same name. */
  void add(Map<String, String> variables) {
    layers.add(() -> variables);
  }

  /**
   * Returns the variables. Call it only once.
   *
   * @throws RenderException if they are too large, or two fields of one key have the same name
   */
  Map<String, String> variables() {
    Map<String, String> all = new TreeMap<>();
    layers.forEach(layer -> all.putAll(layer.get()));
    return all;
  }

  private Map<String, String> flatten(Key key, JsonObject fields) {
    budget -= ConfigRenderer.flatSize(fields, 0, /* overhead= */ 64);
    if (budget < 0) {
      throw new RenderException(
          "with " + key + ", the variables would need more than 8 MiB; read it as a file instead");
    }
    return ConfigRenderer.variables(key, fields);
  }

  private static Map<String, Object> tree(JsonObject object, int layer) {
    Map<String, Object> tree = new LinkedHashMap<>();
    for (Map.Entry<String, JsonValue> field : object.written().entrySet()) {
      JsonValue value = field.getValue();
      tree.put(
          field.getKey(),
          value instanceof JsonObject nested ? tree(nested, layer) : new Leaf(layer, value));
    }
    return tree;
  }

  /** Returns the fields of one key that no later key has replaced. */
  private static JsonObject remainder(Map<?, ?> tree, int layer) {
    JsonObject.Builder fields = JsonObject.builder();
    tree.forEach((name, value) -> {
      if (value instanceof Map<?, ?> nested) {
        fields.put(String.valueOf(name), remainder(nested, layer));
      } else if (value instanceof Leaf leaf && leaf.layer() == layer) {
        fields.put(String.valueOf(name), leaf.value());
      }
    });
    return fields.build();
  }
}
