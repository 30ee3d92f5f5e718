package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Sends requests through a real HAProxy to three servers. The updater's clock is manual. */
class EjectionIT {
  private static final int PER_SECOND = 12;

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final List<TestWebServer> servers =
      Stream.of("127.0.0.1", "127.0.0.2", "127.0.0.3").map(TestWebServer::start).toList();
  private final TestWebServer faulty = servers.get(0);
  private final ExecutorService clients = Executors.newCachedThreadPool();
  private final Set<String> suspects = new HashSet<>();
  private HaproxySettings.Mode mode = HaproxySettings.Mode.HTTP;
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
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
            .build()
            .at(dir.resolve("cfg"));
    Files.writeString(dir.resolve("cfg"), HaproxySnapshots.render(settings, snapshot(servers)));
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
    assertThat(requestsToFaulty(3)).isEqualTo(PER_SECOND);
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

  private List<ProblemCode> problems() {
    return updater.traffic().get(0).problems().stream().map(Problem::code).toList();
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
    assertThat(updater.traffic().get(0).ejected())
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
  void onlyReportsErrorsThatAllServersShare() throws Exception {
    start("", UnaryOperator.identity());
    servers.forEach(server -> server.respondWith(503));
    assertThat(requestsToFaulty(9)).isEqualTo(3 * PER_SECOND);
    assertThat(problems()).containsExactly(ProblemCode.REQUESTS_FAILING);
    haproxy.kill();
    Awaitility.await()
        .ignoreExceptionsInstanceOf(LiveUpdateException.class)
        .untilAsserted(
            () -> {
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
    updater.endEjections();
    assertThat(requestsToFaulty(1)).isPositive();
  }

  @Test
  void keepsItsVerdictsThroughAReloadOfTheSettings() throws Exception {
    startAndEject();
    HaproxyUpdater earlier = updater;
    earlier.endEjections();
    updater = earlier.at(dir.resolve("cfg"));
    updater.resumeRequests(earlier);
    update(servers);
    assertThat(problems()).containsExactly(ProblemCode.INSTANCE_OUTLIER);
    poll();
    assertThat(requestsToFaulty(2)).isZero();
  }
}
