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
 * What the record of a node says about one of its services, beyond its place. Immutable.
 *
 * @param isInTags whether the tags of the node name it, too: then people can change it there
 * @param reason why it is in this state, in one line; empty if it works
 * @param since when the state began, in seconds since 1970; 0 if that is unknown
 * @param metadata what its application has registered
 * @param share names the local user who has registered it without a token; empty for all others.
 *     Other nodes do not get it
 */
public record RecordedService(
    State state,
    boolean isInTags,
    String reason,
    long since,
    InstanceMetadata metadata,
    String share) {
  /** The longest reason, in characters. */
  public static final int MAX_REASON = 200;

  private static final String STATE = "state";
  private static final String IN_TAGS = "svc";
  private static final String REASON = "reason";
  private static final String SINCE = "since";

  /** Whether a service is in use. */
  public enum State {
    WORKS,
    /** In use, though a check warns. */
    WARNS,
    FAILS,
    /** Out of rotation, and excluded from fail-open. */
    STARTING,
    DRAINED;

    private static final State[] ALL = values();

    /** Returns whether nobody uses the service. */
    public boolean isDown() {
      return compareTo(FAILS) >= 0;
    }

    private String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** An unknown state of a later version is one that does not work. */
    private static State of(String word) {
      for (State one : ALL) {
        if (one.word().equals(word)) {
          return one;
        }
      }
      return FAILS;
    }
  }

  /** Creates one that belongs to no local user. */
  public RecordedService(
      State state, boolean isInTags, String reason, long since, InstanceMetadata metadata) {
    this(state, isInTags, reason, since, metadata, "");
  }

  /** Returns the same in the share of a local user. */
  public RecordedService of(String user) {
    return new RecordedService(state, isInTags, reason, since, metadata, user);
  }

  /** Returns the same with other metadata. */
  RecordedService with(InstanceMetadata other) {
    return new RecordedService(state, isInTags, reason, since, other, share);
  }

  /** Returns whether nobody has to know the difference to an earlier state: only words differ. */
  boolean isLike(RecordedService other) {
    return state == other.state
        && isInTags == other.isInTags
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

  /** Reads what another node has written; ignores what is not as it should be. */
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
