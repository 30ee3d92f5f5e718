package io.github.serfhandler.config;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.Checksum;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileStore.Part;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The history file of a key, with its recent versions and their contents. Immutable.
 *
 * <p>The first line of the file is a JSON object that lists the versions. One line per content
 * follows (see {@link JsonObject#line}); the line for a deletion is empty.
 *
 * @param entries the versions, newest first; at least one
 * @param contents the content of each version
 * @param access the mode and owner that the value file had before the newest version, used if that
 *     file is missing (see {@link FileStore#access}); empty if there was no file
 */
record KeyHistoryFile(List<Entry> entries, List<byte[]> contents, String access) {
  /** Maximum total length of the older contents. */
  static final int MAX_HISTORY_BYTES = 1024 * 1024;

  static final int MAX_ORIGIN = 128;

  private static final long FORMAT = 1;

  /** Maximum length of the first line, sufficient for 101 versions with the longest origins. */
  private static final int MAX_LINE = 256 * 1024;

  private static final int MAX_BYTES = MAX_LINE + Update.MAX_FILE_BYTES + MAX_HISTORY_BYTES + 1024;

  /**
   * Thrown if a history file is corrupt. The message gives the reason and contains no configuration
   * values.
   */
  static final class BrokenException extends Exception {
    BrokenException(String reason) {
      super(reason, null, false, false);
    }
  }

  /** Thrown if a history file has a format that only later releases support. */
  static final class NewerFormatException extends IOException {
    NewerFormatException(long format) {
      super(
          "written by a newer version of serf-handler (format "
              + format
              + "); upgrade serf-handler on this node");
    }
  }

  /** Returns a history with a single version. */
  static KeyHistoryFile of(Entry entry, byte[] content) {
    return new KeyHistoryFile(List.of(entry), List.of(content), "");
  }

  /**
   * Returns a copy with the value file's mode and owner, or this object if {@code present} is
   * empty.
   */
  KeyHistoryFile withAccess(String present) {
    return present.isEmpty() ? this : new KeyHistoryFile(entries, contents, present);
  }

  /**
   * Reads a history file; empty if it does not exist.
   *
   * @throws StoreException if the file cannot be read or was written by a newer release
   */
  static Optional<KeyHistoryFile> read(FileStore store, Path file) throws BrokenException {
    // Only regular files are opened, because opening a named pipe would block.
    if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      Optional<Part> part = store.readStart(file, MAX_BYTES);
      try {
        return part.isEmpty() ? Optional.empty() : Optional.of(parse(part.get()));
      } catch (NewerFormatException e) {
        throw StoreException.reading(file, e);
      }
    }
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      throw new BrokenException("it is not a regular file");
    }
    return Optional.empty();
  }

  private static int lineLength(byte[] bytes) {
    for (int i = 0; i < bytes.length; i++) {
      if (bytes[i] == '\n') {
        return i;
      }
    }
    return -1;
  }

  private static KeyHistoryFile parse(Part part) throws BrokenException, NewerFormatException {
    byte[] bytes = part.bytes();
    int line = lineLength(bytes);
    if (line < 0 || line > MAX_LINE) {
      throw new BrokenException("its header line is not terminated");
    }
    List<Entry> entries = new ArrayList<>();
    List<byte[]> contents = new ArrayList<>();
    String access = "";
    int end = line;
    try {
      JsonObject object = JsonValue.parse(Checksum.verify(Arrays.copyOf(bytes, line))).asObject();
      long format = object.required("format").asLong();
      if (format > FORMAT) {
        throw new NewerFormatException(format);
      } else if (format != FORMAT) {
        throw new BrokenException("its format is not " + FORMAT);
      }
      access = Json.text(object, "access");
      for (JsonValue listed : object.required("versions").asArray().elements()) {
        Entry entry = parseEntry(listed.asObject());
        if (!entries.isEmpty()
            && !entries.get(entries.size() - 1).version().isNewerThan(entry.version())) {
          throw new BrokenException("its versions are not in order");
        }
        entries.add(entry);
        int start = end + 1;
        end = start + entry.size(); // No overflow: the end is at most 1 MiB beyond the data.
        if (end >= bytes.length) {
          throw new BrokenException("it is shorter than its header specifies");
        }
        contents.add(Arrays.copyOfRange(bytes, start, end));
      }
    } catch (JsonException | RejectedException | IllegalArgumentException e) {
      throw new BrokenException(String.valueOf(e.getMessage()));
    }
    if (entries.isEmpty()) {
      throw new BrokenException("it contains no version");
    }
    if (end + 1 != part.size()) {
      throw new BrokenException("its length does not match its header");
    }
    return new KeyHistoryFile(List.copyOf(entries), contents, access);
  }

  private static Entry parseEntry(JsonObject object) throws BrokenException {
    boolean deleted = object.member("deleted").isPresent();
    long size = object.required("bytes").asLong();
    if (deleted ? size != 0 : size < 2 || size > Update.MAX_FILE_BYTES) {
      throw new BrokenException("a length is invalid");
    }
    String signature = Json.text(object, "signature");
    return new Entry(
        new Version(object.required("version").asLong(), deleted, Json.text(object, "sha256")),
        Json.text(object, "time"),
        Json.text(object, "origin"),
        signature.isEmpty() ? Optional.empty() : Optional.of(SignatureFormat.require(signature)),
        (int) size,
        Json.text(object, "order"),
        Authorship.of(object),
        EarlierSignatures.of(object));
  }

  Entry newest() {
    return entries.get(0);
  }

  /** Returns the index of a version; -1 if it is not in the history. */
  int indexOf(Version version) {
    for (int i = 0; i < entries.size(); i++) {
      if (entries.get(i).version().equals(version)) {
        return i;
      }
    }
    return -1;
  }

  /**
   * Returns the content of a version.
   *
   * @throws BrokenException if its hash does not match the one in the first line
   */
  JsonObject content(int index) throws BrokenException {
    try {
      JsonObject content = JsonValue.parse(contents.get(index)).asObject();
      if (content.sha256().equals(entries.get(index).version().sha256())) {
        return content;
      }
    } catch (JsonException e) {
      throw new BrokenException("a stored value is invalid JSON: " + e.getMessage());
    }
    throw new BrokenException("the SHA-256 of a stored value does not match the header");
  }

  /**
   * Verifies all contents.
   *
   * @throws RejectedException if the newest content cannot be written as a value file
   */
  void check(Key key) throws BrokenException {
    for (int i = entries.size() - 1; i >= 0; i--) {
      Version version = entries.get(i).version();
      if (!version.deleted()) {
        JsonObject content = content(i);
        if (i == 0) {
          byte[] unused = Update.of(key, version.number(), content).fileBytes();
        }
      }
    }
  }

  /**
   * Returns a copy with a newer version and at most {@code history} older ones. A version with the
   * same content replaces the newest entry, so that republishing a value does not push the others
   * out. The same version with a different field order also replaces it.
   */
  KeyHistoryFile with(Entry newest, byte[] content, int history) {
    List<Entry> keptEntries = new ArrayList<>();
    List<byte[]> keptContents = new ArrayList<>();
    keptEntries.add(EarlierSignatures.inherit(newest(), newest));
    keptContents.add(content);
    int bytes = 0;
    Entry last = newest();
    boolean isRepeated =
        newest.version().hasContentOf(last.version()) && newest.order().equals(last.order());
    int first = isRepeated || newest.version().equals(last.version()) ? 1 : 0;
    for (int i = first; i < entries.size() && i < history + first; i++) {
      bytes += contents.get(i).length;
      if (bytes >= MAX_HISTORY_BYTES) {
        break;
      }
      keptEntries.add(entries.get(i));
      keptContents.add(contents.get(i));
    }
    return new KeyHistoryFile(List.copyOf(keptEntries), keptContents, access);
  }

  /** Returns a copy with at most {@code history} older versions. */
  KeyHistoryFile trimmed(int history) {
    int size = Math.min(entries.size(), history + 1);
    return new KeyHistoryFile(entries.subList(0, size), contents.subList(0, size), access);
  }

  /** Returns a copy without the versions up to a number; see {@link KeyEraser} for the newest. */
  KeyHistoryFile purged(long number) {
    Version newest = newest().version();
    if (!newest.deleted() && newest.number() < number) {
      Entry tombstone =
          new Entry(
              Version.ofDeletion(newest.number()), newest().time(), "purge", Optional.empty(), 0);
      return of(tombstone, new byte[0]).withAccess(access);
    }
    return trimmed(
        (int) entries.stream().skip(1).filter(old -> old.version().number() > number).count());
  }

  /** Returns the bytes of the file. */
  byte[] bytes() {
    List<JsonValue> listed = new ArrayList<>(entries.size());
    for (Entry entry : entries) {
      JsonObject.Builder version =
          JsonObject.builder()
              .put("version", entry.version().number())
              .put("time", entry.time())
              .put("origin", entry.origin())
              .put("bytes", entry.size());
      if (entry.version().deleted()) {
        version.put("deleted", true);
      } else {
        version.put("sha256", entry.version().sha256());
      }
      if (entry.signature().isPresent()) {
        version.put("signature", entry.signature().get());
      }
      if (!entry.order().isEmpty()) {
        version.put("order", entry.order());
      }
      entry.earlier().addTo(version);
      listed.add(entry.authorship().addTo(version).build());
    }
    JsonObject.Builder first =
        JsonObject.builder().put("format", FORMAT).put("versions", JsonArray.of(listed));
    if (!access.isEmpty()) {
      first.put("access", access);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(Checksum.add(first.build().compact()).getBytes(StandardCharsets.UTF_8));
    out.write('\n');
    for (byte[] content : contents) {
      out.writeBytes(content);
      out.write('\n');
    }
    return out.toByteArray();
  }

  /** Normalizes an origin for the history file to one short line of printable characters. */
  static String origin(String text) {
    return SafeText.replace(text.substring(0, Math.min(text.length(), MAX_ORIGIN)), '?');
  }
}
