package io.github.serfhandler.client;

import java.time.Duration;
import java.util.function.DoubleSupplier;

/**
 * Exponential backoff for reconnecting to a Serf agent. The delay doubles from {@code initial} up
 * to {@code max}, and is reduced by a random fraction of at most {@code jitter}.
 *
 * @deprecated Streams use a built-in backoff; {@link SerfClientOptions.Builder#noReconnect}
 *     disables reconnection.
 */
@Deprecated(since = "0.1", forRemoval = false)
public record Backoff(Duration initial, Duration max, double jitter) {
  /** The default backoff: 100 ms to 10 s, with a jitter of 0.5. */
  public static final Backoff DEFAULT =
      new Backoff(Duration.ofMillis(100), Duration.ofSeconds(10), 0.5);

  /** Returns the delay before an attempt. Attempts are numbered from 0. */
  public Duration delay(int attempt, DoubleSupplier random) {
    double nanos = Math.min(initial.toNanos() * Math.pow(2, attempt), (double) max.toNanos());
    return Duration.ofNanos((long) (nanos * (1 - jitter * random.getAsDouble())));
  }
}
