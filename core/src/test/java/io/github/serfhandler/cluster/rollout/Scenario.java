package io.github.serfhandler.cluster.rollout;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * The cluster, the value and the disturbances of a {@link ScenarioRun}. The defaults describe a
 * correct value for a quick application. All times are in seconds unless their names say otherwise.
 */
final class Scenario {
  enum Registration {
    SETTINGS,
    SAME_ID,
    NEW_ID,
    NEW_PORT,
    TTL,
    CONTAINER
  }

  /** How an application gets a new value. */
  enum Reading {
    RELOAD,
    RELOAD_WITH_DRAIN,
    WATCHER,
    SELF_RESTART
  }

  enum Fault {
    NONE,
    NO_START,
    CRASH,
    ONE_MISSING,
    ALL_ERRORS,
    FEW_ERRORS,
    UNAUTHORIZED,
    HALF_HANG,
    SLOW,
    CALLER_ERRORS;

    boolean stopsProcess() {
      return this == NO_START || this == CRASH || this == ONE_MISSING;
    }
  }

  enum Disturbance {
    MESSAGE_LOSS,
    DAEMON_RESTART,
    COORDINATOR_RESTART,
    BALANCER_RELOAD,
    DEAD_INSTANCE,
    FAILING_INSTANCE,
    SHARED_ERRORS
  }

  long seed;
  int nodes = 4;
  boolean hasLongNames;
  int services = 1;

  /** The number of processes on each node. With one service, they are instances of it. */
  int processes = 1;

  /** Whether the second service calls the first for each request. */
  boolean hasCaller;

  Registration registration = Registration.SETTINGS;

  /** Whether an application that registers itself deregisters before an orderly stop. */
  boolean deregisters = true;

  Reading reading = Reading.RELOAD;
  int selfRestartDelay;
  int start = 1;

  /** How long a process is slow after its start. Its latency begins at 20 times the usual one. */
  int coldStart;

  int balancers = 1;
  int zones = 1;

  /** The requests a second for each instance. */
  double rate = 10;

  int latencyMillis = 20;

  // The shares of the requests that get a 5xx or a 4xx, or are long polls, with any value.
  double errors;
  double rejections;
  double longPolls;

  Fault fault = Fault.NONE;

  /** How long a process works with the new value before the fault shows. */
  int faultDelay;

  /** The share of the requests that {@code FEW_ERRORS} breaks. */
  double fewErrors = 0.05;

  List<String> accepted = List.of();

  final Set<Disturbance> disturbances = EnumSet.noneOf(Disturbance.class);

  static Scenario of(long seed) {
    Scenario scenario = new Scenario();
    scenario.seed = seed;
    SplittableRandom random = new SplittableRandom(seed).split();
    scenario.chooseApplication(random);
    scenario.chooseTraffic(random);
    scenario.chooseFaults(random);
    return scenario;
  }

  private void chooseApplication(SplittableRandom random) {
    int size = random.nextInt(100);
    nodes =
        size < 80
            ? random.nextInt(2, 9)
            : size < 97 ? random.nextInt(9, 31) : random.nextInt(31, 201);
    hasLongNames = random.nextInt(3) == 0;
    services = Math.min(nodes, pick(random, List.of(1, 1, 2, 3)));
    processes = pick(random, List.of(1, 1, 1, 2));
    hasCaller = services > 1 && random.nextBoolean();
    registration = pick(random, List.of(Registration.values()));
    deregisters = random.nextBoolean();
    reading = pick(random, List.of(Reading.values()));
    selfRestartDelay = random.nextInt(1, 9);
    start = random.nextInt(random.nextBoolean() ? 6 : 60);
    coldStart = pick(random, List.of(0, 0, 10, 40));
  }

  private void chooseTraffic(SplittableRandom random) {
    balancers = Math.min(nodes, random.nextInt(1, 4));
    zones = pick(random, List.of(1, 1, 1, 2, 3));
    rate = pick(random, List.of(0, 3, 10, 10, 30, 100));
    latencyMillis = pick(random, List.of(2, 10, 30, 100, 300));
    errors = pick(random, List.of(0.0, 0.0, 0.001, 0.01));
    rejections = pick(random, List.of(0.0, 0.02, 0.2));
    longPolls = pick(random, List.of(0.0, 0.0, 0.0, 0.05));
  }

  private void chooseFaults(SplittableRandom random) {
    if (random.nextInt(5) >= 2) {
      fault =
          pick(
              random,
              Stream.of(Fault.values())
                  .filter(one -> one.stopsProcess() || (rate > 0 && one != Fault.NONE))
                  .toList());
      faultDelay =
          fault == Fault.NO_START
              ? 0
              : pick(random, List.of(0, random.nextInt(1, 6), random.nextInt(15, 91)));
    }
    if (fault == Fault.ONE_MISSING) {
      processes = 2;
    } else if (fault == Fault.CALLER_ERRORS) {
      services = Math.max(2, services);
      hasCaller = true;
    }
    for (Disturbance one : Disturbance.values()) {
      if (random.nextInt(7) == 0) {
        disturbances.add(one);
      }
    }
    if (nodes < 3 * services) {
      // An update does not restart the last working instance of a service.
      disturbances.remove(Disturbance.DEAD_INSTANCE);
    }
  }

  private static <T> T pick(SplittableRandom random, List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  /** HAProxy's counters show only the mean response time, which long polls dominate. */
  boolean isHiddenByLongPolls() {
    return fault == Fault.SLOW && longPolls > 0;
  }

  boolean isLate() {
    return faultDelay >= Rollout.SOAK.toSeconds();
  }

  @Override
  public String toString() {
    return "seed %d: %s after %d s; nodes=%d longNames=%b services=%d processes=%d caller=%b"
            .formatted(seed, fault, faultDelay, nodes, hasLongNames, services, processes, hasCaller)
        + " %s deregisters=%b %s delay=%d start=%d cold=%d"
            .formatted(registration, deregisters, reading, selfRestartDelay, start, coldStart)
        + " balancers=%d zones=%d rate=%s ms=%d 5xx=%s 4xx=%s polls=%s %s"
            .formatted(
                balancers, zones, rate, latencyMillis, errors, rejections, longPolls, disturbances);
  }
}
