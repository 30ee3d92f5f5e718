package io.github.serfhandler.config.sync;

import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.LocalReplica;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;

/**
 * The index as the peer port needs it: with every change set that is stored, even if the thread
 * {@code config-sync} has not seen it yet. Thread-safe.
 */
final class CurrentKeys implements AutoCloseable {
  private final LocalReplica replica;
  private final ConfigIndex index;

  CurrentKeys(LocalReplica replica, ConfigIndex shared) {
    this.replica = replica;
    this.index = shared.share();
    index.follow(() -> {});
  }

  /** Returns a live view of a product's keys by name. */
  SortedMap<String, KeyState> of(String product) throws InterruptedException {
    refresh();
    return index.keys(product);
  }

  /** Catches up with the store, and frees the memory of the changes since the last call. */
  void refresh() throws InterruptedException {
    var unused = index.refresh(replica.shared());
  }

  /** Returns the sorted names of the keys whose newest version belongs to a set. */
  List<String> names(String product, ChangeSetId set) throws InterruptedException {
    return of(product).entrySet().stream()
        .filter(key -> key.getValue().newest().filter(set::contains).isPresent())
        .map(Map.Entry::getKey)
        .toList();
  }

  @Override
  public void close() {
    index.close();
  }
}
