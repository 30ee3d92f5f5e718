package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.system.ConfDir;
import io.github.serfhandler.app.system.ConfigCluster;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Kills serf-handler and its Serf agent at random moments during many changes. */
class KilledIT {
  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  @Fault("SIGKILL of serf-handler agent")
  void losesNothingWhenTheProgramIsKilled(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start("a", "b", "c");
    // An update that no node has received is lost with its event. This node is never killed.
    SerfNode witness = nodes.get(2);
    int kills = trial.rounds(4, 60);
    int receiving = 0;
    String left;
    try (FileWatch watch = cluster.watch()) {
      for (int i = 0; i < kills; i++) {
        SerfNode victim = nodes.get(random.nextInt(2));
        if (i % 2 == 0) {
          // Otherwise most daemons would be killed during startup.
          cluster.awaitListening(victim);
        }
        for (int j = random.nextInt(12); j >= 0; j--) {
          cluster.change(witness, random);
        }
        Moment.within(Duration.ofMillis(10), random);
        receiving += cluster.isListening(victim) ? 1 : 0;
        cluster.kill(victim);
        cluster.revive(watch);
        PackagedProgram ignored = cluster.handle(victim);
      }
      cluster.revive(watch);
      cluster.assertConverged();
      left = sweep(cluster, nodes.subList(0, 2), random, watch);
      watch.assertNoErrors();
      assertThat(receiving).as("kills while the daemon was receiving events").isPositive();
      trial.report(
          "%d kills, %d of them while the daemon was receiving events; %d updates, none lost; %d reads of %d file versions, none incomplete or older, no node missing; %s; %d crashes of"
              + " Serf",
          kills,
          receiving,
          cluster.updates(),
          watch.reads(),
          watch.contents(),
          left,
          cluster.crashes());
    }
  }

  /**
   * Adds temporary files to those that the killed daemons left, ages all of them by more than an
   * hour, and returns a summary with their number.
   */
  private static String sweep(
      FaultCluster cluster, List<SerfNode> victims, Random random, FileWatch watch) {
    int left = 0;
    int planted = 0;
    for (SerfNode victim : victims) {
      cluster.kill(victim);
      left += cluster.remains(victim).temporary().size();
      planted += cluster.remains(victim).plant("", "p");
      cluster.remains(victim).age();
    }
    cluster.revive(watch);
    for (SerfNode victim : victims) {
      PackagedProgram ignored = cluster.handle(victim);
    }
    victims.forEach(cluster::awaitListening);
    for (SerfNode victim : victims) {
      cluster.movePort(victim);
      for (int i = 0; i < 3 * FaultCluster.KEYS; i++) {
        ConfigCluster.publish(victim, cluster.next(random));
      }
    }
    cluster.assertConverged();
    for (SerfNode victim : victims) {
      Waiting.until(
          "no temporary files",
          () -> assertThat(cluster.remains(victim).temporary()).as(victim.name()).isEmpty());
    }
    return leftOvers(left, planted);
  }

  private static String leftOvers(int left, int planted) {
    return left
        + " temporary files left and "
        + planted
        + " created by the test, all removed later";
  }

  @Fault("SIGKILL of the Serf agent")
  void losesNothingWhenTheSerfAgentIsKilled(Trial trial) {
    Random random = trial.random();
    FaultCluster cluster = FaultCluster.quick(serf, programs, temp);
    List<SerfNode> nodes = cluster.start("a", "b", "c");
    SerfNode witness = nodes.get(2);
    int kills = trial.rounds(4, 60);
    try (FileWatch watch = cluster.watch()) {
      cluster.allowMissing(watch, nodes.subList(0, 2));
      for (int i = 0; i < kills; i++) {
        for (int j = random.nextInt(6); j >= 0; j--) {
          cluster.change(witness, random);
        }
        Moment.within(Duration.ofMillis(100), random);
        cluster.restart(nodes.get(random.nextInt(2)));
      }
      // Publish versions that no daemon can have received before the last kill.
      nodes.forEach(cluster::movePort);
      ConfigCluster.publish(witness, cluster.next(random));
      cluster.assertConverged();
      watch.assertNoErrors();
      trial.report(
          "%d kills, %d updates, none lost; %d reads of %d file versions, none incomplete or older",
          kills, cluster.updates(), watch.reads(), watch.contents());
    }
  }

  @Fault("SIGKILL of serf-handler event")
  void theNextRunWritesTheNewestVersionWhenOneIsKilled(Trial trial) throws IOException {
    Random random = trial.random();
    ConfDir conf = new ConfDir(temp.resolve("conf"));
    long begin = System.nanoTime();
    assertThat(deliver(conf, 1).status()).isZero();
    Duration whole = Duration.ofNanos(System.nanoTime() - begin);
    int kills = 0;
    int runs = 1;
    long handled = 1;
    try (FileWatch watch = FileWatch.of(List.of(conf.file("p/key.json")))) {
      while (kills < trial.rounds(4, 150)) {
        // One process, or several that write at the same time.
        Map<Long, PackagedProgram> started = new TreeMap<>();
        for (int i = random.nextInt(3); i >= 0; i--) {
          runs++;
          started.put((long) runs, deliver(conf, runs));
        }
        Moment.within(whole.multipliedBy(started.size() + 1), random);
        int killsBefore = kills;
        for (Map.Entry<Long, PackagedProgram> each : started.entrySet()) {
          each.getValue().process().destroyForcibly();
          int status = each.getValue().status();
          assertThat(status).as(each.getValue().toString()).isIn(0, 137);
          kills += status == 137 ? 1 : 0;
          handled = status == 0 ? Math.max(handled, each.getKey()) : handled;
        }
        // The machine may be more or less busy than at the first run.
        whole = whole.multipliedBy(kills > killsBefore ? 21 : 16).dividedBy(20);
        // Everything that a successful run reported is still there.
        assertThat(version(conf)).isGreaterThanOrEqualTo(handled);
      }
      assertThat(deliver(conf, runs + 1).status()).isZero();
      assertThat(version(conf)).isEqualTo(runs + 1);
      LeftoverFiles remains = new LeftoverFiles(conf.folder());
      assertThat(remains.damage()).isEmpty();
      int left = remains.temporary().size();
      int planted = remains.plant("p");
      remains.age();
      assertThat(deliver(conf, runs + 2).status()).isZero();
      assertThat(remains.temporary()).isEmpty();
      Waiting.until("a reader", watch::assertNoErrors);
      trial.report(
          "%d kills in %d runs, the newest version was kept; %d file versions read, none incomplete or"
              + " older; %s",
          kills, runs, watch.contents(), leftOvers(left, planted));
    }
  }

  private PackagedProgram deliver(ConfDir conf, long version) throws IOException {
    Update update = ConfigCluster.update("key", version, FaultCluster.text(version));
    Path payload =
        Files.write(temp.resolve("payload" + version), ConfigMessage.of(update, true, false));
    return programs.start(
        child -> {
          child.redirectInput(payload.toFile());
          child
              .environment()
              .putAll(
                  Map.of(
                      "SERF_EVENT", "user",
                      "SERF_USER_EVENT", "config_updated",
                      "SERF_USER_LTIME", String.valueOf(version),
                      "SERF_SELF_NAME", "a",
                      "SERF_TAG_PRODUCTS", "p"));
        },
        "event",
        conf.option());
  }

  private static long version(ConfDir conf) throws IOException {
    byte[] file = Files.readAllBytes(conf.file("p/key.json"));
    return Update.ofFile(new Key("p", "key"), file).version().number();
  }
}
