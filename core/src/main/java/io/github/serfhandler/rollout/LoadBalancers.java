package io.github.serfhandler.rollout;

import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.cluster.QueryType;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.rollout.RequestQuery.Phase;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import io.github.serfhandler.rollout.RolloutCoordinator.Host;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The coordinator's exchange with the load balancers: tells them which nodes have the version, and
 * collects their reports. Not thread-safe.
 */
final class LoadBalancers {
  /** A load balancer is no longer waited for after it has ignored this many queries. */
  private static final int QUERY_ATTEMPTS = 5;

  private static final int QUERIES_PER_ROUND = 4;

  /** How long a load balancer that has lost its counts is given to collect new ones. */
  private static final long RECOUNT_NANOS = Duration.ofSeconds(30).toNanos();

  /** A load balancer. Its last report still applies while it does not respond. */
  private static final class Balancer {
    /** Whether it runs a release that knows only {@link RequestQuery}. */
    boolean isLegacy;

    TrafficReport report = TrafficReport.NONE;

    /** When it last reported on all updated nodes; null if it has not done so in this batch. */
    @Nullable Long reportedAt;

    /** When it was found to have lost its counts in a restart; null if it has not. */
    @Nullable Long restartedAt;

    int known;
    int silences;

    boolean hasReportedSince(long time) {
      return reportedAt != null
          && reportedAt - time >= 0
          && (restartedAt == null || reportedAt - restartedAt >= RECOUNT_NANOS);
    }

    boolean isAwaited() {
      return silences < QUERY_ATTEMPTS;
    }
  }

  /** The nodes that have applied the version together. */
  static final class Batch {
    final int number;
    final List<String> nodes;
    final long stagedAt;

    /** Since when all nodes have been healthy; the time of the last round until then. */
    long healthyAt;

    /** The alias of the node that has rolled back for comparison; empty if there is none. */
    Optional<String> control = Optional.empty();

    Batch(int number, List<String> nodes, long stagedAt) {
      this.number = number;
      this.nodes = nodes;
      this.stagedAt = stagedAt;
      this.healthyAt = stagedAt;
    }

    UpdatedNode times(Phase phase, long now) {
      return new UpdatedNode(
          TimeUnit.NANOSECONDS.toMillis(now - stagedAt),
          TimeUnit.NANOSECONDS.toMillis(now - healthyAt) - TrafficQuery.WARM_UP.toMillis(),
          phase);
    }
  }

  private final Host host;
  private final String coordinator;
  private final AcceptedEffects accepted;
  private final Map<String, Balancer> balancers = new TreeMap<>();
  private final List<Batch> batches = new ArrayList<>();
  private final Map<String, String> names = new HashMap<>();
  private int updatedNodes;

  LoadBalancers(Host host, String coordinator, AcceptedEffects accepted) {
    this.host = host;
    this.coordinator = coordinator;
    this.accepted = accepted;
  }

  /** Learns from a valid response about reachability whether its sender is a load balancer. */
  void identify(String node, byte[] response) {
    boolean isCurrent = RequestQuery.isFromObserver(response, TrafficQuery.NAME);
    if (isCurrent || RequestQuery.isFromObserver(response, RequestQuery.NAME)) {
      balancers.computeIfAbsent(node, first -> new Balancer()).isLegacy = !isCurrent;
    }
  }

  /** Returns a test for nodes that are known to get requests. */
  Predicate<String> canaries(Update update) {
    Set<String> aliases = new HashSet<>();
    Set<String> silent = select(one -> !one.isLegacy);
    for (int i = 0; i < QUERIES_PER_ROUND && !silent.isEmpty() && aliases.isEmpty(); i++) {
      ask(
          query(update, new Batch(0, List.of(), host.nanoTime()), Phase.CURRENT, 0, List.of()),
          (name, report) -> {
            silent.remove(name);
            aliases.addAll(report.canaries());
          });
    }
    return node -> aliases.contains(Aliases.of(node));
  }

  void add(Batch batch) {
    batches.add(batch);
    updatedNodes += batch.nodes.size();
    batch.nodes.forEach(node -> names.put(Aliases.of(node), node));
    for (Balancer one : balancers.values()) {
      one.report = TrafficReport.NONE;
      one.reportedAt = null;
      one.silences = one.isAwaited() ? 0 : QUERY_ATTEMPTS - 1; // It may have returned.
    }
  }

  /** Returns the name of a node in a report. Earlier releases use no aliases. */
  String name(String alias) {
    return names.getOrDefault(alias, alias);
  }

  /**
   * Sends the nodes that a load balancer lacks, as far as a round allows, and collects the reports.
   *
   * @param phase {@code ROLLED_BACK} ends the ejections that the update has caused
   */
  void poll(Update update, Phase phase) {
    if (batches.isEmpty()) {
      return;
    }
    long begin = host.nanoTime();
    for (int i = 0; i < QUERIES_PER_ROUND; i++) {
      int offset = known();
      TrafficQuery query = page(update, phase, offset);
      ask(
          query,
          (name, report) -> {
            Balancer one = Objects.requireNonNull(balancers.get(name));
            if (report.known() >= updatedNodes) {
              record(one, report);
            } else if (report.known() > one.known
                || (one.known > offset && report.known() == one.known)) {
              one.silences = 0;
            }
            one.restartedAt =
                one.restartedAt == null && report.known() < one.known
                    ? (Long) host.nanoTime()
                    : one.restartedAt;
            one.known = report.known();
          });
      if (known() == updatedNodes
          || known() <= offset
          || host.nanoTime() - begin >= Rollout.ROUND.toNanos()) {
        break;
      }
    }
    pollLegacy(phase);
  }

