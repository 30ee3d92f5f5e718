package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a product on this node, in the unsigned order of their hashes, with the sum for any
 * prefix. Not thread-safe. If two names have the same hash (finding such a pair takes about 2^32
 * attempts), all nodes use the smaller name.
 */
final class KeyTable {
  /**
   * Sum and number of the keys with a common prefix. Immutable.
   *
   * @param hash sum of the hashes of the entries, modulo 2^64; not an exclusive or, in which equal
   *     hashes would cancel each other out
   * @param count number of keys
   */
  record KeySum(long hash, int count) {
    static final KeySum NONE = new KeySum(0, 0);
  }

  /** A key on this node and the state of its repair. */
  static final class LocalKey {
    final String name;
    Version revision;

    /** The entry for digests. */
    KeyDigest line;

    long hash;

    /** When an update at least as new as this revision was last seen on the network. */
    long updatedAt;

    /** Whether this node will broadcast the key. */
    boolean repairPending;

    /** Whether this node has broadcast the key and not received the message yet. */
    boolean repairSent;

    /**
     * Whether this node found the revision in a source and no digest has yet shown that another
     * node lacks it.
     */
    boolean isLocalChange;

    /** Number of times that any node has broadcast this revision, as far as known. */
    int repairs;

    LocalKey(String name, long key, Version revision, long now) {
      this.name = name;
      this.revision = revision;
      this.line = KeyDigest.of(key, revision);
      this.hash = line.hash();
      this.updatedAt = now;
    }
  }

  private final NavigableMap<Long, LocalKey> keys = new TreeMap<>(Long::compareUnsigned);
  private long hash;

  /** Returns the sum of all keys. */
  KeySum sum() {
    return new KeySum(hash, keys.size());
  }

  /** Returns the sum of the keys with a prefix. */
  KeySum sum(HashPrefix prefix) {
    if (prefix.digits() == 0) {
      return sum();
    }
    long sum = 0;
    int count = 0;
    for (LocalKey key : range(prefix).values()) {
      sum += key.hash;
      count++;
    }
    return new KeySum(sum, count);
  }

  /** Returns the keys with a prefix in the order of their hashes. */
  List<LocalKey> within(HashPrefix prefix) {
    return List.copyOf(range(prefix).values());
  }

  private NavigableMap<Long, LocalKey> range(HashPrefix prefix) {
    return keys.subMap(prefix.bits(), true, prefix.last(), true);
  }

  /** Returns the key with a hash, or null. */
  @Nullable LocalKey find(long key) {
    return keys.get(key);
  }

  /** Adds a new key. */
  void add(LocalKey key) {
    keys.put(key.line.key(), key);
    hash += key.hash;
  }

  /** Changes the revision of a key. */
  void update(LocalKey key, Version revision) {
    hash -= key.hash;
    key.revision = revision;
    key.repairs = 0;
    key.isLocalChange = false;
    key.line = KeyDigest.of(key.line.key(), revision);
    key.hash = key.line.hash();
    hash += key.hash;
  }

  /** Removes a key. */
  void remove(LocalKey key) {
    keys.remove(key.line.key());
    hash -= key.hash;
  }
}
