package io.github.serfhandler.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.sync.MessageCipher;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.List;

/**
 * A secret that was made before its cluster. Every machine derives the same cluster ID and first
 * gossip key from it, so no machine has to be the first. Immutable; never printed.
 */
public record ClusterSecret(long clusterId, Keyring keyring) {
  /** Even as hexadecimal digits, this many random characters have 128 bits. */
  private static final int MIN_LENGTH = 32;

  private static final int MIN_DISTINCT = 8;
  private static final byte[] ID_LABEL = "serf-handler cluster id 1".getBytes(UTF_8);
  private static final byte[] KEY_LABEL = "serf-handler gossip key 1".getBytes(UTF_8);

  /**
   * Derives the values from the content of a file, ignoring surrounding whitespace. It rejects what
   * provisioning tools leave behind when they fail, such as an error message, because that text
   * would be equal on all machines and easy to guess.
   *
   * @throws IllegalArgumentException if the secret is weak; the message does not quote it
   */
  public static ClusterSecret parse(String content) {
    String text = content.strip();
    if (text.contains(JoinToken.PREFIX)) {
      throw new IllegalArgumentException("it is a join token, which belongs in --token-file");
    } else if (text.length() < MIN_LENGTH) {
      throw new IllegalArgumentException(
          "it has %d characters instead of at least %d".formatted(text.length(), MIN_LENGTH));
    } else if (!text.matches("\\p{Graph}+")) {
      throw new IllegalArgumentException("it is not a single word of printable ASCII characters");
    } else if (text.matches("[${]\\{.*}") || text.chars().distinct().count() < MIN_DISTINCT) {
      throw new IllegalArgumentException("it is a placeholder, or not random");
    }
    byte[] secret = text.getBytes(UTF_8);
    String key = Base64.getEncoder().encodeToString(MessageCipher.mac(secret, KEY_LABEL));
    return new ClusterSecret(
        ByteBuffer.wrap(MessageCipher.mac(secret, ID_LABEL)).getLong(), new Keyring(List.of(key)));
  }
}
