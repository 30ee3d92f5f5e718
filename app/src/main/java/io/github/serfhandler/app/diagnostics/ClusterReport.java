package io.github.serfhandler.app.diagnostics;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.concurrent.CompletableFuture.supplyAsync;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.control.RelayClient;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.QueryEnd;
import io.github.serfhandler.cluster.ClusterQuery;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.cluster.SerfReader;
import io.github.serfhandler.cluster.reachability.ConsumerReports;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.status.ClusterStatus;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.cluster.status.ProblemAssembly;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.cluster.status.StatusQuery;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.discovery.GuardStateFile;
import io.github.serfhandler.discovery.ReassignedAddresses;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.service.DownReasons;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * All problems visible from this node: those that the local daemon knows, and those derived from
 * the responses of the Serf agent and the other nodes. Immutable.
 *
 * @param problems the problems, the most severe first
 * @param nodes the number of alive nodes
 * @param services the number of services in the cluster
 * @param handlers the number of nodes on which serf-handler responds or has recorded runs
 * @param rollouts the rolling updates in progress
 * @param uses the results of the consumers' reachability checks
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

  /** Returns a copy with different problems. */
  public ClusterReport with(List<Problem> others) {
    return new ClusterReport(others, nodes, services, handlers, rollouts, uses);
  }

  /** Returns whether no problem is more severe than a note. */
  public boolean isHealthy() {
    return problems.stream().allMatch(Problem::isNote);
  }

  /**
   * Builds a report by querying the daemon, the Serf agent and the other nodes, and requests
   * reachability checks from consumers.
   *
   * @param isDaemonRunning whether the local daemon is running
   * @param maxCheckAge the maximum age of the reachability checks; empty for any age
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static ClusterReport read(
      Settings settings,
      Supplier<LocalStore> configuration,
      AgentClient agent,
      boolean isDaemonRunning,
      Optional<Duration> maxCheckAge) {
    return read(
        settings, configuration, agent, isDaemonRunning, maxCheckAge, UnaryOperator.identity());
  }

  /** Builds a report, sending the queries through the reader that {@code pacing} returns. */
  public static ClusterReport read(
      Settings settings,
      Supplier<LocalStore> configuration,
      AgentClient agent,
      boolean isDaemonRunning,
      Optional<Duration> maxCheckAge,
      UnaryOperator<SerfReader> pacing) {
    Clock clock = Clock.systemUTC();
    List<Problem> saved = isDaemonRunning ? agent.problems() : List.of();
    KnownNodes before = new AgentClient(settings).knownNodes();
    try (SerfReader client = pacing.apply(RelayClient.reader(settings))) {
      String self = client.agentName();
      Catalog members = readMembers(settings, client, isDaemonRunning ? before : KnownNodes.NONE);
      Snapshot snapshot = new Snapshot(self, members, View.EMPTY, Map.of());
      boolean isAlone =
          members.nodes().stream().noneMatch(node -> isAlive(node) && !node.name().equals(self));
      List<Problem> exclusion = exclusion(saved, self, isAlone);
      if (!exclusion.isEmpty()) {
        return new ClusterReport(exclusion, 1, 0, 1, List.of(), ConsumerReports.NONE);
      }
      long now = clock.millis();
      KnownNodes known =
          isDaemonRunning
              ? before.next(self, snapshot.catalog(), isAlone && mayHaveRestarted(agent), now)
              : before.afterAbsence(self, snapshot.catalog(), now);
      Set<String> serfOnly = SerfOnlyNodes.find(client, self, members, before);
      CompletableFuture<DownReasons> reasons = reasons(client, snapshot, serfOnly);
      StatusQuery query = new StatusQuery(client, snapshot, known, serfOnly);
      boolean isDaemonless = DaemonlessNode.isRecognised(settings);
      if (isDaemonless) {
        query.expectEventAnywhere();
      }
      // On a node without the daemon, the lock belongs to render or watch, which do not respond.
      ClusterStatus status = query.ask(isDaemonRunning && !isDaemonless, now);
      List<Problem> ofEvent = query.eventProblems();
      Set<String> responding = new HashSet<>(query.eventNodes());
      responding.addAll(status.answers().keySet());
      ConsumerReports uses = query.consumerReports(QueryEnd.ANSWERS, maxCheckAge);
      KnownNodes latest = status.update(known);
      NodeStatus local = status.answers().get(self);
      // The daemon decides about traffic, and its settings may differ from this command's.
      boolean failsOpen =
          local == null ? settings.value(SettingsTable.FAIL_OPEN) : local.failsOpen();
      Snapshot routed = new Snapshot(self, members.withFailOpen(failsOpen), View.EMPTY, Map.of());
      List<Problem> own = own(saved, local, self);
      List<Problem> reach = own.stream().filter(one -> one.kind() == Kind.REACH).toList();
      ProblemAssembly assembly = new ProblemAssembly(Duration.ZERO, System::nanoTime);
      List<Problem> found =
          assembly.assemble(routed, latest, reasons.join(), status, uses, reach, now);
      List<Problem> derived = found.stream().filter(one -> one.nodes().contains(self)).toList();
      own.removeIf(one -> one.kind() == Kind.REACH || hasText(derived, one));
      if (!isDaemonRunning) {
        own.addAll(endedRetentions(settings, members));
      }
      if (isDaemonless && responding.add(self)) {
        own.addAll(new DaemonlessNode(settings, now).withoutResponse(configuration));
      }
      // Created after the queries, so that it does not take the problems for new ones.
      ProblemList list = new ProblemList(clock);
      list.restore(saved);
      if (!isDaemonRunning && before.self().equals(self)) {
        list.others("stopped", () -> List.of(ClusterStatus.silent(List.of(self))));
      }
      list.others("event", () -> ofEvent);
      list.foundElsewhere(status::found);
      list.others("found", () -> found);
      list.own("own", () -> own);
      List<Node> alive =
          snapshot.catalog().nodes().stream().filter(ClusterReport::isAlive).toList();
      return new ClusterReport(
          list.evaluate(self),
          alive.size(),
          snapshot.catalog().products().stream()
              .mapToInt(product -> snapshot.catalog().services(product).size())
              .sum(),
          (int)
              alive.stream()
                  .map(Node::name)
                  .filter(name -> latest.hasHandler(name) || responding.contains(name))
                  .count(),
          status.rollouts(),
          uses);
    }
  }

  /**
   * Waits briefly if a restart of a Serf agent may explain that a service has no healthy instance.
   * The daemons keep that agent's instances in rotation meanwhile.
   */
  private static Catalog readMembers(Settings settings, SerfReader client, KnownNodes known) {
    Poller poller = new Poller(Duration.ofSeconds(3), Duration.ofMillis(200));
    Catalog members = Factories.catalog(settings, client.members());
    try {
      while (known.suggestsRestart(members, System.currentTimeMillis())
          && hasOutage(members)
          && poller.awaitRetry()) {
        members = Factories.catalog(settings, client.members());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return members;
  }

  private static boolean hasOutage(Catalog members) {
    Catalog strict = members.withFailOpen(false);
    return strict.nodes().stream()
        .flatMap(node -> node.down().stream())
        .anyMatch(one -> strict.healthy(one.product(), one.service()).isEmpty());
  }

  /** Reads from the guard's state which of the failed nodes have lost their addresses. */
  private static List<Problem> endedRetentions(Settings settings, Catalog members) {
    if (members.failed() == 0) {
      return List.of();
    }
    GuardStateFile file = new GuardStateFile(Factories.store(notice -> {}), settings.confDir());
    List<Loss> losses = new ArrayList<>(file.read(warning -> {}).losses());
    losses.removeIf(
        one -> members.node(one.instance().node()).filter(ClusterReport::isAlive).isPresent());
    return ReassignedAddresses.problems(losses);
  }

  /**
   * Returns why this node is excluded from its cluster, followed by the problems of this machine;
   * empty if the daemon reports no such cause. The state of other nodes is omitted, because they
   * only seem to have failed.
   *
   * @param isAlone whether no other member is alive; otherwise, this node only observes a name
   *     conflict
   */
  static List<Problem> exclusion(List<Problem> saved, String self, boolean isAlone) {
    List<Problem> own = ofNode(saved, self);
    List<Problem> shown = new ArrayList<>(own);
    shown.removeIf(one ->
        one.code() != ProblemCode.NODE_ADDRESS_LOST
            && !(isAlone && one.code() == ProblemCode.NODE_NAME_CONFLICT));
    if (!shown.isEmpty()) {
      own.stream().filter(one -> one.kind() == Kind.MACHINE).forEach(shown::add);
    }
    return shown;
  }

  /**
   * Returns whether the saved nodes may predate the start of the Serf agent. If so, a failed node
   * that the agent does not list has been forgotten rather than removed.
   */
  private static boolean mayHaveRestarted(AgentClient agent) {
    long savedAt = agent.file(KnownNodes.FILE).toFile().lastModified();
    return agent.status(
        ChangeLogger.STATUS_FILE,
        true,
        status ->
            !status.required("state").asText().equals("following")
                || Instant.parse(status.required("since").asText()).toEpochMilli() > savedAt);
  }

  /**
   * Queries the nodes known to run serf-handler for their reachability results for some services.
   *
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  public static ConsumerReports uses(
      Settings settings, SerfReader client, Catalog members, Set<String> services) {
    KnownNodes known = new AgentClient(settings).knownNodes();
    Set<String> nodes =
        members.nodes().stream()
            .filter(ClusterReport::isAlive)
            .map(Node::name)
            .filter(name -> known.hasHandler(name) || name.equals(known.self()))
            .collect(Collectors.toSet());
    // The result only supplements other output, so do not wait long for a silent node.
    Duration timeout = Duration.ofSeconds(String.valueOf(nodes.size()).length());
    return ConsumerReports.ask(
        new ClusterQuery(client, nodes),
        nodes,
        Queries.DEPENDENCIES.request(DependencyQuery.about(services)).timeout(timeout));
  }

  /**
   * Queries nodes for the reasons why their services are down. A node that runs only the Serf agent
   * may have had its {@code down} tag set manually.
   */
  public static DownReasons reasons(
      Settings settings, SerfReader client, Collection<String> nodes) {
    if (nodes.isEmpty()) {
      return DownReasons.NONE;
    }
    String self = client.agentName();
    Catalog members = Catalog.of(client.members());
    return ReasonQueries.ask(
        client,
        nodes,
        SerfOnlyNodes.find(client, self, members, new AgentClient(settings).knownNodes()));
  }

  /** Asynchronously queries the nodes for the reasons why instances are down. */
  private static CompletableFuture<DownReasons> reasons(
      SerfReader client, Snapshot snapshot, Set<String> serfOnly) {
    List<String> down =
        snapshot.catalog().nodes().stream()
            .filter(node -> isAlive(node) && !node.down().isEmpty())
            .map(Node::name)
            .toList();
    return down.isEmpty()
        ? completedFuture(DownReasons.NONE)
        : supplyAsync(() -> ReasonQueries.ask(client, down, serfOnly))
            // The status query reports it if the Serf agent is unavailable.
            .exceptionally(e -> DownReasons.NONE);
  }

  private static boolean isAlive(Node node) {
    return node.status() == MemberStatus.ALIVE;
  }

  /**
   * Merges the local daemon's query response with its saved status. The saved status has the full
   * texts, but may be stale if it comes from the file and the disk is full.
   *
   * @param answer null if the daemon did not respond
   */
  private static List<Problem> own(List<Problem> saved, @Nullable NodeStatus answer, String self) {
    List<Problem> own = new ArrayList<>(ofNode(saved, self));
    // The saved status has merged these problems with those of other nodes.
    own.removeIf(one -> one.kind() == Kind.REACH || one.code() == ProblemCode.GOSSIP_OVERLOADED);
    if (answer != null) {
      if (answer.omittedProblems() == 0) {
        // Even a complete response omits the problems of the guard.
        own.removeIf(one -> one.kind() != Kind.GUARD && !hasText(answer.problems(), one));
      }
      own.addAll(answer.problems().stream().filter(one -> !hasText(own, one)).toList());
    }
    return own;
  }

  private static List<Problem> ofNode(List<Problem> all, String node) {
    return all.stream().filter(one -> one.nodes().isEmpty() || one.nodes().contains(node)).toList();
  }

  private static boolean hasText(List<Problem> problems, Problem wanted) {
    return problems.stream().anyMatch(one -> one.text().equals(wanted.text()));
  }
}
