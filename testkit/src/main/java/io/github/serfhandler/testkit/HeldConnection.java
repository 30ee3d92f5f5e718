package io.github.serfhandler.testkit;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;

/**
 * Both ends of a TCP connection through a proxy. Confined to one thread.
 *
 * @param received what the server has read from the connection when accepting it
 */
public record HeldConnection(Socket client, Socket server, String received)
    implements AutoCloseable {
  private static final int TIMEOUT_MILLIS = 60_000;

  /** Sends a request to a proxy's port on loopback, and accepts it at a server. */
  public static HeldConnection open(int port, String request, ServerSocket listener)
      throws IOException {
    Socket client = new Socket(InetAddress.getLoopbackAddress(), port);
    client.setSoTimeout(TIMEOUT_MILLIS);
    client.getOutputStream().write(request.getBytes(ISO_8859_1));
    listener.setSoTimeout(TIMEOUT_MILLIS);
    while (true) {
      Socket server = listener.accept();
      server.setSoTimeout(TIMEOUT_MILLIS);
      String received = receive(server);
      if (!received.isEmpty()) {
        return new HeldConnection(client, server, received);
      }
      server.close(); // This was a health check.
    }
  }

  /** Returns whether data from the server still reaches the client. */
  public boolean isOpen() {
    return respond("x");
  }

  /** Sends a response, and returns whether the client has received anything. */
  public boolean respond(String text) {
    try {
      server.getOutputStream().write(text.getBytes(ISO_8859_1));
      return !receive(client).isEmpty();
    } catch (SocketException e) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String receive(Socket socket) throws IOException {
    try {
      byte[] bytes = new byte[4096];
      return new String(bytes, 0, Math.max(0, socket.getInputStream().read(bytes)), ISO_8859_1);
    } catch (SocketException e) {
      return "";
    }
  }

  @Override
  public void close() throws IOException {
    client.close();
    server.close();
  }
}
