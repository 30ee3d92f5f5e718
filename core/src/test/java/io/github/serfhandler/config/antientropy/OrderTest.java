package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.Tag;

/**
 * Checks that nodes converge on the same order of JSON fields, although nodes that run an earlier
 * release sort the fields and forward the sorted form.
 */
class OrderTest {
  private static final String PRODUCT = "product1";
  private static final int KEYS = 30;
  private static final int NODES = 8;

  private final List<Node> nodes = new ArrayList<>();
  private final List<Runnable> messages = new ArrayList<>();
  private long now;
  private int digests;

  /** The version and field order that a node has stored for a key. */
  private record Stored(Version version, String order) {
    boolean isReplacedBy(Stored other) {
      return other.version.isNewerThan(version)
          || (other.version.equals(version) && other.order.compareTo(order) > 0);
    }
  }

  private final class Node implements PlainNetwork {
    final boolean isEarlier;
    final Map<String, Stored> stored = new HashMap<>();
    final AntiEntropy convergence;

    Node(boolean isEarlier, long seed) {
      this.isEarlier = isEarlier;
      convergence = new AntiEntropy(AntiEntropySettings.DEFAULT, this, new SplittableRandom(seed));
      convergence.clusterSize(NODES);
      convergence.subscribe(Set.of(PRODUCT), now);
    }

    void receive(String key, Stored update) {
      convergence.updateReceived(PRODUCT, key, update.version, now);
      Stored mine = stored.get(key);
      Stored next = isEarlier ? new Stored(update.version, "") : update;
      if (mine == null || mine.isReplacedBy(next)) {
        stored.put(key, next);
        convergence.stored(PRODUCT, key, next.version, now);
        convergence.storedOrder(PRODUCT, key, next.version, next.order, now);
      }
    }

    @Override
    public void digest(byte[] payload) {
      digests++;
      Digest sent = Digest.parse(payload);
      Digest known = new Digest(sent.product(), sent.node(), sent.archives(), sent.items());
      for (Node node : nodes) {
        if (!node.isEarlier) {
          messages.add(() -> node.convergence.digestReceived(payload, now));
        } else if (!sent.ofOrders()) {
          messages.add(() -> node.convergence.digestReceived(known.payload(), now));
        }
      }
    }

    @Override
    public void repair(String product, String key) {
      Stored mine = stored.get(key);
      nodes.forEach(node -> messages.add(() -> node.receive(key, mine)));
    }

    @Override
    public boolean canPull(String node) {
      return false;
    }

    @Override
    public void pull(String product, String node) {}

    @Override
    public String self() {
      return "";
    }
  }

  private void pass(int seconds) {
    long end = now + seconds * SECOND;
    while (now < end) {
      now += SECOND / 20;
      for (Node node : nodes) {
        if (node.convergence.nextDeadline() <= now) {
          node.convergence.run(now);
        }
      }
      List<Runnable> arrived = List.copyOf(messages);
      messages.clear();
      arrived.forEach(Runnable::run);
    }
  }

  @Property(tries = 5, edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.OFF)
  @Tag("slow")
  void allNodesEndWithTheSameOrder(@ForAll long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    for (int i = 0; i < NODES; i++) {
      nodes.add(new Node(i < 3, random.nextLong()));
    }
    for (int i = 0; i < 3 * KEYS; i++) {
      String content = "content" + random.nextInt(2);
      int order = random.nextInt(3);
      Stored update =
          new Stored(
              Revisions.revision(1 + random.nextInt(2), content),
              order == 0 ? "" : ("" + order).repeat(16));
      String key = "key" + random.nextInt(KEYS);
      // Most nodes miss the update, for example because they are restarting.
      nodes.stream().filter(node -> random.nextInt(3) == 0).forEach(n -> n.receive(key, update));
    }
    pass(300);
    for (Node node : nodes) {
      Node expected = nodes.get(node.isEarlier ? 0 : 3);
      assertThat(node.stored).isEqualTo(expected.stored);
      assertThat(node.convergence.outOfSync()).containsEntry(PRODUCT, false);
    }
    assertThat(nodes.get(3).stored.values()).anyMatch(stored -> !stored.order.isEmpty());
    int before = digests;
    pass(600);
    // The idle rate is the same as without field orders: one or two digests a minute.
    assertThat(digests - before).isLessThanOrEqualTo(20);
  }
}
