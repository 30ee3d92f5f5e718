package io.github.serfhandler.config.publish;

import io.github.serfhandler.config.ClusterIdentity;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PublicKey;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.SignatureFormat;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Optional;

/**
 * An Ed25519 private key that signs updates. Immutable. Its text is a secret:
 *
 * <pre>{@code
 * serf-handler private key
 * NAME:BASE64 of PKCS#8 (RFC 8410)
 * }</pre>
 */
public final class SigningKey {
  private static final String HEAD = "serf-handler private key";
  private static final String RULE =
      "it is not a private key in the format of `serf-handler config keygen`";

  private final String name;
  private final PrivateKey key;
  private final String cluster;

  private SigningKey(String name, PrivateKey key, String cluster) {
    this.name = name;
    this.key = key;
    this.cluster = cluster;
  }

  /**
   * A new pair of keys. Immutable.
   *
   * @param text the text of the private key, a secret
   * @param publicKey the key that other nodes trust
   */
  public record Pair(String text, PublicKey publicKey) {
    @Override
    public String toString() {
      return publicKey.toString();
    }
  }

  /**
   * Creates a pair of keys.
   *
   * @param name identifies the publisher
   */
  public static Pair generate(String name) {
    String legal = Key.requireName("the name of the key", name);
    try {
      KeyPair pair = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
      String secret = Base64.getEncoder().encodeToString(pair.getPrivate().getEncoded());
      return new Pair(
          HEAD + "\n" + legal + ":" + secret + "\n", new PublicKey(legal, pair.getPublic()));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java runtime does not support Ed25519", e);
    }
  }

  /**
   * Parses the text of a private key. The key signs for a random cluster identity until {@link
   * #forCluster} is used.
   *
   * @throws IllegalArgumentException if the text is invalid; the message does not quote the text
   */
  public static SigningKey parse(String text) {
    String[] lines = text.strip().split("\n", -1);
    int colon = lines[lines.length - 1].indexOf(':');
    if (lines.length != 2 || !lines[0].strip().equals(HEAD) || colon < 0) {
      throw new IllegalArgumentException(RULE);
    }
    try {
      String name = Key.requireName("the name of the key", lines[1].substring(0, colon));
      byte[] encoded = Base64.getDecoder().decode(lines[1].substring(colon + 1).strip());
      KeyFactory factory = KeyFactory.getInstance("Ed25519");
      PrivateKey key = factory.generatePrivate(new PKCS8EncodedKeySpec(encoded));
      return new SigningKey(name, key, ClusterIdentity.random());
    } catch (GeneralSecurityException | IllegalArgumentException | RejectedException e) {
      // The cause is omitted because it may quote the secret.
      throw new IllegalArgumentException(RULE);
    }
  }

  /** Returns a copy that signs updates for the cluster with the given {@link ClusterIdentity}. */
  public SigningKey forCluster(String identity) {
    return new SigningKey(name, key, identity);
  }

  /**
   * Returns a copy that signs in the legacy format, which names no cluster. Nodes accept such
   * signatures as long as {@code config.fleet} is not set.
   */
  public SigningKey withoutCluster() {
    return new SigningKey(name, key, SignatureFormat.NO_CLUSTER);
  }

  /** Returns the trusted public key that belongs to this key; empty if it is not trusted. */
  public Optional<PublicKey> publicKeyIn(Trust trust) {
    Update probe = sign(Update.ofDeletion(new Key("probe", "probe"), 0));
    return trust.signer(probe.key(), probe.version(), probe.signature());
  }

  /** Returns the signature for a published version, whose content is not needed. */
  public String signVersion(Key configKey, Version version) {
    return signBatch(configKey, version, "");
  }

  /** Returns the update with a signature of this key. */
  public Update sign(Update update) {
    return update.withSignature(signVersion(update.key(), update.version()));
  }

  /**
   * Returns the signature for a staged, unpublished version.
   *
   * @param batchScope the nodes that may stage the version; see {@link Trust#checkBatch}. It is
   *     empty for a published version
   */
  public String signBatch(Key configKey, Version version, String batchScope) {
    try {
      Signature signer = Signature.getInstance("Ed25519");
      signer.initSign(key);
      signer.update(SignatureFormat.signedBytes(cluster, configKey, version, batchScope));
      return SignatureFormat.format(cluster, signer.sign());
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("cannot sign with the key " + name, e);
    }
  }

  @Override
  public String toString() {
    return "the private key " + name;
  }
}
