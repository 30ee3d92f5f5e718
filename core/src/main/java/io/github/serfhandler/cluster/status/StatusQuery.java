package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.util.Connections;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Asks all nodes how they are, and tries to reach those that this node does not see. Used once, by
 * one thread.
 *
 * <p>Configuration needs a second to reach all nodes. So those are asked once more whose answer is
 * not like that of the others.
 */
public final class StatusQuery {
  /** How long a connection to a node in the same network takes at most. */
  private static final Duration CONNECTING = Duration.ofSeconds(1);

  private final ClusterQuery nodes;
  private final Snapshot snapshot;
  private final KnownNodes known;

  /** Who should answer, because serf-handler has answered there before. */
  private final Set<String> asked;

  private final Map<String, NodeStatus> answers = new HashMap<>();

  /** Creates a query that is not sent yet. */
  StatusQuery(SerfClient client, Snapshot snapshot, KnownNodes known) {
    this(client, snapshot, known, Set.of());
  }

  /**
   * The same for a command.
   *
   * @param serfOnly see {@link SerfOnlyNodes}
   */
  public StatusQuery(SerfClient client, Snapshot snapshot, KnownNodes known, Set<String> serfOnly) {
    // As many as are remembered: the answers of very many nodes would fill the memory.
    Set<String> members = new HashSet<>(known.nodes().keySet());
    members.add(snapshot.self());
    this.nodes = new ClusterQuery(client, members).notWaitingFor(serfOnly);
    this.snapshot = snapshot;
    this.known = known;
    this.asked = names(MemberStatus.ALIVE);
    asked.removeIf(name -> name.equals(snapshot.self()) || !known.hasHandler(name));
  }

  private Set<String> names(MemberStatus status) {
    Set<String> names = new TreeSet<>();
    for (Node node : snapshot.catalog().nodes()) {
      if (node.status() == status) {
        names.add(node.name());
      }
    }
    return names;
  }

  /**
   * Asks for a command. Ends as soon as all have answered who should; if nobody has ever answered,
   * it waits for all, also for this node: a resident agent may use another configuration directory.
   *
   * @param isHere whether serf-handler runs on this node
   * @param now in milliseconds since 1970
   * @throws SerfException if the agent does not answer
   */
  public ClusterStatus ask(boolean isHere, long now) {
    Set<String> expected = asked.isEmpty() ? names(MemberStatus.ALIVE) : new TreeSet<>(asked);
    if (isHere) {
      expected.add(snapshot.self());
      asked.add(snapshot.self()); // It may hang.
    }
    return ask(Queries.STATUS.request("").end(QueryEnd.ANSWERS), expected, now);
  }

  /**
   * Asks for the resident agent. It tells the others that serf-handler runs here, and always waits
   * until the end: Serf logs an error for each query that ends earlier. So there is time for a
   * restart before the silent nodes are asked again.
   */
  ClusterStatus askAsAgent(long now) {
    return ask(
        Queries.STATUS.request(snapshot.self()).end(QueryEnd.TIMEOUT), Set.copyOf(asked), now);
  }

  /**
   * Asks the nodes that have answered, and use services, what they see of them.
   *
   * @param proof as in {@link DependencyQuery}
   * @throws SerfException if the agent does not answer
   */
  public ConsumerReports uses(QueryEnd end, Optional<Duration> proof) {
    ClusterStatus status = status(Map.of());
    Set<String> troubled = new TreeSet<>();
    for (NodeStatus answer : status.answers().values()) {
      answer.problems().stream()
          .filter(problem -> problem.kind() == Kind.REACH)
          .forEach(problem -> troubled.add(problem.about()));
    }
    DependencyQuery question = new DependencyQuery(troubled, snapshot.self(), proof);
    ConsumerReports uses =
        ConsumerReports.ask(nodes, status.users(), Queries.DEPENDENCIES.request(question).end(end));
    uses.disputed()
        .ifPresent(
            query -> {
              // What they find is in their next answers.
              ClusterQuery.Answers unused =
                  nodes.only(
                      Queries.REACHABILITY.request(query).timeout(CONNECTING).end(end),
                      status.users());
            });
    return uses;
  }

  private ClusterStatus ask(QueryRequest.Builder question, Set<String> expected, long now) {
    Map<String, InetSocketAddress> toTry = known.toTry(now);
    try (Connections<String> ports = new Connections<>(toTry)) {
      if (!expected.isEmpty() || names(MemberStatus.ALIVE).size() > 1) { // Else it is alone.
        add(nodes.all(question, expected));
      }
      Map<String, Port> found =
          ports(toTry.keySet(), ports.await(expected.isEmpty() ? CONNECTING : Duration.ZERO));
      ClusterStatus first = status(found);
      Set<String> again = first.incomplete();
      if (question.build().end() == QueryEnd.ANSWERS) {
        again.removeAll(first.silent()); // A person waits, and they had their time.
      }
      Map<String, InetSocketAddress> places = known.places(first.silent());
      try (Connections<String> silent = new Connections<>(places)) {
        add(nodes.only(question, again));
        found.putAll(ports(places.keySet(), silent.await(CONNECTING)));
      }
      return status(found);
    }
  }

  /** Returns whether Serf runs on nodes, as connections to their ports have shown. */
  private static Map<String, Port> ports(Set<String> nodes, Map<String, String> failures) {
    Map<String, Port> ports = new HashMap<>();
    nodes.forEach(node -> ports.put(node, failures.containsKey(node) ? Port.CLOSED : Port.OPEN));
    return ports;
  }

  private ClusterStatus status(Map<String, Port> ports) {
    return new ClusterStatus(answers, asked, names(MemberStatus.FAILED), ports);
  }

  private void add(ClusterQuery.Answers found) {
    answers.putAll(found.decode(Queries.STATUS));
  }
}
