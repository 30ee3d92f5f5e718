package io.github.serfhandler.config.antientropy;

import java.time.Duration;

/**
 * How often nodes send digests, and how large these are. Immutable. All nodes should use the same
 * values, but converge with different ones, too.
 *
 * @param imax longest interval between two digests of a product, 1 s to a day
 * @param payload maximum size of a digest, 256 to {@link #MAX_PAYLOAD} bytes
 */
public record AntiEntropySettings(Duration imax, int payload) {
  /** Maximum size of the digests that a node sends: 4 KiB. */
  public static final int MAX_PAYLOAD = 4096;

  /** The defaults: an interval of 60 s and a payload of 440 bytes. */
  public static final AntiEntropySettings DEFAULT =
      new AntiEntropySettings(Duration.ofSeconds(60), 440);

  /** Shortest interval between two digests in small clusters, see {@link ResponseDelays}. */
  static final Duration IMIN = Duration.ofSeconds(1);

  /** Maximum number of messages per second. */
  static final int RATE = 8;

  /** Maximum number of keys that a digest lists instead of sending their sum. */
  static final int LEAF = 8;

  public AntiEntropySettings {
    if (imax.compareTo(Duration.ofSeconds(1)) < 0 || imax.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException("imax " + imax + " is not between 1 s and 1 day");
    }
    if (payload < 256 || payload > MAX_PAYLOAD) {
      throw new IllegalArgumentException(
          "payload " + payload + " is not between 256 and " + MAX_PAYLOAD);
    }
  }
}
