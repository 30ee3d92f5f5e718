package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.BatchPlanner.NodePosition;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Peers.Peer;
import io.github.serfhandler.rollout.RolloutFailure.Culprit;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The coordinator's state machine for the rolling update of one version. It asks all nodes whether
 * they accept the version, stages it on one node and then on growing batches, and decides when to
 * publish it. It uses neither clock nor network: every {@link #ROUND}, the caller supplies the
 * {@link #members}, performs the next {@link #step} and reports the {@link #answered responses}.
 * Not thread-safe.
 *
 * <p>The next batch starts only when every node with the staged version is alive and has been
 * healthy for the soak time, and no gate {@linkplain #hold holds} it. If a node rejects the
 * version, rolls it back or does not respond in time, all nodes {@linkplain Rollback roll back}.
 * The last instance of a service in rotation is not restarted while others are drained; see {@link
 * Peers#obstacle}.
 *
 * <p>No state needs to be persisted. If the coordinator stops midway, the nodes roll back by
 * themselves (see {@link RolloutParticipant}), and a new coordinator resumes where this one
 * stopped.
 */
public final class Rollout {
  /** The time between two steps. */
  public static final Duration ROUND = Duration.ofSeconds(2);

  /** The default time for which each batch must be healthy before the next one starts. */
  public static final Duration SOAK = Duration.ofSeconds(10);

  /** The default time that a node may take to become healthy. */
  public static final Duration TIMEOUT = Duration.ofMinutes(2);

  /**
   * How often the initial query is sent if another publisher of this version may just have exited.
   */
  private static final int TAKEOVER_QUERIES =
      (int) (RolloutParticipant.TAKEOVER_DELAY.toSeconds() / ROUND.toSeconds()) + 2;

  /** How many takeover messages are sent to abort a rolling update before the rollback starts. */
  private static final int TAKEOVERS = 3;

  /** How long a node may be silent beyond the timeout for becoming healthy. */
  private static final long SILENCE_NANOS = Duration.ofSeconds(20).toNanos();

  /** How long a response counts as evidence that a node is still running. */
  private static final long RECENT_NANOS = ROUND.multipliedBy(2).toNanos();

  /**
   * A member of the cluster. Immutable.
   *
   * @param isAlive whether Serf lists the member as alive
   * @param services the services of its instances that are in rotation, one entry per instance
   * @param down the services of its instances that are drained or unhealthy
   */
  public record Member(String name, boolean isAlive, List<String> services, List<String> down) {
    public Member {
      services = List.copyOf(services);
      down = List.copyOf(down);
    }
  }

  /**
   * A completed batch, for display. Immutable.
   *
   * @param number the batch number, starting at 1
   * @param nodes the nodes in update order
   * @param took the nanoseconds until all nodes had been healthy for the soak time
   * @param doubt what could not be verified on one of the nodes because it was already unhealthy;
   *     otherwise empty
   */
  public record Batch(int number, List<String> nodes, long took, String doubt) {}

  /**
   * A node on which the version failed, for display. Immutable.
   *
   * @param batch the number of the node's batch
   * @param reason the reason that the node or a gate reported
   * @param isFromNode whether the node's log has the details
   */
  public record FailedBatch(int batch, String node, String reason, boolean isFromNode) {}

  /** Why a version was not published. Callers use this to decide whether to retry. */
  public enum FailureKind {
    /**
     * Another coordinator has taken over, or another version has been published or is being rolled
     * out.
     */
    BUSY,
    /** Some nodes or instances are missing, which says nothing about the version. */
    NOT_NOW,
    /** A node does not accept the version, or has rolled it back without blaming one value. */
    REJECTED,
    /** A service became worse, but nothing shows that the version was the cause. */
    INCONCLUSIVE,
    /** The version failed on a node or was rolled back manually. */
    FAILED
  }

  /** The action that the caller must perform. */
  public enum Kind {
    /** Send a {@link BatchQuery} with the step's window and batch number. */
    ASK,
    /** Publish the version to all nodes and stop. */
    PUBLISH,
    /** Stop; {@link #failure} gives the reason. */
    END
  }

  /**
   * The next action for the caller. Immutable.
   *
   * @param expected the nodes that must respond; a status request may omit all other nodes
   * @param isDirected whether the query must reach no other nodes
   */
  public record Step(
      Kind kind, Window window, int batch, Set<String> expected, boolean isDirected) {
    Step(Kind kind, Window window, int batch, Set<String> expected) {
      this(kind, window, batch, expected, false);
    }

    private static Step of(Kind kind) {
      return new Step(kind, Window.STATUS_REQUEST, 0, Set.of());
    }
  }

  private enum Phase {
    ASKING,
    STAGING,
    /** The rollback starts with the next step. */
    FAILED,
    RETURNING,
    /** The rolling update has ended, and all nodes have rolled back. */
    RETURNED,
    ENDED
  }

  /** What triggered the rollout. */
  private enum Purpose {
    COMMAND,
    /** A change in a source; see {@link #ofSource}. */
    STORE,
    /** A change in a source that is being synced for the first time. */
    NEW_STORE,
    /** A request to abort a rolling update; see {@link #ofRollback}. */
    RETURN
  }

  private final Key key;
  private final Purpose purpose;
  private final long soakSeconds;
  private final long timeoutNanos;
  private final Peers peers;
  private final Rollback rollback;
  private final Experiment experiment;
  private final List<Batch> batches = new ArrayList<>();

  private Phase phase = Phase.ASKING;
  private int queriesSent;
  private Window window = Window.STATUS_REQUEST;
  private int batch;

  /** The nodes of the batch that is being updated or rolled back, in order. */
  private List<Peer> current = List.of();

  private long startedAt;

  /**
   * Since when the next batch has been allowed to start; null while the current batch is in
   * progress.
   */
  private @Nullable Long soakedAt;

  private int planned;

  /** Whether the last message was a status request in the middle of a batch. */
  private boolean wasStatusRequest;

  /** The nodes of the next batch that were asked whether they are still running. */
  private List<Peer> quiet = List.of();

  /** The first failure; null while the version may still be published. */
  private @Nullable RolloutFailure failure;

  /**
   * The nodes that have been offered the version, in that order, including those that have left.
   */
  private final Set<Peer> updated = new LinkedHashSet<>();

  private int takeovers;

  /** See {@link #hold}. */
  private Optional<String> hold = Optional.empty();

  /** See {@link #recall}. */
  private Optional<FailureMarker> verdict = Optional.empty();

  /** Since when an {@link Peers#obstacle} has existed; null if there is none. */
  private @Nullable Long blockedSince;

  /**
   * Creates a rolling update, which starts with the first call of {@link #step}.
   *
   * @param soak how long each batch must be healthy before the next one starts
   * @param timeout how long a node may take to become healthy
   */
  public Rollout(Key key, Duration soak, Duration timeout) {
    this(key, Purpose.COMMAND, soak, timeout);
  }

  private Rollout(Key key, Purpose purpose, Duration soak, Duration timeout) {
    this.key = key;
    this.purpose = purpose;
    this.peers = new Peers(key);
    this.rollback = new Rollback(peers);
    this.experiment = new Experiment(peers, timeout);
    this.soakSeconds = soak.toSeconds();
    this.timeoutNanos = timeout.toNanos();
  }

  /**
   * Returns a rollout that only aborts the rolling update of a version, whoever coordinates it. All
   * nodes roll back in batches.
   */
  public static Rollout ofRollback(Key key) {
    return new Rollout(key, Purpose.RETURN, Duration.ZERO, RolloutParticipant.PUBLISHER_TIMEOUT);
  }

  /**
   * Returns a rollout for a change in a source rather than for an explicit command. It does not
   * retry content that has already failed. A key that no node has yet is published without batches
   * if no file or rule uses it.
   *
   * @param isFirst whether the source is being synced for the first time, in which case new keys
   *     are always published without batches
   */
  public static Rollout ofSource(Key key, Duration soak, Duration timeout, boolean isFirst) {
    return new Rollout(key, isFirst ? Purpose.NEW_STORE : Purpose.STORE, soak, timeout);
  }

  private boolean isRollback() {
    return purpose == Purpose.RETURN;
  }

  private boolean isFromSource() {
    return purpose == Purpose.STORE || purpose == Purpose.NEW_STORE;
  }

  /** Updates the list of the product's members, including failed ones. */
  public void members(Collection<Member> members, long now) {
    List<Peer> staged = peers.offered();
    updated.addAll(staged);
    peers.update(members, now);
    for (Peer peer : staged) {
      if (phase == Phase.STAGING
          && peers.hasLeft(peer)
          && peers.isLossTooLarge(peer, hasSoaked(peer), updated)) {
        fail(
            RolloutFailure.byGate(
                peer.name,
                "the node left the cluster after the change, and no further instance is put at risk"));
      }
    }
    current = current.stream().filter(peer -> peers.get(peer.name) != null).toList();
  }

  /** Sets the members that run only Serf. They are not queried and belong to no batch. */
  void serfOnly(Set<String> names) {
    peers.all().forEach(peer -> peer.hasOnlySerf = peer.isNew && names.contains(peer.name));
  }

  /** Processes a node's response. */
  public void answered(String node, BatchResponse answer, long now) {
    Peer peer = peers.get(node);
    if (peer == null) {
      return;
    }
    peer.record(answer, key, now);
    peer.isOffered |=
        answer.state() == State.LENT
            || (isRollback() && (answer.state() == State.BUSY || peer.isRollingBack()));
    batch = peer.isOffered ? Math.max(batch, answer.batch()) : batch;
    if (phase == Phase.STAGING && !experiment.explains(peer, answer)) {
      switch (answer.state()) {
        case BUSY ->
            end(
                new RolloutFailure(
                    FailureKind.BUSY,
                    "another publisher has taken over or aborted the rolling update"));
        case REJECTED -> {
          peer.isOffered = false;
          fail(new RolloutFailure(FailureKind.FAILED, RolloutFailure.rejection(node, answer)));
        }
        case OTHER -> {
          peer.isOffered = false;
          fail(new RolloutFailure(FailureKind.BUSY, answer.reason()));
        }
        case RETURNED -> {
          FailureKind how = answer.isFaulty() ? FailureKind.FAILED : FailureKind.REJECTED;
          if (answer.reason().isEmpty()) {
            end(new RolloutFailure(how, "another publisher has aborted the rolling update"));
          } else if (!answer.isFaulty() && experiment.isCauseUnclear()) {
            fail(RolloutFailure.inconclusive("on %s, %s".formatted(node, answer.reasonText())));
          } else {
            fail(
                RolloutFailure.of(
                    how, new Culprit(node, answer.reasonText(), /* isFromNode= */ true)));
          }
        }
        case READY -> {
          if (isFaulty(answer)) {
            fail(RolloutFailure.earlierFault(node, answer));
          } else if (!current.contains(peer)) {
            // The node has lost its disk since its batch, so it joins a later batch.
            peer.isOffered = false;
          }
        }
        default -> {}
      }
    }
  }

  /** Sets the nodes that get requests, from which the canary is chosen if possible. */
  void preferCanaries(Predicate<String> hasTraffic) {
    peers.hasTraffic = hasTraffic;
  }

  /** Sets why the batch must not end although its nodes are healthy; empty if it may end. */
  void hold(Optional<String> reason) {
    hold = reason;
  }

  /** Makes a rollout that has not begun only complete the rollback of a version that has failed. */
  void recall(FailureMarker known) {
    verdict = Optional.of(known);
  }

  Experiment experiment() {
    return experiment;
  }

  private boolean isFaulty(BatchResponse answer) {
    return isFromSource() && answer.isFaulty();
  }

  private int batchOf(String node) {
    return batches.stream()
        .filter(one -> one.nodes().contains(node))
        .mapToInt(Batch::number)
        .max()
        .orElse(batch);
  }

  /** Ends the rollout without further messages, because the nodes obey another coordinator. */
  private void end(RolloutFailure found) {
    failure = found;
    phase = Phase.ENDED;
  }

  /** Aborts the rolling update and makes the nodes roll back. Only the first reason is kept. */
  void fail(RolloutFailure found) {
    failure = failure == null ? found : failure;
    if (phase == Phase.ASKING || phase == Phase.STAGING) {
      phase = Phase.FAILED;
    }
  }

  /** Returns why the version will not be published; empty as long as it may be. */
  public Optional<String> failure() {
    return Optional.ofNullable(failure).map(RolloutFailure::reason);
  }

  /** Returns the kind of failure; empty while the version may still be published. */
  public Optional<FailureKind> failureKind() {
    return Optional.ofNullable(failure).map(RolloutFailure::kind);
  }

  /** Returns the node on which the version failed; empty if it did not fail on a node. */
  public Optional<FailedBatch> failedBatch() {
    return Optional.ofNullable(failure)
        .flatMap(RolloutFailure::culprit)
        .map(one ->
            new FailedBatch(batchOf(one.node()), one.node(), one.reason(), one.isFromNode()));
  }

  /** Returns the nodes that have rolled back and are healthy with the old version. */
  public List<String> returned() {
    return Collections.unmodifiableList(rollback.returned);
  }

  /** Returns the nodes that have not reported being healthy with the old version in time. */
  public List<String> unrecovered() {
    return rollback.unrecovered();
  }

  /** Returns the silent nodes if no other node has shown that the rollback has reached it. */
  public List<String> unreached() {
    boolean hasEvidence =
        !rollback.returned.isEmpty()
            || peers.all().stream().anyMatch(peer -> peer.isIn(State.RETURNED));
    return hasEvidence ? List.of() : peers.names(Peer::isSilent);
  }

  /** Returns whether a rollback has completed for a version that some nodes may have staged. */
  boolean isRolledBack() {
    return phase == Phase.RETURNED && (isRollback() || batch > 0);
  }

  /**
   * Returns whether the rollout ended because nodes have already seen this version number, so that
   * the content needs a higher one.
   */
  public boolean isNumberUsed() {
    return failure != null && failure.isNumberUsed();
  }

  /** Returns the batches that have succeeded. */
  public List<Batch> batches() {
    return Collections.unmodifiableList(batches);
  }

  /**
   * What a rolling update is waiting for.
   *
   * @param stage the current step, such as a batch and its nodes
   * @param detail the condition that ends the step, without counters that change on every round
   */
  public record Wait(String stage, String detail) {}

  /** Returns what the update is waiting for, as text for users; empty if it is not waiting. */
  public Optional<Wait> waiting() {
    WaitDescriber describer = new WaitDescriber(this, peers, soakSeconds);
    return switch (phase) {
      case ASKING -> describer.preparing();
      case STAGING -> describer.staging(quiet, hold);
      case RETURNING ->
          current.isEmpty()
              ? Optional.empty()
              : Optional.of(
                  new Wait("rolling back on " + Names.of(current()), "waiting for recovery"));
      case FAILED, RETURNED, ENDED -> Optional.empty();
    };
  }

  /** Returns whether all updated nodes are healthy but an obstacle blocks the next batch. */
  boolean isBlocked() {
    return phase == Phase.STAGING && blockedSince != null && isSoaked();
  }

  /** Returns whether all updated nodes have been healthy for the soak time. */
  boolean isSoaked() {
    return peers.offered().stream().allMatch(this::hasSoaked);
  }

  /** Returns the number of the latest batch; 0 before the first. */
  int batch() {
    return batch;
  }

  boolean isLastBatch() {
    return peers.choose().isEmpty();
  }

  /** Returns when the current batch began. */
  long startedAt() {
    return startedAt;
  }

  /** Returns the current batch, or all staged nodes of an update that has just been resumed. */
  List<String> latestNodes() {
    return current.isEmpty() ? stagedNodes() : current();
  }

  /** Returns the services that these nodes have in rotation. */
  Stream<String> services(List<String> nodes) {
    return nodes.stream()
        .flatMap(node -> Stream.ofNullable(peers.get(node)))
        .flatMap(peer -> peer.services.stream());
  }

  /** Returns the updated nodes whose last response has the evidence. */
  public List<String> nodesWith(Predicate<BatchResponse.Evidence> evidence) {
    return peers.names(peer -> peer.isOffered && peer.has(evidence));
  }

  /** Returns the updated nodes that have not confirmed their health after the last batch. */
  List<String> unconfirmedNodes() {
    return peers.names(peer -> peer.isOffered && peer.unansweredQueries >= Peers.QUERY_ATTEMPTS);
  }

  /** Returns the nodes of the batch in progress. */
  public List<String> current() {
    return current.stream().map(peer -> peer.name).toList();
  }

  /** Returns the number of batches if nothing fails. Known once the first batch has started. */
  public int planned() {
    return planned;
  }

  /** Returns how many nodes take part. */
  public int nodes() {
    return peers.participants().size();
  }

  /** Returns how many nodes the product has. */
  public int size() {
    return peers.all().size();
  }

  /** Returns the nodes on which the version may still be staged. */
  public List<String> stagedNodes() {
    return peers.positions(peer -> peer.isOffered).stream().map(NodePosition::node).toList();
  }

  /** Returns the nodes that have been in no batch. */
  public List<String> skippedNodes() {
    return peers.names(peer -> !peer.isOffered);
  }

  /** Advances the state machine and returns the caller's next action. */
  public Step step(long now) {
    quiet = List.of();
    if (isRollback() && takeovers < TAKEOVERS) {
      takeovers++;
      return new Step(Kind.ASK, Window.TAKEOVER, 0, Set.of());
    }
    if (phase == Phase.ASKING) {
      List<Peer> open = peers.select(Peer::needsQuery);
      boolean isBusy = !isRollback() && open.stream().anyMatch(Peer::takesPart);
      if ((queriesSent == 0 && !peers.all().isEmpty())
          || (queriesSent < (isBusy ? TAKEOVER_QUERIES : Peers.QUERY_ATTEMPTS)
              && !open.isEmpty())) {
        queriesSent++;
        return question(open, Window.STATUS_REQUEST);
      }
      begin();
      if (phase == Phase.STAGING
          && isFromSource()
          && peers.participants().stream()
              .allMatch(peer -> peer.needsNoBatch(purpose == Purpose.NEW_STORE))) {
        phase = Phase.ENDED;
        return Step.of(Kind.PUBLISH);
      }
    }
    if (phase == Phase.STAGING) {
      checkObstacle(now);
    }
    if (phase == Phase.STAGING) {
      Peer control = experiment.control();
      if (control != null && control.isIn(State.LENT) && !wasStatusRequest) {
        return rollBackAlone(control);
      }
      boolean hasSoaked = hasSoaked(now);
      List<Peer> open = hasSoaked ? peers.silent(Peers.QUERY_ATTEMPTS) : unheard();
      wasStatusRequest = !wasStatusRequest && !open.isEmpty();
      if (wasStatusRequest) {
        return question(open, Window.STATUS_REQUEST);
      }
      soakedAt = !hasSoaked ? null : soakedAt == null ? (Long) now : soakedAt;
      quiet = soakedAt == null ? List.of() : peers.quiet(soakedAt - RECENT_NANOS);
      if (!quiet.isEmpty()) {
        wasStatusRequest = true;
        // The canary can come later in the order than the nodes of the next batch.
        String after =
            Collections.min(List.of(window.after(), peers.before(quiet.get(0).nodePosition())));
        Window both =
            new Window(
                after, Window.later(quiet.get(quiet.size() - 1).position, window.until()), null);
        quiet.addAll(current); // Another coordinator may have taken over the current batch.
        return question(quiet, both);
      }
      if (hasSoaked && !next(now)) {
        phase = Phase.ENDED;
        return Step.of(Kind.PUBLISH);
      }
    }
    if (phase == Phase.FAILED) {
      phase = Phase.RETURNING;
      current = List.of();
      rollback.startedAt = now;
      // If this message is lost, the node rolls back with its batch.
      Peer worst = failedBatch().map(failed -> peers.get(failed.node())).orElse(null);
      if (worst != null
          && harmsClients()
          && worst.isIn(State.LENT)
          && stagedNodes().size() > 1
          && peers.all().stream().noneMatch(Peer::isBroken)) {
        worst.answer = Objects.requireNonNull(worst.answer).pending("");
        return rollBackAlone(worst);
      }
    }
    if (phase == Phase.RETURNING) {
      List<Peer> others = rollback.advance(isLate(rollback.startedAt, now), harmsClients(), now);
      phase = rollback.isComplete ? Phase.RETURNED : phase;
      window = rollback.window;
      current = List.copyOf(rollback.current);
      wasStatusRequest = !wasStatusRequest && !others.isEmpty();
      if (wasStatusRequest) {
        return question(others, Window.STATUS_REQUEST);
      }
    }
    return phase == Phase.ENDED || phase == Phase.RETURNED
        ? Step.of(Kind.END)
        : new Step(Kind.ASK, window, batch, Set.copyOf(current()));
  }

  private boolean harmsClients() {
    return failedBatch().filter(failed -> !failed.isFromNode()).isPresent();
  }

  private Step rollBackAlone(Peer peer) {
    wasStatusRequest = true; // The next query must reach all nodes again.
    String before = peers.before(peer.nodePosition());
    return new Step(
        Kind.ASK, new Window(before, peer.position, before), batch, Set.of(peer.name), true);
  }

  /**
   * Returns whether all nodes have responded to the last query before a batch, so that the batch
   * can start without delay.
   */
  boolean isAnswered() {
    return phase == Phase.ASKING
        ? queriesSent > 0 && peers.all().stream().noneMatch(Peer::needsQuery)
        : !quiet.isEmpty() && quiet.stream().allMatch(peer -> peer.unansweredQueries == 0);
  }

  private static Step question(Collection<Peer> asked, Window window) {
    asked.forEach(peer -> peer.unansweredQueries++);
    return new Step(
        Kind.ASK,
        window,
        0,
        asked.stream().map(peer -> peer.name).collect(Collectors.toUnmodifiableSet()));
  }

  /**
   * Returns the nodes to query while a batch is in progress: those that have not responded yet, and
   * those of earlier batches that were not healthy in their last response.
   */
  private List<Peer> unheard() {
    List<Peer> open = new ArrayList<>(peers.silent(Peers.MAX_QUERIES));
    for (Peer peer : peers.offered()) {
      if (peer.isAlive && !current.contains(peer) && !hasSoaked(peer)) {
        open.add(peer);
      }
    }
    return open;
  }

  /** Evaluates the responses to the initial query. */
  private void begin() {
    if (isRollback()) {
      phase = Phase.FAILED;
      return;
    }
    phase = Phase.STAGING;
    if (verdict.isPresent()) {
      fail(new RolloutFailure(FailureKind.FAILED, verdict.get().reason()));
      return;
    }
    for (Peer peer : peers.participants()) {
      BatchResponse answer = peer.answer;
      if (answer != null && isFaulty(answer)) {
        // Roll back, because the nodes that have the version may have no coordinator.
        fail(RolloutFailure.earlierFault(peer.name, answer));
        return;
      }
    }
    RolloutFailure refusal = RolloutFailure.refusal(key, peers);
    if (refusal != null) {
      // No rollback: either the coordinator that staged the version continues, or the nodes roll
      // back by themselves.
      end(refusal);
      return;
    }
    List<NodePosition> stagedNodes = peers.positions(peer -> peer.isOffered);
    String last =
        stagedNodes.isEmpty() ? Window.FIRST : stagedNodes.get(stagedNodes.size() - 1).position();
    window = new Window(last, last, last);
    planned = batch + peers.batchesLeft();
    if (peers.participants().stream().anyMatch(Peer::isPartlyStaged)) {
      // Those nodes would get the remaining keys only on publication, all at once.
      fail(
          new RolloutFailure(
              FailureKind.BUSY, "a rolling update of some of the keys is already in progress"));
    }
  }

  private void checkObstacle(long now) {
    Optional<String> obstacle = peers.obstacle(/* isFinal= */ false);
    if (obstacle.isEmpty()) {
      blockedSince = null;
    } else if (blockedSince == null) {
      blockedSince = now;
    } else if (now - blockedSince > timeoutNanos) {
      // An unhealthy node of the batch reaches its own timeout now, and knows the cause.
      if (isLate(blockedSince, now) || current.stream().noneMatch(Peer::isBroken)) {
        fail(new RolloutFailure(FailureKind.NOT_NOW, obstacle.get()));
      }
    }
  }

  private boolean hasSoaked(Peer peer) {
    return peer.equals(experiment.control())
        ? experiment.isControlSettled()
        : peer.isAlive && peer.isIn(State.LENT) && peer.isHealthyFor(soakSeconds);
  }

  /**
   * Returns whether the timeout since the given time has expired, so that a node which is still not
   * healthy counts as broken or unresponsive.
   */
  private boolean isLate(long since, long now) {
    return now - since > timeoutNanos + SILENCE_NANOS;
  }

  /**
   * Returns whether all nodes with the staged version have been healthy for the soak time. Fails
   * the rollout if a node has timed out.
   */
  private boolean hasSoaked(long now) {
    boolean hasSoaked = blockedSince == null && hold.isEmpty();
    for (Peer peer : peers.offered()) {
      boolean isSoaked = hasSoaked(peer);
      hasSoaked &= isSoaked;
      if (!isSoaked && isLate(peer.heardAt, now)) {
        fail(RolloutFailure.silence(peer));
      }
    }
    return hasSoaked && phase == Phase.STAGING;
  }

  /** Starts the next batch; returns false if all nodes have the version. */
  private boolean next(long now) {
    Peer control = experiment.control();
    current = current.stream().filter(peer -> !peer.equals(control)).toList();
    if (!current.isEmpty()) {
      String doubt = current.stream().flatMap(peer -> peer.doubt().stream()).findFirst().orElse("");
      batches.add(new Batch(batch, current(), now - startedAt, doubt));
      current = List.of();
    }
    soakedAt = null;
    List<NodePosition> chosen = peers.choose();
    if (control != null) {
      chosen = List.of(control.nodePosition());
      planned++;
    }
    experiment.nextBatch(now);
    if (chosen.isEmpty()) {
      return false;
    }
    String until = chosen.get(chosen.size() - 1).position();
    window = new Window(peers.before(chosen.get(0)), until, Window.later(until, window.keep()));
    batch++;
    startedAt = now;
    current = peers.at(chosen);
    for (Peer peer : current) {
      peer.isOffered = true;
      peer.offeredAt = now;
      peer.heardAt = now;
    }
    return true;
  }
}
