package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.rollout.RolloutCoordinator.Host;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.RequestQuery;
import io.github.serfhandler.haproxy.traffic.RequestQuery.Phase;
import io.github.serfhandler.haproxy.traffic.RequestQuery.UpdatedNode;
import io.github.serfhandler.haproxy.traffic.RequestReport;
import io.github.serfhandler.haproxy.traffic.RequestReport.State;
import io.github.serfhandler.util.Names;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Verifies during a rolling update that real requests still succeed on the updated nodes. Not
 * thread-safe.
 *
 * <p>Each round, the gate adds up the reports of the load balancers. Errors in the first five
 * seconds after a node has become healthy are ignored as its warm-up. After that, the update fails
 * if an updated instance has become an outlier, or if the batch fails clearly more requests than
 * both it did before and the other instances do now. For example, a canary without earlier errors
 * fails five of five requests. The update fails if the other instances have served ten requests
 * meanwhile, but continues if those requests have failed too.
 *
 * <p>If the evidence is weak, the batch waits up to 30 s for more. An instance that was ejected and
 * has served no requests since then does not pass.
 */
final class RequestGate {
  private static final long WARM_UP_NANOS = Duration.ofSeconds(5).toNanos();
  private static final long MAX_WAIT_NANOS = Duration.ofSeconds(30).toNanos();
  private static final int QUERY_ATTEMPTS = 3;

  /** The room for the names of load balancers in the query's node filter. */
  private static final int MAX_FILTER_BYTES = 250;

  // Thresholds for FailureRate.evidenceAbove.
  private static final double CERTAIN = 17;
  private static final double STRONG = 9;
  private static final double WEAK = 2;

  /** The requests after the warm-up that outweigh errors during the warm-up. */
  private static final int MIN_REQUESTS = 3;

  /**
   * The result of a round. Immutable.
   *
   * @param reason why the batch may not pass; empty if it may
   * @param failedNode the node on which the update has failed; empty if the batch only has to wait
   */
  record Verdict(String reason, Optional<String> failedNode) {
    static final Verdict PASS = waiting("");

    private static Verdict waiting(String reason) {
      return new Verdict(reason, Optional.empty());
    }
  }

  private record Times(long stagedAt, long warmAt) {}

  /** A load balancer. Its last reports still apply while it does not respond. */
  private static final class Observer {
    List<RequestReport> reports = List.of();
    int silences;
  }

  private final Host host;
  private final Map<String, Times> updated = new LinkedHashMap<>();
  private final Map<String, Observer> observers = new TreeMap<>();
  private final Map<List<String>, FailureRate> seen = new HashMap<>();
  private List<String> batch = List.of();

  /** The load balancers that have seen requests for the services of the batch. */
  private final Set<String> candidates = new LinkedHashSet<>();

  RequestGate(Host host) {
    this.host = host;
  }

  /** Records that a node's load balancer sends requests to the services of the batch. */
  void addObserver(String node) {
    candidates.add(node);
  }

  /** Records that a node has been healthy with the version for some seconds. */
  void healthy(String node, long stagedAt, long seconds) {
    long healthyAt = host.nanoTime() - TimeUnit.SECONDS.toNanos(seconds);
    // A coordinator that resumes an update learns of the staging late.
    long latest = healthyAt - TimeUnit.SECONDS.toNanos(1);
    updated.put(
        node, new Times(stagedAt - latest < 0 ? stagedAt : latest, healthyAt + WARM_UP_NANOS));
  }

  /** Returns the requests that load balancers sent to a batch while it was the current one. */
  FailureRate seen(List<String> nodes) {
    return seen.getOrDefault(nodes, FailureRate.NONE);
  }

  /** Queries the load balancers, if there are any, and judges the current batch. */
  Verdict verify(List<String> current) {
    chooseObservers(current);
    if (observers.isEmpty()) {
      return Verdict.PASS;
    }
    Set<String> names = Set.copyOf(batch);
    RequestQuery query = query(node -> names.contains(node) ? Phase.CURRENT : Phase.EARLIER);
    ask(query);
    Map<String, RequestReport> services = new TreeMap<>();
    observers.values().stream()
        .flatMap(observer -> observer.reports.stream())
        .forEach(report -> services.merge(report.service(), report, RequestReport::plus));
    seen.put(
        batch,
        services.values().stream()
            .map(RequestReport::seen)
            .reduce(FailureRate.NONE, FailureRate::plus));
    boolean mayWait =
        query.nodes().values().stream()
            .anyMatch(node -> TimeUnit.MILLISECONDS.toNanos(node.warmMillis()) < MAX_WAIT_NANOS);
    return services.values().stream()
        .filter(report -> updated.containsKey(report.worst().node()))
        .map(report -> judge(report, mayWait))
        .filter(verdict -> !verdict.equals(Verdict.PASS))
        .max(Comparator.comparing(verdict -> verdict.failedNode.isPresent()))
        .orElseGet(this::awaitObservers);
  }

