package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * What a node says about a lent version. Immutable.
 *
 * @param usesKey whether a file or a rule of the node uses the key, and its services work
 * @param turn the turn in which it got the version; 0 if it does not have it, or not for all keys
 *     that go together
 * @param seconds for how long all has worked, with the lent version or, once it was given back,
 *     with the old one; -1 if something does not work yet
 * @param reason what does not work, also if it did not before, or why the node rejects the version
 *     or has given it back; which service is drained if it could have the version; may be empty
 * @param isFaulty whether the node has had this content, and it did not work or somebody has taken
 *     it back
 * @param isNew whether no value of the key is published on the node
 */
public record BatchResponse(
    State state,
    boolean usesKey,
    int turn,
    long seconds,
    String reason,
    boolean isFaulty,
    boolean isNew) {
  /** Whether a node has the version. */
  public enum State {
    /** It accepts the version and does not have it. */
    READY,
    /** It has the version from another publisher, which may have ended. */
    BUSY,
    /** It does not have the content yet, which is too long for a message. */
    FETCHING,
    /** It does not accept the version. */
    REJECTED,
    /** It has a newer version, or another one is on its way. */
    OTHER,
    /** It has the version. */
    LENT,
    /** It had the version, and never takes it again. */
    RETURNED
  }

  /** The state of several keys together is the last one of these. */
  private static final List<State> SEVERITY =
      List.of(
          State.READY,
          State.LENT,
          State.FETCHING,
          State.RETURNED,
          State.BUSY,
          State.OTHER,
          State.REJECTED);

  private static final int MAX_REASON = 300;

  /** How an answer begins with which a node rejects any message. */
  private static final String ERROR = "error: ";

  /** Limits the length of the reason, so that an answer fits. */
  public BatchResponse {
    reason = SafeText.shorten(SafeText.replace(reason, ' '), MAX_REASON);
  }

  /** Creates one about a content without a known fault, and a key that has a value. */
  public BatchResponse(State state, boolean usesKey, int turn, long seconds, String reason) {
    this(state, usesKey, turn, seconds, reason, false, false);
  }

  /**
   * Joins the answers about the keys of a {@link ChangeSet}: the worst one counts.
   *
   * @param answers at least one, by the names of the keys, which a reason begins with; the name of
   *     the only key of a set is empty
   */
  static BatchResponse join(Map<String, BatchResponse> answers) {
    Map.Entry<String, BatchResponse> worst =
        Collections.max(
            answers.entrySet(),
            Map.Entry.comparingByValue(
                Comparator.<BatchResponse>comparingInt(one -> SEVERITY.indexOf(one.state))
                    .thenComparing(one -> -one.seconds)));
    BatchResponse one = worst.getValue();
    boolean isPart =
        one.state == State.LENT
            && answers.values().stream().anyMatch(each -> each.state == State.READY);
    return new BatchResponse(
        one.state,
        one.usesKey,
        isPart ? 0 : one.turn,
        one.seconds,
        one.reason.isEmpty() || worst.getKey().isEmpty()
            ? one.reason
            : worst.getKey() + ": " + one.reason,
        answers.values().stream().anyMatch(BatchResponse::isFaulty),
        answers.values().stream().allMatch(BatchResponse::isNew));
  }

  /** Returns whether the node has the version of some keys that go together, but not of all. */
  boolean hasPart() {
    return state == State.LENT && turn == 0;
  }

  /** Returns this with the service that is drained, if the node could have the version. */
  BatchResponse withDrained(String service) {
    return state == State.READY && reason.isEmpty()
        ? new BatchResponse(state, usesKey, turn, seconds, service, isFaulty, isNew)
        : this;
  }

  /** Returns the same if something does not work yet that the node does not know of. */
  BatchResponse pending(String why) {
    return new BatchResponse(state, usesKey, turn, -1, why, isFaulty, isNew);
  }

  /** Returns the same with more in its reason, if it has one. */
  BatchResponse adding(String more) {
    return reason.isEmpty()
        ? this
        : new BatchResponse(state, usesKey, turn, seconds, reason + "; " + more, isFaulty, isNew);
  }

  /** Returns whether all has worked for so long. */
  boolean worksFor(long atLeast) {
    return seconds >= atLeast;
  }

  /** Returns the payload of the answer. */
  public byte[] payload() {
    return JsonObject.builder()
        .put("turn", state.name().toLowerCase(Locale.ROOT))
        .put("uses", usesKey)
        .put("n", turn)
        .put("works", seconds)
        .put("why", reason)
        .put("bad", isFaulty)
        .put("new", isNew)
        .build()
        .compact()
        .getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Parses an answer.
   *
   * @throws RejectedException if it is none, for example because another program has answered
   */
  public static BatchResponse parse(byte[] payload) {
    String text = new String(payload, StandardCharsets.UTF_8);
    if (text.startsWith(ERROR)) {
      String reason = text.lines().findFirst().orElse("").substring(ERROR.length()).strip();
      return new BatchResponse(State.REJECTED, false, 0, -1, reason);
    }
    try {
      JsonObject answer = JsonValue.parseMessage(payload).asObject();
      String name = answer.required("turn").asText();
      for (State state : State.values()) {
        if (state.name().equalsIgnoreCase(name)) {
          return new BatchResponse(
              state,
              answer.required("uses").asBoolean(),
              Math.toIntExact(answer.required("n").asLong()),
              answer.required("works").asLong(),
              answer.required("why").asText(),
              answer.member("bad").map(JsonValue::asBoolean).orElse(false),
              answer.member("new").map(JsonValue::asBoolean).orElse(false));
        }
      }
      throw new RejectedException("not an answer about a turn");
    } catch (JsonException | ArithmeticException e) {
      throw new RejectedException("not an answer about a turn: " + e.getMessage());
    }
  }
}
