package io.github.serfhandler.cluster;

import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** A task of {@link Reactions} in virtual time, which never reaches the safety net. */
public final class ObservedTask<T> {
  private long now;
  private final Reactions reactions = new Reactions(() -> now, () -> {});
  private final List<T> results = new ArrayList<>();

  public ObservedTask(Supplier<T> work) {
    reactions.add("observed", Duration.ZERO, () -> results.add(work.get()));
    reactions.run();
  }

  public ObservedTask(Input input, Supplier<T> work) {
    reactions.add("observed", Duration.ZERO, input, () -> results.add(work.get()));
    reactions.run();
  }

  /** Advances the time, runs the task if it is due, and returns its last result. */
  public T after(Duration time) {
    now += time.toNanos();
    if (now >= Reactions.COMPARISON.toNanos()) {
      throw new AssertionError("the safety net would hide a missing event");
    }
    reactions.run();
    return results.get(results.size() - 1);
  }

  public T get() {
    return after(Duration.ZERO);
  }

  public int runs() {
    reactions.run();
    return results.size();
  }

  /** Returns whether a worker's task neither polls nor has a deadline. */
  public static boolean sleeps(WorkerThread.Task step) {
    ObservedTask<Long> task =
        new ObservedTask<>(() -> {
          try {
            return step.run();
          } catch (InterruptedException e) {
            throw new AssertionError(e);
          }
        });
    return task.after(Duration.ofSeconds(29)) == WorkerThread.NEVER && task.runs() == 1;
  }
}
