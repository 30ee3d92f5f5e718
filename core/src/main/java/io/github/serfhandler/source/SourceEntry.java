package io.github.serfhandler.source;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.config.Key;
import java.util.Optional;

/**
 * A key of a source with its value, or the deletion of a key. Immutable. {@link #toString()} omits
 * the value, which may be secret.
 *
 * @param key the key
 * @param revision a number that increases with each change in the source and becomes the version; 0
 *     if the source has no revisions
 * @param value the stored bytes; empty if the key was deleted
 * @param format how to parse the value
 * @param modified when the value last changed at the latest, in seconds since 1970; 0 if unknown
 */
public record SourceEntry(
    Key key, long revision, Optional<Payload> value, ValueFormat format, long modified) {
  /** Rejects a negative revision. */
  public SourceEntry {
    if (revision < 0) {
      throw new IllegalArgumentException("negative revision " + revision);
    }
  }

  /** Creates an entry whose time of change is unknown. */
  public SourceEntry(Key key, long revision, Optional<Payload> value, ValueFormat format) {
    this(key, revision, value, format, 0);
  }

  /**
   * @deprecated Use the canonical constructor.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public SourceEntry(
      String product, String key, long revision, Optional<Payload> value, ValueFormat format) {
    this(new Key(product, key), revision, value, format);
  }

  /** Returns a key with its value. */
  public static SourceEntry of(Key key, long revision, ValueFormat format, byte[] value) {
    return new SourceEntry(key, revision, Optional.of(Payload.of(value)), format);
  }

  /**
   * Returns a key with its value.
   *
   * @deprecated Use {@link #of(Key, long, ValueFormat, byte[])}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static SourceEntry of(
      String product, String key, long revision, ValueFormat format, byte[] value) {
    return of(new Key(product, key), revision, format, value);
  }

  /**
   * Returns the deletion of a key.
   *
   * @deprecated Use {@link #deleted(Key, long)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public static SourceEntry deleted(String product, String key, long revision) {
    return deleted(new Key(product, key), revision);
  }

  /** Returns the deletion of a key. */
  public static SourceEntry deleted(Key key, long revision) {
    return new SourceEntry(key, revision, Optional.empty(), ValueFormat.JSON);
  }

  public boolean isDeletion() {
    return value.isEmpty();
  }

  /**
   * Returns whether the value has zero length and therefore contains no configuration, valid or
   * not. Always false for deletions and text values.
   */
  public boolean isEmpty() {
    return format != ValueFormat.TEXT && value.map(Payload::isEmpty).orElse(false);
  }

  @Override
  public String toString() {
    return key + " revision " + revision + (isDeletion() ? " (deleted)" : "");
  }

  /**
   * @deprecated Use {@link #key}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public String product() {
    return key.product();
  }

  /**
   * @deprecated Use {@link #key}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public String name() {
    return key.toString();
  }
}
