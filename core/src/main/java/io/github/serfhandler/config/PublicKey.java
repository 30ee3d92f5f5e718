package io.github.serfhandler.config;

import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.spec.X509EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;

/**
 * An Ed25519 public key of a publisher. Immutable. Its text is {@code NAME:KEY}, with the 32 bytes
 * of the key in base64url.
 *
 * @param name identifies the publisher in logs and history; a legal name
 * @param key the key
 */
public record PublicKey(String name, java.security.PublicKey key) {
  private static final String RULE =
      "a public key has the form NAME:KEY, as printed by `config keygen`, where KEY is 43 base64url characters";

  /** Start of the X.509 form, before the 32 bytes (RFC 8410, section 4). */
  private static final byte[] X509 = HexFormat.of().parseHex("302a300506032b6570032100");

  private static final int BYTES = 32;

  /**
   * Parses the text of a key.
   *
   * @throws IllegalArgumentException if it is not valid; the message is one line
   */
  public static PublicKey parse(String text) {
    int colon = text.indexOf(':');
    try {
      byte[] raw = Base64.getUrlDecoder().decode(text.substring(colon + 1));
      if (colon < 0 || raw.length != BYTES) {
        throw new IllegalArgumentException(RULE);
      }
      String name = Key.requireName("the name of the key", text.substring(0, colon));
      byte[] encoded = Arrays.copyOf(X509, X509.length + BYTES);
      System.arraycopy(raw, 0, encoded, X509.length, BYTES);
      KeyFactory factory = KeyFactory.getInstance("Ed25519");
      return new PublicKey(name, factory.generatePublic(new X509EncodedKeySpec(encoded)));
    } catch (IllegalArgumentException | GeneralSecurityException e) {
      throw new IllegalArgumentException(RULE, e);
    }
  }

  /** Returns the text that {@link #parse} reads. */
  public String text() {
    byte[] encoded = key.getEncoded();
    byte[] raw = Arrays.copyOfRange(encoded, X509.length, encoded.length);
    return name + ":" + Base64.getUrlEncoder().withoutPadding().encodeToString(raw);
  }

  @Override
  public String toString() {
    return name;
  }
}
