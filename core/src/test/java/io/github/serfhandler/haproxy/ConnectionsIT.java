package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.DrainTimeout;
import io.github.serfhandler.service.OpenConnections;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.HeldConnection;
import io.github.serfhandler.testkit.TestSeed;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which connections through a real HAProxy end after a failover or a drain. */
@Timeout(300)
class ConnectionsIT {
  private static final Map<String, String> ROLES = Map.of(ServiceMetadata.ACTIVE_STANDBY, "true");
  private static final Map<String, String> TIMEOUT = Map.of(DrainTimeout.KEY, "30s");

  /**
   * Keeps an idle HTTP client in an old process. The default timeout of 10 s would end it while
   * {@link HaproxyProcess#reload} waits to repeat a signal that HAProxy has missed.
   */
  private static final String KEEP_IDLE_CLIENTS =
      """
          option idle-close-on-response
          timeout http-keep-alive 5m
      """;

  private enum State {
    UP,
    FAILING,
    DRAINED,
    DOWN_BY_TAG,
    DEREGISTERED,
    NODE_FAILED
  }

  @TempDir private Path dir;
  private final int port = FreePort.find();
  private final AtomicLong time = new AtomicLong();
  private final List<ServerSocket> servers = new ArrayList<>();
  private final List<AutoCloseable> open = new ArrayList<>();
  private ConnectionMonitor monitor =
      new ConnectionMonitor(Scheduler.SYSTEM, System.getLogger("test"));
  private Map<String, String> meta = ROLES;
  private Snapshot snapshot = HaproxySnapshots.of();
  private int slots = 2;
  private HaproxySettings.Mode mode = HaproxySettings.Mode.TCP;
  private @Nullable HaproxyUpdater updater;

  @BeforeEach
  void listen() throws IOException {
    for (int i = 1; i <= 3; i++) {
      servers.add(new ServerSocket(0, 50, InetAddress.getByName("127.0.0." + i)));
    }
    open.addAll(servers);
  }

  @AfterEach
  void close() throws Exception {
    stopDaemon();
    for (AutoCloseable one : open) {
      one.close();
    }
  }

  static LongStream seeds() {
    return new Random(TestSeed.get()).longs(6);
  }

  /** The invariant: a connection ends if, and only if, another instance has become active. */
  @ParameterizedTest
  @MethodSource("seeds")
  void connectionsFollowTheActiveInstance(long seed) throws Exception {
    Random random = new Random(seed);
    boolean hasMaster = random.nextBoolean();
    boolean hasDaemon = !hasMaster || random.nextBoolean();
    HaproxyProcess haproxy = start(hasMaster, hasDaemon, State.UP, State.FAILING, State.FAILING);
    List<HeldConnection> held = new ArrayList<>();
    int active = 0;
    for (int step = 0; step < 15; step++) {
      held.add(connect(active));
      switch (random.nextInt(4)) {
        case 0 -> reload(haproxy);
        case 1 -> {
          if (hasMaster) {
            stopDaemon(); // Otherwise, the daemon only reloads.
          }
          startUpdater(hasDaemon);
        }
        default -> {
          State[] states = new State[servers.size()];
          Arrays.setAll(states, i -> State.values()[1 + random.nextInt(State.values().length - 1)]);
          if (random.nextBoolean()) {
            apply(states);
            assertThat(held).as("without a successor").allMatch(HeldConnection::isOpen);
          }
          int next = random.nextInt(states.length);
          states[next] = State.UP;
          snapshot = snapshot(states);
          assertThat(updater().update(snapshot).needsReload()).isFalse();
          if (next != active) {
            held.forEach(ConnectionsIT::awaitEnd);
            held.clear();
          }
          active = next;
        }
      }
      assertThat(held).allMatch(HeldConnection::isOpen);
    }
  }

  @Test
  void endsTheConnectionsOfASlotThatTheSuccessorTakes() throws Exception {
    slots = 0;
    start(true, true, State.UP);
    HeldConnection former = connect(0);
    apply(State.NODE_FAILED, State.UP);
    awaitEnd(former);
    assertThat(connect(1).isOpen()).isTrue();
  }

  @Test
  void treatsAHealthyInstanceThatLacksTheSettingAsActive() throws Exception {
    List<HeldConnection> held = connectAroundAReload(start(true, true, State.UP));
    snapshot =
        HaproxySnapshots.of(
            snapshot(State.UP, State.UP).nodes().stream().map(Node::member).toList(),
            one ->
                one.port() == servers.get(0).getLocalPort()
                    ? one
                    : one.with(new InstanceMetadata(new ServiceMetadata(List.of(), ROLES))));
    settle();
    assertThat(held).allMatch(HeldConnection::isOpen);
  }

