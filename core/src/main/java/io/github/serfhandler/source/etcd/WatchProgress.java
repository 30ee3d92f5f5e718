package io.github.serfhandler.source.etcd;

import io.github.serfhandler.source.etcd.KeyCounts.Part;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * What a watch has reported, and whether that is everything. Confined to one thread.
 *
 * <p>A watch can be dead without an end, for example behind a firewall, and etcd checks permissions
 * only when a watch is opened. Opening it again from time to time would detect both. But then etcd
 * reads everything that anybody has written since the last own change, and all writes wait for
 * that: half a second after 300,000 of them.
 *
 * <p>So the own keys are {@linkplain #isCurrent compared} instead. Their number and the revision of
 * the newest one change with every put and deletion. For example, 3 keys were reported, the newest
 * at revision 70. Etcd is at revision 90,000, has 3 keys and the newest at 70: the watch has missed
 * nothing, and a later one can start at 90,001. With 2 keys or the newest at 80,000, a change is on
 * its way or lost. If the watch is then silent for another pause, it is dead.
 *
 * <p>The pause between two comparisons grows from 5 to 30 s, as long as they find nothing.
 */
final class WatchProgress {
  /** The longest pause, as a multiple of the shortest. */
  static final int MAX_PAUSE = 6;

  /** Etcd would need much memory to find the newest of more keys. */
  static final long MAX_COMPARED = 20_000;

  /** The watch of more keys is dead after this time: etcd sends a sign of life every 10 minutes. */
  static final Duration MAX_SILENCE = Duration.ofMinutes(25);

  /** Asks etcd for the revision of the newest change of the keys in a range. */
  interface Newest {
    long of(KeyRange range) throws EtcdException, InterruptedException;
  }

  /** What was reported of a range: all changes up to a revision, and the number of keys then. */
  private record Reported(KeyRange range, long revision, long count) {}

  private final List<Reported> reported = new ArrayList<>();
  private final long minPause;
  private final LongSupplier nanoTime;
  private long pause;
  private long nextCheck;
  private long lastAnswer;

  /** Whether the last comparison found a change that the watch had not reported. */
  private boolean isSuspect;

  /** Begins after a listing, which reported these keys at this revision. */
  WatchProgress(List<Part> listed, long revision, Duration minPause, LongSupplier nanoTime) {
    for (Part part : listed) {
      reported.add(new Reported(part.range(), revision, part.count()));
    }
    this.minPause = minPause.toNanos();
    this.nanoTime = nanoTime;
    this.pause = this.minPause / 2; // Doubled by the comparison before the watch is opened.
    this.lastAnswer = nanoTime.getAsLong();
    this.nextCheck = lastAnswer + pause;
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

  /** Records a sign of life without changes. */
  void answered() {
    lastAnswer = nanoTime.getAsLong();
  }

  /**
   * Records changes that the watch has reported.
   *
   * @param range the index of their range
   * @param revision that of the last one
   * @param added how many keys were added; negative if more were deleted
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
   * @return false if only a new listing can tell what has changed
   */
  boolean isCurrent(KeyCounts now, Newest newest) throws EtcdException, InterruptedException {
    List<KeyRange> ranges = reported.stream().map(Reported::range).toList();
    if (!now.ranges().equals(ranges)) {
      return false; // The user may read more or less than before.
    }
    boolean isChanged = false;
    for (int i = 0; i < ranges.size(); i++) {
      Reported before = reported.get(i);
      if (now.revision() < before.revision()) {
        return false; // Restored from a backup, or rebuilt.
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
        ? nanoTime.getAsLong() - lastAnswer > MAX_SILENCE.toNanos()
        : count > 0 && newest.of(before.range()) > before.revision();
  }
}
