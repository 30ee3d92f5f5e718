package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class HttpServerTest {
  private static final RecordingLog LOG = new RecordingLog();

  private static final CompletableFuture<ServerResponse> LATER = new CompletableFuture<>();
  private static HttpServer server;
  private static HttpServer guarded;

  @BeforeAll
  static void start() throws IOException {
    server = server(Optional.empty());
    guarded = server(Optional.of("öffne dich"));
  }

  @AfterAll
  static void stop() {
    server.close();
    guarded.close();
  }

  private static HttpServer server(Optional<String> token) throws IOException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                token,
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            LOG);
    server.route("GET", "/v1/kv/", request -> text(request.path() + request.query()));
    server.route("GET", "/v1/kv/later", request -> LATER);
    server.route("PUT", "/v1/kv/", request -> text(new String(request.body(), UTF_8)));
    server.route(
        "GET", "/fault", request -> CompletableFuture.failedFuture(new Error("on purpose")));
    server.route("GET", "/long", request -> text("0123456789".repeat(200)));
    server.openRoute("GET", "/ui/", request -> text("a file"));
    server.openRoute("GET", "/health/live", request -> text("ok"));
    server.openRoute("GET", "/", request -> text(String.valueOf(request.header("accept"))));
    server.start();
    return server;
  }

  private static CompletableFuture<ServerResponse> text(String text) {
    return CompletableFuture.completedFuture(ServerResponse.text(200, text));
  }

  /**
   * Sends a request with the given request line and headers, and returns the whole response as a
   * string.
   */
  private static String send(HttpServer to, String lines) throws IOException {
    try (Socket socket = new Socket(to.address().getAddress(), to.address().getPort())) {
      String head = lines.replace("\n", "\r\n") + "\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(head.getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  private static String get(HttpServer to, String path, String... headers) throws IOException {
    String lines = headers.length == 0 ? "Host: 127.0.0.1" : String.join("\n", headers);
    return send(to, "GET " + path + " HTTP/1.1\n" + lines);
  }

  @Test
  void compressesLongBodiesForClientsThatAcceptIt() throws IOException {
    assertThat(get(server, "/long", "Host: localhost", "Accept-Encoding: deflate, gzip;q=0.5"))
        .contains("Content-Encoding: gzip\r\n", "Vary: Accept-Encoding\r\n")
        .hasSizeLessThan(500);
    for (String refused :
        new String[] {"X: gzip", "Accept-Encoding: br", "Accept-Encoding: gzip;q=0"}) {
      assertThat(get(server, "/long", "Host: localhost", refused))
          .doesNotContain("Content-Encoding")
          .endsWith("0123456789\n");
    }
    assertThat(get(server, "/health/live", "Host: localhost", "Accept-Encoding: gzip"))
        .endsWith("\r\n\r\nok\n");
  }

  @Test
  void choosesTheLongestRoute() throws IOException {
    assertThat(get(server, "/v1/kv/a/b%20c?x=1&x=%C3%BC&y"))
        .startsWith("HTTP/1.1 200 ")
        .contains("Content-Type: text/plain; charset=utf-8\r\n")
        .endsWith("\r\n\r\n/v1/kv/a/b c{x=[1, ü], y=[]}\n");
    assertThat(get(server, "/v1/kvs")).startsWith("HTTP/1.1 404 ");
    assertThat(get(server, "/health/live/x")).startsWith("HTTP/1.1 404 ");
    assertThat(get(server, "/", "Host: localhost", "Accept: a/b")).endsWith("Optional[a/b]\n");
    assertThat(send(server, "POST /v1/kv/a HTTP/1.1\nHost: localhost\nContent-Length: 0"))
        .startsWith("HTTP/1.1 405 ");
    assertThat(send(server, "HEAD /health/live HTTP/1.1\nHost: localhost"))
        .startsWith("HTTP/1.1 200 ")
        .endsWith("\r\n\r\n");
  }

  /** Spring Cloud Consul and node-consul send percent-encoded slashes. */
  @Test
  void acceptsEncodedSlashes() throws IOException {
    assertThat(get(server, "/v1/kv/config%2Fapplication%2F?recurse"))
        .startsWith("HTTP/1.1 200 ")
        .endsWith("\r\n\r\n/v1/kv/config/application/{recurse=[]}\n");
    assertThat(get(guarded, "/health%2Flive")).startsWith("HTTP/1.1 200 ");
    assertThat(get(guarded, "/v1%2Fkv%2Fa")).startsWith("HTTP/1.1 403 ");
    assertThat(get(guarded, "/v1/kv%2F..%2F..%2Fhealth/live")).startsWith("HTTP/1.1 403 ");
    assertThat(get(guarded, "/health/live%2F..%2F..%2Fv1/kv/a")).startsWith("HTTP/1.1 404 ");
    assertThat(get(guarded, "/health/%2E%2E/v1/kv/a")).startsWith("HTTP/1.1 400 ");
  }

  @Test
  void acceptsBodiesUpToTheLimit() throws IOException {
    String put = "PUT /v1/kv/a HTTP/1.1\nHost: localhost\nConnection: close\nContent-Length: ";
    assertThat(send(server, put + "5\n\nhello")).startsWith("HTTP/1.1 200 ").contains("hello");
    assertThat(send(server, put + "101\n\n" + "x".repeat(101))).startsWith("HTTP/1.1 413 ");
    String chunked =
        "PUT /v1/kv/a HTTP/1.1\nHost: a\nConnection: close\nTransfer-Encoding: chunked\n\n";
    assertThat(send(server, chunked + "2\nhe\n3\nllo\n0\n"))
        .startsWith("HTTP/1.1 200 ")
        .contains("hello");
    assertThat(send(server, chunked + "65\n" + "x".repeat(101) + "\n0\n"))
        .startsWith("HTTP/1.1 413 ");
  }

  @Test
  void rejectsRequestsOfOtherWebPages() throws IOException {
    assertThat(get(server, "/v1/kv/a", "Host: localhost:8500", "Origin: http://localhost:8500"))
        .startsWith("HTTP/1.1 200 ");
    assertThat(get(server, "/v1/kv/a", "Host: localhost:8500", "Origin: http://localhost:9000"))
        .startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/v1/kv/a", "Host: 127.0.0.1", "Origin: https://evil.example"))
        .startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/v1/kv/a", "Host: evil.example:8500")).startsWith("HTTP/1.1 403 ");
    String foreign = "Sec-Fetch-Site: cross-site";
    assertThat(get(server, "/v1/kv/a", "Host: localhost", foreign, "Sec-Fetch-Mode: no-cors"))
        .startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/v1/kv/a", "Host: localhost", foreign, "Sec-Fetch-Mode: navigate"))
        .startsWith("HTTP/1.1 200 ");
    for (String host : new String[] {"127.0.0.1:8500", "[::1]:8500", "localhost", "agent:8500"}) {
      assertThat(get(server, "/v1/kv/a", "Host: " + host)).startsWith("HTTP/1.1 200 ");
    }
  }

  @Test
  void servesOnlyScriptsOfTheDashboardToTheOriginOfAProxy() throws IOException {
    String[] headers = {"Host: 127.0.0.1:8500", "Origin: https://tools.example"};
    assertThat(get(server, "/ui/state.js", headers)).startsWith("HTTP/1.1 200 ");
    assertThat(get(server, "/v1/kv/state.js", headers)).startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/health/live", headers)).startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/ui/state.js", "Host: localhost", "Sec-Fetch-Site: cross-site"))
        .startsWith("HTTP/1.1 403 ");
    assertThat(get(server, "/ui/state.js", "Host: tools.example", "X-Forwarded-Host: localhost"))
        .startsWith("HTTP/1.1 403 ")
        .contains("api.token_file");
  }

  @Test
  void leavesNoFolderThatAProxyLetsPass() throws IOException {
    for (String up : new String[] {"../", "./../", "%2e%2e/", ".%2E/", "..;a/", "..%2F"}) {
      assertThat(get(server, "/ui/" + up + "v1/kv/a")).as(up).doesNotContain("/v1/kv/a{}");
    }
    assertThat(get(server, "/v1/kv/a..b/..c")).contains("/v1/kv/a..b/..c{}");
    assertThat(get(guarded, "/cluster/ui/")).contains("a proxy must remove its prefix");
  }

  @Test
  void redirectsOnlyReadsWithASlashTooManyOrTooFew() throws IOException {
    assertThat(get(server, "//v1/kv//a%20b?raw"))
        .startsWith("HTTP/1.1 301 ")
        .contains("Location: /v1/kv/a%20b?raw\r\n");
    assertThat(get(server, "/v1/kv?recurse")).contains("Location: /v1/kv/?recurse\r\n");
    assertThat(get(server, "///other.example/a")).contains("Location: /other.example/a\r\n");
    assertThat(get(server, "//\\other.example/a")).startsWith("HTTP/1.1 400 ");
    assertThat(get(server, "/ui//../v1/kv/a")).startsWith("HTTP/1.1 400 ");
    assertThat(send(server, "PUT //v1/kv/a HTTP/1.1\nHost: localhost"))
        .startsWith("HTTP/1.1 400 ")
        .contains("use /v1/kv/a");
  }

  @Test
  void requiresTheTokenExceptForTheHealthCheck() throws IOException {
    String host = "Host: node1.example";
    assertThat(get(guarded, "/v1/kv/a", host))
        .startsWith("HTTP/1.1 403 ")
        .contains("X-Consul-Token");
    assertThat(get(guarded, "/v1/kv/a", host, "X-Consul-Token: other")).startsWith("HTTP/1.1 403 ");
    assertThat(get(guarded, "/v1/kv/a?token=%C3%B6ffne%20dich", host)).startsWith("HTTP/1.1 200 ");
    assertThat(get(guarded, "/health/live", host)).startsWith("HTTP/1.1 200 ");
  }

  @Test
  void hidesInternalErrors() throws IOException {
    assertThat(get(server, "/fault")).startsWith("HTTP/1.1 500 ").doesNotContain("on purpose");
  }

  @Test
  void reportsATakenPort() {
    HttpServer second =
        new HttpServer(
            new HttpServer.Options(
                server.address(),
                Optional.empty(),
                0,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            LOG);
    assertThatThrownBy(second::start).isInstanceOf(IOException.class);
  }

  @Test
  void servesWaitingRequestsOnceATakenPortIsFree() throws IOException {
    HttpServer first = server(Optional.empty());
    try (HttpServer second =
        new HttpServer(
            new HttpServer.Options(
                first.address(),
                Optional.empty(),
                0,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            LOG)) {
      second.route(
          "GET",
          "/",
          request ->
              new CompletableFuture<ServerResponse>()
                  .completeOnTimeout(ServerResponse.text(200, "late"), 200, TimeUnit.MILLISECONDS));
      try (first) {
        assertThatThrownBy(second::start).isInstanceOf(IOException.class);
      }
      second.start();
      assertThat(get(second, "/")).startsWith("HTTP/1.1 200 ");
    }
  }
}
