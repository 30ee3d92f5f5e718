package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.instance;
import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.client.MemberStatus.LEFT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.InstanceMetadata.TaggedAddress;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.Listing.Check;
import io.github.serfhandler.catalog.MassLossGuard;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.metadata.ShopMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.Sites;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.util.FileLock;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests each endpoint as Consul's clients use it. */
@Tag("slow")
class ConsulApiTest {
  private static final Member TEST1 =
      member("test1", "10.0.0.1", ALIVE, "products=shop:blog", "svc=shop/db:5432,shop/web:8080");
  private static final Member TEST2 =
      member("test2", "10.0.0.2", ALIVE, "products=shop", "svc=shop/web:8080,blog/web:80");
  private static final Member TEST3 =
      member("test3", "10.0.0.3", FAILED, "products=shop", "svc=shop/web:8080");
  private static final Member PROD =
      member("test1", "10.0.0.1", ALIVE, "env=prod", "svc=shop/db:5432,shop/web:8080");
  private static final Member TEST4 = member("test4", "10.0.0.4", LEFT, "svc=shop/web:8080");

  @TempDir private Path folder;
  private final HttpClient client = HttpClient.newHttpClient();
  private LocalStore store;
  private MetadataWatcher metadata;
  private final CatalogMetadata registered = new CatalogMetadata(PublishedMetadata.NONE);
  private @Nullable Snapshot latest;
  private ConsulApi api;
  private ReasonQueries reasons;
  private HttpServer server;
  private final FakeAgent agent =
      FakeAgent.start().members(FakeMember.named("test1"), FakeMember.named("test2"));

  @BeforeEach
  void start() throws IOException {
    RecordingLog log = new RecordingLog();
    store =
        new LocalStore(
            folder, new FileStore(Clock.systemUTC(), log::add), Clock.systemUTC(), 1, log::add);
    open(false, true);
  }

  private void open(boolean joined, boolean showsKeys) throws IOException {
    open(joined, showsKeys, HttpServer.MAX_CONNECTIONS);
  }

