package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Authorship;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The Serf query {@code config_turn}, which the publisher sends repeatedly to drive a rolling
 * update. Immutable.
 *
 * <p>The payload has the JSON fields of {@code config_updated}, plus {@code t} (the window), {@code
 * n} (the batch), {@code f} and {@code i} (the publisher), {@code w} (the timeout in seconds), and
 * {@code d} and {@code m} (the number of updated nodes and of all nodes). If the message stages the
 * version on no node, or the content is too long, the hash {@code h} replaces the content. Nodes
 * fetch a long content from {@code f}.
 *
 * @param version the version; a deletion matches any content with this number and is used to abort
 *     its rolling update
 * @param content the content of the version; empty if the message stages it on no node or nodes
 *     must fetch it
 * @param window which nodes may stage the version, and which keep it
 * @param batch the batch number, starting at 1; 0 for a status request
 * @param from the publishing node, for display and for fetching the content
 * @param publisher an ID that distinguishes two publishers of the same version
 * @param timeout how long a node may take to become healthy
 * @param updatedNodes the number of nodes that have the version, for display
 * @param nodes the number of participating nodes; 0 if unknown
 * @param stoppedServices the services, as {@code PRODUCT/SERVICE}, that the version is meant to
 *     stop or reduce, so that nodes do not wait for them; the field {@code o}
 * @param isCauseUnclear whether failing checks may have another cause than the version; the field
 *     {@code u}
 */
