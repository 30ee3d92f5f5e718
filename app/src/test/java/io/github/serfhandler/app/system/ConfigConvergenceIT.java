package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that all nodes get the same configuration, with real agents and processes. */
@Timeout(600)
class ConfigConvergenceIT {
  private static final int KEYS = 30;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path temp;

  private static Update[] burst(String prefix, long version) {
    Update[] updates = new Update[KEYS];
    for (int i = 0; i < KEYS; i++) {
      updates[i] = ConfigCluster.update(prefix + i, version, "of version " + version);
    }
    return updates;
  }

  private static void add(Map<String, String> files, Update... updates) {
    for (Update update : updates) {
      files.put(update.key().name(), ConfigCluster.file(update));
    }
  }

  @Test
  @Tag("long")
  void allNodesGetABurstEvenIfKilledMeanwhile() {
    ConfigCluster cluster =
        new ConfigCluster(serf, programs, temp, "--config-sync-max=5s").withLanProfile();
    List<SerfNode> nodes = cluster.start("a", "b", "c", "d");
    Map<String, String> files = new TreeMap<>();
    Update[] first = burst("key", 1);
    ConfigCluster.publish(nodes.get(0), first);
    add(files, first);
    cluster.awaitFiles(nodes, files);

    // During the second burst a node and its agent are killed at the same time.
    Update[] second = burst("key", 2);
    SerfNode victim = nodes.get(3);
    for (int i = 0; i < KEYS; i++) {
      if (i == KEYS / 2) {
        cluster.program(victim).process().destroyForcibly();
        victim.kill();
      }
      ConfigCluster.publish(nodes.get(i % 3), second[i]);
    }
    ConfigCluster.publish(nodes.get(1), Update.ofDeletion(new Key("p", "key7"), 3));
    add(files, second);
    files.remove("key7");
    cluster.awaitFiles(nodes.subList(0, 3), files);
    assertThat(cluster.program(victim).status()).isEqualTo(137);
    assertThat(cluster.files(victim)).isNotEqualTo(files);

    victim.restart();
    victim.join(nodes.get(0));
    long back = System.nanoTime();
    cluster.handle(victim);
    cluster.awaitFiles(nodes, files);
    System.getLogger("test")
        .log(
            System.Logger.Level.INFO,
            "it held all of them " + (System.nanoTime() - back) / 1_000_000 + " ms later");
  }

  @Test
  void allNodesAreInSyncAfterAPartition() {
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp).withLanProfile();
    List<SerfNode> left = cluster.start("a", "b");
    List<SerfNode> right = cluster.start("c", "d");
    ConfigCluster.publish(
        left.get(0),
        ConfigCluster.update("both", 5, "left"),
        ConfigCluster.update("left", 1, "left"),
        ConfigCluster.update("newer", 2, "left"));
    Update leftConflict = ConfigCluster.update("conflict", 9, "left");
    ConfigCluster.publish(left.get(1), leftConflict);
    ConfigCluster.publish(
        right.get(0),
        ConfigCluster.update("both", 6, "right"),
        ConfigCluster.update("right", 1, "right"),
        Update.ofDeletion(new Key("p", "newer"), 1));
    Update rightConflict = ConfigCluster.update("conflict", 9, "right");
    ConfigCluster.publish(right.get(1), rightConflict);
    Waiting.until("left", () -> assertThat(cluster.files(left.get(0))).hasSize(4));
    Waiting.until("right", () -> assertThat(cluster.files(right.get(0))).hasSize(3));

    left.get(0).join(right.get(0));
    Map<String, String> files = new TreeMap<>();
    add(
        files,
        ConfigCluster.update("both", 6, "right"),
        ConfigCluster.update("left", 1, "left"),
        ConfigCluster.update("right", 1, "right"),
        ConfigCluster.update("newer", 2, "left"),
        leftConflict.version().isNewerThan(rightConflict.version()) ? leftConflict : rightConflict);
    cluster.awaitFiles(List.of(left.get(0), left.get(1), right.get(0), right.get(1)), files);
  }

  @Test
  void aProductCanMoveToAnotherNode() {
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp);
    SerfNode old = cluster.start("a").get(0);
    Update update = ConfigCluster.update("db", 1, "moves");
    ConfigCluster.publish(old, update);
    cluster.awaitFiles(List.of(old), Map.of("db", ConfigCluster.file(update)));
    SerfNode next =
        serf.start(SerfOptions.named("b").withProfile("local").withTag("products", "q"));
    next.join(old);
    var unused = cluster.handle(next).awaitErr("listening to user events and queries");
    Path subscribed = cluster.conf(old).file(".serf-handler/subscribed.json");
    Waiting.until("the products of the old node", () -> assertThat(subscribed).exists());
    old.setTag("products", "q");
    next.setTag("products", "p");
    cluster.awaitFiles(List.of(next), Map.of("db", ConfigCluster.file(update)));
  }

  @Test
  void doesNotDisturbHandlersOfTheOriginalProgram() throws Exception {
    // This handler processes only config_updated, and fails for all other events.
    Path seen = temp.resolve("seen");
    Path other = temp.resolve("other");
    String old =
        "case $SERF_USER_EVENT in config_updated) cat >> %s ;; *) exit 1 ;; esac".formatted(seen);
    SerfNode original =
        serf.start(
            SerfOptions.named("original")
                .withProfile("local")
                .withTag("products", "p")
                .withEventHandler("user=" + old)
                .withEventHandler("user:config_digest=echo one >> " + other));
    ConfigCluster cluster = new ConfigCluster(serf, programs, temp);
    List<SerfNode> nodes = cluster.start("a", "b");
    original.join(nodes.get(0));
    Update update = ConfigCluster.update("key", 7, "as ever");
    ConfigCluster.publish(nodes.get(0), update);
    Map<String, String> files = new TreeMap<>();
    add(files, update);
    cluster.awaitFiles(nodes, files);
    Waiting.until(
        "the message that it knows",
        () ->
            assertThat(seen)
                .content()
                .startsWith("{\"c\":{\"text\":\"as ever\"},\"k\":\"key\",\"p\":\"p\",\"v\":7}\n"));
    Waiting.until("a digest", () -> assertThat(other).content().contains("one"));
    assertThat(original.isRunning()).isTrue();
  }
}
