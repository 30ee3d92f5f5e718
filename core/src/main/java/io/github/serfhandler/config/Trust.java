package io.github.serfhandler.config;

import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Decides whose updates this node accepts. Immutable, thread-safe.
 *
 * <p>Without trusted keys, the node accepts all updates, so any member that can send a Serf event
 * can publish. With trusted keys, it accepts only updates signed by one of them, whichever member
 * sends them. Replaying an old signed update has no effect, because its version is older.
 */
public final class Trust {
  /** Accepts all updates. */
  public static final Trust EVERYONE = new Trust(List.of(), null);

  private final List<PublicKey> keys;
  private final @Nullable ClusterIdentity cluster;

  private Trust(List<PublicKey> keys, @Nullable ClusterIdentity cluster) {
    this.keys = List.copyOf(keys);
    this.cluster = cluster;
  }

  /**
   * Accepts updates that one of the keys has signed for any cluster, or all updates if there are no
   * keys.
   */
  public static Trust of(List<PublicKey> keys) {
    return keys.isEmpty() ? EVERYONE : new Trust(keys, null);
  }

  /**
   * Accepts updates that one of the keys has signed for the given cluster, or all updates if there
   * are no keys.
   */
  public static Trust of(List<PublicKey> keys, ClusterIdentity cluster) {
    return keys.isEmpty() ? EVERYONE : new Trust(keys, cluster);
  }

  /**
   * Returns the cluster identity that updates must be signed for; empty if there are no keys or the
   * identity is unknown.
   */
  public Optional<String> cluster() {
    return cluster == null ? Optional.empty() : cluster.known();
  }

  /** Returns whether only signed updates are accepted. */
  public boolean requiresSignature() {
    return !keys.isEmpty();
  }

  /**
   * Verifies a signature and returns the name of its key; empty if all updates are trusted.
   *
   * @throws RejectedException if no trusted key has signed this version for this cluster
   */
  public Optional<String> check(Key key, Version version, Optional<String> signature) {
    return check(key, version, "", signature);
  }

  /**
   * Verifies the signature of a staged, unpublished version.
   *
   * @param scope one line that says which nodes may stage the version; it is signed, so that no
   *     other member can change it
   * @throws RejectedException if no trusted key has signed exactly this version and line for this
   *     cluster
   */
  public void checkBatch(Key key, Version version, String scope, Optional<String> signature) {
    Optional<String> unused = check(key, version, scope, signature);
  }

  private Optional<String> check(
      Key key, Version version, String scope, Optional<String> signature) {
    if (keys.isEmpty()) {
      return Optional.empty();
    }
    if (signature.isEmpty()) {
      throw new RejectedException(
          "not signed, and this node accepts only configuration signed by a trusted key");
    }
    Optional<String> signer = signer(key, version, scope, signature).map(PublicKey::name);
    if (signer.isEmpty()) {
      throw new RejectedException("not signed by a key that this node trusts");
    }
    String named = SignatureFormat.cluster(signature.get());
    if (cluster != null && !cluster.accepts(named)) {
      throw new RejectedException(
          named.equals(SignatureFormat.NO_CLUSTER)
              ? "signed without a cluster name, but this node sets config.fleet; publish it again with the same config.fleet"
              : "signed for another cluster; publish it through a Serf agent of this cluster, with the same config.fleet");
    }
    return signer;
  }

  /** Returns whether a trusted key has signed a version for any cluster. */
  public boolean hasSigned(Key key, Version version, Optional<String> signature) {
    return signer(key, version, "", signature).isPresent();
  }

  /** Returns whether {@link #check} succeeds. */
  public boolean accepts(Key key, Version version, Optional<String> signature) {
    try {
      Optional<String> unused = check(key, version, signature);
      return true;
    } catch (RejectedException e) {
      return false;
    }
  }

  /** Returns the trusted keys; empty if all updates are accepted. */
  public List<PublicKey> keys() {
    return keys;
  }

  /** Returns the trusted key that has signed a version for any cluster. */
  public Optional<PublicKey> signer(Key key, Version version, Optional<String> signature) {
    return signer(key, version, "", signature);
  }

  private Optional<PublicKey> signer(
      Key key, Version version, String scope, Optional<String> signature) {
    if (signature.isEmpty() || !SignatureFormat.isValid(signature.get())) {
      return Optional.empty();
    }
    String text = signature.get();
    byte[] signed = SignatureFormat.signedBytes(SignatureFormat.cluster(text), key, version, scope);
    for (PublicKey trusted : keys) {
      if (trusted.verifies(signed, SignatureFormat.signature(text))) {
        return Optional.of(trusted);
      }
    }
    return Optional.empty();
  }

  @Override
  public String toString() {
    return keys.isEmpty() ? "everyone" : keys.toString();
  }

  /**
   * @deprecated Use {@link #cluster}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public Optional<String> fleet() {
    return cluster();
  }

  /**
   * @deprecated Use {@link #checkBatch}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  public void checkTurn(Key key, Version version, String turn, Optional<String> signature) {
    checkBatch(key, version, turn, signature);
  }
}
