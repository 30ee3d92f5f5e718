package io.github.serfhandler.cluster.status;

import static java.util.Objects.requireNonNull;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * The responses of all nodes to one status query. Immutable.
 *
 * @param answers the responses by node name
 * @param asked the nodes that were expected to respond; includes the local node only if a command
 *     sent the query
 * @param failed the members that the local node saw as failed at that time
 * @param ports the result of probing the Serf port of nodes that the local node cannot see, by node
 *     name
 * @param additional the responses to the {@link #suspectQueries}, and the problems of nodes that
 *     run {@code event}
 */
public record ClusterStatus(
    Map<String, NodeStatus> answers,
    Set<String> asked,
    Set<String> failed,
    Map<String, Port> ports,
    List<Problem> additional) {
  /**
   * The number of nodes that a {@link SuspectQuery} asks. Their names always fit into its filter.
   */
  private static final int MAX_WITNESSES = 5;

  /** The empty status, used before the first query. */
  public static final ClusterStatus NONE =
      new ClusterStatus(Map.of(), Set.of(), Set.of(), Map.of(), List.of());

  public ClusterStatus {
    answers = Map.copyOf(answers);
    asked = Set.copyOf(asked);
    failed = Set.copyOf(failed);
    ports = Map.copyOf(ports);
    additional = List.copyOf(additional);
  }

  /**
   * Returns a query, with the nodes to ask, for each service whose requests fail and whose nodes
   * have recent changes. It has the earliest time that a load balancer reports.
   */
  Map<SuspectQuery, List<String>> suspectQueries(Catalog catalog) {
    Map<String, Long> failing = new TreeMap<>();
    answers.values().stream()
        .flatMap(status -> status.problems().stream())
        .filter(one -> one.code().isOfRequests() && one.since() > 0)
        // This warning can begin with a repair, which must not become a suspect.
        .filter(one -> one.code() != ProblemCode.ERROR_RATE_HIGH)
        .forEach(one -> failing.merge(one.about(), one.since(), Math::min));
    Map<SuspectQuery, List<String>> queries = new LinkedHashMap<>();
    failing.forEach((service, since) -> {
      SuspectQuery query = new SuspectQuery(service, since);
      queries.put(
          query,
          nodes(status -> status.flags().contains(NodeStatus.Flag.HAS_CHANGES)).stream()
              .filter(name -> catalog.node(name).filter(query::concerns).isPresent())
              .limit(MAX_WITNESSES)
              .toList());
    });
    queries.values().removeIf(List::isEmpty);
    return queries;
  }

  /** Returns the load balancers that report failing requests to a service. */
  Set<String> balancers(String service) {
    return nodes(status ->
        status.problems().stream()
            .anyMatch(one -> one.code().isOfRequests() && one.about().equals(service)));
  }

  /** Groups the nodes by the names in their responses. */
  private Map<String, Set<String>> nodesBy(Function<NodeStatus, Collection<String>> names) {
    Map<String, Set<String>> nodes = new TreeMap<>();
    for (var answer : answers.entrySet()) {
      for (String name : names.apply(answer.getValue())) {
        nodes.computeIfAbsent(name, first -> new TreeSet<>()).add(answer.getKey());
      }
    }
    return nodes;
  }

  private Set<String> nodes(Predicate<NodeStatus> filter) {
    Set<String> nodes = new TreeSet<>(answers.keySet());
    nodes.removeIf(node -> !filter.test(requireNonNull(answers.get(node))));
    return nodes;
  }

  /**
   * Returns a copy in which a node does not count as silent, for use when its silence is outdated.
   */
  ClusterStatus withoutSilenceOf(String node) {
    if (!asked.contains(node) || answers.containsKey(node)) {
      return this;
    }
    Set<String> others = new TreeSet<>(asked);
    others.remove(node);
    return new ClusterStatus(answers, others, failed, ports, additional);
  }

  /** Returns a copy with more problems. */
  ClusterStatus with(List<Problem> problems) {
    List<Problem> all = new ArrayList<>(additional);
    all.addAll(problems);
    return new ClusterStatus(answers, asked, failed, ports, all);
  }

  /**
   * Returns the nodes that did not respond or that disagree with the others. Either may be
   * transient.
   */
  Set<String> incomplete() {
    Set<String> nodes = silent();
    different().values().forEach(nodes::addAll);
    nodes.addAll(losses().keySet());
    return nodes;
  }

  /** Returns the members that only one node sees as failed, grouped by that node. */
  private Map<String, Set<String>> losses() {
    Map<String, Set<String>> found = nodesBy(status -> status.failed().names());
    Map<String, Set<String>> losses = new TreeMap<>();
    found.forEach((name, nodes) -> {
      if (nodes.size() == 1 && answers.size() > 2 && !failed.contains(name)) {
        losses.computeIfAbsent(nodes.iterator().next(), of -> new TreeSet<>()).add(name);
      }
    });
    return losses;
  }

  /**
   * Returns the nodes whose {@code config.fleet} differs from that of the majority, so that they
   * accept different signed configuration.
   */
  private Set<String> nodesOfOtherCluster() {
    Map<String, Set<String>> clusters = nodesBy(status -> List.of(status.cluster()));
    clusters.remove("");
    Set<String> most =
        clusters.values().stream().max(Comparator.comparingInt(Set::size)).orElse(Set.of());
    Set<String> others = new TreeSet<>();
    clusters.values().stream().filter(nodes -> !nodes.equals(most)).forEach(others::addAll);
    return others;
  }

  /** Returns the nodes whose configuration differs from that of the others, by product. */
  private Map<String, Set<String>> different() {
    Map<String, Set<String>> products = nodesBy(status -> status.keys().keySet());
    products.replaceAll((product, nodes) -> different(product));
    products.values().removeIf(Set::isEmpty);
    return products;
  }

  /**
   * Returns the nodes that lack versions which other nodes have had for several seconds. If no node
   * has recent changes, the digests must match too, and the nodes in the minority are returned.
   */
  private Set<String> different(String product) {
    Map<String, Keys> nodes = new TreeMap<>();
    answers.forEach((node, status) ->
        Optional.ofNullable(status.keys().get(product)).ifPresent(it -> nodes.put(node, it)));
    long settled = 0;
    long newest = 0;
    boolean isQuiet = true;
    for (Keys keys : nodes.values()) {
      settled = Math.max(settled, keys.versions() - keys.recent());
      newest = Math.max(newest, keys.versions());
      isQuiet &= keys.recent() == 0;
    }
    Map<String, Integer> digests = new TreeMap<>();
    for (Keys keys : nodes.values()) {
      if (keys.versions() == newest) {
        digests.merge(keys.digest(), 1, Integer::sum);
      }
    }
    String common =
        digests.entrySet().stream().max(Map.Entry.comparingByValue()).orElseThrow().getKey();
    Set<String> different = new TreeSet<>();
    for (Map.Entry<String, Keys> node : nodes.entrySet()) {
      Keys keys = node.getValue();
      if (keys.versions() < settled || (isQuiet && !keys.digest().equals(common))) {
        different.add(node.getKey());
      }
    }
    return different;
  }

  /** Returns the rolling updates in progress. */
  public List<RolloutProgress> rollouts() {
    return RolloutProgress.latest(
        answers.values().stream().flatMap(status -> status.rollouts().stream()).toList());
  }

  /** Returns when the first node found each problem, for {@link ProblemList#foundElsewhere}. */
  public Map<String, Long> found() {
    Map<String, Long> first = new HashMap<>();
    for (NodeStatus status : answers.values()) {
      status.found().forEach((problem, time) -> first.merge(problem, time, Math::min));
    }
    return first;
  }

  /** Returns the nodes that consume services. */
  Set<String> consumers() {
    return nodes(NodeStatus::isConsumer);
  }

  /** Returns the known nodes updated with the results of this query. */
  public KnownNodes update(KnownNodes known) {
    return known.withHandler(answers.keySet()).with(ports);
  }

  /**
   * Returns, for each member that this node saw as failed, whether all other nodes agreed.
   *
   * @param self the name of this node
   */
  public Map<String, Boolean> isFailedForOthers(String self) {
    Map<String, Boolean> result = new HashMap<>();
    answers.forEach((node, status) -> {
      for (String name : node.equals(self) ? Set.<String>of() : failed) {
        boolean isFailed = status.failed().names().contains(name);
        if (isFailed || !status.failed().more()) {
          result.merge(name, isFailed, Boolean::logicalAnd);
        }
      }
    });
    return result;
  }

  /**
   * Returns the problems on other nodes and between nodes.
   *
   * @param snapshot this node's current snapshot; nodes that have failed since the query are
   *     ignored
   */
  public List<Problem> problems(Snapshot snapshot) {
    return problems(snapshot, name -> false);
  }

  /** Like {@link #problems(Snapshot)}, but the absence of a rebooting node is only a note. */
  List<Problem> problems(Snapshot snapshot, Predicate<String> isRebooting) {
    List<Problem> problems = new ArrayList<>(additional);
    addSilent(snapshot, isRebooting, problems);
    different()
        .forEach((product, nodes) -> {
          nodes.removeIf(node -> reportsConfigProblem(node, product) || !isAlive(node, snapshot));
          if (!nodes.isEmpty()) {
            problems.add(
                Problem.warning(
                        ProblemCode.CONFIG_DIVERGED,
                        "configuration of " + product + " is not in sync")
                    .because("its keys or versions differ from those on the other nodes")
                    .fix("to compare the nodes, run: serf-handler config status " + product)
                    .naming(product)
                    .on(nodes));
          }
        });
    losses()
        .forEach((node, names) -> {
          names.removeIf(name -> !isAlive(name, snapshot) || isRebooting.test(name));
          if (!names.isEmpty()) {
            problems.add(
                Problem.warning(
                        ProblemCode.NODE_LOST_MEMBERS,
                        "the node cannot reach members that other nodes can reach")
                    .because(
                        answers.values().stream().anyMatch(one -> one.failed().more())
                            ? "this node reports as failed: "
                                + Names.of(names)
                                + "; the lists of failed nodes are truncated, so there may be others"
                            : "only this node reports as failed: " + Names.of(names))
                    .fix("check the network and the CPU load of that node")
                    .naming(node)
                    .on(List.of(node)));
          }
        });
    problems.addAll(EphemeralCopies.problems(this, snapshot.catalog()));
    addForgotten(snapshot, isRebooting, problems);
    addFailOpenMismatch(snapshot, problems);
    addOmitted(
        NodeStatus.Flag.KEYS_OMITTED,
        "status does not compare the configuration of all products",
        problems);
    addOmitted(
        NodeStatus.Flag.ROLLOUTS_OMITTED, "status may not list all rolling updates", problems);
    Set<String> nodesOfOtherCluster = nodesOfOtherCluster();
    if (!nodesOfOtherCluster.isEmpty()) {
      problems.add(
          Problem.critical(
                  ProblemCode.FLEET_MISMATCH,
                  "the cluster name (config.fleet) differs from that of the other nodes")
              .because("nodes reject configuration that was signed for another cluster name")
              .fix(
                  "set the same name on all nodes; if two clusters have joined by mistake, give each"
                      + " its own encrypt_key")
              .on(nodesOfOtherCluster));
    }
    answers.forEach((node, status) -> {
      if (!node.equals(snapshot.self()) && isAlive(node, snapshot)) {
        problems.addAll(status.problemsOn(node));
      }
    });
    return problems;
  }

  /** Adds the nodes whose setting {@code fail_open} differs from that of the majority. */
  private void addFailOpenMismatch(Snapshot snapshot, List<Problem> problems) {
    Set<String> on = nodes(NodeStatus::failsOpen);
    Set<String> off = nodes(status -> !status.failsOpen());
    on.removeIf(node -> !isAlive(node, snapshot));
    off.removeIf(node -> !isAlive(node, snapshot));
    if (!on.isEmpty() && !off.isEmpty()) {
      problems.add(
          Problem.warning(ProblemCode.FAIL_OPEN_MISMATCH, "fail_open differs between nodes")
              .because(
                  "a service whose instances all fail stays in rotation on %s, but not on %s"
                      .formatted(Names.of(on), Names.of(off)))
              .fix(
                  "set the same value on all nodes and reload them; upgrade nodes whose release lacks the setting")
              .on(off.size() < on.size() ? off : on));
    }
  }

  /** Returns a note about something that the status does not cover. */
  static Problem incompleteNote(String text) {
    return Problem.note(ProblemCode.STATUS_INCOMPLETE, text);
  }

  private void addOmitted(NodeStatus.Flag flag, String text, List<Problem> problems) {
    Set<String> nodes = nodes(status -> status.flags().contains(flag));
    if (!nodes.isEmpty()) {
      problems.add(
          incompleteNote(text)
              .because("they do not all fit in the node's response")
              .fix("for all products, run: serf-handler config status")
              .on(nodes));
    }
  }

  /** Returns whether a node itself reports a problem with its configuration of a product. */
  private boolean reportsConfigProblem(String node, String product) {
    NodeStatus status = answers.get(node);
    return status != null
        && status.problems().stream()
            .filter(problem -> problem.kind() == Kind.CONFIG)
            .anyMatch(one -> one.about().equals(product) || one.about().startsWith(product + "/"));
  }

  /**
   * Adds the failed nodes that only other nodes list. A restarted Serf agent does not learn about
   * them.
   */
  private void addForgotten(
      Snapshot snapshot, Predicate<String> isRebooting, List<Problem> problems) {
    Map<String, Set<String>> forgotten = new TreeMap<>(); // Grouped by the node that lists them.
    nodesBy(status -> status.failed().names())
        .forEach((name, nodes) -> {
          if (snapshot.catalog().node(name).isEmpty() && !isRebooting.test(name)) {
            forgotten.computeIfAbsent(Collections.min(nodes), of -> new TreeSet<>()).add(name);
          }
        });
    forgotten.forEach((node, names) ->
        problems.add(
            Problem.warning(ProblemCode.NODE_FAILED, ClusterProblems.FAILED)
                .because(
                    "%s reports it as failed; the local Serf agent has restarted and no longer lists it"
                            .formatted(node)
                        + (requireNonNull(answers.get(node)).failed().more()
                            ? "; " + node + " knows further failed nodes"
                            : ""))
                .fix(
                    names.stream().allMatch(name -> ports.get(name) == Port.OTHER_KEY)
                        ? ClusterProblems.KEY_REMEDY
                        : "start the Serf agent on the failed node; if it was removed permanently, run: serf-handler remove "
                            + name(names))
                .on(names)));
  }

  /**
   * Returns the argument for a suggested {@code remove}. It is the placeholder {@code NAME} if the
   * name has unsafe characters.
   */
  static String name(Set<String> names) {
    String first = names.iterator().next();
    return names.size() > 1 ? "--failed" : NameRules.isLegal(first) ? first : "NAME";
  }

  /**
   * Adds the nodes that do not respond, because serf-handler has stopped there or the network is
   * partitioned.
   */
  private void addSilent(Snapshot snapshot, Predicate<String> isRebooting, List<Problem> problems) {
    Set<String> silent = silent();
    silent.removeIf(name -> !isAlive(name, snapshot));
    if (silent.isEmpty()) {
      return;
    }
    silent.removeAll(AbsentNodes.justRenamed(snapshot.catalog(), silent));
    // During a reboot, serf-handler stops before Serf and starts after it.
    Set<String> rebooting = AbsentNodes.drained(snapshot.catalog(), silent);
    silent.stream().filter(isRebooting).forEach(rebooting::add);
    rebooting.remove(snapshot.self());
    silent.removeAll(rebooting);
    problems.addAll(AbsentNodes.notes(rebooting, isRebooting));
    Set<String> unreachable = new TreeSet<>(silent);
    unreachable.removeIf(name -> ports.get(name) != Port.CLOSED);
    silent.removeAll(unreachable);
    Set<String> others = new TreeSet<>(asked);
    others.remove(snapshot.self());
    if (!unreachable.isEmpty() && unreachable.size() == others.size()) {
      // Serf does not notice when its own interface is down, because its pings are not even sent.
      problems.add(
          Problem.critical(ProblemCode.NODE_ISOLATED, ClusterProblems.ALONE)
              .because(
                  "Serf reports the other nodes as alive, but this node cannot connect to "
                      + Names.of(unreachable))
              .fix("check the network of this node")
              .on(List.of(snapshot.self())));
    } else if (!unreachable.isEmpty()) {
      problems.add(
          Problem.critical(
                  ProblemCode.NODE_UNREACHABLE, "cannot be reached from " + snapshot.self())
              .because(
                  "neither serf-handler nor the Serf agent responds, although Serf reports the"
                      + " node as alive")
              .fix("check the network between the two nodes")
              .on(unreachable));
    }
    if (!silent.isEmpty()) {
      problems.add(silent(silent));
    }
  }

  /** Returns the nodes that were expected to respond but did not. */
  Set<String> silent() {
    Set<String> silent = new TreeSet<>(asked);
    silent.removeAll(answers.keySet());
    return silent;
  }

  /**
   * Returns the problem for nodes on which serf-handler used to run but does not respond. The
   * remedy covers several causes, because only those nodes know which applies, and a restart does
   * not fix a wrong RPC key.
   */
  public static Problem silent(Collection<String> nodes) {
    return Problem.critical(ProblemCode.DAEMON_UNAVAILABLE, "serf-handler does not respond")
        .because(
            "it has exited, it hangs, or Serf rejects its key (rpc.auth); health checks,"
                + " file updates and configuration changes have stopped on that node")
        .fix(
            "start it if it was stopped, or give it the rpc_auth of its Serf agent; to"
                + " find the cause, run on that node: systemctl status serf-handler")
        .on(nodes);
  }

  private static boolean isAlive(String name, Snapshot snapshot) {
    return KnownNodes.isAlive(snapshot.catalog(), name);
  }
}
