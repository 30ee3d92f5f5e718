package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;

/**
 * An HTTP/1.1 client for serf-handler's own servers, over TCP or a Unix socket. Immutable. Each
 * request has its own connection, and the response ends with that connection. Health checks do not
 * use this client, because they must not block a thread.
 *
 * @param maxBodyBytes how much of a response body is read at least
 * @param timeout the limit for a request without progress, as in {@link TimedExchange#run}
 */
public record BlockingHttpClient(int maxBodyBytes, Duration timeout) {
  private static final int MAX_HEAD_BYTES = 4 * 1024;

  /** A response that has another status than 200 or is not HTTP. The message is its beginning. */
  public static final class StatusException extends IOException {
    /** Whether the status is 403. */
    public final boolean isForbidden;

    /** Whether the status is 429. */
    public final boolean isRateLimited;

    StatusException(String start) {
      super(start);
      this.isRateLimited = start.startsWith("HTTP/1.1 429 ");
      this.isForbidden = start.startsWith("HTTP/1.1 403 ");
    }

    /** Returns the status; 0 if the response is empty or is not HTTP. */
    public int status() {
      String start = String.valueOf(getMessage());
      return start.matches("(?s)HTTP/1\\.1 \\d{3} .*") ? Integer.parseInt(start, 9, 12, 10) : 0;
    }
  }

  /** Sends a request and returns the body of the response, or throws a {@link StatusException}. */
  public byte[] send(SocketAddress server, String host, String method, String path, byte[] body)
      throws IOException, InterruptedException {
    byte[] head =
        "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %s\r\nConnection: close\r\n\r\n"
            .formatted(method, path, host, body.length)
            .getBytes(ISO_8859_1);
    byte[] request = ByteBuffer.allocate(head.length + body.length).put(head).put(body).array();
    byte[] response = TimedExchange.run(server, request, MAX_HEAD_BYTES + maxBodyBytes, timeout);
    String start = new String(response, 0, Math.min(response.length, MAX_HEAD_BYTES), ISO_8859_1);
    int end = start.indexOf("\r\n\r\n");
    if (!start.startsWith("HTTP/1.1 200 ") || end < 0) {
      throw new StatusException(start);
    }
    return Arrays.copyOfRange(response, end + 4, response.length);
  }
}
