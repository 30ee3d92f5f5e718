package io.github.serfhandler.app.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The log file of the processes that the Serf agent starts for events, whose standard error may
 * become a query response. All loggers write to it. Several processes can share it, because each
 * line is appended in one write.
 *
 * <p>At 1 MiB the file is renamed to {@code event.log.1}. It is readable by its owner and group. A
 * link or special file at its path is never opened. After an error, further lines are dropped; see
 * {@link #failure}. Thread-safe.
 */
public final class EventLog extends OutputStream {
  private static final String NAME = "event.log";
  private static final long MAX_BYTES = 1 << 20;

  final Path file;

  @GuardedBy("this")
  private @Nullable FileChannel channel;

  private volatile @Nullable IOException failure;

  /** Creates a log in a folder. Both folder and file are created by the first line. */
  public EventLog(Path folder) {
    this.file = folder.resolve(NAME);
  }

  /** Returns why the file cannot be written; null if it can. */
  public @Nullable IOException failure() {
    return failure;
  }

  @Override
  public void write(int b) {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public synchronized void write(byte[] bytes, int from, int length) {
    if (failure != null) {
      return;
    }
    try {
      FileChannel out = channel == null ? openLog() : channel;
      if (out.size() >= MAX_BYTES) {
        out.close();
        rotate();
        out = openLog();
      }
      channel = out;
      ByteBuffer buffer = ByteBuffer.wrap(bytes, from, length);
      while (buffer.hasRemaining()) {
        out.write(buffer); // One call writes everything, unless the disk is full.
      }
    } catch (IOException e) {
      failure = e;
    }
  }

  private FileChannel openLog() throws IOException {
    try {
      return open(file, StandardOpenOption.APPEND);
    } catch (NoSuchFileException e) { // Another process has just rotated the file.
      return open(file, StandardOpenOption.APPEND);
    }
  }

  private static FileChannel open(Path path, StandardOpenOption option) throws IOException {
    // Opening a named pipe would block until it has a reader.
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && !Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)
            .isRegularFile()) {
      throw new FileSystemException(path.toString(), null, "not a regular file; move it away");
    }
    // Every user who can read a file can lock it, so only the owner may read the lock file.
    String mode = option == StandardOpenOption.APPEND ? "rw-r-----" : "rw-------";
    return Directories.open(path, mode, Set.of(option));
  }

  /** Renames the file, unless another process has just done so. */
  private void rotate() throws IOException {
    FileChannel lockFile = open(file.resolveSibling("event.lock"), StandardOpenOption.WRITE);
    try (FileLock lock = FileLock.tryAcquire(lockFile).orElse(null)) {
      if (lock != null && Files.exists(file) && Files.size(file) >= MAX_BYTES) {
        Files.move(file, file.resolveSibling(NAME + ".1"), StandardCopyOption.ATOMIC_MOVE);
      }
    }
  }
}
