package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Update;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.rollout.LoadBalancers.Batch;
import io.github.serfhandler.rollout.RequestReport.State;
import io.github.serfhandler.rollout.RolloutCoordinator.Options;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Decides from the reports of the load balancers whether clients are served as well as before a
 * rolling update. Not thread-safe.
 *
 * <p>A certain {@link Regression} or a new outlier fails the update. An uncertain regression delays
 * the batch until it ends or becomes certain. If it lasts for the timeout, strong evidence fails
 * the update, and weak evidence is named in the result. For example, a canary that is slow for 20 s
 * after its start passes after those 20 s, and one that stays slow is rolled back after two
 * minutes.
 *
 * <p>Only a comparison with other instances can blame the version, unless a service's only earlier
 * batch passed without any request. Any other regression is inconclusive: it delays the batch
 * likewise, and starts an {@link Experiment} unless instances without the version suffer alike.
 */
final class RequestGate {
  /** How long an ejected or silent instance may take to serve requests. */
  private static final long MAX_TRIAL_NANOS = Duration.ofSeconds(30).toNanos();

  /** How long errors must last if only the sum of several load balancers shows them. */
  private static final long BURST_NANOS = Duration.ofSeconds(10).toNanos();

  /** The requests after the warm-up that outweigh errors during the warm-up. */
  private static final int MIN_REQUESTS = 3;

  /** The requests to the canary in which a rise of a few percent is unlikely to be missed. */
  private static final int CANARY_REQUESTS = 300;

  /** The canary waits for those requests for at most this fraction of all soak times. */
  private static final int CANARY_TIME_DIVISOR = 5;

  /** The further soak times for which it waits while its slow start withholds requests. */
  private static final int WARMING_SOAKS = 2;

  private final LoadBalancers balancers;
  private final Options options;
  private final Map<String, Long> healthyAt = new HashMap<>();
  private final Map<Integer, FailureRate> seen = new HashMap<>();
  private final Map<Integer, List<String>> idle = new HashMap<>();

  /** The first batch in which each service had requests at an updated instance. */
  private final Map<String, Integer> testedIn = new HashMap<>();

  /** The summed requests of each suspicious service up to the end of a possible burst of errors. */
  private final Map<String, FailureRate> bursts = new HashMap<>();

  /** The last known past of each service, which a load balancer loses if its daemon restarts. */
  private final Map<String, FailureRate> pasts = new HashMap<>();

  /** Since when each doubt has existed without interruption, in the last round and in this one. */
  private Map<String, Long> lastDoubts = Map.of();

  private Map<String, Long> doubts = new HashMap<>();

  /** The services that became worse. If the update succeeds, it was not the cause. */
  private final Set<String> outages = new TreeSet<>();

  /** The clients' results for each service that was down when the update reached it. */
  private final Map<String, FailureRate> down = new HashMap<>();

  /** What remained unverified in the last round of each batch. */
  private final Map<Integer, List<String>> gaps = new TreeMap<>();

  private Batch batch = new Batch(0, List.of(), 0);

  /** Whether an outage from before the update continues, and would hide a fault. */
  boolean isBlind;

  /** Whether any service has served more of its requests with the version than before. */
  private boolean hasRepaired;

  RequestGate(LoadBalancers balancers, Options options) {
    this.balancers = balancers;
    this.options = options;
  }

  /** Records since when a node has been healthy with the version. */
  void answered(String node, BatchResponse response, long now) {
    if (response.state() != BatchResponse.State.READY && response.isHealthyFor(0)) {
      healthyAt.put(node, now - TimeUnit.SECONDS.toNanos(response.seconds()));
    } else {
      healthyAt.remove(node);
    }
  }

  /** Returns the requests that load balancers sent to a batch while it was the current one. */
  FailureRate seen(int number) {
    return seen.getOrDefault(number, FailureRate.NONE);
  }

  /** Returns the services of a batch whose requests all went to other instances. */
  List<String> idle(int number) {
    return idle.getOrDefault(number, List.of());
  }

  /** Returns one sentence for each thing that the gate could not verify. */
  List<String> gaps() {
    Stream<String> passed =
        outages.stream()
            .map(name -> name + " became worse for a while, but that did not follow the version");
    return Stream.concat(gaps.values().stream().flatMap(List::stream), passed).distinct().toList();
  }

