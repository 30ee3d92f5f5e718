package io.github.serfhandler.handler;

import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The base class of handlers. Override methods for member events, and register methods for user
 * events and queries in the constructor:
 *
 * <pre>{@code
 * final class WebHandler extends SerfHandler {
 *   WebHandler() {
 *     onEvent("deploy", this::deploy);
 *     onQuery("load", query -> Payload.ofText("0.42"));
 *   }
 *
 *   private void deploy(UserEvent event) throws IOException { ... }
 *
 *   @Override
 *   public void memberJoin(MemberEvent event) { ... }
 * }
 * }</pre>
 *
 * <p>An event name from the network can invoke only a registered method.
 *
 * <p>Each instance receives one call at a time, not always on the same thread, while other handlers
 * run in parallel. The writes of earlier calls are visible to later calls. An exception is logged
 * and counted, and the call is not retried. A call that takes longer than {@code handlers.timeout}
 * is interrupted.
 *
 * <p>Under {@code event}, Serf starts a new process, and thus a new instance, for each event. Under
 * {@code agent}, the instance lives as long as the process, and these guarantees apply:
 *
 * <ul>
 *   <li>User events and queries are delivered at most once, in the order in which the Serf agent
 *       sent them. They can be lost while serf-handler or its connection to the Serf agent is down,
 *       and when the handler's queue is full, in which case the oldest are dropped. Each loss is
 *       counted and logged.
 *   <li>Member events describe the difference between the members at the last call and the current
 *       members. Changes that cancel each other out are not delivered. After a start, all live
 *       members are delivered as joined.
 *   <li>Member events are not ordered relative to user events and queries.
 * </ul>
 */
public class SerfHandler implements Handler {
  private final Map<String, EventMethod> events = new ConcurrentHashMap<>();
  private final Map<String, QueryMethod> queries = new ConcurrentHashMap<>();
  private volatile @Nullable LocalNode node;

  /** Handles a user event. */
  @FunctionalInterface
  // Extends the deprecated interface so that a lambda selects one onEvent overload unambiguously.
  @SuppressWarnings("deprecation")
  public interface EventMethod extends io.github.serfhandler.handler.EventMethod {
    /**
     * Handles the event.
     *
     * @throws Exception on failure; the exception is logged and counted, and the next handler runs
     */
    @Override
    void handle(UserEvent event) throws Exception;
  }

  /** Responds to a query. */
  @FunctionalInterface
  @SuppressWarnings("deprecation")
  public interface QueryMethod extends io.github.serfhandler.handler.QueryMethod {
    /**
     * Responds to the query.
     *
     * @return the response; null or empty to send none
     * @throws Exception on failure; the exception is logged and counted, and the sender receives an
     *     error
     */
    @Override
    @Nullable Payload answer(QueryEvent query) throws Exception;
  }

  /** Creates a handler with no registered methods. */
  protected SerfHandler() {}

  /** Handles members that joined. */
  public void memberJoin(MemberEvent event) throws Exception {}

  /** Handles members that left gracefully. */
  public void memberLeave(MemberEvent event) throws Exception {}

  /** Handles members that stopped responding. */
  public void memberFailed(MemberEvent event) throws Exception {}

  /** Handles members with new tags or addresses. */
  public void memberUpdate(MemberEvent event) throws Exception {}

  /** Handles members that the Serf agent has reaped, usually a day after they failed or left. */
  public void memberReap(MemberEvent event) throws Exception {}

  /**
   * Registers a method for the user events with the given name. Call this in the constructor.
   *
   * @throws IllegalArgumentException if a method is already registered for this name
   */
  protected final void onEvent(String name, EventMethod method) {
    if (events.putIfAbsent(name, method) != null) {
      throw new IllegalArgumentException(name() + " already handles the user event " + name);
    }
  }

  /**
   * Registers a method for the queries with the given name. Call this in the constructor.
   *
   * @throws IllegalArgumentException if a method is already registered for this name
   */
  protected final void onQuery(String name, QueryMethod method) {
    if (queries.putIfAbsent(name, method) != null) {
      throw new IllegalArgumentException(name() + " already handles the query " + name);
    }
  }

  /**
   * Registers a method for user events.
   *
   * @deprecated Use {@link #onEvent(String, EventMethod)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  protected final void onEvent(String name, io.github.serfhandler.handler.EventMethod method) {
    onEvent(name, (EventMethod) method::handle);
  }

  /**
   * Registers a method for queries.
   *
   * @deprecated Use {@link #onQuery(String, QueryMethod)}.
   */
  @Deprecated(since = "0.1", forRemoval = false)
  protected final void onQuery(String name, io.github.serfhandler.handler.QueryMethod method) {
    onQuery(name, (QueryMethod) method::answer);
  }

  /**
   * Returns the local node.
   *
   * @throws IllegalStateException before the first event, for example in a constructor
   */
  protected final LocalNode node() {
    LocalNode current = node;
    if (current == null) {
      throw new IllegalStateException(
          name() + " calls node() before its first event; call it in a method that handles events");
    }
    return current;
  }

  /** Sets the node for a call that does not come through {@link #handle}. */
  final void attach(LocalNode where) {
    node = where;
  }

  /** Logs a line at INFO. */
  protected final void log(String text) {
    node().log(System.Logger.Level.INFO, name() + ": " + text);
  }

  /**
   * Parses a JSON payload.
   *
   * @throws HandlerException if it is not JSON; the message does not quote the payload
   */
  protected static JsonValue json(Payload payload) {
    try {
      return JsonValue.parseMessage(payload.bytes());
    } catch (JsonException e) {
      throw new HandlerException("the payload is not JSON: " + e.getMessage(), e);
    }
  }

  /** Returns a payload with JSON on one line. */
  protected static Payload payload(JsonValue value) {
    return Payload.ofText(value.compact());
  }

  /** Returns the simple name of the class; for an anonymous class, its full name. */
  @Override
  public String name() {
    String name = getClass().getSimpleName();
    return name.isEmpty() ? getClass().getName() : name;
  }

  /** Returns whether this handler has registered or overridden a method for the event. */
  @Override
  public boolean wants(SerfEvent event) {
    if (event instanceof MemberEvent members) {
      return overrides(members.type());
    } else if (event instanceof UserEvent user) {
      return events.containsKey(user.name());
    }
    return event instanceof QueryEvent query && queries.containsKey(query.name());
  }

  private boolean overrides(MemberEvent.Type type) {
    String method =
        switch (type) {
          case JOIN -> "memberJoin";
          case LEAVE -> "memberLeave";
          case FAILED -> "memberFailed";
          case UPDATE -> "memberUpdate";
          case REAP -> "memberReap";
        };
    try {
      return getClass().getMethod(method, MemberEvent.class).getDeclaringClass()
          != SerfHandler.class;
    } catch (NoSuchMethodException e) {
      throw new IllegalStateException(e); // Cannot happen: this class declares the method.
    }
  }

  @Override
  public final @Nullable Payload handle(SerfEvent event, LocalNode where) throws Exception {
    node = where;
    if (event instanceof MemberEvent members) {
      switch (members.type()) {
        case JOIN -> memberJoin(members);
        case LEAVE -> memberLeave(members);
        case FAILED -> memberFailed(members);
        case UPDATE -> memberUpdate(members);
        case REAP -> memberReap(members);
      }
    } else if (event instanceof UserEvent user) {
      EventMethod method = events.get(user.name());
      if (method != null) {
        method.handle(user);
      }
    } else if (event instanceof QueryEvent query) {
      QueryMethod method = queries.get(query.name());
      return method == null ? null : method.answer(query);
    }
    return null;
  }
}
