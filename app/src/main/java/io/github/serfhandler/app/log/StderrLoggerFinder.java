package io.github.serfhandler.app.log;

import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.util.MetricSink;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * Creates the loggers of this process, which write to standard error. Java instantiates this class
 * when the first logger is requested. The level and target are static, so that a process that never
 * logs does not pay for that. Thread-safe.
 */
public final class StderrLoggerFinder extends System.LoggerFinder {
  static volatile System.Logger.Level minLevel = System.Logger.Level.INFO;

  /** The lock of the print stream keeps long entries of different threads apart. */
  static volatile OutputStream target =
      new PrintStream(new FileOutputStream(FileDescriptor.err), false, StandardCharsets.UTF_8);

  static volatile Consumer<Incident> incidents = incident -> {};

  /** Called by Java's service loader. */
  public StderrLoggerFinder() {}

  public static void setLevel(System.Logger.Level level) {
    minLevel = level;
  }

  /**
   * Redirects all loggers to a thread-safe stream. Each line is written together with its stack
   * trace in one call.
   */
  public static void redirect(OutputStream stream) {
    target = stream;
  }

  /** Sets the receiver of all incidents logged after this call. */
  public static void onIncident(Consumer<Incident> receiver) {
    incidents = receiver;
  }

  /** Adds the error and warning counters to the metrics. */
  public static void collect(MetricSink sink) {
    String help = "Number of log messages, by level.";
    String name = "serf_handler_log_messages_total";
    sink.counter(name, help, StderrLogger.ERRORS.get(), "level", "error");
    sink.counter(name, help, StderrLogger.WARNINGS.get(), "level", "warning");
  }

  @Override
  public System.Logger getLogger(String name, Module module) {
    return new StderrLogger(name);
  }
}
