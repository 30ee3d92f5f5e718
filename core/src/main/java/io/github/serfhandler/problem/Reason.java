package io.github.serfhandler.problem;

import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Why a service is out of rotation, is unreachable, or a change is not applied yet. Immutable.
 *
 * <p>Code decides by the {@link #code} and the fields; a field that the code does not use is empty.
 * {@link #text} is only for people, and can be reworded freely: messages between nodes are written
 * by {@code LegacyReasons}, which has its own sentences.
 *
 * @param address for {@code UNREACHABLE}, the address and port that the consumer tried; for a
 *     connection failure, the instance's address if that differs from the address of its node
 * @param verbatim text that is shown in place of the code's sentence, such as the output of a check
 *     or a sentence that its sender has truncated
 */
public record Reason(
    Code code,
    String subject,
    String address,
    @Nullable Instant since,
    String detail,
    @Nullable Reason cause,
    String verbatim) {
  /** The absence of a reason. */
  public static final Reason NONE = other("");

  /** The kinds of reasons. */
  public enum Code {
    /** The service was drained at {@code since}; {@code detail} is the operator's note. */
    DRAINED,
    /** The machine has been shutting down since {@code since}, which drains it until its boot. */
    SHUTDOWN,
    /** Another program or a person has put the service into the Serf tag {@code down}. */
    SET_BY_HAND,
    /** The drain has ended, and the service returns when its next check passes. */
    AWAITING_CHECK,
    /** The service is healthy again, but the Serf tags do not say so yet. */
    RETURNING,
    /** A check has been failing from {@code since} on; {@code detail} is its output. */
    CHECK_FAILED,
    /** Like {@link #CHECK_FAILED}, but the port has only just closed, as it does in a restart. */
    PORT_CLOSED,
    /** Like {@link #CHECK_FAILED}, but the service is new, and has not passed its checks yet. */
    STARTING,
    /** The drained service {@code subject} stays in rotation because it fails open. */
    FAIL_OPEN,
    /** A consumer cannot reach the service {@code subject}, because of {@code cause}. */
    UNREACHABLE,
    /** The first connection is in progress. */
    CONNECTING,
    /** The connection was refused. */
    REFUSED,
    /** The instance accepts connections, but its response, {@code detail}, fails a check. */
    BAD_RESPONSE,
    /** A change, of the key {@code subject} if given, waits for the command {@code detail}. */
    WAITING,
    /** Free text, which no code interprets. */
    OTHER
  }

  public static Reason of(Code code) {
    return verbatim(code, "");
  }

  public static Reason of(Code code, String subject, String detail) {
    return new Reason(code, subject, "", null, detail, null, "");
  }

  public static Reason since(Code code, Instant since, String detail) {
    return new Reason(code, "", "", since, detail, null, "");
  }

  public static Reason unreachable(String service, String address, Reason cause) {
    return new Reason(Code.UNREACHABLE, service, address, null, "", cause, "");
  }

  public static Reason verbatim(Code code, String text) {
    return new Reason(code, "", "", null, "", null, text);
  }

  public static Reason other(String text) {
    return verbatim(Code.OTHER, text);
  }

  /** Returns this connection failure for an instance that has an address of its own. */
  public Reason at(String ownAddress) {
    return new Reason(code, subject, ownAddress, since, detail, cause, verbatim);
  }

  /** Returns whether this is {@link #NONE}. */
  public boolean isEmpty() {
    return equals(NONE);
  }

  /** Returns whether a user or the shutdown of the machine has drained a service. */
  public boolean isDrain() {
    return code == Code.DRAINED || code == Code.SHUTDOWN;
  }

  /** Returns whether a service is out of rotation on purpose, or returns without help. */
  public boolean isPlanned() {
    return switch (code) {
      case DRAINED, SHUTDOWN, SET_BY_HAND, AWAITING_CHECK, RETURNING -> true;
      default -> false;
    };
  }

  /** Returns the text for people; empty for {@link #NONE}. */
  public String text() {
    return text("the consumer");
  }

  /** Returns the text for people, with the name of the consumer that cannot reach a service. */
  public String text(String consumer) {
    String at = address.isEmpty() ? "" : " at " + address;
    if (!verbatim.isEmpty()) {
      return verbatim + at;
    }
    String note = detail.isEmpty() ? "" : ": " + detail;
    return switch (code) {
      case DRAINED -> "drained since " + since + note;
      case SHUTDOWN -> "drained since " + since + ", because the machine is shutting down";
      case SET_BY_HAND -> "added to the Serf tag down manually";
      case AWAITING_CHECK -> "undrained; waiting for a passing check";
      case RETURNING -> "its checks pass again; it returns to rotation within seconds";
      case CHECK_FAILED -> "check failed at " + since + note;
      case PORT_CLOSED -> "check failed at " + since + note + " (it may be restarting)";
      case STARTING -> "check failed at " + since + note + " (it may be starting)";
      case FAIL_OPEN -> subject + " stays in rotation because no instance is healthy (fail-open)";
      case UNREACHABLE ->
          isConnecting()
              ? consumer + " is still connecting to " + subject + at
              : consumer + " cannot reach " + subject + at + ": " + cause().text();
      case CONNECTING -> "connecting";
      case REFUSED -> "connection refused" + at;
      case BAD_RESPONSE -> "the instance responds " + detail + at;
      case WAITING -> (subject.isEmpty() ? "" : subject + ": ") + "waiting for " + detail;
      case OTHER -> at;
    };
  }

  /** Returns whether a consumer has no result yet for a service, which is not a failure. */
  public boolean isConnecting() {
    return code == Code.UNREACHABLE && cause().code() == Code.CONNECTING;
  }

  /** Returns the underlying reason, or {@link #NONE}. */
  @Override
  public Reason cause() {
    return cause == null ? NONE : cause;
  }

  // Written out, because linking the generated methods would slow down each start.
  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof Reason that
            && code.equals(that.code)
            && subject.equals(that.subject)
            && address.equals(that.address)
            && Objects.equals(since, that.since)
            && detail.equals(that.detail)
            && Objects.equals(cause, that.cause)
            && verbatim.equals(that.verbatim));
  }

  @Override
  public int hashCode() {
    return Objects.hash(code, subject, address, since, detail, cause, verbatim);
  }
}
