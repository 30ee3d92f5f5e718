package io.github.serfhandler.source.etcd;

import io.github.serfhandler.source.etcd.KeyCounts.Part;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Tracks the changes that an etcd watch has reported, and detects a watch that has silently died.
 * Confined to one thread.
 *
 * <p>A watch can die without its connection closing, for example behind a firewall, and etcd checks
 * permissions only when a watch is opened. Reopening the watch periodically would detect both.
 * However, etcd would then read all writes to any key since the last change in the watched range,
 * and block other writes meanwhile: half a second after 300,000 writes.
 *
 * <p>The watched keys are therefore {@linkplain #isCurrent compared} instead. Every put or deletion
 * changes their number or their newest revision. For example, 3 keys were reported, the newest at
 * revision 70. If etcd is at revision 90,000 and has 3 keys with the newest at 70, the watch has
 * missed nothing, and a later watch can start at 90,001. If it has 2 keys, or the newest is at
 * 80,000, a change is in transit or lost. If the watch then stays silent for another interval, it
 * is dead.
 *
 * <p>The interval between comparisons grows from 5 to 30 s while they find no difference.
 */
final class WatchProgress {
  /** The maximum interval between comparisons, as a multiple of the minimum. */
  static final int MAX_PAUSE = 6;

  /**
   * Maximum number of keys for which the newest revision is queried. etcd would need too much
   * memory to sort more.
   */
  static final long MAX_COMPARED = 20_000;

  /**
   * Silence after which the watch of a range with more than {@link #MAX_COMPARED} keys is
   * considered dead. etcd sends a progress notification every 10 minutes.
   */
  static final Duration MAX_SILENCE = Duration.ofMinutes(25);

  /** Queries etcd for the newest modification revision in a range. */
  interface Newest {
    long of(KeyRange range) throws EtcdException, InterruptedException;
  }

  /**
   * The progress of one range: the revision up to which all changes were reported, and the number
   * of keys at that revision.
   */
  private record Reported(KeyRange range, long revision, long count) {}

  private final List<Reported> reported = new ArrayList<>();
  private final long minPause;
  private final LongSupplier nanoTime;
  private long pause;
  private long nextCheck;
  private long lastResponse;

  /** Whether the last comparison found a change that the watch had not reported. */
  private boolean isSuspect;

  /** Starts tracking after a listing that reported these ranges at this revision. */
  WatchProgress(List<Part> listed, long revision, Duration minPause, LongSupplier nanoTime) {
    for (Part part : listed) {
      reported.add(new Reported(part.range(), revision, part.count()));
    }
    this.minPause = minPause.toNanos();
    this.nanoTime = nanoTime;
    this.pause = this.minPause / 2; // The comparison before the watch is opened doubles this value.
    this.lastResponse = nanoTime.getAsLong();
    this.nextCheck = lastResponse + pause;
  }

  /** Returns the ranges with the revision at which their watch can start. */
  List<Start> starts() {
    return reported.stream().map(each -> new Start(each.range(), each.revision() + 1)).toList();
  }

  /** Where the watch of a range starts. Immutable. */
  record Start(KeyRange range, long revision) {}

  /** Returns the time until the next comparison; negative if it is due. */
  Duration untilCheck() {
    return Duration.ofNanos(nextCheck - nanoTime.getAsLong());
  }

  /** Records a progress notification without changes. */
  void answered() {
    lastResponse = nanoTime.getAsLong();
  }

  /**
   * Records changes that the watch has reported.
   *
   * @param range the index of their range
   * @param revision the revision of the last change
   * @param added the net number of added keys; negative if more were deleted
   */
  void changed(int range, long revision, long added) {
    answered();
    isSuspect = false;
    Reported before = reported.get(range);
    reported.set(
        range,
        new Reported(
            before.range(), Math.max(before.revision(), revision), before.count() + added));
  }

  /**
   * Compares the keys in etcd with the reported ones.
   *
   * @return false if a new listing is needed to find out what has changed
   */
  boolean isCurrent(KeyCounts now, Newest newest) throws EtcdException, InterruptedException {
    List<KeyRange> ranges = reported.stream().map(Reported::range).toList();
    if (!now.ranges().equals(ranges)) {
      return false; // The user's permissions have changed.
    }
    boolean isChanged = false;
    for (int i = 0; i < ranges.size(); i++) {
      Reported before = reported.get(i);
      if (now.revision() < before.revision()) {
        return false; // etcd was restored from a backup or rebuilt.
      }
      long count = now.parts().get(i).count();
      if (now.revision() > before.revision() && isChanged(before, count, newest)) {
        isChanged = true;
      } else {
        reported.set(i, new Reported(before.range(), now.revision(), count));
      }
    }
    boolean isDead = isChanged && isSuspect;
    isSuspect = isChanged;
    pause = isChanged ? minPause : Math.min(2 * pause, MAX_PAUSE * minPause);
    nextCheck = nanoTime.getAsLong() + pause;
    return !isDead;
  }

  private boolean isChanged(Reported before, long count, Newest newest)
      throws EtcdException, InterruptedException {
    if (count != before.count()) {
      return true;
    }
    return count > MAX_COMPARED
        ? nanoTime.getAsLong() - lastResponse > MAX_SILENCE.toNanos()
        : count > 0 && newest.of(before.range()) > before.revision();
  }
}
