package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Schedules the connections that tell the mass-loss guard which instances are reachable. The caller
 * passes the time in nanoseconds and makes the connections. Not thread-safe.
 *
 * <ul>
 *   <li>All instances of a service with a retained instance are checked every 10 s.
 *   <li>From the first sign of a mass loss until 30 s after the last, the other services are
 *       checked too, because an isolated Serf agent needs minutes to report every failure. If three
 *       quarters of a random batch respond, this node is not isolated, and the next batch waits.
 *   <li>An instance that Serf has lost is unreachable after one failed connection. Any other needs
 *       two without a response; if it refuses them, its own node is there to judge it.
 * </ul>
 */
final class GuardChecks {
  private static final long INTERVAL_NANOS = Duration.ofSeconds(10).toNanos();
  private static final long SUSPICION_NANOS = Duration.ofSeconds(30).toNanos();
  private static final int CONFIRMED = 2;

  /** The checks of one endpoint, which several services may share. */
  private static final class Check {
    final InetSocketAddress endpoint;
    final int rank;
    final Set<String> services = new HashSet<>(2);
    boolean isLost;
    boolean isBesideRetained;
    boolean isReachable;
    int failures;

    /** When the last connection began; null if another is needed at once. */
    @Nullable Long triedAt;

    Check(InetSocketAddress endpoint, int rank) {
      this.endpoint = endpoint;
      this.rank = rank;
    }

    boolean isUnreachable() {
      return failures >= (isLost ? 1 : CONFIRMED);
    }

    long age(long now) {
      return triedAt == null ? Long.MAX_VALUE : now - triedAt;
    }

    /** Takes over earlier results, unless Serf has rediscovered the instance since. */
    void resume(Check last) {
      isReachable = last.isReachable;
      failures = last.isLost && !isLost ? 0 : last.failures;
      triedAt = last.isLost == isLost ? last.triedAt : null;
    }
  }

  private final RandomGenerator random;
  private Map<InetSocketAddress, Check> checks = new HashMap<>();
  private long suspectedUntil;
  private long nextSample;

  GuardChecks(RandomGenerator random, long now) {
    this.random = random;
    this.suspectedUntil = now;
    this.nextSample = now;
  }

  /** Uses the results of an earlier process until they have been checked again. */
  void restore(Reachability saved, long now) {
    if (checks.isEmpty() && !saved.unreachable().isEmpty()) {
      saved.reachable().forEach(one -> check(one).isReachable = true);
      saved.unreachable().forEach(one -> check(one).failures = CONFIRMED);
      suspect(now);
    }
  }

  private Check check(InetSocketAddress endpoint) {
    return checks.computeIfAbsent(endpoint, same -> new Check(endpoint, random.nextInt()));
  }

  /** Records a sign of a mass loss. */
  void suspect(long now) {
    suspectedUntil = now + SUSPICION_NANOS;
  }

  /**
   * Selects the endpoints to check, and returns whether there are any.
   *
   * @param losses the instances that the guard retains or may still restore
   * @param isAllowed whether this node may connect to a service such as {@code shop/web}
   */
  boolean update(Snapshot guarded, List<Loss> losses, Predicate<String> isAllowed, long now) {
    Map<InetSocketAddress, Check> before = checks;
    checks = new HashMap<>();
    boolean isSuspected = !Reactions.isDue(suspectedUntil - now);
    if (!isSuspected && guarded.view().retained().isEmpty()) {
      return false;
    }
    Map<String, Set<Instance>> lost = new HashMap<>();
    for (Loss one : losses) {
      if (one.retained() || (one.cause().isOutOfSight() && !one.down())) {
        lost.computeIfAbsent(one.product() + "/" + one.service(), any -> new HashSet<>())
            .add(one.instance());
      }
    }
    guarded
        .view()
        .forEachService((service, inRotation) -> {
          boolean hasRetained = !guarded.rotation().service(service).retained().isEmpty();
          if (isAllowed.test(service) && (isSuspected || hasRetained)) {
            add(service, inRotation, lost.getOrDefault(service, Set.of()), hasRetained, guarded);
          }
        });
    for (Check one : checks.values()) {
      Optional.ofNullable(before.get(one.endpoint)).ifPresent(one::resume);
    }
    return !checks.isEmpty();
  }

  private void add(
      String service,
      List<Instance> inRotation,
      Set<Instance> lost,
      boolean hasRetained,
      Snapshot snapshot) {
    Set<Instance> all = new HashSet<>(inRotation);
    all.addAll(lost);
    all.removeIf(one -> !allowsProbe(one, snapshot));
    if (all.size() < 2) {
      return; // No result could change the rotation.
    }
    for (Instance one : all) {
      Check check = check(one.endpoint());
      check.services.add(service);
      check.isLost |= lost.contains(one);
      check.isBesideRetained |= hasRetained;
    }
  }

  private static boolean allowsProbe(Instance instance, Snapshot snapshot) {
    return snapshot
        .node(instance.node())
        .map(node -> node.allowsTcpProbe(instance.source()))
        .orElseGet(instance.source()::allowsTcpProbe);
  }

  boolean isActive() {
    return !checks.isEmpty();
  }

  /** Returns up to {@code max} endpoints to connect to: oldest result first, then consumed ones. */
  List<InetSocketAddress> due(int max, Set<String> consumed, long now) {
    if (checks.isEmpty()) {
      return List.of();
    }
    Stream<Check> due =
        checks.values().stream()
            .filter(one -> one.age(now) >= INTERVAL_NANOS)
            .filter(one -> one.isBesideRetained || one.failures > 0 || now - nextSample >= 0);
    Comparator<Check> order =
        Comparator.comparingLong((Check one) -> -one.age(now))
            .thenComparing(one -> Collections.disjoint(consumed, one.services))
            .thenComparing(one -> one.failures == 0)
            .thenComparingInt(one -> one.rank);
    return Smallest.of(due, max, order).stream().map(one -> one.endpoint).toList();
  }

  /** Records a batch of connections, with the reasons of those that failed. */
  void record(List<InetSocketAddress> batch, Map<InetSocketAddress, String> failures, long begin) {
    int failed = 0;
    for (InetSocketAddress endpoint : batch) {
      Check check = checks.get(endpoint);
      if (check != null) {
        String failure = failures.get(endpoint);
        boolean counts = failure != null && (check.isLost || !failure.equals(ConnectProbe.REFUSED));
        check.isReachable = failure == null;
        check.failures = counts ? check.failures + 1 : 0;
        check.triedAt = counts && !check.isUnreachable() ? null : Long.valueOf(begin);
        failed += counts ? 1 : 0;
      }
    }
    if (4 * failed < batch.size() && begin - nextSample >= 0) {
      nextSample = begin + INTERVAL_NANOS;
    }
  }

  /** Returns the results; {@link Reachability#NONE} if nothing is unreachable. */
  Reachability results() {
    Set<InetSocketAddress> reachable = new HashSet<>();
    Set<InetSocketAddress> unreachable = new HashSet<>();
    for (Check one : checks.values()) {
      if (one.isUnreachable()) {
        unreachable.add(one.endpoint);
      } else if (one.isReachable) {
        reachable.add(one.endpoint);
      }
    }
    return unreachable.isEmpty() ? Reachability.NONE : new Reachability(reachable, unreachable);
  }
}
