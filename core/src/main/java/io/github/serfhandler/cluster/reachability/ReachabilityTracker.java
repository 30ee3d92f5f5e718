package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Dependency;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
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
import java.util.stream.Stream;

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
 * <p>The exception is a service with a {@link ZonePreference} that no load balancer checks. Every
 * 10 seconds, as many instances in the own zone are probed as the minimum requires, in round-robin
 * order. If one of them fails, the others are probed at once.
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

  /**
   * How long an endpoint stays {@link #failing} after the last evidence. A restarted load balancer
   * or daemon finds a lasting failure again within this time.
   */
  private static final Duration FAILBACK_DELAY = Duration.ofSeconds(20);

  private static final Dependency UNUSED = new Dependency("", false, false);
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

  /** The probe state of a target. There is one for each instance, so it has no boxed fields. */
  private static final class ProbeState {
    final String service;
    Instance instance;

    /** Whether there has been a connection attempt since the target appeared. */
    boolean isTried;

    /** When the last attempt started. */
    long triedAt;

    /** Why the last attempt failed; empty if it succeeded. */
    Reason failure = Reason.NONE;

    /** When the first failed attempt since the last success started. */
    long failingSince;

    /** Whether the zone preference bypasses other zones in favour of this target. */
    boolean isPreferred;

    boolean isScheduled;

    /** When the next attempt is due, if one is scheduled. */
    long due;

    /** Whether a query is waiting for the next attempt. */
    boolean isUrgent;

    ProbeState(String service, Instance instance) {
      this.service = service;
      this.instance = instance;
    }

    Target target() {
      return new Target(service, instance);
    }

    void schedule(long time) {
      isScheduled = true;
      due = time;
    }

    long dueIn(long now) {
      return isScheduled ? due - now : Long.MAX_VALUE;
    }

    boolean isOlderThan(long maxAge, long now) {
      return !isTried || now - triedAt > maxAge;
    }

    /**
     * Returns the time from the first to the latest failed attempt; -1 if the latest attempt did
     * not fail.
     */
    long failing() {
      return !isTried || failure.isEmpty() ? -1 : triedAt - failingSince;
    }
  }

  /** The targets of a service, and the list of instances from which they were selected. */
  private record ServiceTargets(List<Instance> instances, List<ProbeState> states) {
    static final ServiceTargets NONE = new ServiceTargets(List.of(), List.of());
  }

  /** A target that went out of rotation while connections to it failed. */
  private record Absent(ProbeState state, long since) {}

  private final RandomGenerator random;
  private final Map<Target, Absent> absent = new HashMap<>();
  private final Map<InetSocketAddress, Long> failedAt = new HashMap<>();

  /** The services of which an instance has been reached, which confirms an inferred dependency. */
  private final Set<String> confirmed = new HashSet<>();

  private String self = "";
  private Map<String, Dependency> used = Map.of();
  private final SortedMap<String, ServiceTargets> targets = new TreeMap<>();
  private int zoneMinimum;

  /** The reasons by service and node. */
  private Map<String, Map<String, Reason>> balancerFailures = Map.of();

  ReachabilityTracker(RandomGenerator random) {
    this.random = random;
  }

  /** Updates the targets from the current instances and the services that this node consumes. */
  @SuppressWarnings("ReferenceEquality") // A service keeps its list while its nodes are unchanged.
  void updateTargets(Snapshot snapshot, Map<String, Dependency> services, long now) {
    self = snapshot.self();
    used = services;
    confirmed.retainAll(services.keySet());
    for (String service : List.copyOf(targets.keySet())) {
      if (!services.containsKey(service)) {
        replaceTargets(service, List.of(), snapshot, now);
      }
    }
    for (String service : services.keySet()) {
      String[] names = service.split("/", 2);
      List<Instance> instances = snapshot.allZones().instances(names[0], names[1]);
      if (instances != targetsOf(service).instances()) {
        replaceTargets(service, instances, snapshot, now);
      }
    }
    absent.values().removeIf(one -> now - one.since() > ABSENT_NANOS);
  }

  /** Marks the targets on which a zone preference relies. Must follow {@link #updateTargets}. */
  void updatePreferred(Snapshot snapshot, ZonePreference zones, long now) {
    zoneMinimum =
        zones.services().isEmpty() || snapshot.zoneOf(self).isEmpty() ? 0 : zones.minimum();
    Predicate<Instance> isLocal = snapshot::isInOwnZone;
    targets.forEach((service, found) -> {
      boolean canFailOver =
          zoneMinimum > 0
              && zones.appliesTo(service, found.instances())
              && !found.instances().stream().allMatch(isLocal);
      Set<Instance> loaded =
          canFailOver ? new HashSet<>(Instance.withLoad(found.instances())) : Set.of();
      for (ProbeState state : found.states()) {
        state.isPreferred =
            canFailOver && loaded.contains(state.instance) && isLocal.test(state.instance);
      }
      if (canFailOver) {
        schedulePreferred(service, now);
      }
    });
  }

  /**
   * Returns the preferred targets that are presumed reachable, unless a load balancer checks them.
   */
  private Stream<ProbeState> preferred(String service) {
    return use(service).isChecked()
        ? Stream.empty()
        : targetsOf(service).states().stream()
            .filter(state -> state.isPreferred && state.failure.isEmpty());
  }

  private void schedulePreferred(String service, long now) {
    long scheduled = preferred(service).filter(state -> state.isScheduled).count();
    preferred(service)
        .filter(state -> !state.isScheduled)
        .sorted(Comparator.comparingLong(state -> state.triedAt - now))
        .limit(Math.max(0, zoneMinimum - scheduled))
        .forEach(state -> state.schedule(now + MAX_PAUSE_NANOS));
  }

  /**
   * Returns the endpoints that do not count towards the minimum of the zone preference: those that
   * were unreachable or reported within the last {@link #FAILBACK_DELAY}.
   *
   * @param reported the endpoints that are known to fail by other means
   */
  Set<InetSocketAddress> failing(Set<InetSocketAddress> reported, long now) {
    reported.forEach(endpoint -> failedAt.put(endpoint, now));
    all()
        .filter(state -> state.isPreferred && !failure(state).isEmpty())
        .forEach(state -> failedAt.put(state.instance.endpoint(), now));
    failedAt.values().removeIf(time -> now - time >= FAILBACK_DELAY.toNanos());
    return new HashSet<>(failedAt.keySet());
  }

  private ServiceTargets targetsOf(String service) {
    return targets.getOrDefault(service, ServiceTargets.NONE);
  }

  private void replaceTargets(
      String service, List<Instance> instances, Snapshot snapshot, long now) {
    Map<Instance, ProbeState> before = new HashMap<>();
    targetsOf(service).states().forEach(state -> before.put(state.instance, state));
    long spread = SPREAD_NANOS * snapshot.catalog().nodes().size();
    List<ProbeState> states = new ArrayList<>(instances.size());
    for (Instance instance : instances) {
      if (!isTarget(instance, snapshot)) {
        continue;
      }
      ProbeState state = before.remove(instance);
      if (state == null) {
        Absent returned = absent.remove(new Target(service, instance));
        state = returned == null ? new ProbeState(service, instance) : returned.state();
        state.isTried = false;
        state.schedule(now + random.nextLong(spread + 1));
      }
      state.instance = instance;
      states.add(state);
    }
    for (ProbeState gone : before.values()) {
      if (!gone.failure.isEmpty()) {
        absent.put(gone.target(), new Absent(gone, now));
      }
    }
    // A service that fails open has nothing to probe, but this node still consumes it.
    if (states.isEmpty() && instances.stream().noneMatch(one -> one.source().down())) {
      targets.remove(service);
    } else {
      targets.put(service, new ServiceTargets(instances, states));
    }
  }

  private Stream<ProbeState> all() {
    return targets.values().stream().flatMap(service -> service.states().stream());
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
    Map<String, Map<String, Reason>> before = balancerFailures;
    balancerFailures = new HashMap<>();
    for (Unreached one : unreached) {
      balancerFailures.computeIfAbsent(one.service(), any -> new HashMap<>()).putAll(one.reasons());
    }
    for (String service : balancerFailures.keySet()) {
      for (ProbeState state : targetsOf(service).states()) {
        if (!state.isScheduled
            && !reason(state, balancerFailures).isEmpty()
            && reason(state, before).isEmpty()) {
          state.schedule(now);
        }
      }
    }
  }

  private static Reason reason(ProbeState state, Map<String, Map<String, Reason>> failures) {
    return failures
        .getOrDefault(state.service, Map.of())
        .getOrDefault(state.instance.node(), Reason.NONE);
  }

  /** Returns up to {@code max} targets for which a connection is due. */
  List<Target> due(int max, long now) {
    Comparator<ProbeState> order =
        Comparator.comparing((ProbeState state) -> !state.isUrgent)
            .thenComparingLong(state -> state.dueIn(now));
    return Smallest.of(all().filter(state -> state.dueIn(now) <= 0), max, order).stream()
        .map(ProbeState::target)
        .toList();
  }

  /** Returns the nanoseconds until a connection is due; {@link Long#MAX_VALUE} if none will be. */
  long remaining(long now) {
    return all().mapToLong(state -> state.dueIn(now)).min().orElse(Long.MAX_VALUE);
  }

  /**
   * Records the result of a connection attempt.
   *
   * @param failure the error; empty if the connection succeeded
   */
  void recordResult(Target target, Reason failure, long begin) {
    for (ProbeState state : targetsOf(target.service()).states()) {
      if (state.instance.equals(target.instance())) {
        if (state.isPreferred && state.failure.isEmpty() && !failure.isEmpty()) {
          preferred(state.service)
              .filter(other -> other.dueIn(begin) > 0)
              .forEach(other -> other.schedule(begin));
        }
        recordResult(state, failure, begin);
        if (state.isPreferred) {
          schedulePreferred(state.service, begin);
        }
      }
    }
  }

  private void recordResult(ProbeState state, Reason failure, long begin) {
    state.failingSince = state.failure.isEmpty() ? begin : state.failingSince;
    state.failure = failure;
    state.isTried = true;
    state.triedAt = begin;
    state.isUrgent = false;
    if (failure.isEmpty()) {
      confirmed.add(state.service);
      state.isScheduled = false;
    } else {
      long pause = Math.min(MAX_PAUSE_NANOS, state.failing() + SECOND);
      long untilItCounts = FAILURE_THRESHOLD.toNanos() - state.failing();
      state.schedule(begin + (untilItCounts > 0 ? Math.min(pause, untilItCounts) : pause));
    }
  }

  private Dependency use(String service) {
    return used.getOrDefault(service, UNUSED);
  }

  private boolean isGuess(String service) {
    return use(service).isGuess() && !confirmed.contains(service);
  }

  /** Returns why a target counts as unreachable; empty if it does not. */
  private Reason failure(ProbeState state) {
    if (state.failure.isEmpty() && balancerFailures.isEmpty()) {
      return Reason.NONE;
    }
    if (use(state.service).isChecked()) {
      return reason(state, balancerFailures);
    }
    return state.failing() >= FAILURE_THRESHOLD.toNanos() ? state.failure : Reason.NONE;
  }

  /** Returns whether a connection has failed but the failure is not yet confirmed. */
  private boolean isInDoubt(ProbeState state, long now) {
    return state.failing() >= 0
        && failure(state).isEmpty()
        && (!use(state.service).isChecked() || now - state.failingSince < BALANCER_DELAY.toNanos());
  }

  /** Returns a report for each consumed service that has an instance. */
  List<ConsumerReport> uses(long now) {
    List<ConsumerReport> uses = new ArrayList<>();
    targets.forEach((service, found) -> uses.add(report(service, found.states(), now)));
    return uses;
  }

  private ConsumerReport report(String service, List<ProbeState> states, long now) {
    SortedMap<String, Reason> unreached = new TreeMap<>();
    int reached = 0;
    boolean isInDoubt = false;
    for (ProbeState state : states) {
      Reason failure = failure(state);
      if (failure.isEmpty()) {
        reached++;
        isInDoubt |= isInDoubt(state, now);
      } else {
        InetAddress own = state.instance.source().addr();
        unreached.put(
            state.instance.node(), own == null ? failure : failure.at(Addresses.text(own)));
      }
    }
    return new ConsumerReport(
        self,
        use(service).program(),
        service,
        states.size(),
        reached,
        unreached,
        isGuess(service),
        isInDoubt,
        /* omitsNodes= */ false);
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
        all()
            .filter(state -> !isGuess(state.service))
            .sorted(
                Comparator.comparing((ProbeState state) -> !state.instance.node().equals(asker))
                    .thenComparingInt(state -> state.instance.node().hashCode() * salt))
            .limit(MAX_RECHECKS)
            .filter(state -> state.isOlderThan(maxAge, now))
            .toList();
    old.stream().filter(state -> state.dueIn(now) > 0).forEach(state -> state.schedule(now));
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
    for (ProbeState state : all().filter(one -> instances.test(one.instance)).toList()) {
      if (isGuess(state.service)) {
        continue;
      }
      boolean isOld = state.isOlderThan(maxAge, now);
      if (isOld) {
        state.schedule(now);
        state.isUrgent = true;
      }
      boolean isFailure = !failure(state).isEmpty();
      if (state.failing() >= 0 && (isFailure || isInDoubt(state, now))) {
        long seconds = (now - state.failingSince) / SECOND;
        doubts.add(doubt(state.target(), state.failure, seconds, isFailure));
      } else if (isOld && state.failing() < 0) {
        doubts.add(doubt(state.target(), Reason.of(Code.CONNECTING), 0, false));
      }
    }
    return doubts;
  }

  private static UnconfirmedTarget doubt(
      Target target, Reason cause, long seconds, boolean isFailure) {
    Instance instance = target.instance();
    String address = Addresses.text(instance.addr()) + ":" + instance.port();
    Reason reason = Reason.unreachable(target.service(), address, cause);
    return new UnconfirmedTarget(instance.node(), reason, seconds, isFailure);
  }
}
