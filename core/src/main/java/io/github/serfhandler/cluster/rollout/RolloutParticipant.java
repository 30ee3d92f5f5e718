package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.cluster.rollout.BatchResponse.State;
import io.github.serfhandler.config.LentVersion;
import io.github.serfhandler.config.RolloutProgress.Place;
import io.github.serfhandler.config.Version;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A node's part in the rollouts of one key: whether it has a lent version, and until when. Has
 * neither clock nor files: the caller passes the time in nanoseconds and does what an {@link
 * Action} says. Not thread-safe.
 *
 * <p>The node takes a version when a {@link Window} lends it to its position. It gives it back
 *
 * <ul>
 *   <li>when a window says so;
 *   <li>at once if something that worked before fails with it, or does not work within the time
 *       that the publisher gives;
 *   <li>after two minutes without a word from the publisher, one turn after the other, see {@link
 *       #SLOT}. A node where something does not work does not wait.
 * </ul>
 *
 * <p>It never takes a number again that it has given back, so old messages have no effect. A newer
 * version that is published ends all of this.
 */
public final class RolloutParticipant {
  /** How long a publisher may be silent. */
  public static final Duration SILENCE = Duration.ofMinutes(2);

  /**
   * The time from one turn to the next when the publisher is silent: nobody asks then whether the
   * last turn works again, so it is the longest time that a node may take.
   */
  public static final Duration SLOT = Duration.ofMinutes(2);

  /** After so long without a word another publisher can continue. */
  static final Duration SUCCESSION = Duration.ofSeconds(10);

  private static final long SECOND = 1_000_000_000L;

  /** What the caller has to do. */
  public enum Action {
    /** Nothing. */
    NONE,
    /** Use the version of the message, then call {@link #taken} or {@link #rejected}. */
    TAKE,
    /** Use the published version again, then call {@link #gaveBack}. */
    GIVE_BACK
  }

  /** How the effects of the last change are, see {@link #observe}. */
  public enum Effects {
    /** Files, programs and services work, each checked since the change. */
    WORK,
    /** Something is not done yet. */
    PENDING,
    /** Something that worked before the change does not work any more. */
    FAILED
  }

  /** The last version that the node has had, or has; null before the first. */
  private @Nullable LentVersion lent;

  /** See {@link #ended}. */
  private long ended = -1;

  /** The last version that the node was asked about; null before the first. */
  private @Nullable Version asked;

  /** Who asked last. */
  private String askedBy = "";

  /** The place of this node in the order for {@link #asked}. */
  private String position = Window.LAST;

  /** Why the node does not accept {@link #asked}; empty if it does. */
  private String rejection = "";

  /** Why the lent version does not work yet, or was given back; empty if somebody said so. */
  private String reason = "";

  /** See {@link LentVersion#fault}. */
  private String fault = "";

  /** Whether other keys got a version at the same time, each of which may be the faulty one. */
  private boolean isJoint;

  private String publisher = "";
  private long heardAt;
  private long timeout = SILENCE.toNanos();

  /** Since when something is pending; meaningless while all works. */
  private long pendingSince;

  /** Since when all works; null if something does not. */
  private @Nullable Long worksSince;

  /** Creates the state of a node that has never had a lent version. */
  public RolloutParticipant() {}

  /**
   * Takes the state that an earlier process has left.
   *
   * @param heardAt when that process had the last message, in the time of this one
   */
  public void restore(LentVersion left, long heardAt, long now) {
    lent = left;
    reason = left.fault();
    this.heardAt = heardAt;
    pendingSince = left.isReturned() ? heardAt : now;
  }

  /** Returns the last version that the node has had, or has; null before the first. */
  public @Nullable LentVersion lent() {
    return lent;
  }

  /**
   * Returns whether the node has given a version back, and does not work with the published one
   * yet. Until then, another version must not begin. If it takes too long, the node is broken.
   */
  boolean isGoingBack(long now) {
    return lent != null && lent.isReturned() && worksSince == null && now - pendingSince <= timeout;
  }

  /** Returns whether this content has failed here, so that nobody has to wait for an answer. */
  boolean hasFailed(Version version) {
    return lent != null
        && lent.isReturned()
        && !lent.fault().isEmpty()
        && lent.version().hasContentOf(version);
  }

  /** Returns the part of this node in the rollout of the version with this number, for people. */
  Place place(long number) {
    return lent == null || lent.version().number() != number
        ? new Place(position, Place.WAITS)
        : new Place(lent.position(), lent.isReturned() ? Place.RETURNED : lent.turn());
  }

  /** Returns whether the node has a lent version. */
  public boolean isLent() {
    return lent != null && !lent.isReturned();
  }

  /**
   * Takes a message of a publisher.
   *
   * @param published the newest published version here; null if there is none
   * @param place the {@link Window#position} of this node; only the first one for a version counts,
   *     so that the order stays the same
   * @param rejected why this node does not accept the version; empty if it does
   */
  public Action heard(
      BatchQuery query, @Nullable Version published, String place, String rejected, long now) {
    published(published);
    Version next = query.version();
    if (published != null && next.number() <= published.number()) {
      return Action.NONE;
    }
    LentVersion last = lent;
    if (last != null && !last.isReturned()) {
      if (isForeign(query, last, now) || isOfEarlierTurn(query, last) || hasEnded(query)) {
        return Action.NONE;
      }
      listen(query, now);
      if (query.window().takesBack(last.position())) {
        reason = "";
        // Who ends a rollout by hand does not know its content.
        fault = next.deleted() ? "somebody has taken it back" : "";
        return Action.GIVE_BACK;
      }
      return Action.NONE;
    }
    if (hasEnded(query) || (last != null && next.number() <= last.version().number())) {
      return Action.NONE;
    }
    if (!next.equals(asked)) {
      asked = next;
      position = place;
      rejection = rejected;
    } else if (!query.publisher().equals(askedBy)) {
      rejection = rejected; // Somebody tries again, and a rule may have changed its mind.
    }
    askedBy = query.publisher();
    if (!rejection.isEmpty() || !query.window().lendsTo(position)) {
      return Action.NONE;
    }
    listen(query, now);
    return Action.TAKE;
  }

  /**
   * Returns whether the node needs the content for {@link #heard}: to check a version that it does
   * not know, or to use it.
   */
  boolean needsContent(BatchQuery query, @Nullable Version published) {
    Version next = query.version();
    LentVersion last = lent;
    boolean isOver =
        (published != null && next.number() <= published.number())
            || isLent()
            || (last != null && next.number() <= last.version().number());
    boolean isKnown = next.equals(asked) && query.publisher().equals(askedBy);
    return !isOver && (!isKnown || query.window().lendsTo(position));
  }

  private void listen(BatchQuery query, long now) {
    heardAt = now;
    if (!query.publisher().equals(publisher)) { // No signature covers it, so the first one counts.
      publisher = query.publisher();
      timeout = query.timeout().toNanos();
    }
  }

  /** Returns whether a message is not from who has lent the version, nor from a successor. */
  private boolean isForeign(BatchQuery query, LentVersion last, long now) {
    boolean isFree = publisher.isEmpty() || now - heardAt >= SUCCESSION.toNanos();
    return !query.isAbout(last.version())
        || !(isFree || query.publisher().equals(publisher) || query.window().isReturn());
  }

  /**
   * Returns whether a message is from before this node's turn, so that somebody has sent it again.
   * Questions and the end by hand belong to no turn.
   */
  private static boolean isOfEarlierTurn(BatchQuery query, LentVersion last) {
    return !query.version().deleted() && query.turn() > 0 && query.turn() < last.turn();
  }

  /** Ends the part in a rollout if its version, or a newer one, was published. */
  public void published(@Nullable Version published) {
    if (lent != null && published != null && published.number() >= lent.version().number()) {
      lent = null;
    }
  }

  /**
   * Takes the highest number that was taken back from all nodes, see {@link RolloutEnd}. What comes
   * about it or a lower one has been sent again, and only makes this node give it back.
   */
  void ended(long number) {
    ended = Math.max(ended, number);
  }

  private boolean hasEnded(BatchQuery query) {
    return query.version().number() <= ended
        && !query.version().deleted()
        && query.window().needsContent();
  }

  /** Returns what the node gets with a message that lends it a version. */
  public LentVersion next(BatchQuery query) {
    return new LentVersion(query.version(), query.turn(), position, query.from());
  }

  /**
   * The version of a message is in use.
   *
   * @param joint whether other keys got a version with the same message: then what does not work is
   *     no fault of this content, which may be tried again alone
   */
  void taken(BatchQuery query, boolean joint, long now) {
    isJoint = joint;
    lent = next(query);
    worksSince = null;
    pendingSince = now;
    reason = "";
  }

  /** The node does not accept the version of the last message, for this reason. */
  public void rejected(String why) {
    rejection = why;
  }

  /**
   * Takes how the effects of the last change are.
   *
   * @param what what does not work
   */
  public Action observe(Effects effects, String what, long now) {
    if (effects == Effects.WORK) {
      worksSince = worksSince == null ? (Long) now : worksSince;
    } else if (worksSince != null) {
      worksSince = null;
      pendingSince = now;
    }
    if (!isLent()) {
      return Action.NONE;
    }
    reason = what;
    boolean isLate = worksSince == null && now - pendingSince > timeout;
    if (effects != Effects.FAILED && !isLate) {
      return Action.NONE;
    }
    fault = isJoint ? "" : what;
    return Action.GIVE_BACK;
  }

  /** Returns what the silence of the publisher demands. */
  public Action due(long now) {
    if (!isLent() || remaining(now) > 0) {
      return Action.NONE;
    }
    fault = "";
    reason = "no word from the publisher for %d minutes".formatted(SILENCE.toMinutes());
    return Action.GIVE_BACK;
  }

  /** Returns the nanoseconds until a lent version has to be given back if nobody is heard. */
  public long remaining(long now) {
    int turn = lent == null || worksSince == null ? 1 : Math.max(1, lent.turn());
    return heardAt + SILENCE.toNanos() + (turn - 1) * Math.max(timeout, SLOT.toNanos()) - now;
  }

  /** The published version is in use again. */
  public void gaveBack(long now) {
    lent = lent == null ? null : lent.returned(fault);
    worksSince = null;
    pendingSince = now;
  }

  /** Returns why the lent version does not work, or was given back; empty if somebody said so. */
  String reason() {
    return reason;
  }

  /** Returns why the version must not be tried again, see {@link LentVersion#fault}. */
  String fault() {
    return fault;
  }

  /** Returns the answer to a message; null if the publisher does not need one. */
  public @Nullable BatchResponse answer(BatchQuery query, @Nullable Version published, long now) {
    BatchResponse answer = answer(query, published, query.version(), now);
    if (answer == null) {
      return null;
    }
    LentVersion last = lent;
    String known = last != null && hasFailed(query.version()) ? last.fault() : "";
    boolean isAboutLast = last != null && query.isAbout(last.version());
    return new BatchResponse(
        answer.state(),
        answer.usesKey(),
        answer.turn(),
        answer.seconds(),
        known.isEmpty() || isAboutLast ? answer.reason() : known,
        !known.isEmpty(),
        published == null || published.deleted());
  }

  private @Nullable BatchResponse answer(
      BatchQuery query, @Nullable Version published, Version next, long now) {
    if (published != null && next.number() <= published.number()) {
      boolean isOther = next.number() == published.number() && !next.equals(published);
      String other = isOther ? "another " : "";
      return answer(State.OTHER, "somebody has published " + other + published + " by now", now);
    }
    LentVersion last = lent;
    if (last != null && !last.isReturned()) {
      if (!query.isAbout(last.version()) || !query.publisher().equals(publisher)) {
        String other =
            "%s is on its way, from %s; wait for it, or end it: serf-handler config rollback %s %s"
                .formatted(last.version(), last.from(), query.key().product(), query.key().name());
        return answer(query.isAbout(last.version()) ? State.BUSY : State.OTHER, other, now);
      }
      boolean isAsked = worksSince == null || query.window().asks(last.position());
      return isAsked ? answer(State.LENT, reason, now) : null;
    }
    if (last != null && query.isAbout(last.version())) {
      boolean isAsked = !reason.isEmpty() || query.window().asks(last.position());
      return isAsked ? answer(State.RETURNED, reason, now) : null;
    }
    if (last != null && next.number() <= last.version().number()) {
      return answer(State.RETURNED, "it has had " + last.version() + " already", now);
    }
    if (hasEnded(query)) {
      return answer(State.RETURNED, "", now); // Somebody else has ended it.
    }
    if (!rejection.isEmpty()) {
      return answer(State.REJECTED, rejection, now);
    }
    return query.window().asks(position) ? answer(State.READY, "", now) : null;
  }

  private BatchResponse answer(State state, String why, long now) {
    long seconds = worksSince == null ? -1 : (now - worksSince) / SECOND;
    LentVersion last = lent;
    boolean isAboutLast =
        last != null && state != State.READY && state != State.REJECTED && state != State.OTHER;
    return last != null && isAboutLast
        ? new BatchResponse(
            state, last.position().startsWith(Window.FIRST), last.turn(), seconds, why)
        : new BatchResponse(state, position.startsWith(Window.FIRST), 0, seconds, why);
  }
}
