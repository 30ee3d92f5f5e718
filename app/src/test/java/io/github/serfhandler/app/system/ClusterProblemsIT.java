package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that {@code status}, the status file and the metrics report a problem in the cluster until
 * it is fixed. The tests share three nodes, and each test starts with a healthy cluster.
 *
 * @see ProblemsIT
 */
@Timeout(600)
class ClusterProblemsIT {
  private static final int API = FreePort.find();
  private static final int LOCAL_PORT = FreePort.find();
  private static final int REMOTE_PORT = FreePort.find();

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path temp;

  /** Provides shop/web with a health check, and is a consumer of shop/web. */
  private static SerfNode here;

  /** Provides shop/web through a tag. */
  private static SerfNode remote;

  /** Provides no service. */
  private static SerfNode spare;

  private static PackagedProgram localDaemon;
  private static PackagedProgram remoteDaemon;
  private static ServerSocket localInstance;
  private static ServerSocket remoteInstance;

  @BeforeAll
  static void startCluster() throws IOException {
    localInstance = listen(LOCAL_PORT);
    remoteInstance = listen(REMOTE_PORT);
    List<SerfNode> nodes =
        serf.startJoined(
            List.of(
                SerfOptions.named("here").withTag("products", "shop"),
                SerfOptions.named("remote").withTag("svc", "shop/web:" + REMOTE_PORT),
                SerfOptions.named("spare")));
    here = nodes.get(0);
    remote = nodes.get(1);
    spare = nodes.get(2);
    Files.writeString(
        temp.resolve("here.yml"),
        """
        services: [{name: shop/web, port: %1$d, checks: [{tcp: "127.0.0.1:%1$d", interval: 1s, timeout: 30s}]}]
        uses: [shop/web]
        """
            .formatted(LOCAL_PORT));
    localDaemon = startDaemon(here, "--api-listen=127.0.0.1:" + API);
    remoteDaemon = startDaemon(remote);
    PackagedProgram unused = startDaemon(spare);
    awaitHealthyCluster();
  }

  /** Repairs whatever a failed test has left broken. */
  @AfterEach
  void restoreCluster() throws IOException {
    if (localInstance.isClosed()) {
      localInstance = listen(LOCAL_PORT);
    }
    if (!remoteDaemon.isRunning()) {
      remoteDaemon = startDaemon(remote);
    }
    if (!spare.isRunning()) {
      spare.restart();
    }
    spare.join(here);
    awaitHealthyCluster();
  }

  @AfterAll
  static void stopInstances() throws IOException {
    localInstance.close();
    remoteInstance.close();
  }

  /** Nothing accepts the connections, so the backlog must hold those of all health checks. */
  private static ServerSocket listen(int port) throws IOException {
    return new ServerSocket(port, 4096);
  }

  private static PackagedProgram startDaemon(SerfNode node, String... options) {
    String[] command = Stream.concat(Stream.of("agent"), Stream.of(options)).toArray(String[]::new);
    return programs.start(ShortTiming::substitute, on(node, command));
  }

  /** Returns the arguments of a command on a node. */
  private static String[] on(SerfNode node, String... command) {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.add("--config=" + (node == here ? temp.resolve("here.yml") : "/dev/null"));
    arguments.add("--rpc-addr=" + node.rpcAddr());
    arguments.add("--conf-dir=" + temp.resolve(node.name()));
    return arguments.toArray(String[]::new);
  }

  private static String statusFile(String name) {
    return new ConfDir(temp.resolve("here")).text(".serf-handler/" + name);
  }

  private static List<Problem> problems() {
    return ProblemList.parse(JsonValue.parse(statusFile("problems.json")));
  }

  private static String metrics() throws IOException, InterruptedException {
    return get("/metrics");
  }

  private static String get(String path) throws IOException, InterruptedException {
    URI uri = URI.create("http://127.0.0.1:" + API + path);
    return HttpClient.newHttpClient()
        .send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
        .body();
  }

