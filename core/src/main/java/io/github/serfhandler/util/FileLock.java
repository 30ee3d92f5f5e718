package io.github.serfhandler.util;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * An exclusive lock on an open file, kept by the operating system until {@link #close} or the end
 * of the process.
 *
 * <p>Closing any other channel of the same file in this process releases the lock as well, so
 * threads of one process need a lock of their own around this one.
 */
public final class FileLock implements AutoCloseable {
  private static final long RETRY_MILLIS = 2;

  private final FileChannel channel;

  private FileLock(FileChannel channel) {
    this.channel = channel;
  }

  /**
   * Locks a file, waiting up to the timeout. The channel is closed if the lock is not acquired.
   *
   * @param channel open for writing; closing the lock closes it
   * @return empty after the timeout
   * @throws IOException if the file system does not support locks; the channel is then closed
   */
  public static Optional<FileLock> acquire(FileChannel channel, Duration timeout)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    boolean locked = false;
    try {
      while (true) {
        locked = attemptLock(channel);
        if (locked) {
          return Optional.of(new FileLock(channel));
        }
        if (System.nanoTime() - start >= timeout.toNanos()) {
          return Optional.empty();
        }
        TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
      }
    } finally {
      if (!locked) {
        channel.close();
      }
    }
  }

  /** Like {@link #acquire} without waiting. */
  public static Optional<FileLock> tryAcquire(FileChannel channel) throws IOException {
    boolean locked = false;
    try {
      locked = attemptLock(channel);
      return locked ? Optional.of(new FileLock(channel)) : Optional.empty();
    } finally {
      if (!locked) {
        channel.close();
      }
    }
  }

  @SuppressWarnings("resource") // Closing the channel releases the lock.
  private static boolean attemptLock(FileChannel channel) throws IOException {
    try {
      return channel.tryLock() != null;
    } catch (OverlappingFileLockException e) {
      return false; // Another thread of this process has the lock.
    }
  }

  /** Releases the lock and closes the file. The file is not deleted. */
  @Override
  public void close() throws IOException {
    channel.close();
  }
}
