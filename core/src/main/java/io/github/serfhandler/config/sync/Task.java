package io.github.serfhandler.config.sync;

/** Work for the thread {@code config-sync} or {@code config-fetch}. It may block. */
interface Task {
  void run() throws InterruptedException;
}
