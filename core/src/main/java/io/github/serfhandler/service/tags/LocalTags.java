package io.github.serfhandler.service.tags;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.TagChange;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.UserPrincipal;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Changes the tags of the local Serf agent that describe its services. Stateless. */
public final class LocalTags {
  /**
   * The lock file that serializes tag changes. Serf replaces a tag as a whole, so concurrent
   * read-modify-write cycles would lose a change. Only users who can write to the configuration
   * directory can take this lock. Other users have a lock for their own commands only; see {@link
   * #ownLock}.
   */
  private static final String LOCK = "tags.lock";

  /**
   * Maximum wait for the lock. Several processes may be queued, and Serf can take 5 s for each
   * change.
   */
  private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(30);

  /** The tags before and after a change. Immutable. */
  public record Change(ServiceTags before, ServiceTags after) {}

  private LocalTags() {}

  /**
   * Reads the tags, applies a function to them and sets the result, all under a lock. Nothing is
   * set if the tags are unchanged.
   *
   * @param confDir the configuration directory; null for none
   * @param warnings receives a message if another process does not release the lock
   * @throws io.github.serfhandler.client.SerfException if the Serf agent does not respond
   */
  @SuppressWarnings("try") // The body does not reference the lock.
  public static Change change(
      SerfClient client,
      @Nullable Path confDir,
      UnaryOperator<ServiceTags> change,
      Consumer<String> warnings)
      throws IOException, InterruptedException {
    try (FileLock held = lock(confDir, warnings)) {
      return changeWithoutLock(client, change);
    }
  }

  /** Like {@link #change}, but a concurrent change by another process may be lost. */
  public static Change changeWithoutLock(SerfClient client, UnaryOperator<ServiceTags> change) {
    ServiceTags before = new ServiceTags(client.stats().tags());
    ServiceTags after = change.apply(before);
    if (!after.equals(before)) {
      set(client, before, after);
    }
    return new Change(before, after);
  }

  /**
   * Waits for a command that found no daemon and is still changing the tags. A daemon calls this
   * after it has locked the directory, and before it reads which entries serf-handler has added.
   */
  public static void awaitCommand(Path confDir, Consumer<String> warnings)
      throws IOException, InterruptedException {
    boolean wasUsed = Files.exists(confDir.resolve(StateFile.FOLDER).resolve(LOCK));
    FileLock held = wasUsed ? lock(confDir, warnings) : null;
    if (held != null) {
      held.close();
    }
  }

  /** Takes the lock of {@link #change}, or returns null if it is unavailable. */
  public static @Nullable FileLock lock(@Nullable Path confDir, Consumer<String> warnings)
      throws InterruptedException {
    Path folder = confDir == null ? null : confDir.resolve(StateFile.FOLDER);
    try {
      Path file = folder != null && Files.isWritable(folder) ? folder.resolve(LOCK) : ownLock();
      FileChannel channel = Directories.open(file, "rw-------", Set.of(StandardOpenOption.WRITE));
      if (file.equals(ownLock()) && !Files.getOwner(file).equals(user())) {
        channel.close(); // Another user created the file and could hold the lock indefinitely.
        return null;
      }
      Optional<FileLock> lock = FileLock.acquire(channel, LOCK_TIMEOUT);
      if (lock.isEmpty()) {
        warnings.accept(
            "changing the tags without a lock: another process has locked %s for %d s; find it with lslocks"
                .formatted(file, LOCK_TIMEOUT.toSeconds()));
      }
      return lock.orElse(null);
    } catch (IOException e) {
      return null; // The lock file belongs to another user.
    }
  }

  /** Returns the lock file that serializes only the commands of the current user. */
  private static Path ownLock() throws IOException {
    return Path.of(
        System.getProperty("java.io.tmpdir", "/tmp"), "serf-handler-" + user().getName() + ".lock");
  }

  private static UserPrincipal user() throws IOException {
    return Files.getOwner(Path.of("/proc/self"));
  }

  private static void set(SerfClient client, ServiceTags before, ServiceTags after) {
    TagChange change = TagChange.none();
    for (String tag :
        List.of(
            ServiceTags.PRODUCTS,
            ServiceTags.SVC,
            ServiceTags.DOWN,
            ServiceTags.STARTING,
            Node.RECORD)) {
      if (!after.all().containsKey(tag)) {
        change = change.delete(tag);
      }
    }
    for (Map.Entry<String, String> tag : after.all().entrySet()) {
      if (!tag.getValue().equals(before.all().get(tag.getKey()))) {
        change = change.set(tag.getKey(), tag.getValue());
      }
    }
    client.setTags(change);
  }
}