  /** Prefers the load balancers of a new batch, and keeps earlier ones as far as there is room. */
  private void chooseObservers(List<String> current) {
    if (!current.equals(batch)) {
      batch = List.copyOf(current);
      candidates.addAll(observers.keySet());
      observers.clear();
    }
    for (String name : candidates) {
      String filter = String.join("  ", observers.keySet()) + name;
      if (filter.getBytes(StandardCharsets.UTF_8).length <= MAX_FILTER_BYTES) {
        observers.putIfAbsent(name, new Observer());
      }
    }
    candidates.clear();
  }

  private RequestQuery query(Function<String, Phase> phase) {
    long now = host.nanoTime();
    Set<String> current = Set.copyOf(batch);
    Map<String, UpdatedNode> nodes = new LinkedHashMap<>();
    updated.entrySet().stream()
        .sorted(Comparator.comparing(node -> !current.contains(node.getKey())))
        .forEach(
            node ->
                nodes.put(
                    node.getKey(),
                    new UpdatedNode(
                        TimeUnit.NANOSECONDS.toMillis(now - node.getValue().stagedAt),
                        TimeUnit.NANOSECONDS.toMillis(now - node.getValue().warmAt),
                        phase.apply(node.getKey()))));
    return new RequestQuery(nodes);
  }

  private void ask(RequestQuery query) {
    Set<String> expected = new HashSet<>();
    observers.forEach(
        (name, observer) -> {
          if (++observer.silences <= QUERY_ATTEMPTS) {
            expected.add(name);
          }
        });
    host.query(
        Queries.REQUESTS.request(query).timeout(Rollout.ROUND).filterNodes(observers.keySet()),
        observers.keySet(),
        expected,
        (name, response) -> {
          Observer observer = observers.get(name);
          Optional<List<RequestReport>> reports = Queries.REQUESTS.response(name, response);
          if (observer != null && reports.isPresent()) {
            observer.reports = reports.get();
            observer.silences = 0;
          }
        });
  }

  private Verdict awaitObservers() {
    return observers.entrySet().stream()
        .filter(one -> one.getValue().silences > 0 && one.getValue().silences < QUERY_ATTEMPTS)
        .map(one -> Verdict.waiting(one.getKey() + " has not yet reported its requests"))
        .findFirst()
        .orElse(Verdict.PASS);
  }

  private Verdict judge(RequestReport report, boolean mayWait) {
    State state = report.worst().state();
    Optional<String> node = Optional.of(report.worst().node());
    String prefix = "HAProxy on %s saw ".formatted(Names.of(observersOf(report.service())));
    if (state == State.OUTLIER || (state == State.SUSPECT && !mayWait)) {
      return new Verdict(
          prefix
              + "%s to %s fail since the update".formatted(report.worst().rate(), report.service()),
          node);
    } else if (hasRisen(report, STRONG, CERTAIN)) {
      return new Verdict(
          prefix
              + "%s to %s fail, against %s before the update%s"
                  .formatted(
                      report.warm(),
                      report.service(),
                      report.past(),
                      report.others().isEmpty()
                          ? ""
                          : " and " + report.others() + " at the other instances"),
          node);
    }
    boolean failedInWarmUp =
        report.warm().total() < MIN_REQUESTS && report.seen().evidenceAbove(report.past()) >= WEAK;
    return mayWait && (state != State.NORMAL || failedInWarmUp || hasRisen(report, 0, WEAK))
        ? Verdict.waiting(
            prefix + "requests to " + report.service() + " fail, and needs more requests to decide")
        : Verdict.PASS;
  }

  private List<String> observersOf(String service) {
    return observers.entrySet().stream()
        .filter(one -> one.getValue().reports.stream().anyMatch(it -> it.service().equals(service)))
        .map(Map.Entry::getKey)
        .toList();
  }

  /**
   * Compares the batch with its past and with the other instances. A comparison without requests is
   * skipped, so that the only instance of a service is judged by its past.
   *
   * @param againstNoErrors the evidence that is enough for one comparison if nothing failed there
   */
  private static boolean hasRisen(RequestReport report, double againstNoErrors, double evidence) {
    FailureRate own = report.warm();
    return own.evidenceAbove(report.past().plus(report.others())) >= evidence
        && Stream.of(report.past(), report.others())
            .filter(other -> !other.isEmpty())
            .allMatch(
                other ->
                    own.isFarAbove(other)
                        && own.evidenceAbove(other)
                            >= (other.failed() == 0 ? againstNoErrors : evidence));
  }

  /** Tells the load balancers that the nodes have rolled back, so that their ejections end. */
  void rolledBack() {

    if (!observers.isEmpty()) {
      ask(query(node -> Phase.ROLLED_BACK));
    }
  }
}