  private static void awaitHealthyCluster() {
    Waiting.until(
        "the other daemons to be known",
        () ->
            assertThat(List.of("remote", "spare"))
                .allMatch(KnownNodes.parse(JsonValue.parse(statusFile("nodes.json")))::hasHandler));
    Waiting.until(
        "no problems",
        () -> {
          assertThat(Run.of(on(here, "status")).out())
              .isEqualTo("all is well: 3 nodes, 1 service; serf-handler runs on 3 nodes\n");
          assertThat(metrics()).doesNotContain("serf_handler_problem{");
          assertThat(problems()).isEmpty();
        });
  }

  /** Waits until this is the only problem in the status file and in {@code status}. */
  private static void awaitProblem(ProblemCode code, String node, String... values) {
    Waiting.until(
        "the problem",
        () -> {
          // The daemon checks other nodes only while a client reads its metrics or dashboard.
          String metrics = metrics();
          List<Problem> problems = problems();
          assertThat(problems).hasSize(1);
          Problem problem = find(problems, code, List.of(node), values);
          assertThat(metrics).contains("problem=\"" + problem.text() + "\"");
        });
    // A node that is briefly busy is reported as a problem too.
    Waiting.until(
        "the same problem in the status",
        () -> {
          Run status = Run.of(on(here, "status", "--format=json"));
          assertThat(status.status()).isEqualTo(1);
          assertThat(parse(status))
              .containsExactly(find(parse(status), code, List.of(node), values));
        });
  }

  private static List<Problem> parse(Run status) {
    return JsonValue.parse(status.out()).asArray().elements().stream().map(Problem::parse).toList();
  }

  private static List<Problem> status(SerfNode node) {
    return parse(Run.of(on(node, "status", "--format=json")));
  }

  /** Returns the only problem with this code, and asserts its nodes and the values in its text. */
  private static Problem find(
      List<Problem> problems, ProblemCode code, List<String> nodes, String... values) {
    List<Problem> found = problems.stream().filter(one -> one.code() == code).toList();
    assertThat(found)
        .as("%s in %s", code, problems)
        .extracting(Problem::nodes)
        .containsExactly(nodes);
    assertThat(values).allSatisfy(value -> assertThat(found.get(0).text()).contains(value));
    return found.get(0);
  }

  @Test
  void reportsAnInstanceThatAConsumerCannotReach() throws IOException {
    int closedPort = FreePort.find();
    try {
      // A consumer checks an instance when it is new or has moved.
      remote.setTag("svc", "shop/web:" + closedPort);
      Waiting.until(
          "the failed reachability check",
          () -> {
            Run status = Run.of(on(spare, "status"));
            Problem problem =
                find(
                    status(spare),
                    ProblemCode.INSTANCE_UNREACHABLE,
                    List.of("here"),
                    "1 of 2",
                    "shop/web");
            assertThat(status.out())
                .startsWith("warning   here: " + problem.text())
                .contains("remote: connection refused");
            assertThat(problem.remedy()).contains("127.0.0.1");
            assertThat(status.out().replaceAll("\\s+", " ")).contains(problem.remedy());
            assertThat(status.status()).isEqualTo(1);
            assertThat(metrics()).contains("kind=\"reach\"");
            assertThat(Run.of(on(spare, "why", "shop/web", "remote")).out())
                .contains("here: " + problem.text());
          });
      try (ServerSocket instance = listen(closedPort)) {
        assertThat(instance.isBound()).isTrue();
        awaitHealthyCluster();
      }
    } finally {
      remote.setTag("svc", "shop/web:" + REMOTE_PORT);
    }
  }

  @Test
  void reportsAKilledDaemonAndWaitsForItsRestart() {
    int unused = remoteDaemon.signal("KILL").status();
    awaitProblem(ProblemCode.DAEMON_UNAVAILABLE, "remote");
    assertThat(programs.run(on(here, "status", "--wait", "--timeout=1s")).status()).isEqualTo(1);

    // As after an upgrade, the daemon starts while the command is waiting.
    PackagedProgram waiting = programs.start(on(remote, "status", "--wait", "--timeout=5m"));
    remoteDaemon = startDaemon(remote);
    awaitHealthyCluster();
    assertThat(waiting.status()).isZero();
    assertThat(waiting.errWithoutProgress()).isEmpty();
  }

