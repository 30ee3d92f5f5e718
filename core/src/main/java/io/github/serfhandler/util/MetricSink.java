package io.github.serfhandler.util;

/**
 * Receives the current values of metrics for one scrape. Confined to one thread.
 *
 * <p>Names have the prefix {@code serf_handler_} and the unit as a suffix, because node_exporter
 * merges them with the machine's metrics. Labels are passed as alternating names and values. The
 * reference page {@code docs/reference/metrics.md} lists all metrics.
 */
public interface MetricSink {
  /** Adds a value that can rise and fall. */
  void gauge(String name, String help, double value, String... labels);

  /** Adds a count since the start of the process; its name ends with {@code _total}. */
  void counter(String name, String help, long value, String... labels);
}
