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
 * Applies changes directly to a running program, so that it need not reload each time its file
 * changes. Confined to one thread, except for {@link #updateInMemory}.
 */
public interface LiveUpdate {
  /**
   * The outcome of a live update. Immutable.
   *
   * @param needsReload whether the program must still reload its file
   * @param again the delay after which to update again even without a change, for example while
   *     connections are draining
   * @param done a short description of the changes for the log; empty if nothing changed
   * @param unreached the instances that the program cannot reach
   */
  record Result(
      boolean needsReload, Optional<Duration> again, String done, List<Unreached> unreached) {
    public Result {
      unreached = List.copyOf(unreached);
    }

    /**
     * @deprecated Use the canonical constructor.
     */
    @Deprecated(since = "0.1", forRemoval = false)
    public Result(boolean needsReload, Optional<Duration> again, String done) {
      this(needsReload, again, done, List.of());
    }
  }

  /** Returns the live update for the file at this path. */
  default LiveUpdate at(Path file) {
    return this;
  }

  /**
   * Brings the running program in line with a snapshot that its file already reflects. May be
   * called repeatedly with the same snapshot.
   *
   * @throws LiveUpdateException if the program cannot be reached
   */
  Result update(Snapshot snapshot) throws LiveUpdateException, InterruptedException;

  /**
   * Applies the part of a snapshot that needs no file, such as the addresses of servers. Another
   * thread may be in {@link #update} meanwhile, which must not undo this with an earlier snapshot.
   *
   * @return a short description of the changes for the log; empty if nothing changed
   * @throws LiveUpdateException if the program cannot be reached
   */
  default String updateInMemory(Snapshot latest) throws LiveUpdateException, InterruptedException {
    return "";
  }

  /**
   * Asks the running program which instances of a service are out of rotation. Changes nothing.
   *
   * @param product the product of the service
   * @return the reason and the remedy for each such instance
   * @throws LiveUpdateException if the program cannot be reached
   */
  default Map<Instance, Problem> unused(
      String product, String service, Collection<Instance> instances)
      throws LiveUpdateException, InterruptedException {
    return Map.of();
  }

  /**
   * Thrown when a running program cannot be updated. The message is one line that explains how to
   * fix it.
   */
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

  /**
   * Thrown when the program has exited and therefore sends no traffic to any service. It reads its
   * file when it starts.
   */
  final class NotRunningException extends LiveUpdateException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with its cause. */
    public NotRunningException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** Thrown when this user may not use the program's socket. The program may be working well. */
  final class DeniedException extends LiveUpdateException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with its cause. */
    public DeniedException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /**
   * Thrown when the program's socket does not exist. The program has probably not started, but it
   * may be running with an older file and still be sending traffic to services.
   */
  final class NoSocketException extends LiveUpdateException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with its cause. */
    public NoSocketException(String message, Throwable cause) {
      super(message, cause);
    }
  }
}
