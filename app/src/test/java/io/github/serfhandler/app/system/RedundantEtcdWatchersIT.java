package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests two watchers that sync from the same etcd while keys change or etcd fails. The tests share
 * the nodes, and each test has its own etcd, keys and watchers.
 */
@Timeout(600)
class RedundantEtcdWatchersIT {
  @RegisterExtension static final SerfCluster serf = SerfCluster.create();
  @RegisterExtension static final Programs daemons = new Programs();
  @TempDir static Path sharedTemp;

  private static StoreCluster shared;
  private static SerfNode a;
  private static List<SerfNode> coordinators = List.of();

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final Map<String, String> expected = new TreeMap<>();
  private StoreCluster cluster;
  private EtcdNode etcd;
  private PackagedProgram first;
  private PackagedProgram second;

  @BeforeAll
  static void startCluster() {
    shared = new StoreCluster(serf, daemons, sharedTemp, "--config-sync-max=5s").withLanProfile();
    a = shared.start("a", "b").get(0);
    coordinators = List.of(shared.coordinator("w1"), shared.coordinator("w2"));
  }

  @BeforeEach
  void startEtcd() throws IOException {
    etcd = EtcdNode.start(Files.createDirectory(temp.resolve("etcd")));
    cluster = shared.forTest(programs, temp);
  }

  @AfterEach
  void stopEtcd() {
    etcd.close();
  }

  private PackagedProgram watch(SerfNode node) {
    return cluster.watch(node, "etcd", "--endpoints=" + etcd.endpoint(), "--deletes=on");
  }

  /** Writes this number of keys to etcd, and starts both watchers. */
  private void watchKeys(int count) throws IOException, InterruptedException {
    for (int i = 0; i < count; i++) {
      expected.put("key" + i, "{\"n\":" + i + "}");
    }
    putExpected();
    first = watch(coordinators.get(0));
    second = watch(coordinators.get(1));
    first.awaitErr("watching; ");
    second.awaitErr("watching; ");
  }

  private void putExpected() throws IOException, InterruptedException {
    Map<String, String> contents = new TreeMap<>();
    expected.forEach((name, json) -> contents.put(cluster.key(name), json));
    WatchEtcdIT.putAll(etcd, contents);
  }

  private void put(String name, String json) {
    etcd.put("/p/" + cluster.key(name), json);
    expected.put(name, json);
  }

  private void delete(String name) {
    etcd.delete("/p/" + cluster.key(name));
    expected.remove(name);
  }

  private void assertWatchersAreHealthy() {
    for (PackagedProgram watcher : List.of(first, second)) {
      assertThat(watcher.isRunning()).isTrue();
      assertThat(watcher.err()).doesNotContain("ERROR");
    }
    assertThat(cluster.leftovers()).isZero();
  }

  @Test
  void publishesAllKeysAndTheirChanges() throws Exception {
    watchKeys(120); // More keys than a watcher sends one by one.
    for (int i = 0; i < 20; i++) {
      put("key" + i % 7, "{\"m\":" + i + "}");
    }
    delete("key9");
    cluster.awaitContents(expected);
    assertThat(cluster.version(a, "key5")).isLessThanOrEqualTo(etcd.revision());
    assertWatchersAreHealthy();
  }

  @Test
  void keepsKeysThatAreAllDeletedAtOnce() throws Exception {
    watchKeys(6);
    cluster.awaitContents(expected);
    String unused = etcd.ctl("del", "--prefix", "/p/");
    first.awaitErr("keys disappeared at once");
    second.awaitErr("keys disappeared at once");
    cluster.awaitContents(expected);

    // After the keys are restored, changes and single deletions are published again.
    putExpected();
    put("key1", "{\"after\":\"the restore\"}");
    cluster.awaitContents(expected);
    delete("key3");
    cluster.awaitContents(expected);
    assertWatchersAreHealthy();
  }

  @Test
  @Tag("long")
  void catchesUpAfterEtcdAndAWatcherWereKilledAndTheHistoryWasCompacted() throws Exception {
    watchKeys(6);
    cluster.awaitContents(expected);
    assertThat(first.signal("KILL").status()).isEqualTo(137);
    etcd.kill();
    second.awaitErr("; retrying");
    etcd.restart();
    put("key1", "{\"after\":\"a restart\"}");
    delete("key3");
    etcd.compact();
    first = watch(coordinators.get(0)).awaitErr("watching; ");
    cluster.awaitContents(expected);
    assertWatchersAreHealthy();
  }

  @Test
  @Tag("long")
  void continuesWithHigherVersionsAfterEtcdWasRebuilt() throws Exception {
    watchKeys(6);
    // Raises the version above the revisions that the rebuilt etcd will reach.
    for (int i = 0; i < 5; i++) {
      put("key5", "{\"m\":" + i + "}");
    }
    cluster.awaitContents(expected);
    long version = cluster.version(a, "key5");

    etcd.rebuild();
    put("key5", "{\"of\":\"the new etcd\"}");
    cluster.awaitContents(expected);
    assertThat(cluster.version(a, "key5")).isGreaterThan(version);
    put("key5", "{\"and\":\"one more\"}");
    cluster.awaitContents(expected);
    second.awaitErr("the source was rebuilt");
    assertWatchersAreHealthy();
  }
}
