package io.github.serfhandler.util;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.Inflater;

/**
 * The content of a file, which is read in parts so that a very large one can stay compressed in
 * memory. Immutable, as long as the buffer that it was created from is unchanged.
 */
public final class Content implements Iterable<ByteBuffer> {
  /** The size of a compressed part before compression. */
  static final int BLOCK = 256 * 1024;

  private record Block(ByteBuffer compressed, int length) {}

  private final List<Block> blocks;
  private final ByteBuffer tail;

  private Content(List<Block> blocks, ByteBuffer tail) {
    this.blocks = blocks;
    this.tail = tail;
  }

  /** Returns the remaining bytes of a buffer, without copying them. */
  public static Content of(ByteBuffer bytes) {
    return new Content(List.of(), bytes.slice());
  }

  public int length() {
    int length = tail.limit();
    for (Block block : blocks) {
      length += block.length();
    }
    return length;
  }

  /** Returns all bytes in one buffer. */
  public ByteBuffer toBuffer() {
    if (blocks.isEmpty()) {
      return tail.duplicate();
    }
    ByteBuffer all = ByteBuffer.allocate(length());
    forEach(all::put);
    return all.flip();
  }

  /** Returns the parts in order. Each is valid until the next one is requested. */
  @Override
  public Iterator<ByteBuffer> iterator() {
    byte[] part = new byte[blocks.isEmpty() ? 0 : BLOCK];
    return new Iterator<>() {
      private int next;

      @Override
      public boolean hasNext() {
        return next <= blocks.size();
      }

      @Override
      public ByteBuffer next() {
        if (!hasNext()) {
          throw new NoSuchElementException();
        }
        int index = next++;
        return index == blocks.size() ? tail.duplicate() : inflate(blocks.get(index), part);
      }
    };
  }

  private static ByteBuffer inflate(Block block, byte[] into) {
    Inflater inflater = new Inflater(/* nowrap= */ true);
    try {
      inflater.setInput(block.compressed().duplicate());
      return ByteBuffer.wrap(into, 0, inflater.inflate(into));
    } catch (DataFormatException e) {
      throw new IllegalStateException("cannot decompress a block that this process compressed", e);
    } finally {
      inflater.end();
    }
  }

  /** Collects compressed parts. Not thread-safe. */
  static final class Builder {
    private final List<Block> blocks = new ArrayList<>();
    private int length;

    /** Returns the number of bytes that were added. */
    int length() {
      return length;
    }

    void clear() {
      blocks.clear();
      length = 0;
    }

    /** Compresses and appends the first bytes of an array. */
    void add(byte[] bytes, int count) {
      length = Math.addExact(length, count);
      for (int start = 0; start < count; start += BLOCK) {
        int size = Math.min(BLOCK, count - start);
        blocks.add(new Block(ByteBuffer.wrap(deflate(bytes, start, size)), size));
      }
    }

    private static byte[] deflate(byte[] bytes, int start, int size) {
      Deflater deflater = new Deflater(Deflater.BEST_SPEED, /* nowrap= */ true);
      try {
        deflater.setInput(bytes, start, size);
        deflater.finish();
        byte[] out = new byte[BLOCK / 16];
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

    /** Returns the parts, followed by bytes that are not compressed. */
    Content build(ByteBuffer tail) {
      return new Content(List.copyOf(blocks), tail.slice());
    }
  }
}
