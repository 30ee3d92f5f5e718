package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.problem.Problem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/**
 * Alternates overlapping faults with quiet periods, for {@code -Dfaults.minutes}. The seed
 * determines the whole schedule. Progress is written to {@code target/soak.log}, and the logs of
 * the nodes and the histograms of their heaps are kept after a failure. {@code -Dfaults.types}
 * replaces the random choice of each round with a comma-separated list of {@link SoakFault.Type}s.
 *
 * <p>The test runs 12 nodes in two zones, with checks every 2 s and {@code --soak=1s}. Its power
 * losses keep unflushed writes. After each round, all nodes must agree, no acknowledged write may
 * be lost, no daemon may have exited by itself, and {@code status} must be green. Traffic must
 * return to within 25 % of its idle level, and requests must no longer fail.
 *
 * <p>Each load balancer's daemon levels off at about 110 MiB. From the first third's maximum to the
 * last third's minimum, it may gain 256 KiB of live heap, 8 MiB of resident memory, two threads and
 * two file descriptors. This excludes compiled code, which is limited to 16 MiB. Runs of less than
 * 30 minutes skip this check.
 */
@Tag("long")
class SoakIT {
  private static final Path LOG = Path.of("target", "soak.log");
  private static final int FAULTS_PER_ROUND = 4;
  private static final int KEYS = 6;

  /**
   * The faults and writes of a round start within this time, and a fault lasts at most this long.
   */
  private static final Duration SPAN = Duration.ofSeconds(45);

  /** Exceeds the time after which a node rolls back an update whose end it has missed. */
  private static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(8);

  /** A shorter run cannot tell a leak from warm-up, or from threads that come and go. */
  private static final Duration MIN_LENGTH_FOR_GROWTH = Duration.ofMinutes(30);

  @RegisterExtension static final Programs PROGRAMS = new Programs();

  private final SoakWrites writes = new SoakWrites();
  private final SoakUsage usage = new SoakUsage();
  private final List<CompletableFuture<Void>> scheduled = new ArrayList<>();
  private SoakCluster cluster;
  private Random random;
  private int faultCount;
  private volatile boolean isRotationPending;

  @Fault("overlapping faults, writes, rolling updates and key rotations on 12 nodes in two zones")
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void recoversFromOverlappingFaults(
      Trial trial, @TempDir(cleanup = CleanupMode.ON_SUCCESS) Path temp) throws IOException {
    Duration length = Duration.ofMinutes(Long.getLong("faults.minutes", 1));
    Files.writeString(LOG, "seed " + trial.seed() + ", files in " + temp + "\n");
    random = trial.random();
    try (SoakCluster started = new SoakCluster(temp, PROGRAMS)) {
      cluster = started;
      cluster.start();
      writes
          .publish(cluster.hosts().get(0), SoakWrites.ROLLING_KEY, "first", "", "--wait")
          .assertDone();
      awaitAgreement();
      awaitGreenStatus();
      SoakUsage.Traffic idle = measureIdleTraffic();
      fillDuplicateFilters(idle);
      long begin = System.nanoTime();
      int round = 0;
      do {
        round++;
        causeFaults(round);
        awaitRecovery(idle, round, temp);
      } while (System.nanoTime() - begin < length.toNanos());
      if (length.compareTo(MIN_LENGTH_FOR_GROWTH) >= 0) {
        usage.assertNoGrowth();
      }
      trial.report(
          "seed %d, %d minutes, %d faults, %d acknowledged writes, none lost; %d of %d requests failed, none in a quiet period",
          trial.seed(),
          Duration.ofNanos(System.nanoTime() - begin).toMinutes(),
          faultCount,
          writes.acknowledged(),
          failedRequests(),
          cluster.clients().stream().mapToLong(Requests::count).sum());
    }
  }

  /**
   * Takes the lowest of three measurements, because the traffic of the start may not have ended.
   */
  private SoakUsage.Traffic measureIdleTraffic() throws IOException {
    List<SoakUsage.Traffic> measured =
        List.of(SoakUsage.traffic(cluster), SoakUsage.traffic(cluster), SoakUsage.traffic(cluster));
    log("idle: " + measured + "; failed requests: " + failedRequests());
    return Collections.min(measured, Comparator.comparingDouble(SoakUsage.Traffic::udpPackets));
  }

