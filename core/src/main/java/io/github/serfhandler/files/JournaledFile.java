package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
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
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A private JSON file in {@link StateFile#FOLDER} whose changes can be appended to a journal, so
 * that the cost of a change does not depend on the size of the file. Every write is durable. Not
 * thread-safe.
 *
 * <p>The first line of the journal is the SHA-256 hash of the file to which it applies. The journal
 * is therefore void as soon as any program replaces the file. Each further line is a checksum, a
 * space and one change in JSON. A process appends only to a journal that it has started itself, so
 * no change follows a line that a crash has left incomplete.
 *
 * <p>The file is rewritten and the journal deleted when the journal would become larger than the
 * file. A small file is always rewritten.
 */
public final class JournaledFile {
  /** The size below which a rewrite costs about as much as an append. */
  private static final int SMALL_BYTES = 16 * 1024;

  private static final int MAX_BYTES = 64 * 1024 * 1024;
  private static final int CHECKSUM_BYTES = 4;
  private static final FileAccess PRIVATE = FileAccess.mode(0600);

  private final FileStore store;
  private final Path file;
  private final Path journal;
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
    this.log = log;
  }

  /**
   * Reads the file and its journal, which another process may be writing. A corrupt file is ignored
   * with a warning.
   *
   * @param missing the result if the file is missing or unusable
   * @param parser receives the content of the file and the changes since, and may throw {@link
   *     JsonException}
   */
  public <T> T read(T missing, BiFunction<JsonValue, List<JsonValue>, T> parser) {
    // In this order, a concurrent rewrite only makes the journal void.
    List<String> lines = readJournal();
    try {
      Optional<byte[]> bytes = store.read(file, MAX_BYTES);
      if (bytes.isEmpty()) {
        return missing;
      }
      boolean applies = !lines.isEmpty() && lines.get(0).equals(hash(bytes.get()));
      T result = parser.apply(JsonValue.parse(bytes.get()), applies ? changes(lines) : List.of());
      isDue = !lines.isEmpty();
      return result;
    } catch (StoreException | JsonException e) {
      warn("ignoring the saved state in " + file, e.getMessage());
      return missing;
    }
  }

  private List<String> readJournal() {
    try {
      return store
          .read(journal, MAX_BYTES)
          .map(bytes -> new String(bytes, UTF_8).lines().toList())
          .orElse(List.of());
    } catch (StoreException e) {
      warn("ignoring the saved state in " + journal, e.getMessage());
      return List.of();
    }
  }

  private List<JsonValue> changes(List<String> lines) {
    List<JsonValue> changes = new ArrayList<>();
    for (int i = 1; i < lines.size(); i++) {
      String json = lines.get(i).substring(lines.get(i).indexOf(' ') + 1);
      if (lines.get(i).equals(line(json))) {
        changes.add(JsonValue.parse(json));
      } else if (i < lines.size() - 1) { // An incomplete last line was never acknowledged.
        warn("ignoring a saved change in " + journal, "line " + (i + 1) + " is corrupt");
      }
    }
    return changes;
  }

  private void warn(String summary, @Nullable String reason) {
    log.log(
        Level.WARNING,
        Incident.fallback(ProblemCode.STATE_FILE_DAMAGED, summary, summary + ": " + reason));
  }

  /**
   * Appends a change to the journal. Returns false if the caller has to {@link #write} the file
   * instead.
   *
   * @param size the approximate size that the file would have with this change
   */
  public boolean append(JsonValue change, long size) {
    long limit = Math.min(size, written.size());
    if (limit < SMALL_BYTES || !isUnchanged()) {
      return false;
    }
    String header = journalBytes == 0 ? hash + "\n" : "";
    byte[] bytes = (header + line(change.compact()) + "\n").getBytes(UTF_8);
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
      return true;
    } catch (IOException | StoreException e) {
      log.log(Level.DEBUG, "cannot append to " + journal + ": " + e);
      return false;
    }
  }

  private void append(ByteBuffer bytes) throws IOException {
    try (FileChannel channel =
        Directories.open(SafePath.ofEntry(journal), Set.of(StandardOpenOption.WRITE))) {
      try {
        while (bytes.hasRemaining()) {
          int unused = channel.write(bytes, journalBytes + bytes.position());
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
   * @throws StoreException if that fails
   */
  public void write(String text) {
    byte[] bytes = text.getBytes(UTF_8);
    WriteResult unused = store.write(file, ByteBuffer.wrap(bytes), PRIVATE);
    isDue = true;
    try {
      // The deletion must be durable, because the new file can equal the journal's file.
      if (Files.deleteIfExists(journal)) {
        syncDirectory();
      }
    } catch (IOException e) {
      throw new StoreException("cannot delete", journal, e);
    }
    written = FileFingerprint.of(file);
    hash = hash(bytes);
    journalBytes = 0;
    hasWritten = true;
    isDue = false;
    isFailing = false;
  }

  private void syncDirectory() throws IOException {
    Path directory = SafePath.parent(journal.toAbsolutePath());
    try {
      Directories.sync(directory);
    } catch (IOException e) { // Some network file systems cannot sync a directory.
      store.warnOnce(directory, "cannot be synced to the disk: " + e.getMessage());
    }
  }

  /** Like {@link #write}, but logs a failure and leaves it to {@link #retry}. */
  public void tryWrite(String text) {
    try {
      write(text);
    } catch (StoreException e) {
      log.log(isFailing ? Level.DEBUG : Level.WARNING, String.valueOf(e.getMessage()));
      isFailing = true;
      isDue = true;
    }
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
    if (needsWrite()) {
      tryWrite(text.get());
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
