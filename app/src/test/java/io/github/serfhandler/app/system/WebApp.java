package io.github.serfhandler.app.system;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** A web server that returns its address and port, as an instance of a service. Thread-safe. */
final class WebApp implements AutoCloseable {
  private final HttpServer server;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final AtomicLong served = new AtomicLong();
  private final AtomicReference<@Nullable Hold> hold = new AtomicReference<>();

  /** A request that waits until the test releases it. */
  private record Hold(CountDownLatch came, CountDownLatch released) {}

  private WebApp(String host, int port) throws IOException {
    server = HttpServer.create(new InetSocketAddress(host, port), 0);
    server.setExecutor(threads);
    server.createContext("/", this::answer);
    server.start();
  }

  /** Starts a server on a free port of this address. */
  static WebApp start(String host) {
    return start(host, 0);
  }

  private static WebApp start(String host, int port) {
    try {
      return new WebApp(host, port);
    } catch (IOException e) {
      throw new UncheckedIOException("starting a web server at " + host, e);
    }
  }

  /** Stops the server and starts another one at the same address and port. */
  WebApp restart() {
    close();
    return start(server.getAddress().getHostString(), port());
  }

  int port() {
    return server.getAddress().getPort();
  }

  /**
   * Returns {@code ADDR:PORT}, which is both the server's response body and its name in load
   * balancers.
   */
  String endpoint() {
    return server.getAddress().getAddress().getHostAddress() + ":" + port();
  }

  /** Returns the number of answered requests. */
  long served() {
    return served.get();
  }

  /** Delays the next request, waits for it, and returns an action that releases it. */
  Runnable holdOne() throws InterruptedException {
    Hold next = new Hold(new CountDownLatch(1), new CountDownLatch(1));
    hold.set(next);
    next.came().await();
    return next.released()::countDown;
  }

  private void answer(HttpExchange exchange) throws IOException {
    Hold held = hold.getAndSet(null);
    if (held != null) {
      held.came().countDown();
      try {
        held.released().await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    byte[] body = endpoint().getBytes(StandardCharsets.US_ASCII);
    try (exchange) {
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
    }
    served.incrementAndGet();
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
