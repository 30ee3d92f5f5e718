package io.github.serfhandler.app.commands;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.app.control.AgentLock;
import io.github.serfhandler.app.control.CommandRoutes;
import io.github.serfhandler.app.drain.DrainWait;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.registry.DrainRequest;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.tags.LocalTags;
import io.github.serfhandler.service.tags.ServiceTags;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Installed;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.util.FileLock;
import io.github.serfhandler.util.TimedExchange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs {@code checks}, {@code drain} and {@code undrain} with and without {@code agent}. */
class LocalServiceCommandsTest {
  private static final String OUTAGE =
      "serf-handler: warning: no healthy instance of shop/web remains, so requests may fail until you undrain it or start another\n";
  private static final String NO_AGENT = "serf-handler is not running with the directory ";

  @TempDir private Path conf;
  private FakeAgent agent;

  @BeforeEach
  void start() {
    agent = FakeAgent.start();
    agent.members(FakeMember.named("fake").withTag("svc", "shop/web:80"));
  }

  @AfterEach
  void stop() {
    agent.close();
  }

  private Run checks() {
    return Run.of("checks", "--conf-dir=" + conf);
  }

  private Run run(String command) {
    return Run.of(command, "shop/web", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr());
  }

  /**
   * Writes the check states with the ID of this process, so that their writer appears to be
   * running.
   */
  private void writeStates(String source) throws IOException {
    Path folder = Files.createDirectories(conf.resolve(".serf-handler"));
    Files.writeString(
        folder.resolve("checks.json"),
        """
        {"pid": %d, "problem": "", "services": [{"service": "shop/web:80", "id": "web",
         "source": "%s", "status": "passing", "drained": false, "since": "2026",
         "reason": "", "checks": []}]}
        """
            .formatted(ProcessHandle.current().pid(), source));
  }

