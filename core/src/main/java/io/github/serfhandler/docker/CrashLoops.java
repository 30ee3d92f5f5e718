package io.github.serfhandler.docker;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Detects the containers that Docker restarts again and again. They are hardly ever registered, so
 * no failing check reports them. Not thread-safe.
 */
final class CrashLoops {
  /** Longer than Docker's longest pause between two restarts. */
  private static final long WINDOW_NANOS = Duration.ofSeconds(70).toNanos();

  /** A container as it was last seen waiting for a restart. */
  private record Sighting(Container container, long time, boolean isLoop) {}

  private final Map<String, Sighting> last = new TreeMap<>();

  /** Notes that a container is not running. It is null if it no longer exists. */
  void stopped(String id, @Nullable Container container, long now) {
    expire(now);
    Sighting before = last.remove(id);
    if (container != null && container.isRestarting()) {
      boolean isLoop =
          before != null
              && (before.isLoop() || !before.container().startedAt().equals(container.startedAt()));
      last.put(id, new Sighting(container, now, isLoop));
    }
  }

  private void expire(long now) {
    last.values().removeIf(sighting -> now - sighting.time() > WINDOW_NANOS);
  }

  List<Problem> problems(long now) {
    expire(now);
    return last.values().stream()
        .filter(Sighting::isLoop)
        .map(sighting -> problem(sighting.container()))
        .toList();
  }

  private static Problem problem(Container container) {
    String name = container.name();
    return Problem.warning(
            ProblemCode.CONTAINER_CRASHING, "the container " + name + " keeps ending")
        .because("it last ended with status " + container.exitStatus())
        .fix("see: docker logs " + name)
        .naming(name);
  }
}
