package io.github.serfhandler.haproxy;

import io.github.serfhandler.files.LiveUpdate.DeniedException;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.UnixDomainSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Sends commands to HAProxy's runtime socket. Each line uses its own connection, which HAProxy
 * closes after the response (management guide, 9.3, non-interactive mode). Thread-safe.
 */
final class RuntimeSocket {
  static final int MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

  private final Path socket;
  private final Duration timeout;

  /**
   * Creates a client for a socket.
   *
   * @param timeout the timeout of each command
   */
  RuntimeSocket(Path socket, Duration timeout) {
    this.socket = socket;
    this.timeout = timeout;
  }

  /**
   * Runs commands in order.
   *
   * @throws LiveUpdateException if HAProxy rejects a command; the later commands do not run
   */
  void run(List<String> commands) throws LiveUpdateException, InterruptedException {
    for (String command : commands) {
      String reply = send(command);
      // The response to an address change differs between versions, so the address is read back
      // instead.
      if (!command.contains(" addr ") && !reply.isBlank()) {
        throw new LiveUpdateException(
            ("HAProxy rejects \"%s\": %s; check that its configuration is the one written by"
                    + " serf-handler, and that the socket has level admin")
                .formatted(command, RuntimeResponses.excerpt(reply)));
      }
    }
  }

  /** Sends a command and returns the response. */
  String send(String command) throws LiveUpdateException, InterruptedException {
    try {
      byte[] request = (command + "\n").getBytes(StandardCharsets.US_ASCII);
      byte[] answer =
          TimedExchange.run(
              UnixDomainSocketAddress.of(socket), request, MAX_RESPONSE_BYTES + 1, timeout);
      if (answer.length > MAX_RESPONSE_BYTES) {
        throw new LiveUpdateException(
            "the response exceeds 16 MiB at "
                + socket
                + "; check that this is HAProxy's stats socket");
      }
      return new String(answer, StandardCharsets.ISO_8859_1);
    } catch (SocketTimeoutException e) {
      throw new LiveUpdateException(
          "HAProxy does not respond at %s within %d ms; check that it is not stopped or overloaded"
              .formatted(socket, timeout.toMillis()),
          e);
    } catch (IOException e) {
      if (Files.notExists(socket)) {
        throw new NoSocketException(
            ("cannot connect to HAProxy at %s: the socket is missing; check that HAProxy "
                    + "is running with this stats socket")
                .formatted(socket),
            e);
      }
      String message =
          ("cannot connect to HAProxy at %s: %s; check that HAProxy is running with this"
                  + " stats socket, and that this user may write to it")
              .formatted(socket, RuntimeResponses.excerpt(String.valueOf(e.getMessage())));
      if (!Files.isWritable(socket)) {
        throw new DeniedException(message, e);
      }
      // The kernel refuses the connection if the process that created the socket has exited.
      throw e instanceof ConnectException
          ? new NotRunningException(message, e)
          : new LiveUpdateException(message, e);
    }
  }
}