public record BatchQuery(
    Key key,
    Version version,
    Optional<JsonObject> content,
    Window window,
    int batch,
    String from,
    String publisher,
    Duration timeout,
    long updatedNodes,
    long nodes,
    List<String> stoppedServices,
    boolean isCauseUnclear) {
  /** The name of the query in Serf. */
  public static final String NAME = ConfigEvent.BATCH.wireName();

  private static final String DELETION_HASH = "0".repeat(64);
  private static final int MAX_NAME = 128;
  private static final int MAX_BATCH = 10_000;
  private static final long MAX_TIMEOUT_SECONDS = 24 * 3600;

  /** Validates the values, which any member may have sent. */
  public BatchQuery {
    stoppedServices = List.copyOf(stoppedServices);
    boolean isValid =
        batch >= 0
            && batch <= MAX_BATCH
            && from.length() <= MAX_NAME
            && publisher.length() <= MAX_NAME
            && timeout.toSeconds() <= MAX_TIMEOUT_SECONDS;
    if (!isValid) {
      throw new RejectedException("invalid rolling update message: a number or a name is too long");
    }
  }

  /** Returns the progress of the rolling update. */
  RolloutProgress progress() {
    return new RolloutProgress(
        key, version.number(), updatedNodes, nodes, from, window.isRollback());
  }

  /**
   * Returns whether this query refers to the given version. A query that aborts a rolling update
   * matches by number alone.
   */
  boolean isAbout(Version other) {
    return version.equals(other) || (version.deleted() && version.number() == other.number());
  }

  /** Returns whether a node that needs the content must fetch it from the publisher. */
  boolean mustFetchContent() {
    return content.isEmpty() && !version.deleted() && window.needsContent();
  }

  /** Returns a copy with the content that the node has fetched. */
  BatchQuery withContent(JsonObject fetched) {
    return about(key, version, Optional.of(fetched));
  }

  /**
   * Returns this query as it applies to one key of a {@link CombinedUpdate}. A deletion is
   * represented by a stand-in, because a query with a deletion aborts a rolling update.
   */
  BatchQuery about(Update part) {
    return part.isDeletion()
        ? about(
            part.key(),
            new Version(version.number(), false, DELETION_HASH),
            Optional.of(JsonObject.EMPTY))
        : about(part.key(), part.version(), part.content());
  }

  /** Returns whether this is the query for a key that a {@link CombinedUpdate} deletes. */
  boolean isDeletion() {
    return version.sha256().equals(DELETION_HASH);
  }

  private BatchQuery about(Key key, Version version, Optional<JsonObject> content) {
    return new BatchQuery(
        key,
        version,
        content,
        window,
        batch,
        from,
        publisher,
        timeout,
        updatedNodes,
        nodes,
        stoppedServices,
        isCauseUnclear);
  }

  /** Returns the version as an update. The content must be present. */
  Update update() {
    return isDeletion()
        ? Update.ofDeletion(key, version.number())
        : new Update(key, version, Optional.of(content.orElseThrow()), Optional.empty());
  }

  /**
   * Returns the text that the publisher signs together with the version, so that no other member
   * can widen a batch.
   */
  public String signedText() {
    return window + ", " + batch;
  }

  /** Returns the message with the unsigned fields of {@link Signed}. */
  byte[] payload(Optional<String> signature, Authorship note, long base) {
    JsonObject.Builder message =
        JsonObject.builder()
            .put("p", key.product())
            .put("k", CombinedUpdate.wireName(key))
            .put("v", version.number());
    if (content.isPresent()) {
      message.put("c", content.get());
    } else {
      message.put("h", version.sha256());
    }
    message
        .put("t", window.toString())
        .put("n", batch)
        .put("f", from)
        .put("i", publisher)
        .put("w", timeout.toSeconds())
        .put("d", updatedNodes)
        .put("m", nodes);
    if (!stoppedServices.isEmpty()) {
      message.put("o", JsonArray.ofTexts(stoppedServices));
    }
    if (isCauseUnclear) {
      message.put("u", true);
    }
    // Nodes notice by themselves when the number of the update is published.
    if (base < version.number() - 1 || (base < Long.MAX_VALUE && CombinedUpdate.isMultiKey(key))) {
      message.put("b", base);
    }
    signature.ifPresent(text -> message.put("s", text));
    return note.addTo(message).build().compact().getBytes(StandardCharsets.UTF_8);
  }

  /**
   * A query as it was received, with its signature. Immutable.
   *
   * @param signature the signature over the version and {@link #signedText}
   * @param note a note for the history of each node
   * @param base see {@link RolloutCoordinator#follow}; the field {@code b}
   */
  record Signed(BatchQuery query, Optional<String> signature, Authorship note, long base) {}

  private static Version version(long number, String hash) {
    return hash.isEmpty() ? Version.ofDeletion(number) : new Version(number, false, hash);
  }

  /**
   * Parses a payload.
   *
   * @throws RejectedException if it is not valid
   */
  static Signed parse(byte[] payload) {
    try {
      JsonObject message = JsonValue.parseMessage(payload).asObject();
      Key key = CombinedUpdate.key(message.required("p").asText(), message.required("k").asText());
      long number = Update.number("v", message);
      Optional<JsonObject> content = message.member("c").map(JsonValue::asObject);
      Version version =
          content.isPresent()
              ? Update.of(key, number, content.get()).version()
              : version(number, message.required("h").asText());
      BatchQuery query =
          new BatchQuery(
              key,
              version,
              content,
              Window.parse(message.required("t").asText()),
              Math.toIntExact(message.required("n").asLong()),
              message.required("f").asText(),
              message.required("i").asText(),
              Duration.ofSeconds(message.required("w").asLong()),
              Json.number(message, "d"),
              Json.number(message, "m"),
              Json.texts(Json.array(message, "o")),
              message.member("u").isPresent());
      if (version.deleted() && query.window().stages()) {
        throw new RejectedException("invalid rolling update message: field c is missing");
      }
      return new Signed(
          query,
          message.member("s").map(JsonValue::asText),
          Authorship.of(message),
          message.member("b").map(JsonValue::asLong).orElse(Long.MAX_VALUE));
    } catch (JsonException | ArithmeticException e) {
      throw new RejectedException("invalid rolling update message: " + e.getMessage());
    }
  }
}