  /**
   * Fills each daemon's duplicate filter with invalid digests, which the daemons otherwise ignore.
   *
   * <p>The filter holds the user events of the last 512 Lamport times, about 300 KiB in this test.
   * The faults alone need eight rounds to fill it, which would look like a leak. The digests have
   * about the same total size as the events that replace them. Other events would also stay in the
   * API's list of events.
   */
  private void fillDuplicateFilters(SoakUsage.Traffic idle) {
    String ignored =
        cluster
            .hosts()
            .get(0)
            .run(
                "for i in $(seq 512); do serf event -coalesce=false config_digest \"$1\"; done",
                "x".repeat(440));
    await("idle traffic", () -> SoakUsage.traffic(cluster).assertIsNear(idle));
  }

  /**
   * Runs the faults of one round. One of them outlasts the others, until {@code status} reports it.
   */
  private void causeFaults(int round) {
    log("round " + round);
    List<WebHost> spared = shuffled(cluster.webs());
    List<SoakFault> faults = new ArrayList<>();
    List<SoakFault.Type> types = chooseTypes();
    faultCount += types.size();
    for (SoakFault.Type type : types) {
      WebHost victim =
          spared.stream()
              .filter(web -> !type.endsDaemon() || !cluster.balancers().contains(web.host()))
              .findFirst()
              .orElseThrow();
      spared.remove(victim);
      faults.add(SoakFault.of(type, victim, cluster));
    }
    SoakFault lasting = faults.remove(0);
    schedule(() -> cause(lasting));
    for (SoakFault fault : faults) {
      Duration duration = partOf(SPAN);
      schedule(() -> {
        cause(fault);
        Moment.after(duration);
        repair(fault);
      });
    }
    List<CompletableFuture<Void>> faultsOnly = List.copyOf(scheduled);
    scheduleWrites(round);
    Host operator = spared.get(0).host();
    scheduleMaintenance(round, operator);
    // A command that needs a stalled disk ends only after the repair.
    boolean blocksCommands = types.get(0) == SoakFault.Type.STALLED_DISK;
    (blocksCommands ? faultsOnly : scheduled).forEach(CompletableFuture::join);
    await(
        "the report of " + lasting.name(),
        () -> assertThat(alarms(operator)).anyMatch(lasting.isReported()));
    repair(lasting);
    scheduled.forEach(CompletableFuture::join);
    scheduled.clear();
  }

  private List<SoakFault.Type> chooseTypes() {
    String named = System.getProperty("faults.types", "");
    return named.isEmpty()
        ? shuffled(List.of(SoakFault.Type.values())).subList(0, FAULTS_PER_ROUND)
        : Stream.of(named.split(",", -1)).map(SoakFault.Type::valueOf).toList();
  }

  private void scheduleWrites(int round) {
    List<Host> hosts = shuffled(cluster.hosts());
    for (int i = 0; i < KEYS; i++) {
      Host host = hosts.get(i);
      String key = "key" + i;
      // Half of the values are too large for gossip.
      byte[] bytes = new byte[i % 2 * 20_000];
      random.nextBytes(bytes);
      String padding = HexFormat.of().formatHex(bytes);
      schedule(() ->
          log(
              key
                  + " on "
                  + host.name()
                  + ": "
                  + writes.publish(host, key, "round" + round, padding)));
    }
    for (Host host : hosts) {
      if (random.nextInt(4) == 0) {
        schedule(() -> log("deregistration on " + host.name() + ": " + writes.deregister(host)));
      } else {
        schedule(() ->
            log("registration on " + host.name() + ": " + writes.register(host, 9000 + round)));
      }
    }
  }

