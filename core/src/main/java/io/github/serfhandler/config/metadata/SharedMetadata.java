package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.Optional;

/**
 * What all instances of a service have in common, except those with {@link NodeMetadata}: the
 * content of the key {@code service.NAME}. Immutable.
 *
 * <p>Tags and metadata of services have no room in the tags of a Serf node, so they are published
 * as configuration of the product.
 *
 * @param metadata of each instance
 * @param isRegistered whether a registration has made it. Otherwise a user has written it, or an
 *     older version; then it also counts for instances that were registered without any tags
 */
public record SharedMetadata(InstanceMetadata metadata, boolean isRegistered) {
  /** What the names of all keys with metadata begin with. */
  public static final String KEY_PREFIX = "service.";

  /** Older versions ignore it. */
  private static final String REGISTERED = "registered";

  /**
   * Returns the key of a service.
   *
   * @throws RejectedException if the name of the service is too long for it
   */
  public static Key key(String product, String service) {
    return new Key(product, KEY_PREFIX + service);
  }

  /** Returns the content that {@link #of} reads. */
  public JsonObject content() {
    JsonObject content = metadata.content();
    if (metadata.labels().meta().isEmpty()) { // Older versions always write both.
      content = content.with("meta", JsonObject.EMPTY);
    }
    if (metadata.labels().tags().isEmpty()) {
      content = content.with("tags", JsonArray.EMPTY);
    }
    return isRegistered ? content.with(REGISTERED, JsonValue.of(true)) : content;
  }

  /** Reads a content; any member can publish it. */
  public static SharedMetadata of(JsonObject content) {
    return new SharedMetadata(
        InstanceMetadata.of(content).withWarning(false),
        content.member(REGISTERED).equals(Optional.of(JsonValue.of(true))));
  }
}
