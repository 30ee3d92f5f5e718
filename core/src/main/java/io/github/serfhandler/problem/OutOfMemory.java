package io.github.serfhandler.problem;

import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import org.jspecify.annotations.Nullable;

/**
 * Remembers that this process has exhausted its heap. Unlike an {@link Incident}, recording needs
 * no memory. The logger records every exception that it receives, at any level. Thread-safe.
 */
public final class OutOfMemory {
  private static final long SHOWN_MILLIS = 10 * 60 * 1000;
  private static final Trigger ERRORS = new Trigger();
  private static volatile long occurredAt;

  private OutOfMemory() {}

  /** Returns whether an error was caused by an exhausted heap. */
  public static boolean isCauseOf(@Nullable Throwable error) {
    for (int depth = 0; error != null && depth < 20; depth++, error = error.getCause()) {
      // For a class that has failed to load before, Java reports the cause only in the text.
      if (error instanceof OutOfMemoryError
          || (error instanceof LinkageError && error.toString().contains("OutOfMemoryError"))) {
        return !WorkerThread.isLackOfThreads(error);
      }
    }
    return false;
  }

  /** Records an error if an exhausted heap caused it. */
  public static void record(@Nullable Throwable error) {
    if (isCauseOf(error)) {
      occurredAt = System.currentTimeMillis();
      try {
        ERRORS.fire();
      } catch (OutOfMemoryError again) {
        // The periodic comparison finds the error.
      }
    }
  }

  /** Returns whether the last error, or an earlier process's at this epoch time, is recent. */
  public static boolean isRecent(long earlierMillis) {
    long last = occurredAt == 0 ? earlierMillis : occurredAt;
    return Math.abs(System.currentTimeMillis() - last) < SHOWN_MILLIS;
  }

  public static Input errors() {
    return ERRORS;
  }

  /** Returns the problem that the named process has exhausted its heap. */
  public static Problem problem(String process) {
    return Problem.warning(ProblemCode.OUT_OF_MEMORY, process + " ran out of memory")
        .because("its Java heap was exhausted, so some of its work may be incomplete")
        .fix("look for oversized input in its log, or raise SERF_HANDLER_HEAP; then restart it");
  }
}
