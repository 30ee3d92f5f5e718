package io.github.serfhandler.util;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Merges nested maps, for templates and for {@code run}. Stateless.
 *
 * <p>Where both sides have a map, these maps are merged too. Any other value of the override,
 * including a list and null, replaces the value of the base. Entries keep their order.
 */
public final class DeepMerge {
  private DeepMerge() {}

  /** Returns a new map with the entries of {@code override} merged into those of {@code base}. */
  public static Map<Object, @Nullable Object> of(Map<?, ?> base, Map<?, ?> override) {
    Map<Object, @Nullable Object> all = new LinkedHashMap<>(base);
    override.forEach((name, value) ->
        all.put(
            name,
            all.get(name) instanceof Map<?, ?> old && value instanceof Map<?, ?> next
                ? of(old, next)
                : value));
    return all;
  }
}
