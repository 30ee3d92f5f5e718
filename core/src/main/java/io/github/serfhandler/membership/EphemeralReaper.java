package io.github.serfhandler.membership;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.Absences;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.gossip.GossipBudget.Priority;
import io.github.serfhandler.memberlist.RemoteMembers;
import io.github.serfhandler.memberlist.SerfPing;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Removes the ephemeral nodes that have failed or left some minutes ago. Thread-safe.
 *
 * <p>{@link Absences#expired} decides which nodes are due. Every daemon then waits for a random
 * time, and the first one that has a slot in the {@link GossipBudget} removes a node from the whole
 * cluster. Serf cannot undo the removal of a member that is alive for others. The daemon therefore
 * first reads the lists of two other members, and pings the node itself.
 */
public final class EphemeralReaper implements SnapshotListener, AutoCloseable {
  /** How long an ephemeral node is remembered. */
  public static final Duration DELAY = Duration.ofMinutes(5);

  private static final Duration PING_TIMEOUT = Duration.ofSeconds(1);
  private static final int WITNESSES = 2;

  /** A removal is one event and one message of Serf. */
  private static final int MESSAGES = 2;

  /** The ratio of the delay to the average random wait before an attempt. */
  private static final int CHECKS_PER_DELAY = 60;

  /** A witness that has just failed explains fewer consecutive failures than this. */
  private static final int LASTING_FAILURES = 3;

  private final Scheduler scheduler;
  private final MemberSurvey.Memory memory;
  private final Supplier<SerfClient> clients;
  private final Supplier<Keyring> keyring;
  private final GossipBudget budget;
  private final Duration delay;
  private final Logger log;
  private final boolean remembersEphemeral;
  private final ReactiveWorker worker;

  /** Null while the Serf agent is unavailable. */
  private volatile @Nullable Snapshot snapshot;

  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  /** The number of consecutive failures. Confined to the worker thread. */
  private int failures;

  /** When the next attempt is due; null if none is planned. Confined to the worker thread. */
  private @Nullable Long attemptAt;

  /** Creates a reaper, whose task starts when an ephemeral node is known. */
  public EphemeralReaper(
      Scheduler scheduler,
      MemberSurvey.Memory memory,
      Supplier<SerfClient> clients,
      Supplier<Keyring> keyring,
      GossipBudget budget,
      Duration delay,
      Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.reactiveWorker(Activity.REAPER, ReactiveWorker.DELAY);
    this.memory = memory;
    this.clients = clients;
    this.keyring = keyring;
    this.budget = budget;
    this.delay = delay;
    this.log = log;
    this.remembersEphemeral =
        memory.known().nodes().values().stream().anyMatch(KnownNodes.Known::isEphemeral);
  }

  @Override
  public void lost(SerfException reason, boolean wasReachable) {
    snapshot = null;
  }

  @Override
  public void read(Snapshot next) {
    Snapshot before = snapshot;
    snapshot = next;
    if (before != null
        && KnownNodes.hasSameMembers(before, next)
        && before.allZones().retained().equals(next.allZones().retained())) {
      return;
    }
    if (!worker.isStarted() && (remembersEphemeral || hasEphemeralPeer(next))) {
      worker.start(this::step, log);
    }
    worker.signal();
  }

  private static boolean hasEphemeralPeer(Snapshot snapshot) {
    return snapshot.catalog().nodes().stream()
        .filter(node -> node.isEphemeral() && !node.name().equals(snapshot.self()))
        .anyMatch(
            node -> node.status() == MemberStatus.ALIVE || node.status() == MemberStatus.FAILED);
  }

  long step() throws InterruptedException {
    Long planned = attemptAt;
    attemptAt = null;
    Snapshot current = snapshot;
    // Serf's probes are late while it is still detecting a partition.
    if (current == null || budget.hasLateProbes()) {
      return WorkerThread.NEVER;
    }
    List<Node> due = expire(current);
    if (due.isEmpty()) {
      clearFailures();
      return WorkerThread.NEVER;
    }
    long wait =
        planned == null
            ? 1 + ThreadLocalRandom.current().nextLong(2 * delay.toNanos() / CHECKS_PER_DELAY)
            : planned - scheduler.nanoTime();
    wait = wait > 0 ? wait : budget.tryAcquire(Priority.BACKGROUND, MESSAGES);
    if (wait > 0) {
      attemptAt = scheduler.nanoTime() + wait;
      return wait;
    }
    // The choice is random, so that nodes which act at the same time remove different members.
    Node node = due.get(ThreadLocalRandom.current().nextInt(due.size()));
    try {
      if (worker.interruptibly(() -> isGone(node, current))) {
        try (SerfClient client = clients.get()) {
          NodeRemovals.announce(client, node.name());
          client.forceLeave(node.name(), /* prune= */ true);
        }
      }
      clearFailures();
    } catch (IOException | SerfException e) {
      failed(node, e);
    }
    return 0;
  }

  private void failed(Node node, Exception cause) {
    Problem problem =
        Problem.warning(ProblemCode.REMOVAL_FAILED, "cannot remove expired ephemeral nodes")
            .because(
                "the removal of " + SafeText.quote(node.name()) + " failed: " + cause.getMessage())
            .fix(
                "check that this node reaches its Serf agent and the members' gossip ports over TCP");
    failures++;
    log.log(failures == LASTING_FAILURES ? Level.WARNING : Level.DEBUG, problem.toString());
    problems.set(failures >= LASTING_FAILURES ? List.of(problem) : List.of());
  }

  private void clearFailures() {
    failures = 0;
    problems.set(List.of());
  }

  /** Returns a warning while removals keep failing. Does not block. */
  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  /** Forgets the expired nodes that Serf does not list, and returns those that it still lists. */
  private List<Node> expire(Snapshot current) {
    KnownNodes known = memory.known();
    Catalog catalog = current.catalog();
    Set<String> expired =
        new HashSet<>(
            new Absences(known)
                .expired(
                    scheduler.clock().millis() - delay.toMillis(),
                    catalog.node(current.self()).filter(Node::isEphemeral).isPresent()));
    // These nodes may still serve requests, although gossip does not reach them.
    current.allZones().retained().forEach(one -> expired.remove(one.instance().node()));
    expired.stream()
        .filter(name -> catalog.node(name).isEmpty())
        .forEach(name -> memory.update(nodes -> nodes.without(name)));
    return catalog.nodes().stream()
        .filter(node ->
            switch (node.status()) {
              case FAILED -> expired.contains(node.name());
              case LEFT ->
                  expired.contains(node.name())
                      || (node.isEphemeral() && !known.nodes().containsKey(node.name()));
              default -> false;
            })
        .toList();
  }

  /** Returns whether a node is neither running, nor alive for the witnesses. */
  private boolean isGone(Node node, Snapshot current) throws IOException {
    Keyring keys = keyring.get();
    if (SerfPing.overUdp(
        NameClaim.gossipPort(node.member()), node.name(), keys.primary(), PING_TIMEOUT)) {
      return false;
    }
    List<Member> peers = new ArrayList<>(current.catalog().members());
    peers.removeIf(one -> one.status() != MemberStatus.ALIVE || one.name().equals(current.self()));
    Collections.shuffle(peers);
    peers.subList(Math.min(WITNESSES, peers.size()), peers.size()).clear();
    // The local agent is last, because a successor may have joined since the snapshot.
    current.catalog().node(current.self()).map(Node::member).ifPresent(peers::add);
    for (Member peer : peers) {
      try {
        if (RemoteMembers.read(NameClaim.gossipPort(peer), keys.decoded()).alive().stream()
            .anyMatch(one -> one.name().equals(node.name()))) {
          return false;
        }
      } catch (IOException e) {
        throw new IOException(
            "cannot read the member list of " + SafeText.quote(peer.name()) + ": " + e.getMessage(),
            e);
      }
    }
    return true;
  }

  @Override
  public void close() {
    worker.close();
  }
}
