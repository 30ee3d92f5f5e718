package io.github.serfhandler.testkit;

import java.io.IOException;

/**
 * Defines how the fake Serf agent responds to one request. Runs on the thread of the request's
 * connection. As in a real Serf agent, a slow command blocks other commands on its connection, but
 * not other connections.
 */
@FunctionalInterface
public interface Answer {

  /**
   * Responds to the request.
   *
   * @throws IOException if the client has disconnected; the connection is then closed
   * @throws InterruptedException if the thread is interrupted while it waits; the fake agent itself
   *     never interrupts it
   */
  void to(Exchange exchange) throws IOException, InterruptedException;
}
