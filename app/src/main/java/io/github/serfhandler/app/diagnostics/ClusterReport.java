package io.github.serfhandler.app.diagnostics;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.supplyAsync;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.status.ClusterProblems;
import io.github.serfhandler.cluster.status.ClusterProblems.Evidence;
import io.github.serfhandler.cluster.status.ClusterStatus;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.cluster.status.StatusQuery;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.service.DownReasons;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All problems that can be seen from this node: those that its resident agent knows, and what the
 * Serf agent and the other nodes answer. Immutable.
 *
 * @param problems the worst first
 * @param nodes the number of alive nodes
 * @param services the number of services in the cluster
 * @param handlers the number of nodes where serf-handler answers
 * @param rollouts the versions of configuration that are on their way
 * @param uses what the users of services see
 */
public record ClusterReport(
    List<Problem> problems,
    int nodes,
    int services,
    int handlers,
    List<RolloutProgress> rollouts,
    ConsumerReports uses) {
  public ClusterReport {
    problems = List.copyOf(problems);
    rollouts = List.copyOf(rollouts);
  }

  /** Returns the same with other problems. */
  public ClusterReport with(List<Problem> others) {
    return new ClusterReport(others, nodes, services, handlers, rollouts, uses);
  }

  /** Returns whether it has nothing worse than notes. */
  public boolean isWell() {
    return problems.stream().allMatch(Problem::isNote);
  }

  /**
   * Asks all who know something, and has the users of services connect to them.
   *
   * @param isResident whether the agent runs
   * @param proof how old their connections may be; empty for any age
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not answer
   */
  public static ClusterReport read(
      Settings settings, AgentClient agent, boolean isResident, Optional<Duration> proof) {
    Clock clock = Clock.systemUTC();
    ProblemList list = new ProblemList(clock);
    List<Problem> saved =
        !isResident
            ? List.of()
            : agent.status(
                ProblemList.STATUS_FILE,
                List.of(),
                file -> {
                  list.restore(file);
                  return ProblemList.parse(file);
                });
    KnownNodes before = knownNodes(settings);
    try (SerfClient client = Factories.client(settings)) {
      String self = client.stats().agentName();
      Catalog members = Factories.records(settings).apply(Catalog.of(client.members()));
      Snapshot snapshot = new Snapshot(self, members, View.EMPTY, Map.of());
      long now = clock.millis();
      KnownNodes known =
          isResident
              ? before.next(self, snapshot.catalog(), /* isOtherAgent= */ false, now)
              : before.afterAbsence(self, snapshot.catalog(), now);
      Set<String> serfOnly = SerfOnlyNodes.find(client, self, members, before);
      CompletableFuture<DownReasons> reasons = reasons(client, snapshot, serfOnly);
      StatusQuery query = new StatusQuery(client, snapshot, known, serfOnly);
      ClusterStatus status = query.ask(isResident, now);
      ConsumerReports uses = query.uses(QueryEnd.ANSWERS, proof);
      KnownNodes latest = status.update(known);
      Evidence evidence = new Evidence(reasons.join(), latest, status.isFailedForOthers(self));
      List<Problem> found = new ArrayList<>(ClusterProblems.of(snapshot, evidence, now));
      List<Problem> own = new ArrayList<>(own(saved, status.answers().get(self)));
      own.removeIf(one -> one.kind() == Kind.REACH); // Its file has what others see, too.
      List<Problem> told = new ArrayList<>(status.problems(snapshot));
      told.addAll(unreached(status.answers().get(self), self));
      found.addAll(uses.judge(told));
      if (!isResident && before.self().equals(self)) {
        found.add(ClusterStatus.silent(List.of(self)));
      }
      list.foundElsewhere(status::found);
      list.others("found", () -> found);
      list.own("own", () -> own.stream().filter(one -> isNew(one, self, found)).toList());
      List<Node> alive =
          snapshot.catalog().nodes().stream().filter(ClusterReport::isAlive).toList();
      return new ClusterReport(
          list.look(self),
          alive.size(),
          snapshot.catalog().products().stream()
              .mapToInt(product -> snapshot.catalog().services(product).size())
              .sum(),
          (int)
              alive.stream()
                  .map(Node::name)
                  .filter(name -> latest.hasHandler(name) || status.answers().containsKey(name))
                  .count(),
          status.rollouts(),
          uses);
    }
  }

  /**
   * Asks the nodes where serf-handler is known to run what they see of some services.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not answer
   */
  public static ConsumerReports uses(
      Settings settings, SerfClient client, Catalog members, Set<String> services) {
    KnownNodes known = knownNodes(settings);
    Set<String> nodes =
        members.nodes().stream()
            .filter(ClusterReport::isAlive)
            .map(Node::name)
            .filter(name -> known.hasHandler(name) || name.equals(known.self()))
            .collect(Collectors.toSet());
    // It is an addition to another answer, which must not wait long for a node that is silent.
    Duration timeout = Duration.ofSeconds(String.valueOf(nodes.size()).length());
    return ConsumerReports.ask(
        new ClusterQuery(client, nodes),
        nodes,
        Queries.DEPENDENCIES.request(DependencyQuery.about(services)).timeout(timeout));
  }

  /**
   * Asks nodes why services are out of service there. Somebody may have set the tag {@code down} on
   * a node that has only Serf.
   */
  public static DownReasons reasons(
      Settings settings, SerfClient client, Collection<String> nodes) {
    if (nodes.isEmpty()) {
      return DownReasons.NONE;
    }
    String self = client.stats().agentName();
    Catalog members = Catalog.of(client.members());
    return ReasonQueries.ask(
        client, nodes, SerfOnlyNodes.find(client, self, members, knownNodes(settings)));
  }

  /** Returns the nodes that the resident agent of this node knows; none if it has saved none. */
  public static KnownNodes knownNodes(Settings settings) {
    return new AgentClient(settings).saved(KnownNodes.FILE, KnownNodes.NONE, KnownNodes::parse);
  }

  /** Asks why instances are out of service, while the caller goes on. */
  private static CompletableFuture<DownReasons> reasons(
      SerfClient client, Snapshot snapshot, Set<String> serfOnly) {
    List<String> down =
        snapshot.catalog().nodes().stream()
            .filter(node -> isAlive(node) && !node.down().isEmpty())
            .map(Node::name)
            .toList();
    return down.isEmpty()
        ? completedFuture(DownReasons.NONE)
        : supplyAsync(() -> ReasonQueries.ask(client, down, serfOnly))
            .exceptionally(e -> DownReasons.NONE); // The other query says that Serf is away.
  }

  /** Returns the services that the resident agent of this node does not reach. */
  private static List<Problem> unreached(@Nullable NodeStatus answer, String self) {
    return (answer == null ? List.<Problem>of() : answer.problems())
        .stream()
            .filter(one -> one.kind() == Kind.REACH)
            .map(one -> one.on(List.of(self)))
            .toList();
  }

  private static boolean isAlive(Node node) {
    return node.status() == MemberStatus.ALIVE;
  }

  /**
   * Returns what the resident agent says of this node. Its status has the whole texts, but is old
   * if it comes from the file, and the disk is full.
   *
   * @param answer null if it has not answered
   */
  private static List<Problem> own(List<Problem> saved, @Nullable NodeStatus answer) {
    if (answer == null) {
      return saved;
    }
    Set<String> now = texts(answer.problems());
    Set<String> before = texts(saved);
    List<Problem> own = new ArrayList<>(answer.problems());
    own.removeIf(one -> before.contains(one.text()));
    for (Problem problem : saved) {
      // The answer may be cut, and leaves out what the agent knows from the members.
      if (now.contains(problem.text()) || answer.others() > 0 || problem.kind() == Kind.GUARD) {
        own.add(problem);
      }
    }
    return own;
  }

  private static Set<String> texts(List<Problem> problems) {
    return problems.stream().map(Problem::text).collect(Collectors.toSet());
  }

  /** Returns whether only the resident agent knows a problem of this node. */
  private static boolean isNew(Problem own, String self, List<Problem> found) {
    return (own.nodes().isEmpty() || own.nodes().contains(self))
        && found.stream()
            .noneMatch(one -> one.text().equals(own.text()) && one.nodes().contains(self));
  }
}
