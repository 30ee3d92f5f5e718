package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.util.TimedExchange;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/**
 * An HTTP/1.1 client for serf-handler's own servers, over TCP or a Unix socket. Immutable. Each
 * request has its own connection, and the response ends with that connection. Health checks do not
 * use this client, because they must not block a thread.
 *
 * <p>Clients of other servers, such as Docker and Consul, send HTTP/1.0 with {@link #request}, and
 * read a {@link ClientResponse}.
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

    private final int status;

    StatusException(int status, byte[] response) {
      super(new String(response, 0, Math.min(response.length, MAX_HEAD_BYTES), ISO_8859_1));
      this.status = status;
      this.isRateLimited = status == 429;
      this.isForbidden = status == 403;
    }

    /** Returns the status; 0 if the response is empty or is not HTTP. */
    public int status() {
      return status;
    }
  }

  /** Sends a request and returns the body of the response, or throws a {@link StatusException}. */
  public byte[] send(SocketAddress server, String host, String method, String path, byte[] body)
      throws IOException, InterruptedException {
    List<String> headers =
        List.of("Host: " + host, "Content-Length: " + body.length, "Connection: close");
    byte[] request = request(method + " " + path + " HTTP/1.1", headers, body);
    byte[] bytes = TimedExchange.run(server, request, MAX_HEAD_BYTES + maxBodyBytes, timeout);
    try {
      ClientResponse response = ClientResponse.read(new ByteArrayInputStream(bytes));
      int status = response.head().startsWith("HTTP/1.1 ") ? response.status() : 0;
      if (status != 200) {
        throw new StatusException(status, bytes);
      }
      // One array of the right size, because a body can have many megabytes.
      return Arrays.copyOfRange(bytes, bytes.length - response.body().available(), bytes.length);
    } catch (EOFException | ProtocolException e) {
      throw new StatusException(0, bytes);
    }
  }

  /** Encodes a request line, at least one header, and a body. */
  public static byte[] request(String line, List<String> headers, byte[] body) {
    byte[] head = (line + "\r\n" + String.join("\r\n", headers) + "\r\n\r\n").getBytes(UTF_8);
    return ByteBuffer.allocate(head.length + body.length).put(head).put(body).array();
  }
}
