package io.github.serfhandler.source.etcd;

import io.github.serfhandler.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Optional;

/**
 * A range of etcd keys. Immutable. Keys are arbitrary bytes, stored as strings with one character
 * per byte so that they sort in byte order.
 *
 * @param from the first key
 * @param end the first key after the range; {@link #UNBOUNDED} if the range is unbounded
 */
record KeyRange(String from, String end) {
  static final String UNBOUNDED = "\0";

  /** Returns the range of all keys with this prefix. */
  static KeyRange withPrefix(String prefix) {
    // The range ends at the prefix with its last byte below 0xff incremented.
    int last = prefix.length() - 1;
    while (last >= 0 && prefix.charAt(last) == 0xff) {
      last--;
    }
    return new KeyRange(
        prefix.isEmpty() ? "\0" : prefix,
        last < 0 ? UNBOUNDED : prefix.substring(0, last) + (char) (prefix.charAt(last) + 1));
  }

  static KeyRange of(String key) {
    return new KeyRange(key, key + "\0");
  }

  /** Returns the part of this range after a key. */
  KeyRange after(String key) {
    return new KeyRange(key + "\0", end);
  }

  boolean contains(String key) {
    return from.compareTo(key) <= 0 && (end.equals(UNBOUNDED) || key.compareTo(end) < 0);
  }

  /** Returns the keys that are in both ranges; empty if there are none. */
  Optional<KeyRange> intersect(KeyRange other) {
    String start = from.compareTo(other.from) > 0 ? from : other.from;
    boolean isShorter =
        other.end.equals(UNBOUNDED) || (!end.equals(UNBOUNDED) && end.compareTo(other.end) < 0);
    KeyRange both = new KeyRange(start, isShorter ? end : other.end);
    return both.contains(start) ? Optional.of(both) : Optional.empty();
  }

  /** Returns a request for this range. */
  JsonObject.Builder json() {
    return JsonObject.builder().put("key", base64(from)).put("range_end", base64(end));
  }

  private static String base64(String key) {
    return Base64.getEncoder().encodeToString(key.getBytes(StandardCharsets.ISO_8859_1));
  }
}
