package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.StallCluster.ALL;
import static io.github.serfhandler.app.faults.StallCluster.CRASHED;
import static io.github.serfhandler.app.faults.StallCluster.DRAINED;
import static io.github.serfhandler.app.faults.StallCluster.SPARED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stalls or slows down the disk that holds all files of one node. Meanwhile, one instance crashes,
 * another one is drained, and an application keeps reporting to its TTL check.
 */
@Tag("long")
class StalledDiskIT {
  private static final String JOB =
      "{\"Name\": \"job\", \"Port\": 9000, \"Check\": {\"TTL\": \"1h\", \"Status\": \"passing\"}}";

  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path temp;
  private static StallCluster cluster;

  @RegisterExtension
  static final TestExecutionExceptionHandler LOGS =
      (context, thrown) -> {
        thrown.addSuppressed(new AssertionError(cluster.logs()));
        throw thrown;
      };

  private Requests requests;

  /** The number of responses of the drained instance when it left rotation. */
  private long toDrained;

  @BeforeAll
  @Timeout(600)
  static void start() throws IOException {
    cluster = new StallCluster(temp, PROGRAMS);
    cluster.start();
    StallCluster.put(cluster.sender(), "service/register", JOB);
  }

  @BeforeEach
  @Timeout(600)
  void startRequests() {
    cluster.restore();
    requests = cluster.requests();
    requests.awaitOnly(ALL.stream().map(String::valueOf).toArray(String[]::new));
  }

  @AfterEach
  void stopRequests() {
    if (requests != null) {
      requests.close();
    }
  }

  @AfterAll
  static void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Fault("the disk of a web server is stalled")
  void failsOverWhileTheDiskOfTheSenderIsStalled(Trial trial) {
    Host sender = cluster.sender();
    cluster.disk(sender).stall();
    String times = failOver(sender, trial);

    Unit registration = startRegistration("during-stall");
    awaitRequests(100);
    assertThat(registration.log()).as("the response during the stall").isEmpty();
    cluster.disk(sender).resume();
    assertSurvivesSigkill(registration, "during-stall");
    recover(sender, trial, times);
  }

  @Fault("the disk of a load balancer is stalled")
  void failsOverWhileTheDiskOfTheReceiverIsStalled(Trial trial) {
    Host balancer = cluster.balancer();
    String ignored = balancer.run(balancer.here("rm -f FOLDER/handled"));
    cluster.disk(balancer).stall();
    String times = failOver(balancer, trial);
    ignored = balancer.run("exec serf event -coalesce=false probe down=web:8080");
    assertThat(balancer.command("why", "shop/web").err()).contains("a disk is stalled");

    cluster.disk(balancer).resume();
    Waiting.until(
        "the handler",
        () -> assertThat(balancer.seen("handled")).content().contains("member-update", "user"));
    assertThat(balancer.seen("handled")).content().doesNotContain("outdated");
    recover(balancer, trial, times);
  }

  @Fault("the disk of a web server takes 3 s for each write")
  void failsOverWhileTheDiskOfTheSenderIsSlow(Trial trial) {
    Host sender = cluster.sender();
    cluster.disk(sender).slowDown();
    String times = failOver(sender, trial);

    Unit registration = startRegistration("while-slow");
    cluster.disk(sender).resume();
    assertSurvivesSigkill(registration, "while-slow");
    recover(sender, trial, times);
  }

  @Fault("the disk of a load balancer takes 3 s for each write")
  void failsOverWhileTheDiskOfTheReceiverIsSlow(Trial trial) {
    Host balancer = cluster.balancer();
    cluster.disk(balancer).slowDown();
    recover(balancer, trial, failOver(balancer, trial));
  }

