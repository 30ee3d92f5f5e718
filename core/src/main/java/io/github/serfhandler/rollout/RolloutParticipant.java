package io.github.serfhandler.rollout;

import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.RolloutProgress.NodeState;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.rollout.BatchResponse.State;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A node's state machine for the rolling updates of one key: whether it has a staged version, and
 * until when. It uses neither clock nor files: the caller passes the time in nanoseconds and
 * performs the returned {@link Action}. Not thread-safe.
 *
 * <p>The node stages a version when a {@link Window} covers its position. It rolls the version
 * back:
 *
 * <ul>
 *   <li>when a window tells it to, or is not healthy when any rollback begins;
 *   <li>if something that was healthy before fails with the version, or is not healthy within the
 *       publisher's timeout. While the publisher reports that the cause is unclear, a failing check
 *       may recover, and no failure is remembered;
 *   <li>after two minutes without a message from the publisher, one batch after another (see {@link
 *       #ROLLBACK_INTERVAL}). An unhealthy node does not wait for its slot.
 * </ul>
 *
 * <p>The node never stages a version number that it has rolled back, so old messages have no
 * effect. Only the publisher that requested the rollback can undo it, in a later batch; see {@link
 * Experiment}. Any publication of the key ends the rolling update.
 */
public final class RolloutParticipant {
  /** How long a publisher may be silent before nodes start to roll back. */
  public static final Duration PUBLISHER_TIMEOUT = Duration.ofMinutes(2);

  /**
   * The interval between the rollbacks of successive batches when the publisher is silent. Nothing
   * then checks whether the previous batch has recovered, so this is the longest time that a node
   * may take.
   */
  public static final Duration ROLLBACK_INTERVAL = Duration.ofMinutes(2);

  /** How long a publisher must be silent before another publisher may take over. */
  static final Duration TAKEOVER_DELAY = Duration.ofSeconds(10);

  private static final long SECOND = 1_000_000_000L;
  private static final String ABORTED = "the version was rolled back manually";

  /** The time that the publisher needs to learn of a failure, and to respond. */
  private static final long REPLY_NANOS = Rollout.ROUND.multipliedBy(5).toNanos();

  /** The action that the caller must perform. */
  public enum Action {
    /** Do nothing. */
    NONE,
    /** Stage the version from the message, then call {@link #onStaged} or {@link #rejected}. */
    TAKE,
    /** Roll back to the published version, then call {@link #onRolledBack}. */
    ROLL_BACK
  }

  /** The outcome of the last change; see {@link #observe}. */
  public enum Effects {
    /** Files, programs and services are healthy, and each has been checked since the change. */
    WORK,
    /** The change is still being applied or checked. */
    PENDING,
    /** Something that was healthy before the change has failed. */
    FAILED
  }

  /** The current or most recent staged version; null before the first. */
  private @Nullable StagedVersion stagedVersion;

  /** The highest version number that was rolled back on all nodes; see {@link #ended}. */
  private long ended = -1;

  /** The version in the most recent query; null before the first. */
  private @Nullable Version asked;

  /** The publisher that sent the most recent query. */
  private String askedBy = "";

  /** This node's position in the update order for {@link #asked}. */
  private String position = Window.LAST;

  /** Why the node rejects {@link #asked}; empty if it accepts the version. */
  private String rejection = "";

  /**
   * Why the staged version is not healthy yet or was rolled back; empty if the rollback was
   * requested.
   */
  private String reason = "";

  /** See {@link StagedVersion#fault}. */
  private String fault = "";

  /** Whether other keys were staged at the same time, so that any of them may be the faulty one. */
  private boolean isJoint;

  private String publisher = "";
  private long heardAt;
  private long timeout = PUBLISHER_TIMEOUT.toNanos();

  /** Since when the node has been waiting to become healthy; meaningless while it is healthy. */
  private long pendingSince;

  /** Since when the node has been healthy; null if it is not. */
  private @Nullable Long healthySince;

  /** When the grace period of a failing check began; null if there is none. */
  private @Nullable Long relapsedAt;

  /** See {@link BatchQuery#isCauseUnclear}. */
  private boolean isCauseUnclear;

  /** The last batch in which the publisher has requested a rollback; 0 if it has not. */
  private int rollbackBatch;

  /**
   * Restores the state that an earlier process left behind.
   *
   * @param heardAt when that process received its last message, converted to this process's clock
   */
  public void restore(StagedVersion left, long heardAt, long now) {
    stagedVersion = left;
    reason = left.fault();
    this.heardAt = heardAt;
    pendingSince = left.isReturned() ? heardAt : now;
  }

  /** Returns the current or most recent staged version; null before the first. */
  public @Nullable StagedVersion stagedVersion() {
    return stagedVersion;
  }

  /**
   * Returns whether the node has rolled back and is not yet healthy with the published version. No
   * other rolling update may start until then. After the timeout, the node counts as broken and
   * this returns false.
   */
  boolean isRollingBack(long now) {
    return stagedVersion != null
        && stagedVersion.isReturned()
        && healthySince == null
        && now - pendingSince <= timeout;
  }

  /**
   * Returns whether this content has already failed on this node, so that the outcome is known
   * without waiting.
   */
  boolean hasFailed(Version version) {
    return stagedVersion != null
        && stagedVersion.isReturned()
        && !stagedVersion.fault().isEmpty()
        && stagedVersion.version().hasContentOf(version);
  }

  /**
   * Returns this node's position and state in the rolling update of the given version number, for
   * display.
   */
  NodeState nodeState(long number) {
    return stagedVersion == null || stagedVersion.version().number() != number
        ? new NodeState(position, NodeState.WAITS)
        : new NodeState(
            stagedVersion.position(),
            stagedVersion.isReturned() ? NodeState.RETURNED : stagedVersion.batch());
  }

  /** Returns whether a version is currently staged. */
  public boolean isStaged() {
    return stagedVersion != null && !stagedVersion.isReturned();
  }

  /** Returns whether this key and another of the same product are staged for the same update. */
  boolean isStagedWith(RolloutParticipant other) {
    return stagedVersion != null
        && other.stagedVersion != null
        && isStaged()
        && other.isStaged()
        && stagedVersion.version().number() == other.stagedVersion.version().number();
  }

  /**
   * Processes a query from a publisher.
   *
   * @param published the newest published version on this node; null if there is none
   * @param sortKey this node's {@link Window#position}; only the first value for a version is used,
   *     so that the order is stable
   * @param rejected why this node rejects the version; empty if it accepts it
   */
  public Action onQuery(
      BatchQuery query, @Nullable Version published, String sortKey, String rejected, long now) {
    published(published);
    Version next = query.version();
    if (published != null && next.number() <= published.number()) {
      return Action.NONE;
    }
    StagedVersion last = stagedVersion;
    if (last != null && !last.isReturned()) {
      if (isForeign(query, last, now) || isOfEarlierBatch(query, last) || hasEnded(query)) {
        return Action.NONE;
      }
      listen(query, now);
      if (query.window().rollsBack(last.position())
          || (query.window().aborts() && healthySince == null)) {
        reason = "";
        rollbackBatch = query.batch();
        // A manual abort does not know the content, so it is sent as a deletion.
        fault = next.deleted() ? ABORTED : "";
        return Action.ROLL_BACK;
      }
      return Action.NONE;
    }
    if (last != null
        && rollbackBatch > 0
        && query.isAbout(last.version())
        && query.window().isRollback()) {
      rollbackBatch = Math.max(rollbackBatch, query.batch());
      stagedVersion = next.deleted() ? last.returned(ABORTED) : last;
    }
    if (hasEnded(query) || isUsed(query)) {
      return Action.NONE;
    }
    if (!next.equals(asked)) {
      asked = next;
      position = last != null && query.isAbout(last.version()) ? last.position() : sortKey;
      rejection = rejected;
    } else if (!query.publisher().equals(askedBy)) {
      // Another publisher is retrying, and a validation rule may give a different result.
      rejection = rejected;
    }
    askedBy = query.publisher();
    if (!rejection.isEmpty() || !query.window().stagesOn(position)) {
      return Action.NONE;
    }
    listen(query, now);
    return Action.TAKE;
  }

  /**
   * Returns whether {@link #onQuery} needs the content, either to validate an unknown version or to
   * stage it.
   */
  boolean needsContent(BatchQuery query, @Nullable Version published) {
    Version next = query.version();
    boolean isOver =
        (published != null && next.number() <= published.number()) || isStaged() || isUsed(query);
    boolean isKnown = next.equals(asked) && query.publisher().equals(askedBy);
    return !isOver && (!isKnown || query.window().stagesOn(position));
  }

  /** Returns whether the node has rolled this number back for good, or a higher one. */
  private boolean isUsed(BatchQuery query) {
    StagedVersion last = stagedVersion;
    if (last == null || query.version().number() > last.version().number()) {
      return false;
    }
    boolean endsExperiment =
        rollbackBatch > 0 && query.batch() > rollbackBatch && query.publisher().equals(publisher);
    return !(endsExperiment && query.isAbout(last.version()) && last.fault().isEmpty());
  }

  private void listen(BatchQuery query, long now) {
    isCauseUnclear = query.isCauseUnclear();
    heardAt = now;
    // The timeout is not signed, so only a publisher's first value is used.
    if (!query.publisher().equals(publisher)) {
      publisher = query.publisher();
      timeout = query.timeout().toNanos();
    }
  }

  /**
   * Returns whether a message is neither from the publisher that staged the version nor from a
   * legitimate successor.
   */
  private boolean isForeign(BatchQuery query, StagedVersion last, long now) {
    boolean isFree = publisher.isEmpty() || now - heardAt >= TAKEOVER_DELAY.toNanos();
    return !query.isAbout(last.version())
        || !(isFree || query.publisher().equals(publisher) || query.window().isRollback());
  }

  /**
   * Returns whether a message predates this node's batch and must therefore be a replay. Status
   * requests and manual aborts belong to no batch.
   */
  private static boolean isOfEarlierBatch(BatchQuery query, StagedVersion last) {
    return !query.version().deleted() && query.batch() > 0 && query.batch() < last.batch();
  }

  /** Clears the staged version if that version or a newer one has been published. */
  public void published(@Nullable Version published) {
    if (stagedVersion != null
        && published != null
        && published.number() >= stagedVersion.version().number()) {
      stagedVersion = null;
    }
  }

  /** Records that a publication, which may have a lower number, has replaced the staged version. */
  void onReplaced() {
    stagedVersion = null;
  }

  /**
   * Records the highest version number that was rolled back on all nodes; see {@link
   * RollbackMarker}. A message about that number or a lower one is a replay, and can only make this
   * node roll back.
   */
  void ended(long number) {
    ended = Math.max(ended, number);
  }

  private boolean hasEnded(BatchQuery query) {
    return query.version().number() <= ended
        && !query.version().deleted()
        && query.window().needsContent();
  }

  /** Returns the staged version that results from a query. */
  public StagedVersion next(BatchQuery query) {
    return new StagedVersion(query.version(), query.batch(), position, query.from());
  }

  /**
   * Records that the version from a query has been staged.
   *
   * @param joint whether the same message staged other keys too. A failure is then not attributed
   *     to this content, which may be retried on its own
   */
  void onStaged(BatchQuery query, boolean joint, long now) {
    isJoint = joint;
    rollbackBatch = 0;
    fault = "";
    stagedVersion = next(query);
    healthySince = null;
    pendingSince = now;
    reason = "";
  }

  /** Records why the node rejects the version from the last query. */
  public void rejected(String why) {
    rejection = why;
  }

  /** Processes the observed outcome of the last change. */
  Action observe(NodeEffects.Observation seen, long now) {
    if (seen.graceNanos() == 0 || !isStaged()) {
      relapsedAt = null;
    } else if (relapsedAt == null || isCauseUnclear) {
      relapsedAt = now;
    }
    if (seen.effects() == Effects.WORK) {
      healthySince = healthySince == null ? (Long) now : healthySince;
    } else if (healthySince != null) {
      healthySince = null;
      pendingSince = now;
    }
    if (!isStaged()) {
      return Action.NONE;
    }
    reason = seen.reason();
    boolean hasGrace = relapsedAt != null && now - relapsedAt < seen.graceNanos() + REPLY_NANOS;
    boolean isLate = healthySince == null && now - pendingSince > timeout;
    if ((seen.effects() != Effects.FAILED || hasGrace) && !isLate) {
      return Action.NONE;
    }
    fault = isJoint || isCauseUnclear ? "" : reason;
    return Action.ROLL_BACK;
  }

  /** Sets the {@link #reason} and the {@link #fault} of a rollback that is about to happen. */
  void explain(String why, String knownFault) {
    reason = why;
    fault = knownFault;
  }

  /**
   * Returns {@code ROLL_BACK} if the publisher has been silent for too long, otherwise {@code
   * NONE}.
   */
  public Action due(long now) {
    if (!isStaged() || remaining(now) > 0) {
      return Action.NONE;
    }
    fault = "";
    reason =
        "no message from the publisher for %d minutes".formatted(PUBLISHER_TIMEOUT.toMinutes());
    return Action.ROLL_BACK;
  }

  /**
   * Returns the nanoseconds until the staged version must be rolled back unless a message arrives.
   */
  public long remaining(long now) {
    int batch =
        stagedVersion == null || healthySince == null ? 1 : Math.max(1, stagedVersion.batch());
    return heardAt
        + PUBLISHER_TIMEOUT.toNanos()
        + (batch - 1) * Math.max(timeout, ROLLBACK_INTERVAL.toNanos())
        - now;
  }

  /** Records that the node has rolled back to the published version. */
  public void onRolledBack(long now) {
    stagedVersion = stagedVersion == null ? null : stagedVersion.returned(fault);
    relapsedAt = null;
    healthySince = null;
    pendingSince = now;
  }

  /**
   * Returns why the staged version is not healthy or was rolled back; empty if the rollback was
   * requested.
   */
  String reason() {
    return reason;
  }

  /** Returns why the version must not be tried again, see {@link StagedVersion#fault}. */
  String fault() {
    return fault;
  }

  /** Returns the response to a query; null if the publisher does not need one. */
  public @Nullable BatchResponse answer(BatchQuery query, @Nullable Version published, long now) {
    Status status = status(query, published);
    if (status == null) {
      return null;
    }
    StagedVersion last = stagedVersion;
    String known = last != null && hasFailed(query.version()) ? last.fault() : "";
    boolean isAboutLast = last != null && query.isAbout(last.version());
    StagedVersion shown =
        Set.of(State.LENT, State.BUSY, State.RETURNED).contains(status.state) ? last : null;
    long unhealthy = relapsedAt == null ? -1 : BatchResponse.RELAPSED;
    return new BatchResponse(
        status.state,
        (shown == null ? position : shown.position()).startsWith(Window.FIRST),
        shown == null ? 0 : shown.batch(),
        healthySince == null ? unhealthy : (now - healthySince) / SECOND,
        known.isEmpty() || isAboutLast ? status.reason : known,
        !known.isEmpty(),
        published == null || published.deleted(),
        Optional.empty());
  }

  /** The state of a query's version on this node, and the reason for it. */
  private record Status(State state, String reason) {}

  private @Nullable Status status(BatchQuery query, @Nullable Version published) {
    Version next = query.version();
    if (published != null && next.number() <= published.number()) {
      boolean isOther = next.number() == published.number() && !next.equals(published);
      String other = isOther ? "a different " : "";
      return new Status(
          State.OTHER, "another publisher has published " + other + published + " in the meantime");
    }
    StagedVersion last = stagedVersion;
    if (last != null && !last.isReturned()) {
      if (!query.isAbout(last.version()) || !query.publisher().equals(publisher)) {
        String other =
            "rolling update to %s is in progress, started on %s; wait for it, or abort it: serf-handler config rollback %s %s"
                .formatted(last.version(), last.from(), query.key().product(), query.key().name());
        return new Status(query.isAbout(last.version()) ? State.BUSY : State.OTHER, other);
      }
      boolean isAsked = healthySince == null || query.window().asks(last.position());
      return isAsked ? new Status(State.LENT, reason) : null;
    }
    if (last != null && query.isAbout(last.version())) {
      boolean isAsked = !reason.isEmpty() || query.window().asks(last.position());
      return isAsked ? new Status(State.RETURNED, reason) : null;
    }
    if (last != null && next.number() <= last.version().number()) {
      return new Status(State.RETURNED, "the node has already rolled back " + last.version());
    }
    if (hasEnded(query)) {
      return new Status(State.RETURNED, ""); // Another coordinator has rolled this version back.
    }
    if (!rejection.isEmpty()) {
      return new Status(State.REJECTED, rejection);
    }
    return query.window().asks(position) ? new Status(State.READY, "") : null;
  }
}
