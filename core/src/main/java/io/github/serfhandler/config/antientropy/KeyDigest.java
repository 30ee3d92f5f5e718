package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.util.Sha256;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The entry of a key in a digest. Immutable. Ordered like {@link Version}, but with only the first
 * 48 bits of the content's SHA-256.
 *
 * @param key first 64 bits of the SHA-256 of the key's name
 * @param version its version
 * @param deleted whether the key is deleted
 * @param content first 48 bits of the SHA-256 of its content; 0 if deleted
 */
record KeyDigest(long key, long version, boolean deleted, long content) {
  /** Number of bits of the content's SHA-256. */
  static final int CONTENT_BITS = 48;

  private static final int CONTENT_DIGITS = CONTENT_BITS / 4;

  /** Returns the entry of a revision. */
  static KeyDigest of(long key, Version revision) {
    long content =
        revision.deleted()
            ? 0
            : Long.parseUnsignedLong(revision.sha256().substring(0, CONTENT_DIGITS), 16);
    return new KeyDigest(key, revision.number(), revision.deleted(), content);
  }

  /** Returns the hash that identifies a key in digests. */
  static long keyHash(String name) {
    return first64(name.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Returns the hash of this entry, from which sums are computed. It uses the shortened SHA-256, so
   * that the sum can be computed from a list.
   */
  long hash() {
    return first64(
        ByteBuffer.allocate(3 * Long.BYTES + 1)
            .putLong(key)
            .putLong(version)
            .put((byte) (deleted ? 1 : 0))
            .putLong(content)
            .array());
  }

  /** Returns whether this is newer than another entry of the same key. */
  boolean isNewerThan(KeyDigest other) {
    if (version != other.version) {
      return version > other.version;
    }
    return deleted == other.deleted ? content > other.content : other.deleted;
  }

  private static long first64(byte[] bytes) {
    return ByteBuffer.wrap(Sha256.of(bytes)).getLong();
  }
}
