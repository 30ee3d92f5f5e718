package io.github.serfhandler.app;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.awaitility.pollinterval.PollInterval;

/** Waits for the effect of another process. Stateless. */
public final class Waiting {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /**
   * A long timeout for commands that query other nodes, because on a slow machine the nodes may not
   * respond within the default 1.6 s. The commands still exit as soon as the last response arrives.
   */
  public static final String PATIENT = "--timeout=100s";

  /** The interval grows, because checking costs more than waiting. */
  private static final PollInterval POLL =
      (count, previous) -> Duration.ofMillis(Math.min(250, 10 + count * count / 2));

  private Waiting() {}

  /** Waits until the assertion succeeds. The files it reads may not exist yet. */
  public static void until(String what, ThrowingRunnable assertion) {
    Awaitility.await(what)
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(POLL)
        .ignoreExceptionsMatching(
            e -> e instanceof IOException || e instanceof UncheckedIOException)
        .untilAsserted(assertion);
  }
}
