package io.github.serfhandler.testkit;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;

/** Both ends of a TCP connection through a proxy. Confined to one thread. */
public record HeldConnection(Socket client, Socket server) implements AutoCloseable {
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
      if (receives(server)) {
        return new HeldConnection(client, server);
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
      return receives(client);
    } catch (SocketException e) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static boolean receives(Socket socket) throws IOException {
    try {
      return socket.getInputStream().read(new byte[4096]) > 0;
    } catch (SocketException e) {
      return false;
    }
  }

  @Override
  public void close() throws IOException {
    client.close();
    server.close();
  }
}
