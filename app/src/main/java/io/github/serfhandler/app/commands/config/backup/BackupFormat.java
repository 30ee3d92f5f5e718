package io.github.serfhandler.app.commands.config.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.app.publish.ImportedKey;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyLimit;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonObject;
import java.util.Optional;

/**
 * The entries of the JSON array that {@code config export} writes. Stateless.
 *
 * <pre>{@code
 * {"product": "shop", "key": "db", "version": 12, "content": {"port": 5432}}
 * }</pre>
 *
 * <p>Reading accepts every content that a node can store. It omits the checks for mistakes that
 * {@code config publish} makes, such as that for encrypted values, because a KV pair or an earlier
 * release may have stored such a value.
 */
final class BackupFormat {
  /** The maximum number of entries in a file, whose keys an import keeps in memory. */
  static final int MAX_KEYS = 2 * KeyLimit.MAX;

  private BackupFormat() {}

  /** Returns the entry for an update, on one line. */
  static String write(Update update) {
    return "{\"product\":\"%s\",\"key\":\"%s\",\"version\":%s,\"content\":%s}"
        .formatted(
            update.key().product(),
            update.key().name(),
            update.version().number(),
            new String(update.content().orElseThrow().line(), UTF_8));
  }

  /** Returns whether an entry is meant to have this format. */
  static boolean matches(JsonObject entry) {
    return entry.member("product").isPresent() || entry.member("content").isPresent();
  }

  /**
   * Returns the name of an entry for messages.
   *
   * @throws io.github.serfhandler.json.JsonException if the entry has no name
   */
  static String name(JsonObject entry) {
    return entry.required("product").asText() + "/" + entry.required("key").asText();
  }

  /** Reads an entry; throws a JsonException or a RejectedException if it is invalid. */
  static ImportedKey read(JsonObject entry) {
    Key key = new Key(entry.required("product").asText(), entry.required("key").asText());
    JsonObject content = entry.required("content").asObject();
    String name = PlainPair.of(key, content).map(PlainPair::name).orElse(key.toString());
    return new ImportedKey(name, key, content, Optional.of(Update.number("version", entry)));
  }
}
