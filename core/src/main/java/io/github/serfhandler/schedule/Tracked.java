package io.github.serfhandler.schedule;

import java.util.Objects;

/** A volatile, immutable value whose changes schedule the {@link Reactions} that depend on it. */
public final class Tracked<T> implements Input {
  private final Trigger changes = new Trigger();
  private volatile T value;

  public Tracked(T initial) {
    value = initial;
  }

  @Override
  public void subscribe(Reactions.Task task) {
    changes.subscribe(task);
  }

  /** Returns the value; see {@link Trigger#track}. */
  public T get() {
    changes.track();
    return value;
  }

  /** Replaces the value. An equal value schedules nothing. */
  public void set(T next) {
    T before;
    synchronized (this) {
      before = value;
      value = next;
    }
    if (!Objects.equals(before, next)) {
      Reactions.resultChanged();
      changes.fire();
    }
  }
}
