package io.github.serfhandler.config.publish;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Announcement;
import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Preview;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * The payload of a Serf event or query about a key. Immutable. The payload of {@code
 * config_updated} is:
 *
 * <pre>{@code
 * {"p": "product1", "k": "security", "v": 12, "c": {"user": "myUser"}, "s": "SIGNATURE"}
 * }</pre>
 *
 * <p>The optional JSON fields are {@code s} (signature), {@code by} and {@code why} ({@link
 * Authorship}), {@code q} (no response wanted), {@code e} (the response should list incomplete
 * effects), {@code t} (see {@link #tentative}) and {@code o} (the key comes from a configuration
 * source). {@code config_deleted} has no {@code c}. {@code config_announced} has {@code h}, {@code
 * n} and {@code f} instead; see {@link Announcement}. Unknown fields are ignored.
 *
 * <p>{@link #parse} validates only the product, because a node ignores messages for other products
 * whatever they contain.
 */
public final class ConfigMessage {
  private static final String NO_ANSWER = "q";
  private static final String WITH_EFFECTS = "e";
  private static final String FROM_STORE = "o";
  private static final String TENTATIVE = "t";

  private final String product;
  private final JsonObject members;

  private ConfigMessage(String product, JsonObject members) {
    this.product = product;
    this.members = members;
  }

  /** Reads a payload. */
  public static ConfigMessage parse(byte[] payload) {
    JsonValue value;
    try {
      value = JsonValue.parseMessage(payload);
    } catch (JsonException e) {
      throw new RejectedException("not JSON: " + e.getMessage());
    }
    if (!(value instanceof JsonObject object)) {
      throw new RejectedException("not a JSON object with p, k, v and c");
    }
    return new ConfigMessage(Key.requireName("product", text("p", object)), object);
  }

  /** Returns the payload of a query to which nodes may respond with {@code pending}. */
  public static byte[] withEffects(Update update) {
    return payload(members(update).put(WITH_EFFECTS, true));
  }

  /**
   * Returns the payload for an update.
   *
   * @param wantsAnswer whether the receivers of a query should respond
   * @param fromStore whether the key comes from a configuration source
   */
  public static byte[] of(Update update, boolean wantsAnswer, boolean fromStore) {
    JsonObject.Builder message = members(update);
    if (fromStore) {
      message.put(FROM_STORE, true);
    }
    if (!wantsAnswer) {
      message.put(NO_ANSWER, true);
    }
    return payload(message);
  }

  /** Returns the payload for a source's update that applies only if its number is still free. */
  public static byte[] tentative(Update update) {
    return payload(members(update).put(FROM_STORE, true).put(TENTATIVE, true));
  }

  /** Returns the payload of {@code config_announced}. */
  public static byte[] of(Announcement announcement) {
    JsonObject.Builder message =
        members(announcement.key(), announcement.version(), announcement.signature())
            .put("h", announcement.version().sha256())
            .put("n", announcement.size())
            .put("f", announcement.holder());
    return payload(announcement.authorship().addTo(message));
  }

  /**
   * Returns the payload of {@code config_preview}. It has the content if requested, and otherwise
   * the hash {@code h}, which is empty for a deletion.
   *
   * @param signature the signature over {@link Preview#SIGNED_TEXT}, which cannot be used to
   *     publish the version
   */
  public static byte[] ofPreview(Update update, Optional<String> signature, boolean withContent) {
    JsonObject.Builder message = members(update.key(), update.version(), signature);
    if (withContent && update.content().isPresent()) {
      message.put("c", update.content().get());
    } else {
      message.put("h", update.version().sha256());
    }
    return payload(message);
  }

  /** Returns what a {@code config_preview} would do to this replica. */
  public Preview preview(LocalReplica replica) throws InterruptedException {
    if (members.member("c").isPresent()) {
      Update update = update();
      return replica.preview(update.key(), update.version(), signature(), Optional.of(update));
    }
    String hash = text("h", members);
    Version version = new Version(Update.number("v", members), hash.isEmpty(), hash);
    return replica.preview(key(), version, signature(), Optional.empty());
  }

  private static byte[] payload(JsonObject.Builder message) {
    return message.build().compact().getBytes(StandardCharsets.UTF_8);
  }

  private static JsonObject.Builder members(Update update) {
    JsonObject.Builder message =
        update.authorship().addTo(members(update.key(), update.version(), update.signature()));
    update.content().ifPresent(content -> message.put("c", content));
    return message;
  }

  private static JsonObject.Builder members(Key key, Version version, Optional<String> signature) {
    JsonObject.Builder message =
        JsonObject.builder()
            .put("p", key.product())
            .put("k", key.name())
            .put("v", version.number());
    return signature.isPresent() ? message.put("s", signature.get()) : message;
  }

  /** Returns the product of the key. */
  public String product() {
    return product;
  }

  /** Returns whether the message names the key of a {@link PurgeMarker}. Never throws. */
  public boolean isPurge() {
    return members.member("k").orElse(null) instanceof JsonText name
        && NameRules.isLegal(name.asText())
        && PurgeMarker.isKey(key());
  }

  /** Returns whether the sender of a query waits for responses. */
  public boolean wantsAnswer() {
    return members.member(NO_ANSWER).isEmpty();
  }

  /** Returns whether the sender understands {@code pending}; others expect only {@code ok}. */
  public boolean wantsEffects() {
    return members.member(WITH_EFFECTS).isPresent();
  }

  /** Returns whether the key comes from a configuration source. */
  public boolean isFromStore() {
    return members.member(FROM_STORE).isPresent();
  }

  /** See {@link #tentative}. */
  public boolean isTentative() {
    return members.member(TENTATIVE).isPresent();
  }

  /** Returns the update of a {@code config_updated}. */
  public Update update() {
    Key key = key();
    long number = Update.number("v", members);
    JsonValue content = members.member("c").orElse(null);
    if (content == null) {
      throw new RejectedException("c is missing");
    }
    if (!(content instanceof JsonObject object)) {
      throw new RejectedException("c is not an object");
    }
    return Update.of(key, number, object).withSignature(signature()).with(Authorship.of(members));
  }

  /** Returns the deletion of a {@code config_deleted}. */
  public Update deletion() {
    return Update.ofDeletion(key(), Update.number("v", members))
        .withSignature(signature())
        .with(Authorship.of(members));
  }

  /** Returns the content of a {@code config_announced}. */
  public Announcement announcement() {
    Key key = key();
    Version version = new Version(Update.number("v", members), false, text("h", members));
    long size = Update.number("n", members);
    return new Announcement(
        key, version, size, signature(), text("f", members), Authorship.of(members));
  }

  /** Returns the key. */
  public Key key() {
    return new Key(product, text("k", members));
  }

  private Optional<String> signature() {
    return members.member("s").isEmpty() ? Optional.empty() : Optional.of(text("s", members));
  }

  private static String text(String name, JsonObject members) {
    JsonValue value = members.member(name).orElse(null);
    if (value == null) {
      throw new RejectedException(name + " is missing");
    }
    if (!(value instanceof JsonText text)) {
      throw new RejectedException(name + " is not a string");
    }
    return text.asText();
  }

  @Override
  public String toString() {
    return "a message about " + product;
  }
}
