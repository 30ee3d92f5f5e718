package io.github.serfhandler.util;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes files the inputs of {@link Reactions}, with one inotify instance for the process.
 * Thread-safe. Tracking may wait for the disk, and does nothing outside a task.
 *
 * <p>A directory that cannot be watched is polled. Changes that cause no event, such as those of
 * another machine on a network share, are found by the safety net.
 */
public final class FileEvents {
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(3);

  /** The name under which the readers of a whole directory are kept. */
  private static final String ANY = "/";

  /** The key of each watched directory, by its device and inode. */
  private static final Map<Object, WatchKey> KEYS = new ConcurrentHashMap<>();

  private static final Map<WatchKey, Map<String, Trigger>> READERS = new ConcurrentHashMap<>();
  private static final Tracked<String> FAILURE = new Tracked<>("");
  private static @Nullable WatchService service;

  private FileEvents() {}

  /** Runs the current task again when a file, or the target of a link, appears, changes or goes. */
  @SuppressWarnings("try") // The body does not reference the access.
  public static void track(Path file) {
    if (Reactions.current() != null) {
      try (DiskAccess access = DiskAccess.begin(file)) {
        trackEntry(file.toAbsolutePath());
        if (Files.isSymbolicLink(file)) {
          Reactions.pollIn(POLL_INTERVAL); // Any link on the way to the target may change.
        }
      }
    }
  }

  /** Like {@link #track}, for all entries of a directory, but not for those of subdirectories. */
  @SuppressWarnings("try") // The body does not reference the access.
  public static void trackEntries(Path directory) {
    if (Reactions.current() != null) {
      track(directory);
      try (DiskAccess access = DiskAccess.begin(directory)) {
        watch(directory.toAbsolutePath(), ANY);
      }
    }
  }

  /** Returns the system's limit that last prevented a watch; empty once a watch has succeeded. */
  public static String failure() {
    return FAILURE.get();
  }

  private static void trackEntry(Path file) {
    Path directory = file.getParent();
    if (directory != null) {
      watch(directory, String.valueOf(file.getFileName()));
    }
  }

  private static void watch(Path directory, String name) {
    try {
      Object identity =
          Objects.requireNonNullElse(
              Files.readAttributes(directory, BasicFileAttributes.class).fileKey(), directory);
      WatchKey key = KEYS.get(identity);
      if (key == null || !key.isValid()) {
        key = directory.register(service(), ENTRY_CREATE, ENTRY_DELETE, ENTRY_MODIFY);
        KEYS.put(identity, key);
        FAILURE.set("");
      }
      READERS
          .computeIfAbsent(key, any -> new ConcurrentHashMap<>())
          .computeIfAbsent(name, any -> new Trigger())
          .track();
      if (!key.isValid()) {
        Reactions.dueIn(0);
      }
    } catch (NoSuchFileException e) {
      trackEntry(directory);
      if (Files.isSymbolicLink(directory)) {
        Reactions.pollIn(POLL_INTERVAL);
      } else if (Files.exists(directory)) {
        Reactions.dueIn(0); // It appeared before its parent was watched.
      }
    } catch (FileSystemException e) {
      Reactions.pollIn(POLL_INTERVAL); // For example, this user may not list the directory.
    } catch (IOException e) {
      FAILURE.set(String.valueOf(e.getMessage()));
      Reactions.pollIn(POLL_INTERVAL);
    }
  }

  private static synchronized WatchService service() throws IOException {
    if (service == null) {
      WatchService opened = FileSystems.getDefault().newWatchService();
      Thread unused = WorkerThread.startDaemon("file-events", () -> dispatch(opened));
      service = opened;
    }
    return service;
  }

  private static void dispatch(WatchService events) {
    try {
      while (true) {
        WatchKey key = events.take();
        List<WatchEvent<?>> found = key.pollEvents();
        boolean isGone = !key.reset();
        Map<String, Trigger> readers = READERS.getOrDefault(key, Map.of());
        for (WatchEvent<?> event : found) {
          if (event.context() instanceof Path name) {
            fire(readers.get(name.toString()));
          } else {
            readers.values().forEach(Trigger::fire); // The queue has overflowed.
          }
        }
        fire(readers.get(ANY));
        if (isGone) {
          KEYS.values().remove(key);
          READERS.remove(key);
          readers.values().forEach(Trigger::fire);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void fire(@Nullable Trigger trigger) {
    if (trigger != null) {
      trigger.fire();
    }
  }
}
