package io.github.serfhandler.schedule;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Tells {@link Reactions} that some state has changed. Its owner calls {@link #fire} after each
 * change. Thread-safe, and never blocks.
 */
public final class Trigger implements Input {
  /**
   * The tasks, and whether each has subscribed to more than the next change. The references are
   * weak, because a reload replaces the tasks, but keeps some of the state.
   */
  @GuardedBy("this")
  private final Map<Reactions.Task, Boolean> readers = new WeakHashMap<>(2);

  @Override
  public synchronized void subscribe(Reactions.Task task) {
    readers.put(task, true);
  }

  /**
   * Makes the current task run again after the next {@link #fire}, if it finds its inputs by
   * reading them. Call it before reading the state.
   */
  public void track() {
    Reactions.Task task = Reactions.current();
    if (task != null) {
      synchronized (this) {
        if (task.findsInputs) {
          readers.put(task, false);
        } else {
          task.hasUndeclaredInput |= !readers.containsKey(task);
        }
      }
    }
  }

  /** Schedules the tasks for which the state is an input. */
  public void fire() {
    Locks.checkNoneHeld("fire a trigger");
    List<Reactions.Task> tasks;
    synchronized (this) {
      if (readers.isEmpty()) {
        return;
      }
      tasks = new ArrayList<>(readers.keySet());
      readers.values().removeIf(hasSubscribed -> !hasSubscribed);
    }
    for (Reactions.Task task : tasks) {
      task.inputChanged();
    }
  }
}
