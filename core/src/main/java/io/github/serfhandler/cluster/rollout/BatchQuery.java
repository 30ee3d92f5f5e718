package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * What a publisher asks the nodes again and again while a version is on its way: the query {@code
 * config_turn}. Immutable. The payload has the members of {@code config_updated}, and {@code t}
 * (the window), {@code n} (the turn), {@code f} and {@code i} (the publisher), {@code w} (the
 * timeout in seconds), {@code d} and {@code m} (how many of all nodes have the version). A message
 * that lends the version to nobody has its hash {@code h} in place of the content, and so has each
 * one about a content that is too long: the nodes fetch it from {@code f}.
 *
 * @param version a deletion stands for any content with this number, to end its rollout
 * @param content the content of the version; empty in a message that lends it to nobody, or if
 *     nodes have to fetch it
 * @param window who may take it, and who keeps it
 * @param turn the number of the turn, from 1; 0 for a question
 * @param from the node where it is published, for people and to fetch the content
 * @param publisher tells two publishers of the same version from each other
 * @param timeout how long a node may take until all works
 * @param having how many nodes have the version, for people
 * @param nodes how many nodes take part; 0 if that is not known
 */
public record BatchQuery(
    Key key,
    Version version,
    Optional<JsonObject> content,
    Window window,
    int turn,
    String from,
    String publisher,
    Duration timeout,
    long having,
    long nodes) {
  /** The name of the query in Serf. */
  public static final String NAME = ConfigEvent.TURN.wireName();

  private static final int MAX_NAME = 128;
  private static final int MAX_TURN = 10_000;
  private static final long MAX_TIMEOUT_SECONDS = 24 * 3600;

  /** Checks the values, which can come from any member. */
  public BatchQuery {
    boolean isValid =
        turn >= 0
            && turn <= MAX_TURN
            && from.length() <= MAX_NAME
            && publisher.length() <= MAX_NAME
            && timeout.toSeconds() <= MAX_TIMEOUT_SECONDS;
    if (!isValid) {
      throw new RejectedException("not a turn: a number or a name is too long");
    }
  }

  /** Returns how far the version is. */
  RolloutProgress progress() {
    return new RolloutProgress(key, version.number(), having, nodes, from, window.isReturn());
  }

  /** Returns whether this is about a version: who ends a rollout only needs to know its number. */
  boolean isAbout(Version other) {
    return version.equals(other) || (version.deleted() && version.number() == other.number());
  }

  /** Returns whether a node that has to read the version must fetch its content. */
  boolean isOffered() {
    return content.isEmpty() && !version.deleted() && window.needsContent();
  }

  /** Returns this message with the content that the node has fetched. */
  BatchQuery withContent(JsonObject fetched) {
    return new BatchQuery(
        key, version, Optional.of(fetched), window, turn, from, publisher, timeout, having, nodes);
  }

  /**
   * Returns this message once for each key of its {@link ChangeSet}. One about several keys names
   * them only in its content, so without that there are none.
   *
   * @throws RejectedException if the set is not valid
   */
  List<BatchQuery> parts() {
    if (!ChangeSet.isSeveral(key)) {
      return List.of(this);
    }
    return content.isEmpty()
        ? List.of()
        : ChangeSet.ofSeveral(update()).updates().stream().map(this::about).toList();
  }

  private BatchQuery about(Update part) {
    return new BatchQuery(
        part.key(),
        part.version(),
        part.content(),
        window,
        turn,
        from,
        publisher,
        timeout,
        having,
        nodes);
  }

  /** Returns the version as an update; only if this has its content. */
  Update update() {
    return Update.of(key, version.number(), content.orElseThrow());
  }

  /** Returns what the publisher signs beside the version, so that nobody else can widen a turn. */
  public String signedText() {
    return window + ", " + turn;
  }

  /** Returns the payload of the query. */
  public byte[] payload(Optional<String> signature) {
    JsonObject.Builder message =
        JsonObject.builder()
            .put("p", key.product())
            .put("k", ChangeSet.wireName(key))
            .put("v", version.number());
    if (content.isPresent()) {
      message.put("c", content.get());
    } else {
      message.put("h", version.sha256());
    }
    message
        .put("t", window.toString())
        .put("n", turn)
        .put("f", from)
        .put("i", publisher)
        .put("w", timeout.toSeconds())
        .put("d", having)
        .put("m", nodes);
    signature.ifPresent(text -> message.put("s", text));
    return message.build().compact().getBytes(StandardCharsets.UTF_8);
  }

  /**
   * A message as it came. Immutable.
   *
   * @param signature over the version and {@link #signedText}
   */
  record Signed(BatchQuery query, Optional<String> signature) {}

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
      Key key = ChangeSet.key(message.required("p").asText(), message.required("k").asText());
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
              message.member("d").map(JsonValue::asLong).orElse(0L),
              message.member("m").map(JsonValue::asLong).orElse(0L));
      if (version.deleted() && query.window().lends()) {
        throw new RejectedException("not a turn: c is missing");
      }
      return new Signed(query, message.member("s").map(JsonValue::asText));
    } catch (JsonException | ArithmeticException e) {
      throw new RejectedException("not a turn: " + e.getMessage());
    }
  }
}
