package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Update;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.rollout.Finding.Kind;
import io.github.serfhandler.rollout.GateRule.Fact;
import io.github.serfhandler.rollout.GateRule.History;
import io.github.serfhandler.rollout.LoadBalancers.Batch;
import io.github.serfhandler.rollout.RolloutCoordinator.Options;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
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
 * <p>In each round, the gate collects the {@linkplain Finding findings}, looks up the {@link
 * GateRule} of each, and carries out the decisions. It keeps the history that the rules need. A
 * batch without findings still waits for the reports, and the canary for enough requests.
 */
final class RequestGate {
  /** The requests to the canary in which a rise of a few percent is unlikely to be missed. */
  private static final int CANARY_REQUESTS = 300;

  /** The canary waits for those requests for at most this fraction of all soak times. */
  private static final int CANARY_TIME_DIVISOR = 5;

  /** The further soak times for which it waits while its slow start withholds requests. */
  private static final int WARMING_SOAKS = 2;

  /**
   * The last round of a batch.
   *
   * @param seen the requests that load balancers sent to the batch while it was the current one
   * @param idle the services of the batch whose requests all went to other instances
   * @param gaps what remained unverified
   */
  record Summary(FailureRate seen, List<String> idle, List<String> gaps) {}

  /** A finding, the load balancers that have made it, and the rule that applies to it. */
  private record Ruling(Finding finding, List<String> observers, GateRule rule) {}

  /** A proven finding explains a delay better than an unproven one. */
  private static final Comparator<Ruling> MOST_URGENT_FIRST =
      Comparator.comparing((Ruling one) -> one.rule.decision)
          .thenComparing(one -> one.rule == GateRule.UNPROVEN);

  private record Doubt(String service, Effect effect) {}

  private final LoadBalancers balancers;
  private final Options options;
  private final Map<String, Long> healthyAt = new HashMap<>();
  private final Map<Integer, Summary> summaries = new TreeMap<>();
  private final Map<String, ServiceHistory> services = new TreeMap<>();

  /** Since when each doubt of the last round has existed without interruption. */
  private Map<Doubt, Long> lastDoubts = Map.of();

  private Batch batch = new Batch(0, List.of(), 0);

  /** Whether an outage from before the update continues, and would hide a fault. */
  boolean isBlind;

  /** Whether any service has served more of its requests with the version than before. */
  private boolean hasRepaired;

  /** What the gate remembers of one service. */
  private static final class ServiceHistory {
    /** The batches in which the service had requests at an updated instance. */
    final NavigableSet<Integer> testedIn = new TreeSet<>();

    /** The last known past, which a load balancer loses if its daemon restarts. */
    FailureRate past = FailureRate.NONE;

    /** The clients' results if the service was down when the update reached it. */
    Optional<FailureRate> outage = Optional.empty();

    /** The summed requests up to the end of a possible burst, while errors have risen. */
    Optional<FailureRate> burst = Optional.empty();

    /** Whether the service became worse. If the update succeeds, it was not the cause. */
    boolean hasSuffered;
  }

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

  Summary summary(int number) {
    return summaries.getOrDefault(number, new Summary(FailureRate.NONE, List.of(), List.of()));
  }

  /** Returns one sentence for each thing that the gate could not verify. */
  List<String> gaps() {
    Stream<String> passed =
        services.keySet().stream()
            .filter(name -> service(name).hasSuffered)
            .map(name -> name + " became worse for a while, but that did not follow the version");
    Stream<String> gaps = summaries.values().stream().flatMap(one -> one.gaps.stream());
    return Stream.concat(gaps, passed).distinct().toList();
  }

  private ServiceHistory service(String name) {
    return services.computeIfAbsent(name, first -> new ServiceHistory());
  }

