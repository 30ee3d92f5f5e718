package io.github.serfhandler.network.ui;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The history of the dashboard on the disk, for the next process. Thread-safe.
 *
 * <p>A file can have many megabytes of names, if a version wrote it that kept the names of all
 * nodes of all changes. They are counted while the file is read, and never come into memory
 * together.
 */
final class HistoryFile {
  private static final String NAME = "dashboard.json";

  /** Where the file has the names of an entry, and the times of nodes. */
  private static final int NAMES_DEPTH = 4;

  private static final int TIMES_DEPTH = 2;
  private static final int MAX_DEPTH = 8;
  private static final int MAX_NAMES = 3;
  private static final int MAX_TIMES = 2000;
  private static final int MAX_READ_BYTES = 512 * 1024;

  private final Path path;
  private final System.Logger log;

  @GuardedBy("this")
  private final StateFile file;

  private volatile @Nullable JsonObject latest;

  HistoryFile(FileStore store, Path confDir, System.Logger log) {
    this.path = confDir.resolve(StateFile.FOLDER).resolve(NAME);
    this.file = new StateFile(store, confDir, NAME, log);
    this.log = log;
  }

  /** Returns what an earlier process has written; empty if there is nothing that can be used. */
  Optional<JsonObject> read() {
    try (InputStream in = Files.newInputStream(path, LinkOption.NOFOLLOW_LINKS)) {
      return Optional.of(JsonValue.parse(shortened(in)).asObject());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException | JsonException e) {
      log.log(
          Level.INFO,
          "the dashboard begins a new history: cannot read " + path + ": " + e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Copies a history, but of a list of names only the first three and the number of the others, and
   * a limited number of times.
   */
  private static byte[] shortened(InputStream in) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    byte[] buffer = new byte[8192];
    int[] commas = new int[MAX_DEPTH + 1];
    int depth = 0;
    boolean isQuoted = false;
    boolean isEscaped = false;
    for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
      for (int i = 0; i < length; i++) {
        byte c = buffer[i];
        if (isQuoted) {
          isQuoted = c != '"' || isEscaped;
          isEscaped = c == '\\' && !isEscaped;
        } else if (c == '"') {
          isQuoted = true;
        } else if (c == '{' || c == '[') {
          if (++depth > MAX_DEPTH) {
            throw new IOException("it is not a history");
          }
          commas[depth] = 0;
        } else if (c == '}' || c == ']') {
          int others = commas[depth] - MAX_NAMES + 1;
          if (depth == NAMES_DEPTH && others > 0) {
            out.write(("," + others).getBytes(StandardCharsets.US_ASCII));
          }
          commas[depth] = 0;
          depth = Math.max(0, depth - 1);
        } else if (c == ',') {
          commas[depth]++;
        }
        int max = depth == NAMES_DEPTH ? MAX_NAMES : MAX_TIMES;
        if ((depth != NAMES_DEPTH && depth != TIMES_DEPTH) || commas[depth] < max) {
          out.write(c);
        }
      }
      if (out.size() > MAX_READ_BYTES) {
        throw new IOException("it is too long");
      }
    }
    return out.toByteArray();
  }

  /** Writes the history with the next {@link #write}. */
  void keep(JsonObject history) {
    latest = history;
  }

  /** Writes the latest history, if it is a new one. */
  synchronized void write() {
    JsonObject history = latest;
    if (history != null) {
      file.write(history.compact() + "\n");
    }
  }
}
