package io.github.serfhandler.problem;

import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/**
 * Shows each {@link Incident} as a problem until it has not occurred for ten minutes. Incidents
 * with the same summary are one problem. Thread-safe.
 */
public final class RecentIncidents {
  private static final Duration SHOWN_FOR = Duration.ofMinutes(10);

  /** The maximum number of distinct summaries. Further incidents are shown as one problem. */
  static final int MAX_SUMMARIES = 10;

  private static final String MORE = "further incidents have occurred";

  private final Trigger changes = new Trigger();
  private final LongSupplier nanoTime;

  /** When each problem last occurred. */
  private final AtomicReference<Map<Problem, Long>> occurred = new AtomicReference<>(Map.of());

  /** Creates an empty list; {@code nanoTime} is a clock like {@link System#nanoTime}. */
  public RecentIncidents(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Records an incident that has just occurred. */
  public void add(Incident incident) {
    occurred.updateAndGet(last -> with(incident, last));
    changes.fire();
  }

  private Map<Problem, Long> with(Incident incident, Map<Problem, Long> last) {
    Map<Problem, Long> next = recent(last);
    Severity severity = incident.isLoss() ? Severity.WARNING : Severity.NOTE;
    Problem problem = problem(severity, incident.code(), incident.summary());
    boolean hasRoom = next.size() < MAX_SUMMARIES || next.containsKey(problem);
    Problem shown = hasRoom ? problem : problem(severity, ProblemCode.MORE_INCIDENTS, MORE);
    next.put(shown, nanoTime.getAsLong());
    return next;
  }

  private static Problem problem(Severity severity, ProblemCode code, String summary) {
    return Problem.of(severity, code, summary)
        .because("this happened within the last " + SHOWN_FOR.toMinutes() + " minutes")
        .fix("find the cause in the log of serf-handler on that node");
  }

  /** Returns the incidents of the last ten minutes. */
  public List<Problem> problems() {
    return List.copyOf(recent(Objects.requireNonNull(occurred.get())).keySet());
  }

  public Input problemChanges() {
    return changes;
  }

  private Map<Problem, Long> recent(Map<Problem, Long> all) {
    long now = nanoTime.getAsLong();
    Map<Problem, Long> recent = new LinkedHashMap<>(all);
    recent.values().removeIf(time -> now - time >= SHOWN_FOR.toNanos());
    return recent;
  }
}
