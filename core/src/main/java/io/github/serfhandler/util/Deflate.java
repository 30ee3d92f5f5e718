package io.github.serfhandler.util;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/** Compresses data in memory with raw deflate, which has no header or checksum. Stateless. */
public final class Deflate {
  private Deflate() {}

  /** Compresses the remaining bytes of a buffer at a level of {@link Deflater}. */
  public static byte[] compress(ByteBuffer plain, int level) {
    Deflater deflater = new Deflater(level, /* nowrap= */ true);
    try {
      deflater.setInput(plain);
      deflater.finish();
      byte[] out = new byte[plain.remaining() / 16 + 512];
      int used = deflater.deflate(out);
      while (!deflater.finished()) {
        out = Arrays.copyOf(out, out.length * 2);
        used += deflater.deflate(out, used, out.length - used);
      }
      return Arrays.copyOf(out, used);
    } finally {
      deflater.end();
    }
  }

  /** Decompresses what this process has compressed, into an array that is large enough for it. */
  public static ByteBuffer expand(ByteBuffer compressed, byte[] into) {
    Inflater inflater = new Inflater(/* nowrap= */ true);
    try {
      inflater.setInput(compressed.duplicate());
      return ByteBuffer.wrap(into, 0, inflater.inflate(into));
    } catch (DataFormatException e) {
      throw new IllegalStateException("cannot decompress a block that this process compressed", e);
    } finally {
      inflater.end();
    }
  }
}