  private void open(boolean joined, boolean showsKeys, int maxConnections) throws IOException {
    RecordingLog log = new RecordingLog();
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                100,
                maxConnections,
                HttpServer.TIMEOUT,
                Optional.empty()),
            log);
    reasons =
        new ReasonQueries(
            Scheduler.SYSTEM,
            () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
            Budgets.unlimited(),
            log);
    ConfigIndex index = new ConfigIndex(store.facade(), Clock.systemUTC());
    metadata = new MetadataWatcher(Scheduler.SYSTEM, index.share(), log);
    api = new ConsulApi(Scheduler.SYSTEM, joined, index, showsKeys, reasons, log);
    metadata.addListener(this::show);
    api.addTo(server);
    server.start();
    // Until the keys have been read, every request for a key gets status 500.
    await().until(() -> get("/v1/kv/none").statusCode() == 404);
  }

  @AfterEach
  void stop() {
    metadata.close();
    api.close();
    server.close();
    reasons.close();
    agent.close();
  }

  private static Snapshot snapshot(Member... members) {
    Catalog catalog = Catalog.of(List.of(members));
    ProductSubscription shopAndBlog = ProductSubscription.of(List.of("shop", "blog"), List.of());
    return new Snapshot(
        "test1",
        catalog,
        catalog.view(shopAndBlog),
        Map.of("test2", 5.0, "test3", 1.0),
        Map.of(),
        shopAndBlog);
  }

  @Test
  void theFirstResponseAfterChangesWithoutClientsIsCurrent() throws Exception {
    offer(snapshot(TEST1));
    long index = index(get("/v1/catalog/service/web"));

    offer(snapshot(PROD));
    offer(snapshot(TEST1, TEST2));
    assertThat(get("/v1/catalog/service/web?index=" + index).body()).contains("test2");

    offer(snapshot(TEST1));
    assertThat(get("/v1/catalog/service/web").body()).doesNotContain("test2");
  }

  @Test
  void reportsWhichServicesAreRequested() throws Exception {
    List<String> asked = new CopyOnWriteArrayList<>();
    api.onServiceRequested(asked::add);
    show(snapshot(TEST1, TEST2));
    for (String path :
        List.of(
            "health/service/DB",
            "catalog/service/web?dc=blog",
            "health/service/x",
            "catalog/services")) {
      assertThat(get("/v1/" + path).statusCode()).isEqualTo(200);
    }
    assertThat(asked).containsExactly("shop/db", "blog/web");
  }

  @Test
  void requestsThatWaitLeaveConnectionsForOthers() throws Exception {
    stop();
    open(false, true, 10);
    show(snapshot(TEST1));
    await().until(() -> get("/v1/kv/shop/none").statusCode() == 404);
    List<Socket> waiting = new ArrayList<>();
    try {
      for (String path : List.of("/v1/catalog/services", "/v1/kv/shop/none")) {
        long index = index(get(path));
        for (int i = 0; i < 20; i++) {
          Socket socket = new Socket(server.address().getAddress(), server.address().getPort());
          waiting.add(socket);
          String head = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
          String request = "GET " + path + "?index=" + index + head;
          socket.getOutputStream().write(request.getBytes(UTF_8));
        }
      }
      assertThat(get("/v1/catalog/services").statusCode()).isEqualTo(200);
      // The first blocking query was completed early to make room for others.
      byte[] answer = waiting.get(0).getInputStream().readAllBytes();
      assertThat(new String(answer, UTF_8))
          .startsWith("HTTP/1.1 200")
          .endsWith("{\"db\":[],\"web\":[]}");
      assertThat(server.waiting()).isBetween(4, 8);
    } finally {
      for (Socket socket : waiting) {
        socket.close();
      }
    }
  }

  /** {@code MembershipPoller} may deliver a snapshot while a settings change closes the API. */
  @Test
  void ignoresASnapshotThatComesWhileItCloses() {
    api.close();
    api.updateSnapshot(snapshot(TEST1));
    assertThat(server.waiting()).isZero();
  }

  /** Adds the published metadata to the catalog, as discovery does. */
  private synchronized void show(PublishedMetadata published) {
    registered.use(published);
    offer(latest);
  }

  private synchronized void offer(@Nullable Snapshot snapshot) {
    latest = snapshot;
    if (snapshot != null) {
      api.updateSnapshot(
          new Snapshot(
              snapshot.self(),
              registered.apply(snapshot.catalog()),
              snapshot.view().with(registered::apply),
              snapshot.distances(),
              snapshot.lost(),
              snapshot.subscription()));
    }
  }

  /** Offers a snapshot and waits until the API's responses reflect it. */
  private void show(Snapshot snapshot) throws Exception {
    offer(snapshot);
    int members = snapshot.catalog().members().size();
    await()
        .until(() -> {
          HttpResponse<String> all = get("/v1/agent/members");
          return all.statusCode() == 200 && JsonValue.parse(all.body()).asArray().size() == members;
        });
  }

  private HttpRequest request(String path) {
    return HttpRequest.newBuilder(
            URI.create("http://127.0.0.1:" + server.address().getPort() + path))
        .build();
  }

  private HttpResponse<String> get(String path) throws IOException, InterruptedException {
    return client.send(request(path), BodyHandlers.ofString());
  }

  private JsonValue json(String path) throws IOException, InterruptedException {
    HttpResponse<String> response = get(path);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    assertThat(response.headers().firstValue("Content-Type")).contains("application/json");
    return JsonValue.parse(response.body());
  }

  private static long index(HttpResponse<String> response) {
    return Long.parseLong(response.headers().firstValue("X-Consul-Index").orElseThrow());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "/v1/agent/members?wan=1 | []",
        "/v1/status/leader | '10.0.0.1:8300'",
        "/v1/status/peers | ['10.0.0.1:8300']",
        "/v1/catalog/datacenters | ['blog','shop']",
        "/v1/catalog/services | {'db':[],'web':[]}",
        "/v1/catalog/services?dc=blog&stale= | {'web':[]}",
        "/v1/catalog/node/none | null",
        "/v1/catalog/service/none | []",
        "/v1/health/service/none | []",
        "/v1/health/service/web?tag=v1 | []",
      })
  void respondsAsConsul(String path, String expected) throws Exception {
    show(snapshot(TEST1, TEST2, TEST3, TEST4));
    assertThat(json(path)).isEqualTo(JsonValue.parse(expected.replace('\'', '"')));
  }

  /** The response must have the JSON fields that the Java and Go clients require. */
  @Test
  void describesThisNode() throws Exception {
    show(
        snapshot(
            member(
                "test1",
                "10.0.0.1",
                ALIVE,
                "products=shop",
                "svc=shop/db:1",
                "env=prod",
                "config_peer=7")));
    assertThat(json("/v1/agent/self"))
        .isEqualTo(
            JsonValue.parse(
                """
                {"Config":{"Datacenter":"shop","NodeID":"5a105e8b-9d40-3132-9780-d62ea2265d8a",
                  "NodeName":"test1","Revision":"serf-handler","Server":false,"Version":"1.16.0"},
                 "Meta":{"env":"prod"},
                 "Stats":{"serf_lan":{"members":"1","failed":"0","left":"0"}},
                 "Member":{"Name":"test1","Addr":"10.0.0.1","Port":7946,"Status":1,
                  "Tags":{"build":"1.16.0","config_peer":"7","env":"prod","products":"shop",
                   "svc":"shop/db:1"},
                  "ProtocolMin":0,"ProtocolMax":0,"ProtocolCur":0,
                  "DelegateMin":0,"DelegateMax":0,"DelegateCur":0},
                 "DebugConfig":{"SerfAdvertiseAddrLAN":"tcp://10.0.0.1:7946"}}\
                """));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "/v1/health/service/web | Node.Meta.env == prod | test1",
        "/v1/health/service/web | Service.Port == 8080 and Checks.Status == critical | test3",
        "/v1/health/service/web | ServicePort == 8080 and NodeMeta.env is empty | test2,test3",
        "/v1/health/service/WEB | Node.Node == test2 | test2",
        "/v1/catalog/service/web | Node.Meta.env == prod and Service == web | test1",
        "/v1/catalog/service/web | Node != test1 and ServiceTags is empty | test2,test3",
        "/v1/health/service/web | Service.Kind != x and Node.Node == test2 | test2",
        "/v1/catalog/service/web | ServiceKind is empty and TaggedAddresses.lan == 10.0.0.3 | test3",
        "/v1/catalog/nodes | Meta[\"env\"] == prod or Address == 10.0.0.3 | test1,test3",
        "/v1/health/checks/web | Status == critical | test3",
        "/v1/health/state/any | Node == test1 and ServiceID is empty | test1",
        "/v1/health/node/Test1 | ServiceName == db | test1",
      })
  void filters(String path, String filter, String nodes) throws Exception {
    show(snapshot(PROD, TEST2, TEST3));
    List<String> found = new ArrayList<>();
    String query = "?filter=" + URLEncoder.encode(filter, UTF_8);
    for (JsonValue entry : json(path + query).asArray()) {
      JsonValue node = entry.required("Node");
      found.add(node instanceof JsonObject ? node.required("Node").asText() : node.asText());
    }
    assertThat(String.join(",", found)).isEqualTo(nodes);
    assertThat(json(path).asArray().size()).isGreaterThan(found.size());
    assertThat(get(path + "?filter=None%3D%3Dx&index=1").body())
        .contains("character 1:", "\"None\"");
  }

  @Test
  void filtersServicesAndMembers() throws Exception {
    show(snapshot(PROD, TEST2, TEST3));
    assertThat(
            get("/v1/catalog/services?filter=NodeMeta.env%3D%3Dprod+and+ServicePort!%3D8080")
                .body())
        .isEqualTo("{\"db\":[]}");
    assertThat(get("/v1/catalog/services?node-meta=env:prod").body())
        .isEqualTo("{\"db\":[],\"web\":[]}");
    assertThat(get("/v1/catalog/services?node-meta=env:prod&node-meta=x:y").body()).isEqualTo("{}");
    for (String path : List.of("catalog/nodes", "health/service/web", "health/checks/web")) {
      assertThat(json("/v1/" + path + "?node-meta=env:prod").asArray().size()).isEqualTo(1);
    }
    assertThat(json("/v1/health/state/any?node-meta=env:prod").asArray().size()).isEqualTo(3);
    assertThat(get("/v1/catalog/nodes?node-meta=env").body()).isEqualTo("[]");
    assertThat(texts(json("/v1/agent/members?filter=Tags.env%3D%3Dprod"), "Name"))
        .containsExactly("test1");
    JsonValue services = json("/v1/catalog/node/test1?filter=Port%3D%3D5432").required("Services");
    assertThat(services.asObject().members()).containsOnlyKeys("test1:db:5432");
    assertThat(texts(json("/v1/catalog/node-services/test1").required("Services"), "Service"))
        .containsExactly("db", "web");
  }

  @Test
  void showsWhatApplicationsHaveRegistered() throws Exception {
    show(snapshot(TEST1, TEST2));
    InstanceMetadata registered =
        new InstanceMetadata(
            new ServiceMetadata(List.of("v1"), Map.of("x", "1")),
            new TreeMap<>(Map.of("wan", new TaggedAddress("web.example.org", 443))),
            new Weights(10, 2),
            /* isWarning= */ true);
    show(new ShopMetadata().own("test1", "web", Map.of("8080", registered)).build());
    await().until(() -> json("/v1/health/state/warning").asArray().size() == 1);
    JsonValue first = json("/v1/health/service/web").asArray().elements().get(0);
    assertThat(first.required("Service"))
        .isEqualTo(
            JsonValue.parse(
                """
                {"ID":"test1:web:8080","Service":"web","Tags":["v1"],"Address":"10.0.0.1",
                 "Port":8080,"Meta":{"x":"1"},"Weights":{"Passing":10,"Warning":2},
                 "TaggedAddresses":{"wan":{"Address":"web.example.org","Port":443}},
                 "Proxy":{"MeshGateway":{},"Expose":{}},"Connect":{},"EnableTagOverride":false,
                 "CreateIndex":0,"ModifyIndex":0}\
                """));
    assertThat(texts(first.required("Checks"), "Status")).containsExactly("passing", "warning");
    for (String query : List.of("passing", "filter=v1+not+in+Service.Tags", "passing&tag=")) {
      assertThat(json("/v1/health/service/web?" + query).asArray().size()).isEqualTo(1);
    }
    for (String filter : List.of("TaggedAddresses.wan.Port%3D%3D443", "Weights.Warning%3D%3D2")) {
      assertThat(json("/v1/catalog/service/web?filter=Service" + filter).asArray().size())
          .isEqualTo(1);
    }
  }

  private static Listing.Entry entry(String id, String name, Check... checks) {
    return new Listing.Entry(
        id,
        name,
        false,
        List.of(checks),
        JsonObject.EMPTY,
        new ServiceMetadata(List.of(id), Map.of()));
  }

  private static Check ttl(String id, String status) {
    return new Check(id, "", "ttl", status, "", "", false);
  }

  /**
   * Offers a snapshot in which the first service of each node has the given listing, and waits
   * until the API reflects it.
   */
  private void showListed(List<Member> members, Listing... listings) throws Exception {
    Catalog tags = Catalog.of(members);
    List<Node> nodes = new ArrayList<>();
    for (int i = 0; i < listings.length; i++) {
      List<ServiceRegistration> all = new ArrayList<>(tags.nodes().get(i).services());
      all.set(0, all.get(0).with(InstanceMetadata.NONE.with(listings[i])));
      nodes.add(tags.nodes().get(i).withRecorded(all));
    }
    Catalog catalog = tags.with(nodes);
    String before = get("/v1/health/state/any").body();
    api.updateSnapshot(
        new Snapshot(
            "test1",
            catalog,
            catalog.view(ProductSubscription.of(List.of("shop"), List.of())),
            Map.of()));
    await().until(() -> !get("/v1/health/state/any").body().equals(before));
  }

  private static Listing listing(Listing.Entry... entries) {
    return new Listing(List.of(entries), false);
  }

  @Test
  void listsIdsNamesAndChecksAsTheyWereRegistered() throws Exception {
    String legal = NameRules.legalFor("my app");
    List<Member> members =
        List.of(
            member("test1", "10.0.0.1", ALIVE, "svc=shop/" + legal + ":80"),
            member("test2", "10.0.0.2", ALIVE, "svc=shop/web:80"));
    Check disk = new Check("disk", "", "ttl", "passing", "", "", true);
    showListed(
        members,
        listing(entry("a", "my app", disk, ttl("beat", "warning"))),
        listing(entry("b", "my app")));
    assertThat(json("/v1/catalog/services").asObject().members()).containsOnlyKeys("my app", "web");
    assertThat(texts(json("/v1/catalog/service/My%20App"), "ServiceID")).containsExactly("a");
    assertThat(texts(json("/v1/catalog/service/" + legal), "ServiceName"))
        .containsExactly("my app");
    assertThat(texts(json("/v1/health/node/test1"), "CheckID"))
        .containsExactly("serfHealth", "disk", "beat");
    assertThat(get("/v1/health/service/my%20app?passing").body()).isEqualTo("[]");
    assertThat(get("/v1/health/checks/web").body()).isEqualTo("[]");
    // fabio ignores a service without a check.
    assertThat(texts(json("/v1/health/state/passing"), "CheckID")).contains("service:b");
    for (String filter :
        List.of(
            "Datacenter==shop",
            "Node.Datacenter!=blog",
            "ServiceWeights.Passing==1",
            "Service.EnableTagOverride==false")) {
      assertThat(json("/v1/health/service/web?filter=" + filter).asArray().size()).isEqualTo(1);
    }

    String path = "/v1/catalog/service/my%20app";
    CompletableFuture<HttpResponse<String>> waiting =
        client.sendAsync(
            request(path + "?wait=10m&index=" + index(get(path))), BodyHandlers.ofString());
    await().until(() -> server.waiting() == 1);
    showListed(members, listing(entry("c", "my app")));
    await().until(waiting::isDone);
    assertThat(waiting.get().body()).contains("\"ServiceID\":\"c\"");
  }

  @Test
  void listsEachWorkerWithoutAPortAndHidesNoOtherInstance() throws Exception {
    showListed(
        List.of(member("test1", "10.0.0.1", ALIVE, "svc=shop/job,shop/db:1")),
        listing(
            entry("a", "", ttl("a", "critical")), entry("test1:db:1", "", ttl("b", "passing"))));
    assertThat(json("/v1/catalog/node/test1").required("Services").asObject().size()).isEqualTo(3);
    assertThat(json("/v1/health/service/job?passing").asArray().size()).isEqualTo(1);
    assertThat(texts(json("/v1/catalog/service/job?tag=a"), "ServiceID")).containsExactly("a");
  }

  @Test
  void failsOpenIfAllInstancesFailButNotInMaintenance() throws Exception {
    List<Member> members = outage();
    Listing fails = listing(entry("web", "", ttl("beat", "critical")));
    showListed(members, fails, fails);
    assertThat(texts(json("/v1/health/checks/web"), "Status"))
        .containsExactly("passing", "passing");
    assertThat(json("/v1/health/service/web?passing").asArray().size()).isEqualTo(2);
    Listing meant =
        new Listing(List.of(entry("web", "", Check.ofMaintenance("web", "", ""))), true);
    showListed(members, meant, meant);
    assertThat(texts(json("/v1/health/checks/web"), "Status"))
        .containsExactly("critical", "critical");
    assertThat(get("/v1/health/service/web?passing").body()).isEqualTo("[]");
  }

  private static List<Member> outage() {
    return List.of(
        member("test1", "10.0.0.1", ALIVE, "svc=shop/web:80", "down=shop/web"),
        member("test2", "10.0.0.2", ALIVE, "svc=shop/web:80", "down=shop/web"));
  }

  private void assertPassingForRouters() throws Exception {
    for (String path :
        List.of("state/any", "state/passing", "checks/web", "service/web", "service/web?passing")) {
      assertThat(get("/v1/health/" + path).body())
          .as(path)
          .contains("\"ServiceName\":\"web\"")
          .doesNotContain("critical", "maintenance");
    }
  }

  @Test
  void monitoringSeesTheFailingChecksOfAServiceThatFailsOpen() throws Exception {
    Check fails = ttl("beat", "passing").with("critical", "no database");
    Check disk = new Check("disk", "", "ttl", "critical", "", "full", true);
    showListed(
        outage(),
        listing(entry("web", "", fails, ttl("ok", "passing"))),
        listing(entry("web", "", disk, Check.ofMaintenance("web", "", "drained"))));

    assertThat(texts(json("/v1/health/state/critical"), "Output"))
        .containsExactly("full", "no database", "drained");
    assertThat(texts(json("/v1/health/node/test1"), "Status"))
        .containsExactly("passing", "critical", "passing");
    assertPassingForRouters();
  }

  @Test
  void monitoringGetsTheReasonOfAnInstanceThatFailsOpenWithoutARecord() throws Exception {
    answerReasons("{\"shop/web:80\":\"check failed: 503\"}");
    show(
        snapshot(
            member("test2", "10.0.0.2", ALIVE, "svc=shop/web:80,shop/web:81", "down=shop/web")));
    await().until(() -> get("/v1/health/state/critical").body().contains("check failed: 503"));
    assertPassingForRouters();
  }

  /** Returns the nodes of the critical checks with which a blocking query wakes for a snapshot. */
  private List<String> criticalAfter(Snapshot next) throws Exception {
    String path = "/v1/health/state/critical";
    long before = index(get(path));
    CompletableFuture<HttpResponse<String>> waiting =
        client.sendAsync(request(path + "?index=" + before), BodyHandlers.ofString());
    await().until(() -> server.waiting() == 1);
    api.updateSnapshot(next);
    assertThat(index(waiting.join())).isGreaterThan(before);
    assertThat(waiting.join().body()).isEqualTo(get(path).body());
    return texts(JsonValue.parse(waiting.join().body()), "Node");
  }

  private static Snapshot failingOn(String... names) {
    Catalog tags =
        Catalog.of(
            List.of("test1", "test2").stream()
                .map(name ->
                    member(
                        name,
                        "10.0.0." + name.charAt(4),
                        ALIVE,
                        "svc=shop/web:80",
                        List.of(names).contains(name) ? "down=shop/web" : "down="))
                .toList());
    // With a reason, no lookup wakes the query.
    Catalog catalog =
        tags.with(
            tags.nodes().stream()
                .map(node -> node.with(one -> one.down() ? one.withReason("503") : one))
                .toList());
    return new Snapshot(
        "test1",
        catalog,
        catalog.view(ProductSubscription.of(List.of("shop"), List.of())),
        Map.of());
  }

  @Test
  void aQueryForCriticalChecksWakesAtEachStepOfAnOutage() throws Exception {
    show(failingOn());
    assertThat(criticalAfter(failingOn("test1", "test2"))).containsExactly("test1", "test2");
    assertThat(criticalAfter(failingOn("test2"))).containsExactly("test2");
    assertThat(criticalAfter(failingOn("test1", "test2"))).containsExactly("test1", "test2");
    assertThat(criticalAfter(failingOn())).isEmpty();
  }

  @Test
  void monitoringSeesAFailedNodeWhoseInstancesAreRetained() throws Exception {
    show(Sites.of("a1 a2"));
    assertThat(criticalAfter(Sites.of("a1 a2:retained"))).containsExactly("a2", "a2");
    assertThat(texts(json("/v1/health/node/a2"), "Status")).containsExactly("critical", "critical");
    assertPassingForRouters();
  }

  @Test
  void monitoringIgnoresARetentionForARestartOfSerf() throws Exception {
    Snapshot before = snapshot(TEST1, TEST2);
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    View unused =
        guard.pass(
            before.catalog(),
            before.subscription(),
            MassLossGuard.Own.UNKNOWN,
            false,
            Instant.EPOCH);
    Catalog left =
        Catalog.of(List.of(member("test1", "10.0.0.1", LEFT, "svc=shop/db:5432"), TEST2));
    View view =
        guard.pass(left, before.subscription(), MassLossGuard.Own.UNKNOWN, false, Instant.EPOCH);
    show(before);

    assertThat(view.retained()).isNotEmpty();
    assertThat(
            criticalAfter(
                new Snapshot("test2", left, view, Map.of(), Map.of(), before.subscription())))
        .isEmpty();
  }

  @Test
  void respondsAsConsulWhereANameIsMissingOrUnknown() throws Exception {
    show(snapshot(TEST1));
    assertThat(get("/v1/health/state/unknown").body()).isEqualTo("[]");
    assertThat(get("/v1/catalog/node-services/none").body())
        .isEqualTo("{\"Node\":null,\"Services\":null}");
    for (String path :
        List.of(
            "catalog/service/",
            "catalog/node/",
            "health/service/",
            "health/checks/",
            "health/node/",
            "health/state/")) {
      assertThat(get("/v1/" + path).statusCode()).isEqualTo(400);
      assertThat(get("/v1/" + path).body()).startsWith("Missing ");
    }
  }

  @Test
  void saysWithoutTheTokenThatItRuns() throws Exception {
    show(snapshot(TEST1));
    server.close();
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.of("secret"),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    api.addTo(server);
    server.start();
    for (String path : List.of("status/leader", "status/peers", "catalog/datacenters")) {
      assertThat(get("/v1/" + path).statusCode()).isEqualTo(200);
    }
    assertThat(get("/v1/catalog/nodes").statusCode()).isEqualTo(403);
  }

  @Test
  void findsNamesInAnyCase() throws Exception {
    show(
        snapshot(
            member("test1", "10.0.0.1", ALIVE, "svc=shop/web:1"),
            member("TEST1", "10.0.0.2", ALIVE, "svc=shop/Web:2,shop/db:3")));
    for (String name : List.of("test1", "TEST1")) {
      JsonValue node = json("/v1/catalog/node/" + name).required("Node");
      assertThat(node.required("Node").asText()).isEqualTo(name);
    }
    assertThat(texts(json("/v1/health/node/Test1"), "Node")).containsOnly("TEST1").hasSize(3);
    assertThat(texts(json("/v1/catalog/service/web"), "Node")).containsExactly("TEST1", "test1");
    assertThat(texts(json("/v1/catalog/service/WEB"), "Node")).containsExactly("TEST1", "test1");
    assertThat(texts(json("/v1/catalog/service/DB?dc=SHOP"), "Node")).containsExactly("TEST1");
  }

  @Test
  void reportsThatAResponseIsCached() throws Exception {
    show(snapshot(TEST1));
    assertThat(get("/v1/catalog/services?cached").headers().firstValue("X-Cache")).contains("HIT");
    assertThat(get("/v1/catalog/services").headers().firstValue("X-Cache")).isEmpty();
  }

  @Test
  void listsNodesWithTheirServices() throws Exception {
    show(snapshot(TEST1, TEST2, TEST3, TEST4));
    JsonValue nodes = json("/v1/catalog/nodes");
    assertThat(texts(nodes, "Node")).containsExactly("test1", "test2", "test3");
    assertThat(texts(json("/v1/catalog/nodes?dc=blog"), "Node")).containsExactly("test1", "test2");
    assertThat(texts(nodes, "ID")).doesNotHaveDuplicates().allMatch(id -> id.length() == 36);
    JsonValue node = json("/v1/catalog/node/test1");
    assertThat(node.required("Node")).isEqualTo(nodes.asArray().elements().get(0));
    assertThat(node.required("Services").asObject().members())
        .containsOnlyKeys("test1:db:5432", "test1:web:8080");
    JsonValue members = json("/v1/agent/members");
    assertThat(members.asArray().elements())
        .extracting(m -> m.required("Status").asLong())
        .containsExactly(1L, 1L, 4L, 3L);
  }

  private static List<String> texts(JsonValue list, String name) {
    return list.asArray().elements().stream().map(one -> one.required(name).asText()).toList();
  }

  @Test
  void showsFailedInstancesAsCritical() throws Exception {
    show(snapshot(TEST1, TEST2, TEST3, TEST4));
    JsonValue all = json("/v1/health/service/web");
    assertThat(all.asArray().elements())
        .extracting(entry -> entry.required("Node").required("Node").asText())
        .containsExactly("test1", "test2", "test3");
    assertThat(all.asArray().elements().get(2))
        .isEqualTo(
            JsonValue.parse(
                """
                {"Node":{"ID":"8ad8757b-aa85-34dc-936c-1e07507f4a98","Node":"test3",
                  "Address":"10.0.0.3","Datacenter":"shop",
                  "TaggedAddresses":{"lan":"10.0.0.3","wan":"10.0.0.3",
                 "lan_ipv4":"10.0.0.3","wan_ipv4":"10.0.0.3"},
                 "Meta":{},"CreateIndex":0,"ModifyIndex":0},
                 "Service":{"ID":"test3:web:8080","Service":"web","Tags":[],"Address":"10.0.0.3",
                  "Port":8080,"Meta":{},"Weights":{"Passing":1,"Warning":1},
                 "Proxy":{"MeshGateway":{},"Expose":{}},"Connect":{},"EnableTagOverride":false,
                 "CreateIndex":0,"ModifyIndex":0},
                 "Checks":[{"Node":"test3","CheckID":"serfHealth","Name":"Serf Health Status",
                   "Status":"critical","Notes":"","Output":"failed",
                   "ServiceID":"","ServiceName":"","ServiceTags":[],
                 "Type":"","Definition":{},"CreateIndex":0,"ModifyIndex":0},
                  {"Node":"test3","CheckID":"service:test3:web:8080","Name":"Service",
                   "Status":"critical","Notes":"","Output":"failed",
                   "ServiceID":"test3:web:8080","ServiceName":"web","ServiceTags":[],
                 "Type":"","Definition":{},"CreateIndex":0,"ModifyIndex":0}]}\
                """));
    for (String passing : List.of("passing", "passing=1", "passing=true")) {
      assertThat(json("/v1/health/service/web?" + passing).asArray().size()).isEqualTo(2);
    }
    assertThat(json("/v1/health/service/web?passing=false").asArray().size()).isEqualTo(3);
    assertThat(texts(json("/v1/catalog/service/web"), "ServiceAddress"))
        .containsExactly("10.0.0.1", "10.0.0.2", "10.0.0.3");
    assertThat(texts(json("/v1/catalog/service/web?near=_agent"), "Node"))
        .containsExactly("test1", "test3", "test2");
    assertThat(texts(json("/v1/health/checks/web"), "Status"))
        .containsExactly("passing", "passing", "critical");
    assertThat(json("/v1/health/state/any").asArray().size()).isEqualTo(3 + 4);
    assertThat(texts(json("/v1/health/node/test1"), "CheckID"))
        .containsExactly("serfHealth", "service:test1:db:5432", "service:test1:web:8080");
    assertThat(json("/v1/health/node/none").asArray().size()).isZero();
    assertThat(texts(json("/v1/health/state/critical"), "CheckID"))
        .containsExactly("serfHealth", "service:test3:web:8080");
  }

  @Test
  void onlyTheHealthOfAServicePrefersTheOwnZone() throws Exception {
    Snapshot all = Sites.of("a1 b1");
    api.updateSnapshot(all);
    String health = "/v1/health/service/web";
    await().until(() -> get(health).body().contains("b1"));
    long index = index(get(health));

    api.updateSnapshot(Sites.prefer(new ZonePreference(Set.of("*"), 1), all));

    assertThat(nodesIn(health + "?index=" + index)).containsExactly("a1");
    assertThat(nodesIn(health + "?node-meta=zone:b")).containsExactly("b1");
    assertThat(nodesIn(health + "?passing&filter=Node.Node==b1")).containsExactly("b1");
    assertThat(texts(json("/v1/catalog/service/web"), "Node")).containsExactly("a1", "b1");
    assertThat(json("/v1/health/state/critical").asArray().elements()).isEmpty();
  }

  private List<String> nodesIn(String path) throws IOException, InterruptedException {
    return json(path).asArray().elements().stream()
        .map(entry -> entry.required("Node").required("Node").asText())
        .toList();
  }

  @Test
  void showsInstancesThatAreDownAsCritical() throws Exception {
    Member down =
        member("test2", "10.0.0.2", ALIVE, "svc=shop/web:8080,shop/db:1", "down=shop/web");
    show(snapshot(TEST1, down));
    String path =
        "/v1/health/service/web?wait=60000ms&index=" + index(get("/v1/health/service/web"));
    CompletableFuture<HttpResponse<String>> waiting =
        client.sendAsync(request(path), BodyHandlers.ofString());
    await().until(() -> server.waiting() == 1);
    assertThat(texts(json("/v1/health/checks/web"), "Status"))
        .containsExactly("passing", "critical");
    assertThat(texts(json("/v1/health/checks/web"), "Output"))
        .containsExactly(
            "Agent alive and reachable",
            "unhealthy or drained: a check on its node fails, or it was taken out of rotation on purpose");
    assertThat(texts(json("/v1/health/state/critical"), "CheckID"))
        .containsExactly("service:test2:web:8080");
    assertThat(json("/v1/health/service/web?passing").asArray().size()).isEqualTo(1);
    assertThat(json("/v1/health/service/web").asArray().size()).isEqualTo(2);
    assertThat(json("/v1/health/service/db?passing").asArray().size()).isEqualTo(2);

    show(
        snapshot(
            member(
                "test1", "10.0.0.1", ALIVE, "products=shop", "svc=shop/web:8080", "down=shop/web"),
            down,
            TEST3));
    assertThat(waiting.join().statusCode()).isEqualTo(200);
    String kept =
        "no instance of this service is healthy, so the service fails open and this instance stays in rotation";
    assertThat(texts(json("/v1/health/checks/web"), "Output"))
        .containsExactly(kept, kept, "failed");
    assertThat(json("/v1/health/service/web?passing").asArray().size()).isEqualTo(2);
  }

  @Test
  void asksOnceForTheReasonOfEachChange() throws Exception {
    answerReasons("{\"shop/web:8080\":\"check failed:\\u001b[2J 503\"}");
    Member down =
        member("test2", "10.0.0.2", ALIVE, "svc=shop/web:8080,shop/db:1", "down=shop/web");
    show(snapshot(TEST1, down));
    assertThat(outputAfter("unhealthy or drained: ")).isEqualTo("check failed: [2J 503");
    show(snapshot(TEST1, down, TEST3));
    assertThat(texts(json("/v1/health/state/critical"), "Output"))
        .contains("check failed: [2J 503");
    assertThat(agent.requests("query")).hasSize(1);

    answerReasons("{\"shop/web:8080\":\"drained\",\"shop/db:1\":\"drained\"}");
    show(
        snapshot(
            TEST1,
            member(
                "test2",
                "10.0.0.2",
                ALIVE,
                "svc=shop/web:8080,shop/db:1",
                "down=shop/web,shop/db")));
    assertThat(outputAfter("unhealthy or drained: ")).isEqualTo("drained");
    assertThat(agent.requests("query")).hasSize(2);
  }

  /** Simulates a client that polls every few seconds. */
  @Test
  void queriesAgainForAReasonWhileTheResponseStaysTheSame() throws Exception {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          exchange.reply(Records.done());
        });
    Semaphore asked = new Semaphore(0);
    reasons.onChange(asked::release);
    Member down = member("test2", "10.0.0.2", ALIVE, "svc=shop/web:8080", "down=shop/web");
    show(snapshot(TEST1, down));
    JsonValue unused = json("/v1/health/checks/web");
    asked.acquire();
    // By this point the API has seen that the node did not respond.
    show(snapshot(TEST1, down, TEST3));
    unused = json("/v1/health/checks/web");
    // This has the same effect as the end of the retry delay.
    DownReasons none = reasons.reasons(Catalog.EMPTY);
    assertThat(none.byNode()).isEmpty();
    unused = json("/v1/health/checks/web");
    // A node that does not respond is queried twice.
    await().until(() -> agent.requests("query").size() == 4);
  }

  private void answerReasons(String answer) {
    agent.on(
        "query",
        exchange -> {
          assertThat(exchange.request().field("Name")).isEqualTo("services_down");
          assertThat(exchange.request().field("FilterNodes")).isEqualTo(List.of("test2"));
          exchange.reply();
          exchange.reply(Records.response("test2", answer.getBytes(UTF_8)));
          exchange.reply(Records.done());
        });
  }

  /**
   * Checks that the down instance's output begins with {@code start}, then waits for the next
   * output and returns it.
   */
  private String outputAfter(String start) throws Exception {
    String path = "/v1/health/checks/web";
    HttpResponse<String> first = get(path);
    assertThat(texts(JsonValue.parse(first.body()), "Output").get(1)).startsWith(start);
    return texts(json(path + "?index=" + index(first)), "Output").get(1);
  }

  @Test
  void showsInstancesHeldByTheMassLossGuardAsPassing() throws Exception {
    Catalog catalog = Catalog.of(List.of(TEST1, TEST3));
    ProductSubscription shop = ProductSubscription.of(List.of("shop"), List.of());
    View alive = catalog.view(shop);
    RetainedInstance retained =
        new RetainedInstance(
            "shop",
            "web",
            instance("test3", "10.0.0.3", 8080),
            Instant.parse("2026-01-01T00:00:00Z"));
    View both = new Snapshot("", catalog, alive, Map.of(), Map.of(), shop).withFailed();
    show(
        new Snapshot(
            "test1",
            catalog,
            new View(both.products(), List.of(retained)),
            Map.of(),
            Map.of(),
            shop));
    JsonValue entries = json("/v1/health/service/web?passing");
    assertThat(entries.asArray().size()).isEqualTo(2);
    JsonValue check =
        entries.asArray().elements().get(1).required("Checks").asArray().elements().get(0);
    assertThat(check.required("Output").asText()).contains("guard").contains("2026-01-01");
  }

  @Test
  void returnsAllProducts() throws Exception {
    stop();
    open(true, false);
    show(snapshot(TEST1, TEST2, TEST3, TEST4));
    assertThat(json("/v1/catalog/services").asObject().members())
        .containsOnlyKeys("blog-web", "shop-db", "shop-web");
    assertThat(json("/v1/health/service/shop-web?passing").asArray().size()).isEqualTo(2);
    assertThat(json("/v1/health/service/web?passing&dc=shop").asArray().size()).isEqualTo(2);
    assertThat(texts(json("/v1/health/state/any"), "CheckID"))
        .filteredOn(id -> !id.equals("serfHealth"))
        .hasSize(5)
        .doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/v1/catalog/services",
        "/v1/catalog/nodes",
        "/v1/catalog/node/new",
        "/v1/catalog/service/web",
        "/v1/health/service/web?passing",
        "/v1/health/checks/web",
        "/v1/health/state/any",
        "/v1/health/node/new",
        "/v1/health/service/new",
      })
  void wakesQueriesWhenTheirPartChanges(String path) throws Exception {
    show(snapshot(TEST1));
    HttpResponse<String> before = get(path);
    assertThat(before.headers().map()).containsKeys("x-consul-knownleader", "x-consul-lastcontact");
    String next = path + (path.contains("?") ? "&" : "?") + "wait=60000ms&index=" + index(before);
    CompletableFuture<HttpResponse<String>> waiting =
        client.sendAsync(request(next), BodyHandlers.ofString());
    await().until(() -> server.waiting() == 1);
    show(snapshot(TEST1, TEST3, member("new", ALIVE, "svc=shop/new:1,shop/web:1")));
    HttpResponse<String> after = waiting.join();
    assertThat(index(after)).isGreaterThan(index(before));
    assertThat(after.body()).isNotEqualTo(before.body()).isEqualTo(get(path).body());
  }

  @Test
  void returnsTheSameIndexAfterATimeout() throws Exception {
    show(snapshot(TEST1));
    long index = index(get("/v1/catalog/services"));
    assertThat(index).isGreaterThan(1_700_000_000_000L);
    assertThat(index(get("/v1/catalog/services?wait=1ms&index=" + index))).isEqualTo(index);
    assertThat(index(get("/v1/catalog/services?wait=0.001s&index=" + (index + 9))))
        .isEqualTo(index);
    assertThat(index(get("/v1/catalog/services?wait=10m&index=" + (index - 1)))).isEqualTo(index);
  }

  @ParameterizedTest
  @CsvSource({
    "/v1/catalog/services?index=x, 400",
    "/v1/catalog/services?index=-1, 400",
    "/v1/catalog/services?wait=5, 400",
    "/v1/catalog/services?wait=5mx, 400",
    "/v1/health/service/web?passing=maybe, 400",
    "/v1/catalog/services?dc=none, 500",
    "/v1/status/leader?dc=none, 500",
    "/v1/session/create, 501",
    "/v1/txn, 501",
    "/v1/none, 404",
    "/v1/kv/none, 404",
  })
  void rejectsUnknownRequests(String path, int status) throws Exception {
    show(snapshot(TEST1));
    assertThat(get(path).statusCode()).isEqualTo(status);
  }

  @ParameterizedTest
  @CsvSource({"list", "node/test1", "info/3b3f316d-d403-442f-bde2-49c5291d23c6"})
  void findsNoSessions(String path) throws Exception {
    for (String query : List.of("", "?index=1&wait=1ms")) {
      HttpResponse<String> response = get("/v1/session/" + path + query);
      assertThat(response.body()).isEqualTo("[]");
      assertThat(response.headers().firstValue("X-Consul-Index")).contains("1");
    }
  }

  @Test
  void hasNoLeaderBeforeTheFirstSnapshot() throws Exception {
    assertThat(get("/v1/catalog/services").statusCode()).isEqualTo(500);
    assertThat(get("/v1/health/service/web?index=1").body()).isEqualTo("No cluster leader\n");
  }

  @Test
  void showsTheConfigurationAsKeyValuePairs() throws Exception {
    show(snapshot(TEST1));
    HttpResponse<String> missing = get("/v1/kv/shop/limits");
    assertThat(missing.statusCode()).isEqualTo(404);
    assertThat(missing.body()).isEmpty();
    CompletableFuture<HttpResponse<String>> waiting =
        client.sendAsync(
            request(
                "/v1/kv/config/shop/?recurse&index=" + index(get("/v1/kv/config/shop/?recurse"))),
            BodyHandlers.ofString());
    await().until(() -> server.waiting() == 1);
    store.apply(
        Update.of(new Key("shop", "limits"), 7, JsonValue.parse("{\"rate\":5}").asObject()),
        "test");
    api.configurationChanged();
    HttpResponse<String> found = waiting.join();
    JsonValue pair = JsonValue.parse(found.body()).asArray().elements().get(0);
    assertThat(pair.required("Key").asText()).isEqualTo("config/shop/limits");
    assertThat(pair.required("Value").asText()).isEqualTo("ewogICAgInJhdGUiOiA1Cn0=");
    assertThat(pair.required("ModifyIndex").asLong()).isEqualTo(index(found));
    assertThat(get("/v1/kv/shop/limits?raw").body()).isEqualTo("{\n    \"rate\": 5\n}");
    assertThat(json("/v1/kv/?keys&separator=/"))
        .isEqualTo(JsonValue.parse("[\"config/\",\"shop/\"]"));
    assertThat(index(get("/v1/kv/shop/limits"))).isGreaterThan(index(missing));
  }

  @Test
  @SuppressWarnings("try") // The lock is held but never referenced.
  void respondsToOtherRequestsWhileValuesAreRead() throws Exception {
    show(snapshot(TEST1));
    publish("limits", 1, "{'rate':5}");
    await().until(() -> get("/v1/kv/shop/limits").statusCode() == 200);
    Path own = folder.resolve(".serf-handler");
    List<CompletableFuture<HttpResponse<String>>> reading = new ArrayList<>();
    try (FileLock unused =
        FileLock.tryAcquire(FileChannel.open(own.resolve("config.lock"), StandardOpenOption.WRITE))
            .orElseThrow()) {
      // Reading a damaged history file waits for the lock.
      Files.writeString(own.resolve("config/shop/limits.record"), "damaged");
      for (int i = 0; i < 20; i++) {
        String path = i % 2 == 0 ? "/v1/kv/shop/?recurse" : "/v1/kv/shop/limits";
        reading.add(client.sendAsync(request(path), BodyHandlers.ofString()));
      }
      await().until(() -> server.requests() > 20);
      assertThat(get("/v1/catalog/services").statusCode()).isEqualTo(200);
      assertThat(reading).noneMatch(CompletableFuture::isDone);
    }
    reading.forEach(CompletableFuture::join);
  }

  /**
   * Programs that read the API must also see a staged version, and must not restart when that
   * version is published.
   */
  @Test
  void showsAVersionThatThisNodeTries() throws Exception {
    show(snapshot(TEST1));
    publish("limits", 1, "{'rate':5}");
    api.configurationChanged();
    await().until(() -> get("/v1/kv/shop/limits?raw").body().contains("5"));
    Update next =
        Update.of(new Key("shop", "limits"), 2, JsonValue.parse("{\"rate\":6}").asObject());
    store.facade().stage(next, new StagedVersion(next.version(), 1, "0abc", "web1"));
    api.configurationChanged();
    await().until(() -> get("/v1/kv/shop/limits?raw").body().contains("6"));
    long index = index(get("/v1/kv/shop/limits"));
    store.apply(next, "test");
    publish("other", 1, "{}");
    api.configurationChanged();
    await().until(() -> get("/v1/kv/shop/other").statusCode() == 200);
    assertThat(index(get("/v1/kv/shop/limits"))).isEqualTo(index);
  }

  @Test
  void recordsThatAClientHasReadAStagedValue() throws Exception {
    show(snapshot(TEST1));
    Update next = Update.of(new Key("shop", "limits"), 2, JsonValue.parse("{}").asObject());
    store.readers().track(next.key());
    store.facade().stage(next, new StagedVersion(next.version(), 1, "0abc", "web1"));
    api.configurationChanged();
    await().until(() -> get("/v1/kv/shop/?keys").body().contains("limits"));
    assertThat(store.readers().wasDelivered(next.key(), next.version())).isFalse();
    long index = index(get("/v1/kv/config/shop/?recurse"));
    assertThat(store.readers().wasDelivered(next.key(), next.version())).isTrue();

    assertThat(store.readers().isWatched(next.key())).isFalse();
    FutureTask<String> watcher =
        new FutureTask<>(() -> get("/v1/kv/shop/?recurse&index=" + index).body());
    new Thread(watcher).start();
    await().until(() -> store.readers().isWatched(next.key()));
    store.readers().pause();
    try {
      for (String name : List.of("first", "second")) {
        publish(name, 1, "{}");
        api.configurationChanged();
      }
    } finally {
      store.readers().resume();
    }
    assertThat(watcher.get()).contains("shop/first", "shop/second");
  }

  /** Clients interpret a 404 as a deleted key. */
  @Test
  void servesTheConfigurationWhileTheSerfAgentIsUnavailableSinceStartup() throws Exception {
    stop();
    publish("limits", 1, "{'rate':5}");
    open(false, true);
    await().until(() -> get("/v1/kv/shop/limits").statusCode() != 500);
    assertThat(get("/v1/kv/shop/limits?raw").body()).isEqualTo("{\n    \"rate\": 5\n}");
    assertThat(get("/v1/kv/shop/none").statusCode()).isEqualTo(404);
  }

  @Test
  void showsOnlyTheConfigurationOfOwnProductsWithoutAToken() throws Exception {
    for (String product : List.of("shop", "blog")) {
      store.apply(Update.of(new Key(product, "limits"), 1, JsonObject.EMPTY), "test");
    }
    Member self = member("test1", "10.0.0.1", ALIVE, "products=shop", "svc=shop/db:5432");
    show(snapshot(self, TEST2));
    assertReadsShopOnly();
    show(snapshot(member("test1", "10.0.0.1", ALIVE))); // The node has briefly lost its tags.
    assertReadsShopOnly();

    api.close();
    server.close();
    reasons.close();
    open(false, true); // The Serf agent does not respond yet.
    assertReadsShopOnly();
  }

  private void assertReadsShopOnly() {
    await().until(() -> get("/v1/kv/shop/limits").statusCode() == 200);
    await()
        .untilAsserted(() ->
            assertThat(get("/v1/kv/?keys").body())
                .isEqualTo("[\"config/shop/limits\",\"shop/limits\"]"));
    for (String path : List.of("blog/limits", "config/blog/limits?raw", "blog/?recurse")) {
      await()
          .untilAsserted(() ->
              assertThat(get("/v1/kv/" + path).body())
                  .startsWith("without api.token, the API only shows"));
    }
  }

  @Test
  void hidesNoKeyThatAnotherProcessHasJustChanged() throws Exception {
    show(snapshot(TEST1));
    publish("limits", 1, "{'rate':5}");
    await().until(() -> get("/v1/kv/shop/limits").statusCode() == 200);
    for (int version = 2; version <= 3; version++) { // The store keeps one old version.
      store.apply(Update.of(new Key("shop", "limits"), version, JsonObject.EMPTY), "test");
    }
    assertThat(get("/v1/kv/shop/?recurse").body()).isNotEqualTo("[]");
    await().until(() -> get("/v1/kv/shop/limits?raw").body().equals(JsonObject.EMPTY.indented()));
  }

  @Test
  void hidesNoKeyOfAProductThatCannotBeRead() throws Exception {
    Files.createSymbolicLink(folder.resolve("blog"), folder);
    show(snapshot(TEST1));
    await().until(() -> get("/v1/kv/blog/limits").statusCode() == 500);
    for (String path : List.of("config/blog/?recurse", "config/?keys", "?recurse")) {
      assertThat(get("/v1/kv/" + path).body()).startsWith("cannot read blog now");
    }
    assertThat(get("/v1/kv/shop/?recurse").statusCode()).isEqualTo(404);
    assertThat(get("/v1/kv/shop/limits").statusCode()).isEqualTo(404);
  }

  @Test
  void theListOfServicesGetsANewIndexWithEachInstanceButNotWithItsHealth() throws Exception {
    show(snapshot(TEST1, member("more", "10.0.0.9", ALIVE, "products=shop", "svc=shop/web:81")));
    HttpResponse<String> first = get("/v1/catalog/services");
    show(snapshot(TEST1, member("more", "10.0.0.9", ALIVE, "products=shop", "svc=shop/web:82")));
    HttpResponse<String> moved = get("/v1/catalog/services");
    assertThat(moved.body()).isEqualTo(first.body());
    assertThat(index(moved)).isGreaterThan(index(first));
    show(snapshot(TEST1, member("more", "10.0.0.9", FAILED, "products=shop", "svc=shop/web:82")));
    assertThat(index(get("/v1/catalog/services"))).isEqualTo(index(moved));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void showsTagsAndMetadataOfServices(boolean showsKeys) throws Exception {
    stop();
    open(false, showsKeys);
    show(snapshot(TEST1, TEST2));
    long before = index(get("/v1/catalog/services"));
    publish("service.web", 1, "{'tags':['v1','traefik.enable=true'],'meta':{'team':'x'}}");
    HttpResponse<String> services = get("/v1/catalog/services?index=" + before);
    assertThat(JsonValue.parse(services.body()))
        .isEqualTo(JsonValue.parse("{\"db\":[],\"web\":[\"v1\",\"traefik.enable=true\"]}"));
    JsonValue tags = JsonValue.parse("[\"v1\",\"traefik.enable=true\"]");
    JsonValue meta = JsonValue.parse("{\"team\":\"x\"}");
    for (JsonValue entry : json("/v1/health/service/web?tag=v1").asArray()) {
      assertThat(entry.required("Service").required("Tags")).isEqualTo(tags);
      assertThat(entry.required("Service").required("Meta")).isEqualTo(meta);
      assertThat(entry.required("Checks").asArray().elements().get(1).required("ServiceTags"))
          .isEqualTo(tags);
    }
    JsonValue entry = json("/v1/catalog/service/web").asArray().elements().get(0);
    assertThat(entry.required("ServiceTags")).isEqualTo(tags);
    assertThat(entry.required("ServiceMeta")).isEqualTo(meta);
    assertThat(json("/v1/health/service/web?tag=v1&tag=v2").asArray().size()).isZero();
    assertThat(json("/v1/health/service/web?tag=v1&tag=traefik.enable%3Dtrue").asArray().size())
        .isEqualTo(2);
    assertThat(get("/v1/kv/shop/service.web").statusCode()).isEqualTo(showsKeys ? 200 : 404);

    publish("service.web", 2, "{'tags':'none','meta':[{}]}");
    HttpResponse<String> after = get("/v1/catalog/services?index=" + index(services));
    assertThat(after.body()).isEqualTo("{\"db\":[],\"web\":[]}");
  }

  /**
   * Each instance has its own tags. A metadata key whose name does not match its content is
   * ignored.
   */
  @Test
  void findsThePrimary() throws Exception {
    Key key = NodeMetadata.key("shop", "test2", "web");
    publish("service.web", 1, "{'tags':['primary'],'meta':{},'registered':true}");
    String replica = "{'node':'%s','service':'web','instances':{'8080':{'tags':['replica']}}}";
    publish(key.name(), 1, replica.formatted("test2"));
    publish(NodeMetadata.key("shop", "x", "web").name(), 1, replica.formatted("test1"));
    show(snapshot(TEST1, TEST2));
    await().until(() -> get("/v1/health/service/web?tag=replica").body().contains("test2"));
    assertThat(nodes("replica")).containsExactly("test2");
    assertThat(nodes("primary")).containsExactly("test1");
    assertThat(nodes("Primary")).as("as in DNS").containsExactly("test1");
    assertThat(get("/v1/catalog/services").body())
        .isEqualTo("{\"db\":[],\"web\":[\"primary\",\"replica\"]}");
    assertThat(get("/v1/kv/?keys").body()).contains("shop/service.web").doesNotContain(key.name());
  }

  private List<String> nodes(String tag) throws Exception {
    return json("/v1/catalog/service/web?tag=" + tag).asArray().elements().stream()
        .map(one -> one.required("Node").asText())
        .toList();
  }

  private void publish(String key, long version, String content) throws InterruptedException {
    JsonValue value = JsonValue.parse(content.replace('\'', '"'));
    Update update = Update.of(new Key("shop", key), version, value.asObject());
    store.apply(update, "test");
    api.configurationChanged();
    metadata.changed(update.key(), update.version());
  }
}
