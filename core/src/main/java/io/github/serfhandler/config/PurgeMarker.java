package io.github.serfhandler.config;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.util.Sha256;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * The replicated instruction to erase the values of a key up to a version number. Immutable.
 *
 * <p>It is the content of an internal key, which is signed and replicated like any other. Earlier
 * releases take that key for instance metadata, so they hide it, store it and pass it on.
 *
 * @param key the purged key
 * @param number the highest version number to erase, normally that of the key's deletion
 */
public record PurgeMarker(Key key, long number) {
  /** No metadata key has this prefix, because its last letter is not a hexadecimal digit. */
  private static final String PREFIX = SharedMetadata.KEY_PREFIX + "node.p";

  private static final int HASH_DIGITS = 15;

  /** Returns the internal key that stores the marker for a key. */
  public static Key keyFor(Key purged) {
    String hash =
        HexFormat.of().formatHex(Sha256.of(purged.name().getBytes(StandardCharsets.UTF_8)));
    return new Key(purged.product(), PREFIX + hash.substring(0, HASH_DIGITS));
  }

  /** Returns whether a key has the form of {@link #keyFor}. */
  public static boolean isKey(Key key) {
    return key.name().startsWith(PREFIX) && NodeMetadata.isKey(key.name());
  }

  /** Returns the update to sign and publish. Its version must be at least {@link #number}. */
  public Update asUpdate(long version) {
    return Update.of(
        keyFor(key),
        version,
        JsonObject.builder().put("purged", key.name()).put("v", number).build());
  }

  /** Returns the marker in an update; empty if it is not a valid marker. */
  public static Optional<PurgeMarker> of(Update update) {
    if (!isKey(update.key()) || update.isDeletion()) {
      return Optional.empty();
    }
    try {
      JsonObject content = update.content().orElseThrow();
      Key key = new Key(update.key().product(), content.required("purged").asText());
      long number = Update.number("v", content);
      boolean isValid =
          keyFor(key).equals(update.key())
              && number <= update.version().number()
              && !NodeMetadata.isKey(key.name());
      return isValid ? Optional.of(new PurgeMarker(key, number)) : Optional.empty();
    } catch (JsonException | RejectedException e) {
      return Optional.empty(); // Without signatures, any member can publish under this key.
    }
  }

  /** Returns the number up to which a key was purged; -1 if it never was. */
  public static long last(LocalStore store, Key key) {
    return read(store.files(), keyFor(key)).map(PurgeMarker::number).orElse(-1L);
  }

  /** Returns the marker that is stored under an internal key. */
  static Optional<PurgeMarker> read(ConfigFiles files, Key internal) {
    try {
      KeyHistoryFile record = files.readRecord(internal).orElse(null);
      return record == null || record.newest().version().deleted()
          ? Optional.empty()
          : of(Update.of(internal, record.newest().version().number(), record.content(0)));
    } catch (KeyHistoryFile.BrokenException e) {
      return Optional.empty(); // The broken file is reported when its product is read.
    }
  }

  /** Throws a {@link RejectedException} if an update would bring an erased value back. */
  static void requireNotPurged(ConfigFiles files, Update update) {
    for (Key key : keysWithValues(update)) {
      PurgeMarker marker = read(files, keyFor(key)).orElse(null);
      if (marker != null && update.version().number() < marker.number) {
        throw new RejectedException(
            "%s was purged up to version %d; publish a higher version"
                .formatted(key, marker.number));
      }
    }
  }

  /** Returns the keys whose values an update contains, which are several for a change set. */
  static List<Key> keysWithValues(Update update) {
    if (update.isDeletion()) {
      return List.of();
    }
    return update.key().name().equals(ConfigStore.CHANGE_SET)
        ? update.content().orElseThrow().members().keySet().stream()
            .filter(NameRules::isLegal)
            .map(name -> new Key(update.key().product(), name))
            .toList()
        : List.of(update.key());
  }
}
