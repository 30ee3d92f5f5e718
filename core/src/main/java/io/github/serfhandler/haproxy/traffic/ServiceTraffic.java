package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.OutlierDetector.LONGEST_WINDOW;
import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Evidence;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.MetricSink;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Judges the requests that one load balancer sends to one service, and chooses the instances to
 * eject. Thread-safe; no method blocks.
 *
 * <p>At most half of the usable instances are ejected, which is one of three and none of one. If
 * peers leave rotation, outliers return as far as this limit requires. {@link EjectionGuard} undoes
 * an ejection that makes more requests fail.
 *
 * <p>{@link ClientResults} judges the service as a whole.
 *
 * <p>Clients with a cookie do not return, so their outlier is ejected only if it fails 90 % of at
 * least 20 requests, and serves less than half as many as its peers. An instance with a queue of 10
 * s and 20 requests, and twice as many waiting requests as its peers, is only reported.
 *
 * <p>An overloaded or failing instance does not count for its zone during a {@link HoldDown}, which
 * restarts while the instance fails more than a third of its requests. After a zone failover, an
 * overload is reported if the other zones fail a tenth of the requests of 15 s, and at least ten,
 * or if half of their instances have queues of 3.5 s.
 */
public final class ServiceTraffic {
  private static final int MIN_FAILING_REQUESTS = 20;

  /** Clients begin to give up at this wait, which HAProxy does not notice before it responds. */
  private static final int LONG_QUEUE_SECONDS = 10;

  /** How long the history of an instance is kept while it is out of rotation. */
  private static final long ABSENT_NANOS = 300 * SECOND;

  /** Bridges the moments in which an overloaded instance passes a trial. */
  private static final long OVERLOAD_REPORT_NANOS = 12 * SECOND;

  private final String service;
  private final Affinity affinity;
  private final Map<Instance, InstanceTraffic> instances = new LinkedHashMap<>();
  private final ClientResults clients = new ClientResults();
  private final EjectionGuard guard = new EjectionGuard();
  private @Nullable Problem overload;
  private long overloadedAt;
  private long sampledAt;
  private boolean mayEject;
  private RequestCounts departed = RequestCounts.NONE;
  private Set<Instance> warming = Set.of();

  /**
   * Creates the state of a service without requests.
   *
   * @param service a name such as {@code shop/web}
   */
  public ServiceTraffic(String service, Affinity affinity) {
    this.service = service;
    this.affinity = affinity;
  }

  /** Sets the instances that get less than their share of the requests, because they are cold. */
  public synchronized void setWarming(Set<Instance> cold) {
    warming = cold;
  }

  /** Returns whether the service is in use, and is warming up on a node with such an alias. */
  public synchronized boolean isWarmingOn(Set<String> aliases, long now) {
    return warming.stream().anyMatch(one -> aliases.contains(Aliases.of(one.node())))
        && isObserved(now);
  }

  /** Adds requests that have ended at a server out of rotation to the next {@link #record}. */
  public synchronized void addDeparted(RequestCounts ended) {
    departed = departed.plus(ended);
  }

  /**
   * Adds a sample of each usable instance, and judges them.
   *
   * @param unserved the requests since the last call for which the load balancer found no instance
   * @param isEjecting whether outliers are ejected, rather than only reported
   * @return the instances whose errors or silence justify an early health check
   */
  public synchronized List<Instance> record(
      Map<Instance, Sample> samples, long unserved, boolean isEjecting, long now) {
    mayEject = isEjecting;
    retain(samples.keySet());
    samples.forEach((instance, sample) -> {
      InstanceTraffic one =
          instances.computeIfAbsent(instance, first -> new InstanceTraffic(first, now));
      one.instance = instance;
      one.record(sample, now);
    });
    RequestCounts sent =
        departed.plus(InstanceTraffic.sum(select(one -> one.isUsable), now - 1, now));
    departed = RequestCounts.NONE;
    clients.record(sent, unserved, /* hasInstance= */ !samples.isEmpty(), now);
    instances.values().removeIf(one -> now - one.seenAt > ABSENT_NANOS);
    sampledAt = now;
    List<InstanceTraffic> used = used();
    guard.check(used, sum(used, one -> one.observeAll(now)), now);
    findOutliers(now);
    chooseEjected();
    findImpaired(now);
    judgeOverload(now);
    return suspects(now);
  }

