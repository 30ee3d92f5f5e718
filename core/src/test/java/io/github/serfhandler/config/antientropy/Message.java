package io.github.serfhandler.config.antientropy;

import io.github.serfhandler.config.Version;
import org.jspecify.annotations.Nullable;

/** A broadcast in a {@link Simulation}: a digest or an update of a key. Immutable. */
final class Message {
  private static final int EVENT_OVERHEAD_BYTES = 50;
  private static final int UPDATE_BYTES = 350;

  final byte @Nullable [] payload;
  final @Nullable Digest digest;
  final String product;
  final String key;
  final @Nullable Version revision;

  private Message(
      byte @Nullable [] payload,
      @Nullable Digest digest,
      String product,
      String key,
      @Nullable Version revision) {
    this.payload = payload;
    this.digest = digest;
    this.product = product;
    this.key = key;
    this.revision = revision;
  }

  /** Creates a digest message. The payload is parsed once for all receivers. */
  static Message digest(byte[] payload) {
    Digest digest = Digest.parse(payload);
    return new Message(payload, digest, digest.product(), "", null);
  }

  /** Creates a digest message from arbitrary bytes, which need not be valid. */
  static Message raw(byte[] payload) {
    return new Message(payload, null, "", "", null);
  }

  static Message update(String product, String key, Version revision) {
    return new Message(null, null, product, key, revision);
  }

  /** Returns the size of the message in a gossip packet. */
  int bytes() {
    return EVENT_OVERHEAD_BYTES + (payload == null ? UPDATE_BYTES : payload.length);
  }

  boolean isDigest() {
    return payload != null;
  }

  void reach(SimNode node, long now) {
    if (revision != null) {
      node.convergence().updateReceived(product, key, revision, now);
      node.take(product, key, revision, now);
    } else if (payload != null && digest != null) {
      node.convergence().digestReceived(payload, digest, now);
    } else if (payload != null) {
      node.convergence().digestReceived(payload, now);
    }
  }
}
