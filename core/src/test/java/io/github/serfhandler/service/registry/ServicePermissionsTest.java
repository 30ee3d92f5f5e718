package io.github.serfhandler.service.registry;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.LongPolls;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerRoutes;
import io.github.serfhandler.network.api.RegistrationApi;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testing.RecordingLog;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the permission table in {@code security.md}: every request that changes a node's services,
 * from every kind of sender, against the services of every kind of owner. New routes must be added
 * here.
 */
class ServicePermissionsTest {
  private static final Owner ALICE = new Owner(false, "alice");
  private static final Owner ROOT = new Owner(true, "root");
  private static final List<String> ALL = List.of("settings", "root", "alice", "anybody");

  private static final Map<String, Sender> SENDERS =
      Map.of(
          "port", Sender.UNKNOWN,
          "bob", new Sender(false, false, "bob"),
          "alice", new Sender(false, false, "alice"),
          "api.allow", new Sender(false, true, "deploy"),
          "token", new Sender(true, true, ""),
          "root", new Sender(true, true, "root"));

  private static final String SAME_ENDPOINT =
      "{'ID': '$ID%s', 'Name': '$ID', 'Port': $PORT%s, 'Check': {'CheckID': 'mine', 'TTL': '1m', 'Status': 'critical'}}";

  /**
   * The requests for each route. Each is the rest of the path, optionally followed by a space and a
   * body.
   */
  private static final Map<String, List<String>> REQUESTS =
      Map.ofEntries(
          Map.entry(
              "PUT /v1/agent/service/register",
              List.of(
                  " " + SAME_ENDPOINT.formatted("", ""),
                  " " + SAME_ENDPOINT.formatted("2", ""),
                  " " + SAME_ENDPOINT.formatted("2", ", 'Address': '10.0.0.1'"),
                  " " + SAME_ENDPOINT.formatted("2", ", 'Address': '127.0.0.1'"),
                  " "
                      + SAME_ENDPOINT.formatted(
                          "2", ", 'Tags': ['udp', 'x'], 'Weights': {'Passing': 9}"),
                  " {'ID': 'own', 'Name': '$ID'}")),
          Map.entry("PUT /v1/agent/service/deregister/", List.of("$ID")),
          Map.entry(
              "PUT /v1/agent/service/maintenance/", List.of("$ID?enable=true", "$ID?enable=false")),
          Map.entry("PUT /v1/agent/maintenance", List.of("?enable=true", "?enable=false")),
          Map.entry(
              "PUT /v1/agent/check/register",
              List.of(
                  " {'Name': 'mine', 'ServiceID': '$ID', 'TTL': '1m', 'Status': 'critical'}",
                  " {'Name': 'mine', 'TTL': '1m', 'Status': 'critical'}",
                  " {'CheckID': 'disk', 'Name': 'disk', 'TTL': '1m', 'Status': 'critical'}")),
          Map.entry("PUT /v1/agent/check/deregister/", List.of("check-$ID", "disk")),
          Map.entry("PUT /v1/agent/check/pass/", List.of("check-$ID", "disk")),
          Map.entry("PUT /v1/agent/check/warn/", List.of("check-$ID", "disk")),
          Map.entry("PUT /v1/agent/check/fail/", List.of("mine", "check-$ID", "disk")),
          Map.entry(
              "PUT /v1/agent/check/update/",
              List.of("check-$ID {'Status': 'critical'}", "disk {'Status': 'critical'}")));

  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private final Catalog catalog =
      Catalog.of(List.of(member("test1", "10.0.0.1", ALIVE, "products=shop")));
  private final Snapshot snapshot =
      new Snapshot(
          "test1",
          catalog,
          catalog.view(ProductSubscription.of(List.of("shop"), List.of())),
          Map.of());

  private ServiceTags tags = new ServiceTags(Map.of("products", "shop"));

  @TempDir private Path folder;
  private final RegistrationApi api =
      new RegistrationApi(Scheduler.SYSTEM, services, () -> snapshot);
  private final Map<String, RequestHandler> handlers = new TreeMap<>();
  private ServiceRecordFixture told;