  @Test
  void oldStatesAreUnknown() throws Exception {
    writeStates("settings");
    Run old = checks();
    assertThat(old.out()).containsPattern("shop/web:80 +unknown +2026 +0 +was healthy\n");
    assertThat(old.err()).contains(NO_AGENT + conf);
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(checks().assertDone().out()).containsPattern("shop/web:80 +healthy ");
    }
  }

  /** Otherwise both write announced.json, and an entry that it loses stays in the tags for good. */
  @Test
  void aDrainAndAStartingDaemonNeverBothOwnTheTags() throws Exception {
    Files.createDirectories(conf.resolve(".serf-handler"));
    FutureTask<Run> drain;
    FutureTask<AgentLock> start;
    try (FileLock ofAnotherCommand = LocalTags.lock(conf, warning -> {})) {
      assertThat(ofAnotherCommand).isNotNull();
      drain = blockedOnTheTags(() -> run("drain"));
      start = blockedOnTheTags(() -> AgentLock.acquire(conf, (level, line) -> {}, () -> false));
    }
    try (AgentLock daemon = start.get()) {
      assertThat(daemon).isNotNull();
      assertThat(drain.get().status()).isZero();
    }
    assertThat(conf.resolve(".serf-handler/drained.json")).content().contains("shop/web");
    assertThat(conf.resolve(".serf-handler/announced.json")).doesNotExist();
  }

  private static <T> FutureTask<T> blockedOnTheTags(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    Thread thread = new Thread(task);
    thread.start();
    await()
        .until(() ->
            Stream.of(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().equals(LocalTags.class.getName())));
    return task;
  }

  /** After a reboot, another program can have the process ID of the daemon. */
  @Test
  @Tag("slow")
  void doctorReportsAnAgentThatHasEnded() throws Exception {
    Path folder = Files.createDirectories(conf.resolve(".serf-handler"));
    Files.writeString(
        folder.resolve("status.json"),
        """
        {"pid": %d, "state": "following", "since": "2026", "failures": [], "agentAddr": "a:1",
         "instances": 6}
        """
            .formatted(ProcessHandle.current().pid()));
    // Without this file, {@code doctor} waits for the problem list of a daemon that has just
    // started.
    Files.writeString(
        folder.resolve("problems.json"),
        "{\"pid\": %d, \"problems\": []}".formatted(ProcessHandle.current().pid()));
    String[] doctor = {"doctor", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    assertThat(Run.of(doctor).out()).contains(" exited unexpectedly; its state was following");
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(Run.of(doctor).out())
          .contains(" has been connected to a:1 since 2026, 6 instances");
    }
  }

  @Test
  void servicesOfTheSettingsCannotBeRemovedFromTheTags() throws Exception {
    writeStates("settings");
    String[] remove = {
      "tags", "remove", "shop/web", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()
    };
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      Run.of(remove)
          .assertFailed(
              1, "cannot remove shop/web:80: it is defined in the settings; remove it there");
      writeStates("tags"); // The daemon uses this source for drained services that have no checks.
      assertThat(Run.of(remove).out()).isEqualTo("removed shop/web:80\n");
    }
  }

  @Test
  void commandsWarnIfNoAgentUsesTheirDirectory() throws Exception {
    assertThat(checks().err()).contains(NO_AGENT + conf).doesNotContain("checks no services");
    assertThat(run("drain").err()).contains(NO_AGENT + conf);
    assertThat(run("undrain").err()).contains(NO_AGENT + conf);
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(checks().err()).contains("this node checks no services");
      assertThat(run("drain").err()).isEqualTo("shop/web:80 drained\n" + OUTAGE);
      assertThat(run("undrain").err()).isEqualTo("shop/web:80 undrained\n");
    }
  }

  /**
   * Returns the local services of a daemon, including one that was registered under a name with a
   * space.
   */
  private LocalServices registered(Path directory) {
    LocalServices services = new LocalServices(Scheduler.SYSTEM);
    services.open(Factories.store(notice -> {}), directory);
    services.adopt(new ServiceTags(Map.of("products", "shop")));
    LocalService service =
        RegistrationBody.of("{\"Name\": \"My App\", \"Port\": 81}".getBytes(UTF_8))
            .service("", null);
    assertThat(
            services.saving(
                () -> services.registrar().register(service, Owner.TRUSTED), Duration.ofMinutes(1)))
        .isCompletedWithValue("");
    return services;
  }

  private HttpServer socket(LocalServices services) throws IOException {
    HttpServer server =
        new HttpServer(
            new HttpServer.Options(
                new InetSocketAddress("127.0.0.1", 0),
                Optional.of("t"),
                1000,
                HttpServer.MAX_CONNECTIONS,
                HttpServer.TIMEOUT,
                Optional.empty()),
            System.getLogger("test"));
    CommandRoutes.add(
        server.socket(conf.resolve("api.sock"), List.of()),
        services,
        name -> name.equals("checks.json") ? services.status(/* hasValues= */ true) : "",
        () -> null);
    server.openSocket();
    Files.writeString(conf.resolve("socket.yml"), "api.socket: " + conf.resolve("api.sock"));
    return server;
  }

  private Run withSocket(String... words) {
    List<String> all = new ArrayList<>(List.of(words));
    all.addAll(List.of("--conf-dir=" + conf, "--config=" + conf.resolve("socket.yml")));
    if (words.length > 1) {
      all.add("--rpc-addr=" + agent.rpcAddr());
    }
    return Run.of(all.toArray(String[]::new));
  }

  @Test
  void drainTakesTheNameThatAServiceHasRegistered() {
    agent.members(FakeMember.named("fake").withTag("products", "shop"));
    String endpoint = registered(conf).services().get(0).service().toString();
    assertThat(endpoint).doesNotContain(" ");
    for (String name : List.of("My App", "shop/My App")) {
      for (String command : List.of("drain", "undrain")) {
        assertThat(
                Run.of(command, name, "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()).err())
            .startsWith(endpoint + " " + command + "ed\n");
      }
    }
  }

  /**
   * In this test, nothing writes a status file or rereads the drain file, so the commands can only
   * work through the socket.
   */
  @Test
  void askTheAgentAtItsSocket() throws Exception {
    LocalServices services = registered(conf);
    String endpoint = services.services().get(0).service().toString();
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false);
        HttpServer server = socket(services)) {
      assertThat(lock).isNotNull();
      long before = services.drainer().drainedAt();
      assertThat(withSocket("drain", "My App").err()).isEqualTo(endpoint + " drained\n");
      assertThat(services.services().get(0).drained()).isTrue();
      assertThat(services.drainer().drainedAt()).isNotEqualTo(before);
      assertThat(conf.resolve(".serf-handler/drained.json")).content().contains("shop/");
      assertThat(withSocket("checks").out()).containsPattern(endpoint + " +drained ");
      assertThat(withSocket("undrain", "My App").err()).isEqualTo(endpoint + " undrained\n");
      assertThat(services.services().get(0).drained()).isFalse();
      // The daemon has not seen this service yet.
      assertThat(withSocket("drain", "shop/web").err()).isEqualTo("shop/web:80 drained\n" + OUTAGE);
      withSocket("drain", "shop/db").assertFailed(1, "this node has no service \"shop/db\"");

      server.start();
      assertThat(drain(UnixDomainSocketAddress.of(conf.resolve("api.sock")), /* until= */ 1))
          .as("after the command has given up")
          .contains(" 409 ");
      assertThat(drain(server.address(), Long.MAX_VALUE)).as("with the token").contains(" 403 ");
      assertThat(services.drainer().isNodeDrained()).isFalse();
    }
  }

  @Test
  void theTokenDoesNotLetAnotherUserGiveCommandsAtTheSocket() throws Exception {
    assumeTrue(Files.getAttribute(conf, "unix:uid").equals(0), "run as root");
    Installed.assume("curl");
    Path unused = Files.setPosixFilePermissions(conf, PosixFilePermissions.fromString("rwxr-xr-x"));
    try (HttpServer server = socket(registered(conf))) {
      List<String> words = new ArrayList<>(List.of("setpriv", "--reuid=54321", "curl", "-si"));
      words.addAll(List.of("--unix-socket", conf + "/api.sock", "-X", "PUT", "-d", "{}"));
      words.add("http://localhost" + CommandRoutes.DRAIN + "?token=t");
      Process curl = new ProcessBuilder(words).redirectErrorStream(true).start();
      assertThat(new String(curl.getInputStream().readAllBytes(), UTF_8))
          .contains(" 403 ", "only root and the daemon's user may use this route");
      assertThat(server.requests()).isEqualTo(1);
    }
  }

  private String drain(SocketAddress server, long until) throws Exception {
    String body =
        new DrainRequest(
                null, /* inUse= */ false, "", /* keepsReason= */ false, /* mustExist= */ false)
            .json()
            .with(CommandRoutes.CONF_DIR, JsonValue.of(conf.toString()))
            .with(CommandRoutes.UNTIL, JsonValue.of(until))
            .compact();
    String request =
        "PUT %s?token=t HTTP/1.0\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s"
            .formatted(CommandRoutes.DRAIN, body.length(), body);
    return new String(
        TimedExchange.run(server, request.getBytes(UTF_8), 1000, Duration.ofMinutes(5)), UTF_8);
  }

  @Test
  void drainThatCannotBeSavedAppliesOnlyInARunningDaemon() throws Exception {
    LocalServices services = registered(conf);
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false);
        HttpServer server = socket(services)) {
      assertThat(lock).isNotNull();
      Path unused = Files.createDirectories(conf.resolve(".serf-handler/drained.json/blocked"));
      Run told = withSocket("drain", "My App");
      assertThat(told.status()).as(told.toString()).isZero();
      assertThat(told.err()).contains("only until serf-handler restarts", "drained.json");
      assertThat(services.services().get(0).drained()).isTrue();
      assertThat(server.requests()).as("whose directory it is, and the order").isEqualTo(2);
    }
    Run alone = withSocket("drain", "My App");
    assertThat(alone.status()).as(alone.toString()).isEqualTo(1);
    assertThat(alone.err()).contains("drained.json").doesNotContain(" drained\n");
  }

  @Test
  void useTheFilesIfTheSocketIsThatOfAnotherAgent(@TempDir Path other) throws Exception {
    LocalServices services = registered(other);
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false);
        HttpServer server = socket(services)) {
      assertThat(lock).isNotNull();
      assertThat(withSocket("drain", "--timeout=1s").err())
          .isEqualTo("shop/web:80 drained\n" + OUTAGE);
      assertThat(server.requests()).as("whose directory it is, and the order").isEqualTo(2);
      assertThat(services.drainer().isNodeDrained()).isFalse();
    }
  }

  /**
   * The systemd unit of an application may run these commands while the settings are being edited.
   */
  @Test
  void drainAndReturnWithWrongSettings() throws Exception {
    Path settings = Files.writeString(conf.resolve("wrong.yml"), "gaurd.hold: 30m\n");
    for (String command : List.of("drain", "undrain")) {
      Run run =
          Run.of(
              command,
              "--config=" + settings,
              "--conf-dir=" + conf,
              "--rpc-addr=" + agent.rpcAddr());
      assertThat(run.status()).isZero();
      assertThat(run.err()).contains("did you mean guard.hold?", "shop/web:80 " + command + "ed");
    }
  }

  @Test
  void rejectTheDirectoryOfAnotherNode() throws Exception {
    Path status = Files.createDirectory(conf.resolve(".serf-handler")).resolve("status.json");
    Files.writeString(status, "{\"agentName\": \"dev1\", \"agentAddr\": \"127.0.0.1:17373\"}");
    for (String command : List.of("drain", "undrain")) {
      run(command)
          .assertFailed(
              1,
              conf + " belongs to the node dev1, but " + agent.rpcAddr() + " is the node fake; ",
              "use the --conf-dir of fake, or --rpc-addr=127.0.0.1:17373 for dev1");
    }
    assertThat(conf.resolve(".serf-handler/drained.json")).doesNotExist();
    Files.writeString(status, "{\"agentName\": \"fake\", \"agentAddr\": \"localhost:1\"}");
    assertThat(run("drain").status()).isZero();
    String renamed = "{\"agentName\": \"before\", \"agentAddr\": \"%s\"}";
    Files.writeString(status, renamed.formatted(agent.rpcAddr()));
    assertThat(run("undrain").status()).isZero();
  }

  @Test
  void checksNeedsNoKey() throws Exception {
    Path settings = Files.writeString(conf.resolve("a.yml"), "rpc.auth_file: /missing/key\n");
    assertThat(Run.of("checks", "--conf-dir=" + conf, "--config=" + settings).status()).isZero();
  }

  @Test
  void undrainBringsAllBackButNotOneOfAll() {
    assertThat(run("drain").err()).startsWith("shop/web:80 drained\n");
    String[] all = {"drain", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    assertThat(Run.of(all).status()).isZero();
    run("undrain")
        .assertFailed(
            1, "while the whole node is drained; to undrain the node, run: serf-handler undrain");
    all[0] = "undrain";
    assertThat(Run.of(all).err()).startsWith("shop/web:80 undrained\n");
    assertThat(conf.resolve(".serf-handler/drained.json")).hasContent("{}");
  }

  /** The unit of an application runs this after its start, also on a drained node. */
  @Test
  void undrainWithWaitSucceedsOnADrainedNode() {
    String[] all = {"drain", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    assertThat(Run.of(all).status()).isZero();
    assertThat(succeeds("shop/web"))
        .contains("warning: shop/web stays drained because the whole node is drained");
  }

  private Run waiting(String command, String service, String timeout) {
    return Run.of(
        command,
        service,
        "--wait",
        "--timeout=" + timeout,
        "--conf-dir=" + conf,
        "--rpc-addr=" + agent.rpcAddr());
  }

  private Run undrain(String service) {
    return waiting("undrain", service, "1s");
  }

  /** Runs {@code undrain --wait}, asserts that it succeeds and returns its standard error. */
  private String succeeds(String service) {
    Run done = undrain(service);
    assertThat(done.status()).as(done.toString()).isZero();
    return done.err();
  }

  @Test
  @Tag("slow")
  void undrainFailsOnlyIfTheCheckFailsSinceTheStart() throws Exception {
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      String old = "2026-01-01T00:00:00Z";
      String later = "9999-01-01T00:00:00Z";
      writeCheck("critical", later);
      for (String service : List.of("shop/api", "shop/api:81")) {
        Run failed = undrain(service);
        assertThat(failed.status()).isEqualTo(1);
        assertThat(failed.err())
            .contains(
                "serf-handler: shop/api:81 is unhealthy: 500 Error; for details, run:"
                    + " serf-handler checks");
      }
      String notUsed =
          "warning: shop/api is not yet in rotation on all nodes: fake: shop/api is"
              + " not announced";
      for (String[] check : new String[][] {{"critical", old}, {"passing", later}}) {
        writeCheck(check[0], check[1]);
        assertThat(succeeds("shop/api")).contains(notUsed);
      }
    }
    // Without a running daemon, the state of the check is unknown.
    writeCheck("critical", "9999-01-01T00:00:00Z");
    assertThat(succeeds("shop/api")).contains(NO_AGENT);
  }

  /**
   * Consumers may send false reports, so their reports fail an application's unit only if the
   * instance listens on loopback alone.
   */
  @Test
  void seesWhetherAnInstanceListensOnLoopbackAlone() throws IOException {
    InetAddress node = InetAddress.getByName("127.0.0.2");
    for (String bound : List.of("127.0.0.1", "127.0.0.2", "0.0.0.0", "127.0.0.3")) {
      try (ServerSocket server = new ServerSocket(0, 5, InetAddress.getByName(bound))) {
        int port = server.getLocalPort();
        Instance instance =
            new Instance("web1", node, port, new ServiceRegistration("shop", "web", port));
        assertThat(DrainWait.listensOnLoopbackOnly(instance))
            .as(bound)
            .isEqualTo(bound.equals("127.0.0.1"));
      }
    }
  }

  /**
   * Otherwise a busy load balancer would be taken for an older release, and the service would stop
   * while it is in rotation.
   */
  @Test
  @Tag("slow")
  void drainQueriesASilentConsumerAgainOnceItRespondsToAnotherQuery() {
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1").withTag("products", "shop"));
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          if ("config_status".equals(exchange.request().field("Name"))) {
            exchange.reply(Records.response("lb1", "{\"products\":[]}".getBytes(UTF_8)));
          } else if (agent.requests("query").stream()
              .anyMatch(query -> "config_status".equals(query.field("Name")))) {
            exchange.reply(Records.response("lb1", "not yet: HAProxy uses it".getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
    assertDrainWaitsForLb1();
  }

  @Test
  void drainDoesNotAskTheFirstVersionAgain() {
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1").withTag("products", "shop"));
    answerNext("fake=ok");
    answerNext();
    answerNext("lb1={\"products\":[]}");
    answerNext("lb1=error: not a question for a status");
    assertThat(waiting("drain", "shop/web", "1m").err())
        .contains("lb1: the node runs an older serf-handler");
    assertThat(agent.requests("query")).hasSize(4);
  }

  private void assertDrainWaitsForLb1() {
    Run drain = waiting("drain", "shop/web", "1s");
    assertThat(drain.status()).as(drain.toString()).isEqualTo(1);
    assertThat(drain.err()).contains("lb1: HAProxy uses it").doesNotContain("older serf-handler");
  }

  /**
   * A node with an earlier release appears to run only Serf, and may need more than a second to
   * respond.
   */
  @ParameterizedTest
  // A node without the tag products can name the product in its settings.
  @ValueSource(strings = {"products", "role"})
  @Tag("slow")
  void drainWaitsForASlowUserThatSeemsToHaveOnlySerf(String tag) throws IOException {
    knowNoHandlerOnLb1(0);
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1").withTag(tag, "shop"));
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          boolean isStatus = "config_status".equals(exchange.request().field("Name"));
          String answer = isStatus ? "{\"products\":[]}" : "not yet: HAProxy uses it";
          exchange.reply(Records.response("fake", "ok".getBytes(UTF_8)));
          if (Long.valueOf(0).equals(exchange.request().field("Timeout"))) {
            exchange.reply(Records.response("lb1", answer.getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
    assertDrainWaitsForLb1();
  }

  private void knowNoHandlerOnLb1(long silentUntil) throws IOException {
    Files.writeString(
        Files.createDirectories(conf.resolve(".serf-handler")).resolve("nodes.json"),
        """
        {"self": "fake", "address": "127.0.0.1:7946", "nodes": {"lb1": {"address": "127.0.0.1:7946",
         "listed": true, "since": 0, "status": "alive", "handler": false, "silent_until": %d}}}
        """
            .formatted(silentUntil));
  }

  @Test
  void drainWaitsForASerfOnlyNodeOnceItResponds() throws IOException {
    knowNoHandlerOnLb1(Long.MAX_VALUE);
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1").withTag("products", "shop"));
    answerNext("fake=ok");
    assertThat(waiting("drain", "shop/web", "1m").err())
        .contains("lb1: serf-handler does not respond");
    assertThat(agent.requests("query"))
        .as("only one query has Serf's full timeout")
        .filteredOn(query -> Long.valueOf(0).equals(query.field("Timeout")))
        .hasSize(1);
    int before = agent.requests("query").size();
    answerNext("lb1=not yet: HAProxy uses it", "fake=ok");
    answerNext("fake=ok", "lb1=ok");
    Run drain = waiting("drain", "shop/web", "1m");
    assertThat(drain.status()).as(drain.toString()).isZero();
    assertThat(agent.requests("query")).hasSize(before + 2);
  }

  @Test
  void drainWaitsForADaemonThatHasJustStartedOnASerfOnlyNode() throws IOException {
    knowNoHandlerOnLb1(Long.MAX_VALUE);
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1").withTag("products", "shop"));
    answerNext("fake=ok");
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          boolean isStatus = "config_status".equals(exchange.request().field("Name"));
          String answer = isStatus ? "{\"products\":[]}" : "not yet: HAProxy uses it";
          exchange.reply(Records.response("lb1", answer.getBytes(UTF_8)));
          exchange.reply(Records.done());
        });
    assertDrainWaitsForLb1();
  }

  /** Responds to the next query with these responses, in order. Each has the form NODE=TEXT. */
  private void answerNext(String... answers) {
    agent.once(
        "query",
        exchange -> {
          exchange.reply();
          for (String answer : answers) {
            String[] parts = answer.split("=", 2);
            exchange.reply(Records.response(parts[0], parts[1].getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
  }

  /**
   * Simulates a reboot with invalid settings: Serf has lost the tags, and the daemon does not
   * start.
   */
  @Test
  @Timeout(value = 5, unit = TimeUnit.MINUTES)
  @Tag("slow")
  void undrainDoesNotWaitForAnAgentThatDoesNotRun() {
    agent.members(FakeMember.named("fake").withTag("products", "shop"));
    Run undrain = waiting("undrain", "shop/web", "1h");
    assertThat(undrain.status()).as(undrain.toString()).isZero();
    assertThat(undrain.err()).contains(NO_AGENT, "fake: shop/web is not announced yet");
  }

  @Test
  @Tag("slow")
  void undrainFailsIfNoneOfItsUsersReachesTheService() {
    agent.members(
        FakeMember.named("fake").withAddr("127.0.0.2").withTag("svc", "shop/web:80"),
        FakeMember.named("lb1"),
        FakeMember.named("lb2"));
    String closed = "not yet: it does not reach shop/web at 127.0.0.2:80: no answer";
    Map<String, String> answers = new ConcurrentHashMap<>(Map.of("lb1", closed, "lb2", closed));
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          boolean isAboutUses = "service_uses".equals(exchange.request().field("Name"));
          for (Map.Entry<String, String> one : answers.entrySet()) {
            String text = isAboutUses ? "{\"uses\": [[\"shop/web\", \"\", 1]]}" : one.getValue();
            exchange.reply(Records.response(one.getKey(), text.getBytes(UTF_8)));
          }
          exchange.reply(Records.done());
        });
    Run failed = undrain("shop/web");
    assertThat(failed.status()).as(failed.toString()).isEqualTo(1);
    assertThat(failed.err())
        .containsPattern("serf-handler: lb1, lb2 .*shop/web.*127\\.0\\.0\\.2:80.*no answer.*\n$");
    answers.put("lb2", "ok");
    assertThat(succeeds("shop/web"))
        .contains(
            "warning: shop/web is not yet in rotation on all nodes: lb1: the consumer cannot");
  }

  private void writeCheck(String status, String since) throws IOException {
    writeStates("settings");
    Path file = conf.resolve(".serf-handler/checks.json");
    String check = "[{\"status\": \"%s\", \"since\": \"%s\", \"output\": \"500 Error\"}]";
    Files.writeString(
        file,
        Files.readString(file)
            .replace("shop/web:80", "shop/api:81")
            .replace("[]", check.formatted(status, since)));
  }

  @Test
  @Tag("slow")
  void undrainAppliesEvenWithoutSerf() {
    assertThat(run("drain").status()).isZero();
    agent.close();
    assertThat(succeeds("shop/web"))
        .contains(
            "warning: shop/web is not yet in rotation on all nodes: cannot reach the"
                + " Serf agent");
    assertThat(conf.resolve(".serf-handler/drained.json")).hasContent("{}");
  }

  @Test
  void undrainExplainsServicesThatAreDownByHand() {
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80").withTag("down", "shop/web"));
    assertThat(run("undrain").err())
        .contains(
            "shop/web is not drained\n",
            "shop/web:80 stays drained because it was added to the Serf tag down manually");
  }

  /**
   * If all instances of a service are in the tag {@code down}, consumers fail open and keep using
   * this one.
   */
  @Test
  @Tag("slow")
  void undrainWithWaitAwaitsTheEndOfTheTagDown() {
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80").withTag("down", "shop/web:80"));
    assertThat(succeeds("shop/web")).contains("fake: shop/web is still out of rotation");
  }

  @Test
  void tagsToKeepAreThoseOfTheUser() throws Exception {
    agent.members(
        FakeMember.named("fake")
            .withTag("role", "web")
            .withTag("svc", "shop/web:80")
            .withTag("down", "shop/web:80")
            .withTag("config_peer", "7374"));
    writeStates("settings");
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      Run added =
          Run.of("tags", "add", "shop/db:1", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr());
      assertThat(added.err())
          .endsWith("{\"products\":\"shop\",\"role\":\"web\",\"svc\":\"shop/db:1\"}\n");
    }
  }

  /** After a reboot, the application may start before Serf, and register itself later. */
  @Test
  @Tag("slow")
  void undrainWithWaitAwaitsSerfAndTheService() {
    String[] all = {"undrain", "--wait", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    agent.closeAtAccept(2);
    assertThat(Run.of(all).status()).isZero();
    assertThat(succeeds("shop/new")).contains("fake: shop/new is not announced yet");
  }

  @Test
  void explainThatTheArgumentIsNotANode() {
    agent.members(FakeMember.named("fake").withTag("products", "shop"), FakeMember.named("web1"));
    for (String command : List.of("drain", "undrain")) {
      Run.of(command, "web1", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr())
          .assertFailed(
              1,
              "web1 is a node, but " + command + " takes a service and acts only on the local node",
              "run on that node: serf-handler " + command + "\n");
    }
    Run.of("drain", "fake", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr())
        .assertFailed(1, "all services of fake, run: serf-handler drain\n");
  }

  @Test
  void nodesExplainsItsColumnsIfAnInstanceIsOutOfRotation() {
    String[] options = {"--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr()};
    assertThat(Run.of("nodes", options[0], options[1]).err()).isEmpty();
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80").withTag("down", "shop/web"));
    Run table = Run.of("nodes", options[0], options[1]);
    assertThat(table.out()).hasLineCount(2);
    assertThat(table.err()).contains("DOWN counts unhealthy", "PROBLEMS counts only invalid");
    assertThat(Run.of("nodes", options[0], options[1], "--format=json").err()).isEmpty();
  }

  @Test
  void checksKeepsTheStatusOfTheChecksInJson() throws Exception {
    writeStates("settings");
    try (AgentLock lock = AgentLock.acquire(conf, (level, line) -> {}, () -> false)) {
      assertThat(lock).isNotNull();
      assertThat(Run.of("checks", "--conf-dir=" + conf, "--format=json").out())
          .contains("\"status\": \"passing\"");
    }
  }

  @Test
  void rejectAServiceThatTheNodeDoesNotHave() {
    for (String command : List.of("drain", "undrain")) {
      Run.of(command, "mysql", "--conf-dir=" + conf, "--rpc-addr=" + agent.rpcAddr())
          .assertFailed(1, "this node has no service \"mysql\"; it has shop/web:80\n");
    }
  }

  @Test
  void drainSavesItsReasonWithoutADaemon() throws Exception {
    agent.members(FakeMember.named("fake").withTag("products", "shop"));
    assertThat(registered(conf).services()).isNotEmpty();
    Path saved = conf.resolve(".serf-handler/drain-reasons.json");
    Files.writeString(conf.resolve("socket.yml"), "");
    assertThat(withSocket("drain", "--reason=new\ndisks").status()).isZero();
    assertThat(withSocket("drain", "--timeout=1h").status()).isZero();
    assertThat(saved).content().containsPattern("\"by .+: new disks\"");
    assertThat(withSocket("drain", "--reason=" + "x".repeat(999)).err())
        .contains("truncated to 120", "the reason is saved");
    assertThat(saved).content().contains("x".repeat(100)).doesNotContain("x".repeat(121));
    assertThat(withSocket("drain", "--reason=").status()).isZero();
    assertThat(saved).content().doesNotContain("xxx");
  }

  @Test
  void drainWarnsOnlyAboutServicesWithoutAnotherHealthyInstance() {
    agent.members(
        FakeMember.named("fake").withTag("svc", "shop/web:80,shop/db:1,shop/mq:2,shop/mq:3"),
        FakeMember.named("b").withTag("svc", "shop/web:80,shop/db:1").withTag("down", "shop/db:1"),
        FakeMember.named("c").withTag("svc", "shop/mq:2").withStatus("failed"));
    String rpc = "--rpc-addr=" + agent.rpcAddr();

    assertThat(run("drain").err()).contains("drained").doesNotContain("no healthy");
    assertThat(Run.of("drain", "shop/mq:2", "--conf-dir=" + conf, rpc).err())
        .contains("drained")
        .doesNotContain("no healthy");
    Run all = Run.of("drain", "--conf-dir=" + conf, rpc);
    assertThat(all.err()).contains("warning: no healthy instance of shop/db, shop/mq remains");
    assertThat(all.status()).isZero();
    assertThat(Run.of("undrain", "--conf-dir=" + conf, rpc).err()).doesNotContain("no healthy");
  }

  @Test
  void doctorUsesTheTermsOfTheManualAndKeepsItsJsonValues() {
    String rpc = "--rpc-addr=" + agent.rpcAddr();

    assertThat(Run.of("doctor", "--conf-dir=" + conf, rpc).out())
        .contains(" daemon: ", "\nskip  ports: not tested")
        .doesNotContain("resident")
        .containsPattern("clock: shows \\S+:\\d\\dZ");
    assertThat(Run.of("doctor", "--json", "--conf-dir=" + conf, rpc).out())
        .contains("\"resident agent\"")
        .doesNotContain("\"skip\"");
  }
}
