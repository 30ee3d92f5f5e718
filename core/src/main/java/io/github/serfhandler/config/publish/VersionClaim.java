package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The right to publish the next version of a key from this node. Not thread-safe.
 *
 * <p>A command's update reaches the store only after a detour through Serf. Without a claim,
 * another command or the API could use the same number meanwhile, and one of two confirmed changes
 * would be lost. Publishers do not always agree on the next number: after a failed write of version
 * 2, the API may choose 3 while a command chooses 2. A claim therefore also includes the number
 * that directly follows the stored version.
 *
 * <p>Each number is a lock on one byte of {@code publish.lock}, so the claim ends with its process.
 * A process must hold only one at a time, because closing the file releases all of its locks.
 */
public final class VersionClaim implements AutoCloseable {

  private static final long RETRY_MILLIS = 10;

  private final LocalStore store;
  private final Path file;
  private final Set<Long> held = new HashSet<>();
  private @Nullable FileChannel channel;

  /** Creates a claim that holds nothing yet. */
  public VersionClaim(LocalStore store) {
    this.store = store;
    this.file = store.folder().resolve(StateFile.FOLDER).resolve("publish.lock");
  }

  /**
   * Claims the number of an update. While another publisher of the key has a claim, this waits
   * until that one has stored its version or given up.
   *
   * @return the stored version that has taken the number; empty if the caller may publish
   * @throws StoreException if the other publisher does neither in time
   */
  public Optional<Version> acquire(Update update, Duration timeout) throws InterruptedException {
    long number = update.version().number();
    Key key = update.key();
    long start = System.nanoTime();
    while (true) {
      Optional<Version> stored = store.newest(key);
      long next = stored.map(Version::number).orElse(0L) + 1;
      if (stored.isPresent() && next > number) {
        return stored;
      }
      if (tryLock(key, next) && tryLock(key, number) && stored.equals(store.newest(key))) {
        return Optional.empty();
      }
      if (System.nanoTime() - start > timeout.toNanos()) {
        throw new StoreException(
            "cannot lock",
            file,
            new IOException("another process is still publishing " + update + "; try again"));
      }
      TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
    }
  }

  @SuppressWarnings("resource") // Closing the channel releases the lock.
  private boolean tryLock(Key key, long number) {
    long position = Integer.toUnsignedLong((key + " " + number).hashCode());
    try {
      if (channel == null) {
        channel = Directories.open(file, "rw-------", Set.of(StandardOpenOption.WRITE));
      }
      if (!held.contains(position) && channel.tryLock(position, 1, /* shared= */ false) != null) {
        held.add(position);
      }
      return held.contains(position);
    } catch (OverlappingFileLockException e) {
      return false;
    } catch (IOException e) {
      return true; // Whoever cannot write to this node's store publishes as another node would.
    }
  }

  @Override
  public void close() {
    try {
      if (channel != null) {
        channel.close();
      }
    } catch (IOException e) {
      throw new StoreException("cannot unlock", file, e);
    }
  }
}
