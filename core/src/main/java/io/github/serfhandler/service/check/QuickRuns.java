package io.github.serfhandler.service.check;

import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;

/**
 * Schedules the extra runs of a check after its service's port has closed or opened. Not
 * thread-safe. The caller supplies the time from {@link System#nanoTime}.
 *
 * <p>After the port has closed, the check runs at once, and again 50 ms later if the connection was
 * refused. Two refusals in a row confirm that the service is gone. After the port has opened, the
 * check is repeated for up to a minute until it passes, at least once a second.
 */
final class QuickRuns {
  private static final long CONFIRM_PAUSE_NANOS = Duration.ofMillis(50).toNanos();
  private static final int REFUSALS = 2;

  /** Allows for a run that fails in another way because the process is still exiting. */
  private static final int MAX_CONFIRM_RUNS = 4;

  private static final long RISE_PAUSE_NANOS = Duration.ofMillis(100).toNanos();
  private static final long MAX_RECOVERY_NANOS = Duration.ofMinutes(1).toNanos();

  private enum Goal {
    NONE,
    CONFIRM,
    RECOVER
  }

  private enum Port {
    UNWATCHED,
    OPEN,
    CLOSED
  }

  private final Backoff recoveryPauses = new Backoff(Duration.ofMillis(200), Duration.ofSeconds(1));
  private Port port = Port.UNWATCHED;
  private Goal goal = Goal.NONE;
  private long begin;
  private long due;
  private int runs;
  private int refusals;

  /** Records the state of the port, and returns whether it has changed. */
  boolean seePort(boolean isOpen) {
    Port before = port;
    port = isOpen ? Port.OPEN : Port.CLOSED;
    return port != before;
  }

  void forgetPort() {
    port = Port.UNWATCHED;
    stop();
  }

  boolean isWatching() {
    return port != Port.UNWATCHED;
  }

  boolean isPortClosed() {
    return port == Port.CLOSED;
  }

  void confirm(long now) {
    start(Goal.CONFIRM, now);
  }

  void recover(long now) {
    start(Goal.RECOVER, now);
  }

  void stop() {
    goal = Goal.NONE;
  }

  private void start(Goal next, long now) {
    goal = next;
    begin = now;
    due = now;
    runs = 0;
    refusals = 0;
    recoveryPauses.reset();
  }

  /** Returns the nanoseconds until the next extra run. */
  long dueIn(long now) {
    return goal == Goal.NONE ? WorkerThread.NEVER : Math.max(0, due - now);
  }

  /**
   * Records a result of a check that is not critical, and returns whether it confirms that the port
   * is closed. A refusal in a regular run starts a confirmation too.
   */
  boolean confirms(CheckResult result, long startedAt, long now) {
    if (!isWatching()) {
      return false;
    }
    if (result.isRefused() && goal != Goal.CONFIRM) {
      confirm(startedAt);
    }
    if (goal == Goal.CONFIRM && startedAt - begin < 0) {
      return false; // The run began before the port closed.
    }
    refusals = result.isRefused() ? refusals + 1 : 0;
    due = now + CONFIRM_PAUSE_NANOS;
    boolean isConfirmed = refusals == REFUSALS;
    if (goal != Goal.CONFIRM || isConfirmed || !result.fails() || ++runs == MAX_CONFIRM_RUNS) {
      stop();
    }
    port = isConfirmed ? Port.CLOSED : port; // The watch may have missed a short outage.
    return isConfirmed;
  }

  /** Records a result after which the check is still critical. */
  void stillCritical(CheckResult result, long now) {
    if (goal != Goal.RECOVER || now - begin > MAX_RECOVERY_NANOS) {
      stop();
    }
    due = now + (result.fails() ? recoveryPauses.next().toNanos() : RISE_PAUSE_NANOS);
  }
}