  /**
   * Queries the load balancers, and fails the rollout if its version harms clients.
   *
   * @return why the batch must wait; empty if it need not
   */
  Optional<String> verify(Update update, Rollout rollout, long now) {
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
      lastDoubts = Map.of();
    }
    Optional<String> control =
        Optional.ofNullable(rollout.experiment().control()).map(peer -> peer.name);
    batch.control = control.map(Aliases::of);
    batch.healthyAt =
        now
            + Stream.concat(nodes.stream(), control.stream())
                .mapToLong(node -> healthyAt.getOrDefault(node, now) - now)
                .reduce(batch.stagedAt - now, Math::max);
    balancers.poll(update, RequestQuery.Phase.CURRENT);
    return new Round(rollout, now).judge();
  }

  /** The evaluation of one set of reports. */
  private final class Round {
    private final Rollout rollout;
    private final long now;
    private final Map<String, TrafficReport> reports = balancers.reports();
    private final Map<String, RequestReport> sums = new TreeMap<>();
    private final Map<Doubt, Long> doubts = new HashMap<>();
    private final List<Ruling> rulings = new ArrayList<>();
    private final List<String> waits = new ArrayList<>();
    private final List<String> unverified = balancers.gaps();
    private final long soakedAt = batch.healthyAt + options.soak().toNanos();

    /** The services that have become worse as a whole. */
    private final Set<String> suffering =
        reported().filter(Finding::isServiceWide).map(Finding::service).collect(Collectors.toSet());

    Round(Rollout rollout, long now) {
      this.rollout = rollout;
      this.now = now;
    }

    Optional<String> judge() {
      for (TrafficReport report : reports.values()) {
        report.services().forEach(one -> sums.merge(one.service(), one, RequestReport::plus));
      }
      FailureRate seen =
          reports.values().stream()
              .map(TrafficReport::seen)
              .reduce(FailureRate.NONE, FailureRate::plus);
      List<String> idle = batch.control.isEmpty() ? findIdle() : summary(batch.number).idle;
      summaries.put(batch.number, new Summary(seen, idle, unverified));
      remember();

      reports.forEach((name, report) -> report.findings().forEach(one -> add(one, List.of(name))));
      for (RequestReport sum : sums.values()) {
        List<String> observers = observers(sum.service());
        sum.findings().forEach(one -> add(one, observers));
        findRise(sum, observers).ifPresent(one -> add(one, observers));
      }
      lastDoubts = doubts;
      isBlind = rulings.stream().anyMatch(one -> one.rule == GateRule.ALREADY_FAILING);
      rulings.sort(MOST_URGENT_FIRST);
      rulings.forEach(this::apply);

      if (batch.number == 1 && needsMoreRequests(now - soakedAt)) {
        waits.add("waiting for more requests to the canary");
      }
      Set<String> awaited = balancers.awaited(soakedAt);
      if (!awaited.isEmpty()) {
        waits.add("waiting for the report of HAProxy on " + Names.of(awaited));
      }
      return waits.stream().findFirst();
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
    private List<String> findIdle() {
      Set<String> aliases = new HashSet<>();
      reports.values().forEach(report -> aliases.addAll(report.idle()));
      for (RequestReport sum : sums.values()) {
        if (!sum.warm().isEmpty()) {
          aliases.remove(Aliases.of(sum.service()));
          service(sum.service()).testedIn.add(batch.number);
        }
      }
      List<String> idle =
          rollout
              .services(batch.nodes)
              .distinct()
              .filter(name -> aliases.contains(Aliases.of(name)))
              .sorted()
              .toList();
      if (!idle.isEmpty()) {
        unverified.add(
            "requests to %s were not verified on %s, because HAProxy sent them only to other instances, as with sticky clients or prefer_zone; test such instances with --verify"
                .formatted(Names.of(idle), Names.of(batch.nodes)));
      }
      return idle;
    }

    private void remember() {
      for (Finding one : reported().filter(it -> it.kind() == Kind.OUTAGE).toList()) {
        ServiceHistory history = service(one.service());
        history.outage = history.outage.or(() -> Optional.of(one.own()));
      }
      for (RequestReport sum : sums.values()) {
        ServiceHistory history = service(sum.service());
        history.past = sum.past().isEmpty() ? history.past : sum.past();
        hasRepaired |=
            history.outage.orElse(sum.past()).evidenceAbove(sum.warm()) >= Effect.CERTAIN;
      }
    }

    /** Returns the findings of the load balancers that no exemption has downgraded. */
    private Stream<Finding> reported() {
      return reports.values().stream()
          .flatMap(report -> report.findings().stream())
          .filter(one -> !one.isExcused());
    }

    private List<String> observers(String service) {
      return reports.entrySet().stream()
          .filter(one ->
              one.getValue().services().stream().anyMatch(it -> it.service().equals(service)))
          .map(Map.Entry::getKey)
          .toList();
    }

    /** Finds errors that only the load balancers together can show, without their first burst. */
    private Optional<Finding> findRise(RequestReport sum, List<String> observers) {
      // A report omits its best services first, so a sum without them would exaggerate.
      boolean isComplete =
          reports.entrySet().stream()
              .allMatch(one -> one.getValue().isComplete() || observers.contains(one.getKey()));
      // These load balancers cannot tell whether the errors continue.
      boolean isRecent =
          balancers.hasLegacy()
              || sum.past().isEmpty()
              || reported()
                  .anyMatch(one ->
                      one.service().equals(sum.service())
                          && one.effect() == Effect.ERRORS
                          && !one.isServiceWide()
                          && (one.isCompared() || sum.others().isEmpty()));
      ServiceHistory history = service(sum.service());
      Finding all = sum.finding(Kind.SUMMED, sum.warm(), history.past);
      if (!isComplete || !isRecent || all.evidence() < Effect.WEAK) {
        history.burst = Optional.empty();
      } else if (history.burst.isEmpty() || now - since(all) <= GateRule.BURST_NANOS) {
        history.burst = Optional.of(sum.warm());
      }
      return history.burst.map(
          burst -> sum.finding(Kind.SUMMED, sum.warm().minus(burst), history.past));
    }

    private void add(Finding finding, List<String> observers) {
      long since = since(finding);
      long timeout = options.timeout().toNanos();
      Set<Fact> facts = EnumSet.allOf(Fact.class);
      facts.removeIf(fact -> !holds(fact, finding));
      History history = new History(now - since, now - soakedAt, timeout, reports.size(), facts);
      GateRule rule = GateRule.of(finding, history);
      if (rule.isTimed()) {
        doubts.put(new Doubt(finding.service(), finding.effect()), since);
      }
      rulings.add(new Ruling(finding, observers, rule));
    }

    /** Returns since when the service has shown the effect, without the warm-up of the batch. */
    private long since(Finding finding) {
      return isWarm() || isUntested(finding.service())
          ? lastDoubts.getOrDefault(new Doubt(finding.service(), finding.effect()), now)
          : now;
    }

    private boolean holds(Fact fact, Finding finding) {
      return switch (fact) {
        case ACCEPTED -> options.accepted().contains(finding.service(), finding.effect());
        case WARM -> isWarm();
        case ENDS_WITHOUT_REPAIR -> !hasRepaired && rollout.isLastBatch();
        case UNTESTED -> isUntested(finding.service());
        case SERVICE_SUFFERS -> suffering.contains(finding.service());
        case ALL_SUFFER -> rollout.experiment().isShared(suffering);
      };
    }

    private boolean isWarm() {
      return now - batch.healthyAt >= TrafficQuery.WARM_UP.toNanos();
    }

    private boolean isUntested(String service) {
      return service(service).testedIn.headSet(batch.number).isEmpty()
          && IntStream.range(1, batch.number)
                  .filter(number -> summary(number).idle.contains(service))
                  .count()
              == 1;
    }

    private void apply(Ruling ruling) {
      Finding finding = ruling.finding;
      service(finding.service()).hasSuffered |= ruling.rule.isUnexplained();
      String doubt = ruling.rule.describe(finding);
      String symptom = finding.symptom(ruling.observers);
      switch (ruling.rule.decision) {
        case FAIL -> rollout.fail(RolloutFailure.byGate(node(finding), symptom));
        case INCONCLUSIVE -> rollout.fail(RolloutFailure.inconclusive(symptom));
        case EXPERIMENT -> {
          rollout.experiment().investigate(rollout, node(finding), symptom, now);
          waits.add(doubt);
        }
        case WAIT -> waits.add(doubt);
        case WARN -> unverified.add(doubt);
        case PASS -> {}
      }
    }

    /** Returns the node of a finding, or else the one that was updated last and has a service. */
    private String node(Finding finding) {
      List<String> staged = rollout.stagedNodes();
      String last =
          Stream.concat(staged.stream(), batch.nodes.stream())
              .filter(one -> rollout.services(List.of(one)).findAny().isPresent())
              .reduce(rollout.latestNodes().get(0), (earlier, later) -> later);
      return finding.node().map(balancers::name).filter(staged::contains).orElse(last);
    }
  }
}
