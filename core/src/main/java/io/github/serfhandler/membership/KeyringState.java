package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Sha256;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a node knows about the keys with which its Serf agent would restart. Immutable. The numbers
 * apply only to {@link Storage#FILE}.
 *
 * @param modified when the file was last written, in epoch milliseconds
 * @param position the index of the requested key in the file: 0 if it is primary, -1 if it is
 *     missing
 * @param keys the number of keys in the file
 */
public record KeyringState(Storage storage, long modified, long position, long keys) {
  /** Serf truncates the file before it writes, so a full disk could destroy all keys. */
  private static final long MIN_FREE_BYTES = 64 * 1024;

  /** Where the keys are stored. The names are sent to other nodes. */
  public enum Storage {
    FILE,
    /** The Serf agent has {@code encrypt_key} instead of a keyring file. */
    FIXED,
    UNREADABLE,
    DISK_FULL,
    UNKNOWN
  }

  /** Returns the state of a node without a usable file. */
  public static KeyringState of(Storage storage) {
    return new KeyringState(storage, 0, -1, 0);
  }

  /**
   * Reads a keyring file, flushes it to disk, and looks for the key with a {@link #fingerprint}.
   */
  public static KeyringState read(Path path, String fingerprint) {
    File file = path.toFile();
    if (file.getTotalSpace() > 0 && file.getUsableSpace() < MIN_FREE_BYTES) {
      return of(Storage.DISK_FULL);
    }
    try (FileInputStream in = new FileInputStream(file)) {
      List<String> keys =
          KeyringFile.open(path).current().keys().stream().map(KeyringState::fingerprint).toList();
      in.getFD().sync(); // Serf does not sync, and a rotation relies on this result.
      return new KeyringState(
          Storage.FILE, file.lastModified(), keys.indexOf(fingerprint), keys.size());
    } catch (IOException e) {
      return of(Storage.UNREADABLE);
    }
  }

  /** Returns a text that identifies a key without revealing it. */
  public static String fingerprint(String key) {
    return HexFormat.of().formatHex(Sha256.of(key.getBytes(UTF_8)), 0, Long.BYTES);
  }

  JsonObject json() {
    return JsonObject.builder()
        .put("storage", storage.name())
        .put("modified", modified)
        .put("position", position)
        .put("keys", keys)
        .build();
  }

  static KeyringState parse(JsonValue json) {
    String name = json.required("storage").asText();
    return new KeyringState(
        Stream.of(Storage.values())
            .filter(one -> one.name().equals(name))
            .findAny()
            .orElse(Storage.UNKNOWN),
        json.required("modified").asLong(),
        json.required("position").asLong(),
        json.required("keys").asLong());
  }
}
