package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.antientropy.Gossip;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.schedule.Scheduler;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A node that coordinates rolling updates in a simulated cluster. All messages are encoded, and
 * must fit into Serf's limits.
 */
final class SimulatedHost implements RolloutCoordinator.Host {
  private static final int MAX_BYTES = 1024;

  /** The size of Serf's {@code messageQueryResponse} without the node name and the payload. */
  private static final int RESPONSE_OVERHEAD = 48;

  private final String name;
  private final SimulatedRollout cluster;
  private Catalog catalog = Catalog.EMPTY;

  /** The nodes that respond as busy because their handler is still running. */
  final Set<String> busy = new HashSet<>();

  int queries;

  /** Whether the queries for the reports of load balancers are lost. */
  boolean losesReports;

  /** Whether messages take time and can be lost. Otherwise they arrive immediately. */
  boolean usesGossip;

  /** The nodes that are known to have only Serf. */
  final Set<String> serfOnly = new HashSet<>();

  /** Those of {@link #serfOnly} on which a daemon has started since. */
  final Set<String> started = new HashSet<>();

  /** The nodes that any query has waited for. */
  final Set<String> awaited = new HashSet<>();

  /** Returns the responses to a {@link ReachabilityQuery}, by node name. */
  Function<ReachabilityQuery, Map<String, List<UnconfirmedTarget>>> users =
      query -> known().collect(Collectors.toMap(node -> node.name, node -> List.of()));

  /** Returns the response of the load balancer on this node; null if the node has none. */
  @Nullable Function<TrafficQuery, Optional<TrafficReport>> balancer;

  /** Like {@link #balancer}, for a load balancer of the release that lacks {@link TrafficQuery}. */
  @Nullable Function<RequestQuery, RequestReport> legacyBalancer;

  final List<Update> published = new ArrayList<>();

  /** Whether the Serf agent of this node is unavailable. */
  boolean isAway;

  /** Whether the Serf agent of this node knows no other members because it has just restarted. */
  boolean isAlone;

  /** Adds the contents of the nodes' service records to the catalog. */
  UnaryOperator<Catalog> records = UnaryOperator.identity();

  SimulatedHost(String name, SimulatedRollout cluster) {
    this.name = name;
    this.cluster = cluster;
  }

  @Override
  public Scheduler scheduler() {
    return Scheduler.SYSTEM;
  }

  @Override
  public AgentStats stats() {
    return new AgentStats(Map.of("agent", Map.of("name", name)));
  }

  List<Member> members() {
    if (isAway) {
      throw new SerfConnectionException("cannot reach the Serf agent", true, null);
    }
    return known().map(SimulatedNode::member).toList();
  }

  @Override
  public Catalog catalog() {
    catalog = catalog.update(members());
    return records.apply(catalog);
  }

  private Stream<SimulatedNode> known() {
    return cluster.nodes.stream().filter(node -> !isAlone || node.name.equals(name));
  }

  @Override
  public void query(
      QueryRequest.Builder question,
      Set<String> members,
      Set<String> expected,
      BiConsumer<String, Payload> answers) {
    QueryRequest request = question.build();
    awaited.addAll(expected);
    int filter = request.filterNodes().stream().mapToInt(node -> node.length() + 3).sum();
    requireFit(
        request.name(),
        request.payload().size() + filter,
        Publisher.Limits.DEFAULT.roomInQuery(request.name(), name));
    Function<SimulatedNode, Optional<byte[]>> responder = responder(request);
    List<SimulatedNode> targets =
        known()
            .filter(node ->
                request.filterNodes().isEmpty() || request.filterNodes().contains(node.name))
            .toList();
    BiConsumer<String, byte[]> receiver =
        (node, bytes) -> {
          requireFit(
              "a response to " + request.name(),
              bytes.length,
              MAX_BYTES - RESPONSE_OVERHEAD - node.length());
          Payload response = Payload.of(bytes);
          if (!request.name().equals(ReachabilityQuery.NAME)) {
            cluster.trace.accept(node + " responds " + response.text());
          }
          if (members.contains(node)) {
            answers.accept(node, response);
          }
        };
    if (usesGossip) {
      gossip(request, targets, expected, responder, receiver);
    } else {
      targets.forEach(
          node -> responder.apply(node).ifPresent(bytes -> receiver.accept(node.name, bytes)));
    }
  }

