package io.github.serfhandler.service.check;

import io.github.serfhandler.client.SafeText;

/**
 * The result of one run of a check. Immutable.
 *
 * @param status never {@link HealthStatus#PENDING}; meaningless if {@code problem} is set
 * @param output one line that explains the status
 * @param problem why the check could not run, which says nothing about the health of the service;
 *     empty if it ran
 * @param cause why the check failed, as far as that affects the next runs
 */
public record CheckResult(HealthStatus status, String output, String problem, Cause cause) {
  private static final int MAX_OUTPUT = 500;

  /** The kinds of failure that are treated differently. */
  public enum Cause {
    /** A port of this machine refused the connection. */
    REFUSED,
    TIMEOUT,
    OTHER
  }

  public CheckResult {
    output = line(output);
    problem = line(problem);
    cause = status == HealthStatus.CRITICAL ? cause : Cause.OTHER;
  }

  public CheckResult(HealthStatus status, String output, String problem) {
    this(status, output, problem, Cause.OTHER);
  }

  /** Returns whether the check failed or could not run. */
  boolean fails() {
    return status == HealthStatus.CRITICAL;
  }

  boolean isRefused() {
    return cause == Cause.REFUSED;
  }

  boolean isTimeout() {
    return cause == Cause.TIMEOUT;
  }

  private static String line(String text) {
    String start = text.substring(0, Math.min(text.length(), 2 * MAX_OUTPUT));
    return SafeText.shorten(SafeText.replace(start, ' ').strip(), MAX_OUTPUT);
  }

  /** Returns the result of a check that ran. */
  public static CheckResult of(HealthStatus status, String output) {
    return new CheckResult(status, output, "");
  }

  /**
   * Returns a result that an application has reported, with anything that looks like a password
   * masked.
   */
  public static CheckResult reported(HealthStatus status, String output) {
    return of(status, CheckSecrets.withoutPasswords(line(output)));
  }

  /** Returns the result of a check that could not run. */
  public static CheckResult problem(String problem) {
    return new CheckResult(HealthStatus.CRITICAL, "", problem);
  }
}
