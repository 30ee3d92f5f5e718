package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Restarts all processes of a kind repeatedly, at the same time and in random order. */
class StormIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @Fault("restart storm of all Serf agents")
  void allNodesAreInSyncAfterRestartsOfAllSerfAgents(Trial trial) throws Exception {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start(names(trial));
    int storms = trial.rounds(1, 12);
    int restarts = 0;
    try (FileWatch watch = cluster.watch()) {
      watch.allowOldPorts();
      cluster.allowMissing(watch, nodes);
      for (int i = 0; i < storms; i++) {
        List<SerfNode> order = new ArrayList<>(nodes);
        order.addAll(nodes.subList(0, random.nextInt(3)));
        Collections.shuffle(order, random);
        restarts += order.size();
        CompletableFuture<Void> storm = sideBySide(order, SerfNode::restart);
        publishUntilOneHolds(cluster, nodes, random);
        storm.get();
        join(nodes);
        // A change made after the restarts shows that each daemon has reconnected to its Serf
        // agent.
        nodes.forEach(cluster::movePort);
        // Twice, so that all agents also learn what the first one received last. A few gossip
        // messages can miss a node, which then waits for the next full exchange.
        join(nodes);
        join(nodes);
        publishUntilOneHolds(cluster, nodes, random);
        cluster.assertConverged();
      }
      watch.assertNoErrors();
      trial.report(
          "%d storms of %d restarts, %d updates in and after them, none lost; %d file versions read,"
              + " none incomplete; the same files on all nodes after each",
          storms, restarts, cluster.updates(), watch.contents());
    }
  }

  @Fault("restart storm of all serf-handler daemons")
  void allNodesAreInSyncAfterRestartsOfAllPrograms(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start(names(trial));
    int storms = trial.rounds(1, 12);
    int restarts = 0;
    try (FileWatch watch = cluster.watch()) {
      for (int i = 0; i < storms; i++) {
        List<SerfNode> order = new ArrayList<>(nodes);
        order.addAll(nodes.subList(0, random.nextInt(3)));
        Collections.shuffle(order, random);
        for (SerfNode node : order) {
          restarts++;
          if (random.nextBoolean()) {
            cluster.kill(node);
          } else {
            PackagedProgram program = cluster.program(node);
            // A process that is still starting is killed by the signal itself, or the JVM fails to
            // initialize.
            if (program.terminate() != 1 || !program.out().contains("initialization of VM")) {
              assertThat(program.status()).isIn(0, 143);
            }
          }
          PackagedProgram ignored = cluster.handle(node);
          Moment.within(Duration.ofMillis(50), random);
          if (random.nextInt(3) == 0 && nodes.get(0).isRunning()) {
            cluster.movePort(nodes.get(0));
          }
        }
        cluster.revive(watch);
        publishUntilOneHolds(cluster, nodes, random);
      }
      cluster.revive(watch);
      cluster.assertConverged();
      watch.assertNoErrors();
      trial.report(
          "%d storms of %d restarts, %d updates meanwhile, none lost; %d file versions read, none"
              + " incomplete or older, no node missing; the same files on all nodes; %d crashes of"
              + " Serf",
          storms, restarts, cluster.updates(), watch.contents(), cluster.crashes());
    }
  }

  private static String[] names(Trial trial) {
    return Stream.of("a", "b", "c", "d", "e").limit(trial.rounds(3, 5)).toArray(String[]::new);
  }

  /** Each agent exchanges its state with the first one. */
  private static void join(List<SerfNode> nodes) {
    nodes.stream().skip(1).forEach(node -> node.join(nodes.get(0)));
  }

  /**
   * Republishes an update until one node has applied it. An event that no node receives is lost,
   * but an update that one node has applied must reach all of them.
   */
  private static void publishUntilOneHolds(
      FaultCluster cluster, List<SerfNode> nodes, Random random) {
    Update update = cluster.next(random);
    Waiting.until(
        update.toString(),
        () -> {
          send(nodes.get(random.nextInt(nodes.size())), update);
          assertThat(nodes)
              .anyMatch(node ->
                  ConfigCluster.file(update).equals(cluster.file(node, update.key().name())));
        });
  }

  private static void send(SerfNode by, Update update) {
    try {
      ConfigCluster.publish(by, update);
    } catch (SerfException e) {
      // This agent is down; the caller checks whether any node has the update, and sends it again.
      assertThat(e.getMessage()).contains(by.rpcAddr());
    }
  }

  private static CompletableFuture<Void> sideBySide(List<SerfNode> order, Consumer<SerfNode> what) {
    ExecutorService threads = Executors.newFixedThreadPool(3);
    CompletableFuture<Void> all =
        CompletableFuture.allOf(
            order.stream()
                .distinct()
                .map(node ->
                    CompletableFuture.runAsync(
                        () -> order.stream().filter(other -> other.equals(node)).forEach(what),
                        threads))
                .toArray(CompletableFuture<?>[]::new));
    threads.shutdown();
    return all;
  }
}
