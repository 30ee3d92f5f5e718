package io.github.serfhandler.config.validation;

import java.util.Queue;
import java.util.ResourceBundle;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/** A logger for code under a lock, which keeps its messages until {@link #flush}. Thread-safe. */
final class DeferredLog implements System.Logger {
  private final System.Logger log;
  private final Queue<Runnable> messages = new ConcurrentLinkedQueue<>();

  DeferredLog(System.Logger log) {
    this.log = log;
  }

  /** Logs the messages that are waiting. */
  void flush() {
    for (Runnable next = messages.poll(); next != null; next = messages.poll()) {
      next.run();
    }
  }

  @Override
  public String getName() {
    return log.getName();
  }

  @Override
  public boolean isLoggable(Level level) {
    return log.isLoggable(level);
  }

  @Override
  public void log(Level level, Object message) {
    messages.add(() -> log.log(level, message));
  }

  @Override
  public void log(
      Level level, @Nullable ResourceBundle bundle, String message, @Nullable Throwable thrown) {
    messages.add(() -> log.log(level, bundle, message, thrown));
  }

  @Override
  public void log(
      Level level, @Nullable ResourceBundle bundle, String format, Object @Nullable ... values) {
    messages.add(() -> log.log(level, bundle, format, values));
  }
}
