package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests requests that prove knowledge of the API token, as the dashboard's requests do. */
class ApiTokenTest {
  private static final String TOKEN = "open sesame";

  private static HttpServer start() throws IOException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.of(TOKEN),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    server.route("GET", "/data/", request -> ServerResponse.text(200, "secret").now());
    server.route("GET", "/ui/data/", request -> ServerResponse.text(200, "secret").now());
    server.route("GET", "/v1/", request -> ServerResponse.text(200, "secret").now());
    server.start();
    return server;
  }

  private static HttpResponse<String> get(HttpServer server, String path, String authorization)
      throws Exception {
    return send(server, path, "Authorization", authorization);
  }

  private static HttpResponse<String> send(HttpServer server, String path, String... headers)
      throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + server.address().getPort() + path);
    HttpRequest request = HttpRequest.newBuilder(uri).headers(headers).build();
    return HttpClient.newHttpClient().send(request, BodyHandlers.ofString());
  }

  private static String proof(String challenge, String path) throws Exception {
    Mac mac = Mac.getInstance("HmacSHA256");
    mac.init(new SecretKeySpec(TOKEN.getBytes(UTF_8), "HmacSHA256"));
    byte[] proof = mac.doFinal((challenge + "\n" + path).getBytes(UTF_8));
    return "Proof " + HexFormat.of().formatHex(proof);
  }

  @Test
  void acceptsAProofForThisPathAndThisProcessOnly() throws Exception {
    try (HttpServer server = start();
        HttpServer next = start()) {
      String path = "/data/node?name=a%2Fb&index=5";
      HttpResponse<String> rejected = get(server, path, "Proof ");
      assertThat(rejected.statusCode()).isEqualTo(403);
      assertThat(rejected.headers().firstValue("Cache-Control")).contains("no-store");
      String challenge = rejected.headers().firstValue("X-Serf-Handler-Challenge").orElseThrow();
      String proof = proof(challenge, path);
      HttpResponse<String> answer = get(server, path, proof);
      assertThat(answer.body()).isEqualTo("secret\n");
      assertThat("Proof " + answer.headers().firstValue("X-Serf-Handler-Proof").orElseThrow())
          .isEqualTo(proof(challenge, "answer\n" + path));
      assertThat(get(server, "/data/node?name=c", proof).statusCode()).isEqualTo(403);
      assertThat(get(next, path, proof).statusCode()).isEqualTo(403);
      HttpResponse<String> other = get(next, path, "Bearer " + TOKEN);
      assertThat(other.statusCode()).isEqualTo(200);
      assertThat(other.headers().firstValue("X-Serf-Handler-Proof")).isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "/cluster/data/state?a=1, https://tools.example/cluster/, /ui/data/state?a=1, 200",
    "/a/b/data/state, https://tools.example:8443/a/b/index.html?from=/x/, /ui/data/state, 200",
    "/data/state, https://cluster.example/, /ui/data/state, 200",
    "/ui/data/state, no URL, /ui/data/state, 200",
    "/cluster/data/state, https://tools.example/other/, /ui/data/state, 403",
    "/cluster/data/state, https://tools.example/cluster/, /ui/data/config, 403",
    "/kv/data/state, https://tools.example/, /v1/kv/data/state, 403",
    "/cluster/data/state, https://tools.example/cluster/, /v1/data/state, 403",
    "/ui/data/node?n=/data/config, https://tools.example/ui/data/node?n=/, /ui/data/config, 403"
  })
  void acceptsAProofForThePathInFrontOfAProxy(String proven, String page, String path, int status)
      throws Exception {
    try (HttpServer server = start()) {
      String challenge =
          get(server, path, "Proof ").headers().firstValue(ApiToken.CHALLENGE).orElseThrow();
      String proof = proof(challenge, proven).substring("Proof ".length());
      HttpResponse<String> answer =
          send(
              server,
              path,
              "X-Serf-Handler-Proof",
              proof,
              "Referer",
              page,
              "Authorization",
              "Basic YTpi");
      assertThat(answer.statusCode()).isEqualTo(status);
      assertThat(answer.headers().allValues("X-Serf-Handler-Proof"))
          .map(value -> "Proof " + value)
          .isEqualTo(status == 200 ? List.of(proof(challenge, "answer\n" + proven)) : List.of());
    }
  }

  @Test
  void opensNoPortForOthersWithoutAToken() throws Exception {
    InetSocketAddress all = new InetSocketAddress("0.0.0.0", 0);
    try (HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                all,
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog())) {
      server.requireTokenForOthers();
      assertThatThrownBy(server::start)
          .isInstanceOf(IOException.class)
          .hasMessageContaining("so the API needs a token; set api.token_file");
    }
  }
}
