package io.github.serfhandler.cluster.status;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.Collections;
import java.util.List;

/**
 * Detects that a local service has fewer intact instances than before. Not thread-safe.
 *
 * <p>An instance is intact if it is healthy, or out of rotation on purpose. Instances are counted,
 * because they may return with another ID or port. An additional instance that comes and goes, as
 * in a blue-green deployment or a short job, is no loss.
 *
 * <p>An instance that is removed has normally been retired, which is no loss either. The exception
 * is a removal without a drain that follows a {@linkplain #distrustRemovals warning sign}.
 *
 * <p>A loss {@linkplain #confirmedAt counts} only when it has outlasted a restart. That takes 10 s
 * if the instance is missing, and a minute if it is starting. A failing check counts at once,
 * except in the 30 s after a start, because a cold application may respond too late.
 */
final class InstanceLoss {
  private static final long RESTART_MILLIS = 10_000;
  private static final long START_MILLIS = 60_000;
  private static final long WARM_UP_MILLIS = 30_000;

  /** How long a restart may take to stop the application, as in a rolling update. */
  private static final long DISTRUST_MILLIS = 120_000;

  private long expected;
  private long intact;
  private long total;
  private long drained;
  private long unhealthy;
  private long starting;
  private long warmAt;
  private long trustedAt;

  /** The instances that were removed on purpose and have not been replaced. */
  private long retired;

  private long since;

  void observe(List<InstanceState> states, long now) {
    if (states.contains(InstanceState.UNKNOWN)) {
      return; // A drain looks like a failure until the reason is known.
    }
    long nextDrained = Collections.frequency(states, InstanceState.DRAINED);
    long nextUnhealthy = Collections.frequency(states, InstanceState.UNHEALTHY);
    long nextStarting = Collections.frequency(states, InstanceState.STARTING);
    long removed = total - states.size();
    retired += now >= trustedAt ? removed : Math.min(removed, Math.max(0, drained - nextDrained));
    expected = Math.max(expected, nextUnhealthy > unhealthy ? intact : 0);
    // A surplus instance that is retired must not hide the failure of another.
    retired = Math.max(0, Math.min(retired, expected - states.size()));
    long nextIntact = states.size() - nextUnhealthy - nextStarting;
    if (nextStarting + nextDrained < starting + drained
        && nextIntact - nextDrained > intact - drained) {
      warmAt = now + WARM_UP_MILLIS;
    }
    total = states.size();
    drained = nextDrained;
    unhealthy = nextUnhealthy;
    starting = nextStarting;
    if (total > 0 && nextIntact == 0) {
      expected = Math.max(expected, Math.min(1, intact));
    }
    intact = nextIntact;
    if (intact + retired >= expected) {
      since = 0;
    } else if (since == 0) {
      since = now;
    }
  }

  /** Takes the present state as the baseline. */
  void reset() {
    expected = intact;
    retired = 0;
    since = 0;
    warmAt = 0;
  }

  /** Records a crash, or a change that may restart the application. */
  void distrustRemovals(long now) {
    trustedAt = now + DISTRUST_MILLIS;
  }

  void trustRemovals() {
    trustedAt = 0;
  }

  /** Returns when the loss began, in epoch milliseconds; 0 if there is none. */
  long since() {
    return since;
  }

  /** Returns from when on the loss is more than a restart, in epoch milliseconds. */
  long confirmedAt() {
    return unhealthy > 0 ? warmAt : since + (starting > 0 ? START_MILLIS : RESTART_MILLIS);
  }

  boolean isUnused() {
    return total == 0 && expected == 0;
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("expected", expected)
        .put("total", total)
        .put("drained", drained)
        .put("retired", retired)
        .put("since", since)
        .build();
  }

  static InstanceLoss parse(JsonValue json) {
    InstanceLoss loss = new InstanceLoss();
    loss.expected = json.required("expected").asLong();
    loss.total = json.required("total").asLong();
    loss.drained = json.required("drained").asLong();
    loss.retired = json.required("retired").asLong();
    loss.since = json.required("since").asLong();
    return loss;
  }
}
