package io.github.serfhandler.config.sync;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;

/**
 * Holds back the digests and repairs of a node that lags behind the cluster. Confined to one
 * thread.
 *
 * <p>A node that is fetching a version already knows what it lacks. One that is short of CPU time
 * hears too late that another node has responded, even if its Serf agent keeps up. Their broadcasts
 * would only slow down the other lagging nodes. In a large cluster, all of them together therefore
 * send about one message in {@value #CLUSTER_SECONDS} seconds.
 *
 * <p>In a cluster of any size, a node sends none while it receives versions from a peer. Its digest
 * would make the others gossip each key that it is about to store.
 */
final class LagLimiter {
  private static final int CLUSTER_SECONDS = 8;
  private static final int MAX_UNLIMITED_MEMBERS = 20;
  private static final long PAUSE_NANOS = Duration.ofSeconds(2).toNanos();

  private final BooleanSupplier isLagging;
  private final BooleanSupplier isReceiving;
  private final RandomGenerator random;

  LagLimiter(BooleanSupplier isLagging, BooleanSupplier isReceiving, RandomGenerator random) {
    this.isLagging = isLagging;
    this.isReceiving = isReceiving;
    this.random = random;
  }

  /** Returns 0 if the node may send, and otherwise the nanoseconds after which to ask again. */
  long delay(int members) {
    if (isReceiving.getAsBoolean()) {
      return PAUSE_NANOS;
    }
    long interval = TimeUnit.SECONDS.toNanos((long) CLUSTER_SECONDS * members);
    return members <= MAX_UNLIMITED_MEMBERS
            || !isLagging.getAsBoolean()
            || random.nextLong(interval) < PAUSE_NANOS
        ? 0
        : PAUSE_NANOS;
  }
}
