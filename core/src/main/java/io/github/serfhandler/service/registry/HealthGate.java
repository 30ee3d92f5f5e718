package io.github.serfhandler.service.registry;

import java.util.Optional;
import java.util.Set;

/**
 * Whether the services of this node work since a change, for example of their configuration: each
 * check has to pass once more, and may not fail afterwards. What did not work before the change,
 * what is drained, and a standby beside a healthy active instance do not count. Thread-safe.
 */
public final class HealthGate {
  private final LocalServices services;
  private final Set<String> brokenBefore;

  /** When the change was in effect; empty before. */
  private Optional<Long> since = Optional.empty();

  /** To be created before the change. */
  HealthGate(LocalServices services, Set<String> brokenBefore) {
    this.services = services;
    this.brokenBefore = Set.copyOf(brokenBefore);
  }

  /** Returns the checks that do not count, for another process that goes on. */
  public Set<String> brokenBefore() {
    return brokenBefore;
  }

  /**
   * What does not work. Immutable.
   *
   * @param isFailure whether it has worked since the change
   * @param reason one line without configuration; empty if all works
   */
  public record Result(boolean isFailure, String reason) {
    static final Result WORKS = new Result(false, "");
  }

  /**
   * The change, or its return, is in effect: all checks run again soon, and this is about their
   * results.
   */
  public synchronized void begin() {
    since = Optional.of(services.checkAgain());
  }

  /** Returns what does not work since {@link #begin}; all checks run every few seconds. */
  public synchronized Result result() {
    return since.isEmpty() ? Result.WORKS : services.since(since.get(), brokenBefore);
  }
}