  /**
   * Queries the load balancers, and fails the rollout if its version harms clients.
   *
   * @return why the batch must wait; empty if it need not
   */
  String verify(Update update, Rollout rollout, long now) {
    List<String> nodes = rollout.latestNodes();
    if (batch.number != rollout.batch()
        || (rollout.current().isEmpty() && !batch.nodes.containsAll(nodes))) {
      // A coordinator that resumes an update learns of the staging late.
      long earliest =
          nodes.stream().mapToLong(node -> healthyAt.getOrDefault(node, now) - now).min().orElse(0);
      batch =
          new Batch(
              rollout.batch(),
              nodes,
              rollout.current().isEmpty()
                  ? now + earliest - Rollout.ROUND.toNanos()
                  : rollout.startedAt());
      balancers.add(batch);
      doubts.clear();
    }
    Optional<String> control =
        Optional.ofNullable(rollout.experiment().control()).map(peer -> peer.name);
    batch.control = control.map(Aliases::of).orElse("");
    batch.healthyAt =
        now
            + Stream.concat(nodes.stream(), control.stream())
                .mapToLong(node -> healthyAt.getOrDefault(node, now) - now)
                .reduce(batch.stagedAt - now, Math::max);
    balancers.poll(update, RequestQuery.Phase.CURRENT);
    lastDoubts = doubts;
    isBlind = false;
    doubts = new HashMap<>();
    return new Round(rollout, now).judge();
  }

  /** The evaluation of one set of reports. */
  private final class Round {
    private final Rollout rollout;
    private final long now;
    private final Map<String, TrafficReport> reports = balancers.reports();
    private final Map<String, RequestReport> sums = new TreeMap<>();
    private final List<String> waits = new ArrayList<>();
    private final List<String> unverified = balancers.gaps();

    Round(Rollout rollout, long now) {
      this.rollout = rollout;
      this.now = now;
    }

    String judge() {
      seen.put(
          batch.number,
          reports.values().stream()
              .map(TrafficReport::seen)
              .reduce(FailureRate.NONE, FailureRate::plus));
      gaps.put(batch.number, unverified);
      for (TrafficReport report : reports.values()) {
        report.services().forEach(one -> sums.merge(one.service(), one, RequestReport::plus));
      }
      if (batch.control.isEmpty()) {
        findIdle();
      }
      reports.forEach(
          (name, report) -> report.regressions().forEach(one -> judgeRegression(name, one)));
      sums.values().forEach(this::judgeSum);
      regressions().filter(Regression::isOutage).forEach(this::judgeOutage);
      long soakedAt = batch.healthyAt + options.soak().toNanos();
      if (batch.number == 1 && needsMoreRequests(now - soakedAt)) {
        waits.add("waiting for more requests to the canary");
      }
      Set<String> awaited = balancers.awaited(soakedAt);
      if (!awaited.isEmpty()) {
        waits.add("waiting for the report of HAProxy on " + Names.of(awaited));
      }
      return waits.isEmpty() ? "" : waits.get(0);
    }

    private boolean needsMoreRequests(long waited) {
      boolean isWarming = reports.values().stream().anyMatch(TrafficReport::isWarming);
      long soak = options.soak().toNanos();
      long extension =
          soak * rollout.planned() / CANARY_TIME_DIVISOR + (isWarming ? WARMING_SOAKS * soak : 0);
      return waited < Math.min(extension, options.timeout().toNanos()) - Rollout.ROUND.toNanos() / 2
          && ((isWarming && sums.isEmpty())
              || sums.values().stream().anyMatch(one -> one.warm().total() < CANARY_REQUESTS));
    }

    /** The requests to a node's other services say nothing about a service that got none. */
    private void findIdle() {
      Set<String> aliases = new HashSet<>();
      reports.values().forEach(report -> aliases.addAll(report.idle()));
      for (RequestReport sum : sums.values()) {
        if (!sum.warm().isEmpty()) {
          aliases.remove(Aliases.of(sum.service()));
          testedIn.putIfAbsent(sum.service(), batch.number);
        }
      }
      List<String> services =
          rollout
              .services(batch.nodes)
              .distinct()
              .filter(name -> aliases.contains(Aliases.of(name)))
              .sorted()
              .toList();
      idle.put(batch.number, services);
      if (!services.isEmpty()) {
        unverified.add(
            "requests to %s were not verified on %s, because HAProxy sent them only to other instances, as with sticky clients or prefer_zone; test such instances with --verify"
                .formatted(Names.of(services), Names.of(batch.nodes)));
      }
    }

