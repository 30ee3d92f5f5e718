package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Dependency;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether this node can reach the instances of the services that it consumes. The tracker
 * uses neither clock nor network: the caller passes the time in nanoseconds and makes the
 * connections that are {@link #due}. Not thread-safe.
 *
 * <p>An instance is probed with one connection when it is new, has moved or has returned, and when
 * a caller needs a {@link #doubts fresh result}. A failed connection is retried after 1, 2, 4 and 8
 * seconds and then every 10 seconds. The instance counts as unreachable once connections have
 * failed for {@link #FAILURE_THRESHOLD}. A stable, healthy cluster therefore makes no connections.
 *
 * <p>If a load balancer reports the results of its own health checks, those take precedence. The
 * load balancer needs a few seconds, and until then a failed connection counts as an unconfirmed
 * failure.
 */
final class ReachabilityTracker {
  /**
   * How long connections must fail before an instance counts as unreachable. This gives an
   * application time to start listening, and its node time to notice that it has exited.
   */
  static final Duration FAILURE_THRESHOLD = Duration.ofSeconds(10);

  /**
   * The time within which a load balancer is expected to report an instance that it cannot reach.
   */
  static final Duration BALANCER_DELAY = Duration.ofSeconds(25);

  private static final long SECOND = 1_000_000_000L;
  private static final long MAX_PAUSE_NANOS = 10 * SECOND;

  /**
   * The jitter per cluster member, so that consumers do not all connect to a new instance at once.
   */
  private static final long SPREAD_NANOS = 1_000_000;

  /** How long the failure of an instance is remembered while the instance is out of rotation. */
  private static final long ABSENT_NANOS = Duration.ofMinutes(10).toNanos();

  /**
   * Maximum number of instances that {@link #scheduleRechecks} checks for one querying node. This
   * many take five seconds.
   */
  static final int MAX_RECHECKS = 50;

  /** An instance to probe, with the name of its service, such as {@code shop/web}. Immutable. */
  record Target(String service, Instance instance) {}

  /** The probe state of a target. */
  private static final class ProbeState {
    /**
     * When the last connection attempt started; null if there has been none since the target
     * appeared.
     */
    @Nullable Long triedAt;

    /** Why the last attempt failed; empty if it succeeded. */
    String failure = "";

    /** When the first failed attempt since the last success started. */
    long failingSince;

    /** When the next attempt is due; null if none is scheduled. */
    @Nullable Long due;

    /** Whether a query is waiting for the next attempt. */
    boolean isUrgent;

    /** When the target went out of rotation; null while it is in rotation. */
    @Nullable Long absentSince;

    /**
     * Returns the time from the first to the latest failed attempt; -1 if the latest attempt did
     * not fail.
     */
    long failing() {
      return triedAt == null || failure.isEmpty() ? -1 : triedAt - failingSince;
    }
  }

  private final RandomGenerator random;
  private final Map<Target, ProbeState> probeStates = new HashMap<>();

  /** The services of which an instance has been reached, which confirms an inferred dependency. */
  private final Set<String> confirmed = new HashSet<>();

  private String self = "";
  private Map<String, Dependency> used = Map.of();
  private SortedMap<String, List<Target>> targets = new TreeMap<>();
  private Map<String, Unreached> balancerFailures = Map.of();

  ReachabilityTracker(RandomGenerator random) {
    this.random = random;
  }

  /** Updates the targets from the current instances and the services that this node consumes. */
  void updateTargets(Snapshot snapshot, Map<String, Dependency> services, long now) {
    self = snapshot.self();
    used = services;
    confirmed.retainAll(services.keySet());
    targets = new TreeMap<>();
    Set<Target> present = new HashSet<>();
    for (String service : services.keySet()) {
      String[] names = service.split("/", 2);
      List<Target> found =
          snapshot.view().instances(names[0], names[1]).stream()
              .filter(instance -> isTarget(instance, snapshot))
              .map(instance -> new Target(service, instance))
              .toList();
      if (!found.isEmpty()) {
        targets.put(service, found);
        present.addAll(found);
      }
    }
    long spread = SPREAD_NANOS * snapshot.catalog().nodes().size();
    for (Target target : present) {
      ProbeState probeState = probeStates.get(target);
      if (probeState == null || probeState.absentSince != null) {
        probeState = probeStates.computeIfAbsent(target, first -> new ProbeState());
        probeState.absentSince = null;
        probeState.triedAt = null;
        probeState.due = now + random.nextLong(spread + 1);
      }
    }
    probeStates.forEach(
        (target, probeState) -> {
          if (probeState.absentSince == null && !present.contains(target)) {
            probeState.absentSince = now;
            probeState.due = null;
          }
        });
    probeStates
        .values()
        .removeIf(
            probeState ->
                probeState.absentSince != null
                    && (probeState.failure.isEmpty()
                        || now - probeState.absentSince > ABSENT_NANOS));
  }

  /** Returns whether an instance is healthy according to its own node and accepts TCP probes. */
  private static boolean isTarget(Instance instance, Snapshot snapshot) {
    ServiceRegistration source = instance.source();
    Node node = snapshot.catalog().node(instance.node()).orElse(null);
    return node != null
        && node.status() == MemberStatus.ALIVE
        && !source.down()
        && node.allowsTcpProbe(source);
  }

  /**
   * Records the instances that load balancers cannot reach. For each new failure, a connection is
   * scheduled to track how long the failure lasts.
   */
  void balancerFailures(List<Unreached> unreached, long now) {
    Map<String, Unreached> before = balancerFailures;
    balancerFailures = new HashMap<>();
    unreached.forEach(one -> balancerFailures.put(one.service(), one));
    for (Unreached one : balancerFailures.values()) {
      for (Target target : targets.getOrDefault(one.service(), List.of())) {
        ProbeState probeState = probeState(target);
        if (probeState.due == null
            && !reason(target, balancerFailures).isEmpty()
            && reason(target, before).isEmpty()) {
          probeState.due = now;
        }
      }
    }
  }

  private ProbeState probeState(Target present) {
    return probeStates.computeIfAbsent(present, target -> new ProbeState());
  }

  private static String reason(Target target, Map<String, Unreached> balancerFailures) {
    Unreached one = balancerFailures.get(target.service());
    return one == null ? "" : one.reasons().getOrDefault(target.instance().node(), "");
  }

  /** Returns up to {@code max} targets for which a connection is due. */
  List<Target> due(int max, long now) {
    return probeStates.entrySet().stream()
        .filter(one -> waitOf(one.getValue(), now) <= 0)
        .sorted(
            Map.Entry.comparingByValue(
                Comparator.comparing((ProbeState probeState) -> !probeState.isUrgent)
                    .thenComparing(probeState -> waitOf(probeState, now))))
        .limit(max)
        .map(Map.Entry::getKey)
        .toList();
  }

  private static long waitOf(ProbeState probeState, long now) {
    return probeState.due == null ? Long.MAX_VALUE : probeState.due - now;
  }

  /** Returns the nanoseconds until a connection is due; {@link Long#MAX_VALUE} if none will be. */
  long remaining(long now) {
    return probeStates.values().stream()
        .mapToLong(one -> waitOf(one, now))
        .min()
        .orElse(Long.MAX_VALUE);
  }

  /**
   * Records the result of a connection attempt.
   *
   * @param failure the error; empty if the connection succeeded
   */
  void recordResult(Target target, String failure, long begin) {
    ProbeState probeState = probeStates.get(target);
    if (probeState == null || probeState.absentSince != null) {
      return;
    }
    probeState.failingSince = probeState.failure.isEmpty() ? begin : probeState.failingSince;
    probeState.failure = failure;
    probeState.triedAt = begin;
    probeState.isUrgent = false;
    if (failure.isEmpty()) {
      confirmed.add(target.service());
      probeState.due = null;
    } else {
      long pause = Math.min(MAX_PAUSE_NANOS, probeState.failing() + SECOND);
      long untilItCounts = FAILURE_THRESHOLD.toNanos() - probeState.failing();
      probeState.due = begin + (untilItCounts > 0 ? Math.min(pause, untilItCounts) : pause);
    }
  }

  private Dependency use(Target target) {
    return used.getOrDefault(target.service(), new Dependency("", false, false));
  }

  private boolean isGuess(Target target) {
    return use(target).isGuess() && !confirmed.contains(target.service());
  }

  /** Returns why a target counts as unreachable; empty if it does not. */
  private String failure(Target target) {
    if (use(target).isChecked()) {
      return reason(target, balancerFailures);
    }
    ProbeState probeState = probeState(target);
    return probeState.failing() >= FAILURE_THRESHOLD.toNanos() ? probeState.failure : "";
  }

  /** Returns whether a connection has failed but the failure is not yet confirmed. */
  private boolean isInDoubt(Target target, long now) {
    ProbeState probeState = probeState(target);
    return probeState.failing() >= 0
        && failure(target).isEmpty()
        && (!use(target).isChecked() || now - probeState.failingSince < BALANCER_DELAY.toNanos());
  }

  /** Returns a report for each consumed service that has an instance. */
  List<ConsumerReport> uses(long now) {
    List<ConsumerReport> uses = new ArrayList<>();
    targets.forEach(
        (service, all) -> {
          SortedMap<String, Reason> unreached = new TreeMap<>();
          int reached = 0;
          for (Target target : all) {
            String failure = failure(target);
            if (failure.isEmpty()) {
              reached++;
            } else {
              InetAddress own = target.instance().source().addr();
              Reason reason = LegacyReasons.readFailure(failure);
              unreached.put(
                  target.instance().node(), own == null ? reason : reason.at(Addresses.text(own)));
            }
          }
          uses.add(
              new ConsumerReport(
                  self,
                  use(all.get(0)).program(),
                  service,
                  all.size(),
                  reached,
                  unreached,
                  isGuess(all.get(0)),
                  all.stream().anyMatch(target -> isInDoubt(target, now))));
        });
    return uses;
  }

  /**
   * Schedules connections to the instances whose last result is too old, and returns whether there
   * are any. If there are many instances, it checks those of {@code asker} and a sample of the
   * others. The sample is stable for one querying node and differs between querying nodes.
   *
   * @param maxAge the maximum age of a result, in nanoseconds
   */
  boolean scheduleRechecks(String asker, long maxAge, long now) {
    int salt = asker.hashCode() * 2 + 1;
    List<ProbeState> old =
        targets.values().stream()
            .flatMap(List::stream)
            .filter(target -> !isGuess(target))
            .sorted(
                Comparator.comparing((Target target) -> !target.instance().node().equals(asker))
                    .thenComparingInt(target -> target.instance().node().hashCode() * salt))
            .limit(MAX_RECHECKS)
            .map(this::probeState)
            .filter(probeState -> probeState.triedAt == null || now - probeState.triedAt > maxAge)
            .toList();
    old.forEach(
        probeState ->
            probeState.due = waitOf(probeState, now) > 0 ? Long.valueOf(now) : probeState.due);
    return !old.isEmpty();
  }

  /**
   * Returns the reasons why this node cannot confirm that it reaches the given instances, and
   * schedules connections for those without a recent result.
   *
   * @param maxAge the maximum age of a result, in nanoseconds
   */
  List<UnconfirmedTarget> doubts(Predicate<Instance> instances, long maxAge, long now) {
    List<UnconfirmedTarget> doubts = new ArrayList<>();
    for (List<Target> all : targets.values()) {
      for (Target target : all) {
        if (!instances.test(target.instance()) || isGuess(target)) {
          continue;
        }
        ProbeState probeState = probeState(target);
        boolean isOld = probeState.triedAt == null || now - probeState.triedAt > maxAge;
        if (isOld) {
          probeState.due = now;
          probeState.isUrgent = true;
        }
        boolean isFailure = !failure(target).isEmpty();
        if (probeState.failing() >= 0 && (isFailure || isInDoubt(target, now))) {
          long seconds = (now - probeState.failingSince) / SECOND;
          doubts.add(doubt(target, Reason.other(probeState.failure), seconds, isFailure));
        } else if (isOld && probeState.failing() < 0) {
          doubts.add(doubt(target, Reason.of(Code.CONNECTING), 0, false));
        }
      }
    }
    return doubts;
  }

  private static UnconfirmedTarget doubt(
      Target target, Reason cause, long seconds, boolean isFailure) {
    Instance instance = target.instance();
    String address = Addresses.text(instance.addr()) + ":" + instance.port();
    Reason reason = Reason.unreachable(target.service(), address, cause);
    return new UnconfirmedTarget(
        instance.node(), LegacyReasons.writeDoubt(reason), seconds, isFailure);
  }
}
