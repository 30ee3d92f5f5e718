package io.github.serfhandler.app.system;

import static java.util.concurrent.CompletableFuture.supplyAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.ecwid.consul.v1.ConsulClient;
import com.ecwid.consul.v1.QueryParams;
import com.ecwid.consul.v1.Response;
import com.ecwid.consul.v1.agent.model.NewService;
import com.ecwid.consul.v1.catalog.CatalogServicesRequest;
import com.ecwid.consul.v1.health.HealthServicesRequest;
import com.ecwid.consul.v1.health.model.HealthService;
import com.ecwid.consul.v1.kv.model.GetValue;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Reads a real Serf cluster through {@code agent} with the Consul client of Spring Cloud. */
@Timeout(600)
@Tag("smoke")
class ConsulClientIT {
  private static final int WAIT_SECONDS = 120;

  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();

  @TempDir static Path temp;

  private static final int PORT = FreePort.find();
  private static final int DNS_PORT = FreePort.find();
  private static final ConsulClient CLIENT = new ConsulClient("127.0.0.1", PORT);
  private static SerfNode first;
  private static SerfNode second;

  @BeforeAll
  static void start() {
    List<SerfNode> nodes = SERF.startJoined(List.of(node("test1"), node("test2")));
    first = nodes.get(0);
    second = nodes.get(1);
    PackagedProgram unused =
        PROGRAMS.start(
            "agent",
            "--rpc-addr=" + first.rpcAddr(),
            "--conf-dir=" + temp.resolve("conf"),
            "--api-listen=127.0.0.1:" + PORT,
            "--dns-listen=127.0.0.1:" + DNS_PORT,
            "--api-kv=on");
    Waiting.until(
        "both instances", () -> assertThat(get("/v1/health/service/web")).contains("test2"));
  }

  private static SerfOptions node(String name) {
    return SerfOptions.named(name).withTag("products", "shop").withTag("svc", "shop/web:8080");
  }

  private static String get(String path) {
    try (InputStream body = URI.create("http://127.0.0.1:" + PORT + path).toURL().openStream()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static String dig(String name) {
    String command = "dig +short @127.0.0.1 -p " + DNS_PORT + " " + name + " SRV";
    PackagedProgram program = PROGRAMS.shell(child -> {}, command);
    assertThat(program.status()).as("%s", program).isZero();
    return program.out();
  }

  private static void awaitWaitingRequest() {
    Waiting.until(
        "a request that waits",
        () -> assertThat(get("/metrics")).contains("serf_handler_http_waiting_requests 1.0"));
  }

  private static Response<List<HealthService>> web(long index) {
    return CLIENT.getHealthServices(
        "web",
        HealthServicesRequest.newBuilder()
            .setPassing(true)
            .setQueryParams(new QueryParams(WAIT_SECONDS, index))
            .build());
  }

  private static List<String> addresses(Response<List<HealthService>> response) {
    return response.getValue().stream()
        .map(HealthService::getService)
        .map(service -> service.getAddress() + ":" + service.getPort())
        .toList();
  }

  @Test
  void findsServicesAndWaitsForTheirChanges() {
    assertThat(CLIENT.getAgentSelf().getValue().getConfig().getDatacenter()).isEqualTo("shop");
    assertThat(CLIENT.getCatalogDatacenters().getValue()).containsExactly("shop");
    assertThat(CLIENT.getCatalogServices(CatalogServicesRequest.newBuilder().build()).getValue())
        .containsOnlyKeys("web");
    Response<List<HealthService>> before = web(0);
    assertThat(addresses(before)).containsExactly(first.host() + ":8080", second.host() + ":8080");

    CompletableFuture<Response<List<HealthService>>> after =
        supplyAsync(() -> web(before.getConsulIndex()));
    awaitWaitingRequest();
    second.setTag("svc", "shop/web:8081");

    assertThat(addresses(after.join()))
        .containsExactly(first.host() + ":8080", second.host() + ":8081");
    assertThat(after.join().getConsulIndex()).isGreaterThan(before.getConsulIndex());
  }

  @Test
  void registersAServiceThatDisappearsWhenItsHeartbeatEnds() {
    ConfDir conf = new ConfDir(temp.resolve("second"));
    PackagedProgram unused =
        PROGRAMS.start("agent", "--rpc-addr=" + second.rpcAddr(), conf.option());
    NewService.Check heartbeat = new NewService.Check();
    heartbeat.setTtl("5s");
    NewService service = new NewService();
    service.setId("api-9000");
    service.setName("api");
    service.setPort(9000);
    service.setTags(List.of("v1"));
    service.setMeta(Map.of("team", "x"));
    service.setCheck(heartbeat);

    Response<Void> unusedAnswer = CLIENT.agentServiceRegister(service);
    Waiting.until(
        "the service on the second node",
        () -> {
          Response<Void> unusedPass = CLIENT.agentCheckPass("service:api-9000");
          assertThat(conf.nodes("shop", "api")).containsExactly("test1");
          assertThat(conf.parsed("services.json").toString()).contains("labels=[v1]");
        });
    assertThat(CLIENT.getAgentServices().getValue().get("api-9000").getTags())
        .containsExactly("v1");
    Waiting.until(
        "its tag in DNS",
        () -> {
          Response<Void> unusedPass = CLIENT.agentCheckPass("service:api-9000");
          assertThat(dig("v1.api.service.shop.dc.serf")).contains(" 9000 test1.node.serf.");
        });
    conf.awaitNodes("shop", "api");
    assertThatThrownBy(() -> CLIENT.agentCheckPass("service:none")).hasMessageContaining("404");

    Response<Void> unusedRemoval = CLIENT.agentServiceDeregister("api-9000");
    Waiting.until(
        "the end of the service",
        () -> assertThat(get("/v1/catalog/services")).doesNotContain("api"));
  }

  @Test
  void readsConfigurationAndWaitsForItsChanges() throws IOException {
    Response<GetValue> missing = CLIENT.getKVValue("config/shop/db");
    assertThat(missing.getValue()).isNull();

    CompletableFuture<Response<GetValue>> found =
        supplyAsync(
            () ->
                CLIENT.getKVValue(
                    "config/shop/db", new QueryParams(WAIT_SECONDS, missing.getConsulIndex())));
    awaitWaitingRequest();
    Path content = Files.writeString(temp.resolve("db.json"), "{\"user\": \"me\"}");
    Run publish =
        Run.of(
            "config", "publish", "shop", "db", content.toString(), "--rpc-addr=" + first.rpcAddr());

    assertThat(publish.status()).as(publish.toString()).isZero();
    assertThat(found.join().getValue().getDecodedValue()).contains("\"user\": \"me\"");
  }
}
