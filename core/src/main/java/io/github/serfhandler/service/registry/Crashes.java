package io.github.serfhandler.service.registry;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The recent crashes of containers. A crashed container is deregistered, so no failing check shows
 * a {@link HealthGate} that a change has broken it. Immutable.
 *
 * @param last the last crash of each service, by a key that differs from those of failing checks
 */
record Crashes(Map<String, Crash> last) {
  static final Crashes NONE = new Crashes(Map.of());

  /** Longer than Docker's longest pause between restarts, so that a crash loop is always known. */
  private static final long RECENT_NANOS = Duration.ofMinutes(2).toNanos();

  private static final long KEPT_NANOS = Duration.ofHours(1).toNanos();

  record Crash(String service, long time, String reason) {}

  Crashes with(String service, String reason, long now) {
    Map<String, Crash> next = new HashMap<>(last);
    next.values().removeIf(crash -> now - crash.time() > KEPT_NANOS);
    next.put("crash:" + service, new Crash(service, now, reason));
    return new Crashes(next);
  }

  /** Adds the services that have crashed recently to those that a gate ignores. */
  void addRecent(Set<String> brokenBefore, long now) {
    last.forEach((key, crash) -> {
      if (now - crash.time() < RECENT_NANOS) {
        brokenBefore.add(key);
      }
    });
  }

  /** Returns the reasons of the crashes at or after the given time, by service. */
  Map<String, String> since(long time, Set<String> brokenBefore) {
    return last.entrySet().stream()
        .filter(one -> one.getValue().time() - time >= 0 && !brokenBefore.contains(one.getKey()))
        .map(Map.Entry::getValue)
        .collect(Collectors.toMap(Crash::service, Crash::reason));
  }
}
