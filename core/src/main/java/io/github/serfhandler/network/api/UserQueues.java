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
 * Runs slow tasks in a separate queue for each user, so that no user waits for the tasks of
 * another. Thread-safe.
 *
 * <p>A queue runs its tasks in order, and has a thread only while it has tasks.
 */
final class UserQueues implements AutoCloseable {
  private static final class Queue {
    final ExecutorService executor;
    int tasks;

    Queue(ExecutorService executor) {
      this.executor = executor;
    }
  }

  private final Scheduler scheduler;
  private final Activity activity;
  private final ToIntFunction<Owner> maxTasks;
  private final int maxUsers;

  @GuardedBy("this")
  private final Map<Owner, Queue> queues = new HashMap<>();

  @GuardedBy("this")
  private boolean isClosed;

  /**
   * Creates the queues without starting any threads.
   *
   * @param maxTasks returns the maximum number of unfinished tasks for a user
   * @param maxUsers how many unprivileged users may have a queue; a trusted user always gets one
   */
  UserQueues(Scheduler scheduler, Activity activity, ToIntFunction<Owner> maxTasks, int maxUsers) {
    this.scheduler = scheduler;
    this.activity = activity;
    this.maxTasks = maxTasks;
    this.maxUsers = maxUsers;
  }

  /**
   * Adds a task to the queue of a user.
   *
   * @throws RejectedExecutionException if that queue is full, too many users have one, or this
   *     object is closed
   */
  synchronized <T> CompletableFuture<T> submit(Owner user, Supplier<T> task) {
    Queue known = queues.get(user);
    boolean isFull = known == null ? !hasRoomFor(user) : known.tasks >= maxTasks.applyAsInt(user);
    if (isFull || isClosed) {
      throw new RejectedExecutionException();
    }
    Queue queue =
        known == null ? new Queue(scheduler.executor(activity, Integer.MAX_VALUE)) : known;
    CompletableFuture<T> result =
        CompletableFuture.supplyAsync(
            () -> {
              try {
                return task.get();
              } finally {
                finish(user, queue);
              }
            },
            queue.executor);
    // Count the task last, because supplyAsync fails if no thread can be started.
    queue.tasks++;
    queues.put(user, queue);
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
        || queues.keySet().stream().filter(other -> !other.isTrusted()).count() < maxUsers;
  }

  private synchronized void finish(Owner user, Queue queue) {
    if (--queue.tasks == 0) {
      queues.remove(user);
      queue.executor.shutdown();
    }
  }

  /** Rejects further tasks; those in the queues still run. */
  @Override
  public synchronized void close() {
    isClosed = true;
  }
}
