package io.github.serfhandler.files;

import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A file in serf-handler's state directory, {@link #FOLDER}, that is rewritten when its content
 * changes. No other process may modify it. Errors are logged and not thrown, except by {@link
 * #writeOrThrow}. Not thread-safe.
 */
public final class StateFile {
  /** The name of serf-handler's state directory inside the configuration directory. */
  public static final String FOLDER = ".serf-handler";

  private static final int MAX_BYTES = 64 * 1024 * 1024;

  private final FileStore store;
  private final Path file;
  private final FileAccess access;
  private final Logger log;

  /** The text that the file should have. */
  private volatile String latest = "";

  /** The text that was written last. */
  private String last = "";

  /** Whether the last write has been synced to disk. */
  private boolean isSynced = true;

  private boolean isFailing;
  private @Nullable JsonObject lastStatus;

  /** Creates an instance without reading or writing the file. */
  public StateFile(FileStore store, Path confDir, String name, Logger log) {
    this(store, confDir, name, FileAccess.AS_IT_IS, log);
  }

  /**
   * Creates an instance for a file with the given mode and owner, without reading or writing the
   * file.
   */
  public StateFile(FileStore store, Path confDir, String name, FileAccess access, Logger log) {
    this.store = store;
    this.file = confDir.resolve(FOLDER).resolve(name);
    this.access = access;
    this.log = log;
  }

  /**
   * Reads and parses the file. A corrupt file is ignored with a warning.
   *
   * @param missing the result if the file is missing or unusable
   * @param parser may throw {@link JsonException}, {@link IllegalArgumentException} or {@link
   *     DateTimeException}
   */
  public <T> T read(T missing, Function<JsonValue, T> parser) {
    try {
      Optional<byte[]> bytes = store.read(file, MAX_BYTES);
      return bytes.isPresent() ? parser.apply(JsonValue.parse(bytes.get())) : missing;
    } catch (StoreException | JsonException | IllegalArgumentException | DateTimeException e) {
      String summary = "ignoring the saved state in " + file;
      log.log(
          Level.WARNING,
          Incident.fallback(
              ProblemCode.STATE_FILE_DAMAGED, summary, summary + ": " + e.getMessage()));
      return missing;
    }
  }

  /** Writes a status object with the ID of this process added, without fsync. */
  public void writeStatus(JsonObject.Builder status) {
    JsonObject now = status.build();
    if (Objects.equals(now, lastStatus) && !isFailing && file.toFile().exists()) {
      return; // An idle daemon calls this every second.
    }
    lastStatus = now;
    writeUnsynced(status.put("pid", ProcessHandle.current().pid()).build().indented() + "\n");
  }

  /**
   * Writes the text without fsync. Until the next {@link #retry}, a machine crash can lose both
   * this text and the previous one.
   */
  public void writeUnsynced(String text) {
    latest = text;
    tryToWrite(/* synced= */ false);
  }

  /** Writes the text durably if it has changed or the file is missing. */
  public void write(String text) {
    latest = text;
    retry();
  }

  /**
   * Like {@link #write}, but throws on failure, for callers that confirm to a client that the text
   * was persisted.
   *
   * @throws StoreException if the file cannot be written; the previous text then remains the
   *     desired content
   */
  public void writeOrThrow(String text) {
    String before = latest;
    latest = text;
    try {
      writeLatest(/* synced= */ true);
    } catch (StoreException e) {
      latest = before;
      throw e;
    }
  }

  /**
   * Writes the latest text again if the last write failed or the file was removed, and syncs an
   * unsynced write.
   */
  public void retry() {
    tryToWrite(/* synced= */ true);
  }

  private void tryToWrite(boolean synced) {
    try {
      writeLatest(synced);
    } catch (StoreException e) {
      log.log(isFailing ? Level.DEBUG : Level.WARNING, String.valueOf(e.getMessage()));
      isFailing = true;
    }
  }

  private void writeLatest(boolean synced) {
    if (latest.equals(last) && (latest.isEmpty() || file.toFile().exists())) {
      if (synced && !isSynced) {
        store.sync(file);
        isSynced = true;
      }
      return;
    }
    byte[] bytes = latest.getBytes(StandardCharsets.UTF_8);
    WriteResult unused =
        synced
            ? store.write(file, ByteBuffer.wrap(bytes), access)
            : store.writeUnsynced(file, bytes, access);
    last = latest;
    isSynced = synced;
    isFailing = false;
  }

  /** Returns the text that the file should have; empty before the first write. Thread-safe. */
  public String latest() {
    return latest;
  }

  /** Deletes the file, if it exists. */
  public void remove() {
    try {
      Files.deleteIfExists(file);
      latest = "";
      last = "";
    } catch (IOException e) {
      log.log(Level.DEBUG, "cannot delete " + file + ": " + e);
    }
  }

  /** Returns the path of the file. */
  @Override
  public String toString() {
    return file.toString();
  }
}
