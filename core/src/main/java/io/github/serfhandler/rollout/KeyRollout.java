package io.github.serfhandler.rollout;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RollbackMarker;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The state of one key's rolling update on this node, for {@link NodeRollouts}. Not thread-safe.
 */
final class KeyRollout {
  /** How long a problem is shown after this node has rolled a version back. */
  private static final long FAILURE_NANOS = Duration.ofMinutes(10).toNanos();

  private static final long SILENCE_NANOS = RolloutParticipant.TAKEOVER_DELAY.toNanos();

  /**
   * How long a rollback is shown as in progress after the last query. The publisher does not
   * announce the end of a rollback; it just stops querying.
   */
  private static final long ROLLBACK_NANOS = Rollout.ROUND.multipliedBy(2).toNanos();

  /**
   * A publisher that repeats its initial query within this time has not yet been accepted by all
   * nodes.
   */
  private static final long ASKED_AGAIN_NANOS =
      Rollout.ROUND.multipliedBy(3).dividedBy(4).toNanos();

  /** The time within which a version that all nodes accept reaches its first batch. */
  private static final long FIRST_BATCH_NANOS = Rollout.ROUND.multipliedBy(3).toNanos();

  final Key key;
  final RolloutParticipant participant = new RolloutParticipant();

  /**
   * The last change of the key; null before the first change, and once the node is healthy again
   * after a rollback.
   */
  NodeEffects.@Nullable Change change;

  /**
   * The last version that was validated. The next fields hold its publisher and the reason for its
   * rejection, which is empty if it was accepted.
   */
  private @Nullable Version checked;

  private String checkedFor = "";

  private String rejection = "";

  /** The progress according to the last message; null if the rolling update has ended. */
  @Nullable RolloutProgress progress;

  /**
   * The version that this node last accepted before any batch had started; null if there is none.
   */
  private @Nullable RolloutProgress accepted;

  private long acceptedAt;

  /** When the last message arrived. */
  long heardAt;

  /** Why this node rolled the last version back; empty if the rollback was requested. */
  String failure = "";

  /** Whether the key's published version came from a configuration source at the rollback. */
  boolean isFromSource;

  long failedAt;

  /** The published version at the last check; only valid if {@code isKnown}. */
  private @Nullable Version lastPublished;

  private boolean isKnown;

  /** Why the last attempt to restore the published version failed; empty if it succeeded. */
  String storeProblem = "";

  /** The phase of a rolling update that the history has last received. */
  private String phase = "";

  /** The history's entry for the end of the rollback in progress; otherwise empty. */
  String end = "";

  /** When fetched content that this node may be keeping was last needed; null if there is none. */
  @Nullable Long offeredAt;

  /** Why the last attempt to fetch the content failed; empty if none has failed. */
  String fetchProblem = "";

  /** What messages call the update. Only the first key of a set reports it; otherwise empty. */
  String subject;

  /** The content of a synthetic key, so that it is not parsed for each message; may be null. */
  @Nullable Parts parts;

  /** What the store had at {@link #readAt}, a value of {@link LocalStore#lastWrite}. */
  private Stored stored = new Stored(null, -1);

  private Object readAt = "";

  /** The keys of a version of a synthetic key. */
  record Parts(Version version, List<Update> updates) {}

  /**
   * What the store knows of a key.
   *
   * @param ended see {@link RollbackMarker}
   */
  record Stored(@Nullable Version published, long ended) {}

  /** Reads the store if it has changed, and forgets a staged version that has been replaced. */
  @CanIgnoreReturnValue
  Stored read(LocalStore store, Object lastWrite) throws InterruptedException {
    if (!lastWrite.equals(readAt)) {
      if (participant.isStaged() && store.staged(key).isEmpty()) {
        participant.onReplaced();
      }
      stored = new Stored(store.newest(key).orElse(null), RollbackMarker.last(store, key));
      readAt = lastWrite;
    }
    return stored;
  }

  KeyRollout(Key key) {
    this.key = key;
    this.subject = key.toString();
  }

  void accept(RolloutProgress next, long now) {
    if (accepted == null || now - acceptedAt >= FIRST_BATCH_NANOS) {
      accepted = next;
      acceptedAt = now;
    }
  }

