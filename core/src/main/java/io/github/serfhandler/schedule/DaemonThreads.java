package io.github.serfhandler.schedule;

import java.util.concurrent.ThreadFactory;

/** Creates threads that do not keep the process alive. Recurring work uses a {@link Scheduler}. */
public final class DaemonThreads {
  private DaemonThreads() {}

  /** Returns a factory for the threads of an executor. */
  public static ThreadFactory named(String name) {
    return task -> create(name, task);
  }

  /** Returns a thread with the default stack size, which is not started yet. */
  public static Thread create(String name, Runnable task) {
    return create(name, task, /* stackBytes= */ 0);
  }

  /** Returns a thread that is not started yet. */
  public static Thread create(String name, Runnable task, long stackBytes) {
    Thread thread = new Thread(null, task, name, stackBytes);
    thread.setDaemon(true);
    return thread;
  }
}
