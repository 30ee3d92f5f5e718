package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.config.sync.PeerFetcher;
import io.github.serfhandler.memberlist.GossipKeyProbe;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.Names;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Queries all nodes for their status, and probes the Serf port of nodes that this node cannot see.
 * Each object is used once, by one thread.
 *
 * <p>Configuration needs about a second to reach all nodes, so nodes whose response differs from
 * the others are queried a second time. So is a silent node whose peer port accepts connections,
 * because it does that while the daemon or the Serf agent restarts.
 */
public final class StatusQuery {
  /** The connect timeout for a node in the same network. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(1);

  /** Serf coalesces member events for up to 3 s before it starts a handler. */
  private static final Duration MEMBER_EVENT_DELAY = Duration.ofMillis(3500);

  /** Limits the gossip and the delay when the requests to many services fail. */
  static final int MAX_SUSPECT_QUERIES = 4;

  /** How often a command queries a node again that may be restarting. */
  private static final int RESTART_QUERIES = 2;

  /** With more silent nodes than this, gossip may be overloaded, so they are not queried again. */
  private static final int MAX_RESTARTING = 20;

  private final ClusterQuery nodes;
  private final Snapshot snapshot;
  private final KnownNodes known;

  /** The nodes that are expected to respond, because serf-handler has responded there before. */
  private final Set<String> asked;

  private final Map<String, NodeStatus> answers = new HashMap<>();

  /**
   * The nodes without a known daemon that a command waits for, because they may run {@code event}.
   */
  private final Set<String> mayRunEvent;

  private final Map<String, NodeStatus> eventAnswers = new HashMap<>();

  /**
   * Creates a query without sending it.
   *
   * @param serfOnly the nodes not to wait for; see {@link SerfOnlyNodes}
   */
  public StatusQuery(SerfReader client, Snapshot snapshot, KnownNodes known, Set<String> serfOnly) {
    // Accept responses only from the known nodes, whose number is limited, to bound memory use.
    Set<String> members = new HashSet<>(known.nodes().keySet());
    members.add(snapshot.self());
    this.nodes = new ClusterQuery(client, members).notWaitingFor(serfOnly);
    this.snapshot = snapshot;
    this.known = known;
    this.asked = names(MemberStatus.ALIVE);
    asked.removeIf(name -> name.equals(snapshot.self()) || !known.hasHandler(name));
    this.mayRunEvent = names(MemberStatus.ALIVE);
    mayRunEvent.removeIf(
        name -> known.hasHandler(name) || known.release(name) != Release.WITHOUT_RECORDS);
  }

  /** Waits for all nodes, because no local daemon has found out which of them run {@code event}. */
  public void expectEventAnywhere() {
    mayRunEvent.addAll(names(MemberStatus.ALIVE));
    mayRunEvent.removeAll(asked);
  }

  /** Returns the nodes on which {@code event} has responded. */
  public Set<String> eventNodes() {
    return Set.copyOf(eventAnswers.keySet());
  }

