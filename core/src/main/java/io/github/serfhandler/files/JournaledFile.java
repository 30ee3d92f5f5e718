package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A private JSON array in {@link StateFile#FOLDER} whose changes can be appended to a journal, so
 * that the cost of a change does not depend on the size of the file. Every write is durable. Not
 * thread-safe.
 *
 * <p>The first line of the journal is the SHA-256 hash of the file to which it applies. The journal
 * is therefore void as soon as any program replaces the file. Each further line is a checksum, a
 * space and one change in JSON. A process appends only to a journal that it has started itself, so
 * no change follows a line that a crash has left incomplete.
 *
 * <p>{@code NAME.length} holds the acknowledged length of the journal, which distinguishes a
 * truncation from a torn write. It is not synced, so it is only a lower bound.
 *
 * <p>The file is rewritten and the journal deleted when the journal would become larger than the
 * file. A small file is always rewritten.
 */
public final class JournaledFile {
  /** The size below which a rewrite costs about as much as an append. */
  private static final int SMALL_BYTES = 16 * 1024;

  private static final int CHECKSUM_BYTES = 4;
  private static final FileAccess PRIVATE = FileAccess.mode(0600);

  private final FileStore store;
  private final Path file;
  private final Path journal;
  private final Path length;
  private final Logger log;

  /** The file as this process wrote it; missing if the next change has to rewrite it. */
  private FileFingerprint written = FileFingerprint.MISSING;

  private String hash = "";
  private long journalBytes;
  private boolean hasWritten;

  /** Whether the file has to be rewritten even if nothing changes. */
  private boolean isDue;

  private boolean isFailing;

  /** Creates an instance for {@code NAME.json} and {@code NAME.journal}, without any access. */
  public JournaledFile(FileStore store, Path confDir, String name, Logger log) {
    this.store = store;
    this.file = confDir.resolve(StateFile.FOLDER).resolve(name + ".json");
    this.journal = file.resolveSibling(name + ".journal");
    this.length = file.resolveSibling(name + ".length");
    this.log = log;
  }

  /**
   * Reads the file and its journal, which another process may be writing.
   *
   * @param recovery returns the intact entries in the text of a damaged file
   * @param replay applies the intact changes to the entries
   */
  public List<JsonValue> read(
      Function<String, List<JsonValue>> recovery, BinaryOperator<List<JsonValue>> replay) {
    // In this order, a concurrent rewrite only makes the length and the journal void.
    Optional<String> acknowledged = text(length).flatMap(JournaledFile::content);
    Optional<String> text = text(journal);
    Optional<byte[]> saved = StateFile.bytes(store, file, log);
    String savedText = saved.map(bytes -> new String(bytes, UTF_8)).orElse("");
    Optional<List<JsonValue>> intact =
        saved.flatMap(json -> StateFile.parse(store, file, json, all -> all.asArray().elements()));
    List<JsonValue> entries = intact.orElseGet(() -> recovery.apply(savedText));
    // The checksum does not cover the final line break, so its loss must not void the journal.
    String actual = hash((savedText.endsWith("\n") ? savedText : savedText + "\n").getBytes(UTF_8));
    long minBytes =
        acknowledged
            .filter(one -> one.startsWith(actual + " ") && Files.exists(length))
            .map(one -> Long.parseLong(one.substring(actual.length() + 1)))
            .orElse(0L);
    isDue = minBytes > 0 || (saved.isPresent() && intact.isEmpty());
    if (text.isEmpty() || (saved.isEmpty() && Files.exists(file))) {
      if (minBytes > 0) {
        DamagedFiles.keep(store, length);
      }
      return entries;
    }
    String[] lines = text.get().split("\n", -1);
    List<JsonValue> replayed = replay.apply(entries, changes(lines, minBytes));
    boolean isVoid = intact.isPresent() && isOtherHash(lines[0], actual);
    isDue = true;
    // Without a checksum, a replaced file cannot be distinguished from a damaged one.
    if (isVoid
        ? !Checksum.isIn(savedText) && !replayed.equals(entries)
        : !lines[0].equals(actual)) {
      DamagedFiles.keep(store, journal);
    }
    return isVoid ? entries : replayed;
  }

  /** Returns whether a header is the hash of another file, and not a damaged copy of this hash. */
  private static boolean isOtherHash(String header, String hash) {
    return header.matches("[0-9a-f]{64}")
        && !header.startsWith(hash.substring(0, 16))
        && !header.endsWith(hash.substring(48));
  }

  private Optional<String> text(Path path) {
    return StateFile.bytes(store, path, log).map(bytes -> new String(bytes, UTF_8));
  }

  private List<JsonValue> changes(String[] lines, long minBytes) {
    List<JsonValue> changes = new ArrayList<>();
    long intactBytes = lines[0].length() + 1L;
    int last = lines.length - (lines[lines.length - 1].isEmpty() ? 2 : 1);
    boolean isDamaged = false;
    for (int i = 1; i <= last; i++) {
      Optional<String> json = content(lines[i]);
      if (json.isPresent()) {
        changes.add(JsonValue.parse(json.get()));
        intactBytes += lines[i].getBytes(UTF_8).length + 1;
      } else { // A torn write is the last line, and lacks its end or some of its blocks.
        isDamaged |= i < last || (i < lines.length - 1 && lines[i].indexOf(0) < 0);
      }
    }
    if (isDamaged || changes.isEmpty() || intactBytes < minBytes) {
      DamagedFiles.keep(store, journal);
    }
    return changes;
  }

  private static Optional<String> content(String line) {
    return Optional.of(line.substring(line.indexOf(' ') + 1)).filter(c -> line(c).equals(line));
  }

  private void writeLength() {
    try (FileChannel out =
        Directories.open(length, "rw-------", Set.of(StandardOpenOption.WRITE))) {
      int unused = out.write(UTF_8.encode(line(hash + " " + journalBytes)));
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot write " + length + ": " + e);
    }
  }

  /**
   * Appends changes to the journal. Returns false if the caller has to {@link #write} the file
   * instead.
   *
   * @param size the approximate size that the file would have with these changes
   */
  public boolean append(List<? extends JsonValue> changes, long size) {
    long limit = Math.min(size, written.size());
    if (limit < SMALL_BYTES || !isUnchanged()) {
      return false;
    }
    StringBuilder lines = new StringBuilder(journalBytes == 0 ? hash + "\n" : "");
    changes.forEach(change -> lines.append(line(change.compact())).append('\n'));
    byte[] bytes = lines.toString().getBytes(UTF_8);
    if (journalBytes + bytes.length > limit) {
      return false;
    }
    try {
      if (journalBytes == 0) {
        WriteResult unused = store.write(journal, ByteBuffer.wrap(bytes), PRIVATE);
      } else {
        append(ByteBuffer.wrap(bytes));
      }
      journalBytes += bytes.length;
      writeLength();
      return true;
    } catch (IOException | StoreException e) {
      log.log(Level.DEBUG, "cannot append to " + journal + ": " + e);
      return false;
    }
  }

  @SuppressWarnings("try") // The body does not reference the access.
  private void append(ByteBuffer bytes) throws IOException {
    try (DiskAccess access = DiskAccess.beginSync(journal);
        FileChannel channel =
            Directories.open(SafePath.ofEntry(journal), Set.of(StandardOpenOption.WRITE))) {
      try {
        channel.position(journalBytes);
        while (bytes.hasRemaining()) {
          int unused = channel.write(bytes);
        }
        channel.force(/* metaData= */ false);
      } catch (IOException e) {
        channel.truncate(journalBytes); // A rejected change must not apply after a restart.
        throw e;
      }
    }
  }

  /**
   * Replaces the file and deletes the journal.
   *
   * @throws StoreException if that fails; the failure is logged, and {@link #retry} tries again
   */
  public void write(String text) {
    try {
      replace(text);
    } catch (StoreException e) {
      log.log(isFailing ? Level.DEBUG : Level.WARNING, String.valueOf(e.getMessage()));
      isFailing = true;
      isDue = true;
      throw e;
    }
  }

  private void replace(String text) {
    byte[] bytes = Checksum.add(text).getBytes(UTF_8);
    WriteResult unused = store.write(file, ByteBuffer.wrap(bytes), PRIVATE);
    isDue = true;
    WriteBatch batch = store.batch();
    List.of(length, journal).forEach(batch::remove);
    batch.sync(); // The deletion must be durable, because the new file can equal the old one.
    written = FileFingerprint.of(file);
    hash = hash(bytes);
    journalBytes = 0;
    hasWritten = true;
    isDue = false;
    isFailing = false;
  }

  /** Makes the next change rewrite the file, because the content has changed without a write. */
  public void invalidate() {
    written = FileFingerprint.MISSING;
  }

  /** Returns whether this process has saved the current content, and no file was lost since. */
  public boolean isSaved() {
    return written.exists() && !needsWrite();
  }

  private boolean isUnchanged() {
    return !isDue
        && written.exists()
        && written.equals(FileFingerprint.of(file))
        && (journalBytes == 0 || FileFingerprint.of(journal).size() == journalBytes);
  }

  private boolean needsWrite() {
    return isDue || (journalBytes > 0 ? !isUnchanged() : hasWritten && !file.toFile().exists());
  }

  /** Rewrites the file after a failed write, a lost file or a crash. A failure is logged. */
  public void retry(Supplier<String> text) {
    try {
      if (needsWrite()) {
        write(text.get());
      }
    } catch (StoreException e) {
      StateFile.scheduleRetry(); // The failure has been logged.
    }
  }

  /** Rewrites the file unless it is complete without the journal. A failure is logged. */
  public void compact(Supplier<String> text) {
    isDue |= journalBytes > 0;
    retry(text);
  }

  private static String line(String json) {
    return HexFormat.of().formatHex(Sha256.of(json.getBytes(UTF_8)), 0, CHECKSUM_BYTES)
        + " "
        + json;
  }

  private static String hash(byte[] bytes) {
    return HexFormat.of().formatHex(Sha256.of(bytes));
  }
}
