package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.RejectedException;
import java.util.HexFormat;

/**
 * Selects the keys whose hash begins with these hexadecimal digits. Immutable.
 *
 * @param bits the digits in the highest bits; the rest is 0
 * @param digits number of digits, from 0 (all keys) to {@link #MAX_DIGITS}
 */
record HashPrefix(long bits, int digits) {
  /** Maximum number of digits. */
  static final int MAX_DIGITS = 15;

  /** Number of children of a prefix. */
  static final int FANOUT = 16;

  /** All keys. */
  static final HashPrefix ALL = new HashPrefix(0, 0);

  private static final int BITS = 4;

  /** Returns the largest hash with this prefix. */
  long last() {
    return bits | -1L >>> (BITS * digits);
  }

  /** Returns whether a hash has this prefix. */
  boolean contains(long hash) {
    return (hash & ~(-1L >>> (BITS * digits))) == bits;
  }

  /** Returns the prefix with one more digit. */
  HashPrefix child(int digit) {
    return new HashPrefix(bits | (long) digit << shift(digits), digits + 1);
  }

  /** Returns the child that contains a hash. */
  HashPrefix towards(long hash) {
    return child((int) (hash >>> shift(digits)) & (FANOUT - 1));
  }

  private static int shift(int index) {
    return Long.SIZE - BITS * (index + 1);
  }

  /** Parses the result of {@link #toString}. */
  static HashPrefix parse(String text) {
    if (text.length() > MAX_DIGITS) {
      throw new RejectedException("a prefix of more than " + MAX_DIGITS + " digits");
    }
    HashPrefix prefix = ALL;
    for (int i = 0; i < text.length(); i++) {
      int digit = "0123456789abcdef".indexOf(text.charAt(i));
      if (digit < 0) {
        throw new RejectedException("a prefix that is not lower-case hexadecimal");
      }
      prefix = prefix.child(digit);
    }
    return prefix;
  }

  @Override
  public String toString() {
    return HexFormat.of().toHexDigits(bits).substring(0, digits);
  }
}
