package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/** Breaks the requests of applications whose health page keeps passing, behind a real HAProxy. */
class FailingRequestsIT {
  private static final String[] WEB = {"web1", "web2", "web3"};

  private static final String SETTINGS =
      """
      conf_dir: FOLDER/conf
      api.listen: 127.0.0.1:8500
      """;

  private static final String SERVICE =
      """
      services: [{name: shop/web, port: 8080, checks: [{http: "http://127.0.0.1:8080/health"}]}]
      """;

  /**
   * Fails its requests, and logs that, if its file "mode" or the key shop/app says "broken". The
   * file "health" does the same for its health page.
   */
  private static final String APPLICATION =
      """
      import http.server, pathlib, sys
      folder = pathlib.Path(sys.argv[1])
      def says_broken(name):
          try:
              return "broken" in (folder / name).read_text()
          except FileNotFoundError:
              return False
      class Handler(http.server.BaseHTTPRequestHandler):
          def do_GET(self):
              fails = says_broken("health") if self.path == "/health" else says_broken("mode") or says_broken("conf/shop/app.json")
              if fails:
                  print("failed", flush=True)
              self.wfile.write(b"HTTP/1.1 %d X\\r\\nContent-Length: 4\\r\\n\\r\\n%s" % (500 if fails else 200, folder.name.encode()))
      http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
      """;

  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;
  private static final List<Unit> APPLICATIONS = new ArrayList<>();
  private static HostCluster machines;
  private static Host balancer;

  @RegisterExtension
  static final TestExecutionExceptionHandler LOGS =
      (context, thrown) -> {
        thrown.addSuppressed(new AssertionError(machines.logs()));
        throw thrown;
      };

  private Requests requests;

  @BeforeAll
  @Timeout(600)
  static void start() {
    machines = HostCluster.builder(temp, PROGRAMS).build("lb1", "web1", "web2", "web3");
    machines.startSerf();
    balancer = configure("lb1", "files.render:\n" + SoakCluster.BALANCER.replace("disk/", ""));
    balancer.write(
        "haproxy.cfg", balancer.here(RoutineCluster.HAPROXY.replace("server 5s", "server 50s")));
    for (String name : WEB) {
      Host web = configure(name, SERVICE);
      APPLICATIONS.add(
          web.unit(
              "web", "TERM", Optional.empty(), "python3", "-c", APPLICATION, web.here("FOLDER")));
    }
    APPLICATIONS.forEach(Unit::start);
    machines.startDaemons();
    Waiting.until(
        "HAProxy's file",
        () ->
            assertThat(balancer.seen("serf.cfg"))
                .content()
                .contains(WEB)
                .doesNotContain(":8080 weight 0"));
    balancer.startHaproxy(balancer.haproxyUnit("serf.cfg"));
  }

  private static Host configure(String name, String settings) {
    Host host = machines.host(name);
    host.write("serf-handler.yml", host.here(SETTINGS + settings));
    return host;
  }

  @BeforeEach
  @Timeout(600)
  void startRequests() {
    requests = Requests.start(balancer.folder().resolve("www.sock"));
    repair();
  }

  @AfterEach
  void stopRequests() {
    requests.close();
  }

  @AfterAll
  static void stop() {
    if (machines != null) {
      machines.close();
    }
  }

  /** Repairs all instances, and checks that no request fails once no fault is reported. */
  private void repair() {
    machines.hosts().forEach(host -> host.write("mode", ""));
    Waiting.until("the end of the reports", () -> assertThat(problems()).isEmpty());
    int failed = requests.failures().size();
    requests.awaitOnly(WEB);
    assertThat(requests.failures()).hasSize(failed);
  }

  /**
   * Returns what a web server's status reports, apart from notes and the reports of earlier faults.
   */
  private static List<Problem> problems() {
    return Views.status(machines.host("web1")).stream()
        .filter(one -> !one.isNote() && one.code() != ProblemCode.ROLLOUT_ROLLED_BACK)
        .filter(one -> one.code() != ProblemCode.ERROR_RATE_HIGH)
        .toList();
  }

  private static void awaitProblem(ProblemCode code) {
    Waiting.until(
        code.word(),
        () ->
            assertThat(problems())
                .anyMatch(one -> one.code() == code && one.nodes().equals(List.of("lb1"))));
  }

