package io.github.serfhandler.http;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;

/**
 * An HTTP/1 response whose body is not chunked and ends with the connection. Not thread-safe.
 *
 * @param head the status line and the headers, each followed by a line feed
 * @param body the rest of the stream
 */
public record ClientResponse(int status, String head, InputStream body) {
  private static final int MAX_HEAD_BYTES = 16 * 1024;

  /**
   * Reads a response up to the start of its body.
   *
   * @throws EOFException if the stream ends before the body
   * @throws ProtocolException if the response is not HTTP, or its headers are too long
   */
  public static ClientResponse read(InputStream response) throws IOException {
    InputStream in = new BufferedInputStream(response);
    String head = readHead(in);
    if (!head.matches("(?s)HTTP/1\\.[01] \\d{3}\\b.*")) {
      throw new ProtocolException("the response is not HTTP");
    }
    return new ClientResponse(Integer.parseInt(head, 9, 12, 10), head, in);
  }

  private static String readHead(InputStream in) throws IOException {
    StringBuilder head = new StringBuilder();
    for (int count = 0; count < MAX_HEAD_BYTES; count++) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException("the connection was closed");
      } else if (next == '\n' && (head.isEmpty() || head.charAt(head.length() - 1) == '\n')) {
        return head.toString();
      } else if (next != '\r') {
        head.append((char) next);
      }
    }
    throw new ProtocolException("the headers of the response are too long");
  }
}
