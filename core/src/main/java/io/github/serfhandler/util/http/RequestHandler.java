package io.github.serfhandler.util.http;

import java.util.concurrent.CompletionStage;

/** Answers the requests to a route of an {@link HttpServer}, by several threads at a time. */
@FunctionalInterface
public interface RequestHandler {
  /**
   * Returns the response, or a later one for a request that waits. Must not wait itself.
   *
   * @throws HttpException to reject the request
   */
  CompletionStage<ServerResponse> handle(ServerRequest request);
}
