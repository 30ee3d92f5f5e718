package io.github.serfhandler.files;

import io.github.serfhandler.util.Content;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardOpenOption;
import java.util.Set;

/** Reads, compares and writes the bytes of files. */
final class FileContents {
  /**
   * Limits the size of one read or write, because the JDK caches a direct buffer of the largest
   * size used by each thread.
   */
  private static final int CHUNK = 64 * 1024;

  private static final int PIECE = 2 * 1024;

  private FileContents() {}

  /** Returns whether a file has exactly this content. */
  static boolean equal(SafePath file, Content content) throws IOException {
    try (FileChannel channel = Directories.open(file, Set.of(StandardOpenOption.READ))) {
      if (channel.size() != content.length()) {
        return false;
      }
      ByteBuffer found = ByteBuffer.allocate(Math.min(CHUNK, content.length()));
      for (ByteBuffer part : content) {
        for (int start = part.position(); start < part.limit(); start += CHUNK) {
          ByteBuffer wanted = part.slice(start, Math.min(CHUNK, part.limit() - start));
          fill(channel, found.clear().limit(wanted.limit()));
          if (!equal(found, wanted)) {
            return false;
          }
        }
      }
      return true;
    } catch (AccessDeniedException | NoSuchFileException e) {
      // The file is unreadable or was just deleted. It may still be writable, so treat it as
      // different.
      return false;
    }
  }

  /**
   * Compares two buffers from their start to their limit. It does so in small pieces, so that the
   * JIT compiles the comparison within a single run of the members command.
   */
  private static boolean equal(ByteBuffer one, ByteBuffer other) {
    for (int i = 0; i < one.limit(); i += PIECE) {
      int length = Math.min(PIECE, one.limit() - i);
      if (!one.slice(i, length).equals(other.slice(i, length))) {
        return false;
      }
    }
    return true;
  }

  /** Reads exactly {@code count} bytes, and fails if the file is shorter. */
  static byte[] read(FileChannel channel, int count) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(count);
    fill(channel, bytes);
    return bytes.array();
  }

  private static void fill(FileChannel channel, ByteBuffer bytes) throws IOException {
    int end = bytes.limit();
    while (bytes.position() < end) {
      bytes.limit(Math.min(end, bytes.position() + CHUNK));
      if (channel.read(bytes) < 0) {
        throw new IOException("it became shorter while it was read");
      }
    }
  }

  /** Writes the remaining bytes of the buffer at the position of the channel. */
  static void write(FileChannel channel, ByteBuffer bytes) throws IOException {
    ByteBuffer rest = bytes.duplicate();
    int end = rest.limit();
    while (rest.position() < end) {
      rest.limit(Math.min(end, rest.position() + CHUNK));
      channel.write(rest);
    }
  }

  /**
   * Overwrites an open file in place. The part beyond the old length is written first, so that a
   * full disk is detected while the old content is still intact.
   */
  static void overwrite(FileChannel channel, ByteBuffer bytes) throws IOException {
    long oldSize = channel.size();
    if (bytes.remaining() > oldSize) {
      int added = bytes.remaining() - (int) oldSize;
      try {
        channel.position(oldSize);
        write(channel, bytes.slice(bytes.position() + (int) oldSize, added));
        channel.force(true);
      } catch (IOException e) {
        channel.truncate(oldSize);
        throw e;
      }
    }
    channel.position(0);
    write(channel, bytes);
    channel.truncate(bytes.remaining());
    channel.force(true);
  }
}
