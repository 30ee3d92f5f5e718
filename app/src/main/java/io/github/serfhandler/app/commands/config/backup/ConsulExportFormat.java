package io.github.serfhandler.app.commands.config.backup;

import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.Base64;

/**
 * The entries of the JSON array that {@code consul kv export} writes. Stateless.
 *
 * <pre>{@code
 * {"key": "mail/WORKERS", "flags": 0, "value": "NA=="}
 * }</pre>
 *
 * <p>A folder is an ordinary pair whose name ends with a slash.
 */
final class ConsulExportFormat {
  private static final String NOT_BASE64 =
      "its value is not a Base64 string; encode the value as consul kv export does";

  private ConsulExportFormat() {}

  /** Returns whether an entry is meant to have this format. */
  static boolean matches(JsonObject entry) {
    return !BackupFormat.matches(entry)
        && entry.member("key").isPresent()
        && (entry.member("value").isPresent() || entry.member("flags").isPresent());
  }

  /**
   * Returns the name of an entry.
   *
   * @throws io.github.serfhandler.json.JsonException if the entry has no name
   */
  static String name(JsonObject entry) {
    return entry.required("key").asText();
  }

  /** Reads an entry; throws a JsonException or a RejectedException if it is invalid. */
  static PlainPair read(JsonObject entry) {
    long flags = entry.member("flags").map(ConsulExportFormat::flags).orElse(0L);
    return new PlainPair(name(entry), bytes(entry.required("value")), flags);
  }

  /**
   * Decodes a Base64 value. Like Consul, this allows null and line breaks, and requires the
   * padding.
   */
  private static byte[] bytes(JsonValue value) {
    if (value.isNull()) {
      return new byte[0];
    }
    if (!(value instanceof JsonText text)) {
      throw new RejectedException(NOT_BASE64);
    }
    String encoded = text.asText().replace("\n", "").replace("\r", "");
    if (encoded.length() % 4 != 0) {
      throw new RejectedException(NOT_BASE64);
    }
    try {
      return Base64.getDecoder().decode(encoded);
    } catch (IllegalArgumentException e) {
      throw new RejectedException(NOT_BASE64);
    }
  }

  private static long flags(JsonValue value) {
    String found = value instanceof JsonNumber number ? number.text() : value.kind();
    try {
      return value.isNull() ? 0 : Long.parseUnsignedLong(found);
    } catch (NumberFormatException e) {
      throw new RejectedException(
          "its flags are %s; use an integer from 0 to 2^64-1".formatted(found));
    }
  }
}
