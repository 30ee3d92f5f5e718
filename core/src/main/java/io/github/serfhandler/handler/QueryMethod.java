package io.github.serfhandler.handler;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import org.jspecify.annotations.Nullable;

/**
 * Responds to a query.
 *
 * @deprecated Use {@link SerfHandler.QueryMethod}.
 */
@Deprecated(since = "0.1", forRemoval = false)
@FunctionalInterface
public interface QueryMethod {
  /** Returns the response; null to send none. */
  @Nullable Payload answer(QueryEvent query) throws Exception;
}
