package io.github.serfhandler.config;

import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.interfaces.EdECPublicKey;
import java.security.spec.X509EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Set;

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

  /** The y coordinates of the eight points of small order, in hexadecimal. */
  private static final Set<String> SMALL_ORDER =
      Set.of(
          "0",
          "1",
          "7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffec",
          "5fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826",
          "7a03ac9277fdc74ec6cc392cfa53202a0f67100d760b3cba4fd84d3d706a17c7");

  /**
   * Parses the text of a key. Stored settings must stay readable, so a caller that accepts a new
   * key also checks {@link #isUsable}.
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

  /** Returns whether this key can verify signatures. About half of all mistyped keys cannot. */
  public boolean isUsable() {
    try {
      Signature unused = verifier();
      return true;
    } catch (GeneralSecurityException e) {
      return false;
    }
  }

  /** Returns the message for a key that is not {@linkplain #isUsable usable}. */
  public String unusableMessage() {
    return "the public key %s is not a valid Ed25519 key and cannot verify any signature; copy the line that serf-handler config keygen printed"
        .formatted(name);
  }

  boolean verifies(byte[] signed, byte[] signature) {
    try {
      Signature verifier = verifier();
      verifier.update(signed);
      return verifier.verify(signature);
    } catch (GeneralSecurityException e) {
      return false; // The key is not usable, or the signature is malformed.
    }
  }

  private Signature verifier() throws GeneralSecurityException {
    // Java accepts these points, although anyone can create signatures for them.
    if (key instanceof EdECPublicKey edwards
        && SMALL_ORDER.contains(edwards.getPoint().getY().toString(16))) {
      throw new InvalidKeyException("the point has a small order");
    }
    Signature verifier = Signature.getInstance("Ed25519");
    verifier.initVerify(key); // Fails unless the key is a point of the curve.
    return verifier;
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
