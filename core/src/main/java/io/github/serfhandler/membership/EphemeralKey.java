package io.github.serfhandler.membership;

import io.github.serfhandler.config.sync.MessageCipher;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.spec.X509EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import javax.crypto.KeyAgreement;

/**
 * An X25519 key pair for a single transfer of the keyring. It provides forward secrecy: a token
 * that leaks later does not decrypt a recorded transfer. Immutable.
 */
final class EphemeralKey {
  private static final String ALGORITHM = "X25519";

  private final KeyPair pair;

  EphemeralKey() {
    try {
      pair = KeyPairGenerator.getInstance(ALGORITHM).generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java does not support " + ALGORITHM, e);
    }
  }

  /** Returns the public key in Base64. */
  String publicKey() {
    return Base64.getEncoder().encodeToString(pair.getPublic().getEncoded());
  }

  /**
   * Returns the cipher that is shared with the owner of another public key.
   *
   * @throws IllegalArgumentException if that key is invalid
   */
  MessageCipher sharedWith(String publicKey) {
    try {
      var encoded = new X509EncodedKeySpec(Base64.getDecoder().decode(publicKey));
      KeyAgreement agreement = KeyAgreement.getInstance(ALGORITHM);
      agreement.init(pair.getPrivate());
      var unused =
          agreement.doPhase(
              KeyFactory.getInstance(ALGORITHM).generatePublic(encoded), /* lastPhase= */ true);
      return MessageCipher.derivedFrom(List.of(agreement.generateSecret()));
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("invalid public key", e);
    }
  }
}