  private static void requireFit(String message, int size, int room) {
    if (size > room) {
      throw new AssertionError(
          "%s has %d bytes, but Serf has room for %d".formatted(message, size, room));
    }
  }

  /** Lets time pass until the expected nodes have responded, and repeats the query halfway. */
  private void gossip(
      QueryRequest request,
      List<SimulatedNode> targets,
      Set<String> expected,
      Function<SimulatedNode, Optional<byte[]>> responder,
      BiConsumer<String, byte[]> receiver) {
    long timeout = request.timeout().isZero() ? 3 * SECOND : request.timeout().toNanos();
    Set<String> silent = new HashSet<>(expected);
    Set<String> heard = new HashSet<>();
    Map<String, byte[]> inbox = new LinkedHashMap<>();
    for (int attempt = 0; attempt == 0 || (attempt == 1 && !silent.isEmpty()); attempt++) {
      for (SimulatedNode node : targets) {
        if (attempt == 0 || silent.contains(node.name)) {
          cluster.at(
              cluster.now + Gossip.delay(cluster.nodes.size(), cluster.random),
              () -> {
                if (cluster.arrives(node)) {
                  responder
                      .apply(node)
                      .filter(bytes -> cluster.arrives(node) && heard.add(node.name))
                      .ifPresent(bytes -> inbox.put(node.name, bytes));
                }
              });
        }
      }
      long end = cluster.now + timeout / 2;
      do {
        cluster.runTo(cluster.now + SECOND / 50);
        inbox.forEach(receiver);
        silent.removeAll(inbox.keySet());
        inbox.clear();
      } while (cluster.now < end && !silent.isEmpty());
    }
  }

  private Function<SimulatedNode, Optional<byte[]>> responder(QueryRequest request) {
    byte[] payload = request.payload().bytes();
    if (request.name().equals(ReachabilityQuery.NAME)) {
      ReachabilityQuery query = ReachabilityQuery.parse(payload);
      Map<String, List<UnconfirmedTarget>> doubts = users.apply(query);
      return node ->
          Optional.ofNullable(doubts.get(node.name))
              .map(ReachabilityQuery::answer)
              .map(response ->
                  isObserver(node)
                      ? RequestQuery.markObserver(
                          response, legacyBalancer == null ? TrafficQuery.NAME : RequestQuery.NAME)
                      : response);
    } else if (request.name().equals(RequestQuery.NAME)) {
      RequestReport report =
          Objects.requireNonNull(legacyBalancer).apply(RequestQuery.parse(payload));
      return node -> Optional.of(RequestReport.payload(List.of(report)));
    } else if (request.name().equals(TrafficQuery.NAME)) {
      TrafficQuery query = TrafficQuery.parse(payload);
      cluster.trace.accept("query about batch " + query.batch() + ", " + query.times());
      return node -> traffic(node, query).map(TrafficReport::payload);
    }
    queries++;
    BatchQuery query = BatchQuery.parse(payload).query();
    return node -> batch(node, query, payload);
  }

  private boolean isObserver(SimulatedNode node) {
    return (balancer != null && node.name.equals(name))
        || node.backends.stream().anyMatch(one -> one.traffic.isObserved(cluster.now));
  }

  private Optional<TrafficReport> traffic(SimulatedNode node, TrafficQuery query) {
    if (balancer != null && node.name.equals(name)) {
      return balancer.apply(query);
    }
    List<ServiceTraffic> services = node.backends.stream().map(one -> one.traffic).toList();
    return services.isEmpty() || losesReports
        ? Optional.empty()
        : Optional.of(node.watches.report(query, services, cluster.now));
  }

  private Optional<byte[]> batch(SimulatedNode node, BatchQuery query, byte[] payload) {
    if (!node.isUp) {
      return Optional.empty();
    }
    return busy.contains(node.name)
        ? Optional.of(Payload.ofText("error: busy: the handler scripts is running").bytes())
        : node.respond(query, payload);
  }

  @Override
  public Set<String> serfOnly(Catalog members) {
    return serfOnly;
  }

  @Override
  public Set<String> running(Set<String> nodes) {
    return started;
  }

  @Override
  public void offer(Update update) {
    throw new AssertionError("all contents are short");
  }

  @Override
  public void publish(Update update) {
    published.add(update);
  }

  @Override
  public long nanoTime() {
    return cluster.now;
  }
}
