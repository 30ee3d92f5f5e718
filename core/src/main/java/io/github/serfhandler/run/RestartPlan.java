package io.github.serfhandler.run;

import io.github.serfhandler.render.ServiceName;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a supervised program must be restarted. It has no clock: the caller passes the time
 * in nanoseconds. Not thread-safe.
 *
 * <p>A configuration change or a new service instance triggers a restart once nothing has changed
 * for half a second and the node's time slot has come. A lost instance triggers one only after
 * {@link #LOST_INSTANCE_DELAY}. Otherwise two programs that consume each other would restart
 * forever, because restarting one takes it out of rotation for a few seconds, which restarts the
 * other.
 */
final class RestartPlan {
  static final Duration LOST_INSTANCE_DELAY = Duration.ofSeconds(30);

  /**
   * The debounce time. {@link io.github.serfhandler.schedule.RetrySchedule} does not apply here: it
   * runs work after every change, whereas a restart is cancelled when the values change back, and
   * its maximum delay starts when the restart becomes necessary, not at the first change.
   */
  private static final long QUIET_NANOS = Duration.ofMillis(500).toNanos();

  private final Values given;
  private Values seen;
  private long changedAt;
  private @Nullable Long goneSince;
  private @Nullable Long neededSince;
  private String reason = "";

  /** Creates the plan for a program that was started with the given values. */
  RestartPlan(Values given) {
    this.given = given;
    this.seen = given;
  }

  /**
   * Returns whether to restart now.
   *
   * @param isRelevant selects the services whose changes trigger a restart
   * @param slot how long this node waits so that other nodes can restart first
   */
  boolean isDue(Values values, Predicate<ServiceName> isRelevant, Duration slot, long now) {
    Optional<ServiceName> gone = given.firstWithExtraInstance(values, isRelevant);
    goneSince = gone.isEmpty() ? null : goneSince == null ? (Long) now : goneSince;
    boolean isAbsent = goneSince != null && now - goneSince >= LOST_INSTANCE_DELAY.toNanos();
    reason =
        values.config().equals(given.config())
            ? values
                .firstWithExtraInstance(given, isRelevant)
                .map(name -> name + " has a new instance")
                .or(() -> gone.filter(name -> isAbsent).map(name -> name + " has lost an instance"))
                .orElse("")
            : "the configuration has changed";
    if (!values.equals(seen)) {
      seen = values;
      changedAt = now;
    }
    neededSince = reason.isEmpty() ? null : neededSince == null ? (Long) now : neededSince;
    return neededSince != null
        && now - neededSince >= slot.toNanos()
        && (now - changedAt >= QUIET_NANOS || now - neededSince >= 10 * QUIET_NANOS);
  }

  /** Returns why a restart is needed, now or soon; empty if none is. */
  String reason() {
    return reason;
  }
}
