package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.util.MetricSink;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Sends requests through a real HAProxy to three servers. The updater's clock is manual. */
class EjectionIT {
  private static final int PER_SECOND = 12;

  private static final String COOKIE = "cookie SERVER insert indirect nocache\n";

  /** HAProxy accepts these lines only in a backend, so a test adds them to the generated file. */
  private static final String TABLE = "stick-table type string size 100\n stick on hdr(Client)\n";

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final List<TestWebServer> servers =
      Stream.of("127.0.0.1", "127.0.0.2", "127.0.0.3").map(TestWebServer::start).toList();
  private final TestWebServer faulty = servers.get(0);
  private final ExecutorService clients = Executors.newCachedThreadPool();
  private final Set<String> suspects = new HashSet<>();
  private HaproxySettings.Mode mode = HaproxySettings.Mode.HTTP;
  private Balance balance = Balance.ROUNDROBIN;
  private String backendLines = "";
  private final Map<Integer, String> cookies = new ConcurrentHashMap<>();
  private final HttpClient browser =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private HaproxyUpdater updater;
  private HaproxyProcess haproxy;
  private RuntimeSocket socket;

  private void start(String defaults, UnaryOperator<HaproxyUpdater> options) throws Exception {
    Path head =
        Files.writeString(
            dir.resolve("head"),
            "defaults\n timeout connect 1m\n timeout client 5m\n timeout server 5m\n " + defaults);
    HaproxySettings settings =
        HaproxySettings.builder()
            .socket(dir.resolve("s"))
            .head(head)
            .mode(mode)
            .balance(balance)
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
            .build()
            .at(dir.resolve("cfg"));
    Files.writeString(
        dir.resolve("cfg"), HaproxySnapshots.render(settings, snapshot(servers)) + backendLines);
    haproxy = HaproxyProcess.start(dir.resolve("cfg"), dir);
    socket = new RuntimeSocket(dir.resolve("s"), Duration.ofMinutes(1));
    updater =
        options.apply(
            new HaproxyUpdater(
                settings,
                Duration.ofMinutes(1),
                time::get,
                Optional.of(new UserDefaults(settings.head(), List.of())),
                /* isEjectionAllowed= */ true));
    update(servers);
    poll();
    int share = requestsToFaulty(3);
    if (balance == Balance.ROUNDROBIN) {
      assertThat(share).isEqualTo(PER_SECOND);
    }
  }

  private void startAndEject() throws Exception {
    start("", UnaryOperator.identity());
    faulty.respondWith(500);
    assertThat(requestsToFaulty(5)).as("three seconds of its share").isEqualTo(PER_SECOND);
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
  }

  @AfterEach
  void stop() {
    servers.forEach(TestWebServer::close);
    haproxy.close();
    clients.shutdownNow();
  }

  private static Snapshot snapshot(List<TestWebServer> listed) {
    return HaproxySnapshots.of(
        listed.stream()
            .map(
                one -> HaproxySnapshots.alive(one.host(), one.host(), "svc=shop/web:" + one.port()))
            .toList());
  }

  private void update(List<TestWebServer> listed) throws Exception {
    assertThat(updater.update(snapshot(listed)).needsReload()).isFalse();
  }

  private void poll() throws Exception {
    time.addAndGet(Duration.ofSeconds(1).toNanos());
    updater.pollRequests().suspects().forEach(one -> suspects.add(one.node()));
  }

  /** Sends the requests of some seconds, and returns how many reached the faulty server. */
  private int requestsToFaulty(int seconds) throws Exception {
    int count = 0;
    for (int second = 0; second < seconds; second++) {
      for (int i = 0; i < PER_SECOND; i++) {
        count += TestWebServer.get(port, "/").equals(faulty.host()) ? 1 : 0;
      }
      poll();
    }
    return count;
  }