  /**
   * A failed check removes capacity as an ejection does. An instance that still serves requests is
   * therefore no suspect during an overload, or if its peers fail alike.
   */
  private List<Instance> suspects(long now) {
    Observation all = sum(used(), one -> one.observe(now));
    List<Instance> suspects = new ArrayList<>(0);
    for (InstanceTraffic one : select(one -> one.isUsable && !one.isSpared)) {
      FailureRate own = one.last(1, now).completed();
      if (one.isHanging
          || own.share() == 1
          || (own.share() >= 0.5
              && overload == null
              && own.isFarAbove(all.last().apply(1).completed().minus(own)))) {
        suspects.add(one.instance);
      }
    }
    return suspects;
  }

  private List<InstanceTraffic> used() {
    return select(one -> one.isUsable && !one.isEjected);
  }

  /** Returns all outliers to rotation until the next call of {@link #record}. */
  public synchronized void suspendEjections() {
    mayEject = false;
    chooseEjected();
  }

  public Affinity affinity() {
    return affinity;
  }

  /** Records that no instances but the given ones are usable. */
  public synchronized void retain(Set<Instance> usable) {
    select(one -> !usable.contains(one.instance)).forEach(InstanceTraffic::leave);
    chooseEjected();
  }

  private List<InstanceTraffic> select(Predicate<InstanceTraffic> filter) {
    List<InstanceTraffic> selected = new ArrayList<>(0);
    for (InstanceTraffic one : instances.values()) {
      if (filter.test(one)) {
        selected.add(one);
      }
    }
    return selected;
  }

  private List<Instance> instances(Predicate<InstanceTraffic> filter) {
    List<InstanceTraffic> selected = select(filter);
    return selected.isEmpty() ? List.of() : selected.stream().map(one -> one.instance).toList();
  }

  private void findOutliers(long now) {
    Observation normal =
        sum(select(one -> one.isUsable && !one.isOutlier()), one -> one.observe(now));
    for (InstanceTraffic one : select(one -> one.isUsable)) {
      Observation own = one.observe(now);
      Observation peers = one.isOutlier() ? normal : normal.minus(own);
      one.hasLongQueue =
          own.waiting() >= MIN_FAILING_REQUESTS
              && peers.last().apply(LONG_QUEUE_SECONDS).succeeded() > 0
              && OutlierDetector.hasBacklog(own, peers)
              && guard.hasQueue(one, LONG_QUEUE_SECONDS, now);
      one.isHanging = one.isSilent(now) && OutlierDetector.hasBacklog(own, peers);
      if (one.isOutlier()) {
        one.advanceTrial(peers, now);
      } else if (one.last(LONGEST_WINDOW / 3, now).withUnanswered().failed() > 0) {
        OutlierDetector.detect(own, peers, affinity == Affinity.SOURCE)
            .ifPresent(it -> one.markOutlier(it, now));
      }
    }
  }

  /** Each window is summed only once, so that the cost is linear in the number of instances. */
  private static Observation sum(
      List<InstanceTraffic> all, Function<InstanceTraffic, Observation> observer) {
    List<Observation> parts = new ArrayList<>(all.size());
    long waiting = 0;
    long weight = 0;
    for (InstanceTraffic one : all) {
      Observation part = observer.apply(one);
      parts.add(part);
      waiting += part.waiting();
      weight += part.weight();
    }
    Map<Integer, RequestCounts> windows = new HashMap<>();
    Function<Integer, RequestCounts> sum =
        seconds -> {
          RequestCounts counts = RequestCounts.NONE;
          for (Observation part : parts) {
            counts = counts.plus(part.last().apply(seconds));
          }
          return counts;
        };
    return new Observation(seconds -> windows.computeIfAbsent(seconds, sum), waiting, weight);
  }

