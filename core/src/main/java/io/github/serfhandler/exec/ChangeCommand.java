package io.github.serfhandler.exec;

import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A command of the user that runs after a change: the reload of a file, the {@code run} of a rule.
 * Confined to one thread, except where noted.
 *
 * <p>It may restart an application and wait until that is healthy. To end and repeat it would stop
 * the application again and again. So the timeout decides how long others wait for the command, and
 * not how long it may run:
 *
 * <table>
 *   <caption>What happens when the command</caption>
 *   <tr><td>exits with status 0</td><td>it is done</td></tr>
 *   <tr><td>fails</td><td>one warning; the caller repeats it after 1 s, 2 s, up to 1 min, and with
 *       the next change</td></tr>
 *   <tr><td>exceeds its timeout</td><td>a line in the log; it goes on, but new settings do not wait for
 *       it any more</td></tr>
 *   <tr><td>exceeds it by {@link #GRACE}</td><td>it is ended, and has failed</td></tr>
 * </table>
 */
public final class ChangeCommand {
  /** How long a command may exceed its timeout. */
  public static final Duration GRACE = Duration.ofMinutes(5);

  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  private final String name;
  private final ProgramRunner runner;
  private final WorkerThread worker;
  private final LongSupplier nanos;
  private final LastFailure problem;
  private final BooleanSupplier showsOutput;

  /** When the running command exceeds its timeout; null if none runs, or it failed before. */
  private volatile @Nullable Long deadline;

  /**
   * Creates the command, which does not run yet.
   *
   * @param name for messages: {@code the reload of a.cfg}
   * @param worker may interrupt the command when it is closed
   * @param nanos a clock like {@link System#nanoTime}
   * @param problem receives the failures
   * @param showsOutput whether the log may show what it prints when it fails
   */
  public ChangeCommand(
      String name,
      ProgramRunner runner,
      WorkerThread worker,
      LongSupplier nanos,
      LastFailure problem,
      BooleanSupplier showsOutput) {
    this.name = name;
    this.runner = runner;
    this.worker = worker;
    this.nanos = nanos;
    this.problem = problem;
    this.showsOutput = showsOutput;
  }

  /**
   * Returns when to run it: once nothing has changed for a time, and again after failures.
   *
   * @param quiet that time; it runs after ten times as long even if changes continue
   */
  public static RetrySchedule schedule(Duration quiet) {
    return new RetrySchedule(quiet, quiet.multipliedBy(10), MAX_RETRY);
  }

  /**
   * Runs the command and reports a failure.
   *
   * @param meanwhile is called several times a second
   * @throws InterruptedException if the worker was closed; all processes have ended then
   */
  public ProgramResult run(Program program, byte[] input, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    deadline = problem.isSolved() ? (Long) (nanos.getAsLong() + program.timeout().toNanos()) : null;
    ProgramResult result;
    try {
      result =
          worker.awaitProgram(
              () ->
                  runner.run(
                      program, input, GRACE, () -> problem.reportLate(late(program)), meanwhile));
    } finally {
      deadline = null;
    }
    if (!result.succeeded()) {
      boolean hides = !showsOutput.getAsBoolean() && !result.output().isEmpty();
      problem.report(
          Level.WARNING,
          name + " failed: " + result.reason(program),
          hides ? List.of(ProgramResult.HIDDEN) : result.output());
    }
    return result;
  }

  private String late(Program program) {
    return "%s takes longer than its timeout of %s s; it may go on for %d min. Raise the timeout if that is normal"
        .formatted(name, program.timeout().toMillis() / 1000.0, GRACE.toMinutes());
  }

  /**
   * Returns whether it does not run, except one that failed before or exceeds its timeout. Any
   * thread may ask.
   */
  public boolean isIdle() {
    Long end = deadline;
    return end == null || nanos.getAsLong() - end >= 0;
  }

  /** Returns what it is, for messages. */
  @Override
  public String toString() {
    return name;
  }
}
