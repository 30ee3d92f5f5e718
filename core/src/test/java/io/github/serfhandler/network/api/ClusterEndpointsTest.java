package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerRoutes;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the Consul API endpoints that map to Serf commands, using a scripted Serf agent. */
class ClusterEndpointsTest {
  private final HttpClient client = HttpClient.newHttpClient();
  private final FakeAgent agent =
      FakeAgent.start().members(FakeMember.named("test1"), FakeMember.named("test2"));
  private ClusterEndpoints api;
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("test1", "10.0.0.1", ALIVE, "products=shop", "svc=shop/web:1"),
                member("test2", "10.0.0.2", ALIVE, "products=blog"),
                member("test3", "10.0.0.3", FAILED, "products=shop")));
    ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
    Snapshot snapshot = new Snapshot("test1", catalog, catalog.view(shop), Map.of());
    api =
        new ClusterEndpoints(
            Scheduler.SYSTEM,
            () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
            () -> snapshot);
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.of("secret"),
                1000,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    api.addTo(server);
    server.start();
  }

  @AfterEach
  void stop() {
    api.close();
    server.close();
    agent.close();
  }

  private CompletableFuture<HttpResponse<String>> send(String method, String path, String body) {
    URI uri = URI.create("http://127.0.0.1:" + server.address().getPort() + path);
    return client.sendAsync(
        HttpRequest.newBuilder(uri)
            .method(method, BodyPublishers.ofString(body))
            .header("X-Consul-Token", "secret")
            .build(),
        BodyHandlers.ofString());
  }

  private JsonArray list(String path) {
    HttpResponse<String> answer = send("GET", path, "").join();
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    return JsonValue.parse(answer.body()).asArray();
  }

  private static long index(HttpResponse<String> answer) {
    return Long.parseLong(answer.headers().firstValue("X-Consul-Index").orElseThrow());
  }

  @Test
  void returnsTheIdOfAnEventThatItSends() {
    api.received(new UserEvent(6, "deploy", Payload.EMPTY, false));
    HttpResponse<String> before = send("GET", "/v1/event/list", "").join();
    CompletableFuture<HttpResponse<String>> waiting =
        send("GET", "/v1/event/list?wait=60s&index=" + index(before), "");
    CompletableFuture<HttpResponse<String>> sent = send("PUT", "/v1/event/fire/deploy", "v2");
    assertThat(agent.awaitRequest("event", 1).field("Name")).isEqualTo("deploy");
    api.received(new UserEvent(7, "deploy", Payload.ofText("other"), false));
    api.received(new UserEvent(8, "deploy", Payload.ofText("v2"), false));
    JsonValue event = JsonValue.parse(sent.join().body());
    assertThat(event.required("Payload").asText()).isEqualTo("djI=");
    assertThat(event.required("LTime").asLong()).isEqualTo(8);

    HttpResponse<String> all = send("GET", "/v1/event/list", "").join();
    assertThat(JsonValue.parse(all.body()).asArray().elements()).hasSize(3).last().isEqualTo(event);
    UUID id = UUID.fromString(event.required("ID").asText());
    // Consul's Go client derives the index from the event ID in this way.
    assertThat(index(all)).isEqualTo(id.getMostSignificantBits() ^ id.getLeastSignificantBits());
    assertThat(index(waiting.join())).isNotEqualTo(index(before));
    assertThat(list("/v1/event/list?name=none").size()).isZero();
  }

  @Test
  void keepsTheLastEvents() {
    for (int i = 1; i <= 300; i++) {
      api.received(new UserEvent(i, "deploy" + i % 2, Payload.EMPTY, false));
    }
    JsonArray all = list("/v1/event/list");
    assertThat(all.size()).isEqualTo(256);
    assertThat(all.elements().get(255).required("LTime").asLong()).isEqualTo(300);
    assertThat(list("/v1/event/list?name=deploy1").size()).isEqualTo(128);
    api.received(new UserEvent(301, "big", Payload.of(new byte[300 * 1024]), false));
    assertThat(list("/v1/event/list").size()).isEqualTo(1);
  }

  @Test
  void changesTheCluster() {
    for (String path : List.of("join/10.0.0.2:7946", "force-leave/test3?prune", "leave")) {
      HttpResponse<String> answer = send("PUT", "/v1/agent/" + path, "").join();
      assertThat(answer.statusCode()).as(path + ": " + answer.body()).isEqualTo(200);
    }
    assertThat(agent.requests("join").get(0).field("Existing")).isEqualTo(List.of("10.0.0.2:7946"));
    assertThat(agent.requests("force-leave").get(0).body())
        .containsEntry("Node", "test3")
        .containsEntry("Prune", true);
    assertThat(agent.requests("leave")).hasSize(1);
    assertThat(send("PUT", "/v1/agent/join/10.0.0.2?wan=1", "").join().statusCode()).isEqualTo(501);
  }

  @Test
  void measuresTheNetworkOnceForAllNodes() {
    JsonArray nodes = list("/v1/coordinate/nodes");
    assertThat(nodes.elements())
        .extracting(one -> one.required("Node").asText())
        .containsExactly("test1", "test2");
    assertThat(nodes.elements().get(0).required("Coord").required("Vec").asArray().size())
        .isEqualTo(8);
    long index = index(send("GET", "/v1/coordinate/nodes", "").join());
    HttpResponse<String> same =
        send("GET", "/v1/coordinate/node/test2?wait=1ms&index=" + index, "").join();
    assertThat(index(same)).isEqualTo(index);
    assertThat(list("/v1/coordinate/nodes?dc=shop").size()).isEqualTo(1);
    JsonValue product = list("/v1/coordinate/datacenters").elements().get(0);
    assertThat(product.required("Datacenter").asText()).isEqualTo("shop");
    assertThat(product.required("Coordinates").asArray().size()).isEqualTo(1);
    assertThat(agent.requests("get-coordinate")).hasSize(2);
    assertThat(list("/v1/coordinate/node/test2").elements())
        .containsExactly(nodes.elements().get(1));
    assertThat(send("GET", "/v1/coordinate/node/none", "").join().statusCode()).isEqualTo(404);
    assertThat(send("GET", "/v1/coordinate/nodes?dc=none", "").join().statusCode()).isEqualTo(500);
  }

  @Test
  void needsTheTokenForWhatConcernsAllNodes() throws Exception {
    server.close();
    server =
        new HttpServer(
            new HttpServer.Options(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    api.addTo(server);
    server.start();
    List<String> changes =
        ServerRoutes.of(server).stream().filter(route -> !route.startsWith("GET ")).toList();
    assertThat(changes).hasSizeGreaterThan(3);
    for (String route : changes) {
      String[] parts = route.split(" ", 2);
      String path = parts[1].endsWith("/") ? parts[1] + "x" : parts[1];
      assertThat(send(parts[0], path, "").join().statusCode()).as(route).isEqualTo(403);
    }
    assertThat(send("GET", "/v1/event/list", "").join().body())
        .startsWith("this request requires the API token");
  }
}