  /** Ejects the worst outliers. One that is on trial keeps its place. */
  private void chooseEjected() {
    List<InstanceTraffic> outliers = outliers();
    if (!mayEject
        || affinity != Affinity.COOKIE
        || !outliers.isEmpty()
        || used().stream().allMatch(one -> one.isBypassed)) {
      instances.values().forEach(one -> one.isBypassed = false);
    }
    if (outliers.isEmpty()) {
      return;
    }
    int room = room();
    List<InstanceTraffic> peers = select(one -> one.isUsable && !one.isOutlier());
    Observation used = sum(used(), one -> one.observeAll(sampledAt));
    for (InstanceTraffic one : outliers) {
      boolean needsProof = affinity == Affinity.COOKIE && !one.isChosen;
      boolean isCandidate = room > 0 && (!needsProof || servesNobody(one, used));
      one.isChosen = isCandidate && guard.permits(one, used, peers, sampledAt);
      if (needsProof && one.isChosen) {
        one.restartTrials(sampledAt);
      }
      one.isSpared = isCandidate && !one.isChosen;
      one.isEjected = one.isChosen && one.awaitsTrial();
      room -= one.isChosen ? 1 : 0;
    }
  }

  /** Only then is it worth moving clients that will not return. */
  private boolean servesNobody(InstanceTraffic one, Observation used) {
    Observation own = one.observeAll(sampledAt);
    FailureRate rate = one.sinceDetection(sampledAt);
    return rate.total() >= MIN_FAILING_REQUESTS
        && rate.share() >= EjectionGuard.BROKEN_SHARE
        && OutlierDetector.detect(own, used.minus(own), /* isSticky= */ true).isPresent();
  }

  private void judgeOverload(long now) {
    List<InstanceTraffic> spared = select(one -> one.isSpared);
    String found = guard.overload().orElse(null);
    if (found != null && !spared.isEmpty()) {
      spared.forEach(one -> one.impairment.start(now));
      overloadedAt = now;
      overload =
          Problem.warning(ProblemCode.SERVICE_OVERLOADED, service + " is overloaded")
              .because(found + ", so HAProxy keeps using " + nodes(spared))
              .fix("add instances, or see the application's log and weight on " + nodes(spared))
              .at(names(spared))
              .naming(service);
    } else if (now - overloadedAt > OVERLOAD_REPORT_NANOS
        || (overload != null
            && Collections.disjoint(overload.instances(), names(select(one -> one.isUsable))))) {
      overload = null;
    }
  }

  /**
   * Returns a warning if the other zones cannot serve the requests of a zone failover.
   *
   * @param isTarget whether an instance gets requests only because of a failover
   */
  public synchronized Optional<Problem> failoverProblem(Predicate<Instance> isTarget, long now) {
    List<InstanceTraffic> targets =
        select(one -> one.isUsable && !one.isOutlier() && isTarget.test(one.instance));
    return guard
        .strain(targets, now)
        .filter(any -> overload == null)
        .map(found ->
            Problem.warning(
                    ProblemCode.SERVICE_OVERLOADED,
                    service + " seems overloaded after a zone failover")
                .because("HAProxy saw " + found + " on " + nodes(targets))
                .fix("restore the instances in this node's zone, or add instances")
                .naming(service));
  }

  private static String name(InstanceTraffic one) {
    return one.instance.node() + ":" + one.instance.port();
  }

  private static List<String> names(List<InstanceTraffic> some) {
    return some.stream().map(ServiceTraffic::name).distinct().sorted().toList();
  }

  private static String nodes(List<InstanceTraffic> some) {
    return Names.of(some.stream().map(one -> one.instance.node()).distinct().sorted().toList());
  }

  /** Returns the outliers, worst first. */
  private List<InstanceTraffic> outliers() {
    List<InstanceTraffic> outliers = select(InstanceTraffic::isOutlier);
    outliers.sort(
        Comparator.comparingDouble(one -> -Objects.requireNonNull(one.evidence).own().share()));
    return outliers;
  }

