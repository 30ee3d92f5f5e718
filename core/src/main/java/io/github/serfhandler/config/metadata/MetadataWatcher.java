package io.github.serfhandler.config.metadata;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.UncheckedIOException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Caches the published tags and metadata of all services, once per process, and notifies their
 * users: the catalog and the publisher of this node's own metadata. Thread-safe.
 *
 * <p>The thread starts with the first listener. It runs when the {@link ConfigIndex} reports a
 * change.
 */
public final class MetadataWatcher implements Replica.Listener, AutoCloseable {
  private static final long RETRY_NANOS = Duration.ofSeconds(5).toNanos();

  private final ConfigIndex index;
  private final System.Logger log;
  private final WorkerThread worker;
  private final List<Subscription> subscriptions = new CopyOnWriteArrayList<>();

  private final Set<Key> written = ConcurrentHashMap.newKeySet();

  /** Null until the files were read. */
  private volatile @Nullable PublishedMetadata latest;

  // Confined to the worker thread.
  private final Map<Key, SharedMetadata> shared = new HashMap<>();
  private final Map<Key, NodeMetadata> own = new HashMap<>();
  private final Set<Key> unread = new HashSet<>();

  /** A listener and what it has received. Confined to the worker thread once it is in the list. */
  private static final class Subscription {
    private final Consumer<PublishedMetadata> listener;
    private @Nullable PublishedMetadata received;

    Subscription(Consumer<PublishedMetadata> listener) {
      this.listener = listener;
    }

    @SuppressWarnings("ReferenceEquality") // Each change is a new object.
    void offer(@Nullable PublishedMetadata next) {
      if (next != null && next != received) {
        received = next;
        listener.accept(next);
      }
    }
  }

  /**
   * Creates a watcher without starting its thread.
   *
   * @param index this node's keys; closed with the watcher
   */
  public MetadataWatcher(Scheduler scheduler, ConfigIndex index, System.Logger log) {
    this.worker = scheduler.worker(Activity.SERVICE_METADATA);
    this.index = index;
    this.log = log;
    index.follow(worker::signal);
  }

  /**
   * Reads the current metadata directly from a store, for callers that cannot wait for a watcher's
   * first refresh.
   */
  public static PublishedMetadata read(LocalStore store) throws InterruptedException {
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
   * Adds a listener that receives all known metadata, now and after each change. Changes are
   * delivered on the watcher's thread. The listener must not block.
   */
  public void addListener(Consumer<PublishedMetadata> listener) {
    Subscription subscription = new Subscription(listener);
    subscription.offer(latest);
    subscriptions.add(subscription);
    worker.start(this::refresh, log);
    worker.signal(); // The metadata may have changed before the subscription was in the list.
  }

  public void removeListener(Consumer<PublishedMetadata> listener) {
    subscriptions.removeIf(one -> one.listener.equals(listener));
  }

  @Override
  public void changed(Key key, Version version) {
    if (key.name().startsWith(SharedMetadata.KEY_PREFIX)) {
      written.add(key);
      worker.signal();
    }
  }

  private long refresh() throws InterruptedException {
    boolean isChanged = latest == null;
    boolean isComplete = false;
    try {
      for (Key key : List.copyOf(written)) {
        written.remove(key);
        index.reread(key);
      }
      for (ConfigIndex.Change change : index.refresh(index.storedProducts()).changes()) {
        if (change.key().name().startsWith(SharedMetadata.KEY_PREFIX)) {
          unread.add(change.key());
        }
      }
      for (Key key : List.copyOf(unread)) {
        isChanged |= read(key);
      }
      isComplete = unread.isEmpty();
      // Keep the known metadata. If none has been read yet, services have no tags.
    } catch (StoreException e) {
      log.log(
          isChanged ? Level.WARNING : Level.DEBUG,
          "cannot read the tags of services; retrying: " + e.getMessage());
    }
    if (isChanged) {
      latest = new PublishedMetadata(shared, own);
    }
    subscriptions.forEach(one -> one.offer(latest));
    return isComplete ? WorkerThread.NEVER : RETRY_NANOS;
  }

  /** Reads a changed key, and returns whether its metadata has changed. */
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
        return false; // The version may have been replaced, so the key is read again later.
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

  /** Stops the thread. */
  @Override
  public void close() {
    worker.close();
    index.close();
  }
}
