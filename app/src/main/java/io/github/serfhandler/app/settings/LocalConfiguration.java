package io.github.serfhandler.app.settings;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.schedule.Scheduler;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The shared objects for this node's configuration directory: the store, the index of its keys, and
 * the service metadata. A long-running process has one set of them, which survives reloads and is
 * used by configuration sync, the handlers, the API and the dashboard. Thread-safe.
 *
 * <p>If new settings name another directory, all three are replaced.
 */
public final class LocalConfiguration implements AutoCloseable {
  private final Scheduler scheduler;

  @GuardedBy("this")
  private @Nullable LocalStore store;

  @GuardedBy("this")
  private @Nullable ConfigIndex index;

  @GuardedBy("this")
  private @Nullable MetadataWatcher metadata;

  public LocalConfiguration(Scheduler scheduler) {
    this.scheduler = scheduler;
  }

  /** Returns the store, after applying these settings to it. */
  public synchronized LocalStore store(Settings settings) {
    LocalStore current = open(settings);
    ConfigStoreSettings.reload(settings, current);
    return current;
  }

  /**
   * Returns a shared reference to the index of the configured directory. The caller must close it.
   */
  public synchronized ConfigIndex index(Settings settings) {
    LocalStore current = open(settings);
    if (index == null) {
      index = new ConfigIndex(current.facade(), scheduler.clock());
    }
    return index.share();
  }

  /** Returns the watcher of service tags and metadata in the configured directory. */
  public synchronized MetadataWatcher metadata(Settings settings) {
    LocalStore unused = open(settings); // This closes the watcher if the directory has changed.
    if (metadata == null) {
      metadata =
          new MetadataWatcher(
              scheduler, index(settings), System.getLogger(MetadataWatcher.class.getPackageName()));
    }
    return metadata;
  }

  @GuardedBy("this")
  private LocalStore open(Settings settings) {
    Path confDir = settings.confDir().toAbsolutePath();
    if (store == null || !confDir.equals(store.folder().toAbsolutePath())) {
      close();
      index = null;
      System.Logger log = System.getLogger(LocalStore.class.getPackageName());
      store = ConfigStoreSettings.open(settings, notice -> log.log(Level.WARNING, notice));
    }
    return store;
  }

  /** Stops watching the directory. */
  @Override
  public synchronized void close() {
    if (metadata != null) {
      metadata.close();
      metadata = null;
    }
  }
}
