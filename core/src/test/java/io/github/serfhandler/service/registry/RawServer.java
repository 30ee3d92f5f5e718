package io.github.serfhandler.service.registry;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;

/** A TCP server that responds to each request with whatever the test specifies. Thread-safe. */
public final class RawServer implements AutoCloseable {
  /** Writes a response, regardless of the request. */
  public interface Answer {
    void send(OutputStream out) throws IOException, InterruptedException;
  }

  private final ServerSocket server;
  private volatile Answer answer;
  private volatile String path = "";

  public RawServer(Answer first) throws IOException {
    this(new ServerSocket(0, 50, InetAddress.getLoopbackAddress()), first);
  }

  public RawServer(ServerSocket server, Answer first) {
    this.server = server;
    this.answer = first;
    start(this::accept);
  }

  /** Returns a response that consists of exactly the given text. */
  public static Answer text(String text) {
    return out -> out.write(text.getBytes(ISO_8859_1));
  }

  public static Answer status(String status) {
    return text("HTTP/1.1 " + status + "\r\nContent-Length: 2\r\n\r\nok");
  }

  public void answer(Answer next) {
    answer = next;
  }

  public String endpoint() {
    return "127.0.0.1:" + server.getLocalPort();
  }

  /** Returns the path of the last request. */
  public String path() {
    return path;
  }

  private static void start(Runnable task) {
    Thread thread = new Thread(task, "raw-server");
    thread.setDaemon(true);
    thread.start();
  }

  private void accept() {
    while (!server.isClosed()) {
      try {
        Socket socket = server.accept();
        start(() -> serve(socket));
      } catch (IOException e) {
        return; // The server socket was closed.
      }
    }
  }

  private void serve(Socket socket) {
    try (socket) {
      InputStream in = socket.getInputStream();
      StringBuilder request = new StringBuilder();
      for (int next = in.read(); next >= 0; next = in.read()) {
        request.append((char) next);
        if (request.toString().endsWith("\r\n\r\n")) {
          path = request.toString().split(" ", -1)[1];
          answer.send(socket.getOutputStream());
          return;
        }
      }
    } catch (IOException | InterruptedException e) {
      // The client has closed the connection.
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