  @Test
  void reportsANodeThatDidNotRejoinAfterARestart() {
    spare.leave();
    spare.restart();
    assertThat(status(spare))
        .extracting(Problem::code, Problem::nodes)
        .contains(tuple(ProblemCode.NODE_ISOLATED, List.of("spare")));
    awaitProblem(ProblemCode.NODE_NOT_JOINED, "spare");
    Waiting.until(
        "the status on the isolated node",
        () ->
            assertThat(find(status(spare), ProblemCode.NODE_ISOLATED, List.of("spare")).remedy())
                .contains("serf-handler join " + here.host()));

    spare.join(here);
    awaitHealthyCluster();
  }

  @Test
  void reportsARequiredServiceWithoutInstances() throws IOException {
    Path settings = temp.resolve("here.yml");
    String original = Files.readString(settings);
    try {
      Files.writeString(settings, original.replace("[shop/web]", "[shop/web, shop/db]"));
      localDaemon.signal("HUP");
      awaitProblem(
          ProblemCode.REQUIRED_SERVICE_MISSING,
          "here",
          "shop/db is required by this node but has no instance");
      assertThat(
              find(status(spare), ProblemCode.REQUIRED_SERVICE_MISSING, List.of("here"), "shop/db")
                  .severity())
          .isEqualTo(Problem.Severity.CRITICAL);
    } finally {
      Files.writeString(settings, original);
      localDaemon.signal("HUP");
    }
  }

  /** Stages one fault for each input: the node itself, the member list and the status query. */
  @Test
  void statusDashboardAndMetricsListTheSameProblems() throws IOException {
    Path settings = temp.resolve("here.yml");
    String original = Files.readString(settings);
    try {
      Files.writeString(settings, original.replace("[shop/web]", "[shop/web, shop/db]"));
      localDaemon.signal("HUP");
      localInstance.close();
      int unused = remoteDaemon.signal("KILL").status();
      Waiting.until(
          "the same problems everywhere",
          () -> {
            JsonValue dashboard = JsonValue.parse(get("/ui/data/state")).required("problems");
            List<Problem> status = status(here);
            assertThat(status)
                .extracting(Problem::code)
                .containsExactlyInAnyOrder(
                    ProblemCode.REQUIRED_SERVICE_MISSING,
                    ProblemCode.INSTANCE_UNHEALTHY,
                    ProblemCode.DAEMON_UNAVAILABLE);
            assertThat(dashboard.asArray().elements())
                .map(one -> Problem.parse(one).found(0))
                .isEqualTo(status.stream().map(one -> one.found(0)).toList());
            assertThat(metrics().lines().filter(line -> line.startsWith("serf_handler_problem{")))
                .containsExactlyInAnyOrderElementsOf(
                    status.stream().map(ClusterProblemsIT::series).toList());
          });
    } finally {
      Files.writeString(settings, original);
      localDaemon.signal("HUP");
    }
  }

  private static String series(Problem problem) {
    return "serf_handler_problem{kind=\"%s\",nodes=\"%s\",problem=\"%s\",severity=\"%s\"} 1.0"
        .formatted(
            problem.kind().word(),
            String.join(", ", problem.nodes()),
            problem.text(),
            problem.severity().word());
  }

  @Test
  void reportsAMemberWhoseRecordNeverArrives() {
    // With this profile, the fourth node tells all others itself that it joins and leaves.
    SerfNode silent =
        serf.start(
            SerfOptions.named("silent")
                .withProfile("lan")
                .withTag("svc", "shop/mail")
                .withTag("record", "unknown"));
    try {
      silent.join(here);
      Waiting.until(
          "the missing record",
          () -> {
            String metrics = metrics();
            List<String> all = List.of("here", "remote", "spare");
            String text = find(status(spare), ProblemCode.RECORD_MISSING, all, "silent").text();
            assertThat(metrics).contains("problem=\"" + text + "\"");
            assertThat(Run.of(on(here, "doctor")).out()).contains(text);
          });
    } finally {
      silent.leave();
    }
  }

  @Test
  void reportsAnInstanceWhoseHealthCheckFails() throws IOException {
    localInstance.close();
    awaitProblem(ProblemCode.INSTANCE_UNHEALTHY, "here", "shop/web");

    localInstance = listen(LOCAL_PORT);
    awaitHealthyCluster();
  }
}
