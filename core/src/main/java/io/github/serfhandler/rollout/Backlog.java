package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The updates that configuration sources have given to the {@link RolloutQueue}: the latest one of
 * each key, until it is published or has failed. Immutable.
 */
final class Backlog {
  static final Backlog EMPTY = new Backlog(Map.of(), Map.of(), 0, 0);

  /**
   * An update that is queued or being rolled out.
   *
   * @param change the number of the {@linkplain #changes change} that has added it
   */
  record Item(Update update, boolean isFirst, RolloutQueue.Owner owner, long change) {
    String product() {
      return update.key().product();
    }

    /** Returns whether both updates can be in the same change set. */
    boolean fits(Item other) {
      return product().equals(other.product()) && isFirst == other.isFirst;
    }
  }

  /** A content that has failed and is not retried. */
  private record Failed(Update update, String reason) {}

  private final Map<Key, Item> waiting;
  private final Map<Key, Failed> failed;

  /** How often updates have been added. */
  final long changes;

  /** Since when updates have been waiting. */
  final long since;

  private Backlog(Map<Key, Item> waiting, Map<Key, Failed> failed, long changes, long since) {
    this.waiting = waiting;
    this.failed = failed;
    this.changes = changes;
    this.since = since;
  }

  /** Returns the waiting updates, oldest first. */
  Collection<Item> items() {
    return waiting.values();
  }

  boolean contains(Item item) {
    Item current = waiting.get(item.update.key());
    return current != null && current.change == item.change;
  }

  boolean containsAll(List<Item> items) {
    return items.stream().allMatch(this::contains);
  }

  boolean deletes(Key key) {
    Item item = waiting.get(key);
    return item != null && item.update.isDeletion();
  }

  Optional<String> failure(Update update) {
    return Optional.ofNullable(failed.get(update.key()))
        .filter(last -> isSame(last.update, update))
        .map(Failed::reason);
  }

  /** Returns whether two updates have the same content, regardless of their version numbers. */
  private static boolean isSame(Update one, Update other) {
    return one.version().hasContentOf(other.version()) && one.order().equals(other.order());
  }

  Backlog with(List<Update> updates, boolean isFirst, RolloutQueue.Owner owner, long now) {
    Backlog next = copy(changes + 1, waiting.isEmpty() ? now : since);
    for (Update update : updates) {
      Item last = waiting.get(update.key());
      if (last == null || !isSame(last.update, update)) {
        next.failed.remove(update.key());
        next.waiting.put(update.key(), new Item(update, isFirst, owner, next.changes));
      }
    }
    return next;
  }

  Backlog without(Key key) {
    if (!waiting.containsKey(key) && !failed.containsKey(key)) {
      return this;
    }
    Backlog next = copy(changes, since);
    next.waiting.remove(key);
    next.failed.remove(key);
    return next;
  }

  /** Removes those of the items that a source has not replaced. */
  Backlog without(List<Item> items) {
    Backlog next = copy(changes, since);
    items.stream().filter(this::contains).forEach(one -> next.waiting.remove(one.update.key()));
    return next;
  }

  /** Removes an item and remembers its failure, unless a source has replaced it. */
  Backlog withFailure(Item item, String reason) {
    Backlog next = without(List.of(item));
    if (contains(item)) {
      next.failed.put(item.update.key(), new Failed(item.update, reason));
    }
    return next;
  }

  private Backlog copy(long nextChanges, long nextSince) {
    return new Backlog(new LinkedHashMap<>(waiting), new HashMap<>(failed), nextChanges, nextSince);
  }
}