  @Fault("one of three instances fails all requests, but passes its check")
  void ejectsAndReportsAnOutlier(Trial trial) {
    machines.host("web3").write("mode", "broken");
    awaitProblem(ProblemCode.INSTANCE_OUTLIER);
    long sentBefore = requests.count();
    int failedBefore = requests.failures().size();
    String text = "requests to shop/web fail on web3";
    assertThat(machines.host("web1").command("why", "shop/web").out())
        .contains("lb1: " + text, "3 of 3 in rotation");
    assertThat(balancer.run("exec curl -sSf 127.0.0.1:8500/metrics"))
        .containsPattern("serf_handler_haproxy_outliers\\{.*web.*} 1");
    Waiting.until(
        "the verdict",
        () ->
            assertThat(balancer.command("services").out())
                .containsPattern("web3 .* has ejected it"));
    assertThat(balancer.getArray("/v1/health/service/web?passing")).hasSize(3);
    Waiting.until(
        "the history",
        () -> assertThat(balancer.command("history", "shop/web").out()).contains(text));
    Waiting.until(
        "more requests", () -> assertThat(requests.count()).isGreaterThan(sentBefore + 1500));
    long sent = requests.count() - sentBefore;
    long failed = requests.failures().size() - failedBefore;
    assertThat(failed).as("the failures of the retries").isLessThan(sent / 10);
    repair();
    assertThat(balancer.command("services").out()).doesNotContain("ejected");
    trial.report(
        "%d requests failed before the ejection, and %d of %d afterwards",
        failedBefore, failed, sent);
  }

  @Fault("an instance fails its requests and its health page long before the next check")
  void asksTheNodeOfAFailingInstanceToCheckIt(Trial trial) {
    Host web = machines.host("web3");
    restart(web, SERVICE.replace("}]}]", ", interval: 1h}]}]"));
    repair();
    try {
      web.write("health", "broken");
      web.write("mode", "broken");
      Duration begin = requests.now();
      Waiting.until(
          "the API of another node",
          () ->
              assertThat(machines.host("web1").getArray("/v1/health/service/web?passing"))
                  .hasSize(2));
      trial.report(
          "out of rotation on another node after %.1f s; %d requests failed",
          requests.now().minus(begin).toMillis() / 1e3, requests.failures().size());
    } finally {
      web.write("health", "");
      restart(web, SERVICE);
    }
  }

  private static void restart(Host web, String service) {
    web.agent().stop();
    web.write("serf-handler.yml", web.here(SETTINGS + service));
    web.agent().start();
  }

  @Fault("a rolling update breaks the requests, but not the check")
  void rollsBackAtTheCanary(Trial trial) {
    // Errors of another test would count as errors from before the update.
    balancer.agent().stop();
    balancer.agent().start();
    repair();
    List<String> logs = APPLICATIONS.stream().map(Unit::log).toList();
    Host.Output update =
        machines
            .host("web1")
            .command("config", "set", "shop", "app", "database=broken", "--rolling");
    assertThat(update.status()).as(update.toString()).isEqualTo(1);
    assertThat(update.out()).contains("failed: HAProxy on lb1 saw");
    assertThat(
            IntStream.range(0, WEB.length)
                .filter(
                    i -> APPLICATIONS.get(i).log().indexOf("failed", logs.get(i).length()) >= 0))
        .as("the instances that have failed requests")
        .hasSize(1);
    repair();
    trial.report(
        "rolled back at the canary; %d of %d requests failed",
        requests.failures().size(), requests.count());
  }

  @Fault("all instances fail their requests during a rolling update")
  @Tag("long")
  void reportsASharedOutageAndRollsNothingBack(Trial trial) {
    machines.hosts().forEach(host -> host.write("mode", "broken"));
    awaitProblem(ProblemCode.REQUESTS_FAILING);
    PackagedProgram update =
        machines
            .host("web1")
            .startCommand("config", "set", "shop", "app", "database=good", "--rolling");
    update.awaitErr("batch 2 of 3").awaitErr("requests to shop/web still fail");
    assertThat(update.out()).containsPattern("batch 1 .* ([1-9]\\d+) of \\1 requests failed");
    assertThat(problems()).noneMatch(one -> one.code() == ProblemCode.INSTANCE_OUTLIER);
    repair();
    assertThat(update.status()).as(update.toString()).isZero();
    trial.report(
        "reported as critical; no instance was ejected, and the update was published after the recovery");
  }
}
