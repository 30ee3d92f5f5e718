package io.github.serfhandler.config.metadata;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.WorkerThread;
import java.io.UncheckedIOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the published tags and metadata of all services in memory, once for a process, and tells
 * who uses them: the catalog, and the publisher of this node's own ones. Thread-safe.
 *
 * <p>It has a thread from the first listener on. That looks for changes every five seconds, and at
 * once after a change that another part of the process has found.
 */
public final class MetadataWatcher implements Replica.Listener, AutoCloseable {
  private static final long REFRESH_NANOS = Duration.ofSeconds(5).toNanos();

  private final ConfigIndex index;
  private final System.Logger log;
  private final WorkerThread worker = new WorkerThread();
  private final List<Consumer<PublishedMetadata>> listeners = new CopyOnWriteArrayList<>();

  /** Null until the files were read. */
  private volatile @Nullable PublishedMetadata latest;

  // Used by the worker.
  private final Map<Key, SharedMetadata> shared = new HashMap<>();
  private final Map<Key, NodeMetadata> own = new HashMap<>();
  private final Set<Key> unread = new HashSet<>();

  /**
   * Creates one without a thread.
   *
   * @param index the keys of this node; closed with this
   */
  public MetadataWatcher(ConfigIndex index, System.Logger log) {
    this.index = index;
    this.log = log;
    index.follow(worker::signal);
  }

  /** Returns what a directory has now, for who cannot wait for the first look of a follower. */
  public static PublishedMetadata read(ConfigStore store) throws InterruptedException {
    Map<Key, SharedMetadata> shared = new HashMap<>();
    Map<Key, NodeMetadata> own = new HashMap<>();
    for (String product : store.products()) {
      for (String name : store.names(product)) {
        if (name.startsWith(SharedMetadata.KEY_PREFIX)) {
          Key key = new Key(product, name);
          Optional<Version> version = store.newest(key);
          if (version.isPresent()) {
            Optional<JsonObject> content = store.content(key, version.get());
            if (NodeMetadata.isKey(name)) {
              boolean unused = put(own, key, content.flatMap(found -> NodeMetadata.of(key, found)));
            } else {
              boolean unused = put(shared, key, content.map(SharedMetadata::of));
            }
          }
        }
      }
    }
    return new PublishedMetadata(shared, own);
  }

  /**
   * Adds who gets everything that is known, now and after each change, on the thread of this
   * follower. It must not wait.
   */
  public synchronized void addListener(Consumer<PublishedMetadata> listener) {
    listeners.add(listener);
    PublishedMetadata known = latest;
    if (known != null) {
      listener.accept(known);
    }
    worker.start("service-metadata", this::refresh, log);
  }

  /** Removes a listener. */
  public void removeListener(Consumer<PublishedMetadata> listener) {
    listeners.remove(listener);
  }

  @Override
  public void changed(Key key, Version version) {
    if (key.name().startsWith(SharedMetadata.KEY_PREFIX)) {
      worker.signal();
    }
  }

  private long refresh() throws InterruptedException {
    boolean isChanged = latest == null;
    try {
      for (ConfigIndex.Change change : index.refresh(index.store().products()).changes()) {
        if (change.key().name().startsWith(SharedMetadata.KEY_PREFIX)) {
          unread.add(change.key());
        }
      }
      for (Key key : List.copyOf(unread)) {
        isChanged |= read(key);
      }
    } catch (StoreException e) { // What is known stays; without anything, services have no tags.
      log.log(
          isChanged ? Level.WARNING : Level.DEBUG,
          "cannot read the tags of services; retrying: " + e.getMessage());
    }
    if (isChanged) {
      publish(new PublishedMetadata(shared, own));
    }
    return REFRESH_NANOS;
  }

  private synchronized void publish(PublishedMetadata next) {
    latest = next;
    listeners.forEach(listener -> listener.accept(next));
  }

  /** Reads a key that has changed; returns whether its metadata have. */
  private boolean read(Key key) throws InterruptedException {
    KeyState state = index.keys(key.product()).get(key.name());
    Version version = state == null ? null : state.version().orElse(null);
    Optional<JsonObject> content = Optional.empty();
    if (version != null && !version.deleted()) {
      try {
        content = index.store().content(key, version);
      } catch (StoreException | UncheckedIOException e) {
        log.log(Level.DEBUG, "cannot read the tags of a service: " + e.getMessage());
      }
      if (content.isEmpty()) {
        return false; // It is read again: it may have been replaced.
      }
    }
    unread.remove(key);
    if (NodeMetadata.isKey(key.name())) {
      return put(own, key, content.flatMap(found -> NodeMetadata.of(key, found)));
    }
    return put(shared, key, content.map(SharedMetadata::of));
  }

  private static <T> boolean put(Map<Key, T> all, Key key, Optional<T> next) {
    Optional<T> before =
        Optional.ofNullable(next.isPresent() ? all.put(key, next.get()) : all.remove(key));
    return !before.equals(next);
  }

  /** Ends the thread. */
  @Override
  public void close() {
    worker.close();
    index.close();
  }
}
