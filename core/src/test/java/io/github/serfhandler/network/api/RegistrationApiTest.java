package io.github.serfhandler.network.api;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceDetails;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RegistrationApiTest {
  private static final InetAddress ADDRESS = Objects.requireNonNull(Addresses.parse("10.9.0.1"));
  private static final Catalog CATALOG =
      Catalog.of(
          List.of(
              member("test1", "10.0.0.1", ALIVE, "products=shop"),
              member("test2", "10.0.0.2", ALIVE)));
  private static final Snapshot SNAPSHOT =
      new Snapshot(
          "test1",
          CATALOG,
          CATALOG.view(ProductSubscription.of(List.of("shop"), List.of())),
          Map.of());

  private final HttpClient client = HttpClient.newHttpClient();
  private final Map<String, String> names = new ConcurrentHashMap<>();
  private final LocalServices services = new LocalServices(Scheduler.SYSTEM);
  private final RecordingLog log = new RecordingLog();
  private final RegistrationApi api =
      new RegistrationApi(
          Scheduler.SYSTEM,
          services,
          () -> SNAPSHOT,
          new NodeAddresses(
              Path.of("/none"),
              Path.of("/dev/null"),
              () -> List.of(new NodeAddresses.Local("eth0", ADDRESS, 0))),
          this::resolve,
          log);
  private Optional<String> token = Optional.empty();
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                token,
                65_536,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    api.addTo(server);
    server.start();
  }

  private InetAddress resolve(String host) throws UnknownHostException {
    InetAddress found =
        Addresses.parse(names.getOrDefault(host, host.equals("localhost") ? "127.0.0.1" : host));
    if (found == null) {
      throw new UnknownHostException(host);
    }
    return found;
  }

  @AfterEach
  void stop() {
    server.close();
    api.close();
  }

  /** Restarts the server so that every request requires the token. */
  private void demandToken() throws IOException {
    server.close();
    token = Optional.of("secret");
    start();
  }

  private HttpResponse<String> send(String method, String path, String body)
      throws IOException, InterruptedException {
    // A publisher without a length makes the client send chunks, as Spring does.
    byte[] bytes = body.replace('\'', '"').getBytes(UTF_8);
    URI uri = URI.create("http://127.0.0.1:" + server.address().getPort() + path);
    return client.send(
        HttpRequest.newBuilder(uri)
            .method(
                method,
                body.isEmpty()
                    ? BodyPublishers.noBody()
                    : BodyPublishers.fromPublisher(BodyPublishers.ofByteArray(bytes)))
            .header("Content-Type", "text/plain")
            .header("X-Consul-Token", token.orElse("ignored"))
            .build(),
        BodyHandlers.ofString());
  }

  private void put(String path, String body) throws IOException, InterruptedException {
    HttpResponse<String> response = send("PUT", "/v1/agent/" + path, body);
    assertThat(response.body()).isEmpty();
    assertThat(response.statusCode()).isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "service/register | {'Name': 'db', 'Port': 5432}",
        "service/register | {'Name': 'db', 'Port': 5432, 'Address': 'localhost'}",
        "check/register | {'Name': 'alive', 'ServiceID': 'web', 'TTL': '1h'}"
      })
  void namesTheFileThatCannotBeWritten(String path, String body, @TempDir Path folder)
      throws Exception {
    services.open(new FileStore(Clock.systemUTC(), notice -> {}), folder);
    put("service/register", "{'Name': 'web', 'Port': 80}");
    Path file = folder.resolve(".serf-handler/registrations.json");
    Files.delete(file);
    Files.createDirectories(file.resolve("obstacle"));

    HttpResponse<String> response = send("PUT", "/v1/agent/" + path, body);

    assertThat(response.statusCode()).isEqualTo(500);
    assertThat(response.body()).contains(file.toString());
    assertThat(send("PUT", "/v1/agent/" + path, body).statusCode()).as("a repeat").isEqualTo(500);
  }

  private JsonValue get(String path) throws IOException, InterruptedException {
    HttpResponse<String> response = send("GET", "/v1/agent/" + path, "");
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return JsonValue.parse(response.body());
  }

  private LocalService only() {
    assertThat(services.services()).hasSize(1);
    return services.services().get(0).service();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "'HTTP': '/q/health/live?key=secret' | is not a URL",
        "'HTTP': 'localhost:8080/health' | is not a URL",
        "'HTTP': 'http://user:secret@a/' | send the header Authorization",
        "'HTTP': 'http://a/', 'Header': {'A': ['secret\\r\\n']} | line breaks",
        "'HTTP': 'http://a/', 'TCP': 'a:1' | one of HTTP",
        "'TCP': 'a' | HOST:PORT",
        "'TCP': 'a:1', 'TCPUseTLS': true | TCPUseTLS is not supported",
        "'GRPC': 'a' | HOST:PORT",
        "'H2PING': 'a:1' | H2PING is not supported",
        "'AliasNode': 'db1' | AliasNode is not supported"
      })
  void acceptsAndKeepsAnUnusableCheck(String fields, String reason, @TempDir Path folder)
      throws Exception {
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    services.open(files, folder);
    String check = fields + ", 'Interval': '30s', 'Status': 'passing'}";
    put("service/register", "{'Name': 'web', 'Port': 80, 'Check': {" + check + "}");
    put("check/register", "{'Name': 'second', 'ServiceID': 'web', " + check);

    assertThat(only().checks())
        .hasSize(2)
        .allSatisfy(
            one -> assertThat(one.target().get(0)).contains(reason).doesNotContain("secret"));
    assertThat(send("GET", "/v1/agent/health/service/id/web", "").statusCode()).isEqualTo(503);
    assertThat(log.lines()).hasSize(2).allMatch(line -> line.contains(reason));
    LocalServices next = new LocalServices(Scheduler.SYSTEM);
    next.open(files, folder);
    assertThat(next.services().get(0).service().checks()).isEqualTo(only().checks());
  }

  @Test
  void registersAsSpringDoes() throws Exception {
    put(
        "service/register",
        "{'ID':'shop-8080','Name':'shop','Tags':[],'Address':'10.0.0.1','Meta':{'secure':'false'},"
            + "'Port':8080,'EnableTagOverride':null,'Check':{'Script':null,'DockerContainerID':null,"
            + "'Shell':null,'Interval':'10s','TTL':null,'HTTP':'http://10.0.0.1:8080/actuator/health',"
            + "'Method':null,'Header':{},'TCP':null,'Timeout':null,"
            + "'DeregisterCriticalServiceAfter':'72h','TLSSkipVerify':null,'Status':null,'GRPC':null,"
            + "'GRPCUseTLS':null},'Checks':null}");
    assertThat(only())
        .isEqualTo(
            new LocalService(
                "shop-8080",
                "",
                "shop",
                8080,
                null,
                List.of(),
                Map.of("secure", "false"),
                List.of(
                    new CheckSpec(
                        "service:shop-8080",
                        "Service 'shop' check",
                        CheckKind.HTTP,
                        List.of("http://10.0.0.1:8080/actuator/health"),
                        Duration.ofSeconds(10),
                        Duration.ofSeconds(10),
                        2,
                        3,
                        Duration.ofHours(72),
                        HealthStatus.PENDING,
                        CheckOptions.NONE)),
                false,
                new ServiceDetails(
                    "10.0.0.1",
                    new TreeMap<>(),
                    Weights.NONE,
                    JsonObject.EMPTY,
                    "",
                    /* isUnresolved= */ false)));
  }

  @Test
  void readsNamesWithoutCaseAndUnderscores() throws Exception {
    demandToken();
    put(
        "service/register?dc=blog",
        "{'name':'web','port':80,'ADDRESS':'10.9.0.1','tags':['v1'],'checks':["
            + "{'ttl':'30s','deregister_critical_service_after':'10s','status':'passing'},"
            + "{'id':'mine','tcp':'10.9.0.1:80','interval':2000000000,'failuresBeforeCritical':1}]}");
    assertThat(only()).hasToString("blog/web:10.9.0.1:80");
    assertThat(only().tags()).containsExactly("v1");
    assertThat(only().checks()).extracting(CheckSpec::id).containsExactly("service:web:1", "mine");
    assertThat(only().checks().get(0).deregisterAfter()).isEqualTo(Duration.ofSeconds(10));
    assertThat(only().checks().get(0).first()).isEqualTo(HealthStatus.PASSING);
    assertThat(only().checks().get(1).interval()).isEqualTo(Duration.ofSeconds(2));
    assertThat(only().checks().get(1).fall()).isEqualTo(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"10.0.0.1", "127.0.0.1", "localhost", ""})
  void usesTheAddressOfTheNode(String address) throws Exception {
    put("service/register", "{'Name':'web','Port':80,'Address':'" + address + "'}");
    assertThat(only()).hasToString("web:80");
  }

  @Test
  void resolvesHostNames() throws Exception {
    names.put("db.lan", "10.9.0.1");
    put("service/register", "{'Name':'db','Port':80,'Address':'db.lan'}");
    assertThat(only()).hasToString("db:10.9.0.1:80");
  }

  /**
   * A host name moves after a database failover, for example. Registering an address of another
   * machine requires the token.
   */
  @Test
  void tracksAHostNameThatMoves() throws Exception {
    // Register directly instead of over HTTP, because the server would resolve the name
    // concurrently.
    LocalService service =
        RegistrationBody.of("{\"Name\":\"db\",\"Port\":80,\"Address\":\"db.lan\"}".getBytes(UTF_8))
            .service("", ADDRESS);
    services.registrar().register(service, Owner.ANYBODY);
    assertThat(only()).hasToString("db:10.9.0.1:80");
    HostNames follower =
        new HostNames(
            Scheduler.SYSTEM,
            services,
            new AnonymousAccessPolicy(services, () -> SNAPSHOT, new NodeAddresses()),
            host -> InetAddress.getByName(names.getOrDefault(host, host)));
    names.put("db.lan", "10.0.0.1");
    follower.refresh().join();
    assertThat(only()).hasToString("db:80");
    names.put("db.lan", "10.6.6.6");
    follower.refresh().join();
    assertThat(only()).hasToString("db:80");
    services.registrar().register(service, Owner.TRUSTED);
    names.put("db.lan", "10.7.7.7");
    follower.refresh().join();
    assertThat(only()).hasToString("db:10.7.7.7:80");
    assertThat(get("service/db").required("Address").asText()).isEqualTo("db.lan");
    names.put("db.lan", "no such host");
    follower.refresh().join();
    assertThat(only()).hasToString("db:10.7.7.7:80");
    follower.close();
  }

  @Test
  void rejectsTagsThatCannotBePublished() throws Exception {
    String tags =
        IntStream.range(10, 27)
            .mapToObj(i -> "'" + i + "x".repeat(1990) + "'")
            .collect(Collectors.joining(","));
    HttpResponse<String> response =
        send("PUT", "/v1/agent/service/register", "{'Name':'web','Tags':[" + tags + "]}");
    assertThat(response.statusCode()).isEqualTo(400);
    assertThat(response.body()).contains("web have more than 32768 characters in total");
    assertThat(services.services()).isEmpty();
  }

  @Test
  void reportsTheStateOfAServiceWithTtl() throws Exception {
    put("service/register", "{'ID':'a/b c','Name':'web','Port':80,'Check':{'TTL':'30s'}}");
    assertThat(get("checks").required("service:a/b c").required("Status").asText())
        .isEqualTo("critical");
    put("check/pass/service:a/b%20c?note=fine", "");
    assertThat(get("checks").required("service:a/b c"))
        .isEqualTo(
            JsonValue.parse(
                """
                {"Node":"test1","CheckID":"service:a/b c","Name":"Service 'web' check",
                 "Status":"passing","Notes":"","Output":"fine","ServiceID":"a/b c",
                 "ServiceName":"web","ServiceTags":[],"Type":"ttl","Interval":"30s",
                 "Timeout":"10s","Definition":{"TTL":"30s","Interval":"30s","Timeout":"10s",
                 "SuccessBeforePassing":2,"FailuresBeforeWarning":0,"FailuresBeforeCritical":3,
                 "DeregisterCriticalServiceAfter":"0s"},"CreateIndex":0,"ModifyIndex":0}\
                """));
    put("check/warn/service:a/b%20c", "");
    assertThat(status()).isEqualTo("warning");
    put("check/fail/service:a/b%20c", "");
    assertThat(status()).isEqualTo("critical");
    put("check/update/service:a/b%20c", "{'Status':'passing','Output':'again'}");
    assertThat(status()).isEqualTo("passing");
    put("check/deregister/service:a/b%20c", "");
    assertThat(get("checks").asObject().size()).isZero();
    put("service/deregister/a/b%20c", "");
    assertThat(services.services()).isEmpty();
  }

  /** Cleanup scripts use the IDs from the catalog, which are unique in the cluster. */
  @ParameterizedTest
  @ValueSource(
      strings = {"a", "test1:web:80", "test1:shop-web:80", "test1:web:81:10.9.0.1", "test1:db:82"})
  void findsAServiceByItsIdInTheCatalog(String id) throws Exception {
    put("service/register", "{'Name':'web','ID':'a','Port':80}");
    put("service/register", "{'Name':'web','ID':'b','Port':81,'Address':'10.9.0.1'}");
    put("service/register", "{'Name':'db','ID':'c','Port':82,'Address':'10.0.0.1'}");
    get("service/" + id);
    put("check/register", "{'Name':'up','TTL':'9s','ServiceID':'" + id + "'}");
    assertThat(send("PUT", "/v1/agent/check/register", "{'TTL':'9s','ServiceID':'db'}").body())
        .contains("Unknown service ID \"db\".", "Use the ID \"c\"");
    put("service/maintenance/" + id + "?enable=true", "");
    assertThat(send("GET", "/v1/agent/health/service/id/" + id, "").statusCode()).isNotEqualTo(404);
    put("service/deregister/" + id, "");
    assertThat(services.services()).hasSize(2);
  }

  private String status() throws Exception {
    return get("checks").required("service:a/b c").required("Status").asText();
  }

  @Test
  void addsACheckToAService() throws Exception {
    put("service/register", "{'Name':'vault','Port':8200}");
    put("check/register", "{'Name':'Vault Sealed Status','ServiceID':'vault','TTL':'15s'}");
    put("check/pass/Vault%20Sealed%20Status", "");
    assertThat(get("checks").asObject().members()).containsOnlyKeys("Vault Sealed Status");
  }

  @Test
  @Tag("slow")
  void listsServices() throws Exception {
    put("service/register", "{'Name':'web','Port':80,'Tags':['v1'],'Meta':{'a':'b'}}");
    JsonValue web =
        JsonValue.parse(
            """
            {"ID":"web","Service":"web","Tags":["v1"],"Meta":{"a":"b"},"Port":80,"Address":"",
             "Weights":{"Passing":1,"Warning":1},"EnableTagOverride":false,"Datacenter":"shop"}\
            """);
    assertThat(get("services").required("web")).isEqualTo(web);
    JsonObject one = get("service/web").asObject();
    assertThat(one.without("ContentHash")).isEqualTo(web);
    String hash = one.required("ContentHash").asText();
    assertThat(get("service/web?wait=1ms&hash=" + hash)).isEqualTo(one);
    put("service/register", "{'Name':'web','Port':81}");
    assertThat(get("service/web?hash=" + hash).required("Port").asLong()).isEqualTo(81);
    CompletableFuture<JsonValue> next =
        CompletableFuture.supplyAsync(() ->
            assertDoesNotThrow(() ->
                get("service/web?hash=" + get("service/web").required("ContentHash").asText())));
    await().until(() -> server.waiting() == 1);
    put("service/register", "{'Name':'web','Port':82}");
    assertThat(next.join().required("Port").asLong()).isEqualTo(82);
    assertThat(server.waiting()).isZero();
  }

  @Test
  void reportsOnceWhatHasNoEffect() throws Exception {
    for (int i = 0; i < 2; i++) { // Many clients re-register every few seconds.
      put("service/register", "{'Name':'web','Port':80,'Prot':81}");
      put("check/register", "{'Name':'web','TTL':'15s','Notse':''}");
    }
    put("service/register", "{'Name':'db','Port':80,'Prot':81}");
    assertThat(log.lines())
        .containsExactly(
            "WARNING the registration of \"web\" has unknown fields, which are ignored: Prot",
            "WARNING the registration of \"web\" has unknown fields, which are ignored: Notse",
            "WARNING the registration of \"db\" has unknown fields, which are ignored: Prot");
  }

  /** PHP and Lua write an empty object as an array, and templates produce empty strings. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "''",
        "'x'",
        "0",
        "-1.5",
        "1e99",
        "false",
        "[]",
        "[[]]",
        "['']",
        "[null]",
        "{}",
        "{'a':[1]}"
      })
  @Tag("slow")
  void takesOrRefusesAValueOfAnyTypeInAnyMember(String value) throws Exception {
    String ofService =
        "ID Name Address Port Tags Meta Check Checks Weights TaggedAddresses Locality SocketPath"
            + " EnableTagOverride Connect Unknown";
    String ofCheck =
        "CheckID Name ServiceID TTL HTTP Interval Timeout Status Notes Header Body Method Args"
            + " AliasService FailuresBeforeCritical DeregisterCriticalServiceAfter Output";
    List<String> bodies = new ArrayList<>();
    for (String name : ofService.split(" ")) {
      bodies.add("{'name':'web','%s':%s}".formatted(name, value));
    }
    for (String name : ofCheck.split(" ")) {
      String check = "{'name':'c','ttl':'1m','status':'passing','%s':%s}".formatted(name, value);
      bodies.add("{'name':'web','Check':%s}".formatted(check));
      put("check/register", "{'Name':'known','TTL':'1m'}");
      for (String path : List.of("check/register", "check/update/known")) {
        HttpResponse<String> answer = send("PUT", "/v1/agent/" + path, check);
        assertThat(answer.statusCode()).as("%s %s", check, answer.body()).isLessThan(500);
      }
    }
    for (String body : bodies) {
      HttpResponse<String> answer = send("PUT", "/v1/agent/service/register", body);
      assertThat(answer.statusCode()).as("%s %s", body, answer.body()).isLessThan(500);
      Set<String> ids = get("services").asObject().members().keySet();
      assertThat(ids).as(body).hasSize(answer.statusCode() == 200 ? 1 : 0);
      for (String id : ids) {
        put("service/deregister/" + id, "");
      }
    }
  }

  /**
   * Ansible and Nomad re-register a service if the API does not return it exactly as it was sent.
   */
  @Test
  void returnsWhatWasSent() throws Exception {
    String sent =
        """
        {"ID":"a","Service":"web","Tags":["b","a"],"Meta":{"x":"1"},"Port":80,
         "Address":"localhost","Weights":{"Passing":10,"Warning":2},"EnableTagOverride":true,
         "TaggedAddresses":{"wan":{"Address":"198.18.0.1","Port":8080}},
         "Locality":{"Region":"eu","Zone":"a"}}\
        """;
    put("service/register", sent.replace("Service", "Name"));
    put(
        "check/register",
        "{'ID':'c','Name':'page','ServiceID':'a','Interval':'90s','Notes':'see wiki',"
            + "'HTTP':'http://web/health?token=geheim','Method':'POST','Body':'geheim',"
            + "'Header':{'Authorization':['Bearer geheim']},'TLSSkipVerify':true}");
    put("service/register", sent.replace("Service", "Name"));
    assertThat(get("services").required("a").asObject().without("Datacenter"))
        .isEqualTo(JsonValue.parse(sent));
    JsonValue check = get("checks").required("c");
    assertThat(check.required("Interval").asText()).isEqualTo("1m30s");
    assertThat(check.required("Notes").asText()).isEqualTo("see wiki");
    assertThat(check.compact())
        .contains("http://web/health\"", "\"Authorization\":[\"***\"]", "POST")
        .doesNotContain("geheim", "Separate");
    demandToken();
    assertThat(get("checks").compact()).contains("health?token=geheim", "Bearer geheim");
  }

  @Test
  void reportsTheHealthOfServicesAsAStatus() throws Exception {
    put("service/register", "{'Name':'web','ID':'a','Port':80,'Check':{'TTL':'30s'}}");
    put("service/register", "{'Name':'web','ID':'b','Port':81,'Check':{'TTL':'30s'}}");
    put("check/pass/service:a", "");
    put("check/warn/service:b", "");
    assertThat(get("services?filter=Port==81").asObject().members()).containsOnlyKeys("b");
    assertThat(get("checks?filter=Status==passing").asObject().members())
        .containsOnlyKeys("service:a");
    assertHealth("id/a", 200, "passing");
    assertHealth("id/b", 429, "warning");
    assertHealth("name/WEB", 429, "warning");
    put("service/maintenance/a?enable=true&reason=deploy", "");
    assertHealth("id/a", 503, "maintenance");
    assertHealth("name/web", 503, "maintenance");
    assertThat(get("checks").required("_service_maintenance:a").required("Notes").asText())
        .isEqualTo("deploy");
    put("service/maintenance/a?enable=false", "");
    put("check/register", "{'Name':'disk','TTL':'30s'}");
    put("check/fail/disk", "");
    assertHealth("name/web", 503, "critical");
    put("check/deregister/disk", "");
    assertHealth("id/a", 200, "passing");
    assertHealth("id/none", 404, "critical");
    assertHealth("name/none", 404, "critical");
  }

  @ParameterizedTest
  @CsvSource({"True, False", "1, 0", "t, F"})
  void takesMaintenanceInAllSpellingsOfGo(String yes, String no) throws Exception {
    put("service/register", "{'Name':'web','Port':80}");
    for (String path : List.of("service/maintenance/web", "maintenance")) {
      put(path + "?enable=" + yes, "");
      assertHealth("id/web", 503, "maintenance");
      put(path + "?enable=" + no, "");
      assertHealth("id/web", 200, "passing");
    }
  }

  @Test
  void showsTheMaintenanceOfAServiceBesideThatOfItsNode() throws Exception {
    demandToken();
    put("service/register", "{'Name':'web','Port':80}");
    put("maintenance?enable=true", "");
    assertThat(get("checks").asObject().members()).containsOnlyKeys("_node_maintenance");
    put("service/maintenance/web?enable=true", "");
    assertThat(get("checks").asObject().members())
        .containsOnlyKeys("_node_maintenance", "_service_maintenance:web");
  }

  @Test
  void showsTheMaintenanceOfAllApplicationsAtTheNodeAndAtEachOfThem() throws Exception {
    put("service/register", "{'Name':'web','Port':80}");
    put("maintenance?enable=true", "");
    assertThat(get("checks").asObject().members())
        .containsOnlyKeys("_node_maintenance", "_service_maintenance:web");
  }

  @Test
  void findsAnIdWithAPercentSign() throws Exception {
    put("service/register", "{'Name':'web','ID':'fe80::1%eth0','Check':{'TTL':'9s'}}");
    put("check/pass/service:fe80::1%25eth0", "");
    put("service/deregister/fe80::1%25eth0", "");
  }

  @Test
  void showsAnyNameAsItWasSentAndAnnouncesALegalOne() throws Exception {
    put("service/register", "{'Name':'../My App: ä','ID':'a','Port':80}");
    assertThat(only().name()).matches("my-app-[0-9a-f]{10}");
    assertThat(get("service/a").required("Service").asText()).isEqualTo("../My App: ä");
    assertHealth("name/" + only().name(), 200, "passing");
    put("service/register", "{'Name':'my app','ID':'b','Port':80}");
    assertHealth("name/My%20App", 200, "passing");
    assertThat(services.services()).hasSize(2);
  }

  @Test
  void repeatsAnAddressAmongTheTaggedOnes() throws Exception {
    put(
        "service/register",
        "{'Name':'web','Port':80,'Address':'10.9.0.1','TaggedAddresses':{'wan_ipv4':{'Address':'192.0.2.1','Port':1}}}");
    put(
        "service/register",
        "{'Name':'db','Port':81,'EnableTagOverride':true,'Weights':{'Passing':5}}");
    for (String filter :
        List.of(
            "TaggedAddresses.lan_ipv4.Port==80",
            "TaggedAddresses.wan_ipv4.Port==1",
            "Weights.Passing==1",
            "EnableTagOverride==false")) {
      assertThat(get("services?filter=" + filter).asObject().members()).containsOnlyKeys("web");
    }
  }

  @Test
  void registersAHostNameThatCannotBeResolvedYet() throws Exception {
    put("service/register", "{'Name':'db','ID':'here','Port':80}");
    put("service/register", "{'Name':'db','ID':'late','Port':80,'Address':'late.example'}");
    assertThat(services.services())
        .extracting(ServiceState::reason)
        .last()
        .isEqualTo("not announced: cannot resolve late.example");
    assertThat(services.services()).hasSize(2);
    names.put("late.example", "10.9.0.1");
    put("service/register", "{'Name':'db','ID':'late','Port':80,'Address':'late.example'}");
    names.clear();
    put("service/register", "{'Name':'db','ID':'late','Port':80,'Address':'late.example'}");
    assertThat(services.service("late").orElseThrow().service().addr()).isEqualTo(ADDRESS);
  }

  private void assertHealth(String path, int status, String word) throws Exception {
    HttpResponse<String> text =
        send("GET", "/v1/agent/health/service/" + path + "?format=text", "");
    assertThat(text.statusCode()).isEqualTo(status);
    assertThat(text.body()).isEqualTo(word);
    HttpResponse<String> json = send("GET", "/v1/agent/health/service/" + path, "");
    assertThat(json.statusCode()).isEqualTo(status);
    assertThat(JsonValue.parse(json.body()).compact())
        .contains(status == 404 ? "" : "\"AggregatedStatus\":\"" + word + '"');
  }

  @Test
  void drainsInMaintenance() throws Exception {
    put("service/register", "{'Name':'web','Port':80}");
    put("service/maintenance/web?enable=true&reason=deploy", "");
    assertThat(services.services().get(0).drained()).isTrue();
    assertThat(get("checks").asObject().members()).containsOnlyKeys("_service_maintenance:web");
    put("service/maintenance/web?enable=false", "");
    assertThat(services.services().get(0).drained()).isFalse();
    put("maintenance?enable=true", "");
    assertThat(services.services().get(0).drained()).isTrue();
    put("maintenance?enable=false", "");
    assertThat(services.services().get(0).drained()).isFalse();
  }

  @Test
  void treatsIdsWithTheSameNameAndPortSeparately() throws Exception {
    for (String role : List.of("primary", "replica")) {
      put(
          "service/register",
          "{'ID': '%1$s', 'Name': 'pg', 'Port': 5432, 'Tags': ['%1$s'], 'Check': {'TTL': '1h'}}"
              .formatted(role));
    }
    put("check/pass/service:primary", "");
    assertHealth("id/primary", 200, "passing");
    assertHealth("id/replica", 503, "critical");
    put("check/pass/service:replica", "");
    put("service/maintenance/primary?enable=true", "");
    assertHealth("id/primary", 503, "maintenance");
    assertHealth("id/replica", 200, "passing");
    put("service/deregister/primary", "");
    assertThat(only().id()).isEqualTo("replica");
  }

  /** A deployment moves the application to another port and ends maintenance mode afterwards. */
  @Test
  void keepsTheMaintenanceOfAServiceThatMoves() throws Exception {
    put("service/register", "{'Name':'web','Port':80}");
    put("service/maintenance/web?enable=true", "");
    put("service/register", "{'Name':'web','Port':81}");
    assertThat(services.services().get(0).drained()).isTrue();
    put("service/maintenance/web?enable=false", "");
    assertThat(services.services().get(0).drained()).isFalse();
  }

  /**
   * The application does not know about the settings file, and requests the service by the ID that
   * it registered.
   */
  @Test
  void findsAServiceThatTheSettingsName() throws Exception {
    demandToken();
    services.configure(
        List.of(LocalService.configured("", "web", 80, null, List.of(), Map.of(), List.of())));
    assertThat(send("PUT", "/v1/agent/service/maintenance/web?enable=true", "").body())
        .contains("Use the ID \"web:80\"");
    put("service/register", "{'ID':'web-1','Name':'web','Port':80}");
    assertThat(get("service/web-1").asObject().required("Port").asLong()).isEqualTo(80);
    put("service/maintenance/web-1?enable=true", "");
    assertThat(services.services().get(0).drained()).isTrue();
    assertThat(send("GET", "/v1/agent/health/service/id/web-1", "").statusCode()).isEqualTo(503);
    put("service/maintenance/web-1?enable=false", "");
    assertThat(services.services().get(0).drained()).isFalse();
  }

  @Test
  void endsTheMaintenanceOfNodeAndServiceSeparately() throws Exception {
    demandToken();
    put("service/register", "{'Name':'web','Port':80}");
    put("service/maintenance/web?enable=true", "");
    put("maintenance?enable=true", "");
    put("maintenance?enable=false", "");
    assertThat(services.services().get(0).drained()).isTrue();
    put("maintenance?enable=true", "");
    put("service/maintenance/web?enable=false", "");
    assertThat(services.services().get(0).drained()).isTrue();
    put("maintenance?enable=false", "");
    assertThat(services.services().get(0).drained()).isFalse();
  }

  /**
   * The node {@code test1} belongs to shop and runs a database that is defined in the settings
   * file.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "service/register | {'Name':'web','Port':80} | ",
        "service/register?dc=shop | {'Name':'web','Port':80} | ",
        "service/register | {'Name':'web','Port':80,'Address':'10.9.0.1'} | ",
        "service/register | {'Name':'web','Port':80,'Address':'10.6.6.6'} | not 10.6.6.6; set"
            + " api.token",
        "service/register?dc=bank | {'Name':'web','Port':80} | products (shop), not of",
        "service/maintenance/app?enable=true | | ",
        "service/maintenance/app?enable=false | | ",
        "service/maintenance/shop%2Fdb:5432?enable=true | | cannot drain or undrain shop/db:5432",
        "service/maintenance/shop%2Fdb:5432?enable=false | | run serf-handler drain or undrain",
        "maintenance?enable=true | | cannot drain or undrain this node",
        "maintenance?enable=false | | cannot drain or undrain this node",
        "check/register | {'Name':'a','TTL':'10s','ServiceID':'app'} | ",
        "service/deregister/app | | ",
      })
  void limitsWhatEveryLocalUserMayDo(String path, String body, String reason) throws Exception {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    services.configure(
        List.of(LocalService.configured("shop", "db", 5432, null, List.of(), Map.of(), List.of())));
    put("service/register", "{'Name':'app','Port':81}");
    String json = body == null ? "" : body;
    HttpResponse<String> open = send("PUT", "/v1/agent/" + path, json);
    assertThat(open.body()).contains(reason == null ? "" : reason);
    assertThat(open.statusCode()).isEqualTo(reason == null ? 200 : 403);
    demandToken();
    assertThat(send("PUT", "/v1/agent/" + path, json).statusCode())
        .isEqualTo(path.startsWith("service/deregister") ? 404 : 200);
  }

  /** Services that the operator adds later are not drained. */
  @Test
  void drainsOnlyApplicationsWithoutAToken() throws Exception {
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    put("service/register", "{'Name':'web','Port':80}");
    put("maintenance?enable=true", "");
    services.configure(
        List.of(LocalService.configured("shop", "db", 5432, null, List.of(), Map.of(), List.of())));
    assertThat(services.services()).extracting(ServiceState::drained).containsExactly(true, false);
    services.configure(List.of());
    // Another application or a container registers a service.
    put("service/register", "{'Name':'new','Port':81}");
    assertThat(services.services()).extracting(ServiceState::drained).containsExactly(true, true);
    put("maintenance?enable=false", "");
    assertThat(services.services()).extracting(ServiceState::drained).containsExactly(false, false);
    services.drainer().drain(LocalServices.ALL, "", Owner.OPERATOR);
    assertThat(send("PUT", "/v1/agent/maintenance?enable=false", "").statusCode()).isEqualTo(403);
  }

  /**
   * Otherwise a local user could take a service out of rotation that the Serf agent's tags
   * announce.
   */
  @Test
  void doesNotDrainWhatTheTagsAnnounce() throws Exception {
    ServiceTags tags = new ServiceTags(Map.of("products", "shop", "svc", "shop/db:5432"));
    services.adopt(tags);
    put("service/register", "{'Name':'db','Port':5432,'Check':{'TTL':'30s'}}");
    put("check/fail/service:db", "");
    assertThat(send("PUT", "/v1/agent/service/maintenance/db?enable=true", "").statusCode())
        .isEqualTo(403);
    assertThat(services.services().get(0).drained()).isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "service/register | | 400 | not a JSON object",
        "service/register | [] | 400 | not a JSON object",
        "service/register | {} | 400 | Name is missing",
        "service/register | {'service': {'name': 'web'}} | 400 | only what is inside \"service\"",
        "service/register | {'Name': 'a', 'Ports': [{'Port': 80}]} | 400 | Ports is not supported",
        "service/register | {'Name':'a\\tb','ID':'a'} | 400 | printable characters",
        "service/register | {'Name':'a','SocketPath':'/run/a.sock','Tags':[null]} | 200 | ",
        "service/register | {'Name':'a','Check':{'TTL':'1s','SuccessBeforePassing':-1}} | 200 | ",
        "service/deregister/ | | 400 | Missing service ID",
        "check/pass/ | | 400 | Missing check ID",
        "maintenance?enable=yes | | 400 | true or false",
        "check/fail/none | | 404 | CheckID \"none\" does not have associated TTL",
        "service/register | {'Name':'web','ID':'a\\nb'} | 400 | printable characters",
        "service/register | {'Name':5} | 400 | Name: ",
        "service/register | {'Name':'web','Port':99999999999} | 400 | port",
        "service/register | {'Name':'web','Port':'80'} | 400 | Port: ",
        "service/register | {'Name':'web','Tags':[1]} | 400 | Tags",
        "service/register | {'Name':'web','Meta':{'a':[]}} | 400 | Meta",
        "service/register | {'Name':'web','Address':'no such host'} | 400 | cannot resolve",
        "service/register | {'Name':'web','Connect':{'Native':true}} | 400 | Connect is not",
        "service/register | {'Name':'web','Check':{'Args':['rm'],'Interval':'1s'}} | 400 | Args",
        "service/register | {'Name':'web','Check':{'script':'rm','Interval':'1s'}} | 400 | Script",
        "service/register | {'Name':'web','Check':{'H2PING':'a:1'}} | 400 | H2PING is",
        "service/register | {'Name':'web','Check':{'HTTP':'/','TTL':'1s'}} | 400 | one of HTTP",
        "service/register | {'Name':'web','Check':{'Unusable':'text'}} | 400 | one of HTTP",
        "service/register | {'Name':'web','Check':{'UDP':'a:1','Interval':'1s'}} | 200 | ",
        "service/register | {'Name':'web','Check':{'GRPC':'a:1','Interval':'1s'}} | 200 | ",
        "service/register | {'Name':'web','Check':{'TCP':'a:1'}} | 400 | Interval",
        "service/register | {'Name':'web','Check':{'TTL':'soon'}} | 400 | Invalid TTL",
        "service/register | {'Name':'web','Check':{'TTL':'10ms'}} | 200 | ",
        "service/register | {'Name':'web','Check':{}} | 200 | ",
        "service/register | {'Name':'web','Checks':[{}]} | 400 | one of HTTP, TCP, UDP, GRPC, TTL and",
        "service/deregister/none | | 404 | Unknown service ID \"none\". Ensure",
        "service/deregister/test2:web:80 | | 404 | Send the request to test2",
        "service/maintenance/none?enable=true | | 404 | Unknown service ID \"none\". Ensure",
        "service/maintenance/none | | 400 | enable=true",
        "check/pass/none | | 404 | Unknown check ID \"none\". Ensure",
        "check/update/none | {'Status':'fine'} | 400 | passing, warning, critical",
        "check/register | {'Name':'a','TTL':'10s'} | 200 | ",
        "check/register | {'Name':'a','TTL':'10s','ServiceID':'none'} | 400 | does not exist",
        "service/register?replace-existing-checks=maybe | {'Name':'web'} | 400 | true or false",
        "service/register | {'Name':'web','ID':'_node'} | 400 | is reserved for the node",
        "service/register | {'Name':'web','Weights':{'Passing':-1}} | 400 | between 0 and 65535",
        "service/register | {'Name':'web','TaggedAddresses':{'lan':5}} | 400 | TaggedAddresses",
      })
  void explainsWhatIsWrong(String path, String body, int status, String reason) throws Exception {
    HttpResponse<String> response = send("PUT", "/v1/agent/" + path, body == null ? "" : body);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
    assertThat(response.body()).contains(reason == null ? "" : reason);
    assertThat(response.body().lines().count()).isLessThanOrEqualTo(1);
  }
}