  /**
   * Takes two instances out of rotation, and watches them until {@code status} reports the disk and
   * stale tags have had time to revive them. Returns the measured times.
   */
  private String failOver(Host faulty, Trial trial) {
    Duration begin = requests.now();
    // After this change, the threads that write files are already blocked.
    reportTtl("warn", "warning");

    Duration crash = requests.now();
    cluster.server(CRASHED).close();
    cluster.awaitInRotation(ALL.stream().filter(port -> port != CRASHED).toList());
    Duration crashed = requests.now();
    int failed = requests.failures().size();

    Unit drain = cluster.sender().commandUnit("drain", "shop/web:" + DRAINED);
    drain.start();
    cluster.awaitInRotation(SPARED);
    Duration drained = requests.now();
    awaitRequests(100); // Let the requests in progress end.
    toDrained = requests.answers().getOrDefault("" + DRAINED, 0L);

    Duration end = crashed.plusSeconds(trial.isFull() ? 40 : 21);
    Duration reported = null;
    while (reported == null || requests.now().compareTo(end) < 0) {
      assertThat(requests.now()).as("the wait for disk_stalled").isLessThan(end.plusMinutes(2));
      reportTtl("warn", "warning");
      reportTtl("pass", "passing");
      if (reported == null && cluster.isReported(ProblemCode.DISK_STALLED, faulty)) {
        reported = requests.now();
      }
      awaitRequests(100);
      cluster.assertInRotation(SPARED);
    }
    assertThat(drain.isRunning()).as("whether drain still runs: %s", drain.log()).isFalse();
    assertThat(requests.failures()).as("failed requests after the failover").hasSize(failed);
    return String.format(
        Locale.ROOT,
        "out of DNS, the API and HAProxy %.1f s after a crash and %.1f s after a drain, reported after %d s",
        crashed.minus(crash).toMillis() / 1e3,
        drained.minus(crashed).toMillis() / 1e3,
        reported.minus(begin).toSeconds());
  }

  /** Sends a TTL report on the sender, and waits until the load balancer has applied it. */
  private static void reportTtl(String verb, String status) {
    StallCluster.put(cluster.sender(), "check/" + verb + "/service:job", "");
    Waiting.until(
        "the TTL report " + verb,
        () ->
            assertThat(cluster.balancer().getArray("/v1/health/checks/job"))
                .map(check -> check.required("Status").asText())
                .containsExactly(status));
  }

  /**
   * Starts a client that registers a service and then prints the HTTP status. Returns when the
   * daemon has received the request.
   */
  private static Unit startRegistration(String name) {
    Host sender = cluster.sender();
    Unit client =
        sender.unit(
            name,
            "TERM",
            Optional.empty(),
            "curl",
            "-sS",
            "-w%{http_code}",
            "-XPUT",
            "-d{\"Name\": \"" + name + "\", \"Port\": 9001}",
            "http://127.0.0.1:8500/v1/agent/service/register");
    client.start();
    awaitRegistered(name);
    return client;
  }

  private static void assertSurvivesSigkill(Unit registration, String name) {
    Waiting.until("the response", () -> assertThat(registration.isRunning()).isFalse());
    Unit daemon = cluster.sender().agent();
    daemon.close();
    daemon.start();
    assertThat(registration.log()).isEqualTo("200");
    awaitRegistered(name);
  }

  private static void awaitRegistered(String name) {
    cluster
        .sender()
        .enclosure()
        .runUntilDone("exec curl -sSf -m 30 \"http://127.0.0.1:8500/v1/agent/service/$1\"", name);
  }

  /** Ends the fault, and waits for current files and a green status. */
  private void recover(Host faulty, Trial trial, String times) {
    cluster.disk(faulty).resume();
    new ConfDir(faulty.seen("disk/conf")).awaitNodes("shop", "web", "web2", "web2");
    Waiting.until(
        "HAProxy's file",
        () ->
            assertThat(cluster.balancer().run("cat \"$1\"", haproxyFile()).lines())
                .filteredOn(line -> line.strip().startsWith("server web1:808"))
                .allMatch(line -> line.matches(".* (disabled|weight 0)\\b.*")));
    cluster.awaitInRotation(SPARED);
    assertThat(requests.answers()).as("responses by port").containsEntry("" + DRAINED, toDrained);
    cluster.restore();
    trial.report(
        "%s; %d of %d requests failed", times, requests.failures().size(), requests.count());
  }

  private static String haproxyFile() {
    return cluster.balancer().here("FOLDER/disk/serf.cfg");
  }

  private void awaitRequests(int number) {
    long goal = requests.count() + number;
    Waiting.until("more requests", () -> assertThat(requests.count()).isGreaterThan(goal));
  }
}
