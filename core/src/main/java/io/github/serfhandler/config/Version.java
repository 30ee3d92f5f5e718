package io.github.serfhandler.config;

import io.github.serfhandler.json.JsonObject;

/**
 * A version of a key, without its content. Immutable.
 *
 * <p>All nodes order the versions of a key in the same way: first by number. With equal numbers, a
 * content is newer than a deletion, and the content with the larger hash is newer.
 *
 * @param number 0 to {@link #MAX_NUMBER}
 * @param deleted whether the key is deleted
 * @param sha256 the SHA-256 of the content in canonical form, as 64 lower-case hexadecimal digits;
 *     empty if deleted
 */
public record Version(long number, boolean deleted, String sha256) implements Comparable<Version> {
  /** Highest number, 2^53-1: the largest integer that every JSON reader keeps exactly. */
  public static final long MAX_NUMBER = (1L << 53) - 1;

  private static final int SHA256_DIGITS = 64;

  public Version {
    if (number < 0 || number > MAX_NUMBER) {
      throw new RejectedException(
          "invalid version " + number + "; use an integer from 0 to " + MAX_NUMBER);
    }
    if (deleted ? !sha256.isEmpty() : !isSha256(sha256)) {
      throw new RejectedException("invalid SHA-256: expected 64 hexadecimal digits");
    }
  }

  /** Returns the version of a content. */
  public static Version of(long number, JsonObject content) {
    return new Version(number, false, content.sha256());
  }

  /** Returns the version that deletes a key. */
  public static Version ofDeletion(long number) {
    return new Version(number, true, "");
  }

  /**
   * Parses a version number in ASCII digits, with optional leading zeros; returns -1 if it is
   * invalid.
   */
  public static long parseNumber(String text) {
    long number = text.isEmpty() ? -1 : 0;
    for (int i = 0; i < text.length() && number >= 0; i++) {
      char c = text.charAt(i);
      number = c >= '0' && c <= '9' ? number * 10 + (c - '0') : -1;
      if (number > MAX_NUMBER) {
        number = -1;
      }
    }
    return number;
  }

  /** Returns whether this version replaces another one of the same key. */
  public boolean isNewerThan(Version other) {
    return compareTo(other) > 0;
  }

  /** Returns whether both versions have the same content or both are deletions. */
  public boolean hasContentOf(Version other) {
    return deleted == other.deleted && sha256.equals(other.sha256);
  }

  /** Returns whether the other version has the same number and takes precedence over this one. */
  public boolean losesConflictWith(Version other) {
    return number == other.number && other.isNewerThan(this);
  }

  @Override
  public int compareTo(Version other) {
    if (number != other.number) {
      return Long.compare(number, other.number);
    }
    if (deleted != other.deleted) {
      return deleted ? -1 : 1;
    }
    return sha256.compareTo(other.sha256);
  }

  private static boolean isSha256(String text) {
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f')) {
        return false;
      }
    }
    return text.length() == SHA256_DIGITS;
  }

  @Override
  public String toString() {
    return "version " + number + (deleted ? " (deleted)" : "");
  }
}