    private Stream<Regression> regressions() {
      return reports.values().stream().flatMap(report -> report.regressions().stream());
    }

    private boolean isWarm() {
      return now - batch.healthyAt >= TrafficQuery.WARM_UP.toNanos();
    }

    private void judgeRegression(String balancer, Regression one) {
      // The more load balancers there are, the more often one of them sees a rise by chance.
      double evidence = one.evidence() - Math.log(reports.size());
      if (evidence < Effect.WEAK && !one.isCertain()) {
        return;
      }
      boolean isLate = hasExpired(one.service(), one.effect(), options.timeout().toNanos());
      // A cold start may take the whole timeout. Otherwise half of it is left for an experiment.
      long age = one.effect() == Effect.SLOW ? 0 : age(one.service(), one.effect());
      boolean isDue = isLate || (!one.isCompared() && age >= options.timeout().toNanos() / 2);
      if (one.isCertain()
          || (isDue && evidence >= Effect.STRONG)
          || (wasIdle(one) && age >= BURST_NANOS && evidence >= Effect.CERTAIN)) {
        decide(one, List.of(balancer), isLate);
      }
    }

    /** A fix may need all nodes, so an outage that hides every fault stops only the publication. */
    private void judgeOutage(Regression one) {
      down.putIfAbsent(one.service(), one.own());
      if (!hasRepaired && rollout.isLastBatch()) {
        String symptom = "requests to " + one.service() + " still fail, which would hide a fault";
        waits.add(0, symptom);
        if (age(one.service(), Effect.ERRORS) >= options.timeout().toNanos()) {
          rollout.failInconclusive(symptom + AcceptedEffects.advice(one.service(), Effect.ERRORS));
        }
      }
    }

    private boolean wasIdle(Regression one) {
      return !one.isServiceWide()
          && one.others().failed() == 0
          && !one.past().isFarAbove(FailureRate.NONE)
          && isUntested(one.service());
    }

    /** Returns whether the only earlier batch of a service has passed without requests. */
    private boolean isUntested(String service) {
      return testedIn.getOrDefault(service, batch.number) == batch.number
          && IntStream.range(1, batch.number)
                  .filter(number -> idle(number).contains(service))
                  .count()
              == 1;
    }

    private void decide(Regression one, List<String> observers, boolean isLate) {
      String symptom = describe(observers, one.describe(), one.service(), one.effect());
      outages.add(one.service());
      // Weak evidence against the batch arises by chance during a long outage.
      boolean isConvincing =
          !affected().contains(one.service()) || one.evidence() >= Effect.CERTAIN;
      if ((one.isCompared() && isConvincing) || wasIdle(one)) {
        rollout.failOn(node(one.node()), symptom);
      } else if (isLate) {
        rollout.failInconclusive(symptom);
      } else if ((one.isServiceWide() || !one.others().isEmpty())
          && rollout.experiment().isShared(affected())) {
        waits.add(
            0,
            "inconclusive, because requests to %s also fail without the new version; waiting for them to recover"
                .formatted(one.service()));
      } else if (isWarm() && age(one.service(), one.effect()) >= BURST_NANOS) {
        rollout.experiment().investigate(rollout, node(one.node()), symptom, now);
      }
    }

    private Set<String> affected() {
      return regressions()
          .filter(Regression::isServiceWide)
          .map(Regression::service)
          .collect(Collectors.toSet());
    }

