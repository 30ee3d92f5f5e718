package io.github.serfhandler.config.publish;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.util.List;
import java.util.Optional;

/**
 * Tells the nodes to fetch a change set from the peer port. Immutable.
 *
 * <p>It is sent as a {@code config_digest} without items, which makes 0.2.0 pull the whole product:
 *
 * <pre>{@code
 * {"f": 1, "p": "shop", "n": "web1", "i": [], "set": "change.set.3fa9c2d1.200"}
 * }</pre>
 *
 * @param holder a node that has the set; empty if none is known
 */
public record SetAnnouncement(String product, ChangeSetId set, String holder) {
  /** Reads the payload of a digest; empty if it announces no set. */
  public static Optional<SetAnnouncement> parse(byte[] payload) {
    try {
      JsonValue digest = JsonValue.parseMessage(payload);
      String product = Key.requireName("product", Json.text(digest, "p"));
      return ChangeSetId.ofKey(Json.text(digest, "set"))
          .map(set -> new SetAnnouncement(product, set, Json.text(digest, "n")));
    } catch (JsonException | RejectedException e) {
      return Optional.empty(); // Any member can send invalid digests.
    }
  }

  /** Returns the key that stands for the set. */
  public Key key() {
    return set.key(product);
  }

  /** Broadcasts this announcement. */
  public void send(SerfClient client) {
    JsonObject digest =
        JsonObject.builder()
            .put("f", 1)
            .put("p", product)
            .put("n", holder)
            .put("i", JsonArray.of(List.of()))
            .put("set", key().name())
            .build();
    client.event(ConfigEvent.DIGEST.wireName(), Payload.of(digest.line()));
  }

  @Override
  public String toString() {
    return set + " of " + product;
  }
}
