package io.github.serfhandler.app.log;

import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Locks;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.text.MessageFormat;
import java.util.ResourceBundle;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A logger that writes each record as one {@link LogLine}, in a single write. For an exception it
 * writes the message, and the stack trace only at {@code DEBUG} level. Thread-safe.
 *
 * <p>Regardless of the log level, every {@link Incident} and every error logged with an exception
 * is also forwarded for {@code status} to show.
 */
public final class StderrLogger implements System.Logger {
  /** Number of errors logged by all loggers since startup. */
  static final AtomicLong ERRORS = new AtomicLong();

  /** Number of warnings logged by all loggers since startup. */
  static final AtomicLong WARNINGS = new AtomicLong();

  private static final String PACKAGE_PREFIX = "io.github.serfhandler.";

  private final String name;
  private final String topic;

  public StderrLogger(String name) {
    this.name = name;
    this.topic = topic(name);
  }

  /**
   * Returns the topic shown in log lines: the package relative to this project's root package, or
   * the full name of a third-party logger.
   */
  private static String topic(String name) {
    if (!name.startsWith(PACKAGE_PREFIX)) {
      return name;
    }
    String rest = name.substring(PACKAGE_PREFIX.length());
    int dot = rest.lastIndexOf('.');
    return dot < 0 ? rest : rest.substring(0, dot);
  }

  @Override
  public String getName() {
    return name;
  }

  @Override
  public boolean isLoggable(Level level) {
    Level min = StderrLoggerFinder.minLevel;
    // Java's own loggers write too much at DEBUG.
    boolean isForeign = !name.startsWith(PACKAGE_PREFIX) && min.compareTo(Level.INFO) < 0;
    return level != Level.OFF && level.compareTo(isForeign ? Level.INFO : min) >= 0;
  }

  @Override
  public void log(
      Level level, @Nullable ResourceBundle bundle, @Nullable String text, @Nullable Throwable e) {
    Locks.checkNoneHeld("log");
    OutOfMemory.record(e);
    if (level != Level.ERROR && WorkerThread.isLackOfThreads(e)) {
      StderrLoggerFinder.incidents.accept(
          Incident.fallback(ProblemCode.THREAD_LIMIT, "cannot start a thread", ""));
    } else if (level == Level.ERROR && e != null && name.startsWith(PACKAGE_PREFIX)) {
      StderrLoggerFinder.incidents.accept(
          Incident.loss(ProblemCode.INTERNAL_ERROR, "internal error in " + topic, ""));
    }
    if (isLoggable(level)) {
      write(level, text == null ? "" : text, e);
    }
  }

  @Override
  public void log(
      Level level,
      @Nullable ResourceBundle bundle,
      @Nullable String format,
      @Nullable Object @Nullable ... parameters) {
    boolean isText = format == null || parameters == null || parameters.length == 0;
    log(
        level,
        bundle,
        isText ? format : MessageFormat.format(format, parameters),
        (Throwable) null);
  }

  @Override
  public void log(Level level, Object message) {
    if (message instanceof Incident incident) {
      StderrLoggerFinder.incidents.accept(incident);
    }
    log(level, null, message.toString(), (Throwable) null);
  }

  private void write(Level level, String text, @Nullable Throwable e) {
    if (level == Level.ERROR) {
      ERRORS.incrementAndGet();
    } else if (level == Level.WARNING) {
      WARNINGS.incrementAndGet();
    }
    String full = topic + ": " + text;
    String trace = "";
    if (e != null) {
      String message = e.getMessage() == null ? e.getClass().getName() : e.getMessage();
      full += (text.isEmpty() ? "" : ": ") + message;
      trace = StderrLoggerFinder.minLevel == Level.DEBUG ? LogLine.trace(e) : "";
    }
    long now = System.currentTimeMillis();
    StringBuilder line = LogLine.of(now, level, full).append('\n').append(trace);
    OutputStream stream = StderrLoggerFinder.target;
    try {

      stream.write(line.toString().getBytes(StandardCharsets.UTF_8));
      stream.flush();
    } catch (IOException closed) {
      // Standard error is closed: there is no place left to report it.
    }
  }
}
