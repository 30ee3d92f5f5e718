package io.github.serfhandler.config.sync;

import static io.github.serfhandler.config.ConfigStore.Drift.UNMANAGED;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.AntiEntropy;
import io.github.serfhandler.util.MetricSink;
import java.util.Map;
import java.util.Optional;

/** The metrics of this node's configuration. Stateless. */
final class ConfigMetrics {
  private ConfigMetrics() {}

  /** Adds the metrics; {@code outOfSync} is the result of {@link AntiEntropy#outOfSync}. */
  static void collect(ConfigIndex index, Map<String, Boolean> outOfSync, MetricSink sink) {
    sink.gauge(
        "serf_handler_config_keys_max",
        "Maximum number of published keys that this node stores.",
        index.store().limit().max());
    outOfSync.forEach((product, isOutOfSync) -> {
      int keys = 0;
      int different = 0;
      for (KeyState state : index.keys(product).values()) {
        Optional<Version> version = state.version();
        keys += version.isPresent() && !version.get().deleted() ? 1 : 0;
        different += state.drift().isPresent() && state.drift().get() != UNMANAGED ? 1 : 0;
      }
      sink.gauge(
          "serf_handler_config_keys",
          "Number of published configuration keys.",
          keys,
          "product",
          product);
      sink.gauge(
          "serf_handler_config_keys_different",
          "Number of keys whose file differs from the published version.",
          different,
          "product",
          product);
      sink.gauge(
          "serf_handler_config_out_of_sync",
          "Whether the last comparison with other nodes found a difference (1) or none (0).",
          isOutOfSync ? 1 : 0,
          "product",
          product);
    });
  }
}
