package io.github.serfhandler.source.directory;

import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Collects the operating system's notifications about files that were modified in place. They are
 * only hints: network file systems send none, and the number of watched directories is limited.
 * Confined to one thread, except for {@link #close}.
 */
final class FolderWatch implements AutoCloseable {
  /**
   * Maximum number of watched directories. By default, Linux allows about 8,000 watches per user
   * across all programs.
   */
  private static final int MAX_FOLDERS = 500;

  private volatile @Nullable WatchService service;

  /** Adds directories to the watch. Adding a directory that is already watched is cheap. */
  void add(Collection<Path> folders) {
    if (folders.size() > MAX_FOLDERS) {
      return;
    }
    try {
      for (Path folder : folders) {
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

  /** Returns the files that were modified since the last call. */
  Set<Path> written() {
    Set<Path> written = new HashSet<>();
    WatchService known = service;
    try {
      for (WatchKey key = poll(known); key != null; key = poll(known)) {
        Path folder = (Path) key.watchable();
        for (WatchEvent<?> event : key.pollEvents()) {
          if (event.context() instanceof Path name) {
            written.add(folder.resolve(name));
          }
        }
        boolean unused = key.reset();
      }
    } catch (ClosedWatchServiceException e) {
      return written;
    }
    return written;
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
