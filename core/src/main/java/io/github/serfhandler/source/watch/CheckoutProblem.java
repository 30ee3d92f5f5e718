package io.github.serfhandler.source.watch;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.source.Checkout;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Reports a git checkout that has been out of date for 5 minutes. Shorter failures are ignored,
 * because the git server may only be restarting and the next pull may succeed. One thread at a time
 * updates it, and any thread may read it.
 */
final class CheckoutProblem {
  static final Duration GRACE_PERIOD = Duration.ofMinutes(5);

  private final String source;
  private final SourceLog log;

  /** Supplies the time in milliseconds since 1970. */
  private final LongSupplier millis;

  private volatile Optional<Checkout> last = Optional.empty();

  /**
   * Since when the checkout has been out of date, in milliseconds since 1970; 0 if it is current.
   */
  private long since;

  private volatile List<Problem> problems = List.of();

  CheckoutProblem(String source, SourceLog log, LongSupplier millis) {
    this.source = source;
    this.log = log;
    this.millis = millis;
  }

  /** Records the current state of the checkout, and logs when a problem begins or ends. */
  void update(Checkout now) {
    last = Optional.of(now);
    boolean wasReported = !problems.isEmpty();
    if (now.problem().isEmpty()) {
      if (wasReported) {
        log.log(Level.INFO, "up to date again, " + now);
      }
      since = 0;
      problems = List.of();
      return;
    }
    since = since == 0 ? millis.getAsLong() : since;
    if (wasReported || millis.getAsLong() - since >= GRACE_PERIOD.toMillis()) {
      problems =
          List.of(
              Problem.warning(ProblemCode.SOURCE_OUTDATED, source + " is out of date")
                  .because(now.problem())
                  .fix(now.remedy())
                  .found(since));
      if (!wasReported) {
        log.changes.fire();
        log.log(Level.WARNING, "out of date: " + now.problem() + "; " + now.remedy());
      }
    }
  }

  /** Returns the last state; empty if the source is not a git checkout. */
  Optional<Checkout> last() {
    return last;
  }

  List<Problem> problems() {
    return problems;
  }
}