  /**
   * Returns the rolling update of this key for which another key must wait; null if there is none.
   * If two rolling updates start at the same time, nodes hear of them in different orders. Both
   * publishers then retry, and the key whose name sorts first proceeds.
   */
  @Nullable RolloutProgress waitsFor(Key other, long now) {
    StagedVersion staged = participant.stagedVersion();
    if (staged != null
        && participant.isStaged()) { // The rolling update may have lost its coordinator.
      return new RolloutProgress(key, staged.version().number(), 1, 0, staged.from(), false);
    } else if (progress != null || accepted == null) {
      return progress == null || progress.isReturn() ? null : progress;
    }
    boolean goesFirst = accepted.key().name().compareTo(other.name()) < 0;
    return now - acceptedAt < (goesFirst ? FIRST_BATCH_NANOS : ASKED_AGAIN_NANOS) ? accepted : null;
  }

  /** Discards state that has become obsolete. */
  void forget(@Nullable Version published, long now) {
    participant.published(published);
    boolean isOver =
        progress != null && published != null && published.number() >= progress.version();
    boolean isReturn = progress != null && progress.isReturn();
    if (isOver || now - heardAt >= (isReturn ? ROLLBACK_NANOS : SILENCE_NANOS)) {
      progress = null;
    }
    // A version published without a rolling update can have a lower number than the rolled-back
    // one.
    boolean isReplaced = isKnown && !Objects.equals(published, lastPublished);
    if (participant.stagedVersion() == null
        || participant.isStaged()
        || isReplaced
        || now - failedAt >= FAILURE_NANOS) {
      failure = "";
    }
    isKnown = true;
    lastPublished = published;
  }

  boolean isOver() {
    return change == null && progress == null && failure.isEmpty() && end.isEmpty();
  }

  void addProblems(long now, List<Problem> problems) {
    StagedVersion staged = participant.stagedVersion();
    if (staged == null || subject.isEmpty()) {
      return;
    }
    String name = "%s version %d ".formatted(subject, staged.version().number());
    if (participant.isStaged() && now - heardAt >= SILENCE_NANOS) {
      problems.add(
          Problem.warning(
                  ProblemCode.ROLLOUT_ORPHANED,
                  name + "is staged, but its rolling update has no coordinator")
              .because(
                  "the publisher on %s has exited or cannot reach all nodes; without it, the nodes roll back to the published version automatically"
                      .formatted(staged.from()))
              .fix(
                  "publish it again to resume the update, or abort it: serf-handler config rollback %s %s"
                      .formatted(key.product(), key.name()))
              .naming(key.toString()));
    } else if (!failure.isEmpty()) {
      // A completed rollback is only a note. Anything that is still unhealthy is reported
      // separately.
      Severity severity = participant.isRollingBack(now) ? Severity.WARNING : Severity.NOTE;
      problems.add(
          Problem.of(severity, ProblemCode.ROLLOUT_ROLLED_BACK, name + "was rolled back")
              .because(failure)
              .fix(
                  isFromSource
                      ? "correct the value in its configuration source"
                      : "correct the value or the cause of the failure, and publish it again with --rolling")
              .naming(key.toString()));
    }
  }

  /** Tells the history if a query starts the rolling update or its rollback. */
  void recordPhase(BatchQuery query, Authorship note, BiConsumer<Key, String> history) {
    String name =
        "the rolling update of %s to version %d ".formatted(subject, query.version().number());
    String next = name + (query.window().isRollback() ? "is being rolled back" : "was started");
    boolean isNew =
        query.window().isRollback()
            ? !phase.equals(next)
            : query.window().stages() && !phase.startsWith(name);
    // A coordinator that takes over sends windows that roll back no node.
    if (isNew && !subject.isEmpty() && !query.window().after().equals(query.window().until())) {
      boolean isRollback = query.window().isRollback();
      phase = next;
      end = isRollback ? name + "has ended with a rollback" : "";
      String from = note.by().isEmpty() ? " from " + query.from() : "";
      history.accept(query.key(), next + from + note.describe());
    }
  }

  /** Returns whether a version has yet to pass the rules, which it does once per publisher. */
  boolean needsValidation(BatchQuery query) {
    return query.content().isPresent()
        && !(query.version().equals(checked) && query.publisher().equals(checkedFor));
  }

  void validated(BatchQuery query, String reason) {
    rejection = reason;
    checked = query.version();
    checkedFor = query.publisher();
  }

  /** Returns why this node rejects a version; empty if it accepts it. */
  String rejection(BatchQuery query) {
    return query.version().equals(checked) ? rejection : "";
  }

  /** Tells the history that a rollback has ended, once the publisher has stopped querying. */
  void recordEnd(long now, BiConsumer<Key, String> history) {
    if (!end.isEmpty() && now - heardAt >= ROLLBACK_NANOS && !participant.isStaged()) {
      history.accept(key, end);
      phase = end;
      end = "";
    }
  }
}
