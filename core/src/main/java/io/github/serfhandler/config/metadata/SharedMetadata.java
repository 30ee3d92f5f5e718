package io.github.serfhandler.config.metadata;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.util.Optional;

/**
 * The metadata that all instances of a service have in common, except those with {@link
 * NodeMetadata}. It is the content of the key {@code service.NAME}. Immutable.
 *
 * <p>Service tags and metadata do not fit into the tags of a Serf node, so they are published as
 * configuration of the product.
 *
 * @param metadata the metadata of each instance
 * @param isRegistered whether a registration created the key. Otherwise a user or an older release
 *     wrote it, and it also applies to instances that were registered without any tags
 */
public record SharedMetadata(InstanceMetadata metadata, boolean isRegistered) {
  /** The prefix of the names of all metadata keys. */
  public static final String KEY_PREFIX = "service.";

  /** The JSON field for {@code isRegistered}, which older releases ignore. */
  private static final String REGISTERED = "registered";

  /**
   * Returns the key of a service.
   *
   * @throws RejectedException if the name of the service is too long for it
   */
  public static Key key(String product, String service) {
    return new Key(product, KEY_PREFIX + service);
  }

  /** Returns the JSON form that {@link #of} reads. */
  public JsonObject content() {
    JsonObject content = metadata.content();
    if (metadata.labels().meta().isEmpty()) { // Older releases always write both meta and tags.
      content = content.with("meta", JsonObject.EMPTY);
    }
    if (metadata.labels().tags().isEmpty()) {
      content = content.with("tags", JsonArray.EMPTY);
    }
    return isRegistered ? content.with(REGISTERED, JsonValue.of(true)) : content;
  }

  /** Parses the JSON form, which any member may have published. */
  public static SharedMetadata of(JsonObject content) {
    return new SharedMetadata(
        InstanceMetadata.of(content).withWarning(false),
        content.member(REGISTERED).equals(Optional.of(JsonValue.of(true))));
  }
}
