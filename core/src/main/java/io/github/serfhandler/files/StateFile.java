package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A file in serf-handler's state directory, {@link #FOLDER}, that is rewritten when its content
 * changes. No other process may modify it, unless the caller detects that and calls {@link
 * #invalidate}. Errors are logged and not thrown, except by {@link #writeOrThrow}. Not thread-safe.
 */
public final class StateFile {
  /** The name of serf-handler's state directory inside the configuration directory. */
  public static final String FOLDER = ".serf-handler";

  static final int MAX_BYTES = 64 * 1024 * 1024;

  private static final Duration RETRY = Duration.ofSeconds(1);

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
   * Reads and parses the file. A damaged file is ignored; see {@link DamagedFiles}.
   *
   * @param missing the result if the file is missing or unusable
   * @param parser throws if the content is invalid
   */
  public <T> T read(T missing, Function<JsonValue, T> parser) {
    return read(missing, parser, text -> missing);
  }

  /** Reads the file. If it is damaged, {@code recovery} extracts what is usable from its text. */
  public <T> T read(T missing, Function<JsonValue, T> parser, Function<String, T> recovery) {
    Optional<byte[]> json = bytes(store, file, log);
    return json.flatMap(bytes -> parse(store, file, bytes, parser))
        .orElseGet(() -> json.isEmpty() ? missing : recovery.apply(new String(json.get(), UTF_8)));
  }

  /** Returns the content; empty if the file is missing or, with a warning, unreadable. */
  static Optional<byte[]> bytes(FileStore store, Path file, Logger log) {
    try {
      return store.read(file, MAX_BYTES);
    } catch (StoreException e) {
      String summary = "ignoring the saved state in " + file;
      Deferral.log(
          log,
          Level.WARNING,
          Incident.fallback(
              ProblemCode.STATE_FILE_DAMAGED, summary, summary + ": " + e.getMessage()));
      return Optional.empty();
    }
  }

  /** Verifies and parses the content of a file; empty if it is damaged. */
  public static <T> Optional<T> parse(
      FileStore store, Path file, byte[] json, Function<JsonValue, T> as) {
    try {
      return Optional.of(as.apply(JsonValue.parse(Checksum.verify(json))));
    } catch (RuntimeException e) { // Without a checksum, a parser can receive any value.
      DamagedFiles.keep(store, file);
      return Optional.empty();
    }
  }

  /** Writes a status object with the ID of this process added, without fsync. */
  public void writeStatus(JsonObject.Builder status) {
    FileEvents.track(file); // The task restores the file if it is deleted.
    JsonObject now = status.build();
    if (Objects.equals(now, lastStatus) && !isFailing && file.toFile().exists()) {
      return;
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
   * @throws StoreException if the file cannot be written; {@link #retry} then tries again
   */
  public void writeOrThrow(String text) {
    latest = text;
    writeLatest(/* synced= */ true);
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
      Deferral.log(log, isFailing ? Level.DEBUG : Level.WARNING, String.valueOf(e.getMessage()));
      isFailing = true;
      scheduleRetry();
    }
  }

  /** Runs the current task again soon, because it has failed to save its state. */
  static void scheduleRetry() {
    Reactions.pollIn(RETRY);
  }

  private void writeLatest(boolean synced) {
    DiskAccess.check(file);
    if (latest.equals(last) && (latest.isEmpty() || file.toFile().exists())) {
      if (synced && !isSynced) {
        store.sync(file);
        isSynced = true;
      }
      return;
    }
    byte[] bytes = Checksum.add(latest).getBytes(UTF_8);
    WriteResult result =
        synced
            ? store.write(file, ByteBuffer.wrap(bytes), access)
            : store.writeUnsynced(file, bytes, access);
    if (result != WriteResult.UNCHANGED) {
      Reactions.resultChanged();
    }
    last = latest;
    isSynced = synced;
    isFailing = false;
  }

  /** Returns the text that the file should have; empty before the first write. Thread-safe. */
  public String latest() {
    return latest;
  }

  /** Returns whether the file has the latest text, which may not be synced yet. */
  public boolean isWritten() {
    return latest.equals(last);
  }

  /** Makes the next write compare its text with the file, which another process has replaced. */
  public void invalidate() {
    last = "";
  }

  /** Returns a value that changes when the file does. */
  public FileFingerprint fingerprint() {
    return FileFingerprint.of(file);
  }

  /** Deletes the file, if it exists. The deletion is durable unless the last write was not. */
  public void remove() {
    DiskAccess.check(file);
    try {
      if (Files.deleteIfExists(file) && isSynced) {
        store.syncEntry(file);
      }
      latest = "";
      last = "";
    } catch (IOException e) {
      Deferral.log(log, Level.DEBUG, "cannot delete " + file + ": " + e);
    }
  }

  /** Returns the path of the file. */
  @Override
  public String toString() {
    return file.toString();
  }
}
