package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.json.JsonNumber;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonText;
import io.github.serfhandler.json.JsonValue;
import java.util.Locale;
import java.util.Optional;

/**
 * The entry for one service in a node's service record, without its endpoint. Immutable.
 *
 * @param isInTags whether the node's Serf tags also list the service, in which case operators can
 *     change it there
 * @param reason why the service is in this state, in one line; empty if it is healthy
 * @param since when the state began, in seconds since 1970; 0 if unknown
 * @param metadata the metadata that the application registered
 * @param share identifies the local user who registered the service without a token; otherwise
 *     empty. It is not sent to other nodes
 */
public record RecordedService(
    State state,
    boolean isInTags,
    String reason,
    long since,
    InstanceMetadata metadata,
    String share) {
  /** Maximum length of a reason, in characters. */
  public static final int MAX_REASON = 200;

  private static final String STATE = "state";
  private static final String IN_TAGS = "svc";
  private static final String REASON = "reason";
  private static final String SINCE = "since";

  /** The state of a service, which determines whether it is in rotation. */
  public enum State {
    WORKS,
    /** In rotation, although a check has the status warning. */
    WARNS,
    FAILS,
    /** Out of rotation, and excluded from fail-open. */
    STARTING,
    DRAINED;

    private static final State[] ALL = values();

    /** Returns whether the service is out of rotation. */
    public boolean isDown() {
      return compareTo(FAILS) >= 0;
    }

    private String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** Parses a state. An unknown state from a newer release is treated as failing. */
    private static State of(String word) {
      for (State one : ALL) {
        if (one.word().equals(word)) {
          return one;
        }
      }
      return FAILS;
    }
  }

  /** Creates an entry that is not attributed to a local user. */
  public RecordedService(
      State state, boolean isInTags, String reason, long since, InstanceMetadata metadata) {
    this(state, isInTags, reason, since, metadata, "");
  }

  /** Returns a copy that is attributed to a local user. */
  public RecordedService of(String user) {
    return new RecordedService(state, isInTags, reason, since, metadata, user);
  }

  /** Returns a copy with other metadata. */
  RecordedService with(InstanceMetadata other) {
    return new RecordedService(state, isInTags, reason, since, other, share);
  }

  /**
   * Returns whether two entries are equal except for their reason and local user. Such a difference
   * is not replicated, unless it is in the reason of a drain.
   */
  boolean equalsIgnoringReason(RecordedService other) {
    return state == other.state
        && isInTags == other.isInTags
        && (state != State.DRAINED || reason.equals(other.reason))
        && since == other.since
        && metadata.equals(other.metadata);
  }

  /** Returns the JSON object that {@link #parse} reads. */
  String text() {
    JsonObject json = metadata.withWarning(false).content().with(STATE, JsonValue.of(state.word()));
    json = isInTags ? json.with(IN_TAGS, JsonValue.of(true)) : json;
    json = reason.isEmpty() ? json : json.with(REASON, JsonValue.of(reason));
    json = since == 0 ? json : json.with(SINCE, JsonValue.of(since));
    return new String(json.canonical(), UTF_8);
  }

  /** Parses an entry written by another node, ignoring invalid fields. */
  static RecordedService parse(String text) {
    JsonObject json = JsonValue.parse(text).asObject();
    State state = State.of(text(json, STATE));
    return new RecordedService(
        state,
        json.member(IN_TAGS).equals(Optional.of(JsonValue.of(true))),
        SafeText.shorten(SafeText.replace(text(json, REASON), ' '), MAX_REASON),
        json.member(SINCE).orElse(null) instanceof JsonNumber number ? seconds(number.text()) : 0,
        InstanceMetadata.of(json).withWarning(state == State.WARNS));
  }

  private static String text(JsonObject json, String name) {
    return json.member(name).orElse(null) instanceof JsonText text ? text.asText() : "";
  }

  private static long seconds(String number) {
    try {
      return Long.parseLong(number);
    } catch (NumberFormatException e) {
      return 0;
    }
  }
}
