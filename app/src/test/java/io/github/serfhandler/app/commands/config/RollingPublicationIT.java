package io.github.serfhandler.app.commands.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.rollout.BatchResponse;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.Request;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code config publish --rolling} with scripted responses from three nodes. */
class RollingPublicationIT {
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path folder;

  private final FakeProductNodes cluster = new FakeProductNodes();

  private final Map<String, String> variables = new HashMap<>();

  /** Selects the timing of the commands that the test starts. */
  private Consumer<ProcessBuilder> timing = ShortTiming::substitute;

  @BeforeEach
  void publishFirst() {
    for (String node : List.of("node1", "node2", "node10")) {
      FakeProductNodes unused = cluster.holds(node, 12);
      answer(node, new BatchResponse(State.LENT, true, 1, 60, ""));
    }
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void answer(String node, BatchResponse answer) {
    FakeProductNodes unused =
        cluster.answer("config_turn", node, new String(answer.payload(), StandardCharsets.UTF_8));
  }

  private PackagedProgram publish(String content, String... options) throws IOException {
    PackagedProgram program = start(content, options);
    assertThat(program.status()).isBetween(0, 2);
    return program;
  }

  private PackagedProgram start(String content, String... options) throws IOException {
    Path file = Files.writeString(folder.resolve("db.json"), content);
    List<String> arguments =
        new ArrayList<>(List.of("config", "publish", "shop", "db", file.toString(), "--rolling"));
    arguments.addAll(List.of(options));
    arguments.add(cluster.option());
    arguments.add("--conf-dir=" + folder);
    return programs.start(
        timing.andThen(child -> child.environment().putAll(variables)),
        arguments.toArray(String[]::new));
  }

  @Test
  void publishesAVersionThatIsHealthyOnAllNodes() throws IOException {
    timing = program -> {}; // This test covers the default interval between queries.
    PackagedProgram program = publish("{\"port\": 1}", "--format=json");
    assertThat(program.status()).as(program.toString()).isZero();
    assertThat(program.out())
        .isEqualTo(
            "{\"checkedNodes\":0,\"failedRequests\":0,\"key\":\"db\",\"nodes\":3,\"product\":\"shop\",\"requests\":0,\"state\":\"published\",\"usedNodes\":3,\"verified\":true,\"version\":13,\"warnings\":[]}\n");
    assertThat(FakeProductNodes.message(cluster.event()).update().version().number()).isEqualTo(13);
  }

  @Test
  void publishesNothingThatANodeRejects() throws IOException {
    answer("node2", new BatchResponse(State.REJECTED, true, 0, -1, "/port: type"));
    PackagedProgram program = publish("{\"port\": \"a\"}");
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err())
        .isEqualTo(
            "serf-handler: shop/db version 13 was not published: node2 rejects it: /port: type\n");
    assertThat(cluster.queries("config_updated")).isEmpty();
  }

  @Test
  void asksABusyNodeAgain() throws IOException {
    FakeProductNodes unused =
        cluster.answer(
            "config_turn", "node2", "error: busy: the handler ConfigHandler still works");
    PackagedProgram program = start("{\"port\": 1}");
    Waiting.until(
        "a second message", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    answer("node2", new BatchResponse(State.LENT, true, 1, 60, ""));
    assertThat(program.status()).as(program.toString()).isZero();
  }

  private String last(String query) {
    List<Request> queries = cluster.queries(query);
    return FakeProductNodes.text(queries.get(queries.size() - 1));
  }

  @Test
  void aSignalRollsTheUpdateBack() throws IOException {
    answer("node2", new BatchResponse(State.LENT, true, 1, -1, "restarting"));
    PackagedProgram program = start("{\"port\": 1}");
    Waiting.until(
        "the first batch", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    program.process().destroy();
    Waiting.until("the rollback message", () -> assertThat(last("config_turn")).contains(" 0\""));
    for (String node : List.of("node1", "node2", "node10")) {
      answer(node, new BatchResponse(State.RETURNED, true, 0, 1, ""));
    }
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err()).contains("version 13 was not published: the command was interrupted");
    cluster.assertNoEvent();
  }

  @Test
  void reportsWhereTheUpdateFailedAndWhichNodesRolledBack() throws IOException {
    answer("node2", new BatchResponse(State.LENT, true, 1, -1, "restarting"));
    PackagedProgram program = start("{\"port\": 1}", "--soak=1s");
    Waiting.until(
        "the first batch", () -> assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(1));
    answer("node2", new BatchResponse(State.RETURNED, true, 0, 1, "shop/web is unhealthy: 500"));
    Waiting.until("the rollback message", () -> assertThat(last("config_turn")).contains(" 0\""));
    for (String node : List.of("node1", "node10")) {
      answer(node, new BatchResponse(State.RETURNED, true, 0, 1, ""));
    }
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.out())
        .contains("node2  ", "failed: shop/web is unhealthy: 500\n")
        .contains("node2 rolled back to version 12");
    assertThat(program.err())
        .containsPattern(
            "batch 1 of \\d staged on .*: waiting for node2 to pass the health gate: restarting")
        .endsWith(
            "\nserf-handler: shop/db version 13 was not published: the update failed on node2; see that node's log, or run: serf-handler history\n");
  }

