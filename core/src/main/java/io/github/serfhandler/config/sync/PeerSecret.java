package io.github.serfhandler.config.sync;

import io.github.serfhandler.config.legacy.LegacyPeerFormat;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.List;
import java.util.function.Supplier;

/**
 * The shared secrets of the nodes that may fetch from each other. Thread-safe; never printed.
 *
 * <p>A node encrypts requests with its first secret and accepts requests under any of its secrets.
 * A secret can therefore be rotated without interruption: add the new secret as the last line on
 * all nodes, then move it to the first line on all nodes, and then remove the old one.
 */
public final class PeerSecret {
  private static final int MIN_LENGTH = 16;
  private static final int MAX_LENGTH = 1024;
  private static final int MAX_SECRETS = 4;
  private static final int RANDOM_BYTES = 32;

  private final Supplier<List<String>> secrets;
  private final String text;

  private PeerSecret(Supplier<List<String>> secrets, String text) {
    this.secrets = secrets;
    this.text = text;
  }

  /**
   * Reads the secrets from the text of a file or a setting, one on each line.
   *
   * @throws IllegalArgumentException if there is none, one is too short or too long, or there are
   *     too many; the message does not contain them
   */
  public static PeerSecret of(String text) {
    List<String> secrets = text.lines().map(String::strip).filter(line -> !line.isEmpty()).toList();
    for (String secret : secrets) {
      if (secret.length() < MIN_LENGTH || secret.length() > MAX_LENGTH) {
        throw new IllegalArgumentException(
            "the peer secret has %d characters, but must have %d to %d; generate one with: serf-handler config keygen --peer"
                .formatted(secret.length(), MIN_LENGTH, MAX_LENGTH));
      }
    }
    if (secrets.isEmpty() || secrets.size() > MAX_SECRETS) {
      throw new IllegalArgumentException(
          secrets.size() + " peer secrets; 1 to " + MAX_SECRETS + " are allowed, one per line");
    }
    return new PeerSecret(() -> secrets, text.strip());
  }

  /** Returns secrets that change over time. The supplier must always return at least one. */
  public static PeerSecret changing(Supplier<List<String>> secrets) {
    // No node that uses the legacy format has these secrets, so its secret is one that nobody has.
    return new PeerSecret(secrets, generate());
  }

  /** Returns a new secret of 256 random bits. */
  public static String generate() {
    byte[] random = new byte[RANDOM_BYTES];
    new SecureRandom().nextBytes(random);
    return Base64.getEncoder().encodeToString(random);
  }

  List<String> secrets() {
    return secrets.get();
  }

  /** Returns the whole text, which {@link LegacyPeerFormat} uses as a single secret. */
  public String text() {
    return text;
  }

  @Override
  public String toString() {
    return "a peer secret";
  }
}
