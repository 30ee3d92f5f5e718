package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that one client's unusual requests do not change the responses to other clients, for
 * example through a cache.
 */
class OddRequestsTest {
  private static final List<String> PATHS =
      List.of(
          "/v1/agent/members",
          "/v1/agent/self",
          "/v1/catalog/datacenters",
          "/v1/catalog/node/test1",
          "/v1/catalog/nodes",
          "/v1/catalog/service/web",
          "/v1/catalog/services",
          "/v1/health/checks/web",
          "/v1/health/service/web",
          "/v1/health/state/any",
          "/v1/kv/shop",
          "/v1/kv/shop/limits",
          "/v1/status/leader");

  /** Query strings that ordinary clients send. */
  private static final List<String> USUAL =
      List.of(
          "",
          "?dc=blog",
          "?dc=shop&passing",
          "?index=0&wait=5m",
          "?keys",
          "?passing=1&tag=a",
          "?raw",
          "?recurse",
          "?tag=a&near=_agent",
          "?tag=a&tag=b",
          "?tag=b",
          "?tag=x%20y");

  private static final List<String> ODD =
      List.of(
          "?",
          "??",
          "?&&&=&=a&",
          "?%00=%00",
          "?%",
          "?%u0041",
          "?a=%F0%9F%99%82",
          "?dc=",
          "?dc=%00",
          "?dc=*",
          "?dc=shop%20all",
          "?dc=shop/web",
          "?dc=" + "d".repeat(5000),
          "?index=",
          "?index=-0",
          "?index=0&index=x",
          "?index=1",
          "?index=99999999999999999999",
          "?keys&separator=",
          "?keys&separator=%00",
          "?near=",
          "?near=_agent%20",
          "?near=none&tag=a",
          "?passing=%20",
          "?passing=&passing=0",
          "?raw=1&recurse&keys",
          "?tag",
          "?tag=",
          "?tag=%FF",
          "?tag=%5Ba,%20b%5D",
          "?tag=" + "a".repeat(7000),
          "?tag=a%20false",
          "?tag=a%20true",
          "?tag=a%2C+b&passing",
          "?tag=a,%20b",
          "?tag=a&tag=a&tag=",
          "?" + "tag=a&".repeat(1000),
          "?wait=%20&index=0",
          "?wait=-1s",
          "?wait=1000000h",
          "%00",
          "%20",
          "%252e",
          "%2F",
          "%FF",
          "/",
          "/../web",
          "//",
          ";a=b");

  @TempDir private Path folder;
  private final FakeAgent agent = FakeAgent.start();
  private final RecordingLog log = new RecordingLog();
  private final List<AutoCloseable> open = new ArrayList<>();
  private LocalStore store;

  @BeforeEach
  void publish() throws InterruptedException {
    FileStore files = new FileStore(Clock.systemUTC(), log::add);
    store = new LocalStore(folder, files, Clock.systemUTC(), 1, log::add);
    publish("service.web", "{\"tags\":[\"a\",\"b\",\"x y\"]}");
    publish("limits", "{\"rate\":5}");
  }

  private void publish(String key, String content) throws InterruptedException {
    store.apply(Update.of(new Key("shop", key), 1, JsonValue.parse(content).asObject()), "test");
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable one : open) {
      one.close();
    }
    agent.close();
  }

  private InetSocketAddress start() throws IOException, InterruptedException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            log);
    ReasonQueries reasons =
        new ReasonQueries(
            Scheduler.SYSTEM,
            () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
            Budgets.unlimited(),
            log);
    ConfigIndex index = new ConfigIndex(store.facade(), Clock.systemUTC());
    ConsulApi api = new ConsulApi(Scheduler.SYSTEM, false, index, true, reasons, log);
    open.addAll(List.of(api, server, reasons));
    api.addTo(server);
    server.start();
    Catalog catalog =
        new CatalogMetadata(MetadataWatcher.read(store))
            .apply(
                Catalog.of(
                    List.of(
                        member("test1", "10.0.0.1", ALIVE, "products=shop:blog", "svc=shop/web:80"),
                        member(
                            "test2",
                            "10.0.0.2",
                            ALIVE,
                            "products=shop",
                            "svc=shop/web:80,blog/web:1"),
                        member("test3", "10.0.0.3", FAILED, "products=shop", "svc=shop/web:80"))));
    ProductSubscription both = ProductSubscription.of(List.of("shop", "blog"), List.of());
    api.updateSnapshot(
        new Snapshot(
            "test1",
            catalog,
            catalog.view(both),
            Map.of("test2", 5.0, "test3", 1.0),
            Map.of(),
            both));
    await().until(() -> get(server.address(), "/v1/health/service/web?tag=b").contains("test1"));
    await().until(() -> get(server.address(), "/v1/kv/shop/limits").contains("200"));
    return server.address();
  }

  /** Returns the status and the body. The path is sent as it is. */
  private static String get(InetSocketAddress server, String path) throws IOException {
    try (Socket socket = new Socket(server.getAddress(), server.getPort())) {
      String request = "GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(ISO_8859_1));
      String answer = new String(socket.getInputStream().readAllBytes(), UTF_8);
      int body = answer.indexOf("\r\n\r\n");
      assertThat(body).as(path + ": " + answer).isPositive();
      // The index of a change depends on the time.
      return (answer.substring(9, 13) + answer.substring(body + 4))
          .replaceAll("(Create|Modify)Index\":[0-9]+", "");
    }
  }

  @Test
  @Tag("slow")
  void othersGetTheirResponsesAfterThem() throws IOException, InterruptedException {
    InetSocketAddress asked = start();
    for (String path : PATHS) {
      for (String odd : ODD) {
        assertThat(get(asked, path + odd).substring(0, 3))
            .as(path + odd)
            .isIn("200", "301", "400", "403", "404", "414", "431", "500");
      }
    }
    InetSocketAddress fresh = start();
    for (String path : PATHS) {
      for (String usual : USUAL) {
        assertThat(get(asked, path + usual)).as(path + usual).isEqualTo(get(fresh, path + usual));
      }
    }
    assertThat(get(asked, "/v1/health/service/web?tag=a&tag=b&passing")).contains("test1", "test2");
    assertThat(log.lines()).noneMatch(line -> line.contains("internal error"));
  }
}
