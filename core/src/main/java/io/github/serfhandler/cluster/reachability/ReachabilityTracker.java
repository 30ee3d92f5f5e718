package io.github.serfhandler.cluster.reachability;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.Doubt;
import io.github.serfhandler.cluster.reachability.ServiceDependencies.Use;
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
 * Whether this node reaches the instances of the services that it uses. Has neither clock nor
 * network: the caller passes the time in nanoseconds, and makes the connections that are {@link
 * #due}. Not thread-safe.
 *
 * <p>An instance gets one connection when it is new, has moved or has come back, and when somebody
 * needs a {@link #doubts proof}. One that fails is repeated after 1, 2, 4, 8 and then every 10
 * seconds, and counts when it has failed for {@link #PATIENCE}. So a fleet at rest makes none.
 *
 * <p>Where a load balancer tells what its own checks find, that counts. It needs some seconds, so
 * until then the connection of this node is a reason for doubt.
 */
final class ReachabilityTracker {
  /** How long an application may need to listen, or its own node to notice that it has ended. */
  static final Duration PATIENCE = Duration.ofSeconds(10);

  /** After so long, a load balancer has said it if it does not reach an instance either. */
  static final Duration BALANCER = Duration.ofSeconds(25);

  private static final long SECOND = 1_000_000_000L;
  private static final long MAX_PAUSE_NANOS = 10 * SECOND;

  /** For each member, so that not all users connect to a new instance at the same moment. */
  private static final long SPREAD_NANOS = 1_000_000;

  /** How long it is remembered that an instance failed, while it is out of use. */
  private static final long ABSENT_NANOS = Duration.ofMinutes(10).toNanos();

  /** How many instances a node {@link #prove proves} for one asker: those of five seconds. */
  static final int MAX_PROVED = 50;

  /** An instance of a service, as in {@code shop/web}. Immutable. */
  record Target(String service, Instance instance) {}

  /** What is known of a target. */
  private static final class Sight {
    /** When the last connection began; null if there was none since it came. */
    @Nullable Long triedAt;

    /** Why that failed; empty if it did not. */
    String failure = "";

    /** When the first connection began that has failed since the last success. */
    long failingSince;

    /** When to connect; null for not at all. */
    @Nullable Long due;

    /** Whether somebody waits for that. */
    boolean isUrgent;

    /** Since when it is not in use; null while it is. */
    @Nullable Long absentSince;

    /** For how long connections have failed, up to the last one; -1 if that one did not. */
    long failing() {
      return triedAt == null || failure.isEmpty() ? -1 : triedAt - failingSince;
    }
  }

  private final RandomGenerator random;
  private final Map<Target, Sight> sights = new HashMap<>();

  /** The services of which an instance was reached, so that this node is meant to. */
  private final Set<String> confirmed = new HashSet<>();

  private String self = "";
  private Map<String, Use> used = Map.of();
  private SortedMap<String, List<Target>> targets = new TreeMap<>();
  private Map<String, Unreached> told = Map.of();

  ReachabilityTracker(RandomGenerator random) {
    this.random = random;
  }

  /** Takes the present instances, and the services that this node uses. */
  void follow(Snapshot snapshot, Map<String, Use> services, long now) {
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
      Sight sight = sights.get(target);
      if (sight == null || sight.absentSince != null) {
        sight = sights.computeIfAbsent(target, first -> new Sight());
        sight.absentSince = null;
        sight.triedAt = null;
        sight.due = now + random.nextLong(spread + 1);
      }
    }
    sights.forEach(
        (target, sight) -> {
          if (sight.absentSince == null && !present.contains(target)) {
            sight.absentSince = now;
            sight.due = null;
          }
        });
    sights
        .values()
        .removeIf(
            sight ->
                sight.absentSince != null
                    && (sight.failure.isEmpty() || now - sight.absentSince > ABSENT_NANOS));
  }

  /** Returns whether an instance works for its own node, and takes connections of TCP. */
  private static boolean isTarget(Instance instance, Snapshot snapshot) {
    ServiceRegistration source = instance.source();
    Node node = snapshot.catalog().node(instance.node()).orElse(null);
    return node != null
        && node.status() == MemberStatus.ALIVE
        && !source.down()
        && node.allowsTcpProbe(source);
  }

  /** Takes what load balancers do not reach. A connection finds out since when that is so. */
  void told(List<Unreached> unreached, long now) {
    Map<String, Unreached> before = told;
    told = new HashMap<>();
    unreached.forEach(one -> told.put(one.service(), one));
    for (Unreached one : told.values()) {
      for (Target target : targets.getOrDefault(one.service(), List.of())) {
        Sight sight = sight(target);
        if (sight.due == null
            && !reason(target, told).isEmpty()
            && reason(target, before).isEmpty()) {
          sight.due = now;
        }
      }
    }
  }

  private Sight sight(Target present) {
    return sights.computeIfAbsent(present, target -> new Sight());
  }

  private static String reason(Target target, Map<String, Unreached> told) {
    Unreached one = told.get(target.service());
    return one == null ? "" : one.reasons().getOrDefault(target.instance().node(), "");
  }

  /** Returns at most so many of the instances to connect to now. */
  List<Target> due(int max, long now) {
    return sights.entrySet().stream()
        .filter(one -> waitOf(one.getValue(), now) <= 0)
        .sorted(
            Map.Entry.comparingByValue(
                Comparator.comparing((Sight sight) -> !sight.isUrgent)
                    .thenComparing(sight -> waitOf(sight, now))))
        .limit(max)
        .map(Map.Entry::getKey)
        .toList();
  }

  private static long waitOf(Sight sight, long now) {
    return sight.due == null ? Long.MAX_VALUE : sight.due - now;
  }

  /** Returns the nanoseconds until a connection is due; {@link Long#MAX_VALUE} if none will be. */
  long remaining(long now) {
    return sights.values().stream().mapToLong(one -> waitOf(one, now)).min().orElse(Long.MAX_VALUE);
  }

  /**
   * Takes the result of a connection.
   *
   * @param failure empty if it was made
   */
  void tried(Target target, String failure, long begin) {
    Sight sight = sights.get(target);
    if (sight == null || sight.absentSince != null) {
      return;
    }
    sight.failingSince = sight.failure.isEmpty() ? begin : sight.failingSince;
    sight.failure = failure;
    sight.triedAt = begin;
    sight.isUrgent = false;
    if (failure.isEmpty()) {
      confirmed.add(target.service());
      sight.due = null;
    } else {
      long pause = Math.min(MAX_PAUSE_NANOS, sight.failing() + SECOND);
      long untilItCounts = PATIENCE.toNanos() - sight.failing();
      sight.due = begin + (untilItCounts > 0 ? Math.min(pause, untilItCounts) : pause);
    }
  }

  private Use use(Target target) {
    return used.getOrDefault(target.service(), new Use("", false, false));
  }

  private boolean isGuess(Target target) {
    return use(target).isGuess() && !confirmed.contains(target.service());
  }

  /** Returns why an instance counts as out of reach; empty if it does not. */
  private String failure(Target target) {
    if (use(target).isChecked()) {
      return reason(target, told);
    }
    Sight sight = sight(target);
    return sight.failing() >= PATIENCE.toNanos() ? sight.failure : "";
  }

  /** Returns whether a connection has failed, and it is not known yet whether that counts. */
  private boolean isInDoubt(Target target, long now) {
    Sight sight = sight(target);
    return sight.failing() >= 0
        && failure(target).isEmpty()
        && (!use(target).isChecked() || now - sight.failingSince < BALANCER.toNanos());
  }

  /** Returns what this node sees of each service that has an instance. */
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
   * Makes connections due to instances whose last one is too old, and returns whether there are
   * any. Of many, it takes those of the asker, and others that are the same for each of its
   * questions, and differ for the next asker.
   *
   * @param maxAge how old a connection may be, in nanoseconds
   */
  boolean prove(String asker, long maxAge, long now) {
    int salt = asker.hashCode() * 2 + 1;
    List<Sight> old =
        targets.values().stream()
            .flatMap(List::stream)
            .filter(target -> !isGuess(target))
            .sorted(
                Comparator.comparing((Target target) -> !target.instance().node().equals(asker))
                    .thenComparingInt(target -> target.instance().node().hashCode() * salt))
            .limit(MAX_PROVED)
            .map(this::sight)
            .filter(sight -> sight.triedAt == null || now - sight.triedAt > maxAge)
            .toList();
    old.forEach(sight -> sight.due = waitOf(sight, now) > 0 ? Long.valueOf(now) : sight.due);
    return !old.isEmpty();
  }

  /**
   * Returns why this node cannot say that it reaches instances, and makes the connections due that
   * are missing for that.
   *
   * @param maxAge how old a connection may be, in nanoseconds
   */
  List<Doubt> doubts(Predicate<Instance> instances, long maxAge, long now) {
    List<Doubt> doubts = new ArrayList<>();
    for (List<Target> all : targets.values()) {
      for (Target target : all) {
        if (!instances.test(target.instance()) || isGuess(target)) {
          continue;
        }
        Sight sight = sight(target);
        boolean isOld = sight.triedAt == null || now - sight.triedAt > maxAge;
        if (isOld) {
          sight.due = now;
          sight.isUrgent = true;
        }
        boolean isFailure = !failure(target).isEmpty();
        if (sight.failing() >= 0 && (isFailure || isInDoubt(target, now))) {
          long seconds = (now - sight.failingSince) / SECOND;
          doubts.add(doubt(target, Reason.other(sight.failure), seconds, isFailure));
        } else if (isOld && sight.failing() < 0) {
          doubts.add(doubt(target, Reason.of(Code.CONNECTING), 0, false));
        }
      }
    }
    return doubts;
  }

  private static Doubt doubt(Target target, Reason cause, long seconds, boolean isFailure) {
    Instance instance = target.instance();
    String address = Addresses.text(instance.addr()) + ":" + instance.port();
    Reason reason = Reason.unreachable(target.service(), address, cause);
    return new Doubt(instance.node(), LegacyReasons.writeDoubt(reason), seconds, isFailure);
  }
}
