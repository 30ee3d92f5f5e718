package io.github.serfhandler.network.ui;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.history.Change;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Persists since when nodes and services have been down, for the next process's dashboard. Only one
 * thread at a time may write.
 *
 * <p>A file from an older version, which stored every node name for every change, can contain many
 * megabytes of names. These are counted while the file is streamed, and are never all in memory at
 * once.
 */
final class HistoryFile {
  private static final String NAME = "dashboard.json";

  /**
   * The JSON nesting depth of an entry's list of names. {@link #TIMES_DEPTH} is that of the nodes'
   * timestamps.
   */
  private static final int NAMES_DEPTH = 4;

  private static final int TIMES_DEPTH = 2;
  private static final int MAX_DEPTH = 8;
  private static final int MAX_NAMES = 3;
  private static final int MAX_TIMES = 2000;
  private static final int MAX_READ_BYTES = 512 * 1024;

  private final Path path;
  private final System.Logger log;
  private final StateFile file;
  private volatile @Nullable JsonObject latest;

  HistoryFile(FileStore store, Path confDir, System.Logger log) {
    this.path = confDir.resolve(StateFile.FOLDER).resolve(NAME);
    this.file = new StateFile(store, confDir, NAME, log);
    this.log = log;
  }

  /** Reads the history of an earlier process; empty if the file is missing or unusable. */
  Optional<JsonObject> read() {
    if (path.toFile().length() <= MAX_READ_BYTES && !file.read(false, json -> true)) {
      return Optional.empty();
    }
    try (InputStream in = Files.newInputStream(path, LinkOption.NOFOLLOW_LINKS)) {
      return Optional.of(JsonValue.parse(shortened(in)).asObject());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException | JsonException e) {
      log.log(
          Level.INFO,
          "starting a new dashboard history: cannot read " + path + ": " + e.getMessage());
      return Optional.empty();
    }
  }

  /**
   * Copies a history while truncating it: each list of names is reduced to its first three names
   * and a count of the rest, and the number of timestamps is limited.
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
            throw new IOException("its JSON is nested too deeply");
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
        throw new IOException("the file is too large");
      }
    }
    return out.toByteArray();
  }

  /** Sets the history that the next {@link #write} saves. */
  void setLatest(JsonObject history) {
    latest = history;
  }

  /** Returns the list of changes that releases without a history saved in this file. */
  static List<Change> legacyChanges(JsonObject saved) {
    List<Change> changes = new ArrayList<>();
    for (JsonValue entry : saved.required("changes").asArray()) {
      List<String> names = new ArrayList<>();
      long others = Json.number(entry, "others");
      for (JsonValue subject : entry.required("subjects").asArray()) {
        if (subject instanceof JsonText name) {
          names.add(name.asText());
        } else {
          others += subject.asLong();
        }
      }
      String subjects = String.join(", ", names) + (others == 0 ? "" : " and " + others + " more");
      String what = entry.required("what").asText();
      long times = Json.number(entry, "times");
      String text =
          (subjects + (what.startsWith(":") ? "" : " ") + what).strip()
              + (times > 1 && names.size() == 1 ? " (" + times + " times)" : "");
      Change.Kind kind = Change.Kind.valueOf(entry.required("kind").asText());
      // Each entry gets an instance of its own, so that none is summarised.
      changes.add(
          new Change(
              entry.required("last").asLong(),
              entry.required("first").asLong(),
              kind,
              "",
              names.size() == 1 ? subjects : "",
              "#" + changes.size(),
              text));
    }
    return changes;
  }

  /** Writes the latest history if it has changed. */
  void write() {
    JsonObject history = latest;
    if (history != null) {
      file.write(history.compact() + "\n");
    }
  }
}
