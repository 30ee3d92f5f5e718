package io.github.serfhandler.config;

import java.nio.charset.StandardCharsets;
import java.util.Base64;

/**
 * The text format of a signature: the {@link ClusterIdentity} followed by an Ed25519 signature (RFC
 * 8032) in base64url without padding. Stateless.
 *
 * <p>Signatures in the legacy format have no identity, which is represented by {@link #NO_CLUSTER}.
 * {@link ClusterIdentity} describes where they are accepted.
 */
public final class SignatureFormat {
  /** The identity of a signature in the legacy format, which names no cluster. */
  public static final String NO_CLUSTER = "";

  private static final int LEGACY_LENGTH = 86;

  /** Length of a signature in characters. */
  static final int LENGTH = ClusterIdentity.LENGTH + LEGACY_LENGTH;

  private static final String LEGACY_PURPOSE = "serf-handler config 1";
  private static final String PURPOSE = "serf-handler config 2";

  private SignatureFormat() {}

  static boolean isValid(String text) {
    return (text.length() == LENGTH || text.length() == LEGACY_LENGTH) && isBase64Url(text);
  }

  /** Returns the text if it is a well-formed signature. The signature is not verified. */
  static String require(String text) {
    if (!isValid(text)) {
      throw new RejectedException(
          "field s is not a valid signature: expected 94 base64url characters, or 86 without a cluster identity");
    }
    return text;
  }

  static boolean isBase64Url(String text) {
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c > 'z' || (!Character.isLetterOrDigit(c) && c != '-' && c != '_')) {
        return false;
      }
    }
    return true;
  }

  public static String format(String cluster, byte[] signature) {
    return cluster + Base64.getUrlEncoder().withoutPadding().encodeToString(signature);
  }

  /** Returns the {@link ClusterIdentity} part of a well-formed signature. */
  static String cluster(String text) {
    return text.substring(0, text.length() - LEGACY_LENGTH);
  }

  /** Returns the Ed25519 part of a well-formed signature. */
  static byte[] signature(String text) {
    return Base64.getUrlDecoder().decode(text.substring(text.length() - LEGACY_LENGTH));
  }

  /**
   * Returns the bytes to sign: one line each for the purpose, cluster identity, product, key,
   * version number, and the content's hash or {@code deleted}. No value can contain a line break.
   * Signing the hash rather than the content allows an announcement to be verified before its
   * content is fetched. A staged version has an additional line, so that its signature cannot be
   * used to publish it.
   *
   * @param batchScope the nodes that may stage the version; empty for a publication
   */
  public static byte[] signedBytes(String cluster, Key key, Version version, String batchScope) {
    String state = version.deleted() ? "deleted" : version.sha256();
    String number = Long.toString(version.number());
    String purpose = cluster.equals(NO_CLUSTER) ? LEGACY_PURPOSE : PURPOSE + "\n" + cluster;
    String text = String.join("\n", purpose, key.product(), key.name(), number, state);
    return (batchScope.isEmpty() ? text : text + "\nturn " + batchScope)
        .getBytes(StandardCharsets.US_ASCII);
  }
}
