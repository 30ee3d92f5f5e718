package io.github.serfhandler.service.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Reads Serf's keyring file in the background, so that a stalled disk blocks no sender.
 * Thread-safe.
 *
 * <p>A caller gets only keys that were read after it asked, because an earlier result would hide a
 * key rotation. If the disk does not deliver them in time, the caller gets none.
 */
final class KeyringReader implements AutoCloseable {
  /** Enough for a file in the page cache on a busy machine. A stall causes this wait only once. */
  private static final Duration BRIEF_WAIT = Duration.ofMillis(100);

  private final Supplier<List<byte[]>> file;
  private final WorkerThread worker = WorkerThread.shared();
  private final Logger log;

  /** The number of the latest request. */
  @GuardedBy("this")
  private long requested;

  /** The number of the latest request for which {@link #keys} is current. */
  @GuardedBy("this")
  private long served;

  @GuardedBy("this")
  private List<byte[]> keys = List.of();

  KeyringReader(Supplier<List<byte[]>> file, Logger log) {
    this.file = file;
    this.log = log;
  }

  /** Returns the keys if they are available at once. Does not wait while a read is pending. */
  synchronized List<byte[]> readIfReady() {
    return served < requested ? List.of() : read(BRIEF_WAIT);
  }

  /** Returns the keys, the primary key first; none after the timeout or an interrupt. */
  synchronized List<byte[]> read(Duration timeout) {
    long request = ++requested;
    worker.startInterruptible("direct-messages-keyring", this::readFile, log);
    worker.signal();
    long end = System.nanoTime() + timeout.toNanos();
    try {
      while (served < request && end - System.nanoTime() > 0) {
        TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return served < request ? List.of() : keys;
  }

  private long readFile() {
    long request;
    synchronized (this) {
      if (served == requested) {
        return WorkerThread.NEVER;
      }
      request = requested;
    }
    List<byte[]> read = file.get();
    synchronized (this) {
      keys = read;
      served = request;
      notifyAll();
    }
    return WorkerThread.NEVER;
  }

  @Override
  public void close() {
    worker.close();
  }
}
