package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.SocketClient;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckState;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.Registries;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AnonymousAccessPolicyTest {
  private static final Owner WEB = new Owner(false, "www-data");
  private static final Owner OTHER = new Owner(false, "games");
  private static final Catalog CATALOG =
      Catalog.of(List.of(member("test1", "10.0.0.1", ALIVE, "products=shop")));
  private static final Snapshot SNAPSHOT =
      new Snapshot(
          "test1",
          CATALOG,
          CATALOG.view(ProductSubscription.of(List.of("shop"), List.of())),
          Map.of());

  private final Registries registries = new Registries();

  @TempDir private Path folder;
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);

  private static LocalService service(String id, int port) {
    String body =
        "{'ID': '%s', 'Name': 'web', 'Port': %d, 'Check': {'CheckID': 'service:web', 'TTL': '1m'}}"
            .formatted(id, port);
    return RegistrationBody.of(body.replace('\'', '"').getBytes(UTF_8)).service("shop", null);
  }

  @Test
  void onlyTheSameUserChangesWhatRegisteredOverTheSocket() {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    registries.open(services, store, folder);
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    services.registrar().register(service("web", 80), WEB);
    services.registrar().register(service("old", 81), Owner.ANYBODY);

    // Ownership also survives a restart.
    LocalServices next = new LocalServices(Scheduler.SYSTEM);
    registries.open(next, store, folder);
    for (LocalServices known : List.of(services, next)) {
      for (Owner stranger : List.of(OTHER, Owner.ANYBODY)) {
        assertThatThrownBy(() -> known.registrar().deregister("web", stranger))
            .isInstanceOf(NotAllowedException.class)
            .hasMessageContaining("another user has registered \"web\"");
        assertThatThrownBy(() -> known.registrar().register(service("web", 9), stranger))
            .hasMessageContaining("api.allow");
        assertThatThrownBy(() -> known.registrar().register(service("same place", 80), stranger))
            .hasMessageContaining("api.allow");
        assertThatThrownBy(() -> known.drainer().drain("shop/web", "", stranger))
            .hasMessageContaining("by this user");
        assertThat(known.drainer().mayChange(LocalServices.ALL, stranger)).isFalse();
        assertThat(known.drainer().mayChange("shop/web:81", stranger)).isTrue();
      }
      assertThat(known.drainer().mayChange(LocalServices.ALL, WEB)).isTrue();
      known.registrar().register(service("web", 80), WEB);
      known.drainer().drain("shop/web:80", "", WEB);
      known.drainer().undrain("shop/web:80", Owner.OPERATOR);
    }
    // Root may replace the registration, and then owns it.
    services.registrar().register(service("web", 82), new Owner(true, "root"));
    assertThat(services.drainer().mayChange("shop/web:82", WEB)).isFalse();
    assertThat(services.drainer().mayChange("shop/web:82", OTHER)).isFalse();
  }

  @Test
  void reportsCountForTheOwnServiceWhateverIdsOthersChoose() {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    services.registrar().register(service("web", 80), WEB);
    services.registrar().register(service("other", 81), OTHER);
    services.registrar().register(service("unknown", 82), Owner.ANYBODY);
    assertThat(services.registrar().report("service:web", HealthStatus.PASSING, "", WEB)).isTrue();
    assertThat(services.checks().stream().map(CheckState::status))
        .containsExactly(HealthStatus.PASSING, HealthStatus.CRITICAL, HealthStatus.CRITICAL);
  }

  @Test
  void requestsOverTcpCannotChangeIt() throws Exception {
    Path socket = folder.resolve("api.sock");
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer.Options options =
        new HttpServer.Options(
            anyPort,
            Optional.empty(),
            999,
            HttpServer.MAX_CONNECTIONS,
            HttpServer.TIMEOUT,
            Optional.empty());
    try (HttpServer server = new HttpServer(options, new RecordingLog());
        RegistrationApi api = new RegistrationApi(Scheduler.SYSTEM, services, () -> SNAPSHOT)) {
      api.addTo(server.socket(socket, List.of()));
      server.start();
      server.openSocket();
      SocketClient local = new SocketClient(socket);
      String web = "{\"Name\": \"web\", \"Port\": 80, \"Check\": {\"TTL\": \"1m\"}}";
      assertThat(local.send("PUT", "/v1/agent/service/register", web)).contains("200 OK");
      for (String path :
          List.of(
              "service/register",
              "service/deregister/web",
              "service/maintenance/web?enable=true",
              "maintenance?enable=true",
              "check/register",
              "check/deregister/service:web",
              "check/pass/service:web",
              "check/update/service:web")) {
        HttpResponse<String> response =
            put(
                server,
                path,
                web.replace(
                    "}}", "}, \"ServiceID\": \"web\", \"TTL\": \"1m\", \"Status\": \"passing\"}"));
        assertThat(response.statusCode()).as(path + response.body()).isEqualTo(403);
      }
      assertThat(local.send("PUT", "/v1/agent/check/pass/service:web", "")).contains("200 OK");
      assertThat(local.send("PUT", "/v1/agent/service/deregister/web", "")).contains("200 OK");
      assertThat(services.services()).isEmpty();
    }
  }

  private static HttpResponse<String> put(HttpServer to, String path, String body)
      throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + to.address().getPort() + "/v1/agent/" + path);
    return HttpClient.newHttpClient()
        .send(
            HttpRequest.newBuilder(uri).PUT(BodyPublishers.ofString(body)).build(),
            BodyHandlers.ofString());
  }
}
