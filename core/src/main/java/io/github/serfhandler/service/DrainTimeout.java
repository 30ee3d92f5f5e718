package io.github.serfhandler.service;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.service.definition.GoDuration;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;

/**
 * The field {@code drain_timeout} of a service: how long load balancers let connections continue
 * after a drain. It is replicated as metadata, which registrations and containers set directly.
 */
public final class DrainTimeout {
  /** The metadata key. */
  public static final String KEY = "serf_handler_drain_timeout";

  private static final Duration MAX = Duration.ofHours(24);

  private DrainTimeout() {}

  /** Returns the timeout of an instance, if it has one. */
  public static Optional<Duration> of(Instance instance) {
    return of(instance.source().metadata().labels().meta());
  }

  /** Returns the timeout in the metadata; empty if it is missing or invalid. */
  public static Optional<Duration> of(Map<String, String> meta) {
    try {
      return Optional.ofNullable(meta.get(KEY))
          .filter(text -> !text.isEmpty())
          .map(GoDuration::parse)
          .filter(timeout -> timeout.compareTo(MAX) <= 0);
    } catch (IllegalArgumentException e) {
      return Optional.empty(); // The instance's own node rejects such a value.
    }
  }
}
