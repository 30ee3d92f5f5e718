package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.View;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.render.ServiceName;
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
 * Which services this node is meant to reach. Thread-safe, but one thread calls {@link #in}.
 *
 * <p>If the settings name them, these count. Otherwise it uses what its load balancers and
 * templates use, and probably what programs have asked DNS or the API for in the last hour. Files
 * that show all services, as {@code services.json} does, tell nothing.
 */
final class ServiceDependencies {
  /** Programs that wait for changes ask again after ten minutes at the latest. */
  private static final long ASKED_NANOS = Duration.ofHours(1).toNanos();

  /**
   * How the node uses a service. Immutable.
   *
   * @param program the load balancer; empty for other programs
   * @param isChecked whether the load balancer tells what its own checks find
   * @param isGuess whether programs have only asked for it
   */
  record Use(String program, boolean isChecked, boolean isGuess) {}

  private record Settings(Optional<List<ServiceName>> named, List<FileSpec> files) {}

  private volatile Settings settings = new Settings(Optional.empty(), List.of());

  /** What was asked for since the last look. */
  private final Set<String> recent = ConcurrentHashMap.newKeySet();

  private final Map<String, Long> askedAt = new HashMap<>();

  void configure(Optional<List<ServiceName>> named, List<FileSpec> files) {
    settings = new Settings(named, files.stream().filter(file -> !file.isPlain()).toList());
  }

  /** Returns whether the result of {@link #in} can change without a new view, or is not empty. */
  boolean isPossible() {
    Settings now = settings;
    return now.named.map(list -> !list.isEmpty()).orElse(!now.files.isEmpty() || !recent.isEmpty());
  }

  /**
   * Notes that a program has asked for a service of the view.
   *
   * @return whether that is the first time since the last look
   */
  boolean asked(String service) {
    return recent.add(service);
  }

  /** Returns the used services of a view, as in {@code shop/web}. */
  SortedMap<String, Use> in(View view, long now) {
    for (String service : List.copyOf(recent)) {
      recent.remove(service);
      askedAt.put(service, now);
    }
    askedAt.values().removeIf(time -> now - time > ASKED_NANOS);
    Settings present = settings;
    SortedMap<String, Use> used = new TreeMap<>();
    view.products()
        .forEach(
            (product, services) -> {
              for (String service : services.keySet()) {
                ServiceName name = new ServiceName(product, service);
                use(name, present).ifPresent(use -> used.put(name.toString(), use));
              }
            });
    return used;
  }

  private Optional<Use> use(ServiceName service, Settings present) {
    Optional<Use> ofFile =
        present.files.stream()
            .filter(file -> file.renderer().uses(service))
            .map(file -> new Use(file.renderer().balancer(), file.live().isPresent(), false))
            .reduce((one, other) -> one.program.isEmpty() ? other : one);
    if (present.named.isPresent()) {
      return present.named.get().contains(service)
          ? ofFile.or(() -> Optional.of(new Use("", false, false)))
          : Optional.empty();
    }
    return ofFile.isEmpty() && askedAt.containsKey(service.toString())
        ? Optional.of(new Use("", false, /* isGuess= */ true))
        : ofFile;
  }
}
