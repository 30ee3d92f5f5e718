package io.github.serfhandler.service.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.service.legacy.MetadataPlan.Other;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class MetadataPlanTest {
  private static final String[] TAGS = {"", "primary", "replica", "v2"};

  /**
   * Simulates nodes with one instance each, which exchange the metadata that they publish. A
   * message reaches each node at a different time, and the newest version of a key wins on every
   * node.
   */
  private static final class Cluster {
    /**
     * A version of a key. The writer breaks ties, so that all nodes choose the same of two equal
     * versions.
     */
    private record Entry(String key, int version, int writer, Object content) {
      boolean isNewerThan(Entry other) {
        return version != other.version ? version > other.version : writer > other.writer;
      }
    }

    final java.util.Random random;
    final List<InstanceMetadata> registered = new ArrayList<>();
    final List<Map<String, Entry>> copies = new ArrayList<>();
    final List<List<Entry>> inbox = new ArrayList<>();
    int messages;

    Cluster(long seed) {
      random = new java.util.Random(seed);
    }

    void add() {
      // A joining node receives the current state.
      copies.add(new TreeMap<>(copies.isEmpty() ? Map.of() : copies.get(0)));
      inbox.add(new ArrayList<>(inbox.isEmpty() ? List.of() : inbox.get(0)));
      registered.add(metadata(TAGS[random.nextInt(TAGS.length)]));
    }

    void register(int node) {
      registered.set(node, metadata(TAGS[random.nextInt(TAGS.length)]));
    }

    Optional<SharedMetadata> shared(int at) {
      Entry entry = copies.get(at).get("shared");
      return entry == null ? Optional.empty() : Optional.of((SharedMetadata) entry.content);
    }

    @SuppressWarnings("unchecked")
    SortedMap<String, InstanceMetadata> own(int at, int node) {
      Entry entry = copies.get(at).get("node" + node);
      return entry == null ? new TreeMap<>() : (SortedMap<String, InstanceMetadata>) entry.content;
    }

    InstanceMetadata shown(int at, int node) {
      InstanceMetadata own = own(at, node).get("80");
      return own != null
          ? own
          : shared(at).map(SharedMetadata::metadata).orElse(InstanceMetadata.NONE);
    }

    /** Makes a node publish what its plan requires, and returns whether it published anything. */
    boolean step(int node, boolean cleans) {
      MetadataPlan.State state =
          new MetadataPlan.State(
              new TreeMap<>(Map.of("80", registered.get(node))), shared(node), own(node, node));
      List<Other> others = new ArrayList<>();
      for (int other = 0; other < registered.size(); other++) {
        if (other != node) {
          others.add(new Other(shown(node, other), own(node, other).isEmpty()));
        }
      }
      MetadataPlan plan = MetadataPlan.now(state, others.stream().anyMatch(Other::isShared));
      if (plan.equals(MetadataPlan.NOTHING) && cleans) {
        plan = MetadataPlan.cleanup(state, List.of(), others, true);
      }
      plan.shared().ifPresent(shared -> publish(node, "shared", shared));
      plan.own().ifPresent(own -> publish(node, "node" + node, own));
      return !plan.equals(MetadataPlan.NOTHING);
    }

    void publish(int node, String key, Object content) {
      messages++;
      Entry before = copies.get(node).get(key);
      Entry entry = new Entry(key, before == null ? 1 : before.version + 1, node, content);
      copies.get(node).put(key, entry);
      inbox.forEach(one -> one.add(entry));
    }

    boolean receive(int node) {
      if (inbox.get(node).isEmpty()) {
        return false;
      }
      Entry entry = inbox.get(node).remove(random.nextInt(inbox.get(node).size()));
      copies.get(node).merge(entry.key, entry, (a, b) -> b.isNewerThan(a) ? b : a);
      return true;
    }

    /** Runs until no node publishes or receives anything. Returns false if that takes too long. */
    boolean settle(boolean cleans) {
      for (int i = 0; i < 1000; i++) {
        boolean isChanged = false;
        for (int node = 0; node < copies.size(); node++) {
          while (receive(node)) {
            isChanged = true;
          }
          isChanged |= random.nextBoolean() && step(node, cleans);
        }
        if (!isChanged && inbox.stream().allMatch(List::isEmpty) && !anyStep(cleans)) {
          return true;
        }
      }
      return false;
    }

    private boolean anyStep(boolean cleans) {
      for (int node = 0; node < copies.size(); node++) {
        if (step(node, cleans)) {
          return true;
        }
      }
      return false;
    }

    long keys() {
      return copies.get(0).values().stream()
          .filter(entry -> !(entry.content instanceof Map<?, ?> own && own.isEmpty()))
          .count();
    }
  }

  private static InstanceMetadata metadata(String tag) {
    return new InstanceMetadata(
        new ServiceMetadata(tag.isEmpty() ? List.of() : List.of(tag), Map.of()));
  }

  @Property(tries = 300)
  void everyInstanceShowsWhatItRegistered(
      @ForAll long seed, @ForAll @IntRange(min = 1, max = 7) int nodes) {
    Cluster cluster = new Cluster(seed);
    if (cluster.random.nextBoolean()) { // An older release has already published shared metadata.
      cluster.add();
      cluster.publish(0, "shared", new SharedMetadata(metadata("replica"), false));
    }
    while (cluster.copies.size() < nodes) {
      cluster.add();
      for (int i = cluster.random.nextInt(10); i > 0; i--) {
        int node = cluster.random.nextInt(cluster.copies.size());
        switch (cluster.random.nextInt(4)) {
          case 0 -> cluster.register(node);
          case 1 -> cluster.step(node, cluster.random.nextBoolean());
          default -> cluster.receive(node);
        }
      }
    }
    assertThat(cluster.settle(true)).isTrue();
    for (int at = 0; at < nodes; at++) {
      for (int node = 0; node < nodes; node++) {
        InstanceMetadata registered = cluster.registered.get(node);
        boolean follows =
            registered.isEmpty()
                && cluster.shared(at).filter(one -> !one.isRegistered()).isPresent();
        if (!follows) {
          assertThat(cluster.shown(at, node)).isEqualTo(registered);
        }
      }
    }
    assertThat(cluster.keys()).isLessThanOrEqualTo(nodes + 1);
  }

  @Test
  void equalInstancesNeedOneKey() {
    Cluster cluster = new Cluster(1);
    for (int node = 0; node < 50; node++) {
      cluster.add();
      cluster.registered.set(node, metadata("v1"));
      assertThat(cluster.settle(false)).isTrue();
    }
    assertThat(cluster.keys()).isEqualTo(1);
    assertThat(cluster.messages).isEqualTo(1);
    for (int node = 0; node < 50; node++) { // The application is upgraded node by node.
      cluster.registered.set(node, metadata("v2"));
      assertThat(cluster.settle(false)).isTrue();
    }
    assertThat(cluster.settle(true)).isTrue();
    assertThat(cluster.keys()).isEqualTo(1);
    cluster.registered.set(0, metadata("canary"));
    assertThat(cluster.settle(true)).isTrue();
    assertThat(cluster.keys()).isEqualTo(2);
  }
}
