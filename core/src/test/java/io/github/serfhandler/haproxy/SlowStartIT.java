package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Counts the requests that a real HAProxy sends to the second of two instances. The updater's clock
 * is manual.
 */
class SlowStartIT {
  private static final int REQUESTS = 44;
  private static final String UP = "up";
  private static final String ABSENT = "absent";
  private static final String DRAINED = "drained since 2026-01-01T00:00:00Z";
  private static final String FAILED = "check failed at 2026-01-01T00:00:00Z: timed out";
  private static final String CLOSED = FAILED + " (it may be restarting)";

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final List<TestWebServer> servers =
      Stream.of("127.0.0.1", "127.0.0.2").map(TestWebServer::start).toList();
  private final TestWebServer second = servers.get(1);
  private final ExecutorService clients = Executors.newCachedThreadPool();
  private HaproxySettings.Mode mode = HaproxySettings.Mode.HTTP;
  private Balance balance = Balance.ROUNDROBIN;
  private boolean isGraceful = true;
  private HaproxySettings settings;
  private HaproxyUpdater updater;
  private HaproxyProcess haproxy;
  private Snapshot snapshot;

  private void start(String defaults, String first, String other) throws Exception {
    Path head =
        Files.writeString(
            dir.resolve("head"),
            "defaults\n timeout connect 1m\n timeout client 5m\n timeout server 5m\n " + defaults);
    settings =
        HaproxySettings.builder()
            .socket(dir.resolve("s"))
            .head(head)
            .mode(mode)
            .balance(balance)
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
            .build()
            .at(dir.resolve("cfg"));
    snapshot = snapshot(first, other);
    writeFile();
    haproxy = HaproxyProcess.start(dir.resolve("cfg"), dir);
    updater =
        new HaproxyUpdater(
            settings,
            Duration.ofMinutes(1),
            time::get,
            Optional.of(new UserDefaults(settings.head(), List.of())).filter(any -> isGraceful),
            /* isEjectionAllowed= */ true);
    update(snapshot);
    pass(1);
  }

  @AfterEach
  void stop() {
    servers.forEach(TestWebServer::close);
    haproxy.close();
    clients.shutdownNow();
  }

  private void writeFile() throws Exception {
    Files.writeString(dir.resolve("cfg"), HaproxySnapshots.render(settings, snapshot));
  }

  /** Each state is {@link #UP}, {@link #ABSENT}, or the reason why the instance is down. */
  private Snapshot snapshot(String... states) {
    List<Member> members = new ArrayList<>();
    members.add(HaproxySnapshots.alive("self", "127.0.0.9", "zone=0"));
    for (int i = 0; i < states.length; i++) {
      TestWebServer server = servers.get(i);
      String service = states[i].equals(ABSENT) ? "" : "shop/web:" + server.port();
      String down = states[i].equals(UP) ? "" : service;
      members.add(
          HaproxySnapshots.alive(
              server.host(), server.host(), "zone=" + i, "svc=" + service, "down=" + down));
    }
    return HaproxySnapshots.of(
        members,
        one -> one.down() ? one.withReason(states[one.port() == second.port() ? 1 : 0]) : one);
  }

  private void update(Snapshot next) throws Exception {
    snapshot = next;
    assertThat(updater.update(next).needsReload()).isFalse();
  }

  private void pass(int seconds) throws Exception {
    time.addAndGet(Duration.ofSeconds(seconds).toNanos());
    assertThat(updater.pollRequests()).isNotNull();
  }

  private int percentToSecond() {
    List<String> hosts =
        IntStream.range(0, REQUESTS).mapToObj(i -> TestWebServer.get(port, "/")).toList();
    assertThat(hosts).allMatch(host -> host.startsWith("127."));
    return (int) hosts.stream().filter(second.host()::equals).count() * 100 / REQUESTS;
  }

  private void assertCold() {
    assertThat(percentToSecond()).isBetween(1, 20);
  }

  private void assertWarm() {
    assertThat(percentToSecond()).isBetween(40, 60);
  }

  private void reload() throws Exception {
    writeFile();
    RuntimeSocket socket = new RuntimeSocket(dir.resolve("s"), Duration.ofMinutes(1));
    String process = RuntimeResponses.process(socket.send("show info"));
    assertThat(haproxy.reload()).isTrue();
    Awaitility.await()
        .until(
            () -> ProcessHandle.of(Long.parseLong(process.substring("Pid: ".length()))).isEmpty());
    update(snapshot);
  }

