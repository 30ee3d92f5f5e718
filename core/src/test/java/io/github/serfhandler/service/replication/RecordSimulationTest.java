package io.github.serfhandler.service.replication;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.service.replication.RecordCluster.Peer;
import io.github.serfhandler.service.replication.RecordedService.State;
import io.github.serfhandler.testkit.TestSeed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Simulates a cluster with random changes, lost and delayed messages, delayed and manually set
 * tags, network partitions, nodes that restart, leave, return and join, and older releases.
 * Eventually every node must show the services that each node runs.
 *
 * <p>The run time grows with the square of the number of nodes. This command simulates 1,000 nodes
 * and takes six minutes per seed: {@code _JAVA_OPTIONS='-Xmx10g -XX:TieredStopAtLevel=4' mvn -q -pl
 * core -am test -Dtest=RecordSimulationTest -Dsurefire.failIfNoSpecifiedTests=false -Dnodes=1000
 * -Dseeds=2 -Dsteps=20 -Dminutes=5}.
 */
class RecordSimulationTest {
  private static final int NODES = Integer.getInteger("nodes", 6);

  /** The quiet period before the nodes are compared. */
  private static final Duration REST = Duration.ofMinutes(Integer.getInteger("minutes", 120));

  /** A text that does not fit into a packet. */
  private static final String LONG =
      new Random(1).ints(1_500, 'a', 'z').mapToObj(Character::toString).collect(joining());

  private RecordCluster cluster;
  private Random random;

  private static LongStream seeds() {
    return LongStream.iterate(TestSeed.get() - 1, seed -> seed + 1)
        .limit(Integer.getInteger("seeds", 8));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("simulation")
  void allShowWhatEachNodeRuns(long seed) {
    cluster = new RecordCluster(NODES, seed);
    random = cluster.random;
    cluster.loss = random.nextInt(3) * 0.2;
    cluster.maxDelay = 300 * RecordCluster.MILLIS;
    for (Peer peer : cluster.peers) {
      for (int i = 0; i < 3; i++) {
        change(peer);
      }
      if (peer.number % 5 < 4) { // The other nodes join later.
        peer.join();
      }
    }
    for (int i = 0; i < Integer.getInteger("steps", 300); i++) {
      change(i);
      cluster.pass(Duration.ofMillis(random.nextInt(i % 10 == 0 ? 60_000 : 600)));
    }
    cluster.divide(false);
    cluster.pass(REST);
    check();
    for (Peer peer : cluster.peers) {
      if (peer.status == MemberStatus.ALIVE && !peer.runs()) {
        peer.start();
      }
    }
    cluster.pass(REST);
    check();
  }

  /**
   * Makes one change. The first steps cover each kind of change once, and later steps are random.
   */
  private void change(int step) {
    Peer peer = cluster.peers.get(random.nextInt(NODES));
    int what = step <= 10 ? 10 - step : random.nextInt(60);
    if (peer.status != MemberStatus.ALIVE) {
      peer.join();
    }
    if (what == 0) {
      peer.leave();
    } else if (what == 1) {
      cluster.divide(!cluster.isDivided);
    } else if (what < 5) {
      if (peer.runs() && peer.isKnown()) {
        peer.stop();
      } else if (!peer.runs()) {
        peer.start();
      }
    } else if (what == 5) {
      boolean losesFiles = random.nextBoolean();
      for (Peer one : cluster.peers) {
        if (one.runs()) {
          one.stop();
          if (losesFiles) {
            one.loseFiles();
          }
          one.start();
        }
      }
    } else if (what == 6) {
      peer.goBack();
    } else if (what < 10) {
      changeByHand(peer);
    } else if (what < 40) {
      change(peer);
    }
  }

  private void changeByHand(Peer peer) {
    String tag = random.nextBoolean() ? "svc" : "down";
    List<String> entries = new ArrayList<>(peer.entries(tag));
    List<String> known = peer.entries("svc");
    if (!entries.isEmpty() && random.nextInt(3) == 0) {
      entries.remove(random.nextInt(entries.size()));
    } else if (tag.equals("svc")) {
      entries.add("hand/s" + random.nextInt(3) + ":" + (7000 + random.nextInt(2)));
    } else if (!known.isEmpty()) {
      entries.add(known.get(random.nextInt(known.size())));
    }
    peer.set(tag, entries.stream().distinct().toList());
  }

  private void change(Peer peer) {
    String endpoint = "shop/s" + random.nextInt(6) + ":" + (8000 + random.nextInt(2));
    if (random.nextInt(3) == 0) {
      peer.services.remove(endpoint);
      peer.update();
      return;
    }
    State state = State.values()[random.nextInt(State.values().length)];
    String tag = (random.nextInt(5) == 0 ? LONG : "x") + random.nextInt();
    String reason = state.isDown() ? "why " + random.nextInt() : "";
    peer.register(endpoint, RecordCluster.service(state, false, reason, List.of(tag)));
  }

  /**
   * Checks that all nodes show the same services for each node. For a node on which serf-handler is
   * not running, all nodes must have the service record that its tags refer to if any node has it.
   */
  private void check() {
    List<Peer> running =
        cluster.peers.stream()
            .filter(one -> one.status == MemberStatus.ALIVE && one.runs())
            .toList();
    for (Peer other : cluster.peers) {
      if (other.status != MemberStatus.ALIVE || other.isOlder) {
        continue;
      }
      Optional<String> hash = Optional.ofNullable(other.tags.get(Node.RECORD));
      Map<String, String> expected = other.runs() ? expected(other) : null;
      if (expected == null) {
        Peer first =
            running.stream()
                .filter(one -> one.records.get(other.name).map(NodeRecord::hash).equals(hash))
                .findFirst()
                .orElse(null);
        if (first == null) {
          continue;
        }
        expected = shown(first, other);
      }
      for (Peer one : running) {
        if (!other.runs() && one.releases.withoutRecords().contains(other.name)) {
          continue; // Its upgrade was hidden by a partition, and it has not run since (ADR 37).
        }
        assertThat(shown(one, other))
            .as("what %s shows of %s, which runs: %s", one.name, other.name, other.runs())
            .isEqualTo(expected);
      }
    }
  }

  private static Map<String, String> shown(Peer by, Peer other) {
    Node node = by.shown().node(other.name).orElseThrow();
    Map<String, String> shown = new TreeMap<>();
    for (ServiceRegistration one : node.services()) {
      shown.put(
          one.toString(),
          (one.down() ? "down " : "") + one.reason() + one.metadata().labels().tags());
    }
    return shown;
  }

  private static Map<String, String> expected(Peer peer) {
    Map<String, String> expected = new TreeMap<>();
    peer.told.forEach((endpoint, service) ->
        expected.put(
            endpoint,
            (service.state().isDown() ? "down " : "")
                + service.reason()
                + service.metadata().labels().tags()));
    return expected;
  }
}
