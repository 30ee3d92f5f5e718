package io.github.serfhandler.discovery;

import static io.github.serfhandler.catalog.Fixtures.instance;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Coordinate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class NodeDistancesTest {
  /**
   * A fake source of network coordinates that places nodes on a line. Positions are in
   * milliseconds.
   */
  private static final class Line {
    final Map<String, Double> millis = new HashMap<>();
    final List<String> asked = new ArrayList<>();

    Optional<Coordinate> coordinate(String node) {
      asked.add(node);
      Double at = millis.get(node);
      return at == null
          ? Optional.empty()
          : Optional.of(new Coordinate(List.of(at / 1000, 0.0), 0.1, 0, 0));
    }
  }

  private final Line agent = new Line();
  private long now;
  private final NodeDistances distances = NodeDistances.forDaemon(agent::coordinate, () -> now);

  private static View view(List<String> nodes) {
    List<Instance> instances = new ArrayList<>();
    for (String node : nodes) {
      instances.add(instance(node, "127.0.0.1", 80));
    }
    TreeMap<String, List<Instance>> services = new TreeMap<>(Map.of("web", instances));
    return new View(new TreeMap<>(Map.of("shop", services)), List.of());
  }

  private static View view(String... nodes) {
    return view(List.of(nodes));
  }

  private void pass(Duration time) {
    now += time.toNanos();
  }

  @Test
  void returnsTheTimesToTheShownNodes() {
    agent.millis.putAll(Map.of("self", 0.0, "a", 5.0, "b", 20.0, "hidden", 1.0));
    Map<String, Double> distances = this.distances.of("self", view("a", "b", "self", "stranger"));
    assertThat(distances).containsOnlyKeys("a", "b");
    assertThat(distances.get("a")).isEqualTo(5.0);
    assertThat(distances.get("b")).isEqualTo(20.0);
    assertThat(agent.asked).containsExactlyInAnyOrder("self", "a", "b", "stranger");
  }

  @Test
  void refreshesTheDistancesAfter30Seconds() {
    agent.millis.putAll(Map.of("self", 0.0, "a", 5.0));
    Map<String, Double> unused = this.distances.of("self", view("a", "stranger"));
    agent.asked.clear();
    pass(Duration.ofSeconds(29));
    unused = this.distances.of("self", view("a", "stranger"));
    assertThat(agent.asked).isEmpty();
    pass(Duration.ofSeconds(1));
    agent.millis.put("a", 50.0);
    assertThat(this.distances.of("self", view("a", "stranger"))).isEqualTo(Map.of("a", 50.0));
    assertThat(agent.asked).contains("a", "stranger");
  }

  @Test
  void keepsADistanceUntilItChangesMuch() {
    agent.millis.putAll(Map.of("self", 0.0, "near", 1.0, "far", 100.0));
    Map<String, Double> first = this.distances.of("self", view("near", "far"));
    pass(Duration.ofMinutes(1));
    agent.millis.putAll(Map.of("near", 2.9, "far", 124.0));
    assertThat(this.distances.of("self", view("near", "far"))).isEqualTo(first);
    pass(Duration.ofMinutes(1));
    agent.millis.putAll(Map.of("near", 3.1, "far", 126.0));
    assertThat(this.distances.of("self", view("near", "far")))
        .isEqualTo(Map.of("near", 3.1, "far", 126.0));
  }

  @Test
  void forgetsNodesThatAreNoLongerShown() {
    agent.millis.putAll(Map.of("self", 0.0, "a", 5.0, "b", 6.0));
    Map<String, Double> unused = this.distances.of("self", view("a", "b"));
    assertThat(this.distances.of("self", view("b"))).containsOnlyKeys("b");
    assertThat(this.distances.of("self", view())).isEmpty();
    agent.asked.clear();
    assertThat(this.distances.of("self", view("a"))).containsOnlyKeys("a");
    assertThat(agent.asked).contains("a");
  }

  @Test
  void makesAFewCallsPerPassUntilAllNodesAreKnown() {
    agent.millis.put("self", 0.0);
    List<String> nodes = new ArrayList<>();
    for (int i = 0; i < 250; i++) {
      nodes.add("n" + i);
      agent.millis.put("n" + i, i + 1.0);
    }
    int passes = 0;
    Map<String, Double> distances = Map.of();
    while (distances.size() < nodes.size()) {
      agent.asked.clear();
      distances = this.distances.of("self", view(nodes));
      assertThat(agent.asked).hasSizeLessThanOrEqualTo(NodeDistances.MAX_CALLS + 1);
      passes++;
    }
    assertThat(passes).isEqualTo(3);
    agent.asked.clear();
    assertThat(this.distances.of("self", view(nodes))).hasSize(250);
    assertThat(agent.asked).isEmpty();
  }

  @Test
  void readsAllDistancesIfThereIsOnlyOnePass() {
    agent.millis.put("self", 0.0);
    List<String> nodes = new ArrayList<>();
    for (int i = 0; i < 250; i++) {
      nodes.add("n" + i);
      agent.millis.put("n" + i, i + 1.0);
    }
    assertThat(NodeDistances.once(agent::coordinate).of("self", view(nodes))).hasSize(250);
  }

  @Test
  void stopsIfTheAgentsOwnCoordinateIsUnknown() {
    agent.millis.put("a", 5.0);
    assertThat(this.distances.of("self", view("a"))).isEmpty();
    assertThat(agent.asked).containsExactly("self");
  }
}
