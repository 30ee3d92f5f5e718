package io.github.serfhandler.config;

import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.json.JsonObject;

/**
 * A replicated marker which records that a version was rolled back, to protect against replayed
 * messages. Stateless.
 *
 * <p>Every message that stages a version is signed, but the signature has no timestamp, and the
 * clocks of nodes differ. Any member could therefore replay an old message and stage the version on
 * a node that joined later. To prevent this, the coordinator of a rollback publishes the version
 * number, signed, as the version of a separate key. That key replicates like any other
 * configuration, also to nodes that join later, and they never stage this number or a lower one.
 *
 * <p>The marker is not a tombstone, because a member can make nodes archive tombstones, and
 * archived tombstones are not sent to new nodes.
 *
 * <p>Without a signing key there is no marker, since members can then publish anything anyway.
 */
public final class RollbackMarker {
  private RollbackMarker() {}

  /**
   * Returns the key under which the marker for a key is stored. A change set is marked under its
   * first key; the marker per content hash, which earlier releases publish, is still read. Earlier
   * releases treat the key as instance metadata, which rules and key listings ignore. It cannot
   * collide with real metadata, because no node has an empty name.
   */
  private static Key key(Key key, Version version) {
    return key(key, key.name().equals(ConfigStore.CHANGE_SET) ? version.sha256() : key.name());
  }

  private static Key key(Key key, String subject) {
    return NodeMetadata.key(key.product(), "", subject);
  }

  /** Returns the marker to sign and publish when a version is rolled back. */
  public static Update of(Key key, Version version) {
    // The content is only informational.
    JsonObject content = JsonObject.builder().put("ended", key.name()).build();
    return Update.of(key(key, version), version.number(), content);
  }

  /** Returns the highest rolled-back version number of a single key; -1 if there is none. */
  public static long last(LocalStore store, Key key) throws InterruptedException {
    return store.newest(key(key, key.name())).map(Version::number).orElse(-1L);
  }

  /** Returns the highest rolled-back version number of a key or change set; -1 if there is none. */
  public static long last(LocalStore store, Key key, Version version) throws InterruptedException {
    return store.newest(key(key, version)).map(Version::number).orElse(-1L);
  }
}
