package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.json.JsonObject;

/**
 * The end of a rollout whose version was taken back, as all nodes keep it. Stateless.
 *
 * <p>Each message that lends a version is signed, but that says nothing about the time, and the
 * clocks of nodes differ. So any member could send an old message again, and bring the version back
 * to a node that has joined since. Therefore who takes a version back also publishes its number,
 * signed, as the version of another key. That reaches all nodes as other configuration does, also
 * those that join later, and they never take this number or a lower one.
 *
 * <p>It is no deletion, since a member can make the nodes archive those: then they do not tell new
 * nodes of them.
 *
 * <p>Without a signing key there is no such end: then members can publish whatever they want.
 */
public final class RolloutEnd {
  private RolloutEnd() {}

  /**
   * Returns the key for the ends of a key. Several keys that went together have one for their
   * content, since their numbers say nothing about other keys. Earlier versions take it for
   * metadata of an instance, which no rule and no list of keys is about; no node has an empty name.
   */
  private static Key key(Key key, Version version) {
    String subject = ChangeSet.isSeveral(key) ? version.sha256() : key.name();
    return NodeMetadata.key(key.product(), "", subject);
  }

  /** Returns what has to be signed and published when a version is taken back. */
  static Update of(Key key, Version version) {
    JsonObject content = JsonObject.builder().put("ended", key.name()).build(); // For people.
    return Update.of(key(key, version), version.number(), content);
  }

  /** Returns an update with a number that nodes may take. */
  public static Update above(ConfigStore store, Update update) throws InterruptedException {
    long last = last(store, update.key(), update.version());
    return update.version().number() > last ? update : update.withNumber(last + 1);
  }

  /** Returns the highest number of a key that was taken back; -1 if none was. */
  static long last(ConfigStore store, Key key, Version version) throws InterruptedException {
    return store.newest(key(key, version)).map(Version::number).orElse(-1L);
  }
}
