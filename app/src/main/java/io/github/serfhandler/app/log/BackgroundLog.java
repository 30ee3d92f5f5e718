package io.github.serfhandler.app.log;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.MetricSink;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Writes the daemon's log on a thread of its own, so that a full pipe or a stalled disk blocks no
 * thread that logs. Thread-safe. Each call of {@link #write} is one log entry.
 *
 * <p>Entries wait in memory up to {@link #MAX_BYTES}. Further entries are dropped and counted, and
 * a line in their place says how many are missing.
 */
public final class BackgroundLog extends OutputStream {
  static final int MAX_BYTES = 1 << 20;

  private static final long STALLED_NANOS = Duration.ofSeconds(8).toNanos();
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private static final Problem STALLED =
      Problem.warning(ProblemCode.LOG_STALLED, "the log of serf-handler is stalled")
          .because("its standard error is not being read, so log lines are delayed or dropped")
          .fix("check journald, the container's log driver, or the disk of the log file");

  private final Scheduler scheduler;
  private final Trigger starts = new Trigger();
  private final OutputStream target;

  /** Has a thread only while there is something to write, and for a short time afterwards. */
  private final ThreadPoolExecutor writer;

  @GuardedBy("this")
  private final Queue<byte[]> entries = new ArrayDeque<>();

  @GuardedBy("this")
  private int bytes;

  /** The entries that were dropped since the queue was last empty. */
  @GuardedBy("this")
  private long missing;

  private final LongAdder dropped = new LongAdder();

  /** When the write in progress began; null if no thread is writing. Set under the lock. */
  private volatile @Nullable Long busySince;

  /** The thread that logs the last entry; null before {@link #endWith}. */
  private volatile @Nullable Thread lastWriter;

  private volatile boolean hasEnded;

  BackgroundLog(Scheduler scheduler, OutputStream target) {
    this.scheduler = scheduler;
    this.writer = scheduler.executor(Activity.LOG, /* maxTasks= */ 1);
    this.target = target;
    writer.setKeepAliveTime(2, TimeUnit.SECONDS);
  }

  /** Sends the entries of all loggers through a new instance, until it is closed. */
  public static BackgroundLog install(Scheduler scheduler) {
    BackgroundLog log = new BackgroundLog(scheduler, StderrLoggerFinder.target);
    StderrLoggerFinder.redirect(log);
    return log;
  }

  @Override
  public void write(int oneByte) {
    write(new byte[] {(byte) oneByte}, 0, 1);
  }

  @Override
  public void write(byte[] entry, int offset, int length) {
    if (enqueue(entry, offset, length)) {
      try {
        starts.fire();
        writer.execute(this::drain);
      } catch (OutOfMemoryError | RejectedExecutionException e) {
        drain(); // No thread can be started, and the log is needed to find out why.
      }
    }
  }

  /** Queues or drops an entry, and returns whether the caller must start the writing. */
  private synchronized boolean enqueue(byte[] entry, int offset, int length) {
    if (hasEnded || (lastWriter != null && !Thread.currentThread().equals(lastWriter))) {
      return false;
    }
    if (missing > 0 || (bytes > 0 && bytes + length > MAX_BYTES)) {
      missing++;
      dropped.increment();
    } else {
      entries.add(Arrays.copyOfRange(entry, offset, offset + length));
      bytes += length;
    }
    if (busySince != null) {
      return false;
    }
    busySince = scheduler.nanoTime();
    return true;
  }

  /**
   * Logs the last entry of a process that is about to exit. Later entries are discarded, also after
   * {@link #close}: they come from threads that the shutdown has interrupted but not waited for.
   */
  public void endWith(Runnable lastEntry) {
    lastWriter = Thread.currentThread();
    lastEntry.run();
    hasEnded = true;
  }

  private void drain() {
    for (byte[] entry = next(); entry != null; entry = next()) {
      try {
        target.write(entry);
        target.flush();
      } catch (IOException closed) {
        // Standard error is closed: there is no place left to report it.
      }
    }
  }

  /** Returns the next entry to write; null if there is none. */
  private byte @Nullable [] next() {
    long count;
    synchronized (this) {
      byte[] entry = entries.poll();
      busySince = entry == null && missing == 0 ? null : scheduler.nanoTime();
      notifyAll();
      if (entry != null) {
        bytes -= entry.length;
        return entry;
      }
      count = missing;
      missing = 0;
    }
    return count == 0 ? null : reportMissing(count);
  }

  private byte[] reportMissing(long count) {
    String text = count + " log lines were dropped, because the log was not being read";
    StderrLoggerFinder.incidents.accept(
        Incident.loss(ProblemCode.LOG_STALLED, "log lines were dropped", text));
    return (LogLine.of(scheduler.clock().millis(), Level.WARNING, "log: " + text) + "\n")
        .getBytes(UTF_8);
  }

  /** Returns a warning while a write does not return. */
  public List<Problem> problems() {
    Long since = busySince;
    return since != null && Reactions.isDue(since + STALLED_NANOS - scheduler.nanoTime())
        ? List.of(STALLED)
        : List.of();
  }

  public Input problemChanges() {
    return starts;
  }

  /** Adds the number of dropped entries to the metrics. */
  public void collect(MetricSink sink) {
    sink.counter(
        "serf_handler_log_dropped_total",
        "Log messages that were dropped because the log was not being read.",
        dropped.sum());
  }

  /**
   * Waits a moment for the remaining entries, and makes the loggers write directly again. If the
   * log is stalled, they do not, so that the process can exit. Nor do they after {@link #endWith}.
   */
  @Override
  public synchronized void close() {
    long end = System.nanoTime() + CLOSE_TIMEOUT.toNanos();
    try {
      while (busySince != null && end - System.nanoTime() > 0) {
        wait((end - System.nanoTime()) / 1_000_000 + 1);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (busySince == null && !hasEnded && equals(StderrLoggerFinder.target)) {
      StderrLoggerFinder.redirect(target);
    }
  }
}
