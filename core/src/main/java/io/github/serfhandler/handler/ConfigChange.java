package io.github.serfhandler.handler;

import io.github.serfhandler.json.JsonObject;
import java.util.Optional;

/**
 * A version of a configuration key that has been applied on this node, as passed to {@link
 * ConfigHandler#configChanged}. Immutable.
 *
 * @param product the product that the key belongs to
 * @param key the name of the key within the product
 * @param version the version number, which decreases when a staged version is rolled back
 * @param content the value, without the field {@code _version}; empty if the key has been deleted
 *     or removed from this node
 */
public record ConfigChange(String product, String key, long version, Optional<JsonObject> content) {
  /** Returns whether this node no longer has the key. */
  public boolean isDeletion() {
    return content.isEmpty();
  }

  /** Returns the key and the version, but not the content, which may be secret. */
  @Override
  public String toString() {
    return product + "/" + key + " version " + version + (isDeletion() ? " (deleted)" : "");
  }
}
