package io.github.serfhandler.config.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Sha256;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A key-value pair of Consul's KV API, with any name and any bytes as its value. Immutable.
 *
 * <p>Unless {@link KvMapping} maps it to ordinary configuration, a pair is stored under a key that
 * contains the hash of its name, so that the name never becomes a file name.
 *
 * <pre>{@code
 * shop/kv.3b1c…: {"key": "fabio/config", "text": "route add …", "flags": "42"}
 * }</pre>
 *
 * @param flags a number of 64 bits without a sign
 */
@SuppressWarnings("ArrayRecordComponent") // Pairs are never compared.
public record PlainPair(String name, byte[] value, long flags) {
  /** Maximum length of a name in characters. All names are kept in memory. */
  public static final int MAX_NAME = 512;

  /**
   * Maximum size of a value stored as text. JSON escapes can make text six times as long, so Base64
   * is used if the text would not fit into a file.
   */
  private static final int MAX_TEXT_BYTES = Update.MAX_FILE_BYTES - 4096;

  private static final String PREFIX = "kv.";
  private static final int HASH_BYTES = 16;
  private static final Pattern KEY = Pattern.compile("kv\\.[0-9a-f]{32}");

  /** Returns the key under which a product stores the pair with the given name. */
  public static Key key(String product, String name) {
    return new Key(
        product, PREFIX + HexFormat.of().formatHex(Sha256.of(name.getBytes(UTF_8)), 0, HASH_BYTES));
  }

  /** Returns whether a key has the form of {@link #key}. */
  public static boolean isKey(Key key) {
    return KEY.matcher(key.name()).matches();
  }

  /** Returns whether a pair can have this name. */
  public static boolean isName(String name) {
    return !name.isEmpty() && !name.startsWith("/") && name.length() <= MAX_NAME;
  }

  /** Returns the JSON form that {@link #of} reads. */
  public JsonObject content() {
    JsonObject.Builder content = JsonObject.builder().put("key", name);
    String text = new String(value, UTF_8);
    if (Arrays.equals(text.getBytes(UTF_8), value)
        && JsonValue.of(text).compact().getBytes(UTF_8).length <= MAX_TEXT_BYTES) {
      content.put("text", text);
    } else {
      content.put("base64", Base64.getEncoder().encodeToString(value));
    }
    return flags == 0
        ? content.build()
        : content.put("flags", Long.toUnsignedString(flags)).build();
  }

  /**
   * Returns the name of the pair that a key stores, or stored before its deletion. Empty for other
   * keys, and if no version can be read.
   */
  public static Optional<String> name(LocalStore store, Key key) throws InterruptedException {
    try {
      for (Entry entry : isKey(key) ? store.history(key) : List.<Entry>of()) {
        if (!entry.version().deleted()) {
          return store
              .content(key, entry.version())
              .flatMap(content -> of(key, content))
              .map(PlainPair::name);
        }
      }
      return Optional.empty();
    } catch (StoreException | UncheckedIOException | RejectedException e) {
      return Optional.empty(); // The state of the key shows that it cannot be read.
    }
  }

  /**
   * Parses the content of a key; empty if something other than a pair was published under that key.
   */
  public static Optional<PlainPair> of(Key key, JsonObject content) {
    try {
      String name = content.required("key").asText();
      byte[] value =
          content.member("text").isPresent()
              ? content.required("text").asText().getBytes(UTF_8)
              : Base64.getDecoder().decode(content.required("base64").asText());
      long flags =
          Long.parseUnsignedLong(content.member("flags").map(JsonValue::asText).orElse("0"));
      return isName(name) && key.equals(key(key.product(), name))
          ? Optional.of(new PlainPair(name, value, flags))
          : Optional.empty();
    } catch (JsonException | IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
