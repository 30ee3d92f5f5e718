package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.service.replication.RecordCluster.Peer;
import io.github.serfhandler.service.replication.RecordedService.State;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that record requests stay bounded while nodes are slow, and end afterwards. */
class SlowRecordExchangeTest {
  private static final int NODES = 30;
  private static final long PAIRS = NODES * (NODES - 1L);
  private static final Duration FAULT = Duration.ofMinutes(2);

  private final RecordCluster cluster = new RecordCluster(NODES, 1);

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void slowNodesBootTogether(boolean detectsOverload) {
    for (Peer peer : cluster.peers) {
      peer.maxPause = Duration.ofSeconds(10).toNanos();
      peer.isOverloaded = detectsOverload;
      join(peer);
    }
    assertThat(messagesIn(FAULT)).isLessThan(2 * PAIRS);
    assertRecovers();
  }

  @Test
  @Tag("slow")
  void requestsBackOffIfNoNodeResponds() {
    cluster.loss = 1;
    cluster.isTcpBlocked = true;
    cluster.peers.forEach(SlowRecordExchangeTest::join);
    assertThat(messagesIn(FAULT)).isLessThan(13 * PAIRS);
    assertThat(messagesIn(FAULT)).isLessThan(10 * PAIRS);
    assertRecovers();
  }

  @Test
  void aNewNodeGetsTheRecordsOfSuspendedNodesFromOthers() {
    cluster.peers.subList(1, NODES).forEach(SlowRecordExchangeTest::join);
    cluster.pass(FAULT);
    for (Peer peer : cluster.peers.subList(1, 1 + NODES / 5)) {
      peer.suspendedUntil = cluster.now + FAULT.toNanos() + 1;
    }
    Peer added = cluster.peers.get(0);
    join(added);
    assertThat(messagesIn(FAULT)).isLessThan(6L * NODES);
    assertHasAllRecords(added);
    assertRecovers();
  }

  private static void join(Peer peer) {
    for (int i = 0; i < 5; i++) {
      peer.register(
          "shop/s" + i + ":" + (8000 + i),
          RecordCluster.service(State.WORKS, false, "", List.of(peer.name)));
    }
    peer.join();
  }

  private void assertRecovers() {
    cluster.loss = 0;
    cluster.isTcpBlocked = false;
    for (Peer peer : cluster.peers) {
      peer.maxPause = 0;
      peer.isOverloaded = false;
    }
    assertThat(messagesIn(Duration.ofMinutes(1))).isLessThan(5 * PAIRS);
    cluster.peers.forEach(this::assertHasAllRecords);
    assertThat(messagesIn(Duration.ofMinutes(5))).isZero();
  }

  private void assertHasAllRecords(Peer peer) {
    for (Peer owner : cluster.peers) {
      if (owner != peer) {
        assertThat(peer.records.get(owner.name).map(NodeRecord::hash))
            .as("the record of %s on %s", owner.name, peer.name)
            .contains(owner.tags.get(Node.RECORD));
      }
    }
  }

  private long messagesIn(Duration time) {
    long before = cluster.messages;
    cluster.pass(time);
    return cluster.messages - before;
  }
}
