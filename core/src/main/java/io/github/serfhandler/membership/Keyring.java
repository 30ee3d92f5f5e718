package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.sync.MessageCipher;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.memberlist.SerfKey;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * The gossip encryption keys of a Serf agent, as in its {@code keyring_file}. Immutable; never
 * printed. The peer secret and the keys of join tokens are derived from these keys, so a cluster
 * has only one secret.
 *
 * @param keys the keys in Base64, the primary key first; more than one only during a rotation
 */
public record Keyring(List<String> keys) {
  private static final int KEY_BYTES = 32;
  private static final byte[] PEER_SECRET = "serf-handler peer secret 1".getBytes(UTF_8);
  private static final String INVALID = "it is not a JSON list of gossip encryption keys";

  /** Validates the keys, and throws an {@link IllegalArgumentException} that quotes none. */
  public Keyring {
    keys = List.copyOf(keys);
    if (keys.isEmpty() || !keys.stream().allMatch(SerfKey::isKey)) {
      throw new IllegalArgumentException(INVALID);
    }
  }

  /** Returns a keyring with one new random key. */
  public static Keyring generate() {
    byte[] key = new byte[KEY_BYTES];
    new SecureRandom().nextBytes(key);
    return new Keyring(List.of(Base64.getEncoder().encodeToString(key)));
  }

  /**
   * Parses the content of a keyring file.
   *
   * @throws IllegalArgumentException if it is invalid; the message quotes no key
   */
  public static Keyring parse(String json) {
    List<String> keys = new ArrayList<>();
    try {
      JsonValue.parse(json).asArray().forEach(key -> keys.add(key.asText()));
    } catch (JsonException e) {
      keys.clear(); // The exception is discarded, because its message may quote a key.
    }
    return new Keyring(keys);
  }

  /** Returns the content of a keyring file. */
  public String json() {
    return JsonArray.ofTexts(keys).indented();
  }

  /** Returns whether a key rotation is in progress or was interrupted. */
  public boolean isRotating() {
    return keys.size() > 1;
  }

  /** Returns the key with which the Serf agent encrypts. */
  public byte[] primary() {
    return decoded().get(0);
  }

  /** Returns all keys, the primary key first. */
  public List<byte[]> decoded() {
    return keys.stream().map(Base64.getDecoder()::decode).toList();
  }

  /** Returns one secret of the peer port for each key, in the same order. */
  public List<String> peerSecrets() {
    return decoded().stream()
        .map(key -> Base64.getEncoder().encodeToString(MessageCipher.mac(key, PEER_SECRET)))
        .toList();
  }

  @Override
  public String toString() {
    return "a keyring";
  }
}
