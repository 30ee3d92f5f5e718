package io.github.serfhandler.service.replication;

import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import java.lang.System.Logger;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Reads Serf's keyring file in the background, so that a stalled disk blocks no sender.
 * Thread-safe.
 *
 * <p>The file is read when it changes, and on request. From then until the disk has delivered the
 * keys, callers get none, because the earlier ones would hide a key rotation.
 */
final class KeyringReader implements AutoCloseable {
  /** Enough for a file in the page cache on a busy machine. A stall causes this wait only once. */
  private static final Duration BRIEF_WAIT = Duration.ofMillis(100);

  private final Supplier<List<byte[]>> file;
  private final WorkerThread worker;
  private final Logger log;
  private final Reactions reads;
  private final Trigger requests = new Trigger();

  /** The number of the latest request. */
  private final AtomicLong requested = new AtomicLong();

  /** The result of a read, and the number of the latest request for which it is current. */
  private record Result(long served, List<byte[]> keys) {
    List<byte[]> keysFor(long request) {
      return served < request ? List.of() : keys;
    }
  }

  private volatile Result last = new Result(0, List.of());

  KeyringReader(Scheduler scheduler, Supplier<List<byte[]>> file, Logger log) {
    this.worker = scheduler.worker(Activity.DIRECT_MESSAGES_KEYRING);
    this.reads = new Reactions(scheduler::nanoTime, this::invalidate);
    this.file = file;
    this.log = log;
    reads.add("keyring", Duration.ZERO, this::readFile);
  }

  /** Returns the keys of the last read; none if the file has changed since. Does not block. */
  List<byte[]> cached() {
    long request = requested.get();
    return last.keysFor(request);
  }

  private boolean isPending() {
    return requested.get() > last.served;
  }

  private void invalidate() {
    requested.incrementAndGet();
    worker.signal();
  }

  /** Returns the keys if they are available at once. Does not wait while a read is pending. */
  List<byte[]> readIfReady() {
    return isPending() ? List.of() : read(BRIEF_WAIT);
  }

  /** Returns the keys, the primary key first; none after the timeout or an interrupt. */
  List<byte[]> read(Duration timeout) {
    long request = requested.incrementAndGet();
    worker.startInterruptible(this::step, log);
    worker.signal();
    long end = System.nanoTime() + timeout.toNanos();
    try {
      synchronized (this) {
        while (last.served < request && end - System.nanoTime() > 0) {
          TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return last.keysFor(request);
  }

  private long step() {
    if (isPending()) {
      requests.fire();
    }
    return reads.run();
  }

  private void readFile() {
    requests.track();
    long request = requested.get();
    last = new Result(request, file.get());
    synchronized (this) {
      notifyAll();
    }
  }

  @Override
  public void close() {
    worker.close();
  }
}
