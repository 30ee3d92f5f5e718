package io.github.serfhandler.files;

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

  /** Returns whether a file contains exactly the remaining bytes of the buffer. */
  static boolean equal(SafePath file, ByteBuffer bytes) throws IOException {
    try (FileChannel channel = Directories.open(file, Set.of(StandardOpenOption.READ))) {
      if (channel.size() != bytes.remaining()) {
        return false;
      }
      ByteBuffer found = ByteBuffer.wrap(read(channel, bytes.remaining()));
      int start = bytes.position();
      // Compare in small pieces, so that the JIT compiles the comparison within a single run of the
      // members command.
      for (int i = 0; i < found.limit(); i += PIECE) {
        int length = Math.min(PIECE, found.limit() - i);
        if (!found.slice(i, length).equals(bytes.slice(start + i, length))) {
          return false;
        }
      }
      return true;
    } catch (AccessDeniedException | NoSuchFileException e) {
      // The file is unreadable or was just deleted. It may still be writable, so treat it as
      // different.
      return false;
    }
  }

  /** Reads exactly {@code count} bytes, and fails if the file is shorter. */
  static byte[] read(FileChannel channel, int count) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(count);
    while (bytes.hasRemaining()) {
      bytes.limit(Math.min(bytes.capacity(), bytes.position() + CHUNK));
      if (channel.read(bytes) < 0) {
        throw new IOException("it became shorter while it was read");
      }
      bytes.limit(bytes.capacity());
    }
    return bytes.array();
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