  /**
   * Sends a request with the client's cookie over a kept-alive connection, and returns the server.
   */
  private String browse(int client, String path) throws Exception {
    HttpResponse<String> response =
        browser.send(
            HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                // Nagle's algorithm would delay each body by 40 ms.
                .method("HEAD", HttpRequest.BodyPublishers.noBody())
                .header("Client", String.valueOf(client))
                .header("Cookie", cookies.getOrDefault(client, "new=1"))
                .build(),
            HttpResponse.BodyHandlers.ofString());
    response
        .headers()
        .firstValue("Set-Cookie")
        .ifPresent(cookie -> cookies.put(client, cookie.split(";", -1)[0]));
    return response.headers().firstValue("Server").orElseThrow();
  }

  /** Like {@link #requestsToFaulty}, with sticky clients. Client 0 begins at the faulty server. */
  private int stickyRequestsToFaulty(int seconds) throws Exception {
    int count = 0;
    for (int second = 0; second < seconds; second++) {
      for (int client = 0; client < PER_SECOND; client++) {
        count += browse(client, "/").equals(faulty.host()) ? 1 : 0;
      }
      poll();
    }
    return count;
  }

  /** Returns a request that runs at the faulty server until the test releases it. */
  private Future<String> startSticky(String defaults) throws Exception {
    start(defaults, UnaryOperator.identity());
    assertThat(stickyRequestsToFaulty(3)).isEqualTo(PER_SECOND);
    Future<String> running = clients.submit(() -> browse(0, "/slow"));
    Awaitility.await().until(() -> faulty.blocked() == 1);
    return running;
  }

  private void startAndEjectSticky(String defaults) throws Exception {
    Future<String> running = startSticky(defaults);
    faulty.respondWith(500);
    assertThat(stickyRequestsToFaulty(7)).isPositive();
    faulty.release();
    assertThat(running.get()).as("the request from before the ejection").isEqualTo(faulty.host());
  }

  private RunningServer stateOfFaulty() throws Exception {
    return RuntimeResponses.servers(socket.send("show servers state")).get(0);
  }

  private List<ProblemCode> problems() {
    return updater.requests.problems().stream().map(Problem::code).toList();
  }

  private void set(TestWebServer server, String value) throws Exception {
    socket.run(
        List.of("set server shop_web/%s:%d %s".formatted(server.host(), server.port(), value)));
  }

  @Test
  void ejectsRetriesAndRestoresAnOutlier() throws Exception {
    startAndEject();
    assertThat(suspects).containsExactly(faulty.host());
    update(servers);
    assertThat(
            updater
                .unused("shop", "web", snapshot(servers).view().instances("shop", "web"))
                .values())
        .singleElement()
        .asString()
        .contains("has ejected");
    assertThat(requestsToFaulty(30)).as("one trial").isBetween(1, PER_SECOND / 2);
    faulty.respondWith(200);
    assertThat(requestsToFaulty(15)).isGreaterThan(PER_SECOND);
    assertThat(problems()).isEmpty();
    assertThat(haproxy.loads()).isEqualTo(1);
  }

