package io.github.serfhandler.util;

import java.util.ResourceBundle;
import org.jspecify.annotations.Nullable;

/**
 * A logger that initializes logging only when it is used, for classes that short-lived commands
 * load: the first {@link System#getLogger} opens every jar. Thread-safe.
 */
public final class LazyLogger implements System.Logger {
  private final String name;

  public LazyLogger(String name) {
    this.name = name;
  }

  @Override
  public String getName() {
    return name;
  }

  @Override
  public boolean isLoggable(Level level) {
    return System.getLogger(name).isLoggable(level);
  }

  @Override
  public void log(Level level, Object message) {
    System.getLogger(name).log(level, message);
  }

  @Override
  public void log(
      Level level, @Nullable ResourceBundle bundle, String message, @Nullable Throwable thrown) {
    System.getLogger(name).log(level, bundle, message, thrown);
  }

  @Override
  public void log(
      Level level, @Nullable ResourceBundle bundle, String format, Object @Nullable ... values) {
    System.getLogger(name).log(level, bundle, format, values);
  }
}
