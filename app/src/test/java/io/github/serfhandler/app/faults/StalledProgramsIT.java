package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.StallCluster.ALL;
import static io.github.serfhandler.app.faults.StallCluster.CRASHED;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.problem.ProblemCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.io.TempDir;

/**
 * Suspends or restarts the local programs on which the daemon depends: the reader of its log, and
 * the Serf agent. Each test has its own cluster, because it replaces or disturbs these programs.
 */
@Tag("long")
class StalledProgramsIT {
  private static final List<Integer> SURVIVORS =
      ALL.stream().filter(port -> port != CRASHED).toList();

  /**
   * Queries DNS without a pause. Prints a line for each response that lacks the given address, and
   * a dot for every 100 queries.
   */
  private static final String RESOLVER =
      """
      import itertools, socket, sys, time
      client = socket.socket(type=socket.SOCK_DGRAM)
      client.connect(("127.0.0.1", 8600))
      client.settimeout(60)
      for count, name in enumerate(itertools.cycle(sys.argv[2:]), 1):
          labels = b"".join(bytes([len(one)]) + one.encode() for one in name.split("."))
          client.send(bytes.fromhex("000101000001000000000000") + labels + bytes.fromhex("0000010001"))
          response = client.recv(4096)
          if socket.inet_aton(sys.argv[1]) not in response:
              print(time.strftime("%T"), name, "is missing, response code", response[3] & 15, flush=True)
          if count % 100 == 0:
              print(".", flush=True)
      """;

  @RegisterExtension final Programs programs = new Programs();
  private StallCluster cluster;

  @RegisterExtension
  final TestExecutionExceptionHandler logs =
      (context, thrown) -> {
        thrown.addSuppressed(new AssertionError(cluster.logs()));
        throw thrown;
      };

  @BeforeEach
  @Timeout(600)
  void start(@TempDir Path temp) throws IOException {
    cluster = new StallCluster(temp, programs);
    cluster.start();
  }

  @AfterEach
  void stop() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Fault("the log pipes of a web server and a load balancer are full")
  void failsOverWhileTheLogIsNotRead(Trial trial) {
    List<Host> faulty = List.of(cluster.sender(), cluster.balancer());
    List<Unit> readers = faulty.stream().map(StalledProgramsIT::logThroughPipe).toList();
    cluster.awaitInRotation(ALL);
    try (Requests requests = cluster.requests()) {
      readers.forEach(reader -> reader.signal("STOP"));
      for (Host host : faulty) {
        // dd fails as soon as the pipe has no room for another byte.
        String ignored =
            host.run(host.here("! yes '' | dd of=FOLDER/log.pipe bs=1 oflag=nonblock"));
      }
      Duration crash = requests.now();
      cluster.server(CRASHED).close();
      cluster.awaitInRotation(SURVIVORS);
      Duration failover = requests.now().minus(crash);
      for (Host host : faulty) {
        Waiting.until(
            "log_stalled on " + host.name(),
            () -> assertThat(cluster.isReported(ProblemCode.LOG_STALLED, host)).isTrue());
      }
      Duration reported = requests.now().minus(crash);
      // This change reaches daemons that are already waiting for their logs.
      cluster.server(CRASHED).start();
      cluster.awaitInRotation(ALL);

      readers.forEach(reader -> reader.signal("CONT"));
      cluster.awaitGreenStatus();
      trial.report(
          "out of DNS, the API and HAProxy %.1f s after a crash, reported after %d s; %d of %d requests failed",
          failover.toMillis() / 1e3,
          reported.toSeconds(),
          requests.failures().size(),
          requests.count());
    }
  }

  /** Restarts the daemon with a pipe as its log, and returns the program that reads the pipe. */
  private static Unit logThroughPipe(Host host) {
    String pipe = host.here("FOLDER/log.pipe");
    String ignored = host.run("exec mkfifo \"$1\"", pipe);
    Unit reader = host.unit("journal", "TERM", Optional.empty(), "cat", pipe);
    reader.start();
    host.agent().stop();
    List<String> command = new ArrayList<>(List.of("sh", "-c", "exec \"$@\" >\"$0\" 2>&1", pipe));
    command.addAll(Programs.command("agent", "--config=" + host.settings()));
    host.unit("piped", "TERM", Optional.empty(), command.toArray(String[]::new)).start();
    reader.awaitLog("DNS server listening");
    return reader;
  }

  @Fault("the local Serf agent hangs while an instance crashes")
  void appliesLocalChecksWhileSerfHangs(Trial trial) {
    Host host = cluster.sender();
    awaitCurrentView(host);
    host.serf().signal("STOP");
    Waiting.until("an aged view", () -> assertThat(lastContact(host)).isPositive());
    long crash = System.nanoTime();
    cluster.server(CRASHED).close();
    Waiting.until(
        "the node's own DNS",
        () ->
            assertThat(StallCluster.portsInDns(host))
                .containsExactlyInAnyOrderElementsOf(SURVIVORS));
    double seconds = (System.nanoTime() - crash) / 1e9;
    assertThat(lastContact(host)).isPositive();

    host.serf().signal("CONT");
    awaitCurrentView(host);
    cluster.awaitInRotation(SURVIVORS);
    trial.report(
        "out of the node's own DNS after %.1f s; X-Consul-LastContact was above 0, and 0 afterwards",
        seconds);
  }

  private static void awaitCurrentView(Host host) {
    Waiting.until("a current view", () -> assertThat(lastContact(host)).isZero());
  }

  private static long lastContact(Host host) {
    String headers =
        host.run("exec curl -sSf -m 30 -D - -o /dev/null 127.0.0.1:8500/v1/health/service/web");
    return Long.parseLong(headers.replaceFirst("(?is).*X-Consul-LastContact: *(\\d+).*", "$1"));
  }

  @Fault("the local Serf agent restarts while DNS is queried for local services")
  void keepsLocalServicesWhileSerfRestarts(Trial trial) {
    Host host = cluster.sender();
    StallCluster.put(host, "service/register", "{\"Name\": \"job\", \"Port\": 9000}");
    awaitTags(host);
    Unit resolver =
        host.unit(
            "resolver",
            "TERM",
            Optional.empty(),
            "python3",
            "-c",
            RESOLVER,
            host.address(),
            "web.service.shop.serf",
            "job.service.shop.serf");
    resolver.start();
    resolver.awaitLog(".\n");
    int restarts = 30;
    for (int i = 0; i < restarts; i++) {
      switch (i % 3) {
        case 0 -> host.serf().stop();
        case 1 -> host.serf().close();
        default -> {
          String ignored = host.run("exec serf leave");
          host.serf().close();
        }
      }
      Moment.within(Duration.ofMillis(500), trial.random());
      host.serf().start();
      // Half of the restarts interrupt the daemon while it is still restoring the tags.
      if (i % 2 == 0) {
        awaitTags(host);
      } else {
        host.enclosure().runUntilDone("exec serf info");
      }
      Moment.within(Duration.ofMillis(500), trial.random());
      assertThat(resolver.log().lines().filter(line -> !line.equals(".")).limit(10))
          .as("wrong responses after restart %d", i)
          .isEmpty();
    }
    cluster.awaitInRotation(ALL);
    assertThat(resolver.isRunning()).as("whether the resolver runs").isTrue();
    resolver.close();
    List<String> lines = resolver.log().lines().toList();
    assertThat(lines).containsOnly(".");
    trial.report("%d restarts, %d queries, no service missing", restarts, lines.size() * 100);
  }

  private static void awaitTags(Host host) {
    host.enclosure().runUntilDone("serf members -name \"$1\" | grep -q shop/job", host.name());
  }
}
