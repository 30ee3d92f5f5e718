package io.github.serfhandler.config;

import io.github.serfhandler.config.TombstoneArchive.Deletion;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;

/**
 * How many keys this node can keep, deleted ones included. Before there are too many, the user is
 * told, and the oldest deletions go to the archive. {@link #add} and {@link #recount} need the lock
 * of {@link ConfigStore}.
 */
public final class KeyLimit {
  /** The limit of a process that keeps no key in memory. */
  public static final int MAX = 100_000;

  /** What an agent with the HTTP API that follows a directory needs for each key. */
  private static final int BYTES_PER_KEY = 3200;

  private static final String REMEDY =
      "delete those that nobody needs (serf-handler config delete), or give the agent more memory"
          + " (SERF_HANDLER_HEAP=128m for twice as many)";

  private final ConfigFiles files;
  private final Consumer<String> notices;
  private volatile int max;
  private volatile boolean toldOfMemory;

  /** Number of records; -1 if unknown. */
  private int keys = -1;

  /** With this number of records, deletions are archived or the user is told. */
  private int keysAtCheck;

  KeyLimit(ConfigFiles files, int max, Consumer<String> notices) {
    this.files = files;
    this.max = max;
    this.notices = notices;
  }

  /**
   * Returns for how many keys the memory of this process is enough: at least 10,000 with 64 MB, of
   * which Java counts some 62.
   */
  public static int inMemory() {
    long keys = Runtime.getRuntime().maxMemory() / 2 / BYTES_PER_KEY;
    return (int) Math.min(MAX, Math.max(100, keys / 100 * 100));
  }

  /** To be called by what keeps something in memory for each key. */
  void keepInMemory() {
    max = Math.min(max, inMemory());
  }

  /** Returns how many keys this process can keep. */
  public int max() {
    return max;
  }

  /** Tells the user, once, if there are more keys than this process has memory for. */
  void checkMemory(int found) {
    if (found > max && !toldOfMemory) {
      toldOfMemory = true;
      notice(found, max).ifPresent(notices);
    }
  }

  /** Returns a warning if this node can hardly take new keys. */
  public Optional<String> warning() {
    OptionalInt last = files.readMaxKeys();
    return last.isEmpty()
        ? Optional.empty()
        : notice(files.countRecords() - files.deletions().size(), last.getAsInt());
  }

  /** Counts the records again before the next key comes. */
  void recount() {
    keys = -1;
  }

  /**
   * Counts a new key.
   *
   * @param transaction committed before the records on the disk are counted
   * @throws RejectedException if there are too many; other processes create records, too, so the
   *     limit is not exact
   */
  void add(Key key, UpdateTransaction transaction) {
    if (keys < 0 || keys >= Math.min(keysAtCheck, max)) {
      transaction.commit();
      makeRoom();
    }
    if (keys >= max) {
      throw new RejectedException(
          "%s is one key too many: this node keeps at most %d keys; %s"
              .formatted(key, max, REMEDY));
    }
    keys++;
  }

  /**
   * Counts the records. If there are too many, the oldest deletions go to the archive. If most
   * records are of keys that exist, that will not help for long, so the user is told.
   */
  private void makeRoom() {
    keys = files.countRecords();
    keysAtCheck = Math.max(near(max), keys + max / 20);
    if (keys < near(max)) {
      return;
    }
    files.writeMaxKeys(max);
    List<Deletion> deletions = files.deletions();
    if (keys - deletions.size() < max) { // Otherwise the new key is rejected with the reason.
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

  /** Returns the number of keys at which the user is told that there are many. */
  private static int near(int max) {
    return max - max / 5;
  }

  private static Optional<String> notice(int existing, int max) {
    return existing < near(max)
        ? Optional.empty()
        : Optional.of(
            "this node keeps %d keys, and will reject new ones from %d on; %s"
                .formatted(existing, max, REMEDY));
  }
}
