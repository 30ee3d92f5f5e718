package io.github.serfhandler.client;

/**
 * Size limits for the Serf agent's replies.
 *
 * @deprecated The limits are fixed.
 */
@Deprecated(since = "0.1", forRemoval = false)
public record DecodeLimits(long frameBytes, int stringBytes, int elements) {
  /** The fixed limits: 64 MiB per frame, 1 MiB per string, and 250,000 elements. */
  public static final DecodeLimits DEFAULT = new DecodeLimits(64L << 20, 1 << 20, 250_000);
}