  @ParameterizedTest
  @CsvSource({"HTTP, " + ABSENT, "HTTP, " + DRAINED, "HTTP, " + CLOSED, "TCP, " + ABSENT})
  void raisesTheShareOfAColdInstance(HaproxySettings.Mode protocol, String state) throws Exception {
    mode = protocol;
    start("", UP, state.equals(ABSENT) ? ABSENT : UP);
    update(snapshot(UP, state));
    pass(600);
    update(snapshot(UP, UP));
    assertCold();
    pass(12);
    assertThat(percentToSecond()).isBetween(25, 39);
    pass(15);
    assertWarm();
    assertThat(updater.update(snapshot).done()).isEmpty();
    assertThat(updater.requests.problems()).isEmpty();
    assertThat(haproxy.loads()).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource({"default-server slowstart 0, true", "'', false"})
  void leavesTheChoiceToTheUser(String defaults, boolean hasGraceful) throws Exception {
    isGraceful = hasGraceful;
    start(defaults, UP, ABSENT);
    update(snapshot(UP, UP));
    pass(1);
    assertWarm();
  }

  /** HAProxy's own slow start would also lower {@code maxconn}, and queue these requests. */
  @Test
  void doesNotLimitTheOnlyInstance() throws Exception {
    start("default-server maxconn 10", ABSENT, ABSENT);
    update(snapshot(ABSENT, UP));
    IntStream.range(0, 10).forEach(i -> clients.execute(() -> TestWebServer.get(port, "/slow")));
    Awaitility.await().until(() -> second.blocked() == 10);
    second.release();
    assertThat(percentToSecond()).isEqualTo(100);
    pass(1);
    assertThat(
            updater
                .requests
                .traffic()
                .get(0)
                .isWarmingOn(Set.of(Aliases.of(second.host())), time.get()))
        .isFalse();
  }

  @Test
  void limitsTheOpenRequestsOfAColdInstanceWithLeastconn() throws Exception {
    balance = Balance.LEASTCONN;
    start("", UP, ABSENT);
    update(snapshot(UP, UP));
    IntStream.range(0, 22).forEach(i -> clients.execute(() -> TestWebServer.get(port, "/slow")));
    Awaitility.await().until(() -> servers.get(0).blocked() + second.blocked() == 22);
    assertThat(second.blocked()).isBetween(1, 5);
  }

  @Test
  void sharesEvenlyAmongInstancesThatStartTogether() throws Exception {
    start("", ABSENT, ABSENT);
    update(snapshot(UP, ABSENT));
    pass(1);
    update(snapshot(UP, UP));
    assertWarm();
  }

  @Test
  void returnsAnInstanceAtOnceIfOnlyItsCheckHasFailed() throws Exception {
    start("", UP, UP);
    update(snapshot(UP, FAILED));
    update(snapshot(UP, UP));
    assertWarm();
  }

  @Test
  void continuesIfAColdInstanceFailsItsCheck() throws Exception {
    start("", UP, ABSENT);
    for (String state : List.of(UP, FAILED, UP)) {
      update(snapshot(UP, state));
    }
    assertCold();
  }

  @Test
  void continuesWhileOtherInstancesChange() throws Exception {
    start("", UP, ABSENT);
    update(snapshot(UP, UP));
    update(snapshot(FAILED, UP));
    assertThat(percentToSecond()).isEqualTo(100);
    update(snapshot(UP, UP));
    assertCold();
  }

  @Test
  void returnsAnInstanceAtOnceIfTheMassLossGuardRestoresIt() throws Exception {
    start("", UP, UP);
    View all = snapshot.view();
    update(snapshot(UP, ABSENT));
    RetainedInstance kept = new RetainedInstance("shop", "web", all.all().get(1), Instant.MAX);
    update(
        new Snapshot(
            "self", snapshot.catalog(), new View(all.products(), List.of(kept)), Map.of()));
    assertWarm();
  }

  @Test
  void failsOverToAnotherZoneAtOnce() throws Exception {
    start("", UP, UP);
    update(snapshot(UP, UP).select(Reachability.NONE, new ZonePreference(Set.of("*"), 1)));
    assertThat(percentToSecond()).isZero();
    update(snapshot(UP, UP).select(Reachability.NONE, new ZonePreference(Set.of("*"), 2)));
    assertWarm();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "cookie SERVER insert indirect nocache"})
  void ejectsAColdOutlierAndReturnsItWithItsFullWeight(String defaults) throws Exception {
    start(defaults, UP, ABSENT);
    update(snapshot(UP, UP));
    second.respondWith(500);
    for (int i = 0; i < 8 && percentToSecond() > 0; i++) {
      pass(1);
    }
    assertThat(percentToSecond()).isZero();
    assertThat(updater.requests.problems()).anyMatch(one -> !one.isNote());
    second.respondWith(200);
    pass(30);
    assertWarm();
  }

  @Test
  void survivesReloadsOfHaproxyAndOfTheSettings() throws Exception {
    start("", UP, UP);
    reload();
    assertWarm();
    update(snapshot(UP, DRAINED));
    update(snapshot(UP, UP));
    reload();
    assertCold();

    HaproxyUpdater earlier = updater;
    earlier.restoreWeights();
    assertWarm();
    updater = earlier.at(dir.resolve("cfg"));
    updater.requests.resume(earlier.requests);
    update(snapshot);
    pass(1);
    assertCold();
  }

  @Test
  void endsTheSlowStartOfAKilledDaemon() throws Exception {
    start("", UP, ABSENT);
    update(snapshot(UP, UP));
    updater = updater.at(dir.resolve("cfg"));
    update(snapshot);
    pass(1);
    assertWarm();
  }

  @Test
  void movesEachClientAtMostOnceWithSourceHashing() throws Exception {
    balance = Balance.SOURCE;
    start("", UP, UP);
    Set<Integer> usual = clientsOfSecond();
    update(snapshot(UP, DRAINED));
    update(snapshot(UP, UP));
    Set<Integer> moved = clientsOfSecond();
    assertThat(moved).hasSizeLessThan(usual.size());
    for (int i = 0; i < 3; i++) {
      pass(9);
      Set<Integer> next = clientsOfSecond();
      assertThat(next).containsAll(moved);
      moved = next;
    }
    assertThat(moved).isEqualTo(usual);
  }

  /** Returns the clients, by the last byte of their address, that reach the second instance. */
  private Set<Integer> clientsOfSecond() throws Exception {
    Set<Integer> found = new HashSet<>();
    for (int client = 1; client <= REQUESTS; client++) {
      if (TestWebServer.get(InetAddress.getByName("127.0.1." + client), port, "/")
          .equals(second.host())) {
        found.add(client);
      }
    }
    return found;
  }
}
