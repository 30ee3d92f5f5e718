package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.network.ui.Dashboard;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Serves the dashboard's files with data supplied by a test, so that a state that a real cluster
 * needs minutes to reach is available immediately. Thread-safe.
 */
final class CannedDashboard implements AutoCloseable {
  private static final int POLL_SECONDS = 2;
  private static final Map<String, String> TYPES =
      Map.of(
          "html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

  private final Map<String, String> data = new ConcurrentHashMap<>();
  private final HttpServer server;

  /** Starts to serve a state, which never changes. */
  CannedDashboard(String state) throws IOException {
    data.put("state", state);
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::answer);
    server.start();
  }

  /** Sets the JSON response to requests for {@code data/NAME}. */
  void answer(String name, String json) {
    data.put(name, json);
  }

  private void answer(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath().substring(1);
    if (path.equals("data/state") && !exchange.getRequestURI().getQuery().contains("index=0")) {
      CompletableFuture.delayedExecutor(POLL_SECONDS, TimeUnit.SECONDS)
          .execute(() -> endPoll(exchange));
      return;
    }
    byte[] body;
    if (path.startsWith("data/")) {
      body = data.getOrDefault(path.substring("data/".length()), "{}").getBytes(UTF_8);
    } else {
      try (InputStream file = Dashboard.class.getResourceAsStream(path)) {
        body = file.readAllBytes();
      }
    }
    String type = TYPES.getOrDefault(path.substring(path.lastIndexOf('.') + 1), "text/plain");
    exchange.getResponseHeaders().add("Content-Type", type + "; charset=utf-8");
    exchange.sendResponseHeaders(200, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  /** Ends a long poll without a change. Otherwise, the page would report a daemon that hangs. */
  private static void endPoll(HttpExchange exchange) {
    try (exchange) {
      exchange.sendResponseHeaders(200, 0);
      exchange.getResponseBody().write("{\"index\": 1}".getBytes(UTF_8));
    } catch (IOException e) {
      // The browser has left the page.
    }
  }

  /** Returns the address of the page. */
  String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort() + "/index.html";
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
