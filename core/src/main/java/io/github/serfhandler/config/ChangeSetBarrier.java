package io.github.serfhandler.config;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.schedule.Poller;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Lets a reader in any process see all keys of a {@link ChangeSet} or none. It never delays the
 * writer: a read that overlaps the replacement of the files is repeated. Immutable.
 */
public record ChangeSetBarrier(Path confDir, FileStore store) {
  /** Returns a value that changes with each set. */
  public FileFingerprint state() {
    return FileTransaction.state(confDir);
  }

  /**
   * Waits until no set is partly stored, and returns the {@link #state}. Completes a set that a
   * crash has interrupted.
   *
   * @throws StoreException if neither this process nor another one completes it in time
   */
  public FileFingerprint await() throws InterruptedException {
    FileFingerprint state = state();
    for (; FileTransaction.isIncomplete(state); state = state()) {
      try {
        new ConfigLock(confDir, store, ConfigLock.TIMEOUT).acquire().close();
      } catch (StoreException e) {
        // This user may only be allowed to read.
        if (!new Poller(ConfigLock.TIMEOUT, Duration.ofMillis(50))
            .await(() -> !FileTransaction.isIncomplete(state()))) {
          throw e;
        }
      }
    }
    return state;
  }

  /** Runs a read, and repeats it if a set has arrived meanwhile, even if it has failed. */
  public <T, E extends Exception> T read(ValueReaders.Read<T, E> read)
      throws E, InterruptedException {
    while (true) {
      FileFingerprint before = await();
      try {
        T result = read.run();
        if (before.equals(state())) {
          return result;
        }
      } catch (RuntimeException e) {
        if (before.equals(state())) {
          throw e;
        }
      }
    }
  }
}