  @Test
  void explainsWhatDoesNotFit() throws IOException {
    PackagedProgram program = publish("{\"text\": \"" + "a".repeat(900) + "\"}");
    assertThat(program.status()).isEqualTo(1);
    assertThat(program.err())
        .contains("cannot publish shop/db version 13 as a rolling update: its message is");
    assertThat(publish("{}", "--wait").err()).contains("--rolling already waits for all nodes");
  }

  @Test
  void warnsIfNothingHasUsedTheValue() throws IOException {
    answerAll(
        new BatchResponse(
            State.LENT,
            false,
            1,
            60,
            "",
            false,
            false,
            Optional.of(new BatchResponse.Evidence(false, true))));
    PackagedProgram program = publish("{\"port\": 1}");
    assertThat(program.status()).isZero();
    assertThat(program.out())
        .endsWith("published shop/db version 13: stored on 3 of 4 nodes, but unverified\n");
    assertThat(program.err()).contains("warning: the value is unverified");
    assertThat(program.out() + program.err()).doesNotContain("healthy");
  }

  @Test
  void saysThatOnlyWatchersHaveReceivedTheValue() throws IOException {
    answerAll(
        new BatchResponse(
            State.LENT,
            true,
            1,
            60,
            "",
            false,
            false,
            Optional.of(new BatchResponse.Evidence(true, true, true))));
    assertThat(publish("{}").out()).contains("only watchers and handlers", "healthy on 3");
  }

  private void answerAll(BatchResponse response) {
    List.of("node1", "node2", "node10").forEach(node -> answer(node, response));
  }

  private PackagedProgram rolledBack(String... options) throws IOException {
    int before = cluster.queries("config_turn").size();
    PackagedProgram program = start("{\"port\": 1}", options);
    Waiting.until(
        "the rollback message",
        () -> {
          assertThat(cluster.queries("config_turn")).hasSizeGreaterThan(before);
          assertThat(last("config_turn")).contains(" 0\"");
        });
    answerAll(new BatchResponse(State.RETURNED, true, 0, 1, ""));
    assertThat(program.status()).isEqualTo(1);
    return program;
  }

  @Test
  void rollsBackIfTheVerificationCommandHangs() throws IOException {
    PackagedProgram program = rolledBack("--verify=tail -f /dev/null", "--timeout=1s");
    assertThat(program.out()).contains("failed: the verification command timed out after 1 s");
    cluster.assertNoEvent();
  }

  @Test
  void theVerificationCommandGetsTheVariablesThatTheLauncherHasSaved() throws IOException {
    variables.put("_SERF_HANDLER_CALLER_CLASSPATH", "smoke.jar");
    variables.put("_SERF_HANDLER_CALLER_LC_ALL", "C");
    Path seen = folder.resolve("seen");
    assertThat(publish("{}", "--verify=env >" + seen).status()).isZero();
    assertThat(Files.readAllLines(seen))
        .contains("CLASSPATH=smoke.jar", "LC_ALL=C")
        .noneMatch(line -> line.startsWith("_SERF_HANDLER_CALLER_"));
  }