  @Test
  void ejectsAServerThatAcceptsRequestsButDoesNotRespond() throws Exception {
    start("", UnaryOperator.identity());
    faulty.hang();
    Semaphore responses = new Semaphore(0);
    for (int second = 1; second <= 4; second++) {
      for (int i = 0; i < PER_SECOND; i++) {
        clients.execute(() -> responses.release(TestWebServer.get(port, "/").isEmpty() ? 0 : 1));
      }
      int sent = second * PER_SECOND;
      Awaitility.await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> responses.availablePermits() + faulty.blocked() == sent);
      poll();
    }
    assertThat(suspects).containsExactly(faulty.host());
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
    assertThat(requestsToFaulty(2)).isZero();
  }

  @Test
  void ejectsAServerThatRefusesConnectionsInTcpMode() throws Exception {
    mode = HaproxySettings.Mode.TCP;
    start("option redispatch 1", UnaryOperator.identity());
    faulty.respondWith(500);
    assertThat(requestsToFaulty(6))
        .as("the status is not visible in TCP mode")
        .isEqualTo(2 * PER_SECOND);
    // Otherwise HAProxy's own check could notice the closed port first.
    socket.run(List.of("disable health shop_web/%s:%d".formatted(faulty.host(), faulty.port())));
    faulty.close();
    assertThat(requestsToFaulty(3)).isZero();
    assertThat(updater.requests.traffic().get(0).ejected())
        .map(Instance::node)
        .containsExactly(faulty.host());
  }

  @Test
  void ignoresClientErrorsAndClearedCounters() throws Exception {
    start("", UnaryOperator.identity());
    faulty.respondWith(404);
    socket.run(List.of("clear counters all"));
    assertThat(requestsToFaulty(9)).isEqualTo(3 * PER_SECOND);
    assertThat(problems()).isEmpty();
    assertThat(suspects).isEmpty();
  }

  @Test
  void endsADrainWithoutAnUpdateOnlyWhenThatIsOverdue() throws Exception {
    start("", UnaryOperator.identity());
    Snapshot withoutService =
        HaproxySnapshots.of(HaproxySnapshots.alive(faulty.host(), faulty.host()));
    assertThat(updater.updateInMemory(withoutService)).contains("state drain");
    updater.replaceOverdueUpdate();
    assertThat(RuntimeResponses.servers(socket.send("show servers state")))
        .anyMatch(RunningServer::isDrain);

    time.addAndGet(Duration.ofHours(1).toNanos());
    updater.replaceOverdueUpdate();
    assertThat(RuntimeResponses.servers(socket.send("show servers state")))
        .allMatch(RunningServer::isMaint);
  }

  @Test
  void onlyReportsErrorsThatAllServersShare() throws Exception {
    start("", UnaryOperator.identity());
    servers.forEach(server -> server.respondWith(503));
    assertThat(requestsToFaulty(9)).isEqualTo(3 * PER_SECOND);
    assertThat(problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    haproxy.kill();
    time.addAndGet(Duration.ofMinutes(1).toNanos());
    Awaitility.await()
        .ignoreExceptionsInstanceOf(LiveUpdateException.class)
        .untilAsserted(() -> {
          poll();
          assertThat(problems()).isEmpty();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyReportsAnOutlierWithObserveOrWithoutEjection(boolean hasObserve) throws Exception {
    start(
        hasObserve ? "default-server observe layer7 error-limit 9999" : "",
        one -> hasObserve ? one : one.withoutEjection());
    faulty.respondWith(500);
    assertThat(requestsToFaulty(9)).isEqualTo(3 * PER_SECOND);
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
  }

  @ParameterizedTest
  @ValueSource(strings = {"maint", "drain"})
  void keepsTheStateThatAnOperatorGivesAnEjectedServer(String state) throws Exception {
    startAndEject();
    set(faulty, "state " + state);
    faulty.respondWith(200);
    assertThat(requestsToFaulty(12)).isZero();
    update(servers);
    assertThat(requestsToFaulty(1)).isZero();
    set(faulty, "state ready");
    assertThat(requestsToFaulty(1)).isPositive();
  }

  @ParameterizedTest
  @ValueSource(strings = {COOKIE, TABLE, "http-reuse always"})
  void movesStickyAndKeptAliveClientsAndRetriesWithNewOnes(String lines) throws Exception {
    backendLines = lines.equals(TABLE) ? lines : "";
    startAndEjectSticky(lines.equals(TABLE) ? "" : lines);
    assertThat(stateOfFaulty().isMarkedDown()).isEqualTo(!lines.startsWith("http-reuse"));
    update(servers);
    assertThat(stickyRequestsToFaulty(5)).isZero();
    assertThat(updater.update(snapshot(servers)).unreached()).isEmpty();
    assertThat(Files.readString(dir.resolve("cfg.state"))).doesNotContain("shop_web");
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
    faulty.respondWith(200);
    assertThat(requestsToFaulty(8)).isGreaterThan(PER_SECOND);
    assertThat(problems()).isSubsetOf(ProblemCode.ERROR_RATE_HIGH);
    assertThat(stateOfFaulty().isChecked()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "option persist,''",
    "'',force-persist if TRUE",
    "default-server on-marked-down shutdown-sessions,''"
  })
  void reportsAnEjectionWithoutEffect(String defaults, String backend) throws Exception {
    backendLines = backend + "\n";
    startAndEjectSticky(COOKIE + defaults);
    assertThat(stickyRequestsToFaulty(3)).isPositive();
    assertThat(problems())
        .containsExactly(ProblemCode.INSTANCE_OUTLIER, ProblemCode.EJECTION_INEFFECTIVE);
    faulty.respondWith(200);
    assertThat(stickyRequestsToFaulty(12)).isPositive();
    assertThat(problems()).containsExactly(ProblemCode.ERROR_RATE_HIGH);
  }

  @ParameterizedTest
  @EnumSource(Balance.class)
  void sendsNothingToAnEjectedServerWithAnyAlgorithm(Balance algorithm) throws Exception {
    balance = algorithm;
    start("option prefer-last-server", UnaryOperator.identity());
    String used = browse(0, "/");
    Backend backend =
        Backend.all(HaproxySettings.builder().build(), snapshot(servers), kept -> {}).get(0);
    Set<Instance> ejected =
        backend.servers().stream()
            .map(Backend.Server::instance)
            .filter(one -> one.node().equals(used))
            .collect(Collectors.toSet());
    List<RunningServer> actual = RuntimeResponses.servers(socket.send("show servers state"));
    socket.run(
        new UpdatePlan(List.of(backend.withoutWeight(ejected)), actual, one -> false, name -> false)
            .commands);
    for (int i = 0; i < PER_SECOND; i++) {
      assertThat(browse(0, "/")).startsWith("127.").isNotEqualTo(used);
    }
  }

  @Test
  void doesNotEjectAServerForTheErrorsOfOneClientWithACookie() throws Exception {
    start(COOKIE, UnaryOperator.identity());
    for (int second = 0; second < 6; second++) {
      assertThat(stickyRequestsToFaulty(1)).isEqualTo(PER_SECOND / 3);
      for (int i = 0; i < 8; i++) {
        assertThat(browse(0, "/error")).isEqualTo(faulty.host());
      }
    }
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
  }

  @ParameterizedTest
  @ValueSource(strings = {"maint", "drain"})
  void keepsTheStateThatAnOperatorGivesAServerThatIsMarkedDown(String state) throws Exception {
    startAndEjectSticky(COOKIE);
    set(faulty, "state " + state);
    assertThat(requestsToFaulty(12)).isZero();
    update(servers);
    assertThat(requestsToFaulty(1)).isZero();
    set(faulty, "state ready");
    assertThat(requestsToFaulty(1)).isPositive();
    assertThat(stateOfFaulty().isChecked()).isTrue();
  }

  @Test
  void usesAServerThatIsMarkedDownIfItIsTheLastOne() throws Exception {
    startAndEjectSticky(COOKIE);
    update(List.of(faulty));
    assertThat(stickyRequestsToFaulty(1)).isEqualTo(PER_SECOND);
  }

  @Test
  void endsTheEjectionOfAKilledDaemon() throws Exception {
    startAndEjectSticky(COOKIE);
    updater = updater.at(dir.resolve("cfg"));
    assertThat(updater.update(snapshot(servers)).unreached()).isEmpty();
    assertThat(requestsToFaulty(1)).isPositive();
    assertThat(stateOfFaulty().isChecked()).isTrue();
  }

  /** Unhealthy and drained instances, and those of another zone, are all down for the updater. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void movesStickyClientsFromAnInstanceThatIsDownOrDeregistered(boolean isDown) throws Exception {
    Future<String> running = startSticky(COOKIE);
    List<Member> members = new ArrayList<>();
    snapshot(servers.subList(1, 3)).catalog().nodes().forEach(node -> members.add(node.member()));
    members.add(
        isDown
            ? HaproxySnapshots.alive(
                faulty.host(), faulty.host(), "svc=shop/web:" + faulty.port(), "down=shop/web")
            : HaproxySnapshots.alive(faulty.host(), faulty.host()));
    assertThat(updater.update(HaproxySnapshots.of(members)).needsReload()).isFalse();
    assertThat(stickyRequestsToFaulty(1)).isZero();
    faulty.release();
    assertThat(running.get()).isEqualTo(faulty.host());
    update(servers);
    assertThat(requestsToFaulty(3)).as("in its slow start").isPositive();
  }

  /** With 60 requests, the new process has higher counters than the old one had. */
  @ParameterizedTest
  @ValueSource(ints = {3, 60})
  void countsEachRequestAroundAReload(int requests) throws Exception {
    start("", UnaryOperator.identity());
    reload();
    for (int i = 0; i < requests; i++) {
      assertThat(TestWebServer.get(port, "/")).startsWith("127.");
    }
    poll();
    assertCounts(requests, 0);
  }

  @ParameterizedTest
  @CsvSource({"HTTP, left", "HTTP, maint", "HTTP, drain", "TCP, left", "TCP, maint"})
  void reportsOneRequestThatFindsNoServer(HaproxySettings.Mode protocol, String state)
      throws Exception {
    mode = protocol;
    start("", UnaryOperator.identity());
    if (state.equals("left")) {
      update(List.of());
    } else {
      for (TestWebServer server : servers) {
        set(server, "state " + state);
      }
    }
    poll();
    assertThat(problems()).as("without requests").isEmpty();
    sendRejectedRequest();
    poll();
    poll();
    assertThat(problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    assertCounts(1, 1);

    set(faulty, "state ready");
    update(servers);
    assertThat(requestsToFaulty(1)).isPositive();
    assertThat(problems()).isEmpty();
    assertCounts(1 + PER_SECOND, 1);
  }

  @Test
  void countsRejectedRequestsOnceAcrossReloadsAndRestarts() throws Exception {
    start("", UnaryOperator.identity());
    for (int round = 1; round <= 2; round++) {
      reload();
      update(List.of());
      sendRejectedRequest();
      poll();
      assertCounts(round, round);
    }
    updater = updater.at(dir.resolve("cfg"));
    update(List.of());
    poll();
    assertThat(problems()).as("requests of unknown age").isEmpty();
    sendRejectedRequest();
    poll();
    assertThat(problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    assertThat(updater.requests.traffic().get(0).isObserved(time.get())).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"200, 0", "500, 1"})
  void countsARequestThatEndsAfterItsServerHasLeftRotation(int status, int failed)
      throws Exception {
    Future<String> running = startSticky(COOKIE);
    update(servers.subList(1, 3));
    poll();
    poll();
    faulty.respondWith(status);
    faulty.release();
    assertThat(running.get()).isEqualTo(faulty.host());
    Awaitility.await()
        .untilAsserted(() -> {
          poll();
          assertCounts(3 * PER_SECOND + 1, failed);
        });
  }

  private void sendRejectedRequest() throws IOException {
    try (Socket client = new Socket(InetAddress.getLoopbackAddress(), port)) {
      client.setSoTimeout(60_000);
      if (mode == HaproxySettings.Mode.HTTP) {
        client.getOutputStream().write("GET / HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
      }
      assertThat(new String(client.getInputStream().readAllBytes(), US_ASCII))
          .matches("(?s)(HTTP/1.. 503.*)?");
    }
  }

  private void reload() throws Exception {
    String process = RuntimeResponses.process(socket.send("show info"));
    assertThat(haproxy.reload()).isTrue();
    Awaitility.await()
        .until(
            () -> ProcessHandle.of(Long.parseLong(process.substring("Pid: ".length()))).isEmpty());
  }

  /** Checks the metrics, without the requests of {@link #start}. */
  private void assertCounts(int requests, long failed) {
    Map<String, Long> metrics = new HashMap<>();
    updater
        .requests
        .traffic()
        .get(0)
        .collect(
            "cfg",
            new MetricSink() {
              @Override
              public void gauge(String name, String help, double value, String... labels) {}

              @Override
              public void counter(String name, String help, long value, String... labels) {
                metrics.put(name, value);
              }
            });
    assertThat(metrics)
        .containsEntry("serf_handler_haproxy_requests_total", 3L * PER_SECOND + requests)
        .containsEntry("serf_handler_haproxy_requests_failed_total", failed);
  }

  @Test
  void usesAnOutlierAsSoonAsItsPeersHaveLeft() throws Exception {
    startAndEject();
    update(List.of(faulty));
    assertThat(requestsToFaulty(1)).isEqualTo(PER_SECOND);
  }

  @Test
  void usesAnOutlierIfAnOperatorDisablesItsPeers() throws Exception {
    startAndEject();
    set(servers.get(1), "state maint");
    set(servers.get(2), "state drain");
    poll();
    assertThat(requestsToFaulty(1)).isEqualTo(PER_SECOND);
  }

  @Test
  void ejectsAnOutlierAgainAfterHaproxyHasRestarted() throws Exception {
    startAndEject();
    haproxy.kill();
    haproxy.restart();
    poll();
    assertThat(requestsToFaulty(2)).isZero();
  }

  @Test
  void leavesNoServerEjectedWhenTheDaemonStops() throws Exception {
    startAndEject();
    updater.restoreWeights();
    assertThat(requestsToFaulty(1)).isPositive();
  }

  @Test
  void keepsItsVerdictsThroughAReloadOfTheSettings() throws Exception {
    startAndEject();
    HaproxyUpdater earlier = updater;
    earlier.restoreWeights();
    updater = earlier.at(dir.resolve("cfg"));
    updater.requests.resume(earlier.requests);
    update(servers);
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
    poll();
    assertThat(requestsToFaulty(2)).isZero();
  }

  @Test
  void schedulesTheReadersOfTheMonitorOnlyForChanges() throws Exception {
    start("", UnaryOperator.identity());
    FileSpec file =
        FileSpec.of(dir.resolve("cfg"), new HaproxyRenderer(HaproxySettings.builder().build()))
            .live(updater)
            .build();
    updater = (HaproxyUpdater) file.live().orElseThrow();
    update(servers);
    RequestMonitor monitor = new RequestMonitor(Scheduler.SYSTEM, System.getLogger("test"));
    List<List<ProblemCode>> problems = new ArrayList<>();
    List<Integer> impaired = new ArrayList<>();
    List<Integer> failovers = new ArrayList<>();
    Reactions reactions = new Reactions(() -> 0, () -> {});
    reactions.add(
        "problems",
        Duration.ZERO,
        monitor.problemChanges(),
        () -> problems.add(monitor.problems().stream().map(Problem::code).toList()));
    reactions.add("impaired", Duration.ZERO, () -> impaired.add(monitor.impaired().size()));
    reactions.add(
        "failovers",
        Duration.ZERO,
        monitor.failoverChanges(),
        () ->
            failovers.add(
                monitor.failoverProblems(Set.copyOf(snapshot(servers).view().all())).size()));
    monitor.start(List.of(file), suspect -> {});
    try {
      long unused = reactions.run();
      faulty.respondWith(500);
      Awaitility.await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> {
            for (int i = 0; i < PER_SECOND; i++) {
              assertThat(TestWebServer.get(port, "/")).isNotNull();
            }
            int polls = failovers.size();
            long unusedDelay = reactions.run();
            time.addAndGet(Duration.ofSeconds(failovers.size() - polls).toNanos());
            return problems.contains(List.of(ProblemCode.INSTANCE_OUTLIER)) && impaired.contains(1);
          });
    } finally {
      monitor.stop();
    }
    assertThat(problems.get(0)).isEmpty();
    assertThat(problems).doesNotHaveDuplicates();
    assertThat(impaired).containsExactly(0, 1);
  }
}
