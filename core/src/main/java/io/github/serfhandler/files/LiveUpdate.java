package io.github.serfhandler.files;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.problem.Problem;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Updates a running program, so that it need not reload for each change of its file. Confined to
 * one thread.
 */
public interface LiveUpdate {
  /**
   * The state of the program after an update. Immutable.
   *
   * @param needsReload whether the program must read its file again
   * @param again when to update again even without a change, for example while connections are
   *     drained
   * @param done what was changed, in a few words for the log; empty for nothing
   * @param unreached what the program does not reach
   */
  record Result(
      boolean needsReload, Optional<Duration> again, String done, List<Unreached> unreached) {
    public Result {
      unreached = List.copyOf(unreached);
    }
  }

  /** Returns the live update for the file at this path. */
  default LiveUpdate at(Path file) {
    return this;
  }

  /**
   * Makes the running program follow the snapshot, which its file already shows. May be called with
   * the same snapshot again.
   *
   * @throws LiveUpdateException if the program cannot be reached
   */
  Result update(Snapshot snapshot) throws LiveUpdateException, InterruptedException;

  /**
   * Asks the running program which instances of a service get no requests from it. Changes nothing.
   *
   * @param product the product of the service
   * @return the reason of each such instance, with the remedy
   * @throws LiveUpdateException if the program cannot be reached
   */
  default Map<Instance, Problem> unused(
      String product, String service, Collection<Instance> instances)
      throws LiveUpdateException, InterruptedException {
    return Map.of();
  }

  /** A running program cannot be updated. The message is one line that explains how to fix it. */
  class LiveUpdateException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public LiveUpdateException(String message) {
      super(message);
    }

    /** Creates the exception with its cause. */
    public LiveUpdateException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** The program has ended, so it uses no service. It reads its file when it starts. */
  final class NotRunningException extends LiveUpdateException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with its cause. */
    public NotRunningException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** The program has probably not started; but one that runs with an older file uses services. */
  final class NoSocketException extends LiveUpdateException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with its cause. */
    public NoSocketException(String message, Throwable cause) {
      super(message, cause);
    }
  }
}
