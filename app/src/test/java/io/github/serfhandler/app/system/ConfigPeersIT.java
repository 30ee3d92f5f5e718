package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.ShortTiming;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests nodes that fetch configuration from each other's peer port. The tests share three nodes,
 * and each test uses its own keys.
 */
@Timeout(600)
class ConfigPeersIT {
  private static final int LARGE = 300_000;

  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs programs = new Programs();
  @TempDir static Path temp;

  private static ConfigCluster cluster;
  private static List<SerfNode> nodes = List.of();
  private static SerfNode a;

  @BeforeAll
  static void startCluster() throws IOException {
    Path secret = Files.writeString(temp.resolve("secret"), "a secret of many characters\n");
    cluster =
        new ConfigCluster(
            serf, programs, temp, "--peer-secret-file=" + secret, "--peer-listen=HOST:7947");
    nodes = cluster.start("a", "b", "c");
    a = nodes.get(0);
    awaitPeerPorts();
  }

  /** Waits until all shared nodes are alive and announce their peer port. */
  private static void awaitPeerPorts() {
    serf.awaitAllAlive(nodes.toArray(SerfNode[]::new));
    for (SerfNode node : nodes) {
      Waiting.until(
          "the peer port of " + node.name(),
          () ->
              assertThat(a.cli(List.of("members")))
                  .containsPattern("(?m)^" + node.name() + " .*alive .*config_peer="));
    }
  }

  /** Returns the arguments that publish a value which is too large for a Serf message. */
  private static String[] publishLarge(String key, String letter, String... options)
      throws IOException {
    Path file = temp.resolve(key + ".json");
    Files.writeString(file, "{\"text\": \"" + letter.repeat(LARGE) + "\"}");
    List<String> args = new ArrayList<>(List.of("config", "publish", "p", key, file.toString()));
    args.addAll(List.of(options));
    args.add("--rpc-addr=" + a.rpcAddr());
    args.add(cluster.conf(a).option());
    return args.toArray(String[]::new);
  }

  private static void publishLargeToAllNodes(String key) throws IOException {
    Run published = Run.of(publishLarge(key, "x"));
    assertThat(published.status()).as(published.toString()).isZero();
    for (SerfNode node : nodes) {
      Waiting.until(
          key + " on " + node.name(),
          () -> assertThat(cluster.files(node).get(key)).hasSizeGreaterThan(LARGE));
    }
  }

  @Test
  void allNodesFetchALargeValue() throws IOException {
    publishLargeToAllNodes("large");
  }

  @Test
  void aRollingUpdateStagesALargeValueOnAllNodes() throws IOException {
    publishLargeToAllNodes("rolled");
    PackagedProgram rolled =
        programs.run(
            ShortTiming::substitute, publishLarge("rolled", "y", "--rolling", "--soak=1s"));
    assertThat(rolled.out()).as(rolled.toString()).contains("stored on 3 of 3 nodes");
    for (SerfNode node : nodes) {
      assertThat(cluster.files(node).get("rolled")).as(node.name()).contains("yyy");
    }
  }

  @Test
  void aNewNodeFetchesLargeAndManyValues() throws IOException {
    publishLargeToAllNodes("many-large");
    int bursts = 4; // More keys than gossip repairs before the first comparison.
    int keysPerBurst = 30;
    for (int burst = 0; burst < bursts; burst++) {
      Update[] updates = new Update[keysPerBurst];
      for (int i = 0; i < keysPerBurst; i++) {
        updates[i] = ConfigCluster.update("many-" + burst + "-" + i, 1, "of version 1");
      }
      ConfigCluster.publish(nodes.get(1), updates);
    }
    Waiting.until(
        "all keys",
        () ->
            assertThat(cluster.files(a).keySet())
                .filteredOn(key -> key.startsWith("many-"))
                .hasSize(bursts * keysPerBurst + 1));
    // With this profile, the fourth node tells all others itself that it leaves.
    SerfNode late =
        serf.start(SerfOptions.named("late").withProfile("lan").withTag("products", "p"));
    late.join(nodes.toArray(SerfNode[]::new));
    PackagedProgram daemon = cluster.handle(late);
    try {
      cluster.awaitFiles(List.of(late), cluster.files(a));
      daemon.awaitErr("compared with");
    } finally {
      daemon.process().destroyForcibly();
      late.leave();
      nodes.forEach(node -> node.awaitStatus(late, "left"));
    }
  }

  /** A restarted Serf agent has lost the tag and the events that were sent while it was down. */
  @Test
  void aNodeAnnouncesItsPeerPortAndCatchesUpAfterSerfRestarts() {
    SerfNode restarted = nodes.get(2);
    Update missed = ConfigCluster.update("missed", 1, "while it was down");
    restarted.kill();
    try {
      ConfigCluster.publish(nodes.get(1), missed);
    } finally {
      restarted.restart();
      restarted.join(a);
    }
    awaitPeerPorts();
    Waiting.until(
        "the missed update",
        () ->
            assertThat(cluster.files(restarted))
                .containsEntry("missed", ConfigCluster.file(missed)));
  }
}