  /**
   * Returns the problems that {@code event} has reported. Nodes with outdated files are queried
   * again, because a member event may be imminent.
   */
  private List<Problem> reportedByEvent(QueryEnd end) {
    List<String> outdated = new ArrayList<>();
    eventAnswers.forEach((node, status) -> {
      if (status.problems().stream()
          .anyMatch(one -> one.code() == ProblemCode.FILE_OUTDATED && !one.isNote())) {
        outdated.add(node);
      }
    });
    if (!outdated.isEmpty()) {
      try {
        Thread.sleep(MEMBER_EVENT_DELAY.toMillis());
        add(nodes.only(Queries.STATUS.request("").end(end), outdated));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    List<Problem> problems = new ArrayList<>();
    eventAnswers.forEach((node, status) -> problems.addAll(status.problemsOn(node)));
    return problems;
  }

  /** Returns the problems of {@code event}, and a note about the silent nodes that may run it. */
  public List<Problem> eventProblems() {
    List<Problem> problems = reportedByEvent(QueryEnd.ANSWERS);
    Set<String> silent = new TreeSet<>(mayRunEvent);
    silent.removeIf(name ->
        name.equals(snapshot.self())
            || answers.containsKey(name)
            || eventAnswers.containsKey(name));
    if (!silent.isEmpty()) {
      problems.add(
          ClusterStatus.incompleteNote(
                  "not checked, because neither a daemon nor serf-handler event responds")
              .fix(NodeStatus.MORE)
              .on(silent));
    }
    return problems;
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
   * Runs the query for a command. Returns as soon as all expected nodes have responded. If no node
   * has ever responded, it waits for all nodes, including this one, because a daemon may be using
   * another configuration directory.
   *
   * @param isHere whether serf-handler runs on this node
   * @param now the current time in epoch milliseconds
   * @throws SerfException if the Serf agent does not respond
   */
  public ClusterStatus ask(boolean isHere, long now) {
    Set<String> expected = asked.isEmpty() ? names(MemberStatus.ALIVE) : new TreeSet<>(asked);
    expected.addAll(mayRunEvent);
    if (isHere) {
      expected.add(snapshot.self());
      asked.add(snapshot.self()); // The local daemon may be hanging.
    }
    return ask(Queries.STATUS.request("").end(QueryEnd.ANSWERS), expected, now);
  }

  /**
   * Runs the query for the daemon. It always waits for the full timeout, because Serf logs an error
   * for each query that ends early. This also gives silent nodes time to restart before they are
   * queried again.
   *
   * @param isIntroduction whether to tell the other nodes that serf-handler has started here
   */
  ClusterStatus askAsDaemon(boolean isIntroduction, long now) {
    ClusterStatus status =
        ask(
            Queries.STATUS.request(isIntroduction ? snapshot.self() : "").end(QueryEnd.TIMEOUT),
            Set.copyOf(asked),
            now);
    // A command would take a saved problem of this node for a current one.
    eventAnswers.remove(snapshot.self());
    return status.with(reportedByEvent(QueryEnd.TIMEOUT));
  }

  /**
   * Collects consumer reports from the nodes that have responded and consume services.
   *
   * @param maxResultAge the maximum age of connection results; see {@link DependencyQuery}
   * @throws SerfException if the Serf agent does not respond
   */
  public ConsumerReports consumerReports(QueryEnd end, Optional<Duration> maxResultAge) {
    ClusterStatus status = status(Map.of());
    Set<String> troubled = new TreeSet<>();
    for (NodeStatus answer : status.answers().values()) {
      answer.problems().stream()
          .filter(problem -> problem.kind() == Kind.REACH)
          .forEach(problem -> troubled.add(problem.about()));
    }
    DependencyQuery question = new DependencyQuery(troubled, snapshot.self(), maxResultAge);
    ConsumerReports consumerReports =
        ConsumerReports.ask(
            nodes, status.consumers(), Queries.DEPENDENCIES.request(question).end(end));
    consumerReports
        .disputed()
        .ifPresent(query -> {
          // The results appear in the nodes' next responses.
          ClusterQuery.Answers unused =
              nodes.only(
                  Queries.REACHABILITY.request(query).timeout(CONNECT_TIMEOUT).end(end),
                  status.consumers());
        });
    return consumerReports;
  }

  private ClusterStatus ask(QueryRequest.Builder question, Set<String> expected, long now) {
    Map<String, InetSocketAddress> toTry = known.addressesToProbe(now);
    try (ConnectProbe<String> ports = new ConnectProbe<>(toTry)) {
      boolean isAlone = names(MemberStatus.ALIVE).size() <= 1;
      if (!expected.isEmpty() || !isAlone) {
        add(nodes.all(question, expected));
      }
      Map<String, Port> found =
          ports(
              toTry.keySet(),
              ports.await(isAlone || expected.isEmpty() ? CONNECT_TIMEOUT : Duration.ZERO));
      withOtherKey(toTry, found).forEach(name -> found.put(name, Port.OTHER_KEY));
      for (int i = 0; i < RESTART_QUERIES && question.build().end() == QueryEnd.ANSWERS; i++) {
        add(nodes.only(question, mayBeRestarting()));
      }
      ClusterStatus first = status(found);
      Set<String> again = first.incomplete();
      if (question.build().end() == QueryEnd.ANSWERS) {
        // A person is waiting, and the silent nodes have already had the full timeout.
        again.removeAll(first.silent());
      }
      Map<String, InetSocketAddress> endpoints = known.socketAddresses(first.silent());
      try (ConnectProbe<String> silent = new ConnectProbe<>(endpoints)) {
        add(nodes.only(question, again));
        found.putAll(ports(endpoints.keySet(), silent.await(CONNECT_TIMEOUT)));
      }
      return withSuspects(status(found), question.build().end());
    }
  }

  /** Returns the silent nodes whose peer port accepts connections. */
  private Set<String> mayBeRestarting() {
    Set<String> silent = status(Map.of()).silent();
    Map<String, InetSocketAddress> ports = new HashMap<>();
    for (String name : silent.size() > MAX_RESTARTING ? Set.<String>of() : silent) {
      snapshot
          .node(name)
          .map(node -> PeerFetcher.address(node.member()))
          .ifPresent(port -> ports.put(name, port));
    }
    ports.keySet().removeAll(ConnectProbe.failures(ports, CONNECT_TIMEOUT).keySet());
    return ports.keySet();
  }

  /** Adds the configuration changes that preceded failing requests. Otherwise it sends nothing. */
  private ClusterStatus withSuspects(ClusterStatus status, QueryEnd end) {
    List<Problem> suspects = new ArrayList<>();
    List<String> skipped = new ArrayList<>();
    int sent = 0;
    for (var one : status.suspectQueries(snapshot.catalog()).entrySet()) {
      String service = one.getKey().service();
      if (sent++ >= MAX_SUSPECT_QUERIES) {
        skipped.add(service);
        continue;
      }
      nodes
          .only(Queries.SUSPECT.request(one.getKey()).end(end), one.getValue())
          .decode(Queries.SUSPECT)
          .values()
          .stream()
          .flatMap(response -> response.problems().stream())
          .findFirst()
          .ifPresent(problem -> suspects.add(problem.on(status.balancers(service))));
    }
    if (!skipped.isEmpty()) {
      suspects.add(
          ClusterStatus.incompleteNote(
                  "too many services fail to look up the configuration changes of each")
              .because("skipped: " + Names.of(skipped))
              .fix("run on their nodes: serf-handler history"));
    }
    return status.with(suspects);
  }

  /** Returns those probed nodes whose Serf agent runs, but rejects the key of this node. */
  private Set<String> withOtherKey(Map<String, InetSocketAddress> probed, Map<String, Port> ports) {
    Map<String, InetSocketAddress> open = new HashMap<>(probed);
    open.keySet().removeIf(name -> ports.get(name) != Port.OPEN);
    return snapshot
        .catalog()
        .node(snapshot.self())
        .filter(self -> self.addr() != null)
        .map(self -> new InetSocketAddress(self.addr(), self.member().port()))
        .map(local -> GossipKeyProbe.rejecting(local, open, CONNECT_TIMEOUT))
        .orElse(Set.of());
  }

  /** Converts the results of connection attempts into the state of each node's Serf port. */
  private static Map<String, Port> ports(Set<String> nodes, Map<String, String> failures) {
    Map<String, Port> ports = new HashMap<>();
    nodes.forEach(node -> ports.put(node, failures.containsKey(node) ? Port.CLOSED : Port.OPEN));
    return ports;
  }

  private ClusterStatus status(Map<String, Port> ports) {
    Set<String> failed = names(MemberStatus.FAILED);
    failed.removeIf(known::isEphemeral); // The responses omit these too.
    return new ClusterStatus(answers, asked, failed, ports, List.of());
  }

  private void add(String node, Payload response) {
    if (EventStatus.matches(response)) {
      EventStatus.TYPE.response(node, response).ifPresent(one -> eventAnswers.put(node, one));
    } else {
      Queries.STATUS.response(node, response).ifPresent(one -> answers.put(node, one));
    }
  }

  private void add(ClusterQuery.Answers found) {
    found.answers().forEach(this::add);
    if (eventAnswers.containsKey(snapshot.self())) {
      asked.remove(snapshot.self()); // A daemon with events: off.
    }
  }
}
