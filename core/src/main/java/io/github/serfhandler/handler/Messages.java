package io.github.serfhandler.handler;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.publish.ConfigEvent;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Describes and classifies events and handler results for logs and status output. The descriptions
 * contain names from the network without escaping; the logger makes them printable.
 */
public final class Messages {
  /** The message for an event that no handler handles. */
  public static final String NOT_HANDLED = "event not handled";

  private static final int MAX_MEMBERS = 5;
  private static final int MAX_NAME_LENGTH = 200;
  private static final int MAX_FAILURE_LENGTH = 1000;

  private Messages() {}

  /** Describes an event: {@code member-join web2 (1 member)}, {@code user event deploy}. */
  public static String of(SerfEvent event) {
    if (event instanceof UserEvent user) {
      return "user event " + SafeText.shorten(user.name(), MAX_NAME_LENGTH);
    }
    if (event instanceof QueryEvent query) {
      return "query " + SafeText.shorten(query.name(), MAX_NAME_LENGTH);
    }
    if (event instanceof UnknownEvent unknown) {
      return SafeText.shorten(unknown.event(), MAX_NAME_LENGTH)
          + ", an event unknown to this version";
    }
    return event instanceof MemberEvent members ? of(members) : "a gap between events";
  }

  private static String of(MemberEvent event) {
    List<Member> members = event.members();
    StringBuilder text = new StringBuilder(event.type().word());
    for (int i = 0; i < members.size() && i < MAX_MEMBERS; i++) {
      text.append(i == 0 ? " " : ", ")
          .append(SafeText.shorten(members.get(i).name(), MAX_NAME_LENGTH));
    }
    if (members.size() > MAX_MEMBERS) {
      text.append(" and ").append(members.size() - MAX_MEMBERS).append(" more");
    }
    text.append(" (").append(members.size());
    return text.append(members.size() == 1 ? " member)" : " members)").toString();
  }

  /**
   * Returns whether this is a periodic internal event, which is too frequent to be worth logging.
   */
  public static boolean isRoutine(SerfEvent event) {
    String name = name(event);
    return event instanceof UserEvent
        ? name.equals(ConfigEvent.DIGEST.wireName())
        : name.equals(ConfigEvent.STATUS.wireName()) || name.equals(ConfigEvent.BATCH.wireName());
  }

  /** Returns whether this is a message of serf-handler itself, such as {@code config_updated}. */
  public static boolean isInternal(SerfEvent event) {
    String name = name(event);
    for (ConfigEvent kind : ConfigEvent.values()) {
      if (kind.wireName().equals(name)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns whether the event publishes a new version of a key or deletes a key. Scripts may react
   * to such events.
   */
  public static boolean isPublication(SerfEvent event) {
    String name = name(event);
    return name.equals(ConfigEvent.UPDATED.wireName())
        || name.equals(ConfigEvent.DELETED.wireName());
  }

  /** Returns whether the event publishes or deletes per-instance metadata. */
  static boolean isInstanceMetadata(SerfEvent event) {
    Key key = publishedKey(event);
    return key != null && NodeMetadata.isKey(key.name());
  }

  /** Returns whether the event publishes a {@link PurgeMarker}. */
  static boolean isPurge(SerfEvent event) {
    Key key = publishedKey(event);
    return key != null && PurgeMarker.isKey(key);
  }

  private static @Nullable Key publishedKey(SerfEvent event) {
    Payload payload =
        event instanceof UserEvent user
            ? user.payload()
            : event instanceof QueryEvent query ? query.payload() : Payload.EMPTY;
    try {
      return isPublication(event) ? ConfigMessage.parse(payload.bytes()).key() : null;
    } catch (RejectedException e) {
      return null;
    }
  }

  private static String name(SerfEvent event) {
    if (event instanceof UserEvent user) {
      return user.name();
    }
    return event instanceof QueryEvent query ? query.name() : "";
  }

  /** Explains that no handler is registered for these roles. */
  public static String noHandler(List<String> roles) {
    return roles.isEmpty()
        ? "no handler: this node has no role, and none is registered for the role "
            + SerfHandlerProxy.DEFAULT
        : "no handler for role " + String.join(", ", roles);
  }

  /** Describes a call: {@code WebHandler failed after 3 ms: IllegalStateException: no file}. */
  public static String of(HandlerCall call) {
    String text = call + (call.failed() ? " after " : " in ") + call.duration().toMillis() + " ms";
    Throwable failure = call.failure().orElse(null);
    // The message of an InterruptedException adds nothing to the outcome.
    boolean explains =
        failure instanceof HandlerException || call.outcome() == HandlerCall.Outcome.FAILED;
    return failure != null && explains ? text + ": " + of(failure) : text;
  }

  /**
   * Describes a failure by its class name and message, or by its message alone if it is a {@link
   * HandlerException}.
   */
  public static String of(Throwable failure) {
    String message = message(failure);
    if (failure instanceof HandlerException && message != null && !message.isBlank()) {
      return message;
    }
    String name = failure.getClass().getSimpleName();
    String kind = name.isEmpty() ? failure.getClass().getName() : name;
    return message == null || message.isBlank() ? kind : kind + ": " + message;
  }

  private static @Nullable String message(Throwable failure) {
    try {
      String message = failure.getMessage();
      return message == null ? null : SafeText.shorten(message, MAX_FAILURE_LENGTH);
    } catch (RuntimeException e) {
      return null; // getMessage() of a user's exception class has a bug.
    }
  }

  /**
   * Returns the error response to a query for which a handler failed and no other handler
   * responded.
   */
  public static Payload failedAnswer(QueryEvent query, String node) {
    return Payload.ofText(
        ResponseToken.ERROR.write(
            query.name() + " failed on " + node + "; see the log on that node"));
  }

  /**
   * Returns the message, for the query's sender and the log, that a response exceeds Serf's size
   * limit.
   */
  public static String tooLong(Payload answer) {
    return "the response of " + answer.size() + " bytes exceeds Serf's limit";
  }
}
