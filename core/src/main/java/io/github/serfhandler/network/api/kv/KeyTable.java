package io.github.serfhandler.network.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.util.Sha256;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The names of the key-value API at one moment, each with its version and its indexes. Immutable.
 *
 * <p>As in Consul, the index of a prefix is that of its latest change, so deleted names are
 * remembered. When the oldest of them are dropped, their highest index becomes the {@code floor}.
 *
 * @param floor the lowest index of a prefix or of a missing name
 * @param last the highest index that has been issued
 */
record KeyTable(NavigableMap<String, Row> rows, long floor, long last) {
  static final int MAX_DELETED = 10_000;

  /**
   * What a name denotes.
   *
   * @param version empty if the key's history file is unreadable
   * @param isOwn whether this node belongs to the key's product
   */
  record Pair(Key key, Optional<Version> version, boolean isOwn) {
    /** Returns a hash that changes with the pair, and is never 0. */
    long hash() {
      String text = key + " " + isOwn + version.map(v -> v.number() + " " + v.sha256()).orElse("");
      return (ByteBuffer.wrap(Sha256.of(text.getBytes(UTF_8))).getLong() >>> 16) + 1;
    }
  }

  /**
   * The indexes of a name.
   *
   * @param pair null if the name is deleted, or if an earlier process has saved this row
   * @param hash the hash of the pair; 0 if the name is deleted
   * @param ownModified the last change that clients without a token could see; 0 if there is none
   */
  record Row(@Nullable Pair pair, long hash, long created, long modified, long ownModified) {
    boolean isDeleted() {
      return hash == 0;
    }

    private boolean isOwn() {
      return pair == null ? !isDeleted() && ownModified == modified : pair.isOwn;
    }

    private Row with(@Nullable Pair next, long index) {
      if (next != null && next.equals(pair)) {
        return this;
      }
      long nextHash = next == null ? 0 : next.hash();
      if (nextHash == hash) {
        return new Row(next, hash, created, modified, ownModified);
      }
      boolean isSeen = isOwn() || (next != null && next.isOwn);
      return new Row(
          next, nextHash, isDeleted() ? index : created, index, isSeen ? index : ownModified);
    }
  }

  /** A name that exists, with the indexes that belong to exactly this version. */
  record Item(String name, Pair pair, long created, long modified) {}

  /** Returns the table in which these names exist. All differences get one new index. */
  KeyTable with(Map<String, Pair> pairs) {
    Set<String> names = new HashSet<>(rows.keySet());
    names.addAll(pairs.keySet());
    return with(pairs, names);
  }

  /** Like {@link #with(Map)}, but changes only the given names. */
  KeyTable with(Map<String, Pair> pairs, Set<String> names) {
    if (names.isEmpty()) {
      return this;
    }
    NavigableMap<String, Row> next = new TreeMap<>(rows);
    Row absent = new Row(null, 0, 0, 0, 0);
    boolean isChanged = false;
    boolean hasDeletion = false;
    for (String name : names) {
      if (pairs.containsKey(name) || rows.containsKey(name)) {
        Row row = rows.getOrDefault(name, absent).with(pairs.get(name), last + 1);
        next.put(name, row);
        isChanged |= row.modified > last;
        hasDeletion |= row.isDeleted();
      }
    }
    boolean isFull =
        hasDeletion && next.values().stream().filter(Row::isDeleted).count() > MAX_DELETED;
    long lowest = isFull ? dropOldDeletions(next) : floor;
    return new KeyTable(next, lowest, isChanged ? last + 1 : last);
  }

  private static long dropOldDeletions(Map<String, Row> rows) {
    long[] indexes =
        rows.values().stream().filter(Row::isDeleted).mapToLong(Row::modified).sorted().toArray();
    long highest = indexes[indexes.length - MAX_DELETED / 2];
    rows.values().removeIf(row -> row.isDeleted() && row.modified <= highest);
    return highest;
  }

  /** Returns only the rows that have changed after an index. */
  KeyTable since(long index) {
    NavigableMap<String, Row> changed = new TreeMap<>();
    rows.forEach((name, row) -> {
      if (row.modified > index) {
        changed.put(name, row);
      }
    });
    return new KeyTable(changed, floor, last);
  }

  /** Returns the selected names that exist, in order. */
  List<Item> items(KeySelection selection) {
    List<Item> items = new ArrayList<>();
    for (Map.Entry<String, Row> entry : select(selection)) {
      Row row = entry.getValue();
      if (row.pair != null && (selection.seesAll() || row.pair.isOwn)) {
        items.add(new Item(entry.getKey(), row.pair, row.created, row.modified));
      }
    }
    return items;
  }

  /** Returns what a name denotes in any product. */
  Optional<Item> find(String name) {
    return items(new KeySelection(name, /* isPrefix= */ false, /* seesAll= */ true)).stream()
        .findFirst();
  }

  /** Returns the index of the latest change of a selection. It never falls. */
  long index(KeySelection selection) {
    long index = floor;
    for (Map.Entry<String, Row> entry : select(selection)) {
      Row row = entry.getValue();
      if (!selection.isPrefix() && !row.isDeleted() && (selection.seesAll() || row.isOwn())) {
        return row.modified;
      }
      index = Math.max(index, selection.seesAll() ? row.modified : row.ownModified);
    }
    return index;
  }

  /**
   * Returns the index for clients. As in Consul, that of an empty prefix follows all changes.
   *
   * <p>Spring Cloud Consul depends on this. It waits for its prefixes one after another, and never
   * updates the index of an empty one, so each of those would delay a change by a whole wait.
   */
  long servedIndex(KeySelection selection) {
    return selection.isPrefix() && items(selection).isEmpty() ? last : index(selection);
  }

  private List<Map.Entry<String, Row>> select(KeySelection selection) {
    List<Map.Entry<String, Row>> selected = new ArrayList<>();
    for (Map.Entry<String, Row> entry : rows.tailMap(selection.name()).entrySet()) {
      if (!selection.contains(entry.getKey())) {
        break;
      }
      selected.add(entry);
    }
    return selected;
  }
}
