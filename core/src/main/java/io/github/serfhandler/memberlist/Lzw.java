package io.github.serfhandler.memberlist;

import java.util.Arrays;

/** Decompresses memberlist's messages: Go's {@code compress/lzw}, least significant bit first. */
final class Lzw {
  private static final int CLEAR = 256;
  private static final int END = 257;
  private static final int CODES = 4096;

  private Lzw() {}

  /**
   * Decompresses a message.
   *
   * @throws IllegalArgumentException if it is damaged, or expands to more than the limit
   */
  static byte[] decompress(byte[] input, int maxBytes) {
    // Each code stands for a range of the output: an earlier code's bytes and the byte after them.
    int[] starts = new int[CODES];
    int[] lengths = new int[CODES];
    byte[] output = new byte[CODES];
    int size = 0;
    int highest = END;
    int bits = 0;
    int count = 0;
    for (byte next : input) {
      bits |= Byte.toUnsignedInt(next) << count;
      count += Byte.SIZE;
      int width = Integer.SIZE - Integer.numberOfLeadingZeros(highest);
      if (count < width) {
        continue;
      }
      int code = bits & ((1 << width) - 1);
      bits >>>= width;
      count -= width;
      if (code == END) {
        return Arrays.copyOf(output, size);
      } else if (code == CLEAR) {
        highest = END;
        continue;
      }
      int length = code < CLEAR ? 1 : lengths[code];
      if (code > highest || size + length > maxBytes) {
        break;
      }
      output = size + length > output.length ? Arrays.copyOf(output, 2 * output.length) : output;
      for (int i = 0; i < length; i++) {
        output[size + i] = code < CLEAR ? (byte) code : output[starts[code] + i];
      }
      if (highest < CODES - 1) {
        highest++;
        starts[highest] = size;
        lengths[highest] = length + 1;
      }
      size += length;
    }
    throw new IllegalArgumentException("the compressed data is damaged or too large");
  }
}
