package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests rolling updates of four instances behind a real HAProxy. Each instance restarts to apply a
 * value, and is drained before it stops. The tests share the cluster, and each test starts with all
 * instances in rotation.
 *
 * <p>No timeout ends a rolling update here: the bad value fails because the instance exits.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class RollingConfigIT {
  /**
   * An application that responds with its own address. It exits at startup unless its configuration
   * has a numeric {@code limit}.
   */
  private static final String APP =
      """
      import http.server, json, signal, sys, threading
      host, port, file = sys.argv[1], int(sys.argv[2]), sys.argv[3]
      json.load(open(file))["limit"] + 1
      class Handler(http.server.BaseHTTPRequestHandler):
          protocol_version = "HTTP/1.1"
          def do_GET(self):
              body = f"{host}:{port}".encode()
              self.send_response(200)
              self.send_header("Content-Length", str(len(body)))
              self.end_headers()
              self.wfile.write(body)
          def log_message(self, *_):
              pass
      class Server(http.server.ThreadingHTTPServer):
          daemon_threads = False
          request_queue_size = 100
      server = Server((host, port), Handler)
      signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
      server.serve_forever()
      server.server_close()
      """;

  /**
   * A script equivalent to restarting a systemd unit with drain and undrain; see
   * deploy-without-downtime.md.
   */
  private static final String RESTART =
      """
      cd FOLDER
      if [ -f pid ]; then
        ../serf-handler drain shop/web --wait --timeout=1h --rpc-addr=RPC --conf-dir=conf
        kill $(cat pid) && tail --pid=$(cat pid) -f /dev/null
        rm pid
      fi
      python3 ../app.py HOST PORT conf/shop/web.json >/dev/null 2>&1 & app=$!
      until curl -s HOST:PORT >/dev/null; do kill -0 $app; sleep 0.1; done
      echo $app > pid
      echo restart >> restarts
      if [ $(wc -l < restarts) -gt 1 ]; then # Nothing was drained for the first start.
        ../serf-handler undrain shop/web --wait --timeout=1h --rpc-addr=RPC --conf-dir=conf
      fi
      """;

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path folder;

  private static final int PORT = FreePort.find();
  private static final List<PackagedProgram> instanceDaemons = new ArrayList<>();

  private static List<SerfNode> all = List.of();
  private static List<SerfNode> nodes = List.of();
  private static SerfNode lb;
  private static HaproxyProcess haproxy;

  /** The last version number that was used. A version that is rolled back keeps its number. */
  private static long lastVersion = 1;

  /** The nodes that the current test has drained. */
  private final List<SerfNode> drained = new ArrayList<>();

  @BeforeAll
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  static void startCluster() throws IOException {
    Files.writeString(folder.resolve("app.py"), APP);
    Programs.writeLauncher(folder);
    all =
        serf.startJoined(
            IntStream.range(0, 5)
                .mapToObj(i ->
                    SerfOptions.named(i == 0 ? "lb" : "web" + i)
                        // With the "local" profile, a busy node would soon be treated as
                        // unresponsive.
                        .withProfile("lan")
                        .withTag("products", "shop"))
                .toList());
    lb = all.get(0);
    nodes = all.subList(1, 5);
    PackagedProgram balancer =
        agent(
            lb,
            """
            files:
              defaults: off
              render:
                - format: haproxy
                  product: shop
                  path: FOLDER/haproxy.cfg
                  protocol: http
                  bind: web=127.0.0.1:PORT
                  socket: FOLDER/s
                  reload: ["true"]
            """
                .replace("FOLDER", folder.toString())
                .replace("PORT", String.valueOf(PORT)));
    for (SerfNode node : nodes) {
      instanceDaemons.add(startInstance(node));
    }
    balancer.awaitErr("listening to user events and queries");
    instanceDaemons.forEach(agent -> agent.awaitErr("listening to user events and queries"));
    Path file = folder.resolve("haproxy.cfg");
    Waiting.until(
        "the HAProxy configuration",
        () -> assertThat(file).content().contains("web1:", "web2:", "web3:", "web4:"));
    haproxy = HaproxyProcess.start(file, folder);
    Run first = Run.of(publish(lb, "{\"limit\": 1}", "--wait"));
    assertThat(first.status()).as(first.toString()).isZero();
    awaitAllInRotation();
  }

  /** Leaves every instance in rotation, even if the test failed while one was drained. */
  @AfterEach
  void restoreInstances() throws IOException {
    for (SerfNode node : drained) {
      Run undrain = Run.of(on(node, "undrain", "shop/web"));
      assertThat(undrain.status()).as(undrain.toString()).isZero();
    }
    awaitAllInRotation();
  }

  /** The instances are not children of any process that the test started. */
  @AfterAll
  static void stopHaproxyAndInstances() throws IOException {
    if (haproxy != null) {
      haproxy.close();
    }
    for (int i = 1; i <= 4; i++) {
      Path pid = folder.resolve("web" + i).resolve("pid");
      if (Files.exists(pid)) {
        ProcessHandle.of(Long.parseLong(Files.readString(pid).strip()))
            .ifPresent(ProcessHandle::destroy);
      }
    }
  }

  private static Path directory(SerfNode node) throws IOException {
    return Files.createDirectories(folder.resolve(node.name()));
  }

  private static PackagedProgram agent(SerfNode node, String settings) throws IOException {
    Path file = Files.writeString(directory(node).resolve("settings.yml"), settings);
    return programs.start(
        "agent",
        "--log-level=debug",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + directory(node).resolve("conf"),
        "--config=" + file);
  }

  private static PackagedProgram startInstance(SerfNode node) throws IOException {
    Path script =
        Files.writeString(
            directory(node).resolve("restart.sh"),
            RESTART
                .replace("FOLDER", directory(node).toString())
                .replace("RPC", node.rpcAddr())
                .replace("HOST", node.host())
                .replace("PORT", String.valueOf(PORT)));
    return agent(
        node,
        """
        config.rules: [{match: shop/web, run: [/bin/sh, -e, %s], timeout: 10m, quiet: 10ms}]
        services:
          - name: shop/web
            port: %d
            checks: [{http: "http://%s:%d/", interval: 1s, timeout: 30s}]
        """
            .formatted(script, PORT, node.host(), PORT));
  }

  /** Returns the arguments of a command on a node. */
  private static String[] on(SerfNode node, String... command) throws IOException {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.add("--rpc-addr=" + node.rpcAddr());
    arguments.add("--conf-dir=" + directory(node).resolve("conf"));
    return arguments.toArray(String[]::new);
  }

  private static String[] publish(SerfNode by, String content, String... options)
      throws IOException {
    Path file = Files.writeString(folder.resolve("web.json"), content);
    List<String> arguments =
        new ArrayList<>(
            List.of("config", "publish", "shop", "web", file.toString(), "--timeout=1h"));
    arguments.addAll(List.of(options));
    return on(by, arguments.toArray(String[]::new));
  }

  private static PackagedProgram rollOut(String content) throws Exception {
    PackagedProgram program = programs.start(publish(lb, content, "--rolling", "--soak=1s"));
    int unused = program.awaitStatus();
    return program;
  }

  private static Map<String, Integer> restarts() throws IOException {
    Map<String, Integer> restarts = new TreeMap<>();
    for (SerfNode node : nodes) {
      restarts.put(node.name(), Files.readAllLines(directory(node).resolve("restarts")).size());
    }
    return restarts;
  }

  /** Returns how often each instance has restarted since {@code before} was taken. */
  private static List<Integer> restartsSince(Map<String, Integer> before) throws IOException {
    List<Integer> counts = new ArrayList<>();
    restarts().forEach((name, count) -> counts.add(count - before.getOrDefault(name, 0)));
    return counts;
  }

  private static Collection<String> serverStates() {
    return new HaproxySocket(folder.resolve("s")).servers("shop_web").values();
  }

  /** Waits until no restart script runs, and HAProxy and the commands see all four instances. */
  private static void awaitAllInRotation() {
    Waiting.until(
        "four instances in rotation",
        () -> {
          for (PackagedProgram daemon : instanceDaemons) {
            assertThat(daemon.process().children()).as("restart scripts").isEmpty();
          }
          assertThat(serverStates()).hasSize(4).allMatch(state -> state.matches("weight [1-9].*"));
          assertThat(Run.of(on(lb, "services")).err())
              .doesNotContainPattern("[0-3] of 4 in rotation");
        });
  }

  @Test
  void appliesAGoodValueToEveryInstanceWithoutLosingARequest() throws Exception {
    Map<String, Integer> before = restarts();
    try (Traffic traffic = Traffic.start(PORT)) {
      traffic.awaitMore(100);
      long version = ++lastVersion;
      PackagedProgram good = rollOut("{\"limit\": 2}");
      assertThat(good.status()).as(good.toString()).isZero();
      assertThat(good.out())
          .containsPattern("batch 4 .*web\\d.* healthy after")
          .contains("published shop/web version " + version + ": healthy on 5 of 5 nodes");
      assertThat(restartsSince(before)).containsOnly(1);
      for (SerfNode node : all) {
        assertThat(directory(node).resolve("conf/shop/web.json"))
            .content()
            .contains("\"limit\": 2");
      }
      assertNoRequestIsLost(traffic);
    }
  }

  @Test
  void rollsBackABadValueAfterOneInstanceWithoutLosingARequest() throws Exception {
    Map<String, Integer> before = restarts();
    String published = Files.readString(directory(lb).resolve("conf/shop/web.json"));
    try (Traffic traffic = Traffic.start(PORT)) {
      traffic.awaitMore(100);
      long version = ++lastVersion;
      PackagedProgram bad = rollOut("{\"limit\": \"high\"}");
      assertThat(bad.status()).as(bad.toString()).isEqualTo(1);
      assertThat(bad.err())
          .contains("shop/web version " + version + " was not published: the update failed on web");
      for (SerfNode node : all) {
        assertThat(directory(node).resolve("conf/shop/web.json")).hasContent(published);
      }
      // The canary restarts more than once if its command was retried before the rollback.
      Waiting.until(
          "the restart with the old value",
          () -> assertThat(restartsSince(before)).filteredOn(count -> count > 0).hasSize(1));
      assertNoRequestIsLost(traffic);
    }
  }

  private static void assertNoRequestIsLost(Traffic traffic) throws InterruptedException {
    traffic.awaitMore(100);
    traffic.stop();
    assertThat(traffic.failures()).isEmpty();
    assertThat(haproxy.loads()).isPositive();
  }

  @Test
  void refusesToRestartTheLastInstanceInRotation() throws Exception {
    for (SerfNode node : nodes.subList(1, 4)) {
      drained.add(node);
      Run drain = Run.of(on(node, "drain", "shop/web"));
      assertThat(drain.status()).as(drain.toString()).isZero();
    }
    Waiting.until(
        "one instance in rotation",
        () -> assertThat(serverStates()).filteredOn("maint"::equals).hasSize(3));
    // Commands read the state that the daemon saves shortly after it updates HAProxy.
    Waiting.until(
        "the same state for commands",
        () ->
            assertThat(Run.of(on(lb, "services")).err()).contains("shop/web: 1 of 4 in rotation"));
    Map<String, Integer> before = restarts();
    PackagedProgram refused = rollOut("{\"limit\": 3}");
    assertThat(refused.err())
        .containsPattern("web1 .*shop/web.*web3")
        .contains("web3 (shop/web:" + PORT + " is drained)");
    assertThat(restarts()).isEqualTo(before);
  }
}
