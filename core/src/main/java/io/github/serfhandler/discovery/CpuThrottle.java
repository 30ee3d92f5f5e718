package io.github.serfhandler.discovery;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Decides how often the members are polled while CPU time is short. Confined to one thread, except
 * for {@link #problems}.
 *
 * <p>If CPU time is short, Serf's probes time out, members seem to fail, and processing those
 * changes takes yet more CPU time. Polls are therefore a few seconds apart. If the members keep
 * changing, the pause is {@value #PAUSE_FACTOR} times as long as the last update.
 */
final class CpuThrottle {
  private static final System.Logger LOG = System.getLogger(CpuThrottle.class.getPackageName());
  private static final long INTERVAL_NANOS_PER_MEMBER = Duration.ofMillis(30).toNanos();
  private static final long MAX_INTERVAL_NANOS = Duration.ofSeconds(4).toNanos();
  private static final int PAUSE_FACTOR = 50;
  private static final long MAX_PAUSE_NANOS = Duration.ofSeconds(30).toNanos();

  /** A shorter series of changes causes no pause, because Serf reports a lost rack node by node. */
  private static final long MIN_CHURN_NANOS = Duration.ofSeconds(20).toNanos();

  /** Keeps the note from flapping if a single sample shows no shortage. */
  private static final long NOTE_NANOS = Duration.ofSeconds(10).toNanos();

  private static final Problem SHORTAGE =
      Problem.note(ProblemCode.CPU_SHORTAGE, "serf-handler lacks CPU time")
          .because("it notices failed and new nodes later, and delays the repair of configuration")
          .fix("reduce the load on the machine, or give serf-handler more CPU time");

  private final Trigger shortages = new Trigger();
  private final BooleanSupplier isCpuShort;
  private final LongSupplier nanoTime;
  private long polledAt;
  private boolean isChanging;
  private long changingSince;
  private long pauseNanos;
  private volatile long noteUntil;

  CpuThrottle(BooleanSupplier isCpuShort, LongSupplier nanoTime) {
    this.isCpuShort = isCpuShort;
    this.nanoTime = nanoTime;
    this.noteUntil = nanoTime.getAsLong();
  }

  /** Returns whether CPU time is short, and remembers that for {@link #problems}. */
  boolean isShort() {
    boolean isShort = isCpuShort.getAsBoolean();
    if (isShort) {
      noteUntil = nanoTime.getAsLong() + NOTE_NANOS;
      shortages.fire();
    }
    return isShort;
  }

  /**
   * Records a poll that started at {@code begin} and has just ended.
   *
   * @param updateNanos how long it takes to apply a change
   */
  void recordPoll(long begin, boolean membersChanged, long updateNanos) {
    polledAt = begin;
    if (!isChanging) {
      changingSince = begin;
    }
    isChanging = membersChanged;
    boolean isChurn = isChanging && begin - changingSince >= MIN_CHURN_NANOS;
    pauseNanos =
        isChurn
            ? Math.min(MAX_PAUSE_NANOS, PAUSE_FACTOR * (nanoTime.getAsLong() - begin + updateNanos))
            : 0;
    if (pauseNanos > MAX_INTERVAL_NANOS && !problems().isEmpty()) {
      LOG.log(
          System.Logger.Level.INFO,
          "CPU time is short and the members keep changing; reading them again in up to %d s"
              .formatted(Duration.ofNanos(pauseNanos).toSeconds()));
    }
  }

  /** Returns the {@code nanoTime} at which the next poll is due if CPU time is short. */
  long nextPoll(int members) {
    return polledAt
        + Math.max(Math.min(MAX_INTERVAL_NANOS, members * INTERVAL_NANOS_PER_MEMBER), pauseNanos);
  }

  /** Returns a note if CPU time has recently been short. */
  List<Problem> problems() {
    return nanoTime.getAsLong() - noteUntil < 0 ? List.of(SHORTAGE) : List.of();
  }

  Input problemChanges() {
    return shortages;
  }
}
