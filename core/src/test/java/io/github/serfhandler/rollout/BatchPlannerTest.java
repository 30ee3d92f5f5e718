package io.github.serfhandler.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.BatchPlanner.NodePosition;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class BatchPlannerTest {
  private static final Key KEY = new Key("shop", "db");

  private static NodePosition node(int number, String... services) {
    String node = "web" + number;
    return new NodePosition(node, Window.position(node, KEY, true), List.of(services), List.of());
  }

  private static List<List<NodePosition>> batches(List<NodePosition> positions) {
    List<List<NodePosition>> all = new ArrayList<>();
    BatchPlanner planner = new BatchPlanner(positions);
    for (int done = 0; done < positions.size(); done += all.get(all.size() - 1).size()) {
      all.add(planner.next(positions.subList(done, positions.size()), done));
    }
    assertThat(planner.count(positions, node -> true, 0)).isEqualTo(all.size());
    return all;
  }

  @Test
  void aBatchAtMostDoublesAndStopsAtAQuarter() {
    List<NodePosition> positions = IntStream.range(0, 20).mapToObj(i -> node(i, "web")).toList();
    assertThat(batches(positions)).extracting(List::size).containsExactly(1, 2, 4, 5, 5, 3);
  }

  @Test
  void nodesWithoutServicesOnlyDouble() {
    List<NodePosition> positions = IntStream.range(0, 20).mapToObj(i -> node(i)).toList();
    assertThat(batches(positions)).extracting(List::size).containsExactly(1, 2, 4, 8, 5);
  }

  @Test
  void aNodeWithManyInstancesComesAlone() {
    List<NodePosition> positions = List.of(node(1, "web"), node(2, "web", "web"), node(3, "web"));
    assertThat(batches(positions)).extracting(List::size).containsExactly(1, 1, 1);
  }

  @Property(tries = 200, edgeCases = EdgeCasesMode.NONE)
  void noBatchHasMoreThanAQuarterOfAService(
      @ForAll long seed,
      @ForAll @IntRange(min = 1, max = 60) int nodes,
      @ForAll @IntRange(min = 1, max = 12) int services) {
    Random random = new Random(seed);
    List<NodePosition> positions = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      String[] own = new String[random.nextInt(4)];
      for (int s = 0; s < own.length; s++) {
        own[s] = "service" + random.nextInt(services);
      }
      positions.add(node(i, own));
    }
    // All nodes compute the same order, however they learned of the others.
    Collections.shuffle(positions, random);
    positions.sort(Comparator.comparing(NodePosition::position));
    Map<String, Integer> all = instances(positions);
    int before = 0;
    for (List<NodePosition> batch : batches(positions)) {
      assertThat(batch.size()).isBetween(1, before + 1);
      before += batch.size();
      instances(batch)
          .forEach((service, taken) -> {
            long on = batch.stream().filter(p -> p.services().contains(service)).count();
            assertThat(on == 1 || taken <= all.getOrDefault(service, 0) / 4)
                .as("%d of %d instances of %s", taken, all.get(service), service)
                .isTrue();
          });
    }
    assertThat(before).isEqualTo(nodes);
  }

  private static Map<String, Integer> instances(List<NodePosition> positions) {
    Map<String, Integer> instances = new HashMap<>();
    positions.forEach(
        p -> p.services().forEach(service -> instances.merge(service, 1, Integer::sum)));
    return instances;
  }
}
