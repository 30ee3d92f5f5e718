package io.github.serfhandler.schedule;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs each of its tasks when an input of that task changes, or at the next time at which its
 * result can change (ADR 3). Confined to one thread at a time; any thread may change an input.
 *
 * <p>A task subscribes to its inputs when it is added, and states its deadlines while it runs:
 *
 * <pre>{@code
 * reactions.add("report", Duration.ZERO, failures, () -> {
 *   if (Reactions.isDue(deadline - now)) {
 *     report.set(failures.get());
 *   }
 * });
 * }</pre>
 *
 * <p>A task that is added without inputs finds them anew in each run, by {@link Trigger#track} and
 * {@link FileEvents#track}. That suits inputs that depend on the data, such as a template's files.
 *
 * <p>As a safety net, all tasks also run at a long interval. If that changes a result, an event was
 * lost, which is logged and counted as a {@linkplain #repairs repair}.
 */
public final class Reactions {
  /** The interval of the safety net. */
  public static final Duration COMPARISON = Duration.ofSeconds(30);

  /** The start of the log line for a repair. */
  public static final String REPAIR_MESSAGE =
      "the periodic comparison found a change without an event: ";

  /** The end of the message for a task that would miss a change. */
  public static final String UNDECLARED = " reads an input to which it has not subscribed";

  /** How long an event may lag behind its change, and the delay after a task has thrown. */
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private static final long LONGEST = Duration.ofDays(1).toNanos();
  private static final ThreadLocal<Task> CURRENT = new ThreadLocal<>();
  private static final Map<String, Long> REPAIRS = new ConcurrentHashMap<>();

  private final List<Task> tasks = new ArrayList<>();
  private final LongSupplier nanoTime;
  private final long delay;
  private final Runnable wake;
  private long nextComparison;

  /** Creates an empty set of tasks that react at once. */
  public Reactions(LongSupplier nanoTime, Runnable wake) {
    this(nanoTime, Duration.ZERO, wake);
  }

  /**
   * Creates an empty set of tasks.
   *
   * @param delay how long a task waits after a change, so that more urgent work goes first
   * @param wake causes a call of {@link #run}; must not block
   */
  public Reactions(LongSupplier nanoTime, Duration delay, Runnable wake) {
    this.nanoTime = nanoTime;
    this.delay = delay.toNanos();
    this.wake = wake;
    this.nextComparison = nanoTime.getAsLong() + COMPARISON.toNanos();
  }

  /**
   * Adds a task, which is due at once.
   *
   * @param spacing the minimum time from one run to a run for changed inputs, which combines a
   *     burst
   */
  public void add(String name, Duration spacing, Input input, Runnable work) {
    Task task = new Task(name, spacing.toNanos(), work, /* findsInputs= */ false);
    tasks.add(task);
    input.subscribe(task);
  }

  /** Adds a task that finds its inputs by reading them. */
  public void add(String name, Duration spacing, Runnable work) {
    tasks.add(new Task(name, spacing.toNanos(), work, /* findsInputs= */ true));
  }

  /**
   * Runs the tasks that are due, and returns the nanoseconds until the next call. If a task throws,
   * the others still run, and that one is retried. The first exception is rethrown, with all later
   * ones as its suppressed exceptions.
   */
  public long run() {
    boolean isComparison = nanoTime.getAsLong() - nextComparison >= 0;
    if (isComparison) {
      nextComparison = nanoTime.getAsLong() + COMPARISON.toNanos();
    }
    RuntimeException failure = null;
    for (Task task : tasks) {
      try {
        task.runIfDue(isComparison);
      } catch (RuntimeException e) {
        if (failure == null) {
          failure = e;
        } else if (!failure.equals(e)) {
          failure.addSuppressed(e);
        }
      }
    }
    if (failure != null) {
      throw failure;
    }
    long now = nanoTime.getAsLong();
    long next = nextComparison - now;
    for (Task task : tasks) {
      next = Math.min(next, Math.min(task.remaining(now), task.confirmRepair(now)));
    }
    return Math.max(0, next);
  }

  /** Makes the current task, if there is one, run again after at most this many nanoseconds. */
  public static void dueIn(long nanos) {
    Task task = current();
    if (task != null) {
      task.dueIn(nanos);
    }
  }

  /** Returns whether no time remains. Otherwise, the current task runs again when that is so. */
  public static boolean isDue(long remainingNanos) {
    if (remainingNanos > 0) {
      dueIn(remainingNanos);
    }
    return remainingNanos <= 0;
  }

  /** Like {@link #dueIn}, for an input without events, whose changes are therefore no repairs. */
  public static void pollIn(Duration interval) {
    Task task = current();
    if (task != null) {
      task.isPolling = true;
      task.dueIn(interval.toNanos());
    }
  }

  /** Records that the current task has had an effect, other than by setting a {@link Tracked}. */
  public static void resultChanged() {
    Task task = current();
    if (task != null) {
      task.hasNewResult = true;
    }
  }

  /** Returns how often the safety net has changed the result of each task of this process. */
  public static Map<String, Long> repairs() {
    return Map.copyOf(REPAIRS);
  }

  static @Nullable Task current() {
    return CURRENT.get();
  }

  /** One task. Only {@link #inputChanged} is thread-safe. */
  public final class Task {
    final boolean findsInputs;

    /** Whether the last run has read tracked state without a subscription. */
    boolean hasUndeclaredInput;

    private final String name;
    private final long spacing;
    private final Runnable work;

    /** When an input first changed since the last run began; null if none has. */
    private volatile @Nullable Long changedAt;

    /** Whether the last run was a comparison with an effect that no event has explained yet. */
    private volatile boolean isUnexplained;

    private long ranAt;
    private long comparedAt;
    private long deadline = nanoTime.getAsLong();
    private boolean isPolling;
    private boolean hasNewResult;

    private Task(String name, long spacing, Runnable work, boolean findsInputs) {
      this.findsInputs = findsInputs;
      this.name = name;
      this.spacing = spacing;
      this.work = work;
    }

    void inputChanged() {
      Task cause = current();
      if (!equals(cause)) {
        isUnexplained = false;
      }
      if (changedAt == null) {
        // The delay has already passed for a result of a neighbouring task.
        boolean isNeighbour = cause != null && cause.isIn(Reactions.this);
        changedAt = nanoTime.getAsLong() - (isNeighbour ? delay : 0);
        if (!isNeighbour) {
          wake.run();
        }
      }
    }

    private boolean isIn(Reactions set) {
      return set.equals(Reactions.this);
    }

    private void dueIn(long nanos) {
      long time = nanoTime.getAsLong() + Math.min(nanos, LONGEST);
      deadline = time - deadline < 0 ? time : deadline;
    }

    private long remaining(long now) {
      Long changed = changedAt;
      return changed == null
          ? deadline - now
          : Math.min(deadline - now, Math.max(changed + delay - now, ranAt + spacing - now));
    }

    private void runIfDue(boolean isComparison) {
      long now = nanoTime.getAsLong();
      if (remaining(now) <= 0) {
        ranAt = now;
        changedAt = null;
        execute(now);
      } else if (isComparison && deadline - now > SECOND) {
        isUnexplained = !isPolling;
        boolean isPending = changedAt != null;
        if (!isPending) {
          execute(now);
          comparedAt = nanoTime.getAsLong();
        }
        if (isPending || !hasNewResult) {
          isUnexplained = false;
        }
      }
    }

    private void execute(long now) {
      Task outer = current();
      deadline = now + LONGEST;
      isPolling = false;
      hasNewResult = false;
      hasUndeclaredInput = false;
      boolean isDone = false;
      CURRENT.set(this);
      try {
        work.run();
        assert isPolling || !hasUndeclaredInput : "the task " + name + UNDECLARED;
        isDone = true;
      } finally {
        CURRENT.set(outer);
        if (!isDone) {
          dueIn(SECOND);
        }
      }
    }

    /** Counts a repair once no event can explain it, and returns the nanoseconds until then. */
    private long confirmRepair(long now) {
      long left = comparedAt + SECOND - now;
      if (isUnexplained && left <= 0) {
        isUnexplained = false;
        REPAIRS.merge(name, 1L, Long::sum);
        System.getLogger(Reactions.class.getPackageName())
            .log(System.Logger.Level.INFO, REPAIR_MESSAGE + name);
      }
      return isUnexplained ? left : LONGEST;
    }
  }
}
