package io.github.serfhandler.client.internal.msgpack;

import static io.github.serfhandler.client.internal.msgpack.MsgpackFormat.*;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;

/**
 * Builds a MessagePack request in memory, to be sent in one write. Not thread-safe. Uses the
 * shortest encoding of each value. A request longer than {@link #MAX_BYTES} causes an {@link
 * IllegalArgumentException}.
 */
public final class MsgpackWriter {
  /** The maximum size of a request. */
  public static final int MAX_BYTES = 64 * 1024;

  private final int maxBytes;
  private byte[] buffer = new byte[512];
  private int size;

  public MsgpackWriter() {
    this(MAX_BYTES);
  }

  /** Creates a writer with another size limit. Maps, lists and typed strings stay below 64 KiB. */
  public MsgpackWriter(int maxBytes) {
    this.maxBytes = maxBytes;
  }

  public byte[] toByteArray() {
    return Arrays.copyOf(buffer, size);
  }

  /** Removes all content. */
  public void reset() {
    size = 0;
  }

  public void writeTo(OutputStream out) throws IOException {
    out.write(buffer, 0, size);
  }

  public MsgpackWriter nil() {
    return writeByte(NIL);
  }

  public MsgpackWriter bool(boolean value) {
    return writeByte(value ? TRUE : FALSE);
  }

  /** Writes a map header with this number of entries. */
  public MsgpackWriter map(int entries) {
    return head(entries, FIXMAP, 16, MAP16);
  }

  /** Writes an array header with this number of values. */
  public MsgpackWriter array(int entries) {
    return head(entries, FIXARRAY, 16, ARRAY16);
  }

  /** Writes a map of strings. */
  public MsgpackWriter strings(Map<String, String> map) {
    map(map.size());
    map.forEach((key, value) -> string(key).string(value));
    return this;
  }

  /** Writes a list of strings. */
  public MsgpackWriter strings(Collection<String> list) {
    array(list.size());
    list.forEach(this::string);
    return this;
  }

  /** Writes a string in UTF-8; an unpaired surrogate becomes {@code ?}. */
  public MsgpackWriter string(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    if (bytes.length >= 32 && bytes.length < 256) {
      writeBigEndian(STR8, bytes.length, 1);
    } else {
      head(bytes.length, FIXSTR, 32, STR16);
    }
    return raw(bytes);
  }

  public MsgpackWriter binary(byte[] bytes) {
    if (bytes.length < 1 << 8) {
      writeBigEndian(BIN8, bytes.length, 1);
    } else {
      writeBigEndian(BIN16, bytes.length, 2);
    }
    return raw(bytes);
  }

  /** Writes bytes in the old format of MessagePack, which has neither "str 8" nor binary types. */
  public MsgpackWriter oldRaw(byte[] bytes) {
    int length = bytes.length;
    return (length < 1 << 16 ? head(length, FIXSTR, 32, STR16) : writeBigEndian(STR32, length, 4))
        .raw(bytes);
  }

  /** Writes an unsigned integer in nine bytes, so that the size does not depend on the value. */
  public MsgpackWriter uint64(long value) {
    return writeBigEndian(UINT64, value, 8);
  }

  /** Writes an integer from 0 to 2^64-1; above 2^63-1 as the negative long with the same bits. */
  public MsgpackWriter unsigned(long value) {
    if (value < 0 || value >= 1L << 32) {
      return writeBigEndian(UINT64, value, 8);
    } else if (value < 128) {
      return writeByte((int) value);
    } else if (value < 1 << 8) {
      return writeBigEndian(UINT8, value, 1);
    } else if (value < 1 << 16) {
      return writeBigEndian(UINT16, value, 2);
    }
    return writeBigEndian(UINT32, value, 4);
  }

  /**
   * Writes a header with a length. Two bytes suffice, because a greater length would exceed the
   * request size limit.
   */
  private MsgpackWriter head(int count, int fix, int fixEnd, int two) {
    return count < fixEnd ? writeByte(fix | count) : writeBigEndian(two, count, 2);
  }

  private MsgpackWriter writeByte(int b) {
    ensureCapacity(1);
    buffer[size++] = (byte) b;
    return this;
  }

  private MsgpackWriter writeBigEndian(int first, long value, int width) {
    ensureCapacity(1 + width);
    buffer[size++] = (byte) first;
    for (int shift = 8 * (width - 1); shift >= 0; shift -= 8) {
      buffer[size++] = (byte) (value >>> shift);
    }
    return this;
  }

  private MsgpackWriter raw(byte[] bytes) {
    ensureCapacity(bytes.length);
    System.arraycopy(bytes, 0, buffer, size, bytes.length);
    size += bytes.length;
    return this;
  }

  private void ensureCapacity(int more) {
    long needed = (long) size + more;
    if (needed > maxBytes) {
      throw new IllegalArgumentException(
          "the request is larger than " + maxBytes + " bytes; nothing was sent");
    }
    if (needed > buffer.length) {
      buffer =
          Arrays.copyOf(buffer, (int) Math.min(maxBytes, Math.max(needed, 2L * buffer.length)));
    }
  }
}
