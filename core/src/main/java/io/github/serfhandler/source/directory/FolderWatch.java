package io.github.serfhandler.source.directory;

import io.github.serfhandler.schedule.FileEvents;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Collects the operating system's notifications about files that were modified in place. They are
 * only hints: network file systems send none, and the number of watched directories is limited.
 * Confined to one thread, except for {@link #close}.
 *
 * <p>As in {@link FileEvents}, a directory with a busy log is not watched for a while.
 */
final class FolderWatch implements AutoCloseable {
  /**
   * Maximum number of watched directories. By default, Linux allows about 8,000 watches per user
   * across all programs.
   */
  private static final int MAX_FOLDERS = 500;

  private static final Pattern KEY_FILE = Pattern.compile("(?i).*\\.(json|ya?ml)");

  private volatile @Nullable WatchService service;

  /** The number of calls of {@link #written} until each busy directory is watched again. */
  private final Map<Path, Long> paused = new HashMap<>();

  /** Adds directories to the watch. Adding a directory that is already watched is cheap. */
  void add(Collection<Path> folders) {
    if (folders.size() > MAX_FOLDERS) {
      return;
    }
    try {
      for (Path folder : folders) {
        if (paused.containsKey(folder)) {
          continue;
        }
        WatchService known = service;
        if (known == null) {
          known = folder.getFileSystem().newWatchService();
          service = known;
        }
        WatchKey unused = folder.register(known, StandardWatchEventKinds.ENTRY_MODIFY);
      }
    } catch (IOException | ClosedWatchServiceException e) {
      return; // Without notifications, the round-robin check finds the changes.
    }
  }

  /** Returns the files that were modified since the last call, normally a second ago. */
  Set<Path> written() {
    resume();
    Set<Path> written = new HashSet<>();
    WatchService known = service;
    try {
      for (WatchKey key = poll(known); key != null; key = poll(known)) {
        collect(key, written);
      }
    } catch (ClosedWatchServiceException e) {
      return written;
    }
    return written;
  }

  private void collect(WatchKey key, Set<Path> written) {
    Path folder = (Path) key.watchable();
    int otherWrites = 0;
    for (WatchEvent<?> event : key.pollEvents()) {
      if (event.context() instanceof Path name) {
        written.add(folder.resolve(name));
        otherWrites += KEY_FILE.matcher(name.toString()).matches() ? 0 : event.count();
      }
    }
    if (otherWrites > FileEvents.MAX_OTHER_WRITES) {
      key.cancel();
      paused.put(folder, FileEvents.BUSY_PAUSE.toSeconds());
    }
    boolean unused = key.reset();
  }

  private void resume() {
    paused.replaceAll((folder, calls) -> calls - 1);
    for (Path folder : List.copyOf(paused.keySet())) {
      if (paused.remove(folder, 0L)) {
        add(List.of(folder));
      }
    }
  }

  private static @Nullable WatchKey poll(@Nullable WatchService service) {
    return service == null ? null : service.poll();
  }

  @Override
  public void close() {
    WatchService known = service;
    if (known != null) {
      try {
        known.close();
      } catch (IOException e) {
        return; // The watch is released when the process exits.
      }
    }
  }
}
