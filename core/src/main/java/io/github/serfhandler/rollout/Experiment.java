package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Peers.Peer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether a symptom follows the version of a {@link Rollout}. Not thread-safe.
 *
 * <p>If instances without the version suffer alike, the gates wait for their recovery. Otherwise
 * one node rolls back, and is the control with which the gates compare the others. Once all is
 * well, it stages the version again in a batch of its own.
 *
 * <p>For example, the only instance of a service fails its requests, and recovers as the control.
 * Its database may just have returned, so the version is blamed only if the errors come back with
 * it.
 */
final class Experiment {
  /** How long a symptom must last to justify a restart, and how long the control is observed. */
  private static final Duration LASTING = Duration.ofSeconds(15);

  private final Peers peers;
  private final long timeoutNanos;

  /** The node of the experiment in progress; null if there is none. */
  private @Nullable Peer subject;

  /** Whether the subject has been told to stage the version again. */
  private boolean isRestaged;

  /** Whether the symptom ended soon after the subject had rolled back. */
  private boolean hasHelped;

  /**
   * Whether the subject had a service's only updated instance. Others would not recover with it.
   */
  private boolean isOnlyInstance;

  private String symptom = "";

  /** When the subject was last told to change its version. */
  private long changedAt;

  /** How long after the start of the subject's batch the symptom led to the experiment. */
  private long onsetNanos;

  /** When the checks last gave no reason for an experiment. */
  private long comparableAt;

  private boolean isCauseUnclear;

  Experiment(Peers peers, Duration timeout) {
    this.peers = peers;
    this.timeoutNanos = timeout.toNanos();
  }

  /** Returns the node that must have the old version for comparison; null if there is none. */
  @Nullable Peer control() {
    return isRestaged || subject == null || peers.hasLeft(subject) ? null : subject;
  }

  boolean isControlSettled() {
    return subject != null
        && subject.isIn(State.RETURNED)
        && subject.isHealthyFor(LASTING.toSeconds());
  }

  /** Returns whether a response only reports the rollback that the experiment has requested. */
  boolean explains(Peer peer, BatchResponse answer) {
    return peer.equals(subject)
        && answer.state() == State.RETURNED
        && answer.reason().isEmpty()
        && !answer.isFaulty();
  }

  /** See {@link BatchQuery#isCauseUnclear}. */
  boolean isCauseUnclear() {
    return isCauseUnclear;
  }

  /** Records that all gates have passed. The next batch is the control, if there is one. */
  void nextBatch(long now) {
    subject = control();
    isRestaged = subject != null;
    changedAt = now;
  }

  Optional<String> describe() {
    return Optional.ofNullable(control())
        .map(peer -> "inconclusive, so " + peer.name + " rolls back for comparison");
  }

  /** Returns whether all updated services are affected, and have instances without the version. */
  boolean isShared(Set<String> affected) {
    Set<String> updated = new HashSet<>();
    peers.offered().forEach(peer -> updated.addAll(peer.served));
    return !updated.isEmpty()
        && updated.stream()
            .allMatch(service -> affected.contains(service) && !unchanged(service).isEmpty());
  }

  /** Returns whether a service of an updated node has had no instance in rotation. */
  boolean isBlind() {
    return peers.offered().stream()
        .flatMap(peer -> peer.down.stream())
        .anyMatch(service -> peers.serving(service).isEmpty());
  }

  private List<Peer> unchanged(String service) {
    return peers.serving(service).stream()
        .filter(peer -> !peer.isOffered || peer.equals(control()))
        .toList();
  }

  /**
   * Reacts to a lasting symptom that no comparison explains. The last instance in rotation is not
   * restarted while others are down.
   *
   * @param node the updated node whose rollback is most likely to help
   */
  void investigate(Rollout rollout, String node, String found, long now) {
    if (subject == null) {
      Peer peer = Objects.requireNonNull(peers.get(node));
      if (peers.planner().isLastInRotation(peer.nodePosition())) {
        return;
      }
      subject = peer;
      symptom = found;
      hasHelped = true;
      isOnlyInstance =
          peer.served.isEmpty()
              || peer.served.stream()
                  .anyMatch(service -> unchanged(service).equals(peers.serving(service)));
      changedAt = now;
      onsetNanos =
          peer.offeredAt == null ? timeoutNanos : Math.min(timeoutNanos, now - peer.offeredAt);
    } else if (!isRestaged) {
      hasHelped &= !isControlSettled();
    } else if (hasHelped && isOnlyInstance) {
      rollout.fail(
          RolloutFailure.byGate(
              subject.name,
              "the fault ended with the old version and returned with the new one: " + found));
    }
  }

  /**
   * Compares the health of the nodes, and enforces the timeout.
   *
   * @return why the batch must wait; empty if it need not
   */
  Optional<String> verify(Rollout rollout, long now) {
    compareHealth(rollout, now);
    if (subject == null || peers.hasLeft(subject)) {
      return Optional.empty();
    }
    boolean isBack = subject.isIn(State.RETURNED) && subject.isHealthyFor(0);
    if (isRestaged
        && subject.isIn(State.RETURNED)
        && subject.heardAt - changedAt > LASTING.toNanos()) {
      rollout.fail(
          RolloutFailure.inconclusive(
              subject.name
                  + " cannot be updated again after the comparison, because serf-handler has restarted there or is an earlier release"));
    } else if (!isRestaged && !isBack && now - changedAt > timeoutNanos) {
      rollout.fail(RolloutFailure.inconclusive(symptom));
    }
    return isRestaged && hasHelped && now - changedAt < onsetNanos
        ? Optional.of("waiting to see whether the fault returns")
        : Optional.empty();
  }

  private void compareHealth(Rollout rollout, long now) {
    isCauseUnclear = false;
    Peer uncompared = null;
    for (Peer peer : peers.select(Peer::isBroken)) {
      boolean hasRelapsed = Objects.requireNonNull(peer.answer).seconds() == BatchResponse.RELAPSED;
      for (String service : peer.served) {
        List<Peer> unchanged = unchanged(service);
        if (!unchanged.isEmpty()) {
          isCauseUnclear |= isHalfDown(service, unchanged) && !peer.services.contains(service);
        } else if (hasRelapsed && isHalfDown(service, peers.serving(service))) {
          isCauseUnclear = true;
          uncompared = peer;
        }
      }
    }
    if (uncompared == null) {
      comparableAt = now;
    } else if (now - comparableAt >= LASTING.toNanos()) {
      investigate(
          rollout, uncompared.name, Objects.requireNonNull(uncompared.answer).reasonText(), now);
    }
  }

  private static boolean isHalfDown(String service, List<Peer> nodes) {
    return 2 * nodes.stream().filter(peer -> !peer.services.contains(service)).count()
        >= nodes.size();
  }
}
