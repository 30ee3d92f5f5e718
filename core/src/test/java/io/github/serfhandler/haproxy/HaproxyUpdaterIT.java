package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.LiveUpdate.NoSocketException;
import io.github.serfhandler.files.LiveUpdate.NotRunningException;
import io.github.serfhandler.files.LiveUpdate.Result;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests updates of a real HAProxy between a client and small web servers. */
class HaproxyUpdaterIT {
  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final TestWebServer one = TestWebServer.start("127.0.0.1");
  private final TestWebServer two = TestWebServer.start("127.0.0.2");
  private HaproxySettings settings;
  private HaproxyUpdater live;
  private HaproxyProcess haproxy;

  @BeforeEach
  void starts() throws IOException {
    settings =
        HaproxySettings.builder()
            .socket(dir.resolve("s"))
            .slots(2)
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + port, Optional.empty())))
            .build()
            .at(dir.resolve("cfg"));
    live = new HaproxyUpdater(settings, Duration.ofSeconds(5), time::get);
    write(HaproxySnapshots.of());
    haproxy = HaproxyProcess.start(dir.resolve("cfg"), dir);
  }

  @AfterEach
  void ends() {
    haproxy.close();
    one.close();
    two.close();
  }

  @Test
  void addsAndDrainsAServerWithoutAReload() throws Exception {
    Result standing = live.update(HaproxySnapshots.of(at(one)));
    assertThat(standing.needsReload()).isFalse();
    assertThat(done(standing)).isEqualTo("addr, ready, weight");
    assertThat(get("/")).isEqualTo(one.host());
    assertThat(live.update(HaproxySnapshots.of(at(one))).done()).isEmpty();

    CompletableFuture<String> slow = CompletableFuture.supplyAsync(() -> get("/slow"));
    one.awaitSlow();
    Snapshot moved = HaproxySnapshots.of(left(one), at(two));
    standing = live.update(moved);
    assertThat(standing.needsReload()).isFalse();
    assertThat(standing.again()).contains(Duration.ofSeconds(1));
    assertThat(get("/")).isEqualTo(two.host());
    assertThat(get("/")).isEqualTo(two.host());
    assertThat(live.update(moved).done()).isEmpty();
    one.release();
    assertThat(slow.get()).isEqualTo(one.host());
    Awaitility.await()
        .until(() -> live.update(moved).again().equals(Optional.of(Duration.ofSeconds(3))));
    assertThat(servers()).anyMatch(s -> s.isMaint() && s.addr().equals(one.host()));

    assertThat(done(live.update(HaproxySnapshots.of(at(one), at(two))))).isEqualTo("ready, weight");
    assertThat(haproxy.loads()).isEqualTo(1);
  }

  @Test
  void reusesASlotAfterTheDrainTimeout() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one))).needsReload()).isFalse();
    CompletableFuture<String> slow = CompletableFuture.supplyAsync(() -> get("/slow"));
    one.awaitSlow();
    assertThat(done(live.update(HaproxySnapshots.of(left(one))))).isEqualTo("weight, drain");
    assertThat(live.update(HaproxySnapshots.of(left(one))).done()).isEmpty();
    time.addAndGet(Duration.ofMinutes(1).toNanos());
    assertThat(done(live.update(HaproxySnapshots.of(left(one))))).isEqualTo("weight, maint");
    one.release();
    assertThat(slow.get()).isEqualTo(one.host());
  }

  @Test
  void removesFailedServersAtOnceAndRestoresThem() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one), at(two))).needsReload()).isFalse();
    Result standing =
        live.update(
            HaproxySnapshots.of(HaproxySnapshots.failed("n1", one.host(), tag(one)), at(two)));
    assertThat(done(standing)).isEqualTo("weight, maint");
    assertThat(get("/")).isEqualTo(two.host());
    assertThat(done(live.update(HaproxySnapshots.of(at(one), at(two))))).isEqualTo("ready, weight");
  }

  @Test
  void disablesServersThatAreDownWithoutAReload() throws Exception {
    Snapshot both = HaproxySnapshots.of(at(one), at(two));
    assertThat(live.update(both).needsReload()).isFalse();
    CompletableFuture<String> slow = CompletableFuture.supplyAsync(() -> get("/slow"));
    CompletableFuture<String> other = CompletableFuture.supplyAsync(() -> get("/slow"));
    one.awaitSlow();
    Member down = HaproxySnapshots.alive("n1", one.host(), tag(one), "down=shop/web");
    Snapshot partly = HaproxySnapshots.of(down, at(two));
    assertThat(done(live.update(partly))).isEqualTo("weight, maint");
    assertThat(live.update(partly).done()).isEmpty();
    for (int i = 0; i < 4; i++) {
      assertThat(get("/")).isEqualTo(two.host());
    }
    one.release();
    two.release();
    // The request to the drained server completed successfully.
    assertThat(List.of(slow.get(), other.get())).contains(one.host());

    // Restart HAProxy with a file that contains a disabled server.
    write(partly);
    haproxy.kill();
    haproxy.restart();
    assertThat(live.update(partly).done()).isEmpty();
    assertThat(get("/")).isEqualTo(two.host());
    Result up = live.update(both);
    assertThat(done(up)).isEqualTo("ready, weight");
    assertThat(up.needsReload()).isFalse();
    assertThat(List.of(get("/"), get("/"))).contains(one.host());
  }

  /** Each connection to the socket may reach another process, which has the states of the file. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @SuppressWarnings("try") // The updater uses the socket by its path.
  void aNewProcessDuringAnUpdateLeavesNoServerDisabled(boolean isLeaving) throws Exception {
    Snapshot both = HaproxySnapshots.of(at(one), at(two));
    Member down = HaproxySnapshots.alive("n1", one.host(), tag(one), "down=shop/web");
    Snapshot partly = HaproxySnapshots.of(down, at(two));
    write(isLeaving ? both : partly);
    haproxy.kill();
    haproxy.restart();
    RuntimeSocket socket = new RuntimeSocket(dir.resolve("s"), Duration.ofMinutes(1));
    AtomicBoolean isReplaced = new AtomicBoolean();
    ScriptedSocket.Script replacing =
        command -> {
          String response = socket.send(command);
          if (command.startsWith("set server") && !isReplaced.getAndSet(true)) {
            haproxy.kill();
            haproxy.restart();
          }
          return response;
        };

    try (ScriptedSocket unused = new ScriptedSocket(dir.resolve("l"), replacing)) {
      assertThat(updaterAt("l", Duration.ofMinutes(1)).updateInMemory(isLeaving ? partly : both))
          .contains("n1:");
    }
    assertThat(live.update(both).needsReload()).isFalse();

    assertThat(List.of(get("/"), get("/"))).containsExactlyInAnyOrder(one.host(), two.host());
  }

  @Test
  void usesNoSlotForAServerThatIsNotUpYet() throws Exception {
    Member starting = HaproxySnapshots.alive("n1", one.host(), tag(one), "down=shop/web");
    Result standing = live.update(HaproxySnapshots.of(starting, at(two)));
    assertThat(done(standing)).isEqualTo("addr, ready, weight");
    assertThat(standing.needsReload()).isFalse();
    assertThat(done(live.update(HaproxySnapshots.of(at(one), at(two)))))
        .isEqualTo("addr, ready, weight");
  }

  @Test
  void movesAServerToAnotherPortAndSetsItsWeight() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one))).needsReload()).isFalse();
    try (TestWebServer other = TestWebServer.start(one.host())) {
      Snapshot moved =
          HaproxySnapshots.of(
              HaproxySnapshots.alive("n1", other.host(), tag(other), "shop.web.weight=7"));
      assertThat(live.update(moved).needsReload()).isFalse();
      assertThat(get("/")).isEqualTo(other.host());
      assertThat(servers())
          .anyMatch(s -> s.port() == other.port() && s.weight() == 7 && !s.isMaint())
          .anyMatch(s -> s.port() == one.port() && s.isDrain() && s.weight() == 0);
    }
  }

  @Test
  void keepsServersDisabledByAnOperatorAfterAReload() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one), at(two))).needsReload()).isFalse();
    command("set server %s state maint", one);
    List<Instance> instances =
        HaproxySnapshots.of(at(one), at(two), HaproxySnapshots.alive("n3", "10.0.0.3", tag(one)))
            .view()
            .instances("shop", "web");
    assertThat(live.unused("shop", "web", instances))
        .hasSize(2)
        .hasEntrySatisfying(
            instances.get(0),
            problem -> {
              assertThat(problem.text()).endsWith(" in maintenance, as set by an operator");
              assertThat(problem.remedy()).contains("state ready\" | socat stdio " + dir);
            })
        .hasEntrySatisfying(
            instances.get(2),
            problem ->
                assertThat(problem.text()).isEqualTo("HAProxy has no server for it in shop_web"));
    Result standing = live.update(HaproxySnapshots.of(at(one), at(two)));
    assertThat(standing.done()).isEmpty();
    assertThat(standing.needsReload()).isFalse();
    assertThat(get("/")).isEqualTo(two.host());
    write(HaproxySnapshots.of(at(one), at(two)));
    assertThat(haproxy.reload()).isTrue();
    afterReload()
        .untilAsserted(
            () -> assertThat(servers()).anyMatch(s -> s.isMaint() && s.name().startsWith("n1:")));
    assertThat(get("/")).isEqualTo(two.host());
  }

  @Test
  void keepsAServerDrainedByAnOperatorAfterAReload() throws Exception {
    Snapshot both = HaproxySnapshots.of(at(one), at(two));
    assertThat(live.update(both).needsReload()).isFalse();
    command("set server %s state drain", one);
    assertThat(live.update(both).done()).isEmpty();
    write(both);
    assertThat(haproxy.reload()).isTrue();
    afterReload()
        .untilAsserted(
            () -> assertThat(servers()).anyMatch(s -> s.isDrain() && s.name().startsWith("n1:")));
  }

  @Test
  void startsAStoppedServerThatIsNotCheckedAnyMore() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one))).needsReload()).isFalse();
    // Checks are disabled, because the next check would mark the server as up again.
    command("disable health %s", one);
    command("set server %s health down", one);
    Snapshot unchecked = HaproxySnapshots.of(unchecked(one));
    assertThat(done(live.update(unchecked))).isEqualTo("health");
    assertThat(get("/")).isEqualTo(one.host());
    write(unchecked);
    assertThat(haproxy.reload()).isTrue();
    assertThat(get("/")).isEqualTo(one.host());
  }

  @Test
  void saysWhichInstancesItDoesNotReachForSomeTime() throws Exception {
    Snapshot both = HaproxySnapshots.of(at(one), at(two));
    assertThat(live.update(both).needsReload()).isFalse();
    List<String> found = new ArrayList<>();
    for (TestWebServer site : List.of(one, two)) {
      // Checks are disabled, because the next check would mark the server as up again.
      command("disable health %s", site);
      command("set server %s health down", site);
      // The server is not reported yet, because it may only be restarting.
      found.add(unreached(both));
      time.addAndGet(Duration.ofSeconds(5).toNanos());
      found.add(unreached(both));
    }
    assertThat(found).containsExactly("", "[n1]", "[n1]", "[n1, n2]");
    live = new HaproxyUpdater(settings, Duration.ofSeconds(5), time::get);
    assertThat(unreached(both)).as("after a restart of serf-handler").isEqualTo("[n1, n2]");
    assertThat(live.unused("shop", "web", both.view().instances("shop", "web")).values())
        .hasSize(2)
        .noneMatch(problem -> problem.text().matches(".*L[467][A-Z].*"));
    command("set server %s health up", one);
    command("set server %s health up", two);
    assertThat(unreached(both)).isEmpty();
  }

  private String unreached(Snapshot snapshot) throws Exception {
    return live.update(snapshot).unreached().stream()
        .map(one -> one.reasons().keySet().toString())
        .collect(Collectors.joining());
  }

  @Test
  void savesTheStateAgainAfterAFailure() throws Exception {
    Path state = Files.createDirectory(dir.resolve("cfg.state"));
    assertThat(live.update(HaproxySnapshots.of()).done())
        .startsWith("cannot save the server states");
    // The error is reported only once.
    assertThat(live.update(HaproxySnapshots.of()).done()).isEmpty();
    Files.delete(state);
    Files.createFile(state);
    assertThat(live.update(HaproxySnapshots.of()).done()).isEmpty();
    assertThat(state).content().startsWith("1\n# be_id ");
  }

  @Test
  void requestsAReloadForMoreSlotsOrAnotherShape() throws Exception {
    Member third = HaproxySnapshots.alive("n3", "127.0.0.3", "svc=shop/web:1");
    Snapshot more = HaproxySnapshots.of(at(one), at(two), third);
    assertThat(live.update(more).needsReload()).isTrue();
    write(more);
    assertThat(haproxy.reload()).isTrue();
    afterReload().until(() -> !live.update(more).needsReload());

    Snapshot other =
        HaproxySnapshots.of(at(one), HaproxySnapshots.alive("n2", two.host(), "svc=shop/db:1"));
    assertThat(live.update(other).needsReload()).isTrue();
    write(other);
    assertThat(haproxy.reload()).isTrue();
    afterReload().until(() -> !live.update(other).needsReload());
  }

  /** Right after a reload, the old worker may still accept a connection. */
  private static ConditionFactory afterReload() {
    return Awaitility.await().ignoreExceptionsInstanceOf(LiveUpdateException.class);
  }

  @Test
  void restoresTheStateAfterARestartWithAnOlderFile() throws Exception {
    assertThat(live.update(HaproxySnapshots.of(at(one))).needsReload()).isFalse();
    haproxy.kill();
    assertThatThrownBy(() -> live.update(HaproxySnapshots.of(at(one))))
        .isInstanceOf(NotRunningException.class)
        .hasMessageContaining("check that HAProxy is running");
    Files.delete(dir.resolve("s")); // The socket is missing, as it is after a reboot.
    assertThatThrownBy(() -> live.update(HaproxySnapshots.of(at(one))))
        .isInstanceOf(NoSocketException.class);
    haproxy.restart();
    Result standing = live.update(HaproxySnapshots.of(at(one)));
    assertThat(standing.needsReload()).isFalse();
    assertThat(standing.done()).isNotEmpty();
    assertThat(get("/")).isEqualTo(one.host());
  }

  /** Updates until the updater reuses its result instead of reading all servers. */
  private Result settle(Snapshot snapshot) throws Exception {
    Awaitility.await()
        .untilAsserted(() -> assertThat(live.update(snapshot)).isSameAs(live.update(snapshot)));
    return live.update(snapshot);
  }

  @Test
  void noticesEachChangeInTheFirstUpdateAfterAnIdlePeriod() throws Exception {
    Snapshot snapshot = HaproxySnapshots.of(unchecked(one));
    assertThat(settle(snapshot).done()).isEmpty();
    command("set server %s weight 7", one);
    assertThat(done(live.update(snapshot))).isEqualTo("ready, weight");

    assertThat(settle(snapshot).done()).isEmpty();
    haproxy.kill();
    haproxy.restart();
    assertThat(done(live.update(snapshot))).contains("ready");

    assertThat(settle(snapshot).needsReload()).isFalse();
    write(HaproxySnapshots.mixed());
    assertThat(live.update(snapshot).needsReload()).isTrue();
  }

  @Test
  void reportsACheckThatFailsAfterAnIdlePeriod() throws Exception {
    Snapshot snapshot = HaproxySnapshots.of(at(one));
    assertThat(settle(snapshot).unreached()).isEmpty();
    one.close();
    command("set server %s health down", one);
    assertThat(live.update(snapshot).again()).contains(Duration.ofSeconds(1));
    assertThat(unreached(snapshot)).isEmpty();
    time.addAndGet(Duration.ofSeconds(5).toNanos());
    assertThat(unreached(snapshot)).isEqualTo("[n1]");
    assertThat(settle(snapshot).unreached()).hasSize(1);
  }

  @Test
  void timesOutOnASocketThatDoesNotRespond() throws Exception {
    Path path = dir.resolve("f");
    HaproxySettings hung = HaproxySettings.builder().socket(path).build();
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(UnixDomainSocketAddress.of(path));
      assertThatThrownBy(() ->
              new HaproxyUpdater(hung, Duration.ofMillis(50), time::get)
                  .update(HaproxySnapshots.of()))
          .isInstanceOf(LiveUpdateException.class)
          .hasMessageContaining("within 50 ms");
    }
  }

  @Test
  @SuppressWarnings("try")
  void waitsForAddressesThatHaproxyAppliesLate() throws Exception {
    try (LateAddressSocket unused = new LateAddressSocket(dir.resolve("l"), dir.resolve("s"), 3)) {
      Result result =
          updaterAt("l", Duration.ofMinutes(1)).update(HaproxySnapshots.of(at(one), at(two)));

      assertThat(done(result)).isEqualTo("addr, addr, ready, weight, ready, weight");
      assertThat(List.of(get("/"), get("/"))).containsExactlyInAnyOrder(one.host(), two.host());
    }
  }

  @Test
  @SuppressWarnings("try")
  void reportsAnAddressThatHaproxyNeverApplies() throws Exception {
    try (LateAddressSocket unused =
        new LateAddressSocket(dir.resolve("l"), dir.resolve("s"), Integer.MAX_VALUE)) {
      HaproxyUpdater updater = updaterAt("l", Duration.ofSeconds(5));

      assertThatThrownBy(() -> updater.update(HaproxySnapshots.of(at(one))))
          .isInstanceOf(LiveUpdateException.class)
          .hasMessageContaining("HAProxy ignores the command");
      assertThat(servers()).allMatch(RunningServer::isMaint);
    }
  }

  private HaproxyUpdater updaterAt(String socket, Duration timeout) {
    return new HaproxyUpdater(
        HaproxySettings.builder().socket(dir.resolve(socket)).build(), timeout, time::get);
  }

  private void write(Snapshot snapshot) throws IOException {
    Files.writeString(dir.resolve("cfg"), HaproxySnapshots.render(settings, snapshot));
  }

  private List<RunningServer> servers() throws Exception {
    RuntimeSocket socket = new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(5));
    return RuntimeResponses.servers(socket.send("show servers state"));
  }

  private RunningServer server(TestWebServer site) throws Exception {
    return servers().stream().filter(s -> s.addr().equals(site.host())).findFirst().orElseThrow();
  }

  /** Sends a command for the given server to HAProxy's runtime socket, as an operator would. */
  private void command(String command, TestWebServer site) throws Exception {
    new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(5))
        .run(List.of(command.formatted(server(site).path())));
  }

  /** Returns what was changed, without the names of servers and the new values. */
  private static String done(Result result) {
    return result
        .done()
        .replace(';', ',')
        .replaceAll("set server \\S+ (?:state )?(\\w+)[^,]*", "$1");
  }

  private String get(String path) {
    return TestWebServer.get(port, path);
  }

  private static String tag(TestWebServer site) {
    return "svc=shop/web:" + site.port();
  }

  private Member at(TestWebServer site) {
    return HaproxySnapshots.alive(site == one ? "n1" : "n2", site.host(), tag(site));
  }

  private static Member unchecked(TestWebServer site) {
    return HaproxySnapshots.alive("n1", site.host(), tag(site), "shop.web.check=off");
  }

  private Member left(TestWebServer site) {
    return HaproxySnapshots.left(site == one ? "n1" : "n2", site.host(), tag(site));
  }
}
