package io.github.serfhandler.network.api;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.Owner;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;

/**
 * Runs each slow task on its own thread, so that none waits for another, and limits the tasks of
 * each user. Thread-safe.
 */
final class UserTasks implements AutoCloseable {
  private final Scheduler scheduler;
  private final Activity activity;
  private final ToIntFunction<Owner> maxTasks;
  private final int maxUsers;

  /** The number of unfinished tasks of each user that has any. */
  @GuardedBy("this")
  private final Map<Owner, Integer> running = new HashMap<>();

  private volatile boolean isClosed;

  /**
   * Creates an instance without starting any threads.
   *
   * @param maxTasks returns the maximum number of unfinished tasks for a user
   * @param maxUsers how many unprivileged users may have tasks; a trusted user always may
   */
  UserTasks(Scheduler scheduler, Activity activity, ToIntFunction<Owner> maxTasks, int maxUsers) {
    this.scheduler = scheduler;
    this.activity = activity;
    this.maxTasks = maxTasks;
    this.maxUsers = maxUsers;
  }

  /**
   * Starts a task of a user.
   *
   * @throws RejectedExecutionException if the user has too many tasks, too many users have some, or
   *     this object is closed
   */
  synchronized <T> CompletableFuture<T> submit(Owner user, Supplier<T> task) {
    int count = running.getOrDefault(user, 0);
    if (isClosed || count >= maxTasks.applyAsInt(user) || (count == 0 && !hasRoomFor(user))) {
      throw new RejectedExecutionException();
    }
    ExecutorService thread = scheduler.executor(activity, 1);
    CompletableFuture<T> result =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return task.get();
              } finally {
                finish(user);
              }
            },
            thread);
    thread.shutdown();
    // Count the task last, because supplyAsync fails if no thread can be started.
    running.put(user, count + 1);
    return result;
  }

  /** Like {@link #submit}, for a task without a result. */
  CompletableFuture<?> run(Owner user, Runnable task) {
    return submit(
        user,
        () -> {
          task.run();
          return true;
        });
  }

  @GuardedBy("this")
  private boolean hasRoomFor(Owner user) {
    return user.isTrusted()
        || running.keySet().stream().filter(other -> !other.isTrusted()).count() < maxUsers;
  }

  private synchronized void finish(Owner user) {
    running.computeIfPresent(user, (same, count) -> count == 1 ? null : count - 1);
  }

  /** Rejects further tasks; those in progress continue. */
  @Override
  public void close() {
    isClosed = true;
  }
}
