package io.github.serfhandler.app.control;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsLoader;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryRequest;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.reachability.DependencyQuery;
import io.github.serfhandler.cluster.reachability.ReachabilityQuery;
import io.github.serfhandler.http.BlockingHttpClient;
import io.github.serfhandler.http.BlockingHttpClient.StatusException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Connects the relay's client and routes to a fake Serf agent. */
class RelayTest {
  private final FakeAgent serf = FakeAgent.start();
  private final RelayRoutes routes =
      new RelayRoutes(Scheduler.SYSTEM, () -> Factories.client(settings()));
  private final HttpServer server =
      new HttpServer(
          new HttpServer.Options(
              new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
              Optional.empty(),
              1024,
              HttpServer.MAX_CONNECTIONS,
              HttpServer.TIMEOUT,
              Optional.empty()),
          System.getLogger("test"));

  @TempDir private Path conf;

  @BeforeEach
  void listen() throws IOException {
    Files.createDirectories(AgentClient.lockFile(conf).getParent());
    server.socket(conf.resolve("api.sock"), List.of()).openSocket();
  }

  @AfterEach
  void close() {
    routes.close();
    server.close();
    serf.close();
  }

  private Settings settings() {
    return SettingsLoader.load(
        Map.of(),
        Map.of(
            "--conf-dir", conf.toString(),
            "--api-socket", conf + "/api.sock",
            "--rpc-addr", serf.rpcAddr()));
  }

  private String put(SocketAddress to, String path, JsonObject json) throws Exception {
    byte[] body = json.with("agent", JsonValue.of(serf.rpcAddr())).compact().getBytes(UTF_8);
    BlockingHttpClient http = new BlockingHttpClient(65_536, Duration.ofSeconds(60));
    return new String(http.send(to, "localhost", "PUT", path, body), UTF_8);
  }

  private void assertRejected(JsonObject query, String reason) {
    SocketAddress socket = UnixDomainSocketAddress.of(conf.resolve("api.sock"));
    assertThatThrownBy(() -> put(socket, RelayRoutes.QUERY, JsonObject.EMPTY.with("query", query)))
        .isInstanceOfSatisfying(
            StatusException.class, e -> assertThat(e.status()).isBetween(400, 413))
        .hasMessageContaining(reason);
  }

  private static JsonObject json(QueryRequest.Builder query) {
    return RelayMessages.writeQuery(query.build());
  }

  @Test
  void invalidQueriesNeverReachTheSerfAgent() {
    routes.addTo(server);
    JsonObject status = json(Queries.STATUS.request(""));
    assertRejected(json(QueryRequest.builder("deploy")), "is not relayed");
    assertRejected(json(QueryRequest.builder("_serf_list-keys")), "is not relayed");
    assertRejected(json(Queries.Config.BATCH.request(Payload.EMPTY)), "is not relayed");
    assertRejected(json(Queries.STATUS.request("web1")), "must have no payload");
    assertRejected(json(Queries.STATUS.request("x".repeat(1025))), "the maximum is 1024");
    assertRejected(json(QueryRequest.builder(ReachabilityQuery.NAME)), "400");
    assertRejected(status.with("timeout", JsonValue.of(10_001)), "timeout must be");
    assertRejected(status.with("repeatAfter", JsonValue.of(-1)), "repeatAfter must be");
    assertRejected(status.with("relayFactor", JsonValue.of(255)), "unknown field");
    assertRejected(
        json(Queries.STATUS.request("").filterNodes(List.of("n".repeat(800)))), "does not fit");
    assertThat(serf.requests()).isEmpty();
  }

  @Test
  void theQueriesOfTheCommandsAreUnchanged() {
    DependencyQuery uses =
        new DependencyQuery(Set.of("shop/web"), "a", Optional.of(Duration.ofSeconds(2)));
    for (QueryRequest.Builder builder :
        List.of(
            Queries.STATUS.request(""),
            Queries.DOWN_REASONS.request("").filterNodes(List.of("a")),
            Queries.HANDLER_NODES.request("").timeout(Duration.ofSeconds(1)),
            Queries.DEPENDENCIES.request(uses),
            Queries.REACHABILITY.request(ReachabilityQuery.of(Map.of("a", 3L))))) {
      QueryRequest query = builder.expect(List.of("a")).repeatAfter(Duration.ofMillis(500)).build();
      assertThat(RelayMessages.readQuery(RelayMessages.writeQuery(query))).isEqualTo(query);
    }
  }

  @Test
  void unknownContentOfAPayloadIsDropped() {
    Payload payload = Payload.ofText("{\"first\":[],\"other\":\"text\"}");
    JsonObject query = json(QueryRequest.builder(Queries.DEPENDENCIES.name()).payload(payload));
    assertThat(RelayMessages.readQuery(query).payload().text()).isEqualTo("{\"first\":[]}");
  }

  @Test
  void aQueryInALargeClusterFitsAndWaitsForAllNodes() {
    List<String> nodes = IntStream.range(0, 5000).mapToObj(i -> "node" + i).toList();
    JsonObject query = json(Queries.STATUS.request("").expect(nodes));
    assertThat(query.compact().length()).isLessThan(RelayMessages.MAX_REQUEST_BYTES);
    assertThat(RelayMessages.readQuery(query).expected()).isEmpty();
  }

  @Test
  void membersAreUnchanged() throws IOException {
    List<Member> members =
        List.of(
            new Member(
                "é\n", InetAddress.getByName("::1"), 7946, Map.of("a", "\""), MemberStatus.LEFT),
            new Member("b", null, 0, Map.of(), MemberStatus.NONE));
    JsonValue sent = JsonValue.parse(RelayMessages.writeMembers(members).compact());
    assertThat(RelayMessages.readMembers(sent)).isEqualTo(members);
  }

  @Test
  void theTcpPortRelaysNothing() throws IOException {
    routes.addTo(server);
    server.start();
    assertThatThrownBy(() -> put(server.address(), RelayRoutes.MEMBERS, JsonObject.EMPTY))
        .hasMessageContaining("403");
    assertThat(serf.requests()).isEmpty();
  }

  @Test
  void anUnavailableSerfAgentIsReportedAsWithoutTheRelay() {
    routes.addTo(server);
    serf.stop();
    assertThatThrownBy(() -> new RelayClient(settings()).members())
        .isInstanceOf(SerfConnectionException.class)
        .hasMessageContaining(serf.rpcAddr());
  }

  @Test
  void anOlderDaemonIsReported() {
    assertThatThrownBy(() -> new RelayClient(settings()).members())
        .isInstanceOf(RelayException.class)
        .hasMessageEndingWith("is an older release; run the command with sudo");
  }

  @Test
  void theClientWaitsForItsQuota() {
    AtomicInteger requests = new AtomicInteger();
    server.route(
        "PUT",
        RelayRoutes.NAME,
        request ->
            ServerResponse.text(requests.getAndIncrement() == 0 ? 429 : 200, "{\"result\": \"a\"}")
                .now());
    assertThat(new RelayClient(settings()).agentName()).isEqualTo("a");
  }
}
