package io.github.serfhandler.util;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.zip.Deflater;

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
        return index == blocks.size()
            ? tail.duplicate()
            : Deflate.expand(blocks.get(index).compressed(), part);
      }
    };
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
        byte[] block = Deflate.compress(ByteBuffer.wrap(bytes, start, size), Deflater.BEST_SPEED);
        blocks.add(new Block(ByteBuffer.wrap(block), size));
      }
    }

    /** Returns the parts, followed by bytes that are not compressed. */
    Content build(ByteBuffer tail) {
      return new Content(List.copyOf(blocks), tail.slice());
    }
  }
}
