package io.github.serfhandler.app.system;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.network.dns.DnsClient;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests what clients of DNS and the API see of a reload, which it requests as the unit does. */
@Timeout(300)
class ReloadListenersIT {
  private static final String WEB = "services: [web:80]\n";
  private static final String TOKEN = "first-0123456789abcdef";
  private static final String HEALTH = "/v1/health/service/web";

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private final HttpClient http = HttpClient.newHttpClient();
  private final int dnsPort = FreePort.find();
  private final int peerPort = FreePort.find();
  private int apiPort = FreePort.find();
  private String dnsHost = "127.0.0.1";
  private PackagedProgram daemon;

  @BeforeEach
  void start() throws IOException {
    SerfNode node =
        serf.startJoined(List.of(SerfOptions.named("web1").withTag("products", "shop"))).get(0);
    write(WEB);
    daemon =
        programs.start(
            child -> child.environment().put("_SERF_HANDLER_RELOAD_REPLY", temp + "/reply"),
            "agent",
            "--rpc-addr=" + node.rpcAddr(),
            "--config=" + temp.resolve("settings.yml"));
    assertThat(reply()).isEqualTo("applied");
  }

  private void write(String more) throws IOException {
    Files.writeString(
        temp.resolve("settings.yml"),
        """
        conf_dir: %s/conf
        api.listen: 127.0.0.1:%d
        dns.listen: %s:%d
        peer: {listen: '0.0.0.0:%d', secret: 0123456789abcdef}
        """
                .formatted(temp, apiPort, dnsHost, dnsPort, peerPort)
            + more);
  }

  private String reply() throws IOException {
    Waiting.until("the reply", () -> assertThat(temp.resolve("reply")).isNotEmptyFile());
    return Files.readString(temp.resolve("reply")).strip();
  }

  private String reload(String more) throws IOException {
    write(more);
    Files.delete(temp.resolve("reply"));
    daemon.signal("HUP");
    return reply();
  }

  private CompletableFuture<HttpResponse<String>> get(String path, String token) {
    URI uri = URI.create("http://127.0.0.1:" + apiPort + path);
    return http.sendAsync(
        HttpRequest.newBuilder(uri).header("X-Consul-Token", token).build(),
        BodyHandlers.ofString());
  }

  private CompletableFuture<HttpResponse<String>> startBlockingQuery() {
    String index = get(HEALTH, TOKEN).join().headers().firstValue("X-Consul-Index").orElseThrow();
    CompletableFuture<HttpResponse<String>> query = get(HEALTH + "?index=" + index, TOKEN);
    Waiting.until(
        "the blocking query",
        () -> assertThat(get("/metrics", TOKEN).join().body()).contains("waiting_requests 1"));
    return query;
  }

  private static String statusLine(Socket connection, String request) throws IOException {
    connection
        .getOutputStream()
        .write((request + " HTTP/1.1\r\nHost: a\r\n\r\n").getBytes(US_ASCII));
    return new String(connection.getInputStream().readNBytes(12), US_ASCII);
  }

  @Test
  void aChangeAppliesWhenTheReplyArrives() throws Exception {
    DnsClient dns = new DnsClient(new InetSocketAddress("127.0.0.1", dnsPort));
    assertThat(dns.endpoints("web.service.shop.serf")).hasSize(1);
    for (int i = 0; i < 5; i++) {
      Path file = temp.resolve(i + ".env");
      String settings = "services: [new%d:81]\ndns.domain: d%1$d\nfiles.render: ['env=%s']\n";

      assertThat(reload(settings.formatted(i, file))).isEqualTo("applied");

      assertThat(file).content().containsIgnoringCase("new" + i);
      assertThat(temp.resolve("conf/services.json")).content().contains("new" + i);
      assertThat(dns.endpoints("new%d.service.shop.d%1$d".formatted(i))).hasSize(1);
      assertThat(get("/v1/catalog/services", "").join().body())
          .contains("new" + i)
          .doesNotContain("web");
    }
    assertThat(reload("services: [")).isEqualTo("rejected");
  }

  @Test
  void closesNoConnectionOrBlockingQuery() throws Exception {
    CompletableFuture<HttpResponse<String>> query = startBlockingQuery();
    try (Socket api = new Socket("127.0.0.1", apiPort);
        Socket dns = new Socket("127.0.0.1", dnsPort);
        Socket peer = new Socket("127.0.0.1", peerPort)) {
      String changes =
          "dns.ttl: 5s\nconfig.fleet: test\napi.token: %s\napi.socket: %s/api.sock\nfiles.render: ['env=%2$s/a.env']\n"
              .formatted(TOKEN, temp);

      assertThat(reload(WEB + changes)).isEqualTo("applied");

      assertThat(statusLine(api, "GET " + HEALTH)).as("without the new token").endsWith("403");
      assertThat(statusLine(peer, "POST /join")).matches("HTTP/1.1 4..");
      // A query without a question, which gets an error response.
      dns.getOutputStream().write(new byte[] {0, 12, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0});
      assertThat(dns.getInputStream().readNBytes(4)).hasSize(4);
      assertThat(query).isNotDone();
      assertThat(reload("services: [web:81]\n" + changes)).isEqualTo("applied");
    }
    assertThat(query.join().statusCode()).isEqualTo(200);
  }

  @Test
  void aBlockingQueryLosesItsAccessWithItsToken() throws Exception {
    assertThat(reload(WEB + "api.token: " + TOKEN)).isEqualTo("applied");
    CompletableFuture<HttpResponse<String>> query = startBlockingQuery();

    assertThat(reload(WEB + "api.token: second-0123456789abcdef")).isEqualTo("applied");
    assertThat(reload("services: [web:81]\napi.token: second-0123456789abcdef"))
        .isEqualTo("applied");

    assertThat(query.join().statusCode()).isEqualTo(403);
  }

  @Test
  void aSettingThatChangesTheCatalogEndsBlockingQueriesRegularly() throws Exception {
    CompletableFuture<HttpResponse<String>> query = startBlockingQuery();
    try (Socket api = new Socket("127.0.0.1", apiPort)) {
      assertThat(reload(WEB + "api.kv: on")).isEqualTo("applied");

      assertThat(query.join().body()).contains("web1");
      assertThat(statusLine(api, "GET /v1/kv/?keys")).endsWith("200");
    }
  }

  @Test
  void reportsANewAddressThatTheMachineLacks() throws Exception {
    dnsHost = "192.0.2.1";
    assertThat(reload(WEB)).startsWith("rejected");
    assertThat(reload(WEB + "dns.ttl: 2s")).as("an unrelated change").isEqualTo("applied");
  }

  @Test
  void waitsForAPortThatAnotherProgramStillUses() throws Exception {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      apiPort = other.getLocalPort();
      assertThat(reload(WEB)).isEqualTo("applied");
    }
    Waiting.until(
        "the API", () -> assertThat(get(HEALTH, "")).succeedsWithin(Duration.ofMinutes(1)));
  }

  @Test
  void closesOnlyTheListenerWhoseAddressChanges() throws Exception {
    int oldPort = apiPort;
    apiPort = FreePort.find();
    try (Socket peer = new Socket("127.0.0.1", peerPort)) {
      assertThat(reload(WEB)).isEqualTo("applied");

      assertThat(get(HEALTH, "").join().body()).contains("web1");
      assertThatThrownBy(() -> new Socket("127.0.0.1", oldPort).close())
          .isInstanceOf(ConnectException.class);
      assertThat(statusLine(peer, "POST /join")).matches("HTTP/1.1 4..");
    }
  }
}
