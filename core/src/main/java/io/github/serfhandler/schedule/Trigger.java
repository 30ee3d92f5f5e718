package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;

/**
 * Tells {@link Reactions} that some state has changed. Thread-safe, and never blocks.
 *
 * <p>Call {@link #track} before reading the state, and {@link #fire} after changing it.
 */
public final class Trigger {
  /** The references are weak, because a reload replaces the tasks, but keeps some of the state. */
  @GuardedBy("this")
  private final Set<Reactions.Task> readers = Collections.newSetFromMap(new WeakHashMap<>(2));

  /** Makes the current task run again after the next {@link #fire}. Does nothing outside a task. */
  public void track() {
    Reactions.Task task = Reactions.current();
    if (task != null) {
      synchronized (this) {
        readers.add(task);
      }
    }
  }

  /** Schedules the tasks that have read the state since the last call. */
  public void fire() {
    List<Reactions.Task> tasks;
    synchronized (this) {
      if (readers.isEmpty()) {
        return;
      }
      tasks = new ArrayList<>(readers);
      readers.clear();
    }
    for (Reactions.Task task : tasks) {
      task.inputChanged();
    }
  }
}
