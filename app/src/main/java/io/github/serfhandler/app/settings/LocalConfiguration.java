package io.github.serfhandler.app.settings;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Clock;
import org.jspecify.annotations.Nullable;

/**
 * This node's configuration directory, once for a resident process and across its reloads: the
 * store, the index of its keys, and the tags of services. The comparison with other nodes, the
 * handlers, the API and the dashboard use the same ones. Thread-safe.
 *
 * <p>Settings that name another directory replace all three.
 */
public final class LocalConfiguration implements AutoCloseable {
  @GuardedBy("this")
  private @Nullable ConfigStore store;

  @GuardedBy("this")
  private @Nullable ConfigIndex index;

  @GuardedBy("this")
  private @Nullable MetadataWatcher metadata;

  /** Creates one that has read nothing. */
  public LocalConfiguration() {}

  /** Returns the store, which works with these settings from now on. */
  public synchronized ConfigStore store(Settings settings) {
    ConfigStore current = open(settings);
    ConfigStoreSettings.reload(settings, current);
    return current;
  }

  /** Returns the index of the directory that the settings name. Who gets it has to close it. */
  public synchronized ConfigIndex index(Settings settings) {
    ConfigStore current = open(settings);
    if (index == null) {
      index = new ConfigIndex(current, Clock.systemUTC());
    }
    return index.share();
  }

  /** Returns the tags and metadata of services in the directory that the settings name. */
  public synchronized MetadataWatcher metadata(Settings settings) {
    ConfigStore unused = open(settings); // Ends the follower of another directory.
    if (metadata == null) {
      metadata =
          new MetadataWatcher(
              index(settings), System.getLogger(MetadataWatcher.class.getPackageName()));
    }
    return metadata;
  }

  @GuardedBy("this")
  private ConfigStore open(Settings settings) {
    Path confDir = settings.value(SettingsTable.CONF_DIR).toAbsolutePath();
    if (store == null || !confDir.equals(store.folder().toAbsolutePath())) {
      close();
      index = null;
      System.Logger log = System.getLogger(ConfigStore.class.getPackageName());
      store = ConfigStoreSettings.open(settings, notice -> log.log(Level.WARNING, notice));
    }
    return store;
  }

  /** Ends what follows the directory. */
  @Override
  public synchronized void close() {
    if (metadata != null) {
      metadata.close();
      metadata = null;
    }
  }
}
