package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stops and continues serf-handler and its Serf agent with SIGSTOP and SIGCONT at random moments.
 */
class StoppedIT {
  private static final String DROPS = "Dropping event to";
  private static final int FLOOD_STEP = 100;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @Fault("SIGSTOP of serf-handler agent")
  void losesNothingWhenTheProgramIsStopped(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start("a", "b", "c");
    int stops = trial.rounds(6, 80);
    try (FileWatch watch = cluster.watch()) {
      for (int i = 0; i < stops; i++) {
        // Sometimes all daemons are stopped at once. Their unread events are buffered.
        int first = random.nextInt(3);
        List<SerfNode> stopped = nodes.subList(first, first + 1 + random.nextInt(3 - first));
        stopped.forEach(node -> signal(cluster, node, "STOP"));
        for (int j = random.nextInt(5); j >= 0; j--) {
          cluster.change(nodes.get(random.nextInt(3)), random);
        }
        Moment.within(Duration.ofMillis(100), random);
        stopped.forEach(node -> signal(cluster, node, "CONT"));
        Moment.within(Duration.ofMillis(50), random);
      }
      cluster.assertConverged();
      watch.assertNoErrors();
      trial.report(
          "%d stops, %d updates, none lost; %d file versions read, none incomplete or older, no node"
              + " missing",
          stops, cluster.updates(), watch.contents());
    }
  }

  private static void signal(FaultCluster cluster, SerfNode node, String name) {
    PackagedProgram ignored = cluster.program(node).signal(name);
  }

  @Fault("a client that stops reading the event stream")
  void otherClientsContinueWhenOneStopsReading(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start("a", "b");
    SerfNode node = nodes.get(0);
    ConfDir otherConf = new ConfDir(temp.resolve("other"));
    PackagedProgram other =
        programs
            .start("agent", "--rpc-addr=" + node.rpcAddr(), "--log-level=debug", otherConf.option())
            .awaitErr("listening to user events and queries");
    int rounds = trial.rounds(1, 3);
    long events = 0;
    try (FileWatch watch = cluster.watch()) {
      for (int i = 0; i < rounds; i++) {
        signal(cluster, node, "STOP");
        events += flood(node, drops(node));
        // An event that the stopped client misses, and that all others receive at once.
        Update update = cluster.next(random);
        ConfigCluster.publish(node, update);
        cluster.movePort(node);
        Waiting.until(
            "the other client",
            () ->
                assertThat(otherConf.text("p/" + update.key().name() + ".json"))
                    .isEqualTo(ConfigCluster.file(update)));
        signal(cluster, node, "CONT");
        cluster.assertConverged();
      }
      watch.assertNoErrors();
      assertThat(node.isRunning()).isTrue();
      assertThat(other.isRunning()).isTrue();
      trial.report(
          "%d stops, %d user events, of which Serf dropped %d for the client that did not read; the"
              + " Serf agent and its other client continued, %d updates, none lost",
          rounds, events, drops(node), cluster.updates());
    }
  }

  /** Sends user events until Serf has dropped some for a client that does not read. */
  private static long flood(SerfNode node, long dropsBefore) {
    SerfClientOptions options = SerfClientOptions.builder().address(node.rpc()).build();
    Payload payload = Payload.ofText("y".repeat(8000));
    long[] sent = {0};
    try (SerfClient client = SerfClient.open(options)) {
      Waiting.until(
          "Serf to drop events",
          () -> {
            for (int i = 0; i < FLOOD_STEP; i++) {
              client.event("noise", payload, false);
            }
            sent[0] += FLOOD_STEP;
            assertThat(drops(node)).isGreaterThan(dropsBefore + FLOOD_STEP);
          });
    }
    return sent[0];
  }

  private static long drops(SerfNode node) {
    return node.log().lines().filter(line -> line.contains(DROPS)).count();
  }

  @Fault("SIGSTOP of the Serf agent")
  void losesNothingWhenTheSerfAgentIsStopped(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster =
        new FaultCluster(
            serf,
            programs,
            temp,
            "--config-sync-max=5s",
            "--poll-members-max=1s",
            "--rpc-timeout=200ms");
    List<SerfNode> nodes = cluster.start("a", "b", "c");
    SerfNode witness = nodes.get(2);
    int stops = trial.rounds(3, 12);
    int failures = 0;
    try (FileWatch watch = cluster.watch()) {
      cluster.allowMissing(watch, nodes.subList(0, 2));
      for (int i = 0; i < stops; i++) {
        SerfNode victim = nodes.get(random.nextInt(2));
        boolean untilFailed = trial.isFull() && i % 3 == 2;
        if (untilFailed) {
          // Otherwise the node could still be marked as failed from the previous stop.
          serf.awaitAllAlive(nodes.toArray(SerfNode[]::new));
        }
        victim.pause();
        for (int j = random.nextInt(4); j >= 0; j--) {
          cluster.change(witness, random);
        }
        if (untilFailed) {
          nodes.stream()
              .filter(other -> !other.equals(victim))
              .forEach(other -> other.awaitStatus(victim, "failed"));
          failures++;
        } else {
          Moment.within(Duration.ofMillis(trial.isFull() ? 6_000 : 600), random);
        }
        victim.resume();
        Moment.within(Duration.ofMillis(100), random);
      }
      serf.awaitAllAlive(nodes.toArray(SerfNode[]::new));
      cluster.assertConverged();
      watch.assertNoErrors();
      trial.report(
          "%d stops, %d of them until the other nodes marked it as failed; %d updates, none lost; %d"
              + " file versions read, none incomplete or older",
          stops, failures, cluster.updates(), watch.contents());
    }
  }
}
