package io.github.serfhandler.run;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.render.EnvRenderer;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Utf8Buffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The values that a supervised program receives as environment variables. Immutable.
 *
 * @param config the variables from its keys
 * @param services the instances of the services that it receives
 */
record Values(Map<String, String> config, SortedMap<ServiceName, List<Instance>> services) {
  /** Returns the variables, named as in {@code .env} files and {@code services.env}. */
  Map<String, String> variables() {
    SortedMap<String, SortedMap<String, List<Instance>>> products = new TreeMap<>();
    services.forEach((name, instances) ->
        products
            .computeIfAbsent(name.product(), any -> new TreeMap<>())
            .put(name.service(), instances));
    Utf8Buffer text = new Utf8Buffer();
    new EnvRenderer().render(Snapshot.of(new View(products, List.of())), text);
    Map<String, String> all = new TreeMap<>();
    new String(text.toByteArray(), UTF_8)
        .lines()
        .filter(line -> !line.startsWith("#"))
        .map(line -> line.split("=", 2))
        .forEach(parts -> all.put(parts[0], parts[1]));
    all.putAll(config);
    return all;
  }

  /**
   * Returns the first service that matches {@code counts} and has an instance which {@code other}
   * lacks.
   */
  Optional<ServiceName> firstWithExtraInstance(Values other, Predicate<ServiceName> counts) {
    return services.entrySet().stream()
        .filter(one -> counts.test(one.getKey()))
        .filter(one ->
            !new HashSet<>(other.services.getOrDefault(one.getKey(), List.of()))
                .containsAll(one.getValue()))
        .map(Map.Entry::getKey)
        .findFirst();
  }

  /** Omits the configuration, which may contain secrets. */
  @Override
  public String toString() {
    return services.keySet().toString();
  }
}
