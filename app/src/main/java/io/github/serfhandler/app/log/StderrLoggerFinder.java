package io.github.serfhandler.app.log;

import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.util.MetricSink;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.OutputStream;
import java.util.function.Consumer;

/**
 * Creates the loggers of this process, which write to standard error. Java creates it when the
 * first logger is requested; level and target are static, so that a process that never logs does
 * not pay for it. Thread-safe.
 */
public final class StderrLoggerFinder extends System.LoggerFinder {
  static volatile System.Logger.Level minLevel = System.Logger.Level.INFO;
  static volatile OutputStream target = new FileOutputStream(FileDescriptor.err);
  static volatile Consumer<Incident> incidents = incident -> {};

  /** Called by Java. */
  public StderrLoggerFinder() {}

  public static void setLevel(System.Logger.Level level) {
    minLevel = level;
  }

  /** Sets where all loggers write, each line with its trace in one call. */
  public static void redirect(OutputStream stream) {
    target = stream;
  }

  /** Sets the receiver of the incidents that any logger is given from now on. */
  public static void onIncident(Consumer<Incident> receiver) {
    incidents = receiver;
  }

  /** Adds the number of errors and warnings. */
  public static void collect(MetricSink sink) {
    String help = "Messages in the log, by level.";
    String name = "serf_handler_log_messages_total";
    sink.counter(name, help, StderrLogger.ERRORS.get(), "level", "error");
    sink.counter(name, help, StderrLogger.WARNINGS.get(), "level", "warning");
  }

  @Override
  public System.Logger getLogger(String name, Module module) {
    return new StderrLogger(name);
  }
}
