package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.service.replication.RecordFleet.Peer;
import io.github.serfhandler.service.replication.RecordedService.State;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that record requests stay bounded while nodes are slow, and end afterwards. */
class SlowRecordExchangeTest {
  private static final int NODES = 30;
  private static final long PAIRS = NODES * (NODES - 1L);
  private static final Duration FAULT = Duration.ofMinutes(2);

  private final RecordFleet fleet = new RecordFleet(NODES, 1);

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void slowNodesBootTogether(boolean detectsOverload) {
    for (Peer peer : fleet.peers) {
      peer.maxPause = Duration.ofSeconds(10).toNanos();
      peer.isOverloaded = detectsOverload;
      join(peer);
    }
    assertThat(messagesIn(FAULT)).isLessThan(2 * PAIRS);
    assertRecovers();
  }

  @Test
  void requestsBackOffIfNoNodeResponds() {
    fleet.loss = 1;
    fleet.isTcpBlocked = true;
    fleet.peers.forEach(SlowRecordExchangeTest::join);
    assertThat(messagesIn(FAULT)).isLessThan(13 * PAIRS);
    assertThat(messagesIn(FAULT)).isLessThan(10 * PAIRS);
    assertRecovers();
  }

  @Test
  void aNewNodeGetsTheRecordsOfSuspendedNodesFromOthers() {
    fleet.peers.subList(1, NODES).forEach(SlowRecordExchangeTest::join);
    fleet.pass(FAULT);
    for (Peer peer : fleet.peers.subList(1, 1 + NODES / 5)) {
      peer.suspendedUntil = fleet.now + FAULT.toNanos() + 1;
    }
    Peer added = fleet.peers.get(0);
    join(added);
    assertThat(messagesIn(FAULT)).isLessThan(6L * NODES);
    assertHasAllRecords(added);
    assertRecovers();
  }

  private static void join(Peer peer) {
    for (int i = 0; i < 5; i++) {
      peer.register(
          "shop/s" + i + ":" + (8000 + i),
          RecordFleet.service(State.WORKS, false, "", List.of(peer.name)));
    }
    peer.join();
  }

  private void assertRecovers() {
    fleet.loss = 0;
    fleet.isTcpBlocked = false;
    for (Peer peer : fleet.peers) {
      peer.maxPause = 0;
      peer.isOverloaded = false;
    }
    assertThat(messagesIn(Duration.ofMinutes(1))).isLessThan(5 * PAIRS);
    fleet.peers.forEach(this::assertHasAllRecords);
    assertThat(messagesIn(Duration.ofMinutes(5))).isZero();
  }

  private void assertHasAllRecords(Peer peer) {
    for (Peer owner : fleet.peers) {
      if (owner != peer) {
        assertThat(peer.records.get(owner.name).map(NodeRecord::hash))
            .as("the record of %s on %s", owner.name, peer.name)
            .contains(owner.tags.get(Node.RECORD));
      }
    }
  }

  private long messagesIn(Duration time) {
    long before = fleet.messages;
    fleet.pass(time);
    return fleet.messages - before;
  }
}
