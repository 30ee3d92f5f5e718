package io.github.serfhandler.config;

import java.util.Optional;

/**
 * Chooses the next version number of a key, for every kind of publisher. Immutable.
 *
 * <pre>{@code
 * long number = NextVersion.of(replica, key).atLeast(revision).number();
 * }</pre>
 *
 * @param taken the highest number that was published, rejected, purged or rolled back for good; -1
 *     if there is none
 * @param staged the highest number that a rolling update has used; -1 if there is none
 */
public record NextVersion(long taken, long staged) {
  /**
   * The largest plausible jump in version numbers. It allows for counters and for dates such as
   * 20261217.
   */
  public static final long MAX_STEP = 1_000_000_000;

  /** The choice for a key that has never had a version. */
  public static final NextVersion FIRST = new NextVersion(-1, -1);

  /** Returns the choice that follows from this node's files. */
  public static NextVersion of(LocalStore store, Key key) throws InterruptedException {
    return of(store, key, store.newest(key));
  }

  /** Like {@link #of(LocalStore, Key)}, for a caller that has read the newest version. */
  public static NextVersion of(LocalStore store, Key key, Optional<Version> newest)
      throws InterruptedException {
    NextVersion next =
        FIRST
            .above(newest.map(Version::number).orElse(-1L))
            .above(RollbackMarker.last(store, key))
            .above(PurgeMarker.last(store, key));
    return store.staged(key).map(one -> next.withStaged(one.version().number())).orElse(next);
  }

  /** Returns the choice that follows from this node's files and from the messages it has seen. */
  public static NextVersion of(LocalReplica replica, Key key) throws InterruptedException {
    NextVersion next = of(replica.store(), key);
    long missing = replica.missingNumber(key);
    if (next.isPlausible(missing)) {
      next = next.above(missing);
    }
    for (RolloutProgress rollout : replica.progress()) {
      if (rollout.key().equals(key)) {
        next = next.withStaged(rollout.version());
      }
    }
    return next;
  }

  /** Returns a choice that also exceeds a number which is taken. */
  public NextVersion above(long number) {
    return new NextVersion(Math.max(taken, number), staged);
  }

  /** Returns a choice that is not below a number, such as the revision of a source. */
  public NextVersion atLeast(long number) {
    return above(number - 1);
  }

  /** Returns a choice that also knows of a staged or rolled-back number, if that is plausible. */
  public NextVersion withStaged(long number) {
    return isPlausible(number) ? new NextVersion(taken, Math.max(staged, number)) : this;
  }

  /** Returns whether a number that any member can claim leaves enough room for later versions. */
  public boolean isPlausible(long number) {
    return number <= Math.max(0, taken) + MAX_STEP && number < Version.MAX_NUMBER;
  }

  /** Returns the number of a publication, which thereby ends any rolling update of the key. */
  public long number() {
    return Math.max(0, Math.max(taken, staged)) + 1;
  }

  /**
   * Returns the number with which a rolling update begins. It is that of the last one, which can
   * thus be resumed. If the nodes have rolled that back, the coordinator moves on to the next.
   */
  public long rollingNumber() {
    return Math.max(Math.max(0, taken) + 1, staged);
  }

  /** Returns whether a number above a version is in use, so that the version may not last. */
  public boolean isBeyond(Optional<Version> version) {
    return Math.max(taken, staged) > version.map(Version::number).orElse(-1L);
  }
}
