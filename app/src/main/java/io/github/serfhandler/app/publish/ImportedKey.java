package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonObject;
import java.util.Optional;

/**
 * A change of a key that {@code config import} has read from a file, or that undoes a change set.
 * Immutable.
 *
 * <p>Without {@code --force}, an import loses no data. A key from a backup replaces only older
 * versions: version 5 replaces version 4, but neither version 6 nor a different version 5. A key
 * from Consul has no version, so it replaces only a tombstone.
 *
 * @param name the name for messages: {@code PRODUCT/KEY}, or the name of a KV pair
 * @param content empty to delete the key
 * @param number the exported version; empty for a key from Consul
 * @param isForced whether it replaces any version even without {@code --force}
 */
public record ImportedKey(
    String name, Key key, Optional<JsonObject> content, Optional<Long> number, boolean isForced) {
  /**
   * Checks that nodes can store the content, so that no node has to reject it.
   *
   * @throws io.github.serfhandler.config.RejectedException if they cannot
   */
  public ImportedKey {
    byte[] unused = Update.of(key, number.orElse(1L), content).fileBytes();
  }

  /** Creates a value from a file. */
  public ImportedKey(String name, Key key, JsonObject content, Optional<Long> number) {
    this(name, key, Optional.of(content), number, /* isForced= */ false);
  }

  /** Returns a value or deletion that replaces any version. */
  public static ImportedKey replacing(String name, Key key, Optional<JsonObject> content) {
    return new ImportedKey(name, key, content, Optional.empty(), /* isForced= */ true);
  }

  /** Returns the hash of the content; empty for a deletion. */
  public String sha256() {
    return content.map(JsonObject::sha256).orElse("");
  }

  /** Returns whether the exported version number is higher than that of the given version. */
  boolean isNewerThan(Version version) {
    return number.isPresent() && number.get() > version.number();
  }

  /**
   * Returns the version number to publish: the exported one, unless the nodes have already reached
   * it.
   */
  long numberAfter(NextVersion next) {
    // For a new key, even version 0 is possible.
    return next.equals(NextVersion.FIRST)
        ? number.orElse(next.number())
        : next.atLeast(number.orElse(0L)).number();
  }

  /** Fails if replacing the newest version of the nodes requires {@code --force}. */
  void checkReplaces(Version newest, Invocation invocation) {
    if (isForced
        || invocation.value(Publication.FORCE)
        || isNewerThan(newest)
        || newest.sha256().equals(sha256())) {
      return;
    }
    if (number.isPresent()) {
      throw new OutdatedException(
          "the export has version %d, but the nodes have %s%s; to overwrite it, add --force"
              .formatted(
                  number.get(), number.get() == newest.number() ? "a different " : "", newest),
          newest);
    }
    if (!newest.deleted()) {
      throw new OutdatedException(
          "the nodes have a different value in %s; to overwrite it, add --force".formatted(newest),
          newest);
    }
  }
}