  private void findImpaired(long now) {
    int window = clients.window;
    for (InstanceTraffic one : used()) {
      FailureRate own = clients.failures(one.last(window, now));
      if (!clients.failing.isEmpty() && own.share() > 0.5) {
        one.impairment.start(now);
        if (own.equals(clients.failing)) {
          tryIdlePeers(one, new Evidence(own, FailureRate.NONE, window), now);
        }
      } else if (one.impairment.isActive(now)
          && 3 * one.last(window, now).completed().share() > 1) {
        one.impairment.start(now); // A failback would only cause the next failover.
      }
    }
  }

  /**
   * If one instance gets all requests, as with "balance first", only an ejection can compare it.
   */
  private void tryIdlePeers(InstanceTraffic target, Evidence evidence, long now) {
    boolean hasIdlePeer =
        used().stream().anyMatch(one -> !one.equals(target) && one.isSettled(now));
    boolean hasRoom = outliers().size() < room();
    if (hasIdlePeer
        && hasRoom
        && affinity == Affinity.NONE
        && !target.isOutlier()
        && guard.mayTryIdlePeers(now)) {
      target.markOutlier(evidence, now);
      chooseEjected();
    }
  }

  private int room() {
    return mayEject ? select(one -> one.isUsable).size() / 2 : 0;
  }

  /** Returns the instances that must get no requests now. */
  public synchronized Set<Instance> ejected() {
    return new HashSet<>(instances(one -> one.isEjected || one.isBypassed));
  }

  /**
   * Returns the outliers, and the instances that have recently made the service fail or have been
   * overloaded. A failover to other zones relieves the latter, so a {@link HoldDown} keeps it from
   * flapping.
   */
  public synchronized List<Instance> impaired(long now) {
    return instances(one -> one.isOutlier() || one.impairment.isActive(now));
  }

  /** Returns whether a verdict is in force, so that samples are needed even without requests. */
  public synchronized boolean hasVerdict() {
    return clients.hasVerdict()
        || overload != null
        || !select(one -> one.isOutlier() || one.isHanging || one.hasLongQueue || one.isBypassed)
            .isEmpty();
  }

  /** Returns whether a trial has just begun, so that frequent samples would limit its damage. */
  public synchronized boolean isTrialStarting(long now) {
    return mayEject && !select(one -> one.isTrialStarting(now)).isEmpty();
  }

  /** Returns whether the service runs on one of the nodes, and has had requests recently. */
  public synchronized boolean isObservedOn(Set<String> nodes, long now) {
    return instances.keySet().stream().anyMatch(one -> nodes.contains(one.node()))
        && isObserved(now);
  }

  public String service() {
    return service;
  }

  /** Passes the instances and the clients' results to a reader, while no sample changes them. */
  public synchronized <T> T inspect(
      BiFunction<Collection<InstanceTraffic>, ClientResults, T> reader) {
    return reader.apply(instances.values(), clients);
  }

  /** Returns whether the clients' latest requests have succeeded. */
  public synchronized boolean hasRecovered() {
    return clients.hasRecovered;
  }

  /** Returns whether the service has had requests in the last minutes. */
  public synchronized boolean isObserved(long now) {
    return clients.isObserved(now);
  }

  /**
   * Returns at most one problem each for outliers, long queues, an overload and a failing service.
   * A high error rate is reported only if none of these explains it. An instance that is merely
   * slow during its warm-up gets a note instead.
   */
  public synchronized List<Problem> problems() {
    List<Problem> problems = new ArrayList<>(0);
    clients.critical(service).ifPresent(problems::add);
    List<InstanceTraffic> outliers = outliers();
    outliers.removeIf(one -> one.isSpared || isOnlyCold(one));
    if (overload != null) {
      problems.add(overload);
    }
    if (!outliers.isEmpty()) {
      problems.add(outlierProblem(outliers));
    }
    List<InstanceTraffic> slow =
        select(one -> one.hasLongQueue && !one.isOutlier() && !isOnlyCold(one));
    if (!slow.isEmpty()) {
      problems.add(
          Problem.warning(
                  ProblemCode.INSTANCE_OUTLIER,
                  "requests to %s queue on %s".formatted(service, nodes(slow)))
              .because(
                  "they wait for more than "
                      + LONG_QUEUE_SECONDS
                      + " s, far longer than at the peers")
              .fix(
                  "see the application's log and weight on "
                      + nodes(slow)
                      + ", or use balance: leastconn")
              .at(names(slow))
              .naming(service));
    }
    if (problems.isEmpty()) {
      clients.errorRate(service).ifPresent(problems::add);
    }
    List<InstanceTraffic> cold =
        select(one -> (one.isOutlier() || one.hasLongQueue) && isOnlyCold(one));
    if (!cold.isEmpty()) {
      problems.add(
          Problem.note(ProblemCode.INSTANCE_OUTLIER, service + " is warming up on " + nodes(cold))
              .because("it has just started, and responds more slowly than its peers")
              .naming(service));
    }
    return problems;
  }

