package io.github.serfhandler.service.replication;

import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.RateLimiter;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the {@link RecordFiles} are written, and writes them in the background. Only one
 * thread at a time may use it, except for {@link #start} and {@link #changed}.
 */
final class RecordSaver {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.record");

  /** Minimum interval between writes of the record files while changes continue. */
  private static final long SAVE_NANOS = Duration.ofMillis(500).toNanos();

  /** Delay before the work that follows a change, so that messages and responses go out first. */
  static final long FOLLOW_UP_NANOS = Duration.ofMillis(25).toNanos();

  /** The interval between writes of this node's record, after the first few of a burst. */
  private static final long OWN_SAVE_NANOS = Duration.ofMillis(250).toNanos();

  private static final int OWN_SAVE_BURST = 3;

  private final RecordExchange exchange;
  private final NodeRecords records;
  private final LocalRecord own;
  private final RecordFiles files;
  private final BackgroundWriter writer;

  /** Whether a file has to be written. */
  private volatile boolean isUnsaved;

  /** Whether the next write includes the copies of other nodes, and syncs the own record. */
  private final AtomicBoolean isFullWrite = new AtomicBoolean();

  private boolean isChangeUnsaved;
  private final RateLimiter ownSaves;
  private @Nullable Long saveAt;
  private long savedAt;

  RecordSaver(
      Scheduler scheduler,
      RecordExchange exchange,
      NodeRecords records,
      LocalRecord own,
      RecordFiles files,
      long now) {
    this.writer = new BackgroundWriter(scheduler.worker(Activity.RECORD_FILES), this::write, LOG);
    this.exchange = exchange;
    this.records = records;
    this.own = own;
    this.files = files;
    this.savedAt = now;
    this.ownSaves = RateLimiter.every(OWN_SAVE_NANOS, OWN_SAVE_BURST, /* maxDebt= */ 0, now);
    own.onFlush(writer);
  }

  void start() {
    writer.start();
  }

  /** Notes that a copy or the list of readers has changed. */
  void changed() {
    isUnsaved = true;
  }

  /** Notes that a change of this node's record was sent. */
  void changeSent() {
    isChangeUnsaved = true;
  }

  /** Saves a sent change early, so that a restart does not briefly announce stale states. */
  long saveChange(long now) {
    if (isChangeUnsaved && ownSaves.waitAt(now) == 0) {
      isChangeUnsaved = false;
      ownSaves.add(1, now);
      writer.request();
    }
    return isChangeUnsaved ? ownSaves.waitAt(now) : WorkerThread.NEVER;
  }

  /**
   * Writes the record files after a delay that batches changes. Returns the nanoseconds until the
   * write is due.
   */
  long save(long now) {
    if (!isUnsaved) {
      return WorkerThread.NEVER;
    }

    long pause = Math.max(FOLLOW_UP_NANOS, savedAt + SAVE_NANOS - now);
    Long due = saveAt == null ? (Long) (now + pause) : saveAt;
    saveAt = due;
    if (due - now > 0) {
      return due - now;
    }
    savedAt = now;
    save();
    return WorkerThread.NEVER;
  }

  private void save() {
    saveAt = null;
    isUnsaved = false;
    exchange.forgetFormerMembers();
    isFullWrite.set(true);
    writer.request();
  }

  private void write() {
    boolean isFull = isFullWrite.getAndSet(false);
    files.writeCopy(records, exchange.self());
    files.keep(own, /* isUrgent= */ !isFull);
    if (isFull) {
      files.write(records, exchange.memberNames());
    }
  }

  /**
   * Saves what the next process needs to resume, and stops.
   *
   * @param isWorkerStopped whether no other thread can be saving, so that pending changes are saved
   */
  void close(boolean isWorkerStopped) {
    if (isUnsaved && isWorkerStopped) {
      save();
    }
    writer.close();
    if (!writer.isBusy() && !exchange.memberNames().isEmpty()) {
      writer.exclusively(() -> files.keepAtStop(own, records));
    }
  }
}
