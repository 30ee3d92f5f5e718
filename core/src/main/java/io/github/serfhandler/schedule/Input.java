package io.github.serfhandler.schedule;

import java.util.Collection;
import java.util.List;

/** State whose changes make a task of {@link Reactions} run again. Thread-safe. */
@FunctionalInterface
public interface Input {
  /** The input of a task whose result is constant. */
  Input NONE = task -> {};

  /** Makes a task run after each change, for as long as its {@link Reactions} are in use. */
  void subscribe(Reactions.Task task);

  static Input anyOf(Input... inputs) {
    return anyOf(List.of(inputs));
  }

  static Input anyOf(Collection<? extends Input> inputs) {
    return task -> inputs.forEach(input -> input.subscribe(task));
  }
}
