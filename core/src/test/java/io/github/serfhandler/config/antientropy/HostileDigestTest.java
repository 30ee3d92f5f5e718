package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Revisions.revision;
import static io.github.serfhandler.config.antientropy.Simulation.PRODUCT;
import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.KeyTable.KeySum;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;

/** Tests digests from an attacker who can send user events. */
class HostileDigestTest {
  private static final long MAX_VERSION = (1L << 53) - 1;

  @Property
  void acceptsAnyBytes(@ForAll byte @Size(max = 5000) [] bytes) {
    Rig rig = new Rig(1);
    rig.convergence.digestReceived(bytes, rig.now);
    assertThat(rig.convergence.outOfSync()).containsEntry(PRODUCT, false);
  }

  @Property
  void acceptsDigestsWithWrongBits(@ForAll long seed, @ForAll @IntRange(max = 10_000) int where) {
    Rig rig = new Rig(seed);
    byte[] bytes = lie(new SplittableRandom(seed)).payload();
    bytes[where % bytes.length] ^= (byte) (1 << (where % 7));
    rig.convergence.digestReceived(bytes, rig.now);
    rig.runTo(rig.now + 60 * SECOND);
  }

  @Property(tries = 2, edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  void falseDigestsDoNotRaiseTheRateLimit(
      @ForAll long seed, @ForAll @IntRange(min = 1, max = 30) int liesASecond) {
    Rig rig = new Rig(seed);
    for (int k = 0; k < 500; k++) {
      rig.convergence.stored(PRODUCT, "key" + k, SimulatedCluster.REVISIONS[k], rig.now);
    }
    SplittableRandom random = new SplittableRandom(seed);
    for (int i = 0; i < 60 * liesASecond; i++) {
      rig.runTo(rig.now + SECOND / liesASecond);
      rig.convergence.digestReceived(lie(random).payload(), rig.now);
    }
    rig.runTo(rig.now + 600 * SECOND);
    int rate = AntiEntropySettings.RATE;
    for (int i = rate; i < rig.sentAt.size(); i++) {
      assertThat(rig.sentAt.get(i) - rig.sentAt.get(i - rate)).isGreaterThan(SECOND - 1000);
    }
    assertThat(rig.longest).isLessThanOrEqualTo(AntiEntropySettings.DEFAULT.payload());
    // After the last forged digest, the node returns to its idle rate.
    int sent = rig.sentAt.size();
    rig.runTo(rig.now + 600 * SECOND);
    assertThat(rig.sentAt.size() - sent).isLessThanOrEqualTo(11);
  }

  @Property(tries = 2, edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  void convergesWhileAnotherNodeSendsFalseDigests(
      @ForAll long seed,
      @ForAll @IntRange(min = 2, max = 8) int nodes,
      @ForAll @IntRange(min = 1, max = 3) int liesASecond) {
    Simulation simulation = new Simulation(seed, Set.of(PRODUCT));
    simulation.gossip = new Gossip(0.1, 0.1);
    SplittableRandom random = simulation.random;
    for (int i = 0; i < nodes; i++) {
      SimNode node = simulation.add(random.nextBoolean());
      for (int k = 0; k < 30; k++) {
        if (random.nextInt(10) != 0) {
          simulation.store(node, PRODUCT, "key" + k, revision(1 + random.nextInt(3), "x"));
        }
      }
    }
    simulation.startAll();
    SimNode liar = simulation.nodes.get(0);
    int seconds = 2400;
    for (int i = 0; i < seconds * liesASecond; i++) {
      simulation.at(
          i * SECOND / liesASecond,
          () -> simulation.broadcast(liar, Message.raw(lie(random).payload())));
    }
    assertThat(simulation.runUntil(simulation::converged, 5 * SECOND, seconds * SECOND))
        .as("%d of %d are out of date", simulation.outOfDate(), nodes)
        .isTrue();
    for (SimNode node : simulation.nodes.subList(1, nodes)) {
      assertThat(node.busiestSecond()).isLessThanOrEqualTo(9);
    }
  }

  @Example
  void ignoresNewerFormats() {
    Rig rig = new Rig(1);
    String newer = "{\"f\":2,\"p\":\"" + PRODUCT + "\",\"i\":[[\"\",[]]]}";
    rig.convergence.digestReceived(newer.getBytes(StandardCharsets.UTF_8), rig.now);
    assertThat(rig.convergence.outOfSync()).containsEntry(PRODUCT, false);
  }

  /** Creates a well-formed digest with random content. */
  static Digest lie(SplittableRandom random) {
    String node = random.nextBoolean() ? "" : "node0";
    List<Digest.Item> items = new ArrayList<>();
    Set<HashPrefix> prefixes = new HashSet<>();
    for (int i = random.nextInt(20); i >= 0; i--) {
      HashPrefix prefix = HashPrefix.ALL;
      for (int depth = random.nextInt(random.nextInt(8) == 0 ? 16 : 3); depth > 0; depth--) {
        prefix = prefix.child(random.nextInt(16));
      }
      if (prefixes.add(prefix)) {
        items.add(
            random.nextBoolean()
                ? Digest.Item.ofSum(prefix, new KeySum(random.nextLong(), random.nextInt(1 << 30)))
                : Digest.Item.ofLines(prefix, lines(prefix, random)));
      }
    }
    return new Digest(PRODUCT, node, false, items);
  }

  private static List<KeyDigest> lines(HashPrefix prefix, SplittableRandom random) {
    long mask = prefix.digits() == 0 ? -1 : -1L >>> (4 * prefix.digits());
    return LongStream.generate(() -> prefix.bits() | (random.nextLong() & mask))
        .limit(random.nextInt(4))
        .boxed()
        .sorted(Long::compareUnsigned)
        .distinct()
        .map(key -> new KeyDigest(key, random.nextLong(MAX_VERSION + 1), random.nextBoolean(), 0))
        .toList();
  }

  /** A single node to which a test can send arbitrary messages. */
  private static final class Rig implements PlainNetwork {
    final AntiEntropy convergence;
    final List<Long> sentAt = new ArrayList<>();
    long now = SECOND;
    int longest;

    Rig(long seed) {
      convergence = new AntiEntropy(AntiEntropySettings.DEFAULT, this, new SplittableRandom(seed));
      convergence.subscribe(Set.of(PRODUCT), now);
      convergence.clusterSize(10);
      convergence.stored(PRODUCT, "one", Version.ofDeletion(MAX_VERSION), now);
    }

    void runTo(long end) {
      while (convergence.nextDeadline() <= end) {
        now = Math.max(now, convergence.nextDeadline());
        convergence.run(now);
      }
      now = end;
    }

    @Override
    public void digest(byte[] payload) {
      longest = Math.max(longest, payload.length);
      sentAt.add(now);
      assertThat(Digest.parse(payload).product()).isEqualTo(PRODUCT);
    }

    @Override
    public void repair(String product, String key) {
      sentAt.add(now);
    }

    @Override
    public boolean canPull(String node) {
      return node.equals("node0");
    }

    @Override
    public void pull(String product, String node) {}

    @Override
    public String self() {
      return "";
    }
  }
}
