package io.github.serfhandler.handler;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfEvent;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Handles Serf events. The implementations are {@link SerfHandler}, which users extend, and {@link
 * ScriptHandler}. A handler is called by one thread at a time, but not always by the same thread.
 * The thread is interrupted when a call exceeds its timeout.
 */
public interface Handler {
  /**
   * Returns the name that appears in logs and status output, for example {@code WebHandler}. The
   * name must not change.
   */
  String name();

  /**
   * Returns the maximum duration of one call; empty to use the setting {@code handlers.timeout}.
   */
  default Optional<Duration> timeout() {
    return Optional.empty();
  }

  /**
   * Returns whether this handler should be called for an event; true by default. Any thread may
   * call this method, and it must be fast.
   */
  default boolean wants(SerfEvent event) {
    return true;
  }

  /**
   * Returns whether the sender of a query receives an error response if this handler fails; true by
   * default.
   */
  default boolean tellsAskers() {
    return true;
  }

  /**
   * Handles an event.
   *
   * @param event a member event, a user event or a query
   * @param node the local node
   * @return the response to a query; null or empty to send none
   * @throws HandlerException for an expected failure that the exception's message explains
   * @throws InterruptedException if the call was interrupted
   * @throws Exception for any other failure, which is logged as a bug
   */
  @Nullable Payload handle(SerfEvent event, LocalNode node) throws Exception;
}
