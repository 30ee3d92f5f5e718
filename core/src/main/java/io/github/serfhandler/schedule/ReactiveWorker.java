package io.github.serfhandler.schedule;

import java.time.Duration;

/**
 * A {@link WorkerThread} whose task also runs for the inputs and deadlines that it tracks; see
 * {@link Reactions}. The task may block. Thread-safe.
 */
public final class ReactiveWorker implements AutoCloseable {
  /** How long follow-up work waits after a change, so that messages and responses leave first. */
  public static final Duration DELAY = Duration.ofMillis(50);

  private final WorkerThread worker;
  private final Trigger signals = new Trigger();
  private final Duration delay;

  ReactiveWorker(WorkerThread worker, Duration delay) {
    this.worker = worker;
    this.delay = delay;
  }

  /** See {@link WorkerThread#start}. */
  public void start(WorkerThread.Task task, System.Logger log) {
    if (isStarted()) {
      return;
    }
    Reactions reactions = new Reactions(System::nanoTime, delay, worker::signal);
    reactions.add(
        worker.name(),
        Duration.ZERO,
        () -> {
          signals.track();
          try {
            Reactions.dueIn(task.run());
          } catch (InterruptedException e) {
            worker.close(); // Only closing interrupts a task.
          }
        });
    worker.start(reactions::run, log);
  }

  public boolean isStarted() {
    return worker.isStarted();
  }

  /** Runs the task for a change of an input that it does not track. */
  public void signal() {
    signals.fire();
  }

  /** See {@link WorkerThread#interruptibly}. */
  public <T, E extends Exception> T interruptibly(WorkerThread.Call<T, E> call)
      throws E, InterruptedException {
    return worker.interruptibly(call);
  }

  @Override
  public void close() {
    worker.close();
  }
}
