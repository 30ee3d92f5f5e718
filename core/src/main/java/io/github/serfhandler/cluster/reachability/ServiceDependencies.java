package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Determines which services this node is expected to reach. Thread-safe, but only one thread may
 * call {@link #dependenciesIn}.
 *
 * <p>If the settings list the services, that list applies. Otherwise the dependencies are the
 * services that the node's load balancers and templates use and, as an inference, those that
 * programs have looked up through DNS or the API in the last hour. Files that list all services,
 * such as {@code services.json}, imply no dependency.
 */
final class ServiceDependencies {
  /**
   * How long a lookup implies a dependency. Programs that use blocking queries repeat them at least
   * every ten minutes.
   */
  private static final long ASKED_NANOS = Duration.ofHours(1).toNanos();

  /**
   * How this node consumes a service. Immutable.
   *
   * @param program the load balancer; empty for other programs
   * @param isChecked whether the load balancer reports the results of its own health checks
   * @param isGuess whether the dependency is only inferred from lookups
   */
  record Dependency(String program, boolean isChecked, boolean isGuess) {}

  private record Settings(Optional<List<ServiceName>> named, List<FileSpec> files) {}

  private volatile Settings settings = new Settings(Optional.empty(), List.of());

  /** The services that were looked up since the last call of {@link #dependenciesIn}. */
  private final Set<String> recent = ConcurrentHashMap.newKeySet();

  private final Map<String, Long> askedAt = new HashMap<>();

  void configure(Optional<List<ServiceName>> named, List<FileSpec> files) {
    settings = new Settings(named, files.stream().filter(file -> !file.isPlain()).toList());
  }

  /**
   * Returns whether the node may have any dependency, that is, whether {@link #dependenciesIn} can
   * return a non-empty result.
   */
  boolean mayHaveDependencies() {
    Settings now = settings;
    return now.named.map(list -> !list.isEmpty()).orElse(!now.files.isEmpty() || !recent.isEmpty());
  }

  /**
   * Records that a program has looked up a service of the view.
   *
   * @return whether this is the first lookup of the service since the last call of {@link
   *     #dependenciesIn}
   */
  boolean recordLookup(String service) {
    return recent.add(service);
  }

  /**
   * Returns the services of a view that this node depends on, by names such as {@code shop/web}.
   */
  SortedMap<String, Dependency> dependenciesIn(View view, long now) {
    for (String service : List.copyOf(recent)) {
      recent.remove(service);
      askedAt.put(service, now);
    }
    askedAt.values().removeIf(time -> Reactions.isDue(time + ASKED_NANOS + 1 - now));
    Settings present = settings;
    SortedMap<String, Dependency> used = new TreeMap<>();
    view.products()
        .forEach((product, services) -> {
          for (String service : services.keySet()) {
            ServiceName name = new ServiceName(product, service);
            use(name, present).ifPresent(use -> used.put(name.toString(), use));
          }
        });
    return used;
  }

  private Optional<Dependency> use(ServiceName service, Settings present) {
    Optional<Dependency> ofFile =
        present.files.stream()
            .filter(file -> file.renderer().uses(service))
            .map(file -> new Dependency(file.renderer().balancer(), file.live().isPresent(), false))
            .reduce((one, other) -> one.program.isEmpty() || other.isChecked ? other : one);
    if (present.named.isPresent()) {
      return present.named.get().contains(service)
          ? ofFile.or(() -> Optional.of(new Dependency("", false, false)))
          : Optional.empty();
    }
    return ofFile.isEmpty() && askedAt.containsKey(service.toString())
        ? Optional.of(new Dependency("", false, /* isGuess= */ true))
        : ofFile;
  }
}
