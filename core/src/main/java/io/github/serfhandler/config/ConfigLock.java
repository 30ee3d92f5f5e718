package io.github.serfhandler.config;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The lock that guards changes to the files in a configuration directory. Only one thread of one
 * process holds it at a time, and it is released when the process exits. Thread-safe.
 */
final class ConfigLock implements AutoCloseable {
  /** Default timeout. Long enough for another process that stores many keys on a slow disk. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  /**
   * One in-process lock for all directories, because closing any channel of a file releases the
   * process's lock on that file.
   */
  private static final ReentrantLock PROCESS = new ReentrantLock(true);

  private final Path confDir;
  private final FileStore store;
  private final Path file;
  private final Duration timeout;
  private @Nullable FileLock held;
  private @Nullable Deferral notices;

  ConfigLock(Path confDir, FileStore store, Duration timeout) {
    this.confDir = confDir;
    this.store = store;
    this.file = confDir.resolve(StateFile.FOLDER).resolve("config.lock");
    this.timeout = timeout;
  }

  /**
   * Waits for the lock, completes a change set that a crash has interrupted, and returns this
   * object.
   *
   * @throws StoreException after the timeout, or if the file cannot be locked
   */
  @CanIgnoreReturnValue
  ConfigLock acquire() throws InterruptedException {
    lock();
    try {
      // KeyRecovery reports a value file that cannot be replaced.
      var unused = FileTransaction.complete(store, confDir);
      return this;
    } catch (RuntimeException | Error e) {
      close();
      throw e;
    }
  }

  private void lock() throws InterruptedException {
    long start = System.nanoTime();
    if (!PROCESS.tryLock(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
      throw timeout("this process");
    }
    Optional<FileLock> lock = Optional.empty();
    try {
      Duration left = timeout.minusNanos(System.nanoTime() - start);
      // Only the owner gets access, because any user who can open the file can lock it.
      lock =
          FileLock.acquire(
              Directories.open(file, "rw-------", Set.of(StandardOpenOption.WRITE)), left);
      if (lock.isEmpty()) {
        throw timeout("another process");
      }
      held = lock.get();
      notices = Deferral.begin();
    } catch (IOException e) {
      throw new StoreException("cannot lock", file, e);
    } finally {
      if (lock.isEmpty()) {
        PROCESS.unlock();
      }
    }
  }

  /** Returns a value that {@link #markChange} raises, in whichever process. */
  long lastChange() {
    return file.toFile().lastModified();
  }

  /**
   * Raises the file's time without opening it, which would release the lock. The caller holds the
   * lock.
   */
  void markChange() {
    // If this fails, other processes find the change through its file event.
    boolean unused =
        file.toFile().setLastModified(Math.max(lastChange() + 1, System.currentTimeMillis()));
  }

  private StoreException timeout(String who) {
    String reason =
        who + " has held the lock for more than " + timeout.toMillis() + " ms; it is safe to retry";
    return new StoreException("cannot lock", file, new IOException(reason));
  }

  /** Releases the lock, which can then be acquired again. */
  @Override
  @SuppressWarnings("try") // The body does not reference the deferral.
  public void close() {
    FileLock lock = held;
    held = null;
    try (Deferral unused = notices) {
      notices = null;
      try {
        if (lock != null) {
          lock.close();
        }
      } catch (IOException e) {
        throw new StoreException("cannot unlock", file, e);
      } finally {
        PROCESS.unlock();
      }
    }
  }
}
