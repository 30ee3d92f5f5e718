package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;

/**
 * A web server that performs the steps in a request's path, such as {@code /200/half/reset}, and
 * then closes the connection. Thread-safe.
 */
final class ScriptedWebServer implements AutoCloseable {
  /** The step {@code pause} takes one permit. */
  final Semaphore resume = new Semaphore(0);

  private final ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
  private final ExecutorService threads = Executors.newCachedThreadPool();

  ScriptedWebServer() throws IOException {
    threads.execute(this::accept);
  }

  int port() {
    return listener.getLocalPort();
  }

  private void accept() {
    try {
      while (true) {
        Socket connection = listener.accept();
        threads.execute(() -> serve(connection));
      }
    } catch (IOException e) {
      threads.shutdownNow(); // The listener is closed.
    }
  }

  private void serve(Socket connection) {
    try (connection) {
      BufferedReader in =
          new BufferedReader(new InputStreamReader(connection.getInputStream(), US_ASCII));
      String request = in.lines().takeWhile(line -> !line.isEmpty()).toList().get(0);
      // HAProxy 2.6 loses a body that arrives after it has read interim and final headers together.
      for (String step : request.split(" ", -1)[1].substring(1).split("(?<!00)/|/(?!body)", -1)) {
        switch (step) {
          case "close" -> connection.close();
          case "reset" -> connection.setSoLinger(true, 0);
          case "pause" -> resume.acquire();
          default -> connection.getOutputStream().write(text(step).getBytes(US_ASCII));
        }
      }
    } catch (IOException expected) {
      // HAProxy has given up on the request.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static String text(String step) {
    return switch (step) {
      case "body" -> "body";
      case "200/body", "500/body" -> text(step.substring(0, 3)) + "body";
      case "half" -> "bo";
      case "junk" -> "junk\r\n\r\n";
      case "chunk" -> "HTTP/1.1 200 X\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n";
      case "100", "103" -> "HTTP/1.1 " + step + " X\r\n\r\n";
      case "101" -> "HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: test\r\n\r\n";
      default -> "HTTP/1.1 " + step + " X\r\nConnection: close\r\nContent-Length: 4\r\n\r\n";
    };
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
