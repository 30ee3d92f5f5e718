package io.github.serfhandler.app.agent;

import io.github.serfhandler.exec.HeartbeatSender;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.RunQueueWait;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells systemd and {@code /health/live} that the daemon has started and does not hang.
 * Thread-safe.
 *
 * <p>The daemon hangs if a step of a {@linkplain #watch watched task} has run for {@link #OVERDUE}.
 * A restart helps neither a daemon that waits for its disk nor one that waits for CPU time, and
 * would interrupt DNS and the API. Such a step therefore does not count. If the whole process is
 * stopped, the heartbeats end too.
 *
 * <p>The unit sets {@code WATCHDOG_USEC} instead of {@code WatchdogSec}, so that the first
 * heartbeat starts the timer: a slow start is never interrupted, and neither is a daemon that
 * cannot send heartbeats.
 */
final class Watchdog implements AutoCloseable {
  static final Duration OVERDUE = Duration.ofSeconds(10);

  private static final Duration MAX_INTERVAL = Duration.ofSeconds(15);
  private static final Duration RETRY = Duration.ofSeconds(2);

  private static final Problem HANGS =
      Problem.critical(ProblemCode.DISCOVERY_FAILING, "a part of serf-handler hangs")
          .because("files, DNS and the API may be out of date; the log shows where it hangs")
          .fix("unless systemd does so within a minute, restart serf-handler");

  /** A step in progress. */
  private record Step(Thread thread, long begin) {}

  private final Scheduler scheduler;
  private final Map<String, Step> steps = new ConcurrentHashMap<>();
  private final WorkerThread worker;
  private final BooleanSupplier isWaiting;
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());

  private volatile @Nullable HeartbeatSender sender;
  private volatile boolean isReady;

  // Confined to the task that sends the heartbeats.
  private @Nullable Step logged;
  private boolean isMeasuring;
  private boolean isArmed;
  private boolean isFailing;

  /**
   * Creates a watchdog that sends no heartbeats yet.
   *
   * @param isWaiting returns whether the process has waited for its disk or for CPU time since the
   *     last call
   */
  Watchdog(Scheduler scheduler, BooleanSupplier isWaiting) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.WATCHDOG);
    this.isWaiting = isWaiting;
  }

  static Watchdog ofThisProcess(Scheduler scheduler) {
    RunQueueWait cpu = new RunQueueWait();
    return new Watchdog(scheduler, () -> cpu.isMostOfTheTime() || DiskAccess.stalled().isPresent());
  }

  /** Wraps a task whose steps are short unless the daemon hangs. */
  WorkerThread.Task watch(String name, WorkerThread.Task task) {
    return () -> {
      Step step = new Step(Thread.currentThread(), scheduler.nanoTime());
      steps.put(name, step);
      try {
        return task.run();
      } finally {
        steps.remove(name, step);
      }
    };
  }

  /**
   * Starts the heartbeats.
   *
   * @param environment the variables of this process, in which systemd asks for heartbeats
   * @param heartbeat also receives each heartbeat
   */
  void start(Map<String, String> environment, Runnable heartbeat) {
    String socket = environment.getOrDefault("NOTIFY_SOCKET", "");
    String micros = environment.getOrDefault("WATCHDOG_USEC", "");
    boolean isRequested = micros.matches("[1-9][0-9]{5,11}");
    long interval =
        Math.min(
            MAX_INTERVAL.toNanos(),
            isRequested ? Long.parseLong(micros) * 1000 / 3 : Long.MAX_VALUE);
    HeartbeatSender systemd = new HeartbeatSender(socket, isRequested ? micros : "0");
    sender = systemd;
    worker.start(
        () -> {
          if (beginsMeasuring()) {
            return Math.min(RETRY.toNanos(), interval / 2);
          }
          if (hangs()) {
            return RETRY.toNanos();
          }
          heartbeat.run();
          boolean isDone = socket.isEmpty() || !isReady || notifySystemd(systemd) || !isArmed;
          return isDone ? interval : RETRY.toNanos();
        },
        Daemon.LOG);
  }

  /** Starts the heartbeats to systemd, each of which also says that the start is complete. */
  void reportReady() {
    isReady = true;
    worker.signal();
  }

  /**
   * Returns whether a step has newly become overdue, and if so starts to measure the waits that
   * would excuse it. Measuring reads a file for each thread, so a healthy daemon omits it.
   */
  boolean beginsMeasuring() {
    boolean wasMeasuring = isMeasuring;
    isMeasuring = steps.values().stream().anyMatch(this::isOverdue);
    if (wasMeasuring || !isMeasuring) {
      return false;
    }
    boolean unused = isWaiting.getAsBoolean();
    return true;
  }

  private boolean isOverdue(Step step) {
    return scheduler.nanoTime() - step.begin >= OVERDUE.toNanos();
  }

  /** Returns whether a step hangs, and logs where. Call {@link #beginsMeasuring} first. */
  boolean hangs() {
    boolean isExcused = !isMeasuring || isWaiting.getAsBoolean();
    for (Map.Entry<String, Step> one : steps.entrySet()) {
      Step step = one.getValue();
      if (isExcused || !isOverdue(step)) {
        continue;
      }
      List<StackTraceElement> stack = List.of(step.thread.getStackTrace());
      if (!stack.isEmpty() && !isInFileSystem(stack.get(0))) {
        if (!step.equals(logged)) {
          Daemon.LOG.log(Level.ERROR, "the task " + one.getKey() + " hangs at " + stack);
        }
        logged = step;
        problems.set(List.of(HANGS));
        return true;
      }
    }
    problems.set(List.of());
    return false;
  }

  /** Covers the few file operations that {@link DiskAccess} does not see. */
  private static boolean isInFileSystem(StackTraceElement frame) {
    return frame.isNativeMethod() && frame.getClassName().matches("sun\\.nio\\.fs\\..*|.*File.*");
  }

  private boolean notifySystemd(HeartbeatSender systemd) throws InterruptedException {
    Optional<String> failure =
        systemd.trySend() ? Optional.empty() : worker.interruptibly(systemd::connectAndSend);
    if (failure.isPresent()) {
      String summary = "cannot send a heartbeat to systemd's watchdog";
      Daemon.LOG.log(
          isFailing ? Level.DEBUG : Level.WARNING,
          Incident.fallback(ProblemCode.PROGRAM_MISSING, summary, summary + ": " + failure.get()));
    }
    isFailing = failure.isPresent();
    isArmed |= !isFailing;
    return !isFailing;
  }

  /** Returns a problem while a step hangs. */
  List<Problem> problems() {
    return problems.get();
  }

  Input problemChanges() {
    return problems;
  }

  @Override
  public void close() {
    worker.close();
    HeartbeatSender systemd = sender;
    if (systemd != null) {
      systemd.close();
    }
  }
}
