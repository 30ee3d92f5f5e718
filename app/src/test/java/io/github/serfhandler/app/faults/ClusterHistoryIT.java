package io.github.serfhandler.app.faults;

import static io.github.serfhandler.app.faults.HistoryClients.pick;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.faults.ClusterHistory.Violation;
import io.github.serfhandler.app.faults.ClusterHistoryNodes.PeerPort;
import io.github.serfhandler.app.faults.ClusterHistoryNodes.Restart;
import io.github.serfhandler.testkit.SerfCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a stale node never undoes a newer write: among connected nodes, a write that begins 5
 * s after the previous one was acknowledged is what all nodes end up with. {@link Violation} lists
 * what else is checked. A run reports all its violations by kind.
 *
 * <p>Clients write continuously on three nodes. In each round, one node stops and misses writes,
 * commits and purges. It returns with its own, an old or an empty disk, and gets writes as soon as
 * its API responds. Rolling updates and a revert follow.
 *
 * <p>{@code -Dfaults.writes=N} sets the number of judged writes, {@code -Dfaults.keys=N} the number
 * of clients per cluster, and {@code -Dfaults.clusters=N} the number of concurrent clusters. The
 * seed chooses the settings, operations and faults, but not their timing. The logs are in {@code
 * target/cluster-history/SEED}, and name a seed for each cluster that repeats it first.
 */
@Tag("long")
class ClusterHistoryIT {
  /** Each client writes every 5 s, and gossip carries about ten messages per second. */
  private static final int KEYS_FOR_GOSSIP = 20;

  private static final int KEYS_WRITTEN_AT_START = 10;

  private interface Task {
    void run() throws Exception;
  }

  private interface KeyTask {
    void run(ClusterHistoryKey key) throws Exception;
  }

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final AtomicInteger clusters = new AtomicInteger();
  private final AtomicInteger restarts = new AtomicInteger();

  @Fault("writes on three nodes that return with old or empty disks")
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void staleNodesNeverUndoNewerWrites(Trial trial) throws Exception {
    int wanted = Integer.getInteger("faults.writes", trial.rounds(50, 1_000));
    Path logs = Path.of("target", "cluster-history", String.valueOf(trial.seed())).toAbsolutePath();
    ClusterHistory history = new ClusterHistory(logs);
    // The limit on restarts ends a run in which the nodes refuse the writes.
    BooleanSupplier isDone =
        () -> restarts.get() >= 2 && (history.judged() >= wanted || restarts.get() > wanted / 20);
    int keys = Integer.getInteger("faults.keys", trial.rounds(6, KEYS_FOR_GOSSIP));
    Task runClusters =
        () -> {
          while (!isDone.getAsBoolean()) {
            int number = clusters.getAndIncrement();
            new Cluster("c" + number, trial.seed() + number * 1_000_003L, keys, history)
                .run(isDone);
          }
        };
    try {
      await(
          Stream.generate(() -> runClusters)
              .limit(Integer.getInteger("faults.clusters", 1))
              .map(this::start)
              .toList());
    } finally {
      threads.shutdownNow();
      trial.report(
          "%s, %d restarts in %d clusters", history.summary(), restarts.get(), clusters.get());
      System.out.println(trial.result());
      history.failures().forEach(System.out::println);
    }
    assertThat(history.failures()).as("violations; see %s", logs).isEmpty();
    assertThat(history.judged()).as("judged writes").isGreaterThanOrEqualTo(wanted);
  }

  private Future<?> start(Task task) {
    return threads.submit(() -> {
      task.run();
      return true;
    });
  }

  private List<Future<?>> startEach(List<ClusterHistoryKey> keys, KeyTask task) {
    return keys.stream().<Future<?>>map(key -> start(() -> task.run(key))).toList();
  }

  private static void await(List<? extends Future<?>> tasks) throws Exception {
    for (Future<?> task : tasks) {
      task.get();
    }
  }

  /** The rounds of one cluster, one for each kind of restart. */
  private final class Cluster {
    private final Random random;
    private final Path folder;
    private final ClusterHistoryNodes nodes;
    private final ClusterHistorySource source;
    private final ClusterHistoryPurges purges;
    private final List<ClusterHistoryKey> busyKeys = new ArrayList<>();
    private final List<ClusterHistoryKey> startKeys = new ArrayList<>();
    private final ClusterHistoryKey rollingKey;
    private volatile boolean isRunning = true;

