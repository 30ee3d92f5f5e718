package io.github.serfhandler.network.metrics;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.MetricSink;
import io.prometheus.metrics.config.EscapingScheme;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * Writes metrics in the text format of Prometheus, sorted by name. Not thread-safe.
 *
 * <p>Label values can contain text from other users and nodes. The format escapes only quotes,
 * backslashes and line feeds, so this class also escapes what is not {@linkplain SafeText safe}. If
 * two series then have the same labels, the first one is kept: a duplicate would fail the scrape.
 */
final class PrometheusText implements MetricSink {
  static final String CONTENT_TYPE = PrometheusTextFormatWriter.CONTENT_TYPE;

  private final Map<String, GaugeSnapshot.Builder> gauges = new LinkedHashMap<>();
  private final Map<String, CounterSnapshot.Builder> counters = new LinkedHashMap<>();
  private final Set<Map.Entry<String, Labels>> series = new HashSet<>();

  @Override
  public void gauge(String name, String help, double value, String... labels) {
    Labels escaped = escaped(labels);
    if (!series.add(Map.entry(name, escaped))) {
      return;
    }
    gauges
        .computeIfAbsent(name, unused -> GaugeSnapshot.builder().name(name).help(help))
        .dataPoint(GaugeDataPointSnapshot.builder().value(value).labels(escaped).build());
  }

  @Override
  public void counter(String name, String help, long value, String... labels) {
    total(name, help, (double) value, labels);
  }

  /** Adds a counter with a fractional value. Its name must end with {@code _total}. */
  void total(String name, String help, double value, String... labels) {
    Labels escaped = escaped(labels);
    if (!series.add(Map.entry(name, escaped))) {
      return;
    }
    counters
        .computeIfAbsent(name, unused -> CounterSnapshot.builder().name(name).help(help))
        .dataPoint(CounterDataPointSnapshot.builder().value(value).labels(escaped).build());
  }

  private static Labels escaped(String... labels) {
    return Labels.of(Arrays.stream(labels).map(SafeText::escape).toArray(String[]::new));
  }

  /** Returns the text, UTF-8. */
  byte[] bytes() {
    MetricSnapshots.Builder all = MetricSnapshots.builder();
    gauges.values().forEach(gauge -> add(all, gauge.build()));
    counters.values().forEach(counter -> add(all, counter.build()));
    ByteArrayOutputStream out = new ByteArrayOutputStream(8192);
    try {
      PrometheusTextFormatWriter.create()
          .write(out, all.build(), EscapingScheme.UNDERSCORE_ESCAPING);
    } catch (IOException e) {
      throw new UncheckedIOException(e); // Cannot happen with an in-memory stream.
    }
    return out.toByteArray();
  }

  private static void add(MetricSnapshots.Builder all, MetricSnapshot metric) {
    MetricSnapshots.Builder unused = all.metricSnapshot(metric);
  }
}
