package io.github.serfhandler.http;

import java.util.concurrent.CompletionStage;

/**
 * Handles the requests to a route of an {@link HttpServer}. Called by several threads concurrently.
 */
@FunctionalInterface
public interface RequestHandler {
  /**
   * Returns the response, which completes later for a long-polling request. Must not block.
   *
   * @throws HttpException to reject the request
   */
  CompletionStage<ServerResponse> handle(ServerRequest request);
}