    Cluster(String name, long seed, int wantedKeys, ClusterHistory history) throws IOException {
      history.log("cluster %s: seed %d".formatted(name, seed));
      random = new Random(new SplittableRandom(seed).nextLong());
      folder = Files.createDirectory(temp.resolve(name));
      nodes = new ClusterHistoryNodes(name, serf, programs, folder, history, fork());
      source = new ClusterHistorySource(nodes, folder, fork());
      purges = new ClusterHistoryPurges(nodes);
      for (int i = 0; i < KEYS_WRITTEN_AT_START; i++) {
        startKeys.add(
            new ClusterHistoryKey(
                name + "start" + i,
                /* isPair= */ i % 2 == 0,
                /* commandPercentage= */ 30,
                nodes,
                fork()));
      }
      rollingKey =
          new ClusterHistoryKey(
              name + "rolling", /* isPair= */ false, /* commandPercentage= */ 30, nodes, fork());
      int keys =
          nodes.peerPort == PeerPort.DISABLED ? Math.min(wantedKeys, KEYS_FOR_GOSSIP) : wantedKeys;
      Random seeds = fork();
      for (int i = 0; i < keys; i++) {
        // Each command sends several queries, so the number of their clients is constant.
        int commandPercentage = i < KEYS_FOR_GOSSIP ? 15 : 0;
        busyKeys.add(
            new ClusterHistoryKey(
                name + "busy" + i,
                /* isPair= */ i % 2 == 0,
                commandPercentage,
                nodes,
                new Random(seeds.nextLong())));
      }
    }

    private Random fork() {
      return new Random(random.nextLong());
    }

    void run(BooleanSupplier isDone) throws Exception {
      nodes.running().forEach(ClusterHistoryNode::start);
      nodes.running().forEach(ClusterHistoryNode::awaitApi);
      List<Future<?>> clients = startEach(busyKeys, key -> key.writeWhile(() -> isRunning));
      await(startEach(startKeys, ClusterHistoryKey::put));
      await(startEach(startKeys, key -> key.judge(Violation.WRITE_LOST)));
      source.judge(Violation.COMMIT_LOST);
      Future<?> observer = start(this::observeSource);
      nodes.running().forEach(ClusterHistoryNode::copyDisk);
      for (Restart restart : schedule()) {
        if (!isDone.getAsBoolean()) {
          runRound(restart);
          restarts.incrementAndGet();
        }
      }
      isRunning = false;
      await(clients);
      observer.get();
      for (List<ClusterHistoryKey> keys : List.of(busyKeys, startKeys, List.of(rollingKey))) {
        await(startEach(keys, key -> key.judge(Violation.WRITE_LOST)));
      }
      source.judge(Violation.COMMIT_LOST);
      purges.checkConfirmed();
      for (ClusterHistoryNode node : nodes.running()) {
        node.stop("KILL");
        node.serf.kill();
      }
    }

    /** Returns all kinds of restarts. The first two include an empty and an old disk. */
    private List<Restart> schedule() {
      List<Restart> empty = new ArrayList<>(List.of(Restart.EMPTY_DISK, Restart.NEW_MACHINE));
      Collections.shuffle(empty, random);
      List<Restart> all =
          new ArrayList<>(List.of(empty.get(0), Restart.OLD_DISK, empty.get(1), Restart.SAME_DISK));
      Collections.shuffle(all.subList(0, 2), random);
      Collections.shuffle(all.subList(2, 4), random);
      return all;
    }

    private void observeSource() throws InterruptedException {
      while (isRunning) {
        source.observe();
        TimeUnit.MILLISECONDS.sleep(500);
      }
    }

    private void runRound(Restart restart) throws Exception {
      ClusterHistoryNode stopped = pick(nodes.running(), random);
      nodes.stop(stopped, restart);
      source.forget(stopped);
      List<Future<?>> missed = startEach(startKeys, this::writeDuringOutage);
      rollingKey.put();
      source.replacePassword(purges);
      await(missed);

      ClusterHistoryNode started = nodes.start(stopped, restart);
      List<Future<?>> writes = startEach(startKeys, key -> writeAfterStart(key, started));
      ClusterHistoryRollout updates = new ClusterHistoryRollout(rollingKey, nodes, folder);
      // Even the shortest run restores an old disk, and thus includes a repair.
      Future<?> rollout =
          start(restart == Restart.OLD_DISK ? updates::runWithRepair : updates::runAtRandom);
      await(writes);
      source.pullOutdatedCommit();
      purges.confirm(pick(nodes.running(), random));
      source.revert();
      rollout.get();
      if (restart == Restart.NEW_MACHINE) {
        started.copyDisk();
      }
    }

    private void writeDuringOutage(ClusterHistoryKey key) throws InterruptedException {
      ClusterHistoryNode node = pick(nodes.running(), key.random);
      if (key.random.nextInt(6) == 0) {
        key.purge(node, purges);
      } else {
        key.write(node, key.nextWrite());
      }
      key.awaitInterval();
      key.judge(Violation.WRITE_LOST);
    }

    private void writeAfterStart(ClusterHistoryKey key, ClusterHistoryNode node)
        throws InterruptedException {
      if (key.random.nextBoolean()) {
        key.checkExistence(node);
      }
      // The other keys show that the node's old values do not return.
      if (key.random.nextInt(5) > 0) {
        key.write(node, key.nextWrite());
        key.awaitInterval();
        key.judge(Violation.WRITE_AFTER_START_LOST);
      } else {
        key.judge(Violation.WRITE_LOST);
      }
    }
  }
}
