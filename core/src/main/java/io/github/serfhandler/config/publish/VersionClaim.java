package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.ConfigStore;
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
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The right to publish one version number of a key from this node. Not thread-safe.
 *
 * <p>A command's update reaches the store only after a detour through Serf. Without a claim,
 * another command or the API could use the same number meanwhile, and one of two confirmed changes
 * would be lost. The claim is a lock on one byte of {@code publish.lock}, so it ends with its
 * process. A process must hold only one at a time, because closing the file releases all of its
 * locks.
 */
public final class VersionClaim implements AutoCloseable {

  private static final long RETRY_MILLIS = 10;

  private final ConfigStore store;
  private final Path file;
  private @Nullable FileChannel channel;

  /** Creates a claim that holds nothing yet. */
  public VersionClaim(ConfigStore store) {
    this.store = store;
    this.file = store.folder().resolve(StateFile.FOLDER).resolve("publish.lock");
  }

  /**
   * Claims the number of an update. While another publisher has it, this waits until that one has
   * stored its version or given up.
   *
   * @return the stored version that has taken the number; empty if the caller may publish
   * @throws StoreException if the other publisher does neither in time
   */
  public Optional<Version> acquire(Update update, Duration timeout) throws InterruptedException {
    long number = update.version().number();
    long start = System.nanoTime();
    while (true) {
      boolean isHeld = tryLock(Integer.toUnsignedLong((update.key() + " " + number).hashCode()));
      Optional<Version> taken = store.newest(update.key()).filter(one -> one.number() >= number);
      if (isHeld || taken.isPresent()) {
        return taken;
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
  private boolean tryLock(long position) {
    try {
      if (channel == null) {
        channel = Directories.open(file, "rw-------", Set.of(StandardOpenOption.WRITE));
      }
      return channel.tryLock(position, 1, /* shared= */ false) != null;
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
