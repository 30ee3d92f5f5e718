package io.github.serfhandler.network.api.kv;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.StagedVersion;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.config.publish.VersionClaim;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.ServerRoutes;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.lang.System.Logger.Level;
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
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests writes to the KV API, in the request sequences that Consul's clients use. */
class KeyWriterTest {
  private static final String TOKEN = UUID.randomUUID().toString();

  @TempDir private Path folder;
  private final HttpClient client = HttpClient.newHttpClient();
  private final RecordingLog log = new RecordingLog();
  private final Semaphore waits = new Semaphore(0);
  private volatile CompletableFuture<Boolean> catchUp = CompletableFuture.completedFuture(true);
  private KeyValues keys;
  private KeyView view;
  private LocalStore store;
  private HttpServer server;

  @BeforeEach
  void start() throws Exception {
    start(/* showsKeys= */ true);
  }

  private void start(boolean showsKeys) throws Exception {
    FileStore files = new FileStore(Clock.systemUTC(), log::add);
    store = new LocalStore(folder, files, Clock.systemUTC(), 3, log::add);
    LocalReplica replica =
        new LocalReplica(
            store,
            Trust.EVERYONE,
            update ->
                update.content().filter(value -> value.member("port").isPresent()).isPresent()
                    ? Optional.of("port is not allowed")
                    : Optional.empty());
    replica.share(Set.of("shop"));
    view =
        new KeyView(
            Scheduler.SYSTEM, new ConfigIndex(store.facade(), Clock.systemUTC()), showsKeys, log);
    keys = new KeyValues(Scheduler.SYSTEM, view);
    view.products(Set.of("shop"), List.of("shop"), Set.of());
    view.cluster(Set.of("shop", "blog"), "shop");
    keys.publisher(() -> new LocalPublisher(replica, new Nobody(), UnaryOperator.identity()));
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.of(TOKEN),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            log);
    keys.addTo(server);
    CountDownLatch isRead = new CountDownLatch(1);
    view.listener((index, refreshed) -> isRead.countDown());
    server.start();
    assertThat(isRead.await(60, SECONDS))
        .isTrue(); // Until the keys have been read, requests for a key get status 500.
  }

  /** A broadcaster that sends nothing to other nodes. */
  private final class Nobody implements Broadcaster {
    @Override
    public CompletableFuture<Boolean> caughtUp(Predicate<String> products) {
      waits.release();
      return products.test("shop") ? catchUp.copy() : CompletableFuture.completedFuture(true);
    }

    @Override
    public void requireSendable(Update update) {}

    @Override
    public void send(Key key) {}
  }

  @AfterEach
  void stop() {
    server.close();
    keys.close();
  }

  private HttpResponse<String> send(String method, String path, String body)
      throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + server.address().getPort() + "/v1/kv/" + path);
    return client.send(
        HttpRequest.newBuilder(uri)
            .method(method, BodyPublishers.ofString(body.replace('\'', '"')))
            .header("X-Consul-Token", TOKEN)
            .build(),
        BodyHandlers.ofString());
  }

  private String put(String path, String body) throws IOException, InterruptedException {
    HttpResponse<String> response = send("PUT", path, body);
    return (response.statusCode() == 200 ? "" : response.statusCode() + " ") + response.body();
  }

  private String get(String path) throws IOException, InterruptedException {
    return send("GET", path + "?raw", "").body().replaceAll("\\s+", "");
  }

  private long modifyIndex(String path) throws IOException, InterruptedException {
    String pairs = send("GET", path, "").body();
    return JsonValue.parse(pairs).asArray().elements().get(0).required("ModifyIndex").asLong();
  }

  @Test
  void changesNoKeyWhileKeysAreNotShown() throws Exception {
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    stop();
    start(/* showsKeys= */ false);
    assertThat(put("shop/db", "{'a': 2}")).startsWith("403 ").contains("set api.kv: on");
    assertThat(send("DELETE", "shop/db", "").statusCode()).isEqualTo(403);
    assertThat(folder.resolve("shop/db.json")).content().contains("\"a\": 1");
  }

  @Test
  void neitherWritesNorClaimsAbsenceBeforeItHasCaughtUp() throws Exception {
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    assertThat(get("shop/db")).isEqualTo("{}");
    catchUp = CompletableFuture.completedFuture(false);
    assertThat(put("shop/db", "{'a': 1}")).startsWith("503 ").contains("catching up");
    assertThat(send("DELETE", "other", "").statusCode()).isEqualTo(503);
    for (String path : List.of("shop/new", "shop/new?stale", "shop/?recurse&stale", "?keys")) {
      assertThat(send("GET", path, "").statusCode()).as(path).isEqualTo(503);
    }
    assertThat(get("shop/db")).isEqualTo("{}");
  }

  /** A deletion or a purge marker can arrive before the version that replaces it. */
  @Test
  void doesNotClaimTheAbsenceOfAKeyThatVanishesDuringTheRequest() throws Exception {
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    String path = "shop/db?wait=30s&index=" + modifyIndex("shop/db");
    FutureTask<HttpResponse<String>> read = new FutureTask<>(() -> send("GET", path, ""));
    new Thread(read).start();
    await().until(() -> server.waiting() == 1);

    catchUp = CompletableFuture.completedFuture(false);
    store.apply(Update.ofDeletion(new Key("shop", "db"), 2), "event");

    assertThat(read.get().statusCode()).isEqualTo(503);
  }

  @Test
  void aPurgeDiscardsTheSavedHashesOfEarlierValues() throws Exception {
    store.applyAll(
        IntStream.range(0, 300)
            .mapToObj(i -> Update.of(new Key("shop", "k" + i), 1, JsonObject.EMPTY))
            .toList(),
        "event");
    assertThat(get("shop/k299")).isEqualTo("{}");
    assertThat(put("shop/db", "{'password': 'leaked'}")).isEqualTo("true");
    assertThat(get("shop/db")).contains("leaked");
    Path journal = folder.resolve(".serf-handler/key-table.journal");
    assertThat(journal).content().contains("shop/db");

    store.apply(new PurgeMarker(new Key("shop", "db"), 1).asUpdate(1), "event");
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    assertThat(get("shop/db")).isEqualTo("{}");
    assertThat(journal).doesNotExist();
  }

  @Test
  void aConditionalWriteCanRepairAStagedValue() throws Exception {
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    Update staged = Update.of(new Key("shop", "db"), 2, JsonObject.EMPTY);
    store.facade().stage(staged, new StagedVersion(staged.version(), 1, "0", "web1"));
    view.written(staged.key());
    long index = modifyIndex("shop/db");
    assertThat(put("shop/db?cas=" + index, "{'a': 3}")).isEqualTo("true");
    assertThat(put("shop/db?cas=" + index, "{'a': 4}")).isEqualTo("false");
  }

  @Test
  void aWaitingWriteSeesTheVersionsThatArrive() throws Exception {
    catchUp = new CompletableFuture<>();
    FutureTask<String> write = new FutureTask<>(() -> put("shop/db?cas=0", "{'default': 1}"));
    new Thread(write).start();
    Awaitility.await().until(() -> waits.tryAcquire() || write.isDone());
    store.apply(Update.of(new Key("shop", "db"), 3, JsonObject.EMPTY), "peer web2");
    catchUp.complete(true);
    assertThat(write.get()).isEqualTo("false");
  }

  @Test
  void asksForARetryUntilTheProductsAreKnown() throws Exception {
    LocalReplica replica = new LocalReplica(store, Trust.EVERYONE, update -> Optional.empty());
    keys.publisher(() -> new LocalPublisher(replica, new Nobody(), UnaryOperator.identity()));
    assertThat(put("shop/db", "{}")).startsWith("503 ");
    replica.share(Set.of());
    assertThat(put("shop/db", "{}")).startsWith("400 ");
  }

  private long headerIndex(String path) throws IOException, InterruptedException {
    return send("GET", path, "").headers().firstValueAsLong("X-Consul-Index").orElseThrow();
  }

  @Test
  void reportsReadsWhileKeysAreNotShown() throws Exception {
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    assertThat(send("GET", "fabio/config?recurse", "").statusCode()).isEqualTo(404);
    assertThat(log.lines(Level.WARNING)).isEmpty();
    stop();
    start(/* showsKeys= */ false);
    for (String path :
        List.of("fabio/config?recurse", "other", "config/shop,default/?recurse", "shop/db")) {
      assertThat(send("GET", path, "").statusCode()).isEqualTo(404);
    }
    // One report for missing keys, and one for published ones.
    assertThat(log.lines(Level.WARNING))
        .satisfiesExactly(
            line -> assertThat(line).contains("fabio/config", "api.kv"),
            line -> assertThat(line).contains("config/shop", "api.kv"));
  }

  @Test
  void indexesFit32BitsAndRiseAcrossRestarts() throws Exception {
    long last = 0;
    for (int restart = 0; restart < 5; restart++) {
      assertThat(put("shop/db", "{'a': " + restart + "}")).isEqualTo("true");
      assertThat(put("shop/db?cas=" + last, "{}")).isEqualTo("false");
      long index = modifyIndex("shop/db");
      assertThat(index)
          .isBetween(last + 1, (long) Integer.MAX_VALUE)
          .isEqualTo(headerIndex("shop/db"));
      last = index;
      stop();
      start();
    }
  }

  /** Some clients ignore a response whose index is lower than the one that they have sent. */
  @Test
  void aClientWithTheIndexOfAnEarlierReleaseSeesEachChange() throws Exception {
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    long earlier = System.currentTimeMillis();
    assertThat(put("shop/db?cas=" + earlier, "{}")).isEqualTo("false");
    long first = headerIndex("shop/db?index=" + earlier);
    assertThat(first).isGreaterThan(earlier);
    assertThat(headerIndex("shop/db?wait=10ms&index=" + first)).isEqualTo(first);
    assertThat(put("shop/db?cas=" + first, "{'a': 2}")).isEqualTo("true");
    assertThat(put("shop/db?cas=" + first, "{'a': 3}")).isEqualTo("false");
    long second = headerIndex("shop/db?index=" + first);
    assertThat(second).isGreaterThan(first);
    stop();
    start();
    assertThat(headerIndex("shop/db?wait=10ms&index=" + second)).isEqualTo(second);
    assertThat(put("shop/db", "{'a': 4}")).isEqualTo("true");
    assertThat(headerIndex("shop/db?index=" + second)).isGreaterThan(second);
    assertThat(modifyIndex("shop/db?index=" + second)).isLessThan(Integer.MAX_VALUE);
  }

  /** Spring waits for its prefixes in turn, and keeps the first index of an empty one. */
  @Test
  void anEmptyPrefixDoesNotDelayAClientThatMustReadAnotherChange() throws Exception {
    String empty = "config/application/?recurse&index=";
    long first = headerIndex(empty + 0);
    assertThat(put("config/web/greeting", "hello")).isEqualTo("true");
    assertThat(headerIndex(empty + first + "&wait=10ms")).isGreaterThan(first);
    long second = headerIndex(empty + first);

    FutureTask<Integer> watch =
        new FutureTask<>(() -> send("GET", empty + second, "").statusCode());
    new Thread(watch).start();
    Awaitility.await().until(() -> server.waiting() == 1);
    assertThat(put("config/web/greeting", "hi")).isEqualTo("true");
    assertThat(get("config/web/greeting")).isEqualTo("hi");
    assertThat(server.waiting()).isEqualTo(1);
    assertThat(put("config/application/greeting", "hello")).isEqualTo("true");
    assertThat(watch.get()).isEqualTo(200);
  }

  @Test
  void publishesReadsAndDeletes() throws Exception {
    assertThat(send("GET", "shop/db", "").statusCode()).isEqualTo(404);
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    assertThat(get("shop/db")).isEqualTo("{\"a\":1}");
    assertThat(put("config/shop/db", "{'a': 2}")).isEqualTo("true");
    assertThat(get("shop/db")).isEqualTo("{\"a\":2}");
    assertThat(send("DELETE", "shop/db", "").body()).isEqualTo("true");
    assertThat(send("GET", "shop/db", "").statusCode()).isEqualTo(404);
    assertThat(send("DELETE", "shop/db", "").body()).isEqualTo("true");
  }

  /**
   * Publishing affects all nodes, so it requires the token, as sending events, joining and leaving
   * do.
   */
  @Test
  void nobodyPublishesWithoutTheToken() throws Exception {
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    server.close();
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    keys.addTo(server);
    server.start();
    for (String route : ServerRoutes.of(server)) {
      String method = route.split(" ", 2)[0];
      assertThat(send(method, "shop/db", "{}").statusCode())
          .as(route)
          .isEqualTo(method.equals("GET") ? 200 : 403);
    }
    assertThat(get("shop/db")).isEqualTo("{\"a\":1}");
  }

  @Test
  void comparesWithTheIndexThatTheClientHasRead() throws Exception {
    assertThat(put("shop/db?cas=0", "{'a': 1}")).isEqualTo("true");
    assertThat(put("shop/db?cas=0", "{'a': 2}")).isEqualTo("false");
    long index = modifyIndex("shop/db");
    assertThat(put("shop/db?cas=1", "{'a': 2}")).isEqualTo("false");
    assertThat(put("shop/db?cas=" + index, "{'a': 2}")).isEqualTo("true");
    assertThat(put("shop/db?cas=" + index, "{'a': 3}")).isEqualTo("false");
    assertThat(get("shop/db")).isEqualTo("{\"a\":2}");
    assertThat(send("DELETE", "shop/db?cas=" + index, "").body()).isEqualTo("false");
    index = modifyIndex("config/shop/db");
    assertThat(send("DELETE", "shop/db?cas=" + index, "").body()).isEqualTo("true");
    assertThat(put("shop/db?cas=0", "{'a': 4}")).isEqualTo("true");
  }

  @Test
  void deletesAllKeysBelowAPrefix() throws Exception {
    for (String key : List.of("a1", "a2", "b")) {
      assertThat(put("shop/" + key, "{}")).isEqualTo("true");
    }
    assertThat(send("DELETE", "shop/a?recurse", "").body()).isEqualTo("true");
    assertThat(send("GET", "shop/?keys", "").body()).isEqualTo("[\"shop/b\"]");
    assertThat(send("DELETE", "?recurse", "").statusCode()).isEqualTo(400);
  }

  @Test
  void keepsAnyValueUnderANameThatIsNoConfiguration() throws Exception {
    assertThat(send("GET", "?keys", "").body()).isEqualTo("[]");
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    for (String name : List.of("a", "fabio/config", "config/app/data", "shop/a/b", "%C3%A4%20x/")) {
      assertThat(put(name + "?cas=0&flags=18446744073709551615", " a: 1\n")).isEqualTo("true");
      assertThat(send("GET", name + "?raw", "").body()).isEqualTo(" a: 1\n");
      assertThat(send("GET", name, "").body()).contains("\"Flags\":18446744073709551615");
      assertThat(put(name + "?cas=1", "")).isEqualTo("false");
      assertThat(put(name + "?cas=" + modifyIndex(name), "")).isEqualTo("true");
      assertThat(send("GET", name, "").body()).contains("\"Value\":null");
    }
    assertThat(send("DELETE", "s?recurse", "").statusCode()).isEqualTo(400);
    assertThat(send("DELETE", "config/?recurse", "").statusCode()).isEqualTo(400);
    for (String path : List.of("a", "fab?recurse", "config/app/?recurse")) {
      assertThat(send("DELETE", path, "").body()).isEqualTo("true");
    }
    assertThat(JsonValue.parse(send("GET", "?keys", "").body()).asArray().elements())
        .extracting(JsonValue::asText)
        .containsExactly("config/shop/db", "shop/a/b", "shop/db", "ä x/");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "config/",
        "config/data",
        "config/shop/",
        "config/shop/data",
        "config/shop,prod/data",
        "config/shop/server.port",
        "config/application/data",
        "shop/",
        "shop/WORKERS"
      })
  @Tag("slow")
  void keepsTextAndFlagsInTheFoldersOfAProduct(String name) throws Exception {
    assertThat(put(name + "?cas=0&flags=7", "port: 80\n")).isEqualTo("true");
    assertThat(send("GET", name + "?raw", "").body()).isEqualTo("port: 80\n");
    assertThat(send("GET", name, "").body()).contains("\"Flags\":7,");
    assertThat(put(name + "?cas=" + modifyIndex(name), "{'a':1}")).isEqualTo("true");
    assertThat(send("GET", name + "?raw", "").body()).isEqualTo("{\"a\":1}");
    assertThat(send("GET", "?keys", "").body()).isEqualTo("[\"" + name + "\"]");
    assertThat(send("DELETE", name, "").body()).isEqualTo("true");
    assertThat(send("GET", "?keys", "").body()).isEqualTo("[]");
  }

  @Test
  void aSemicolonIsPartOfTheName() throws Exception {
    assertThat(put("a", "1")).isEqualTo("true");
    assertThat(put("a;b=%C3%A4/c+d", "2")).isEqualTo("true");
    assertThat(put("a;b", "3")).isEqualTo("true");
    assertThat(get("a")).isEqualTo("1");
    assertThat(get("a%3Bb")).isEqualTo("3");
    assertThat(send("GET", "?keys", "").body()).isEqualTo("[\"a\",\"a;b\",\"a;b=\u00e4/c+d\"]");
  }

  @Test
  void springsDocumentIsIndependentOfTheKeyData() throws Exception {
    assertThat(put("shop/data", "{'a': 1}")).isEqualTo("true");
    assertThat(put("config/shop/data", "b: 2")).isEqualTo("true");
    assertThat(put("shop/data", "{'a': 3}")).isEqualTo("true");
    assertThat(get("config/shop/data")).isEqualTo("b:2");
    assertThat(send("DELETE", "config/shop/data", "").body()).isEqualTo("true");
    assertThat(get("shop/data")).isEqualTo("{\"a\":3}");
  }

  @Test
  void aPairStaysVisibleWhenAProductGetsTheNameOfItsFolder() throws Exception {
    assertThat(put("config/mail/data", "a: 1")).isEqualTo("true");
    view.cluster(Set.of("shop", "mail", "config"), "shop");
    assertThat(put("config/mail/data", "a: 2")).isEqualTo("true");
    server.close();
    InetSocketAddress anyPort = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    server =
        new HttpServer(
            new HttpServer.Options(
                anyPort,
                Optional.empty(),
                100,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            new RecordingLog());
    keys.addTo(server);
    server.start();
    assertThat(get("config/mail/data")).isEqualTo("a:2");
    assertThat(send("GET", "config/mail/?recurse", "").statusCode()).isEqualTo(200);
    assertThat(send("GET", "mail/db", "").statusCode()).isEqualTo(403);
  }

  @ParameterizedTest
  @ValueSource(chars = {0, 0x7f, '"'})
  @Tag("slow")
  void keepsTheLongestValueOfConsulAlsoIfJsonWouldEscapeIt(char escaped) throws Exception {
    String value = String.valueOf(escaped).repeat(512 * 1024);
    assertThat(put("blob", value)).isEqualTo("true");
    assertThat(send("GET", "blob?raw", "").body().equals(value)).isTrue();
  }

  @Test
  void aPlainPairHasAnyBytesAndOnlyItsOwnName() {
    byte[] bytes = {0, -1, 'a'};
    JsonObject content = new PlainPair("a", bytes, 0).content();
    assertThat(PlainPair.of(PlainPair.key("shop", "a"), content).orElseThrow().value())
        .isEqualTo(bytes);
    assertThat(PlainPair.of(PlainPair.key("shop", "b"), content)).isEmpty();
    assertThat(PlainPair.of(PlainPair.key("shop", "a"), content.without("base64"))).isEmpty();
  }

  @Test
  void keepsTheVersionOfAChangedFile() throws Exception {
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    assertThat(put("shop/db", "{'_version': 1, 'a': 2}")).isEqualTo("true");
    assertThat(put("shop/db", "{'_version': 1, 'a': 3}"))
        .contains("was rejected: the _version in the value is out of date");
    assertThat(put("shop/db", "{'_version': 'x'}")).contains("_version is not a valid version");
  }

  @Test
  void saysWhatToSendInstead() throws Exception {
    String object = "send a JSON object without flags, or delete the key first\n";
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    assertThat(put("shop/db", "test")).startsWith("400 shop/db: not JSON").endsWith(object);
    assertThat(put("config/shop/db", "'test'")).endsWith(object);
    assertThat(put("shop/db", "")).endsWith(object);
    assertThat(put("shop/db", "{'key': 'ENC[AES256_GCM,data:b'}"))
        .startsWith("400 shop/db: /key has data encrypted with SOPS (run sops -d)");
    assertThat(put("shop/db", "{'port': 1}"))
        .isEqualTo("400 shop/db was rejected: port is not allowed\n");
    assertThat(put("", "{}")).startsWith("400 Missing key name");
    assertThat(put("a".repeat(600), "{}")).startsWith("400 a key must have at most 512");
    assertThat(put("a?flags=-1", "")).startsWith("400 Invalid flags");
    assertThat(put("blog/db", "{}"))
        .startsWith("400 blog/db was rejected: this node does not store ")
        .contains("blog");
    assertThat(put("shop/db?flags=42", "{}")).startsWith("400 shop/db: flags cannot be stored");
    assertThat(put("shop/db?acquire=1", "{}")).startsWith("501 ");
    assertThat(put("shop/db?cas=x", "{}")).startsWith("400 Invalid cas");
    assertThat(put("shop/db", "{'a': '" + "1".repeat(Update.MAX_FILE_BYTES) + "'}"))
        .startsWith("413 the body has 1048585 bytes; the maximum is 1048576");
    assertThat(put("shop/db", "{'a': '" + "1".repeat(500_000) + "'}")).isEqualTo("true");
    keys.publisher(() -> null);
    assertThat(put("shop/db", "{}")).startsWith("503 this node cannot publish now");
  }

  private JsonValue pair(String path) throws IOException, InterruptedException {
    return JsonValue.parse(send("GET", path, "").body()).asArray().elements().get(0);
  }

  @Test
  @Tag("slow")
  void losesNoConfirmedIncrement() throws Exception {
    assertThat(put("n?flags=0", "")).isEqualTo("true");
    Callable<Integer> increments =
        () -> {
          int confirmed = 0;
          for (int i = 0; i < 40; i++) {
            JsonValue read = pair("n");
            String path =
                "n?cas=%d&flags=%d"
                    .formatted(
                        read.required("ModifyIndex").asLong(), read.required("Flags").asLong() + 1);
            confirmed += put(path, "").equals("true") ? 1 : 0;
          }
          return confirmed;
        };
    ExecutorService clients = Executors.newFixedThreadPool(8);
    long total = 0;
    try {
      for (Future<Integer> one : clients.invokeAll(Collections.nCopies(8, increments))) {
        total += one.get();
      }
    } finally {
      clients.shutdownNow();
    }
    assertThat(pair("n").required("Flags").asLong()).isEqualTo(total).isGreaterThanOrEqualTo(40);
  }

  @Test
  void keepsTheIndexesOfAKeyThroughWritesAndRestarts() throws Exception {
    assertThat(put("app/a", "1")).isEqualTo("true");
    long created = modifyIndex("app/a");
    assertThat(put("app/a", "2")).isEqualTo("true");
    long modified = modifyIndex("app/a");
    assertThat(put("other/a", "1")).isEqualTo("true");
    stop();
    start();
    assertThat(pair("app/a").required("CreateIndex").asLong()).isEqualTo(created);
    assertThat(headerIndex("app/?recurse")).isEqualTo(modified).isGreaterThan(created);
    assertThat(send("DELETE", "app/a?cas=" + modified, "").body()).isEqualTo("true");
    assertThat(put("app/a", "2")).isEqualTo("true");
    assertThat(pair("app/a").required("CreateIndex").asLong()).isGreaterThan(modified);
  }

  @Test
  void deletesNoTreeConditionallyOrOfAnotherProduct() throws Exception {
    assertThat(put("app/a", "1")).isEqualTo("true");
    assertThat(send("DELETE", "app/?recurse&cas=1", "").statusCode()).isEqualTo(400);
    assertThat(send("DELETE", "app/a?cas=0", "").body()).isEqualTo("false");
    assertThat(send("DELETE", "app/b?cas=5", "").body()).isEqualTo("true");
    assertThat(get("app/a")).isEqualTo("1");
    assertThat(send("DELETE", "blog/?recurse", "").body()).contains("does not store");
    assertThat(send("DELETE", "none/?recurse", "").body()).isEqualTo("true");
  }

  @Test
  void readsAtOnceWhatGossipOrACommandHasStored() throws Exception {
    LocalStore command =
        new LocalStore(
            folder, new FileStore(Clock.systemUTC(), log::add), Clock.systemUTC(), 3, log::add);
    for (int i = 1; i <= 10; i++) {
      JsonObject value = JsonObject.builder().put("a", i).build();
      var unused =
          (i % 2 == 0 ? store : command).apply(Update.of(new Key("shop", "db"), i, value), "test");
      assertThat(get("shop/db")).isEqualTo(value.compact());
    }
  }

  @Test
  @Tag("slow")
  void aViewThatIsStuckServesOnlyUnchangedKeys() throws Exception {
    assertThat(put("a", "1")).isEqualTo("true");
    assertThat(put("b", "1")).isEqualTo("true");
    assertThat(get("a") + get("b")).isEqualTo("11");
    store.readers().pause();
    try {
      assertThat(put("a", "2")).isEqualTo("true");
      assertThat(send("GET", "a", "").statusCode()).isEqualTo(500);
      assertThat(send("GET", "a?stale&raw", "").body()).isEqualTo("1");
      assertThat(get("b")).isEqualTo("1");
    } finally {
      store.readers().resume();
    }
  }

  @Test
  void aWatchThatOutlivesARestartCountsAsDelivery() throws Exception {
    Key key = new Key("shop", "db");
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    long index = modifyIndex("shop/db");
    stop();
    start();
    store.readers().track(key);
    FutureTask<Long> watch = new FutureTask<>(() -> headerIndex("shop/?recurse&index=" + index));
    new Thread(watch).start();
    await().until(() -> store.readers().isWatched(key));
    assertThat(store.readers().wasDelivered(key, store.newest(key).orElseThrow())).isTrue();
    assertThat(put("other", "1")).isEqualTo("true");
    long unrelated = modifyIndex("other");
    assertThat(send("DELETE", "shop/?recurse", "").body()).isEqualTo("true");
    assertThat(watch.get(60, SECONDS)).isGreaterThan(unrelated);
  }

  /** After a failed write, either publisher may skip the number of that write. */
  @ParameterizedTest
  @CsvSource({"2, 2", "2, 3", "3, 2"})
  void aCasWaitsForACommandThatIsPublishing(long commandNumber, long casNumber) throws Exception {
    Key key = new Key("shop", "db");
    assertThat(put("shop/db", "{'a': 1}")).isEqualTo("true");
    publishWith(
        new LocalReplica(store, Trust.EVERYONE, update -> Optional.empty()), key, casNumber);
    String path = "shop/db?cas=" + modifyIndex("shop/db");
    Update command = Update.of(key, commandNumber, JsonObject.EMPTY);
    FutureTask<String> cas = new FutureTask<>(() -> put(path, "{'a': 2}"));
    try (VersionClaim claim = new VersionClaim(store)) {
      assertThat(claim.acquire(command, Duration.ZERO)).isEmpty();
      assertThat(put("shop/other", "{}")).isEqualTo("true");
      new Thread(cas).start();
      await()
          .until(() ->
              cas.isDone()
                  || Thread.getAllStackTraces().values().stream()
                      .flatMap(Arrays::stream)
                      .anyMatch(
                          frame -> frame.getClassName().equals(VersionClaim.class.getName())));
      var unused = store.apply(command, "test");
      assertThat(cas.get(60, SECONDS)).isEqualTo("false");
    }
  }

  /** Makes the API publish through a replica whose next version of a key has the given number. */
  private void publishWith(LocalReplica replica, Key key, long number) {
    replica.keep("shop");
    replica.missed(key, Version.ofDeletion(number - 1), "the disk has failed");
    keys.publisher(() -> new LocalPublisher(replica, new Nobody(), UnaryOperator.identity()));
  }

  @ParameterizedTest
  @CsvSource({"true, 2", "true, 3", "false, 2", "false, 3"})
  void aVersionThatArrivesDuringTheValidationComesFirst(boolean isCas, long number)
      throws Exception {
    Key key = new Key("shop", "db");
    assertThat(put("shop/db", "{}")).isEqualTo("true");
    LocalReplica replica =
        new LocalReplica(
            store,
            Trust.EVERYONE,
            update -> {
              var unused = store.apply(Update.ofDeletion(key, 2), "gossip");
              return Optional.empty();
            });
    publishWith(replica, key, number);
    assertThat(put("shop/db" + (isCas ? "?cas=" + modifyIndex("shop/db") : ""), "{'a': 1}"))
        .isEqualTo(String.valueOf(!isCas));
    assertThat(store.newest(key).orElseThrow().number()).isEqualTo(isCas ? 2 : 3);
  }

  @Test
  void changesNothingForAnotherDatacenter() throws Exception {
    assertThat(put("a?dc=Shop", "1")).isEqualTo("true");
    assertThat(put("a?dc=shpo", "2")).startsWith("500 ").contains("did you mean shop");
    assertThat(send("DELETE", "a?dc=blog", "").statusCode()).isEqualTo(500);
    assertThat(get("a")).isEqualTo("1");
  }

  @Test
  void showsThePairOfAnotherProductOnlyWhileTheDefaultProductLacksIt() throws Exception {
    view.products(Set.of("shop", "blog"), List.of("shop", "blog"), Set.of());
    assertThat(put("flag", "own")).isEqualTo("true");
    store.apply(
        Update.of(
            PlainPair.key("blog", "flag"), 1, new PlainPair("flag", new byte[] {'x'}, 0).content()),
        "test");
    assertThat(get("flag")).isEqualTo("own");
    assertThat(send("DELETE", "flag", "").statusCode()).isEqualTo(200);
    assertThat(get("flag")).isEqualTo("x");
  }
}
