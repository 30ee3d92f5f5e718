package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.membership.Keyring;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Counts the broadcasts of real nodes by a Serf agent's clocks and log. A node that must stay quiet
 * is observed for longer than all of its start-up delays.
 */
@Timeout(600)
@Tag("long")
class BroadcastsIT {
  private static final Duration OBSERVED = Duration.ofSeconds(12);

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final Keyring keyring = Keyring.generate();
  private final List<SerfNode> nodes = new ArrayList<>();
  private final List<PackagedProgram> daemons = new ArrayList<>();

  /** The broadcasts that the first node has seen. */
  private record Count(long queries, long events, long tagUpdates) {}

  @BeforeEach
  void startTwoNodes() throws IOException {
    List<SerfNode> first = List.of(join("web1"), join("web2"));
    first.forEach(node -> daemons.add(start(node)));
    first.forEach(node -> awaitRecords(node, "web1", "web2"));
  }

  private SerfNode join(String name) throws IOException {
    Path keys = Files.writeString(temp.resolve(name + ".keyring"), keyring.json());
    SerfNode node =
        serf.startAll(
                List.of(
                    SerfOptions.named(name)
                        .withTag("products", "shop")
                        .withSetting("keyring_file", keys.toString())))
            .get(0);
    nodes.stream().limit(1).forEach(node::join);
    nodes.add(node);
    Files.writeString(
        temp.resolve(name + ".yml"),
        """
        rpc.addr: %s
        conf_dir: %s
        keyring_file: %s
        peer.listen: %s:%d
        uses: []
        services: [{name: shop/web, port: 80, tags: [on-%s]}]
        """
            .formatted(
                node.rpcAddr(), temp.resolve(name), keys, node.host(), FreePort.find(), name));
    return node;
  }

  private PackagedProgram start(SerfNode node) {
    return programs
        .start("agent", "--config=" + temp.resolve(node.name() + ".yml"))
        .awaitErr("answers");
  }

  private void awaitRecords(SerfNode observer, String... owners) {
    List<String> tags = Stream.of(owners).map(name -> "on-" + name).toList();
    Waiting.until(
        "the service records",
        () ->
            assertThat(new ConfDir(temp.resolve(observer.name())).text("services.json"))
                .contains(tags));
  }

  private Count count() {
    SerfNode node = nodes.get(0);
    try (SerfClient client =
        SerfClient.open(SerfClientOptions.builder().address(node.rpc()).build())) {
      AgentStats stats = client.stats();
      return new Count(
          stats.queryTime(),
          stats.eventTime(),
          node.log().lines().filter(line -> line.contains("EventMemberUpdate")).count());
    }
  }

  /** Observes the cluster. The events are periodic digests, and those of a node that was alone. */
  private void assertAtMost(Count before, int queries, int tagUpdates) {
    await()
        .during(OBSERVED)
        .pollInterval(Duration.ofMillis(500))
        .untilAsserted(() -> {
          Count now = count();
          assertThat(now.queries - before.queries).as("queries").isLessThanOrEqualTo(queries);
          assertThat(now.events - before.events).as("events").isLessThanOrEqualTo(3);
          assertThat(now.tagUpdates - before.tagUpdates)
              .as("tag updates")
              .isLessThanOrEqualTo(tagUpdates);
          assertThat(nodes.get(0).log()).doesNotContain("config_updated");
        });
  }

  @Test
  void aStartCostsOneTagUpdate() throws IOException {
    Count before = settled();
    long begin = System.nanoTime();
    SerfNode third = join("web3");
    daemons.add(start(third));
    nodes.forEach(node -> awaitRecords(node, "web1", "web2", "web3"));
    assertAtMost(before, probeQueriesSince(begin), /* tagUpdates= */ 1);
    assertThat(third.log()).doesNotContain("list-keys", "node_status");
  }

  @Test
  void aRestartCostsNoQueryAndNoTagUpdate() {
    Count before = settled();
    assertThat(daemons.get(1).terminate()).isZero();
    daemons.add(start(nodes.get(1)));
    assertAtMost(before, /* queries= */ 0, /* tagUpdates= */ 0);
  }

  @Test
  void aNewNodeGetsTheRecordOfAStoppedDaemonWithoutABroadcast() throws IOException {
    Count before = settled();
    assertThat(daemons.get(1).terminate()).isZero();
    long begin = System.nanoTime();
    SerfNode third = join("web3");
    daemons.add(start(third));
    awaitRecords(third, "web2");
    assertAtMost(before, probeQueriesSince(begin), /* tagUpdates= */ 1);
  }

  @Test
  void aSuspendedNodeCausesNoQueryAndNoTagUpdate() {
    Count before = settled();
    PackagedProgram suspended = daemons.get(1).signal("STOP");
    nodes.get(1).pause();
    nodes.get(0).awaitStatus(nodes.get(1), "failed");
    nodes.get(1).resume();
    nodes.get(0).awaitStatus(nodes.get(1), "alive");
    assertThat(suspended.signal("CONT").isRunning()).isTrue();
    assertAtMost(before, /* queries= */ 0, /* tagUpdates= */ 0);
  }

  @Test
  void oneNodeAsksAboutAMemberWithoutADaemon() throws IOException {
    Count before = settled();
    SerfNode plain = join("plain");
    plain.awaitLog("query: config_status");
    assertAtMost(before, /* queries= */ 4, /* tagUpdates= */ 0);
  }

  /**
   * Returns the number of queries that a slow start may cause. Until a new member shows that
   * serf-handler runs on it, one node asks with two queries, at most every 10 s.
   */
  private static int probeQueriesSince(long begin) {
    return 2 * (1 + Math.toIntExact(Duration.ofNanos(System.nanoTime() - begin).toSeconds() / 10));
  }

  /** Returns the count after any probe that a slow start has caused is complete. */
  private Count settled() {
    AtomicLong last = new AtomicLong();
    await()
        .during(Duration.ofSeconds(4))
        .until(() -> {
          long queries = count().queries;
          return last.getAndSet(queries) == queries;
        });
    return count();
  }
}
