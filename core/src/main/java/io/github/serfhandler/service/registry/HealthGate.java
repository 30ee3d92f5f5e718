package io.github.serfhandler.service.registry;

import java.util.Optional;
import java.util.Set;

/**
 * Verifies that this node's services are healthy after a change, such as a configuration update.
 * Each check must pass once more and must not fail afterwards. Checks that failed before the
 * change, drained services, and a standby with a healthy active instance are ignored. Thread-safe.
 */
public final class HealthGate {
  private final LocalServices services;
  private final Set<String> brokenBefore;

  /** When the change took effect; empty until then. */
  private Optional<Long> since = Optional.empty();

  /** When the change or its rollback began. A container can crash before it has taken effect. */
  private long changeStart;

  /** Creates a gate, which must happen before the change is applied. */
  HealthGate(LocalServices services, Set<String> brokenBefore) {
    this.services = services;
    this.brokenBefore = Set.copyOf(brokenBefore);
    this.changeStart = services.now();
  }

  /**
   * Returns the checks that are ignored because they failed before the change, so that another
   * process can resume the gate.
   */
  public Set<String> brokenBefore() {
    return brokenBefore;
  }

  /**
   * The current result of the gate. Immutable.
   *
   * @param isFailure whether a check failed after it had passed since the change
   * @param reason one line that says what is unhealthy and contains no configuration data; empty if
   *     everything is healthy
   */
  public record Result(boolean isFailure, String reason) {
    static final Result HEALTHY = new Result(false, "");
  }

  /**
   * Starts the evaluation once the change or its rollback has taken effect. All checks are rerun
   * shortly, and only the new results apply.
   */
  public synchronized void begin() {
    changeStart = since.isEmpty() ? changeStart : services.now();
    since = Optional.of(services.rerunChecks());
  }

  /**
   * Returns the result of the checks since {@link #begin}. While this method is polled, all checks
   * run every few seconds.
   */
  public synchronized Result result() {
    if (since.isEmpty()) {
      return Result.HEALTHY;
    }
    Optional<String> crash = services.crashSince(changeStart, brokenBefore);
    return crash.isPresent()
        ? new Result(/* isFailure= */ true, crash.get())
        : services.gateResult(since.get(), brokenBefore);
  }
}
