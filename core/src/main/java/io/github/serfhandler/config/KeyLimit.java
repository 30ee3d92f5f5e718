package io.github.serfhandler.config;

import io.github.serfhandler.config.TombstoneArchive.Deletion;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * Enforces the limit on the number of keys on this node, including deleted keys. As the limit
 * approaches, the user is warned and the oldest tombstones are archived. {@link #add} and {@link
 * #recount} need the lock of {@link LocalStore}.
 */
public final class KeyLimit {
  /** The limit for a process that keeps no per-key state in memory. */
  public static final int MAX = 100_000;

  /** The memory per key of a daemon that serves the HTTP API and syncs from a directory. */
  private static final int BYTES_PER_KEY = 3200;

  private static final String REMEDY =
      "delete unused keys (serf-handler config delete), or give the daemon more memory (SERF_HANDLER_HEAP=512m doubles the default limit)";

  private final ConfigFiles files;
  private final Consumer<String> notices;
  private volatile int max;
  private volatile boolean warnedOfMemory;

  /** The number of history files; -1 if unknown. */
  private int keys = -1;

  /**
   * The number of history files at which to check again whether to archive tombstones or warn the
   * user.
   */
  private int keysAtCheck;

  KeyLimit(ConfigFiles files, int max, Consumer<String> notices) {
    this.files = files;
    this.max = max;
    this.notices = notices;
  }

  /**
   * Returns how many keys fit into this process's heap: at least 10,000 with a 64 MB heap, of which
   * Java reports about 62 MB as usable.
   */
  public static int inMemory() {
    long keys = Runtime.getRuntime().maxMemory() / 2 / BYTES_PER_KEY;
    return (int) Math.min(MAX, Math.max(100, keys / 100 * 100));
  }

  /**
   * Lowers the limit to what fits into the heap. Must be called by any component that keeps per-key
   * state in memory.
   */
  void limitToHeap() {
    max = Math.min(max, inMemory());
  }

  /** Returns how many keys this process can keep. */
  public int max() {
    return max;
  }

  /** Warns the user, once, if there are more keys than this process has memory for. */
  void checkMemory(int found) {
    if (found > max && !warnedOfMemory) {
      warnedOfMemory = true;
      notice(found, max).ifPresent(notices);
    }
  }

  /** Returns a warning if this node is close to its key limit. */
  public Optional<String> warning() {
    OptionalInt last = files.readMaxKeys();
    return last.isEmpty()
        ? Optional.empty()
        : notice(files.countRecords() - files.deletions().size(), last.getAsInt());
  }

  /** Forces a recount of the history files before the next key is added. */
  void recount() {
    keys = -1;
  }

  /**
   * Counts a new key.
   *
   * @param unwritten the number of new keys whose history files are about to be written
   * @throws RejectedException if there are too many keys. Other processes also create history
   *     files, so the limit is approximate
   */
  void add(Key key, int unwritten) {
    if (keys < 0 || keys >= Math.min(keysAtCheck, max)) {
      makeRoom(unwritten);
    }
    if (keys >= max) {
      throw new RejectedException(
          "cannot store %s: this node has reached its limit of %d keys; %s"
              .formatted(key, max, REMEDY));
    }
    keys++;
  }

  /**
   * Counts the history files and archives the oldest tombstones if there are too many. If most keys
   * are live, archiving will not help for long, so the user is warned.
   */
  private void makeRoom(int unwritten) {
    keys = files.countRecords() + unwritten;
    keysAtCheck = Math.max(warningThreshold(max), keys + max / 20);
    if (keys < warningThreshold(max)) {
      return;
    }
    files.writeMaxKeys(max);
    List<Deletion> deletions = files.deletions();
    // At the limit, no warning is needed: the new key is rejected with the reason.
    if (keys - deletions.size() < max) {
      notice(keys - deletions.size(), max).ifPresent(notices);
    }
    int surplus = keys - Math.min(max - 1, max - max / 10);
    if (keys >= max && !deletions.isEmpty()) {
      List<Deletion> oldest =
          deletions.stream()
              .sorted(Comparator.comparing(deletion -> deletion.entry().time()))
              .limit(surplus)
              .toList();
      files.archive(oldest);
      keys -= oldest.size();
    }
  }

  /** Returns the number of keys at which the user is warned. */
  private static int warningThreshold(int max) {
    return max - max / 5;
  }

  private static Optional<String> notice(int existing, int max) {
    return existing < warningThreshold(max)
        ? Optional.empty()
        : Optional.of(
            "this node stores %d keys and will reject new keys at its limit of %d; %s"
                .formatted(existing, max, REMEDY));
  }
}
