package io.github.serfhandler.cluster.status;

import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TagProblem;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.Absences;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.Names;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Computes the cluster's problems from one node's point of view: nodes that have failed or split
 * off, services with no instance in rotation, invalid tags, and instances that only the mass-loss
 * guard retains. Confined to one call of {@link #of}.
 *
 * <p>A node that sees no other node reports only that, because its other observations follow from
 * it. A drained or standby instance is not a problem while other instances are in rotation. The
 * same applies to a new instance for two minutes. A node that has announced its shutdown, or was
 * drained, is only a note for the first 15 minutes, and the failure of an ephemeral node always is.
 */
public final class ClusterProblems {
  /** The problem text for a node that sees no other node although it has seen others before. */
  public static final String ALONE = "this node cannot reach any other node";

  /** The remedy for different gossip encryption keys. Only the operator knows which is right. */
  public static final String KEY_REMEDY =
      "run serf-handler invite in the cluster, and the command that it prints on the excluded node (after serf-handler leave --yes, if init was run there by mistake); if you configure Serf yourself, copy the cluster's key to that node and restart Serf";

  /** The problem text for failed nodes. */
  static final String FAILED = "node failed";

  private static final int MAX_NAMES = 3;
  private static final String UNHEALTHY = InstanceState.UNHEALTHY.word();
  private static final String UNDRAIN =
      "to end the drain, run on each drained node: serf-handler undrain";

  /**
   * The information that is available in addition to the member list. Immutable.
   *
   * @param reasons why instances are down
   * @param known the nodes that were seen earlier
   * @param isFailedForOthers for each node that this node sees as failed, whether all other queried
   *     nodes agree; has no entry if no other node was asked
   */
  public record Evidence(
      DownReasons reasons, KnownNodes known, Map<String, Boolean> isFailedForOthers) {
    public Evidence {
      isFailedForOthers = Map.copyOf(isFailedForOthers);
    }
  }

  /** The instances of a service. */
  private static final class Service {
    int inService;

    /** The node of each healthy instance that is marked as active/standby. */
    final List<String> active = new ArrayList<>();

    /** The failed nodes that run the service. */
    final Set<String> failed = new TreeSet<>();

    /**
     * The alive nodes on which the service is down, with the reason; the reason is empty if
     * unknown.
     */
    final Map<String, Reason> reasons = new TreeMap<>();

    /** The alive nodes on which the service is down unexpectedly. */
    final Set<String> broken = new TreeSet<>();

    /** The alive nodes on which the port of the service has only just closed. */
    final Set<String> restarting = new TreeSet<>();

    /**
     * The alive nodes on which the service is new or undrained, and has not passed its checks yet.
     */
    final Set<String> starting = new TreeSet<>();

    /** The container or ID to which the reason of a node applies; may be empty. */
    final Map<String, String> names = new TreeMap<>();

    /** Returns whether closed ports are the only unplanned reason for instances being down. */
    boolean mayBeRestarting() {
      return !restarting.isEmpty() && broken.isEmpty();
    }

    /** Whether all instances are down, so that the service fails open. */
    boolean failsOpen;

    /** Returns whether all instances that are down on alive nodes were drained. */
    boolean isDrained() {
      return reasons.values().stream().allMatch(Reason::isDrain);
    }

    /**
     * Returns whether all instances are drained and therefore stay in rotation through fail-open.
     */
    boolean isInUse() {
      return failsOpen && isDrained();
    }

    void add(ServiceRegistration service, Node node, DownReasons all) {
      Reason reason =
          all.of(service.product(), service.service(), node.instance(service)).orElse(Reason.NONE);
      reasons.merge(node.name(), reason, (first, next) -> next.isPlanned() ? first : next);
      // Without a reason, no health check is involved: the tag was set manually.
      boolean isAwaited = reason.code() == Reason.Code.AWAITING_CHECK;
      if (!reason.equals(Reason.NONE)
          && (isAwaited || !reason.isPlanned())
          && !service.isStandby()) {
        nodesWith(reason).add(node.name());
        List<NamedInstance> ids = NamedInstance.of(node.name(), service);
        names.put(node.name(), ids.size() == 1 ? ids.get(0).name() : "");
        addFailingIds(service, node);
      }
    }

    private Set<String> nodesWith(Reason reason) {
      return switch (reason.code()) {
        case PORT_CLOSED -> restarting;
        case STARTING, AWAITING_CHECK -> starting;
        default -> broken;
      };
    }

    void addFailingIds(ServiceRegistration service, Node node) {
      for (NamedInstance one : NamedInstance.of(node.name(), service)) {
        if (one.isDown() && !one.reason().isPlanned()) {
          reasons.put(node.name(), one.reason());
          (restarting.contains(node.name()) ? restarting : nodesWith(one.reason()))
              .add(node.name());
          names.put(node.name(), one.name());
        }
      }
    }

    /** Returns the reasons of the nodes. Those that differ only in their times are given once. */
    String reason(Collection<String> nodes) {
      Map<List<Object>, List<String>> alike = new LinkedHashMap<>();
      for (String node : nodes) {
        Reason one = reasonOf(node);
        if (!one.isEmpty()) {
          alike
              .computeIfAbsent(
                  List.of(one.code(), one.detail(), one.verbatim()), key -> new ArrayList<>())
              .add(node);
        }
      }
      String known =
          alike.values().stream()
              .limit(MAX_NAMES)
              .map(same -> prefix(same, nodes.size()) + earliest(same).text())
              .collect(Collectors.joining("; "));
      return known.isEmpty() ? "a check fails or the instance is drained" : known;
    }

    private Reason reasonOf(String node) {
      return reasons.getOrDefault(node, Reason.NONE);
    }

    private Reason earliest(List<String> nodes) {
      return nodes.stream()
          .map(this::reasonOf)
          .min(Comparator.comparing(one -> Objects.requireNonNullElse(one.since(), Instant.MAX)))
          .orElseThrow();
    }

    private String prefix(List<String> nodes, int total) {
      List<String> ids =
          nodes.stream()
              .map(node -> names.getOrDefault(node, ""))
              .filter(id -> !id.isEmpty())
              .distinct()
              .toList();
      return (total == 1 ? "" : Names.of(nodes) + ": ")
          + (ids.isEmpty() ? "" : Names.of(ids) + ": ");
    }
  }

  private final Snapshot snapshot;
  private final Evidence evidence;
  private final long now;
  private final List<Problem> problems = new ArrayList<>();
  private final Set<String> failed = new TreeSet<>();

  /** The services whose problem is solved by ending a drain. */
  private final Set<String> undrainable = new HashSet<>();

  /** The number of other alive nodes. */
  private int alive;

  /** The results of {@link #mayBeNodeDrain}, which examines all services of a node. */
  private final Map<String, Boolean> nodeDrains = new HashMap<>();

  private ClusterProblems(Snapshot snapshot, Evidence evidence, long now) {
    this.snapshot = snapshot;
    this.evidence = evidence;
    this.now = now;
  }

  /**
   * Returns the cluster problems that a node sees.
   *
   * @param now the current time in epoch milliseconds
   */
  public static List<Problem> of(Snapshot snapshot, Evidence evidence, long now) {
    ClusterProblems found = new ClusterProblems(snapshot, evidence, now);
    found.addAll();
    return List.copyOf(found.problems);
  }

  private void addAll() {
    Set<String> renamed = AbsentNodes.renamed(snapshot.catalog());
    for (Node node : snapshot.catalog().nodes()) {
      // Serf may list the local node itself as leaving.
      boolean isSelf = node.name().equals(snapshot.self());
      alive += node.status() == MemberStatus.ALIVE && !isSelf ? 1 : 0;
      if (node.status() == MemberStatus.FAILED && !renamed.contains(node.name())) {
        failed.add(node.name());
      }
    }
    if (!addAlone()) {
      addSplitOff();
      addServices();
      addGuard();
      problems.addAll(ForgottenDrains.of(snapshot.catalog(), evidence.reasons, undrainable, now));
    }
    addTags();
    if (alive > KnownNodes.MAX_NODES) {
      problems.add(
          ClusterStatus.incompleteNote("status does not cover all nodes")
              .because(
                  "it queries at most %d of the %d other nodes"
                      .formatted(KnownNodes.MAX_NODES, alive))
              .fix("monitor the metrics of each node"));
    }
  }

  private boolean addAlone() {
    Map<String, String> lost = evidence.known.lost();
    boolean isExpected =
        lost.isEmpty()
            && failed.stream().allMatch(name -> AbsentNodes.hasShutDown(snapshot.catalog(), name));
    if (alive > 0 || isExpected) {
      return false;
    }
    Problem alone = Problem.critical(ProblemCode.NODE_ISOLATED, ALONE).on(List.of(snapshot.self()));
    List<String> otherKey = withOtherKey(evidence.known.nodes().keySet());
    if (!otherKey.isEmpty()) {
      problems.add(alone.because(keysDiffer(otherKey)).fix(KEY_REMEDY));
      return true;
    }
    if (lost.isEmpty()) {
      problems.add(alone.because(Names.of(failed) + " failed").fix(PassResult.CUT_OFF_REMEDY));
      return true;
    }
    long since = evidence.known.since(lost.keySet());
    if (!Reactions.isDue(TimeUnit.MILLISECONDS.toNanos(since + KnownNodes.JOIN_MILLIS - now))) {
      problems.add(
          Problem.warning(ProblemCode.NODE_ISOLATED, ALONE)
              .because(
                  "its Serf agent has restarted and has not yet rejoined "
                      + Names.of(lost.keySet()))
              .fix("wait a few seconds")
              .on(List.of(snapshot.self())));
      return true;
    }
    Map<String, String> apart = evidence.known.splitOff(now);
    problems.add(
        alone
            .because(
                "it was connected to "
                    + Names.of(lost.keySet())
                    + " until "
                    + Instant.ofEpochMilli(since))
            .fix(
                PassResult.CUT_OFF_REMEDY
                    + (apart.isEmpty()
                        ? "; then run, with the member's new address if it has one: " + join(lost)
                        : "; then run: " + join(apart)))
            .found(since));
    return true;
  }

  private List<String> withOtherKey(Set<String> nodes) {
    return nodes.stream().filter(evidence.known::hasOtherKey).toList();
  }

  private String keysDiffer(List<String> nodes) {
    return "the gossip encryption keys differ: %s cannot decrypt messages from %s"
        .formatted(Names.of(nodes), snapshot.self());
  }

  private static String join(Map<String, String> nodes) {
    return "serf-handler join " + nodes.values().iterator().next();
  }

  private void addSplitOff() {
    Map<String, String> apart = new LinkedHashMap<>(evidence.known.splitOff(now));
    // The address of an ephemeral node soon belongs to another machine.
    apart.keySet().removeIf(evidence.known::isEphemeral);
    Problem notJoined =
        Problem.critical(
            ProblemCode.NODE_NOT_JOINED,
            "the Serf agent is running but has not joined this cluster");
    List<String> otherKey = withOtherKey(apart.keySet());
    otherKey.forEach(apart::remove);
    if (!otherKey.isEmpty()) {
      problems.add(
          notJoined
              .because(keysDiffer(otherKey))
              .fix(KEY_REMEDY)
              .on(otherKey)
              .found(evidence.known.since(otherKey)));
    }
    if (!apart.isEmpty()) {
      problems.add(
          notJoined
              .because("the node was a member before, and did not rejoin after a restart")
              .fix("unless the node now belongs to another cluster, run: " + join(apart))
              .on(apart.keySet())
              .found(evidence.known.since(apart.keySet())));
    }
  }

  /** Adds the problems of services and of failed nodes. */
  private void addServices() {
    // Services without any instance, grouped by the failed nodes that ran them.
    Map<Set<String>, List<String>> lost = new LinkedHashMap<>();
    List<String> reduced = new ArrayList<>();
    Map<String, RotationCount> inUse = RotationCount.of(snapshot);
    List<Problem> drained = new ArrayList<>();
    List<Problem> out = new ArrayList<>();
    List<Problem> broken = new ArrayList<>();
    List<Problem> starting = new ArrayList<>();
    List<String> restarting = new ArrayList<>();
    Set<String> restartingNodes = new TreeSet<>();
    services()
        .forEach((name, service) -> {
          RotationCount count = inUse.getOrDefault(name, new RotationCount(0, 0));
          if (service.mayBeRestarting()) {
            restarting.add(name);
            restartingNodes.addAll(service.restarting);
          } else if (service.inService == 0 && service.reasons.isEmpty()) {
            lost.computeIfAbsent(service.failed, nodes -> new ArrayList<>()).add(name);
          } else if (service.inService == 0) {
            (service.isInUse() ? drained : out).add(out(name, service, count));
            if (service.isDrained()) {
              undrainable.add(name);
            }
          } else if (!service.broken.isEmpty()) {
            String suffix = count.used() < count.all() ? "; " + count : "";
            broken.add(
                Problem.warning(ProblemCode.INSTANCE_UNHEALTHY, name + " is " + UNHEALTHY)
                    .because(service.reason(service.broken) + suffix)
                    .fix("for details, run: serf-handler why " + name)
                    .naming(name)
                    .on(service.broken));
          }
          if (service.inService > 0 && !service.starting.isEmpty()) {
            starting.add(
                Problem.note(ProblemCode.INSTANCE_RESTARTING, name + " is starting")
                    .because(service.reason(service.starting))
                    .fix(
                        "wait; it is reported as unhealthy unless its checks pass within 2 minutes")
                    .naming(name)
                    .on(service.starting));
          }
          if (service.active.size() > 1) {
            problems.add(multipleActive(name, service.active));
          }
          if (service.inService > 0 && !service.failed.isEmpty()) {
            reduced.add(name + " has " + count);
          }
        });
    if (!restarting.isEmpty()) {
      problems.add(
          Problem.note(
                  ProblemCode.INSTANCE_RESTARTING, "an instance is restarting or has just crashed")
              .because("its port is closed: " + Names.of(restarting))
              .fix("wait; it is reported as unhealthy unless it returns within 30 s")
              .on(restartingNodes));
    }
    addMerged(out, names -> Problem.critical(ProblemCode.SERVICE_DOWN, outText(names)));
    addMerged(drained, names -> Problem.warning(ProblemCode.SERVICE_DRAINED, drainedText(names)));
    addMerged(
        broken,
        names ->
            Problem.warning(ProblemCode.INSTANCE_UNHEALTHY, Names.of(names) + " are " + UNHEALTHY));
    addMerged(
        starting,
        names -> Problem.note(ProblemCode.INSTANCE_RESTARTING, Names.of(names) + " are starting"));
    Set<String> others = new TreeSet<>(failed);
    lost.forEach((nodes, names) -> {
      others.removeAll(nodes);
      problems.add(
          withoutNodes(names, nodes).naming(names.size() == 1 ? names.get(0) : "").on(nodes));
    });
    Set<String> ephemeral = new TreeSet<>(others);
    ephemeral.removeIf(name -> snapshot.node(name).filter(Node::isEphemeral).isEmpty());
    if (isMajority(ephemeral)) {
      ephemeral.removeIf(evidence.known::hasOtherKey); // This side may have missed a rotation.
    }
    others.removeAll(ephemeral);
    problems.addAll(AbsentNodes.ofEphemeral(ephemeral));
    Set<String> rebooting = AbsentNodes.drained(snapshot.catalog(), others);
    others.stream()
        .filter(name -> AbsentNodes.hasShutDown(snapshot.catalog(), name))
        .forEach(rebooting::add);
    rebooting.removeIf(evidence.known::hasOtherKey);
    others.removeAll(rebooting);
    problems.addAll(AbsentNodes.ofExpected(snapshot.catalog(), rebooting, evidence.known, now));
    if (!others.isEmpty()) {
      Problem failure =
          isMajority(others)
              ? Problem.critical(ProblemCode.NODE_FAILED, FAILED)
              : Problem.warning(ProblemCode.NODE_FAILED, FAILED);
      problems.add(
          failure
              .because(reduced.isEmpty() ? "no service is affected" : Names.of(reduced))
              .fix(remedy(others))
              .on(others));
    }
  }

  private Problem withoutNodes(List<String> services, Set<String> nodes) {
    Problem problem = Problem.critical(ProblemCode.SERVICE_DOWN, outText(services));
    return nodes.stream().allMatch(name -> AbsentNodes.hasShutDown(snapshot.catalog(), name))
        ? problem
            .because("each of its nodes is rebooting or switched off")
            .fix("wait for the reboot, or start a machine")
        : problem
            .because(nodes.size() == 1 ? "its node failed" : "all its nodes failed")
            .fix(remedy(nodes));
  }

  /**
   * Adds per-service problems. If many have the same nodes and remedy, they are merged into one.
   */
  private void addMerged(List<Problem> found, Function<List<String>, Problem> summary) {
    Map<List<Object>, List<Problem>> alike = new LinkedHashMap<>();
    for (Problem one : found) {
      boolean isDrained = undrainable.contains(one.about());
      alike.computeIfAbsent(List.of(one.nodes(), isDrained), key -> new ArrayList<>()).add(one);
    }
    for (List<Problem> some : alike.values()) {
      if (some.size() <= MAX_NAMES) {
        problems.addAll(some);
        continue;
      }
      Problem first = some.get(0);
      // Without a service name, undrain applies to all services.
      boolean isDrained = undrainable.contains(first.about());
      problems.add(
          summary
              .apply(some.stream().map(Problem::about).toList())
              .because(first.about() + ": " + first.reason())
              .fix(isDrained ? UNDRAIN : first.remedy())
              .naming(first.about())
              .on(first.nodes()));
    }
  }

  private Map<String, Service> services() {
    Map<String, Service> services = new TreeMap<>();
    for (Node node : snapshot.catalog().nodes()) {
      if (node.status() != MemberStatus.ALIVE && !failed.contains(node.name())) {
        continue;
      }
      for (ServiceRegistration one : node.services()) {
        Service service = services.computeIfAbsent(one.path(), name -> new Service());
        if (node.status() == MemberStatus.FAILED) {
          service.failed.add(node.name());
        } else if (one.down()) {
          service.add(one, node, evidence.reasons);
          service.failsOpen |= snapshot.verdict(node.instance(one)).isPassing();
        } else {
          service.inService++;
          if (ServiceMetadata.isActiveStandby(one.metadata().labels().meta())) {
            service.active.add(node.name());
          } else if (one.port() == 0) {
            service.addFailingIds(one, node); // On a port, a failing ID may be an inactive role.
          }
        }
      }
    }
    return services;
  }

  private static Problem multipleActive(String name, List<String> nodes) {
    return Problem.critical(
            ProblemCode.MULTIPLE_ACTIVE, name + " has " + nodes.size() + " active instances")
        .because("it is an active/standby service, and each of these instances is in rotation")
        .fix("demote or drain all but one, and verify that the check fails on a standby")
        .naming(name)
        .on(new TreeSet<>(nodes));
  }

  /** Returns the problem for a service that is down on every alive node. */
  private Problem out(String name, Service service, RotationCount count) {
    Set<String> nodes = new TreeSet<>(service.failed);
    nodes.addAll(service.reasons.keySet());
    String reason =
        service.reason(service.reasons.keySet())
            + "; "
            + (service.failsOpen && !service.isInUse()
                ? "%d of %d stay in rotation (fail-open)".formatted(count.used(), count.all())
                : count);
    Problem problem =
        service.isInUse()
            ? Problem.warning(ProblemCode.SERVICE_DRAINED, drainedText(List.of(name)))
            : Problem.critical(ProblemCode.SERVICE_DOWN, outText(List.of(name)));
    List<String> whole = new ArrayList<>(service.reasons.keySet());
    whole.removeIf(node -> !nodeDrains.computeIfAbsent(node, this::mayBeNodeDrain));
    String undrain =
        whole.isEmpty()
            ? UNDRAIN + " " + name
            : "to end the drain, run on " + Names.of(whole) + ": serf-handler undrain";
    return problem
        .because(
            service.failed.isEmpty() ? reason : Names.of(service.failed) + " failed; " + reason)
        .fix(service.isDrained() ? undrain : "for details, run: serf-handler why " + name)
        .naming(name)
        .on(nodes);
  }

  private boolean mayBeNodeDrain(String node) {
    return snapshot.node(node).filter(NamedInstance::mayBeNodeDrain).isPresent();
  }

  private static String drainedText(List<String> services) {
    return "all instances of "
        + Names.of(services)
        + " are drained, so they stay in rotation (fail-open)";
  }

  private static String outText(List<String> services) {
    return "no instance of " + Names.of(services) + " is healthy";
  }

  /**
   * Returns whether at least half of the nodes have failed together with one of the given nodes, so
   * that the local node may be the cause.
   */
  private boolean isMajority(Set<String> nodes) {
    return new Absences(evidence.known).largestGroup(nodes, failed) > alive;
  }

  private String remedy(Set<String> nodes) {
    List<String> otherKey = withOtherKey(nodes);
    if (!otherKey.isEmpty()) {
      return keysDiffer(otherKey) + "; " + KEY_REMEDY;
    }
    List<String> running = nodes.stream().filter(evidence.known::isOpen).toList();
    if (!running.isEmpty()) {
      return "the Serf agent is running on "
          + Names.of(running)
          + ": check that it has the cluster's gossip encryption key and that its UDP port is"
          + " open; if it hangs, restart it";
    }
    if (isMajority(nodes)) {
      return "check the network between this node and the failed nodes, and that all of"
          + " them have the same gossip encryption key";
    }
    List<String> seen =
        nodes.stream()
            .filter(node -> !evidence.isFailedForOthers.getOrDefault(node, true))
            .toList();
    if (!seen.isEmpty()) {
      return "check the network between this node and "
          + Names.of(seen)
          + ", which other nodes can reach";
    }
    if (nodes.size() > 1) {
      // Do not suggest removing nodes that may be behind a partition.
      boolean areTogether = 2 * new Absences(evidence.known).largestGroup(nodes) > nodes.size();
      return areTogether
          ? "check the network between this node and the failed nodes; if they are reachable, start their Serf agents"
          : "start the Serf agents on the failed nodes; if they were removed permanently, run: serf-handler remove --failed";
    }
    String name = nodes.iterator().next();
    return "start the Serf agent on the failed node"
        + (evidence.isFailedForOthers.containsKey(name)
            ? "; if it was removed permanently, run: serf-handler remove "
                + ClusterStatus.name(nodes)
            : "");
  }

  /**
   * Adds problems for the instances that are removed or retained because their nodes are
   * unreachable. Other retained instances return or expire within seconds.
   */
  private void addGuard() {
    if (!snapshot.unreachable().isEmpty()) {
      Set<String> nodes = new TreeSet<>(NaturalOrder.INSTANCE);
      snapshot.unreachable().forEach(one -> nodes.add(one.node()));
      problems.add(
          Problem.warning(ProblemCode.GUARD_ACTIVE, "unreachable instances are out of rotation")
              .because(
                  "the mass-loss guard cannot connect to those on %s, and their services have reachable instances"
                      .formatted(Names.of(nodes)))
              .fix("check the network; they return to rotation when they accept connections")
              .on(List.of(snapshot.self())));
    }
    Set<String> retained = new TreeSet<>(NaturalOrder.INSTANCE);
    snapshot.view().retained().stream()
        .filter(one -> one.cause().isOutOfSight())
        .forEach(one -> retained.add(one.instance().node()));
    if (!retained.isEmpty()) {
      problems.add(
          Problem.warning(
                  ProblemCode.GUARD_ACTIVE,
                  "instances on unreachable nodes are retained in rotation")
              .because(
                  "the mass-loss guard keeps those on %s until their nodes return or guard.hold expires"
                      .formatted(Names.of(retained)))
              .on(List.of(snapshot.self())));
    }
  }

  private void addTags() {
    Map<String, Set<String>> nodes = new LinkedHashMap<>();
    for (TagProblem problem : snapshot.catalog().problems()) {
      nodes.computeIfAbsent(problem.finding(), text -> new TreeSet<>()).add(problem.node());
    }
    nodes.forEach((finding, names) ->
        problems.add(
            Problem.warning(ProblemCode.TAG_INVALID, "a Serf tag is invalid")
                .because(finding)
                .fix(
                    "correct the tag in the Serf agent's configuration on that node, then run:"
                        + " systemctl kill --kill-who=main -s HUP serf")
                .on(names)));
  }
}
