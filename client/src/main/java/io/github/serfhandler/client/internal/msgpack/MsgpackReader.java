package io.github.serfhandler.client.internal.msgpack;

import static io.github.serfhandler.client.internal.msgpack.MsgpackFormat.*;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Reads MessagePack values from a stream, within limits for the size of a frame (64 MiB) and the
 * entries of a list or map (250,000). Not thread-safe. Accepts every encoding of a value that the
 * format allows, also the old raw strings; extensions can be skipped.
 *
 * <p>A value of another type or over a limit causes a {@link MalformedException} that names {@code
 * what} was read; the end of the stream causes an {@link java.io.EOFException}. The stream is
 * unusable afterwards. Invalid UTF-8 becomes U+FFFD. Go writes nil for an empty map, list, string
 * or bytes; it is read as an empty one.
 *
 * <p>Nesting needs no limit: {@link #skip} does not recurse, and callers read fixed structures.
 * Memory grows with the data that arrived, not with declared lengths.
 */
public final class MsgpackReader {
  private static final int BUFFER = 32 * 1024;

  private final InputStream in;
  private final int maxBytes;
  private final int maxEntries;
  private final byte[] buffer = new byte[BUFFER];
  private final StringCache cache = new StringCache();
  private int position;
  private int end;
  private long before; // Bytes of this frame that were consumed before the start of the buffer.

  public MsgpackReader(InputStream in) {
    this(in, 64 << 20, 250_000);
  }

  MsgpackReader(InputStream in, int maxBytes, int maxEntries) {
    this.in = in;
    this.maxBytes = maxBytes;
    this.maxEntries = maxEntries;
  }

  /** Waits for more data without consuming any, so that the stream stays usable after a timeout. */
  public void await() throws IOException {
    if (position == end) {
      fill(1);
    }
  }

  /** Starts a new frame for the size limit. */
  public void beginFrame() {
    before = -position;
  }

  /** Bytes read since {@link #beginFrame}. */
  public long frameBytes() {
    return before + position;
  }

  /**
   * Returns the last bytes read, at most 8, followed by some buffered bytes, for error messages.
   */
  public byte[] glimpse() {
    int from = Math.max(0, position - (int) Math.min(8, frameBytes()));
    return Arrays.copyOfRange(buffer, from, Math.min(end, from + 40));
  }

  /** Reads a map header and returns the number of entries that follow; 0 for nil. */
  public int map(String what) throws IOException {
    int first = next();
    if (first >= FIXMAP && first < FIXARRAY) {
      return first - FIXMAP;
    }
    return switch (first) {
      case NIL -> 0;
      case MAP16 -> elements(readBigEndian(2), what);
      case MAP32 -> elements(readBigEndian(4), what);
      default -> throw unexpected("a map", what, first);
    };
  }

  /** Reads an array header and returns the number of values that follow; 0 for nil. */
  public int array(String what) throws IOException {
    int first = next();
    if (first >= FIXARRAY && first < FIXSTR) {
      return first - FIXARRAY;
    }
    return switch (first) {
      case NIL -> 0;
      case ARRAY16 -> elements(readBigEndian(2), what);
      case ARRAY32 -> elements(readBigEndian(4), what);
      default -> throw unexpected("a list", what, first);
    };
  }

  /** Reads a string; bytes are decoded as UTF-8. */
  public String string(String what) throws IOException {
    return text(length("a string", what));
  }

  /** Reads a string that is likely to recur, using a cache so that equal strings share memory. */
  public String symbol(String what) throws IOException {
    return symbol(length("a string", what));
  }

  /** Reads bytes; a string is returned in UTF-8. */
  public byte[] binary(String what) throws IOException {
    return bytes(length("bytes", what));
  }

  public boolean bool(String what) throws IOException {
    int first = next();
    if (first != TRUE && first != FALSE) {
      throw unexpected("a boolean", what, first);
    }
    return first == TRUE;
  }

  /** Reads an integer and checks its range. */
  public int integer(String what, int min, int max) throws IOException {
    int first = next();
    long value = number(first, what);
    if (value < min || value > max || (first == UINT64 && value < 0)) {
      throw new MalformedException(what + " is out of the range " + min + " to " + max);
    }
    return (int) value;
  }

  /** Reads an integer from 0 to 2^64-1; above 2^63-1 the result is negative. */
  public long unsigned(String what) throws IOException {
    int first = next();
    long value = number(first, what);
    if (value < 0 && first != UINT64) {
      throw new MalformedException(what + " is negative: " + value);
    }
    return value;
  }

  /** Reads a float or an integer. */
  public double number(String what) throws IOException {
    int first = next();
    return switch (first) {
      case FLOAT32 -> Float.intBitsToFloat((int) readBigEndian(4));
      case FLOAT64 -> Double.longBitsToDouble(readBigEndian(8));
      default -> {
        long value = number(first, what);
        // Only a large uint64 does not fit into a long. Losing its lowest bit is harmless in a
        // double.
        yield first == UINT64 && value < 0 ? (value >>> 1) * 2.0 : value;
      }
    };
  }

  /** Skips a value including all nested values. */
  public void skip(String what) throws IOException {
    long values = 1;
    while (values > 0) {
      values--;
      int first = next();
      boolean fixInt = first < FIXMAP || first >= NEGATIVE_FIXINT;
      if (!fixInt) {
        values += skipRest(first, what);
      }
    }
  }

  /** Skips the rest of a value after its first byte; returns the number of nested values. */
  private long skipRest(int first, String what) throws IOException {
    if (first < FIXARRAY) {
      return 2L * (first - FIXMAP);
    } else if (first < FIXSTR) {
      return (long) first - FIXARRAY;
    } else if (first < NIL) {
      discard(first - FIXSTR);
      return 0;
    }
    switch (first) {
      case NIL, FALSE, TRUE -> {}
      case UINT8, INT8 -> discard(1);
      case UINT16, INT16, FIXEXT1 -> discard(2);
      case FIXEXT2 -> discard(3);
      case UINT32, INT32, FLOAT32 -> discard(4);
      case FIXEXT4 -> discard(5);
      case UINT64, INT64, FLOAT64 -> discard(8);
      case FIXEXT8 -> discard(9);
      case FIXEXT16 -> discard(17);
      case BIN8, STR8 -> discard(readBigEndian(1));
      case BIN16, STR16 -> discard(readBigEndian(2));
      case BIN32, STR32 -> discard(stringBytes(readBigEndian(4), what));
      case EXT8 -> discard(1 + readBigEndian(1));
      case EXT16 -> discard(1 + readBigEndian(2));
      case EXT32 -> discard(1L + stringBytes(readBigEndian(4), what));
      case ARRAY16 -> {
        return elements(readBigEndian(2), what);
      }
      case ARRAY32 -> {
        return elements(readBigEndian(4), what);
      }
      case MAP16 -> {
        return 2L * elements(readBigEndian(2), what);
      }
      case MAP32 -> {
        return 2L * elements(readBigEndian(4), what);
      }
      default -> throw unexpected("a value", what, first);
    }
    return 0;
  }

  private long number(int first, String what) throws IOException {
    if (first < FIXMAP) {
      return first;
    } else if (first >= NEGATIVE_FIXINT) {
      return (byte) first;
    }
    return switch (first) {
      case UINT8 -> readBigEndian(1);
      case UINT16 -> readBigEndian(2);
      case UINT32 -> readBigEndian(4);
      case UINT64, INT64 -> readBigEndian(8);
      case INT8 -> (byte) readBigEndian(1);
      case INT16 -> (short) readBigEndian(2);
      case INT32 -> (int) readBigEndian(4);
      default -> throw unexpected("an integer", what, first);
    };
  }

  private int length(String wanted, String what) throws IOException {
    int first = next();
    if (first >= FIXSTR && first < NIL) {
      return first - FIXSTR;
    }
    return switch (first) {
      case NIL -> 0;
      case STR8, BIN8 -> stringBytes(readBigEndian(1), what);
      case STR16, BIN16 -> stringBytes(readBigEndian(2), what);
      case STR32, BIN32 -> stringBytes(readBigEndian(4), what);
      default -> throw unexpected(wanted, what, first);
    };
  }

  private int elements(long count, String what) throws MalformedException {
    return limited(count, maxEntries, " entries", what);
  }

  private int stringBytes(long count, String what) throws MalformedException {
    return limited(count, maxBytes, " bytes", what);
  }

  private static int limited(long count, int limit, String unit, String what)
      throws MalformedException {
    if (count > limit) {
      throw new MalformedException(
          what + " has " + count + unit + ", which is over the limit of " + limit);
    }
    return (int) count;
  }

  private MalformedException unexpected(String wanted, String what, int first) {
    return new MalformedException(
        "expected %s for %s but found 0x%x at byte %d"
            .formatted(wanted, what, first, frameBytes() - 1));
  }

  private int next() throws IOException {
    require(1);
    return buffer[position++] & 0xff;
  }

  /** Reads an unsigned big-endian integer of 1 to 8 bytes; 8 bytes may give a negative long. */
  private long readBigEndian(int width) throws IOException {
    require(width);
    long value = 0;
    for (int i = 0; i < width; i++) {
      value = value << 8 | (buffer[position++] & 0xff);
    }
    return value;
  }

  private String text(int length) throws IOException {
    if (length > BUFFER) {
      return new String(bytes(length), StandardCharsets.UTF_8);
    }
    require(length);
    String text = new String(buffer, position, length, StandardCharsets.UTF_8);
    position += length;
    return text;
  }

  /** Reads a string of the given length through the cache. */
  private String symbol(int length) throws IOException {
    if (length > StringCache.MAX_LENGTH) {
      return text(length);
    }
    require(length);
    String text = cache.get(buffer, position, length);
    position += length;
    return text;
  }

  private byte[] bytes(int length) throws IOException {
    byte[] bytes = new byte[Math.min(length, BUFFER)];
    int have = 0;
    while (have < length) {
      if (have == bytes.length) {
        bytes = Arrays.copyOf(bytes, (int) Math.min(length, 2L * bytes.length));
      }
      require(1);
      int part = Math.min(end - position, bytes.length - have);
      System.arraycopy(buffer, position, bytes, have, part);
      position += part;
      have += part;
    }
    return bytes;
  }

  private void discard(long length) throws IOException {
    long left = length;
    while (left > 0) {
      require(1);
      int part = (int) Math.min(end - position, left);
      position += part;
      left -= part;
    }
  }

  private void require(int count) throws IOException {
    if (end - position < count) {
      fill(count);
    }
  }

  private void fill(int count) throws IOException {
    if (frameBytes() + count > maxBytes) {
      throw new MalformedException("the response is larger than " + maxBytes + " bytes");
    }
    System.arraycopy(buffer, position, buffer, 0, end - position);
    before += position;
    end -= position;
    position = 0;
    while (end < count) {
      int read = in.read(buffer, end, BUFFER - end);
      if (read < 0) {
        throw new EOFException();
      }
      end += read;
    }
  }

  /**
   * The data is not valid MessagePack, has an unexpected type, or exceeds a limit. Callers convert
   * it to a {@link io.github.serfhandler.client.SerfConnectionException} with operation and
   * address.
   */
  public static final class MalformedException extends IOException {
    public MalformedException(String message) {
      super(message);
    }
  }
}