  /** Returns whether an instance is warming up, and its requests are late at worst. */
  private boolean isOnlyCold(InstanceTraffic one) {
    FailureRate ended = one.observeAll(sampledAt).last().apply(LONGEST_WINDOW).completed();
    return warming.contains(one.instance)
        && ended.failed() == 0
        && (one.isChosen || !ended.isEmpty());
  }

  /** Returns whether successful requests show that a problem of an earlier process has ended. */
  public synchronized boolean disproves(Problem saved, long now) {
    if (!saved.about().equals(service)) {
      return false;
    }
    List<InstanceTraffic> named = select(one -> saved.instances().contains(name(one)));
    RequestCounts counts =
        saved.instances().isEmpty()
            ? clients.history.between(now - LONGEST_WINDOW * SECOND, now)
            : sum(named, one -> one.observeAll(now)).last().apply(LONGEST_WINDOW);
    FailureRate rate = counts.withUnanswered();
    return rate.failed() == 0 && rate.total() >= MIN_FAILING_REQUESTS;
  }

  private Problem outlierProblem(List<InstanceTraffic> outliers) {
    String nodes = nodes(outliers);
    InstanceTraffic worst = outliers.get(0);
    Evidence evidence = Objects.requireNonNull(worst.evidence);
    return Problem.warning(
            ProblemCode.INSTANCE_OUTLIER, "requests to %s fail on %s".formatted(service, nodes))
        .because(
            "HAProxy saw %s %s at %s:%d, and %s at its peers (%s)"
                .formatted(
                    evidence.own(),
                    ClientResults.verb(worst.wasUnanswered),
                    worst.instance.node(),
                    worst.instance.port(),
                    evidence.peers().isEmpty() ? "no requests yet" : evidence.peers(),
                    action(outliers)))
        .fix("see the application's log on " + nodes)
        .at(names(outliers))
        .naming(service);
  }

  private String action(List<InstanceTraffic> outliers) {
    long chosen = outliers.stream().filter(one -> one.isChosen).count();
    if (!mayEject) {
      return "ejection is off";
    } else if (chosen == outliers.size()) {
      return outliers.get(0).isEjected
          ? "ejected until a retry succeeds"
          : "it gets new requests as a retry";
    }
    return (chosen == 0 ? "not ejected" : chosen + " of " + outliers.size() + " outliers ejected")
        + (chosen < room()
            ? ", because clients with a cookie would not return"
            : ", so that half of the instances remain");
  }

  /**
   * Adds the metrics of the service.
   *
   * @param file the path of the generated file, which distinguishes load balancers on one node
   */
  public synchronized void collect(String file, MetricSink sink) {
    String[] names = service.split("/", 2);
    String[] labels = {"product", names[0], "service", names[1], "file", file};
    sink.counter(
        "serf_handler_haproxy_requests_total",
        "Requests that clients have sent to a service through HAProxy.",
        clients.total.total(),
        labels);
    sink.counter(
        "serf_handler_haproxy_requests_failed_total",
        "Requests to a service that have failed, or have found no instance.",
        clients.total.failed(),
        labels);
    sink.gauge(
        "serf_handler_haproxy_outliers",
        "Instances that fail far more requests than their peers.",
        outliers().size(),
        labels);
    sink.gauge(
        "serf_handler_haproxy_ejected",
        "Outliers that get no requests from this HAProxy.",
        ejected().size(),
        labels);
  }
}
