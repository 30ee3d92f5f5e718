package io.github.serfhandler.network.api.kv;

import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Keeps the indexes of keys within a signed 32-bit integer, which some clients require, and rising
 * across restarts. Not thread-safe, except for the static methods.
 *
 * <p>Indexes are reserved in blocks, and a new process begins after the last saved block. If that
 * is lost, it begins at the seconds since 2026. A random gap makes it unlikely that two nodes, or a
 * restored machine, use one index for different values.
 *
 * <p>Earlier releases used the milliseconds since 1970, and some clients ignore every response with
 * a lower index than theirs. A client that sends such an index therefore gets its indexes with an
 * offset, which makes them higher than any earlier one.
 */
final class KeyIndexes {
  static final String FILE = "key-index.json";

  private static final String RESERVED = "reserved";
  private static final Instant EPOCH = Instant.parse("2026-01-01T00:00:00Z");
  private static final int BLOCK = 1000;
  private static final int MAX_GAP = 4096;

  /** A clock or file beyond these values is ignored, so that there is room for changes. */
  private static final long MAX_CLOCK = 1L << 30;

  private static final long MAX_SAVED = Integer.MAX_VALUE - (1L << 24);

  /** The milliseconds from 1970 to 2109. */
  private static final long OFFSET = 1L << 42;

  private final StateFile file;
  private final long first;
  private long reserved;

  KeyIndexes(StateFile file, Instant now) {
    this.file = file;
    long saved = file.read(0L, json -> json.required(RESERVED).asLong());
    long clock = Duration.between(EPOCH, now).toSeconds();
    first =
        Math.max(0, Math.max(saved > MAX_SAVED ? 0 : saved, clock > MAX_CLOCK ? 0 : clock))
            + ThreadLocalRandom.current().nextInt(2, MAX_GAP);
  }

  /** Returns the first index of this process. */
  long first() {
    return first;
  }

  /** Makes sure that no later process issues an index up to this one. */
  void reserve(long index) {
    if (index > reserved) {
      reserved = index + BLOCK;
    }
    file.write(JsonObject.builder().put(RESERVED, reserved).build().compact() + "\n");
  }

  /** Returns the index that a client means, or 0 if it is from an earlier release. */
  static long fromClient(long sent) {
    return sent <= Integer.MAX_VALUE ? sent : Math.max(0, sent - OFFSET);
  }

  /** Returns an index for a client that has sent another one. */
  static long forClient(long index, long sent) {
    return sent <= Integer.MAX_VALUE ? index : index + OFFSET;
  }
}
