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
 * in a blue-green deployment or a short job, is no loss, and neither is one that is drained and
 * then removed.
 */
final class InstanceLoss {
  private long expected;
  private long intact;
  private long total;
  private long drained;
  private long unhealthy;

  /** The instances that were removed during a drain and have not been replaced. */
  private long retired;

  private long since;

  void observe(List<InstanceState> states, long now) {
    if (states.contains(InstanceState.UNKNOWN)) {
      return; // A drain looks like a failure until the reason is known.
    }
    long nextDrained = Collections.frequency(states, InstanceState.DRAINED);
    long nextUnhealthy = Collections.frequency(states, InstanceState.UNHEALTHY);
    retired =
        Math.max(0, retired + Math.min(total - states.size(), Math.max(0, drained - nextDrained)));
    expected = Math.max(expected, nextUnhealthy > unhealthy ? intact : 0);
    total = states.size();
    drained = nextDrained;
    unhealthy = nextUnhealthy;
    long nextIntact = total - unhealthy - Collections.frequency(states, InstanceState.STARTING);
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
  }

  /** Returns when the loss began, in epoch milliseconds; 0 if there is none. */
  long since() {
    return since;
  }

  boolean hasUnhealthy() {
    return unhealthy > 0;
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
