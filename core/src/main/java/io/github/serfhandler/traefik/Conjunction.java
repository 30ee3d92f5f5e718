package io.github.serfhandler.traefik;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.util.Sha256;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * One alternative of a {@link Rule}: a set of conditions that a request must all meet. Immutable.
 *
 * <p>Hundreds of alternatives may repeat the same conditions, and are only compared for equality,
 * so conditions are kept as hashes. Whether one router could bypass the authentication of another
 * is decided by the rules' regions, which are not hashed.
 */
final class Conjunction {
  /** Sorted and distinct. */
  private final long[] conditions;

  private final long sum;

  private Conjunction(long[] conditions) {
    long total = 0;
    for (long condition : conditions) {
      total += condition;
    }
    this.conditions = conditions;
    this.sum = total;
  }

  static Conjunction of(String condition) {
    return new Conjunction(
        new long[] {ByteBuffer.wrap(Sha256.of(condition.getBytes(UTF_8))).getLong()});
  }

  Conjunction and(Conjunction other) {
    long[] merged = new long[conditions.length + other.conditions.length];
    int size = 0;
    int at = 0;
    for (long added : other.conditions) {
      for (; at < conditions.length && conditions[at] <= added; at++) {
        if (conditions[at] != added) {
          merged[size++] = conditions[at];
        }
      }
      merged[size++] = added;
    }
    System.arraycopy(conditions, at, merged, size, conditions.length - at);
    size += conditions.length - at;
    return new Conjunction(size == merged.length ? merged : Arrays.copyOf(merged, size));
  }

  /** Returns a 64-bit hash of the conditions, which is the same on all nodes. */
  long fingerprint() {
    return sum;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Conjunction that
        && sum == that.sum
        && Arrays.equals(conditions, that.conditions);
  }

  @Override
  public int hashCode() {
    return Long.hashCode(sum);
  }
}
