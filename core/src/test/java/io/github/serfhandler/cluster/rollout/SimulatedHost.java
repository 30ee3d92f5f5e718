package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery.UnconfirmedTarget;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.haproxy.traffic.RequestQuery;
import io.github.serfhandler.haproxy.traffic.TrafficQuery;
import io.github.serfhandler.haproxy.traffic.TrafficReport;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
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
 * A node that coordinates rolling updates in a simulated cluster. All messages arrive immediately.
 */
final class SimulatedHost implements RolloutCoordinator.Host {
  private final String name;
  private final SimulatedRollout cluster;

  /** The nodes that respond as busy because their handler is still running. */
  final Set<String> busy = new HashSet<>();

  int queries;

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
  public AgentStats stats() {
    return new AgentStats(Map.of("agent", Map.of("name", name)));
  }

  @Override
  public List<Member> members() {
    if (isAway) {
      throw new SerfConnectionException("cannot reach the Serf agent", true, null);
    }
    return known().map(SimulatedHost::member).toList();
  }

  @Override
  public Catalog catalog() {
    return records.apply(Catalog.of(members()));
  }

  private Stream<SimulatedNode> known() {
    return cluster.nodes.stream().filter(node -> !isAlone || node.name.equals(name));
  }

  private static Member member(SimulatedNode node) {
    String services =
        String.join(",", node.services.stream().map(each -> "shop/" + each + ":80").toList());
    return new Member(
        node.name,
        InetAddress.getLoopbackAddress(),
        7946,
        Map.of("products", "shop", "svc", services, "down", node.isDown() ? services : ""),
        node.looksAlive ? MemberStatus.ALIVE : MemberStatus.FAILED);
  }

  @Override
  public void query(
      QueryRequest.Builder question,
      Set<String> members,
      Set<String> expected,
      BiConsumer<String, Payload> answers) {
    QueryRequest request = question.build();
    awaited.addAll(expected);
    if (request.name().equals(ReachabilityQuery.NAME)) {
      users
          .apply(ReachabilityQuery.parse(request.payload().bytes()))
          .forEach(
              (user, doubts) -> {
                byte[] response = ReachabilityQuery.answer(doubts);
                boolean isObserver = balancer != null && user.equals(name);
                answers.accept(
                    user,
                    Payload.of(
                        isObserver
                            ? RequestQuery.markObserver(response, TrafficQuery.NAME)
                            : response));
              });
      return;
    }
    if (request.name().equals(TrafficQuery.NAME)) {
      Objects.requireNonNull(balancer)
          .apply(TrafficQuery.parse(request.payload().bytes()))
          .ifPresent(report -> answers.accept(name, Payload.of(report.payload())));
      return;
    }
    queries++;
    BatchQuery query = BatchQuery.parse(request.payload().bytes()).query();
    for (SimulatedNode node : known().toList()) {
      if (!node.isUp
          || !(request.filterNodes().isEmpty() || request.filterNodes().contains(node.name))) {
        continue;
      }
      if (busy.contains(node.name)) {
        answers.accept(node.name, Payload.ofText("error: busy: the handler scripts is running"));
        continue;
      }
      BatchResponse answer = node.receive(query);
      if (answer != null) {
        answers.accept(node.name, Payload.of(answer.payload()));
      }
    }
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