  private void record(Balancer one, TrafficReport report) {
    one.report = report;
    one.reportedAt = host.nanoTime();
    one.silences = 0;
  }

  /** Returns how many of the updated nodes all responding load balancers know. */
  private int known() {
    return balancers.values().stream()
        .filter(one -> !one.isLegacy && one.isAwaited())
        .mapToInt(one -> one.known)
        .reduce(updatedNodes, Math::min);
  }

  private TrafficQuery page(Update update, Phase phase, int offset) {
    int index = 0;
    int first = offset;
    while (index < batches.size() - 1 && first >= batches.get(index).nodes.size()) {
      first -= batches.get(index++).nodes.size();
    }
    Batch batch = batches.get(index);
    return query(
        update,
        batch,
        phase,
        offset,
        batch.nodes.stream().skip(first).limit(TrafficQuery.MAX_NODES).map(Aliases::of).toList());
  }

  private TrafficQuery query(
      Update update, Batch batch, Phase phase, int offset, List<String> nodes) {
    return new TrafficQuery(
        update.key().product(),
        Aliases.of(update + update.version().sha256()),
        coordinator,
        batch.number,
        batch.times(phase, host.nanoTime()),
        offset,
        nodes,
        accepted,
        batch.control);
  }

  private void ask(TrafficQuery query, BiConsumer<String, TrafficReport> receiver) {
    send(RolloutQueries.TRAFFIC, query, select(one -> !one.isLegacy), receiver);
  }

  /** Names the latest nodes, as far as they fit; {@link #gaps} reports that limit. */
  private void pollLegacy(Phase phase) {
    Map<String, UpdatedNode> nodes = new LinkedHashMap<>();
    Set<String> legacy = select(one -> one.isLegacy);
    for (int i = batches.size() - 1; i >= 0 && !legacy.isEmpty(); i--) {
      UpdatedNode times =
          batches
              .get(i)
              .times(
                  phase == Phase.CURRENT && !nodes.isEmpty() ? Phase.EARLIER : phase,
                  host.nanoTime());
      batches.get(i).nodes.forEach(node -> nodes.putIfAbsent(node, times));
    }
    send(
        RolloutQueries.REQUESTS,
        new RequestQuery(nodes),
        legacy,
        (name, reports) ->
            record(Objects.requireNonNull(balancers.get(name)), TrafficReport.of(reports)));
  }

  private <Q, R> void send(
      QueryType<Q, R> type, Q query, Set<String> nodes, BiConsumer<String, R> receiver) {
    if (nodes.isEmpty()) {
      return;
    }
    Set<String> expected = new TreeSet<>();
    balancers.forEach((name, one) -> {
      if (nodes.contains(name) && one.isAwaited()) {
        expected.add(name);
        one.silences++;
      }
    });
    QueryRequest.Builder request = type.request(query);
    // Without a filter, the query reaches all nodes, and only load balancers respond.
    if (QueryRequest.hasRoom(request.build().payload(), nodes)) {
      request.filterNodes(nodes);
    }
    host.query(
        request.timeout(Rollout.ROUND),
        nodes,
        expected,
        (name, response) -> {
          if (nodes.contains(name)) {
            type.response(name, response).ifPresent(decoded -> receiver.accept(name, decoded));
          }
        });
  }

  private Set<String> select(Predicate<Balancer> filter) {
    return balancers.entrySet().stream()
        .filter(one -> filter.test(one.getValue()))
        .map(Map.Entry::getKey)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  boolean hasLegacy() {
    return balancers.values().stream().anyMatch(one -> one.isLegacy);
  }

  /** Returns the last report of each load balancer about the current batch. */
  Map<String, TrafficReport> reports() {
    Map<String, TrafficReport> reports = new TreeMap<>();
    balancers.forEach((name, one) -> reports.put(name, one.report));
    return reports;
  }

  /** Returns the load balancers that have not reported since a time, but may still do so. */
  Set<String> awaited(long since) {
    return select(one -> one.isAwaited() && !one.hasReportedSince(since));
  }

  /** Returns one sentence for each kind of load balancer whose requests are not fully compared. */
  List<String> gaps() {
    List<String> gaps = new ArrayList<>();
    Set<String> silent = select(one -> !one.isAwaited());
    Set<String> legacy = select(one -> one.isLegacy);
    if (!silent.isEmpty()) {
      gaps.add(
          "requests through HAProxy on %s were not verified, because serf-handler did not respond there"
              .formatted(Names.of(silent)));
    }
    Set<String> restarted = select(one -> one.restartedAt != null);
    if (!restarted.isEmpty()) {
      gaps.add(
          "requests through HAProxy on %s were not compared with the past, because serf-handler restarted there"
              .formatted(Names.of(restarted)));
    }
    if (!legacy.isEmpty()) {
      gaps.add(
          "requests through HAProxy on %s were compared only for errors, and only for the nodes that were updated last; upgrade serf-handler there"
              .formatted(Names.of(legacy)));
    }
    return gaps;
  }
}
