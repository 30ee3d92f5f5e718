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
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Changes the tags of the local Serf agent that describe its services. Stateless. */
public final class LocalTags {
  /**
   * The lock that orders the changes: Serf replaces a tag as a whole, so two processes that read it
   * at the same time would lose a change. Only who can write the configuration directory can hold
   * it. A user without such a directory has a lock for his own commands alone, see {@link
   * #ownLock}.
   */
  private static final String LOCK = "tags.lock";

  /** Several processes may wait, and Serf can take 5 s for the change of each. */
  private static final Duration LOCK_TIMEOUT = Duration.ofSeconds(30);

  /** The tags before and after a change. Immutable. */
  public record Change(ServiceTags before, ServiceTags after) {}

  private LocalTags() {}

  /**
   * Reads the tags, and sets what the change makes of them. Does nothing if it changes nothing.
   *
   * @param confDir the configuration directory; null for none
   * @param warnings receives a line if another process keeps the lock
   * @throws io.github.serfhandler.client.SerfException if the agent does not answer
   */
  @SuppressWarnings("try") // The lock is only held.
  public static Change change(
      SerfClient client,
      @Nullable Path confDir,
      UnaryOperator<ServiceTags> change,
      Consumer<String> warnings)
      throws IOException, InterruptedException {
    try (FileLock held = lock(confDir, warnings)) {
      ServiceTags before = new ServiceTags(client.stats().tags());
      ServiceTags after = change.apply(before);
      if (!after.equals(before)) {
        set(client, before, after);
      }
      return new Change(before, after);
    }
  }

  private static @Nullable FileLock lock(@Nullable Path confDir, Consumer<String> warnings)
      throws InterruptedException {
    Path folder = confDir == null ? null : confDir.resolve(StateFile.FOLDER);
    try {
      Path file = folder != null && Files.isWritable(folder) ? folder.resolve(LOCK) : ownLock();
      FileChannel channel = Directories.open(file, "rw-------", Set.of(StandardOpenOption.WRITE));
      if (file.equals(ownLock()) && !Files.getOwner(file).equals(user())) {
        channel.close(); // Another user made it, and could keep the lock.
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
      return null; // It belongs to somebody else.
    }
  }

  /** Returns the lock that only orders the commands of this user. */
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
      String value = after.all().get(tag);
      if (value == null) {
        change = change.delete(tag);
      } else if (!value.equals(before.all().get(tag))) {
        change = change.set(tag, value);
      }
    }
    client.setTags(change);
  }
}
