package io.github.serfhandler.rollout;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.MessageSize;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * A node's response to a {@link BatchQuery}: the state of the staged version on that node.
 * Immutable.
 *
 * @param usesKey whether a file or a rule on the node uses the key and the node's services are
 *     healthy
 * @param batch the batch in which the node staged the version; 0 if it has not staged it, or only
 *     for some keys of a change set
 * @param seconds how long the node has been healthy with the staged version or, after a rollback,
 *     with the old version; -1 if it is not healthy yet, or {@link #RELAPSED}
 * @param reason what is unhealthy (even if it was unhealthy before), why the node rejected or
 *     rolled back the version, or, if the node is ready, which service is drained; may be empty
 * @param isFaulty whether this content has previously failed on the node or was rolled back
 *     manually
 * @param isNew whether the node has no published value for the key
 * @param evidence what the node has observed with the staged version; empty if it has not staged
 *     the version, or runs an earlier release
 */
public record BatchResponse(
    State state,
    boolean usesKey,
    int batch,
    long seconds,
    String reason,
    boolean isFaulty,
    boolean isNew,
    Optional<Evidence> evidence) {

  /**
   * What a node's health with a staged version is based on. Immutable.
   *
   * @param isUsed whether a file, rule, handler, program or watcher has used the value
   * @param isChecked whether a health check has passed since the change
   * @param isOnlyRead whether only a handler or a client of the HTTP API has received the value
   */
  public record Evidence(boolean isUsed, boolean isChecked, boolean isOnlyRead) {
    public Evidence(boolean isUsed, boolean isChecked) {
      this(isUsed, isChecked, false);
    }

    private static Evidence of(JsonObject answer) {
      return new Evidence(
          answer.required("used").asBoolean(),
          answer.required("checked").asBoolean(),
          answer.required("read").asBoolean());
    }

    private Evidence and(Evidence other) {
      return new Evidence(
          isUsed && other.isUsed, isChecked && other.isChecked, isOnlyRead || other.isOnlyRead);
    }
  }

  /** The state of the version on the node. */
  public enum State {
    /** The node accepts the version but has not staged it. */
    READY,
    /** The node has staged the version for another publisher, which may have exited. */
    BUSY,
    /** The node is still fetching the content, which is too long for a message. */
    FETCHING,
    /** The node rejects the version. */
    REJECTED,
    /** The node has a newer version, or the rolling update of another version is in progress. */
    OTHER,
    /** The node has staged the version. The name of the constant is part of the wire format. */
    LENT,
    /** The node has rolled the version back and will never stage it again. */
    RETURNED
  }

  /**
   * The states in ascending order of severity. A change set has the most severe state of its keys.
   */
  private static final List<State> SEVERITY =
      List.of(
          State.READY,
          State.LENT,
          State.FETCHING,
          State.RETURNED,
          State.BUSY,
          State.OTHER,
          State.REJECTED);

  /** The value of {@code seconds} while a check fails that had passed with the staged version. */
  static final long RELAPSED = -2;

  private static final int MIN_REASON = 20;
  private static final int MAX_REASON = 300;

  /** What Serf's 1,024 bytes leave beside the other fields, its envelope and the node's name. */
  private static final int MAX_REASON_BYTES = 640;

  /** Shortens the reason so that the response fits Serf's size limit. */
  public BatchResponse {
    reason = shorten(reason, 0);
  }

  /** Shortens a reason so that the given number of ASCII characters can still be added. */
  private static String shorten(String reason, int reserved) {
    String safe = SafeText.replace(reason, ' ');
    int length = Math.max(MIN_REASON, MAX_REASON - reserved);
    String text = SafeText.shorten(safe, length);
    while (length > MIN_REASON
        && MessageSize.of(JsonValue.of(text)) >= MAX_REASON_BYTES - reserved) {
      length -= MIN_REASON / 2;
      text = SafeText.shorten(safe, length);
    }
    return text;
  }

  /** Appends a remedy to a reason, which is shortened so that no response cuts the remedy off. */
  static String withRemedy(Key key, String reason, String remedy) {
    String added = key.name() + ": ...; " + remedy; // See join().
    return shorten(reason, added.length()) + "; " + remedy;
  }

  /** Creates a response for a content with no known fault and a key that already has a value. */
  public BatchResponse(State state, boolean usesKey, int batch, long seconds, String reason) {
    this(state, usesKey, batch, seconds, reason, false, false, Optional.empty());
  }

  /**
   * Combines the responses for the keys of a {@link CombinedUpdate}. The worst response takes
   * precedence.
   *
   * @param answers at least one response, by key name. The name is prefixed to a reason that not
   *     all keys share
   */
  static BatchResponse join(Map<String, BatchResponse> answers) {
    Map.Entry<String, BatchResponse> worst =
        Collections.max(
            answers.entrySet(),
            Map.Entry.comparingByValue(
                Comparator.<BatchResponse>comparingInt(one -> SEVERITY.indexOf(one.state))
                    .thenComparingLong(one -> -one.seconds)));
    BatchResponse one = worst.getValue();
    boolean isPart =
        one.state == State.LENT
            && answers.values().stream().anyMatch(each -> each.state == State.READY);
    return new BatchResponse(
        one.state,
        one.usesKey,
        isPart ? 0 : one.batch,
        one.seconds,
        answers.values().stream().allMatch(each -> each.reason.equals(one.reason))
                || one.reason.isEmpty()
            ? one.reason
            : worst.getKey() + ": " + one.reason,
        answers.values().stream().anyMatch(BatchResponse::isFaulty),
        answers.values().stream().allMatch(BatchResponse::isNew),
        answers.values().stream().flatMap(each -> each.evidence.stream()).reduce(Evidence::and));
  }

  /** Returns whether the node has staged the version for only some keys of a change set. */
  boolean isPartlyStaged() {
    return state == State.LENT && batch == 0;
  }

  /**
   * Returns a copy with the drained service as its reason, if the state is {@code READY} and there
   * is no other reason.
   */
  BatchResponse withDrained(String service) {
    return state == State.READY && reason.isEmpty() ? with(seconds, service) : this;
  }

  /**
   * Returns a copy that is marked as not healthy yet, for a reason that the node itself does not
   * know.
   */
  BatchResponse pending(String why) {
    return with(-1, why);
  }

  private BatchResponse with(long healthy, String why) {
    return new BatchResponse(state, usesKey, batch, healthy, why, isFaulty, isNew, evidence);
  }

  BatchResponse with(Evidence found) {
    return new BatchResponse(
        state, usesKey, batch, seconds, reason, isFaulty, isNew, Optional.of(found));
  }

  /** Returns a copy with text appended to the reason. An empty reason stays empty. */
  BatchResponse adding(String more) {
    return reason.isEmpty() ? this : with(seconds, reason + "; " + more);
  }

  /** Returns the reason for people, whereas {@link #reason} is its form in messages. */
  String reasonText() {
    return LegacyReasons.readPending(reason).text();
  }

  /** Returns whether the node has been healthy for at least the given number of seconds. */
  boolean isHealthyFor(long atLeast) {
    return seconds >= atLeast;
  }

  /** Returns the payload of the response. */
  public byte[] payload() {
    JsonObject.Builder json =
        JsonObject.builder()
            .put("turn", state.name().toLowerCase(Locale.ROOT))
            .put("uses", usesKey)
            .put("n", batch)
            .put("works", seconds)
            .put("why", reason)
            .put("bad", isFaulty)
            .put("new", isNew);
    evidence.ifPresent(
        it -> json.put("used", it.isUsed).put("checked", it.isChecked).put("read", it.isOnlyRead));
    return json.build().compact().getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Parses a response.
   *
   * @throws RejectedException if it is invalid, for example because another program responded
   */
  public static BatchResponse parse(byte[] payload) {
    String error =
        ResponseToken.ERROR.read(new String(payload, StandardCharsets.UTF_8)).orElse(null);
    if (error != null) {
      String reason = error.lines().findFirst().orElse("").strip();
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
              Json.isTrue(answer, "bad"),
              Json.isTrue(answer, "new"),
              answer.member("used").map(used -> Evidence.of(answer)));
        }
      }
      throw new RejectedException("invalid response to a rolling update message");
    } catch (JsonException | ArithmeticException e) {
      throw new RejectedException(
          "invalid response to a rolling update message: " + e.getMessage());
    }
  }
}