  @Test
  void aSignalTerminatesTheVerificationCommand() throws IOException {
    Path pid = folder.resolve("pid");
    PackagedProgram program =
        start("{\"port\": 1}", "--verify=echo $$ >" + pid + "; exec tail -f /dev/null");
    Waiting.until("the command", () -> assertThat(pid).content().endsWith("\n"));
    long id = Long.parseLong(Files.readString(pid).strip());
    program.process().destroy();
    Waiting.until("the rollback message", () -> assertThat(last("config_turn")).contains(" 0\""));
    assertThat(ProcessHandle.of(id)).isEmpty();
    answerAll(new BatchResponse(State.RETURNED, true, 0, 1, ""));
    assertThat(program.status()).isEqualTo(1);
  }

  @Test
  void checksTheOptionsAndSendsTheServicesThatMayStop() throws IOException {
    assertThat(publish("{}", "--accept=shop/web").err()).contains("is not PRODUCT/SERVICE:EFFECT");
    assertThat(publish("{}", "--verify=false", "--verify=true").err()).contains("is given twice");
    assertThat(publish("{}", "--verify= ").status()).isEqualTo(2);
    assertThat(publish("{}", "--accept=shop/admin:stopped,shop/web:4xx").err())
        .contains("no node has that service", "shop/admin in rotation on the updated nodes: 0");
    assertThat(last("config_turn")).contains("\"o\":[\"shop/admin\"]");
  }

  /** Runs the manual's example with a real Prometheus. */
  @Test
  void verifiesABatchWithPrometheus() throws Exception {
    AtomicLong errors = new AtomicLong();
    HttpServer application = metrics(errors);
    String address = "127.0.0.1:" + FreePort.find();
    Path config =
        Files.writeString(
            folder.resolve("prometheus.yml"),
            "scrape_configs: [{job_name: web, scrape_interval: 1s, static_configs: [{targets: ['127.0.0.1:%d']}]}]"
                .formatted(application.getAddress().getPort()));
    Process prometheus =
        new ProcessBuilder(
                "prometheus",
                "--config.file=" + config,
                "--storage.tsdb.path=" + folder.resolve(".data"),
                "--web.listen-address=" + address)
            .redirectError(folder.resolve("log").toFile())
            .start();
    try {
      List<String> argv =
          List.of(
              Path.of("../examples/prometheus/verify-batch").toAbsolutePath().toString(),
              "http://" + address);
      String option = "--verify='%s' %s".formatted(argv.get(0), argv.get(1));
      Waiting.until("two scrapes", () -> assertThat(passes(argv, "node2")).isTrue());
      assertThat(passes(argv, "unknown")).as("without metrics").isFalse();
      assertThat(publish("{\"port\": 1}", option).out())
          .contains("the verification command confirmed each batch");

      errors.set(1000);
      Waiting.until("the errors", () -> assertThat(passes(argv, "node2")).isFalse());
      PackagedProgram program = rolledBack(option);
      assertThat(program.out()).contains("failed: the verification command exited with status 1");
      assertThat(program.err()).contains("verify: node2 fails more than 1 %");
    } finally {
      prometheus.destroyForcibly().waitFor();
      application.stop(0);
    }
  }

  private static boolean passes(List<String> argv, String node) throws InterruptedException {
    return new ProgramRunner()
        .run(
            Program.of(argv, Duration.ofMinutes(1)).with(Map.of("ROLLOUT_NODES", node)),
            ProgramRunner.NO_INPUT)
        .succeeded();
  }

  private static HttpServer metrics(AtomicLong errors) throws IOException {
    AtomicLong requests = new AtomicLong();
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/metrics",
        exchange -> {
          String line = "http_requests_total{node=\"%s\",code=\"%d\"} %d\n";
          StringBuilder text = new StringBuilder(line.formatted("node2", 500, errors.get()));
          for (String node : List.of("node1", "node2", "node10")) {
            text.append(line.formatted(node, 200, requests.incrementAndGet()));
          }
          try (exchange) {
            exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(text.toString().getBytes(StandardCharsets.UTF_8));
          }
        });
    server.start();
    return server;
  }
}