  @BeforeEach
  void start() {
    told = new ServiceRecordFixture(services, folder);
    api.addChangesTo((method, path, handler) -> handlers.put(method + " " + path, handler));
    services.adopt(tags);
    services.configure(List.of(service("settings", 1)));
    services.registrar().register(service("root", 2), ROOT);
    services.registrar().register(service("alice", 3), ALICE);
    services.registrar().register(service("anybody", 4), Owner.ANYBODY);
    services.registrar().addCheck("", check("disk"), ROOT);
    report(Owner.OPERATOR, "settings");
    report(ROOT, "root", "disk");
    report(ALICE, "alice");
    report(Owner.ANYBODY, "anybody");
  }

  @AfterEach
  void stop() {
    api.close();
    told.close();
  }

  private static RegistrationBody body(String text) {
    return RegistrationBody.of(text.replace('\'', '"').getBytes(UTF_8));
  }

  private static LocalService service(String id, int port) {
    LocalService service =
        body("{'ID': '%1$s', 'Name': '%1$s', 'Port': %2$d, 'Check': {'CheckID': 'check-%1$s', 'TTL': '1m'}}"
                .formatted(id, port))
            .service("shop", null);
    return id.equals("settings")
        ? new LocalService(id, "shop", id, port, null, List.of(), Map.of(), service.checks(), true)
        : service;
  }

  private static CheckSpec check(String id) {
    return body("{'TTL': '1m'}").check(id, id);
  }

  private void report(Owner by, String... names) {
    for (String name : names) {
      String check = name.equals("disk") ? name : "check-" + name;
      assertThat(services.registrar().report(check, HealthStatus.PASSING, "", by)).isTrue();
    }
  }

  /** Returns the state of the given services, both locally and as other nodes see it. */
  private Set<String> of(List<String> ids) {
    Set<String> all =
        services.services().stream()
            .filter(state -> ids.contains(state.service().id()))
            .map(ServicePermissionsTest::text)
            .collect(Collectors.toSet());
    tags = services.next(tags);
    for (String id : ids) {
      String endpoint = "shop/" + id + ":" + port(id);
      tags.services(endpoint)
          .forEach(one -> all.add(one + (one.down() ? " is down" : " is in use")));
      told.all().stream()
          .filter(one -> one.toString().equals(endpoint))
          .forEach(one ->
              all.add("%s %s %s %s".formatted(one, one.down(), one.reason(), one.metadata())));
    }
    return all;
  }

  private static String text(ServiceState state) {
    return "%s %s %s %s"
        .formatted(
            state.service(), state.service().checks().size(), state.status(), state.drained());
  }

  private static String port(String id) {
    return String.valueOf(ALL.indexOf(id) + 1);
  }

  private int send(String sender, String route, String request, String id) {
    String[] parts = request.replace("$ID", id).split(" ", 2);
    String sent = parts.length == 1 ? "" : parts[1].replace('\'', '"').replace("$PORT", port(id));
    String path = route.split(" ", 2)[1];
    String[] target = parts[0].split("[?=]", -1);
    try {
      return handlers
          .get(route)
          .handle(
              new ServerRequest(
                  path + target[0],
                  target.length == 1 ? Map.of() : Map.of(target[1], List.of(target[2])),
                  sent.getBytes(UTF_8),
                  InetAddress.getLoopbackAddress(),
                  SENDERS.get(sender),
                  new LongPolls(1),
                  header -> null))
          .toCompletableFuture()
          .join()
          .status();
    } catch (HttpException e) {
      return e.status();
    } catch (CompletionException e) {
      return ((HttpException) e.getCause()).status();
    }
  }

