package io.github.serfhandler.cluster.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.cluster.rollout.BatchPlanner.NodePosition;
import io.github.serfhandler.config.Key;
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

  private static NodePosition place(int number, String... services) {
    String node = "web" + number;
    return new NodePosition(node, Window.position(node, KEY, true), List.of(services), List.of());
  }

  private static List<List<NodePosition>> turns(List<NodePosition> places) {
    List<List<NodePosition>> all = new ArrayList<>();
    BatchPlanner turns = new BatchPlanner(places);
    for (int done = 0; done < places.size(); done += all.get(all.size() - 1).size()) {
      all.add(turns.next(places.subList(done, places.size()), done));
    }
    assertThat(turns.count(places, place -> true, 0)).isEqualTo(all.size());
    return all;
  }

  @Test
  void aBatchAtMostDoublesAndStopsAtAQuarter() {
    List<NodePosition> places = IntStream.range(0, 20).mapToObj(i -> place(i, "web")).toList();
    assertThat(turns(places)).extracting(List::size).containsExactly(1, 2, 4, 5, 5, 3);
  }

  @Test
  void nodesWithoutServicesOnlyDouble() {
    List<NodePosition> places = IntStream.range(0, 20).mapToObj(i -> place(i)).toList();
    assertThat(turns(places)).extracting(List::size).containsExactly(1, 2, 4, 8, 5);
  }

  @Test
  void aNodeWithManyInstancesComesAlone() {
    List<NodePosition> places = List.of(place(1, "web"), place(2, "web", "web"), place(3, "web"));
    assertThat(turns(places)).extracting(List::size).containsExactly(1, 1, 1);
  }

  @Property(tries = 200, edgeCases = EdgeCasesMode.NONE)
  void noBatchHasMoreThanAQuarterOfAService(
      @ForAll long seed,
      @ForAll @IntRange(min = 1, max = 60) int nodes,
      @ForAll @IntRange(min = 1, max = 12) int services) {
    Random random = new Random(seed);
    List<NodePosition> places = new ArrayList<>();
    for (int i = 0; i < nodes; i++) {
      String[] own = new String[random.nextInt(4)];
      for (int s = 0; s < own.length; s++) {
        own[s] = "service" + random.nextInt(services);
      }
      places.add(place(i, own));
    }
    // All nodes compute the same order, however they learned of the others.
    Collections.shuffle(places, random);
    places.sort(Comparator.comparing(NodePosition::position));
    Map<String, Integer> all = instances(places);
    int before = 0;
    for (List<NodePosition> turn : turns(places)) {
      assertThat(turn.size()).isBetween(1, before + 1);
      before += turn.size();
      instances(turn)
          .forEach(
              (service, taken) -> {
                long on = turn.stream().filter(p -> p.services().contains(service)).count();
                assertThat(on == 1 || taken <= all.getOrDefault(service, 0) / 4)
                    .as("%d of %d instances of %s", taken, all.get(service), service)
                    .isTrue();
              });
    }
    assertThat(before).isEqualTo(nodes);
  }

  private static Map<String, Integer> instances(List<NodePosition> places) {
    Map<String, Integer> instances = new HashMap<>();
    places.forEach(p -> p.services().forEach(service -> instances.merge(service, 1, Integer::sum)));
    return instances;
  }
}
