package io.github.serfhandler.rollout;

import io.github.serfhandler.haproxy.Balance;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity.Excess;
import io.github.serfhandler.haproxy.traffic.SimulatedClients.Peak;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.StringJoiner;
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
    REDIRECT_LOOP,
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

  /** A period that begins {@code delay} seconds after {@code nodes} nodes have got the value. */
  record Period(int nodes, int delay, int seconds) {
    static final Period NEVER = new Period(0, 0, 0);

    boolean occurs() {
      return nodes > 0;
    }
  }

  /** The shares of the requests for routes that give a 3xx, a 4xx or a 5xx, or are slow. */
  record Mix(double redirects, double rejections, double errors, double slow) {
    static final Mix PLAIN = new Mix(0, 0, 0, 0);
  }

  /** Longer than any run. */
  static final int FOR_EVER = 1_000_000;

  /** The time at which the update begins. */
  static final int BEGIN = 90;

  long seed;

  /** Whether the value comes from a watched source rather than from the command. */
  boolean isFromSource;

  int timeout = (int) Rollout.TIMEOUT.toSeconds();

  /** The number of nodes that run the application. */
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

  /** Whether the load balancers have additional nodes, on which nothing uses the key. */
  boolean hasSeparateBalancers;

  int zones = 1;
  Balance balance = Balance.ROUNDROBIN;

  /**
   * How long a client keeps its cookie; 0 for no cookies, {@link #FOR_EVER} for no new visitors.
   */
  int cookieSeconds;

  /** The number of clients of each service. A short drain moves only those that send a request. */
  int clients = 200;

  /** The requests a second that each instance can serve. */
  double capacity = Double.POSITIVE_INFINITY;

  Excess excess = Excess.SHED;

  /** The peaks, with their rates for each instance. */
  List<Peak> peaks = List.of();

  /** The requests a second for each instance. */
  double rate = 10;

  int latencyMillis = 20;

  /** The share of the requests that are long polls. */
  double longPolls;

  Mix mix = Mix.PLAIN;

  /** When all instances get {@link #changedMix} instead. */
  Period mixChange = Period.NEVER;

  Mix changedMix = Mix.PLAIN;

  /** Whether clients get 304 with the old value, and 200 with the new one. */
  boolean oldIsCached;

  /** How long the old value has been broken when the update begins; 0 if it works. */
  int outageSeconds;

  /** Whether the application starts with the broken old value. */
  boolean oldStarts = true;

  /** The share of the requests that the broken old value fails. */
  double oldErrors = 1;

  /** The share of the requests that still fail with a partial fix. */
  double remainingErrors;

  /** The factor by which a fix is slower than the old value. */
  int slowdown = 1;

  /** When a dependency of all instances fails the share {@link #dependencyErrors}. */
  Period dependencyFailure = Period.NEVER;

  double dependencyErrors = 1;
  boolean checksUseDependency;

  /** Whether a machine without a load balancer leaves when the new value stops its application. */
  boolean leavesWhenStopped;

  /** When a machine without a load balancer leaves for good, for an unrelated reason. */
  Period departure = Period.NEVER;

  /** Whether a job on the first load balancer's node ends 4 s after that node has got the value. */
  boolean hasEndingJob;

  /** When no reports of load balancers reach the coordinator. */
  Period lostReports = Period.NEVER;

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
    scenario.chooseLoad(random);
    scenario.chooseOutage(random);
    scenario.chooseEvents(random);
    return scenario;
  }

  private void chooseApplication(SplittableRandom random) {
    int size = random.nextInt(100);
    nodes =
        size < 88
            ? random.nextInt(2, 7)
            : size < 99 ? random.nextInt(7, 15) : random.nextInt(15, 61);
    isFromSource = random.nextInt(3) == 0;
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
    rate = pick(random, List.of(0, 3, 3, 10, 10, 10, 30, 30, 100));
    latencyMillis = pick(random, List.of(2, 10, 30, 100, 300));
    double redirects = pick(random, List.of(0.0, 0.02, 0.2));
    double rejections = pick(random, List.of(0.0, 0.02, 0.2));
    mix = new Mix(redirects, rejections, pick(random, List.of(0.0, 0.0, 0.001, 0.01)), 0);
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

  private void chooseLoad(SplittableRandom random) {
    balance = random.nextBoolean() ? Balance.ROUNDROBIN : pick(random, List.of(Balance.values()));
    cookieSeconds = random.nextInt(4) == 0 ? pick(random, List.of(60, 200, FOR_EVER)) : 0;
    if (cookieSeconds == FOR_EVER && random.nextBoolean()) {
      clients = 20;
    }
    if (rate >= 10 && balance != Balance.FIRST && random.nextInt(3) == 0) {
      capacity = rate * pick(random, List.of(1.3, 2.0, 4.0));
      excess = pick(random, List.of(Excess.values()));
    }
    if (random.nextInt(5) == 0) {
      int begin = BEGIN + random.nextInt(-20, 90);
      int end = begin + random.nextInt(10, 61);
      int height = (int) (rate * random.nextDouble(1.5, 3));
      peaks = List.of(new Peak(begin, end, pick(random, List.of(1, 30)), height));
    }
  }

  private void chooseOutage(SplittableRandom random) {
    if (random.nextInt(fault == Fault.NONE ? 4 : 15) != 0) {
      return;
    }
    outageSeconds = random.nextInt(10, 80);
    oldStarts = random.nextInt(3) > 0;
    oldErrors = oldStarts ? pick(random, List.of(0.3, 0.6, 1.0)) : 1;
    remainingErrors = oldErrors * pick(random, List.of(0.0, 0.0, 0.25, 0.5));
    slowdown = pick(random, List.of(1, 1, 10));
  }

  private void chooseEvents(SplittableRandom random) {
    leavesWhenStopped = fault.stopsProcess() && random.nextInt(3) == 0;
    hasEndingJob = random.nextInt(10) == 0;
    boolean departs = nodes >= 4 * services && random.nextInt(5) == 0;
    hasSeparateBalancers = leavesWhenStopped || hasEndingJob || departs || random.nextInt(5) == 0;
    if (departs) {
      departure = period(random, FOR_EVER);
    }
    if (random.nextInt(5) == 0) {
      dependencyFailure = period(random, random.nextInt(5, 61));
      checksUseDependency = random.nextBoolean();
      dependencyErrors = checksUseDependency ? 1 : pick(random, List.of(0.3, 1.0));
    }
    if (random.nextInt(5) == 0) {
      mixChange = period(random, pick(random, List.of(20, 60, FOR_EVER)));
      changedMix =
          pick(
              random,
              List.of(
                  new Mix(0.7, mix.rejections, mix.errors, 0),
                  new Mix(mix.redirects, 0.7, mix.errors, 0),
                  new Mix(mix.redirects, mix.rejections, 0.1, 0),
                  new Mix(mix.redirects, mix.rejections, mix.errors, 0.4)));
    }
  }

  private Period period(SplittableRandom random, int seconds) {
    return new Period(random.nextInt(nodes) + 1, random.nextInt(start + 12), seconds);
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

  boolean beginsInOutage() {
    return outageSeconds > 0;
  }

  boolean hasLastingDisturbance() {
    return mixChange.seconds == FOR_EVER
        || disturbances.contains(Disturbance.DEAD_INSTANCE)
        || disturbances.contains(Disturbance.FAILING_INSTANCE);
  }

  boolean sendsRequestsToCanary() {
    return rate > 0 && balance != Balance.FIRST && cookieSeconds <= 60;
  }

  double totalRate() {
    return rate * nodes * processes;
  }

  @Override
  public String toString() {
    StringJoiner text = new StringJoiner(" ");
    text.add("seed %d: %s after %d s;".formatted(seed, fault, faultDelay));
    text.add("nodes=%d services=%d processes=%d".formatted(nodes, services, processes));
    text.add("%s %s start=%d cold=%d".formatted(registration, reading, start, coldStart));
    text.add(
        "balancers=%d zones=%d %s rate=%s ms=%d"
            .formatted(balancers, zones, balance, rate, latencyMillis));
    addIf(text, isFromSource, "source");
    addIf(text, hasLongNames, "longNames");
    addIf(text, hasCaller, "caller");
    addIf(text, deregisters, "deregisters");
    addIf(text, reading == Reading.SELF_RESTART, "delay=" + selfRestartDelay);
    addIf(text, hasSeparateBalancers, "separateBalancers");
    addIf(text, cookieSeconds > 0, "cookie=" + cookieSeconds + " clients=" + clients);
    addIf(text, Double.isFinite(capacity), "capacity=" + capacity + " " + excess);
    addIf(text, !peaks.isEmpty(), peaks.toString());
    addIf(text, longPolls > 0, "polls=" + longPolls);
    addIf(text, !mix.equals(Mix.PLAIN), mix.toString());
    addIf(text, mixChange.occurs(), "then " + changedMix + " in " + mixChange);
    addIf(
        text,
        beginsInOutage(),
        "outage=%d oldStarts=%b oldErrors=%s remaining=%s slowdown=%d"
            .formatted(outageSeconds, oldStarts, oldErrors, remainingErrors, slowdown));
    addIf(
        text,
        dependencyFailure.occurs(),
        "dependency=%s checks=%b in %s"
            .formatted(dependencyErrors, checksUseDependency, dependencyFailure));
    addIf(text, oldIsCached, "oldIsCached");
    addIf(text, leavesWhenStopped, "leavesWhenStopped");
    addIf(text, departure.occurs(), "departure=" + departure);
    addIf(text, hasEndingJob, "endingJob");
    addIf(text, lostReports.occurs(), "lostReports=" + lostReports);
    addIf(text, !disturbances.isEmpty(), disturbances.toString());
    return text.toString();
  }

  private static void addIf(StringJoiner text, boolean applies, String part) {
    if (applies) {
      text.add(part);
    }
  }
}