  @Test
  void coversAllRequestsThatChangeSomething() {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                1,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog())) {
      api.addTo(server);
      List<String> changes = new ArrayList<>(ServerRoutes.of(server));
      changes.removeIf(route -> route.startsWith("GET "));
      assertThat(REQUESTS).containsOnlyKeys(changes);
    }
  }

  @ParameterizedTest
  @CsvSource({"port, settings root alice", "bob, settings root alice", "alice, settings root"})
  @Tag("slow")
  void aLocalUserHarmsNobodyElse(String sender, String owners) {
    List<String> others = List.of(owners.split(" ", -1));
    Set<String> before = of(others);
    assertThat(before).hasSize(3 * others.size()).noneMatch(text -> text.endsWith("is down"));
    for (Map.Entry<String, List<String>> route :
        new TreeMap<>(REQUESTS).descendingMap().entrySet()) {
      for (String request : route.getValue()) {
        for (String id : others) {
          int status = send(sender, route.getKey(), request, id);
          assertThat(of(others))
              .as("%s%s for %s: status %d", route.getKey(), request, id, status)
              .isEqualTo(before);
          // Services from the settings file can be changed only in that file.
          if (!id.equals("settings")) {
            assertThat(status).as(route.getKey() + request).isNotEqualTo(400);
          }
        }
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"root, alice", "root, other", "token, alice", "api.allow, other"})
  void aRegistrationBelongsToItsSenderAndInheritsNothingFromAnotherUser(String sender, String id) {
    String register = "PUT /v1/agent/service/register";
    String failing = " {'Name': 'trap', 'ServiceID': 'alice', 'TTL': '1m', 'Status': 'critical'}";
    assertThat(send("alice", "PUT /v1/agent/check/register", failing, "alice")).isEqualTo(200);
    assertThat(send("alice", "PUT /v1/agent/service/maintenance/", "$ID?enable=true", "alice"))
        .isEqualTo(200);
    assertThat(of(List.of("alice"))).anyMatch(text -> text.endsWith("is down"));

    String sameEndpoint =
        " {'ID': '%s', 'Name': 'alice', 'Port': $PORT, 'Check': {'CheckID': 'own', 'TTL': '1m', 'Status': 'passing'}}";
    assertThat(send(sender, register, sameEndpoint.formatted(id), "alice")).isEqualTo(200);

    assertThat(of(List.of("alice"))).noneMatch(text -> text.endsWith("is down"));
    ServiceState state = services.service(id).orElseThrow();
    assertThat(state.status()).isEqualTo(HealthStatus.PASSING);
    assertThat(state.drained()).isFalse();
    assertThat(send("alice", register, sameEndpoint.formatted(id), "alice")).isEqualTo(403);
    assertThat(send("alice", "PUT /v1/agent/check/fail/", "own", id)).isEqualTo(403);
    assertThat(send("alice", "PUT /v1/agent/service/maintenance/", "$ID?enable=true", id))
        .isEqualTo(403);
    assertThat(send("alice", "PUT /v1/agent/service/deregister/", "$ID", id)).isEqualTo(403);
  }

  @ParameterizedTest
  @CsvSource({
    "port, anybody",
    "bob, anybody",
    "alice, alice anybody",
    "api.allow, settings root alice anybody",
    "token, settings root alice anybody",
    "root, settings root alice anybody"
  })
  void eachChangesWhatHeMay(String sender, String owners) {
    for (String id : owners.split(" ", -1)) {
      assertThat(send(sender, "PUT /v1/agent/check/fail/", "check-$ID", id)).as(id).isEqualTo(200);
      assertThat(services.service(id).orElseThrow().status()).isEqualTo(HealthStatus.CRITICAL);
      for (boolean isDrained : List.of(true, false)) {
        assertThat(
                send(sender, "PUT /v1/agent/service/maintenance/", "$ID?enable=" + isDrained, id))
            .as(id)
            .isEqualTo(200);
        assertThat(services.service(id).orElseThrow().drained()).isEqualTo(isDrained);
      }
      // A service from the settings file can be removed only in that file.
      boolean stays = id.equals("settings");
      assertThat(send(sender, "PUT /v1/agent/service/deregister/", "$ID", id))
          .isEqualTo(stays ? 400 : 200);
      assertThat(services.service(id).isPresent()).isEqualTo(stays);
    }
  }
}
