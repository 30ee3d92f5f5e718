package io.github.serfhandler.config;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.WriteBatch;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Stores the old tombstones of a node that has many keys, as one line each instead of a history
 * file and with nothing in memory. Writers must hold the {@link ConfigLock}; other threads may
 * read.
 *
 * <p>A tombstone is needed as long as any node may still have the key, for example a node that is
 * switched off. It is therefore not simply dropped when a node has too many keys, but moved here
 * with its signature. If a node later returns with the key, the tombstone becomes a history file
 * again, and anti-entropy sends it to that node.
 *
 * <p>The lines are spread over {@value #FILES} files by key hash, so that a lookup reads only a few
 * kilobytes. Each file has a maximum length, beyond which the oldest lines are dropped. That
 * happens after about 100,000 deletions.
 *
 * <pre>shop/db 7 2026-11-25T08:30:00Z SIGNATURE</pre>
 */
final class TombstoneArchive {
  static final int FILES = 64;
  private static final int MAX_BYTES = 256 * 1024;
  private static final String UNSIGNED = "-";

  private final FileStore store;
  private final Path folder;
  private final int maxBytes;

  /** A tombstone to be archived. */
  record Deletion(Key key, Entry entry) {}

  /** Creates an archive in a directory that is created on demand. */
  TombstoneArchive(FileStore store, Path folder) {
    this(store, folder, MAX_BYTES);
  }

  TombstoneArchive(FileStore store, Path folder, int maxBytes) {
    this.store = store;
    this.folder = folder;
    this.maxBytes = maxBytes;
  }

  /** Returns whether any tombstone has been archived. */
  boolean isUsed() {
    return Files.exists(folder);
  }

  /** Returns the archived tombstone of a key. */
  Optional<Entry> find(Key key) {
    return isUsed()
        ? Optional.ofNullable(read(file(key)).get(key.toString())).flatMap(TombstoneArchive::parse)
        : Optional.empty();
  }

  /** Adds tombstones, which must be ordered oldest first. */
  void add(List<Deletion> deletions) {
    Map<Path, List<Deletion>> byFile = new TreeMap<>();
    for (Deletion deletion : deletions) {
      byFile.computeIfAbsent(file(deletion.key()), file -> new ArrayList<>()).add(deletion);
    }
    WriteBatch batch = store.batch();
    byFile.forEach((file, added) -> {
      Map<String, String> lines = read(file);
      for (Deletion deletion : added) {
        // Move the line to the end, even if the key already has an older tombstone.
        String unused = lines.remove(deletion.key().toString());
        lines.put(deletion.key().toString(), line(deletion));
      }
      batch.writePrivate(file, ByteBuffer.wrap(text(lines.values())));
    });
    batch.sync();
  }

  private Path file(Key key) {
    return folder.resolve(Integer.toString(bucket(key)));
  }

  /** Returns the number of the file for a key, which is less than {@link #FILES}. */
  static int bucket(Key key) {
    return Math.floorMod(key.toString().hashCode(), FILES);
  }

  /** Returns the tombstones in one file, the oldest first, without corrupt lines. */
  List<Deletion> list(int bucket) {
    List<Deletion> found = new ArrayList<>();
    read(folder.resolve(Integer.toString(bucket)))
        .forEach((key, line) -> {
          String[] names = key.split("/", -1);
          if (names.length == 2 && NameRules.isLegal(names[0]) && NameRules.isLegal(names[1])) {
            parse(line).ifPresent(entry -> found.add(new Deletion(Key.parse(key), entry)));
          }
        });
    return found;
  }

  /** Returns the lines of a file by key, the oldest first. */
  private Map<String, String> read(Path file) {
    Map<String, String> lines = new LinkedHashMap<>();
    Optional<byte[]> bytes = store.read(file, maxBytes);
    if (bytes.isPresent()) {
      for (String line : new String(bytes.get(), StandardCharsets.US_ASCII).split("\n", -1)) {
        lines.put(line.substring(0, Math.max(0, line.indexOf(' '))), line);
      }
      String unused = lines.remove("");
    }
    return lines;
  }

  private static String line(Deletion deletion) {
    Entry entry = deletion.entry();
    return "%s %d %s %s"
        .formatted(
            deletion.key(),
            entry.version().number(),
            entry.time(),
            entry.signature().orElse(UNSIGNED));
  }

  /** Returns the file content with as many of the newest lines as fit. */
  private byte[] text(Iterable<String> lines) {
    String text = String.join("\n", lines) + "\n";
    int cut = text.length() > maxBytes ? text.indexOf('\n', text.length() - maxBytes - 1) + 1 : 0;
    return text.substring(cut).getBytes(StandardCharsets.US_ASCII);
  }

  /** Parses the tombstone in a line; empty if the line is corrupt. */
  private static Optional<Entry> parse(String line) {
    String[] parts = line.split(" ", -1);
    long number = parts.length == 4 ? Version.parseNumber(parts[1]) : -1;
    if (number < 0) {
      return Optional.empty();
    }
    try {
      Optional<String> signature =
          parts[3].equals(UNSIGNED)
              ? Optional.empty()
              : Optional.of(SignatureFormat.require(parts[3]));
      return Optional.of(
          new Entry(Version.ofDeletion(number), parts[2], "an old deletion", signature, 0));
    } catch (RejectedException e) {
      return Optional.empty();
    }
  }
}
