package io.github.serfhandler.haproxy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A web server that returns its address and port. Requests for /slow wait until the test releases
 * them, and those for /error get the status 500.
 */
final class TestWebServer implements AutoCloseable {
  private final HttpServer server;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final CountDownLatch asked = new CountDownLatch(1);
  private final CountDownLatch released = new CountDownLatch(1);

  private final AtomicInteger blocked = new AtomicInteger();
  private volatile int status = 200;
  private volatile boolean isHanging;

  private TestWebServer(String host) throws IOException {
    server = HttpServer.create(new InetSocketAddress(host, 0), 0);
    server.setExecutor(threads);
    server.createContext("/", this::answer);
    server.start();
  }

  static TestWebServer start(String host) {
    try {
      return new TestWebServer(host);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  String host() {
    return server.getAddress().getAddress().getHostAddress();
  }

  int port() {
    return server.getAddress().getPort();
  }

  /** Sets the status of all further responses. */
  void respondWith(int next) {
    status = next;
  }

  /** Makes all further requests wait like those for /slow. */
  void hang() {
    isHanging = true;
  }

  /** Returns how many requests have had to wait. */
  int blocked() {
    return blocked.get();
  }

  /** Waits for a slow request. */
  void awaitSlow() throws InterruptedException {
    asked.await();
  }

  /** Lets the blocked requests for /slow complete. */
  void release() {
    released.countDown();
  }

  /** Sends a request to a port of 127.0.0.1 over a new connection and returns the body. */
  static String get(int port, String path) {
    return get(InetAddress.getLoopbackAddress(), port, path);
  }

  static String get(InetAddress client, int port, String path) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port, client, 0)) {
      socket.setSoTimeout(60_000);
      String request = "GET " + path + " HTTP/1.0\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      byte[] answer = socket.getInputStream().readAllBytes();
      String text = new String(answer, StandardCharsets.US_ASCII);
      return text.substring(text.indexOf("\r\n\r\n") + 4);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void answer(HttpExchange exchange) throws IOException {
    if (isHanging || exchange.getRequestURI().getPath().equals("/slow")) {
      blocked.incrementAndGet();
      asked.countDown();
      try {
        released.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    byte[] body = host().getBytes(StandardCharsets.US_ASCII);
    int code = exchange.getRequestURI().getPath().equals("/error") ? 500 : status;
    if (exchange.getRequestMethod().equals("HEAD")) {
      exchange.getResponseHeaders().set("Server", host());
      exchange.sendResponseHeaders(code, -1);
    } else {
      exchange.sendResponseHeaders(code, body.length);
      exchange.getResponseBody().write(body);
    }
    exchange.close();
  }

  @Override
  public void close() {
    released.countDown();
    server.stop(0);
    threads.shutdownNow();
  }
}