    private void judgeSum(RequestReport sum) {
      String service = sum.service();
      if (options.accepted().contains(service, Effect.ERRORS)) {
        return;
      }
      List<String> observers =
          reports.entrySet().stream()
              .filter(
                  one ->
                      one.getValue().services().stream()
                          .anyMatch(it -> it.service().equals(service)))
              .map(Map.Entry::getKey)
              .toList();
      hasRepaired |=
          down.getOrDefault(service, sum.past()).evidenceAbove(sum.warm()) >= Effect.CERTAIN;
      FailureRate all = sum.warm().plus(sum.others());
      if (all.isFarAbove(FailureRate.NONE)
          && all.failed() >= MIN_REQUESTS
          && sum.past().evidenceAbove(sum.warm()) < Effect.STRONG) {
        isBlind = true;
        unverified.add(
            "requests to %s were already failing, which can hide a fault".formatted(service));
      }
      State state = sum.worst().state();
      boolean failedInWarmUp =
          sum.warm().total() < MIN_REQUESTS && sum.seen().evidenceAbove(sum.past()) >= Effect.WEAK;
      boolean isOverdue =
          (state != State.NORMAL || failedInWarmUp)
              && hasExpired(service, Effect.ERRORS, MAX_TRIAL_NANOS);
      if (state == State.OUTLIER || (state == State.SUSPECT && isOverdue)) {
        String seen = "%s to %s fail since the update".formatted(sum.worst().rate(), service);
        rollout.failOn(node(sum.worst().node()), describe(observers, seen, service, Effect.ERRORS));
      }
      judgeRise(sum, observers);
    }

    /** Judges errors that only the load balancers together can show. */
    private void judgeRise(RequestReport sum, List<String> observers) {
      String service = sum.service();
      // A report omits its best services first, so a sum without them would exaggerate.
      boolean isComplete =
          reports.entrySet().stream()
              .allMatch(one -> one.getValue().isComplete() || observers.contains(one.getKey()));
      FailureRate past =
          pasts.merge(service, sum.past(), (last, next) -> next.isEmpty() ? last : next);
      // These load balancers cannot tell whether the errors continue.
      boolean isRecent =
          balancers.hasLegacy()
              || sum.past().isEmpty()
              || regressions()
                  .anyMatch(
                      one ->
                          one.service().equals(service)
                              && one.effect() == Effect.ERRORS
                              && !one.isServiceWide()
                              && (one.isCompared() || sum.others().isEmpty()));
      double evidence =
          isComplete && isRecent ? Effect.ERRORS.evidence(sum.warm(), past, sum.others()) : 0;
      FailureRate burst = bursts.remove(service);
      if (evidence < Effect.WEAK) {
        return;
      }
      boolean isLate = hasExpired(service, Effect.ERRORS, options.timeout().toNanos());
      burst = burst == null || age(service, Effect.ERRORS) <= BURST_NANOS ? sum.warm() : burst;
      bursts.put(service, burst);
      FailureRate since = sum.warm().minus(burst);
      if (Effect.ERRORS.evidence(since, past, sum.others())
          >= (isLate ? Effect.STRONG : Effect.CERTAIN)) {
        decide(
            new Regression(
                service,
                sum.worst().node(),
                Effect.ERRORS,
                /* isCertain= */ true,
                since,
                past,
                sum.others(),
                /* isCompared= */ !sum.others().isEmpty()),
            observers,
            isLate);
      }
    }

    /** Records a doubt, and returns how long it has lasted since the warm-up. */
    private long age(String service, Effect effect) {
      boolean counts = isWarm() || isUntested(service);
      return now
          - doubts.computeIfAbsent(
              service + " " + effect, key -> counts ? lastDoubts.getOrDefault(key, now) : now);
    }

    /** Delays the batch for a doubt until a limit, and returns whether the limit has expired. */
    private boolean hasExpired(String service, Effect effect, long limit) {
      String doubt = "HAProxy saw requests to %s %s".formatted(service, effect.symptom());
      // Doubts that come and go must not delay the batch for ever.
      boolean hasExpired =
          age(service, effect) >= limit
              || now - batch.healthyAt - options.soak().toNanos()
                  > 3 * Math.max(limit, options.timeout().toNanos());
      if (hasExpired) {
        unverified.add(doubt + ", but too few for a verdict");
      } else {
        waits.add(doubt + ", and needs more requests to decide");
      }
      return hasExpired;
    }

    /** Returns the node of a report, or else the one that was updated last and has a service. */
    private String node(String alias) {
      List<String> staged = rollout.stagedNodes();
      String node = balancers.name(alias);
      return staged.contains(node)
          ? node
          : Stream.concat(staged.stream(), batch.nodes.stream())
              .filter(one -> rollout.services(List.of(one)).findAny().isPresent())
              .reduce(rollout.latestNodes().get(0), (earlier, later) -> later);
    }

    private static String describe(
        List<String> observers, String seen, String service, Effect effect) {
      return "HAProxy on %s saw %s%s"
          .formatted(Names.of(observers), seen, AcceptedEffects.advice(service, effect));
    }
  }
}