  @Test
  void fillsASlotWithConnectionsLast() throws Exception {
    meta = Map.of();
    start(true, true, State.UP);
    HeldConnection held = connect(0);
    assertThat(updater().update(snapshot(State.NODE_FAILED, State.UP)).done())
        .contains("spare1 addr");
    assertThat(held.isOpen()).isTrue();
  }

  @Test
  void leavesSeveralActiveInstancesAloneUntilOneIsSilent() throws Exception {
    start(true, true, State.UP, State.FAILING);
    HeldConnection former = connect(0);
    apply(State.UP, State.UP);
    assertThat(former.isOpen()).isTrue();

    // With a full backlog, the server ignores new connections, as a lost machine does.
    for (int i = 0; i < 60; i++) {
      SocketChannel filler = SocketChannel.open();
      open.add(filler);
      filler.configureBlocking(false);
      filler.connect(servers.get(0).getLocalSocketAddress());
    }
    awaitEnd(former);
    assertThat(List.of(connect(1), connect(1))).allMatch(HeldConnection::isOpen);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void countsButKeepsConnectionsWithoutADrainTimeout(boolean hasMaster) throws Exception {
    meta = Map.of();
    List<HeldConnection> held = connectAroundAReload(start(hasMaster, true, State.UP));
    apply(State.DRAINED, State.UP);
    assertThat(remaining()).isEqualTo(new OpenConnections(2, 0, 0, ""));
    pass(Duration.ofDays(1));
    assertThat(held).allMatch(HeldConnection::isOpen);
  }

  @ParameterizedTest
  @CsvSource({
    "true, DRAINED, DRAINED",
    "false, DRAINED, DRAINED",
    "true, DOWN_BY_TAG, DOWN_BY_TAG",
    "true, DRAINED, DEREGISTERED"
  })
  void endsConnectionsAfterTheDrainTimeout(boolean hasMaster, State drained, State later)
      throws Exception {
    meta = TIMEOUT;
    List<HeldConnection> held = connectAroundAReload(start(hasMaster, true, State.UP));
    apply(drained, State.UP);
    HeldConnection other = connect(1);
    assertThat(remaining().closing()).isEqualTo(2);
    pass(Duration.ofSeconds(29));
    startUpdater(true);
    assertThat(held).allMatch(HeldConnection::isOpen);

    apply(later, State.UP);
    pass(Duration.ofSeconds(1));
    held.forEach(ConnectionsIT::awaitEnd);
    Awaitility.await().until(() -> remaining().equals(OpenConnections.NONE));
    assertThat(other.isOpen()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "FAILING, FAILING, UP",
    "DOWN_BY_TAG, DOWN_BY_TAG, UP",
    "DRAINED, UP, UP",
    "DRAINED, DRAINED, DRAINED"
  })
  void appliesTheDrainTimeoutOnlyToADrainThatKeepsTheInstanceOutOfRotation(
      State first, State then, State peer) throws Exception {
    meta = TIMEOUT;
    start(true, true, State.UP);
    HeldConnection held = connect(0);
    apply(first, State.UP);
    apply(then, peer);
    pass(Duration.ofHours(1));
    assertThat(held.isOpen()).isTrue();
  }

  @Test
  void notesAMissingMasterSocketAndLetsTheOldProcessExit() throws Exception {
    HaproxyProcess haproxy = start(false, true, State.UP);
    assertThat(monitor.problems()).isEmpty();
    List<HeldConnection> held = connectAroundAReload(haproxy);
    awaitProblems(Problem.Severity.NOTE);
    held.get(0).close();
    Awaitility.await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> haproxy.log().contains("Former worker"));
    awaitProblems();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void reportsAnOldProcessThatHangsAndHandlesTheOthers(boolean hasMaster) throws Exception {
    HaproxyProcess haproxy = start(hasMaster, true, State.UP);
    String pid = currentProcess();
    List<HeldConnection> held = connectAroundAReload(haproxy);
    signal("STOP", pid);
    try {
      snapshot = snapshot(State.FAILING, State.UP);
      assertThat(updater().updateInMemory(snapshot)).contains("maint");
      awaitEnd(held.get(1));
      awaitProblems(Problem.Severity.WARNING);
      assertThat(remaining().uncounted()).contains("does not respond");
    } finally {
      signal("CONT", pid);
    }
    awaitEnd(held.get(0));
    awaitProblems();
  }

  @Test
  void reportsAnOldProcessThatARestartHasMadeUnreachable() throws Exception {
    List<HeldConnection> held = connectAroundAReload(start(false, true, State.UP));
    stopDaemon();
    startUpdater(true);
    awaitProblems(Problem.Severity.WARNING);
    apply(State.DRAINED, State.UP);
    assertThat(remaining().uncounted()).contains("cannot be reached");
    held.get(0).close();
    awaitProblems();
  }

  @Test
  void findsTheMasterSocketAfterARestart() throws Exception {
    List<HeldConnection> held = connectAroundAReload(start(true, true, State.UP));
    stopDaemon();
    startUpdater(true);
    awaitProblems();
    apply(State.FAILING, State.UP);
    held.forEach(ConnectionsIT::awaitEnd);
  }

  /** Since version 3.3, HAProxy's default limit is 50 reloads. */
  @Test
  void keepsAConnectionThroughManyReloads() throws Exception {
    HaproxyProcess haproxy = start(true, false, State.UP);
    HeldConnection held = connect(0);
    // Version 2.6 misses many signals that follow each other closely, which takes minutes.
    String info = new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(30)).send("show info");
    int reloads = info.contains("Version: 2.") ? 2 : 52;
    for (int i = 0; i < reloads; i++) {
      assertThat(haproxy.reload()).isTrue();
    }
    assertThat(held.isOpen()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void endsAStreamThatBeginsInAnOldProcessAfterTheDrainTimeout(boolean hasMaster) throws Exception {
    meta = TIMEOUT;
    mode = HaproxySettings.Mode.HTTP;
    HaproxyProcess haproxy = start(hasMaster, true, State.UP);
    String request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
    HeldConnection idle = HeldConnection.open(port, request, servers.get(0));
    open.add(idle);
    assertThat(idle.respond("HTTP/1.1 204 OK\r\nConnection: close\r\n\r\n")).isTrue();
    reload(haproxy);
    apply(State.DRAINED, State.UP);
    pass(Duration.ofSeconds(30));
    assertThat(remaining()).isEqualTo(OpenConnections.NONE);
    assertThat(updater().resumeCloser(null).step().again()).isNotEqualTo(WorkerThread.NEVER);

    idle.client().getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
    assertThat(idle.client().getInputStream().readAllBytes()).isEmpty();
  }

  @Test
  void endsMoreSessionsThanFitIntoOneCommand() throws Exception {
    HaproxyProcess haproxy = start(true, false, State.UP);
    List<HeldConnection> held = new ArrayList<>();
    while (held.size() < 250) {
      held.add(connect(0));
    }
    reload(haproxy);
    assertThat(updater().update(snapshot(State.FAILING, State.UP)).done()).contains("250 open");
    Awaitility.await().until(() -> held.stream().noneMatch(HeldConnection::isOpen));
  }

  @Test
  void saysThatALoadBalancerWithoutASocketEndsNoConnections() {
    FileSpec file =
        FileSpec.of(dir.resolve("cfg"), new HaproxyRenderer(HaproxySettings.builder().build()))
            .build();
    monitor.start(List.of(file));
    snapshot = snapshot(State.DRAINED, State.UP);
    assertThat(remaining().uncounted()).contains("HAProxy has no runtime socket");
    assertThat(ConnectionMonitor.missingSocket(file, snapshot)).isPresent();
    meta = Map.of();
    assertThat(ConnectionMonitor.missingSocket(file, snapshot(State.UP))).isEmpty();
  }

  private HaproxySettings settings() {
    return HaproxySettings.builder()
        .socket(dir.resolve("s"))
        .slots(slots)
        .mode(mode)
        .binds(List.of(Bind.parse("shop/db=127.0.0.1:" + port, Optional.empty())))
        .build()
        .at(dir.resolve("cfg"));
  }

  @CanIgnoreReturnValue
  private HaproxyProcess start(boolean hasMaster, boolean hasDaemon, State... states)
      throws Exception {
    snapshot = snapshot(states);
    String options = mode == HaproxySettings.Mode.HTTP ? KEEP_IDLE_CLIENTS : "";
    Path file =
        Files.writeString(
            dir.resolve("cfg"), HaproxySnapshots.render(settings(), snapshot) + options);
    HaproxyProcess haproxy =
        hasMaster
            ? HaproxyProcess.start(file, dir, "-S", dir + "/m,mode,600")
            : HaproxyProcess.start(file, dir);
    open.add(haproxy);
    startUpdater(hasDaemon);
    return haproxy;
  }

  private void startUpdater(boolean hasDaemon) throws Exception {
    FileSpec file =
        FileSpec.of(dir.resolve("cfg"), new HaproxyRenderer(settings()))
            .live(new HaproxyUpdater(settings(), Duration.ofSeconds(30), time::get))
            .build();
    updater = (HaproxyUpdater) file.live().orElseThrow();
    monitor.stop();
    monitor.start(hasDaemon ? List.of(file) : List.of());
    settle();
  }

  private void stopDaemon() {
    monitor.stop();
    monitor.start(List.of());
    monitor = new ConnectionMonitor(Scheduler.SYSTEM, System.getLogger("test"));
  }

  private HaproxyUpdater updater() {
    return Objects.requireNonNull(updater);
  }

  private void reload(HaproxyProcess haproxy) throws Exception {
    Files.writeString(dir.resolve("cfg"), HaproxySnapshots.render(settings(), snapshot));
    RuntimeSession former = new RuntimeSession(dir.resolve("s"), Duration.ofSeconds(30));
    assertThat(haproxy.reload()).isTrue();
    Awaitility.await().until(() -> former.send("show info").contains("Stopping: 1"));
    former.close();
    settle();
  }

  private String currentProcess() throws Exception {
    String info = new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(30)).send("show info");
    return RuntimeResponses.process(info).replace("Pid: ", "");
  }

  private static void signal(String name, String pid) throws Exception {
    assertThat(new ProcessBuilder("sh", "-c", "kill -" + name + " " + pid).start().waitFor())
        .isZero();
  }

  private void apply(State... states) throws Exception {
    snapshot = snapshot(states);
    settle();
  }

  private void pass(Duration duration) throws Exception {
    time.addAndGet(duration.toNanos());
    settle();
  }

  /** Returns once the connections that are due have been ended. */
  private void settle() throws Exception {
    assertThat(updater().update(snapshot).needsReload()).isFalse();
    Awaitility.await()
        .pollDelay(Duration.ZERO)
        .until(() -> updater().resumeCloser(null).step().failures().isEmpty());
  }

  private Snapshot snapshot(State... states) {
    List<Member> members = new ArrayList<>();
    Map<Integer, State> byPort = new HashMap<>();
    for (int i = 0; i < states.length; i++) {
      String host = servers.get(i).getInetAddress().getHostAddress();
      String service = "svc=shop/db:" + servers.get(i).getLocalPort();
      String excluded = meta.equals(ROLES) ? "starting=shop/db" : "role=db";
      byPort.put(servers.get(i).getLocalPort(), states[i]);
      members.add(
          switch (states[i]) {
            case UP -> HaproxySnapshots.alive("n" + i, host, service);
            case DEREGISTERED -> HaproxySnapshots.alive("n" + i, host);
            case NODE_FAILED -> HaproxySnapshots.failed("n" + i, host, service);
            default -> HaproxySnapshots.alive("n" + i, host, service, "down=shop/db", excluded);
          });
    }
    InstanceMetadata details = new InstanceMetadata(new ServiceMetadata(List.of(), meta));
    return HaproxySnapshots.of(
        members,
        one -> one.with(details).withReason(reason(byPort.getOrDefault(one.port(), State.UP))));
  }

  private static String reason(State state) {
    return LegacyReasons.write(
        switch (state) {
          case DRAINED -> Reason.since(Reason.Code.DRAINED, Instant.EPOCH, "");
          case FAILING -> Reason.since(Reason.Code.CHECK_FAILED, Instant.EPOCH, "replica");
          default -> Reason.NONE;
        });
  }

  private HeldConnection connect(int server) throws IOException {
    HeldConnection connection = HeldConnection.open(port, "x", servers.get(server));
    open.add(connection);
    return connection;
  }

  private List<HeldConnection> connectAroundAReload(HaproxyProcess haproxy) throws Exception {
    HeldConnection old = connect(0);
    reload(haproxy);
    return List.of(old, connect(0));
  }

  private OpenConnections remaining() {
    return monitor.remaining(new DrainAckQuery("n0", List.of(), false).instances(snapshot));
  }

  private static void awaitEnd(HeldConnection connection) {
    Awaitility.await().atMost(Duration.ofSeconds(30)).until(() -> !connection.isOpen());
  }

  private void awaitProblems(Problem.Severity... severities) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(monitor.problems())
                .extracting(Problem::severity)
                .containsExactly(severities));
  }
}