  /**
   * Every fourth round rotates the keys, and the others run a rolling update, one of them with a
   * bad value.
   */
  private void scheduleMaintenance(int round, Host host) {
    // An early start lets the faults interrupt the command, which might otherwise refuse to begin.
    Duration delay = partOf(SPAN.dividedBy(4));
    String value = (round % 4 == 3 ? "bad" : "round") + round;
    if (round % 4 == 2) {
      schedule(delay, () -> rotateKeys(host));
    } else {
      schedule(
          delay,
          () ->
              log(
                  "rolling update on "
                      + host.name()
                      + ": "
                      + writes.publish(
                          host,
                          SoakWrites.ROLLING_KEY,
                          value,
                          "",
                          "--rolling",
                          "--soak=1s",
                          "--timeout=20s")));
    }
  }

  private void rotateKeys(Host host) {
    Host.Output output = host.command("rotate-keys");
    isRotationPending = output.status() != 0;
    log("key rotation on " + host.name() + ": " + output);
  }

  private void awaitRecovery(SoakUsage.Traffic idle, int round, Path temp) throws IOException {
    awaitAgreement();
    long failed = failedRequests();
    if (isRotationPending) {
      // This is the documented remedy for an interrupted rotation.
      rotateKeys(cluster.hosts().get(0));
      assertThat(isRotationPending).as("whether the rotation failed without a fault").isFalse();
    }
    await("idle traffic", () -> SoakUsage.traffic(cluster).assertIsNear(idle));
    for (Host host : cluster.balancers()) {
      usage.sample(host, temp.resolve("heap-" + host.name() + "-" + round + ".txt"));
    }
    awaitGreenStatus();
    writes.assertAgreed(cluster.hosts());
    assertThat(failedRequests() - failed).as("failed requests in a quiet period").isZero();
    assertThat(cluster.hosts())
        .filteredOn(host -> host.agent().crashes() > 0)
        .map(Host::name)
        .as("nodes whose daemon has exited by itself")
        .isEmpty();
    log("failed requests so far: " + cluster.clients().stream().map(Requests::reasons).toList());
    log(usage.toString());
  }

  private void awaitAgreement() {
    await("all instances", cluster::assertAllInRotation);
    await("all writes", () -> writes.assertAgreed(cluster.hosts()));
    String[] responses = cluster.webs().stream().map(WebHost::answer).toArray(String[]::new);
    RoutineCluster.together(cluster.clients(), clients -> clients.awaitOnly(responses));
  }

  private void awaitGreenStatus() {
    await(
        "a green status",
        () ->
            cluster
                .hosts()
                .forEach(
                    host -> assertThat(alarms(host)).as("status on " + host.name()).isEmpty()));
  }

  private static List<Problem> alarms(Host host) {
    return Views.status(host).stream()
        .filter(problem -> problem.severity() != Problem.Severity.NOTE)
        .toList();
  }

  private long failedRequests() {
    return cluster.clients().stream().mapToLong(clients -> clients.failures().size()).sum();
  }

  private static void await(String what, ThrowingRunnable assertion) {
    Awaitility.await(what)
        .atMost(RECOVERY_TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofSeconds(3))
        .conditionEvaluationListener(result ->
            log(
                result.isSatisfied()
                    ? what + " after " + result.getElapsedTimeInMS() / 1000 + " s"
                    : "waiting: " + result.getDescription()))
        .untilAsserted(assertion);
  }

  private static void cause(SoakFault fault) {
    fault.cause().run();
    log("caused " + fault.name());
  }

  private static void repair(SoakFault fault) {
    fault.repair().run();
    log("repaired " + fault.name());
  }

  private void schedule(Runnable action) {
    schedule(partOf(SPAN), action);
  }

  private void schedule(Duration delay, Runnable action) {
    Executor later =
        CompletableFuture.delayedExecutor(
            delay.toMillis(), TimeUnit.MILLISECONDS, task -> new Thread(task).start());
    scheduled.add(CompletableFuture.runAsync(action, later));
  }

  private Duration partOf(Duration span) {
    return Duration.ofMillis(random.nextLong(span.toMillis()));
  }

  private <T> List<T> shuffled(List<T> items) {
    List<T> copy = new ArrayList<>(items);
    Collections.shuffle(copy, random);
    return copy;
  }

  private static void log(String text) {
    String line =
        Instant.now().truncatedTo(ChronoUnit.SECONDS) + " " + text.replaceAll("\\s+", " ") + "\n";
    try {
      Path ignored = Files.writeString(LOG, line, StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
