package io.github.serfhandler.service.replication;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Reports the alive members whose tag names a record that this node has not held for 30 seconds.
 * The thread that builds the snapshots publishes the gaps, and one other thread calls {@link
 * #problems}.
 *
 * <p>Detection compares only the tag with the copy, so it does not depend on why the record is
 * missing. The {@link Cause} is a best guess that selects the remedy. Without the record, this node
 * uses the services in the member's tags, or an outdated copy. That is critical if the tags are
 * nearly full, because then whole services are probably missing. A record that arrived and was not
 * kept is reported at once, because waiting cannot help.
 */
public final class MissingRecords implements SnapshotListener {
  /** How long a record may be missing by default before that is reported. */
  public static final Duration GRACE_PERIOD = Duration.ofSeconds(30);

  /** Tags of this size may have had no room for another service. */
  private static final int NEARLY_FULL_BYTES = Node.MAX_TAG_BYTES * 3 / 4;

  /** The most likely reason why a record is missing. */
  public enum Cause {
    /** This process sends no requests for records. */
    NOT_REQUESTED(
        "this process does not request service records, so it knows only the Serf tags",
        "run serf-handler agent with the setting events turned on"),
    /** Direct messages do not pass through the local Serf agent. */
    LOCAL_AGENT(
        "direct messages do not pass through this node's Serf agent",
        "check that this node can connect to its own Serf port, and that no script in Serf's"
            + " event_handlers hangs"),
    /** The record arrived, but was dropped to stay within the memory limit. */
    NO_MEMORY(
        "the service records do not fit into the memory of this node",
        "raise SERF_HANDLER_HEAP on this node, then restart serf-handler"),
    /** The record arrived, but is malformed or exceeds a limit. */
    REJECTED(
        "the service record is invalid or exceeds the limits of 1,500 services and 1 MiB",
        "reduce the services, tags or metadata on the sending node"),
    /** Requests for the record get no response. */
    NO_RESPONSE(
        "requests for the service record get no response",
        "allow TCP and UDP to Serf's port; check the MTU between the nodes, their Serf keys, and that"
            + " serf-handler runs on both");

    private final String reason;
    private final String remedy;

    Cause(String reason, String remedy) {
      this.reason = reason;
      this.remedy = remedy;
    }
  }

  private final NodeRecords records;
  private final Supplier<Cause> likelyCause;
  private final Duration grace;
  private final LongSupplier nanoTime;
  private final System.Logger log;
  private final Trigger gaps = new Trigger();

  private volatile Catalog members = Catalog.EMPTY;

  /** When the record of each member was first found missing. */
  private volatile Map<String, Long> missingSince = Map.of();

  private List<Problem> logged = List.of();

  /**
   * Creates a tracker that has seen no members.
   *
   * @param likelyCause returns the cause for records that have never arrived
   * @param grace how long a record may be missing before that is reported
   */
  public MissingRecords(
      NodeRecords records,
      Supplier<Cause> likelyCause,
      Duration grace,
      LongSupplier nanoTime,
      System.Logger log) {
    this.records = records;
    this.likelyCause = likelyCause;
    this.grace = grace;
    this.nanoTime = nanoTime;
    this.log = log;
  }

  @Override
  public void read(Snapshot snapshot) {
    members = snapshot.catalog();
    update();
    if (!missingSince.isEmpty()) {
      gaps.fire();
    }
  }

  /** Starts over, because no record can arrive while the Serf agent is unavailable. */
  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    members = Catalog.EMPTY;
    update();
  }

  private void update() {
    long now = nanoTime.getAsLong();
    Map<String, Long> next = new HashMap<>();
    for (Node node : members.nodes()) {
      if (records.isOutdated(node)) {
        next.put(node.name(), missingSince.getOrDefault(node.name(), now));
      }
    }
    missingSince = next;
  }

  /** Returns whether this node has the current record of each alive member. */
  public boolean isComplete() {
    return members.nodes().stream().noneMatch(records::isOutdated);
  }

  /** Returns one problem for each cause, and logs those that are new. */
  public List<Problem> problems() {
    if (!missingSince.isEmpty()) {
      Reactions.pollIn(Duration.ofSeconds(1)); // A response may be refused at any time.
    }
    long now = nanoTime.getAsLong();
    Map<Cause, List<Node>> overdue = new EnumMap<>(Cause.class);
    for (Node node : members.nodes()) {
      Long since = missingSince.get(node.name());
      if (since == null || !records.isOutdated(node)) {
        continue;
      }
      Optional<Cause> refusal = records.refusal(node.name());
      if (refusal.isPresent() || now - since >= grace.toNanos()) {
        Cause cause = refusal.orElseGet(likelyCause);
        overdue.computeIfAbsent(cause, unused -> new ArrayList<>()).add(node);
      }
    }
    List<Problem> problems = new ArrayList<>();
    overdue.forEach((cause, nodes) -> problems.add(problem(cause, nodes)));
    for (Problem problem : problems) {
      if (!problem.isNote() && !logged.contains(problem)) {
        log.log(Level.WARNING, problem.toString());
      }
    }
    logged = List.copyOf(problems);
    return logged;
  }

  public Input problemChanges() {
    return gaps;
  }

  private static Problem problem(Cause cause, List<Node> nodes) {
    String names = Names.of(nodes.stream().map(Node::name).toList());
    return Problem.of(
            severity(cause, nodes),
            ProblemCode.RECORD_MISSING,
            "incomplete service data from " + names)
        .because(cause.reason)
        .fix(cause.remedy);
  }

  private static Severity severity(Cause cause, List<Node> nodes) {
    if (nodes.stream().anyMatch(node -> Node.encodedSize(node.tags()) >= NEARLY_FULL_BYTES)) {
      return Severity.CRITICAL;
    }
    return cause == Cause.NOT_REQUESTED ? Severity.NOTE : Severity.WARNING;
  }
}
