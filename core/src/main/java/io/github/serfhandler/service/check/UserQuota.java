package io.github.serfhandler.service.check;

import io.github.serfhandler.service.definition.Owner;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many tasks of each unprivileged user run at the same time. Further tasks of that user
 * wait in order, and delay no other user. Trusted users have no limit. Not thread-safe.
 */
final class UserQuota<T> {
  private final class Tasks {
    final Set<T> running = new HashSet<>();
    final Set<T> waiting = new LinkedHashSet<>();
  }

  private final int limit;
  private final Map<Owner, Tasks> byUser = new HashMap<>();

  UserQuota(int limit) {
    this.limit = limit;
  }

  int limit() {
    return limit;
  }

  /** Adds a task, which waits until {@link #next} returns it. */
  void add(Owner user, T task) {
    byUser.computeIfAbsent(user, first -> new Tasks()).waiting.add(task);
  }

  /** Returns a waiting task that may run now, and counts it as running; null if there is none. */
  @Nullable T next() {
    for (Map.Entry<Owner, Tasks> user : byUser.entrySet()) {
      Tasks tasks = user.getValue();
      if (!tasks.waiting.isEmpty() && (user.getKey().isTrusted() || tasks.running.size() < limit)) {
        T task = tasks.waiting.iterator().next();
        tasks.waiting.remove(task);
        tasks.running.add(task);
        return task;
      }
    }
    return null;
  }

  boolean isWaiting(Owner user, T task) {
    Tasks tasks = byUser.get(user);
    return tasks != null && tasks.waiting.contains(task);
  }

  /** Removes a task that has finished or no longer waits. */
  void remove(Owner user, T task) {
    Tasks tasks = byUser.get(user);
    if (tasks != null) {
      tasks.running.remove(task);
      tasks.waiting.remove(task);
      if (tasks.running.isEmpty() && tasks.waiting.isEmpty()) {
        byUser.remove(user);
      }
    }
  }
}
