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
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Changes the configuration of four instances behind a real HAProxy in turns, while clients send
 * requests all the time. Each instance restarts for it, and drains when it stops.
 *
 * <p>No limit of time ends anything here: the bad value fails because the instance ends.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class RollingConfigIT {
  /** Answers with its address once it has read a configuration with a port; else it ends. */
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

  /** Does what a unit of systemd with drain and undrain does: see deploy-without-downtime.md. */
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

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private final int port = FreePort.find();

  /** The instances belong to no process of the test. */
  @AfterEach
  void stopInstances() throws IOException {
    for (int i = 1; i <= 4; i++) {
      Path pid = folder.resolve("web" + i).resolve("pid");
      if (Files.exists(pid)) {
        ProcessHandle.of(Long.parseLong(Files.readString(pid).strip()))
            .ifPresent(ProcessHandle::destroy);
      }
    }
  }

  private Path directory(SerfNode node) throws IOException {
    return Files.createDirectories(folder.resolve(node.name()));
  }

  private PackagedProgram agent(SerfNode node, String settings) throws IOException {
    Path file = Files.writeString(directory(node).resolve("settings.yml"), settings);
    return programs.start(
        "agent",
        "--log-level=debug",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + directory(node).resolve("conf"),
        "--config=" + file);
  }

  private PackagedProgram startInstance(SerfNode node) throws IOException {
    Path script =
        Files.writeString(
            directory(node).resolve("restart.sh"),
            RESTART
                .replace("FOLDER", directory(node).toString())
                .replace("RPC", node.rpcAddr())
                .replace("HOST", node.host())
                .replace("PORT", String.valueOf(port)));
    return agent(
        node,
        """
            config.rules: [{match: shop/web, run: [/bin/sh, -e, %s], timeout: 10m, quiet: 10ms}]
            services:
              - name: shop/web
                port: %d
                checks: [{http: "http://%s:%d/", interval: 1s, timeout: 30s}]
            """
            .formatted(script, port, node.host(), port));
  }

  /** Returns the arguments of a command on a node. */
  private String[] on(SerfNode node, String... command) throws IOException {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.add("--rpc-addr=" + node.rpcAddr());
    arguments.add("--conf-dir=" + directory(node).resolve("conf"));
    return arguments.toArray(String[]::new);
  }

  private String[] publish(SerfNode by, String content, String... options) throws IOException {
    Path file = Files.writeString(folder.resolve("web.json"), content);
    List<String> arguments =
        new ArrayList<>(
            List.of("config", "publish", "shop", "web", file.toString(), "--timeout=1h"));
    arguments.addAll(List.of(options));
    return on(by, arguments.toArray(String[]::new));
  }

  private PackagedProgram publishInTurns(SerfNode by, String content) throws Exception {
    PackagedProgram program = programs.start(publish(by, content, "--rolling", "--soak=1s"));
    int unused = program.awaitStatus();
    return program;
  }

  private Map<String, Integer> restarts(List<SerfNode> nodes) throws IOException {
    Map<String, Integer> restarts = new TreeMap<>();
    for (SerfNode node : nodes) {
      restarts.put(node.name(), Files.readAllLines(directory(node).resolve("restarts")).size());
    }
    return restarts;
  }

  @Test
  void losesNoRequestWhetherTheValueIsGoodOrBad() throws Exception {
    Files.writeString(folder.resolve("app.py"), APP);
    Programs.writeLauncher(folder);
    List<SerfNode> all =
        serf.startJoined(
            IntStream.range(0, 5)
                .mapToObj(
                    i ->
                        SerfOptions.named(i == 0 ? "lb" : "web" + i)
                            .withProfile("lan") // With "local", a busy node soon counts as silent.
                            .withTag("products", "shop"))
                .toList());
    SerfNode lb = all.get(0);
    List<SerfNode> nodes = all.subList(1, 5);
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
                .replace("PORT", String.valueOf(port)));
    List<PackagedProgram> agents = new ArrayList<>(List.of(balancer));
    for (SerfNode node : nodes) {
      agents.add(startInstance(node));
    }
    agents.forEach(agent -> agent.awaitErr("listening to user events and queries"));
    Path file = folder.resolve("haproxy.cfg");
    Waiting.until(
        "the file of HAProxy",
        () -> assertThat(file).content().contains("web1:", "web2:", "web3:", "web4:"));
    try (HaproxyProcess haproxy = HaproxyProcess.start(file, folder)) {
      HaproxySocket socket = new HaproxySocket(folder.resolve("s"));
      Run first = Run.of(publish(lb, "{\"limit\": 1}", "--wait"));
      assertThat(first.status()).as(first.toString()).isZero();
      Waiting.until(
          "four instances in use",
          () ->
              assertThat(socket.servers("shop_web").values())
                  .hasSize(4)
                  .allMatch(state -> state.matches("weight [1-9].*")));
      Traffic traffic = Traffic.start(port);
      try (traffic) {
        traffic.awaitMore(100);
        PackagedProgram good = publishInTurns(lb, "{\"limit\": 2}");
        assertThat(good.status()).as(good.toString()).isZero();
        assertThat(good.out())
            .containsPattern("turn 4 .*web\\d.* works after")
            .contains("published shop/web version 2: it works on 5 of 5 nodes");
        assertThat(restarts(nodes).values()).containsOnly(2);

        PackagedProgram bad = publishInTurns(lb, "{\"limit\": \"high\"}");
        assertThat(bad.status()).isEqualTo(1);
        assertThat(bad.err()).contains("shop/web version 3 was not published: it failed on web");
        for (SerfNode node : all) {
          assertThat(directory(node).resolve("conf/shop/web.json"))
              .content()
              .contains("\"limit\": 2");
        }
        Waiting.until(
            "the restart with the old value",
            () -> // More than one, if the command was tried again before the value went back.
            assertThat(restarts(nodes).values()).filteredOn(number -> number > 2).hasSize(1));
        traffic.awaitMore(100);
        traffic.stop();
      }
      assertThat(traffic.failures()).isEmpty();
      assertThat(haproxy.loads()).isPositive();

      for (SerfNode node : nodes.subList(1, 4)) {
        Run drain = Run.of(on(node, "drain", "shop/web"));
        assertThat(drain.status()).as(drain.toString()).isZero();
      }
      Waiting.until(
          "one instance in use",
          () ->
              assertThat(socket.servers("shop_web").values())
                  .filteredOn("maint"::equals)
                  .hasSize(3));
      Waiting.until( // Commands know what the agent has saved, a moment after HAProxy.
          "the same for commands",
          () -> assertThat(Run.of(on(lb, "services")).err()).contains("shop/web: 1 of 4 in use"));
      Map<String, Integer> before = restarts(nodes);
      PackagedProgram last = publishInTurns(lb, "{\"limit\": 3}");
      assertThat(last.err())
          .contains("only web1 has shop/web in use, and would restart it; first bring it back on")
          .contains("web3 (shop/web:" + port + " is drained)");
      assertThat(restarts(nodes)).isEqualTo(before);
    }
  }
}
