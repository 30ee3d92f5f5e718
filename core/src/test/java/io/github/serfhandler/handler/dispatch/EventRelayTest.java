package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EventRelayTest {
  private static Member member(int number, MemberStatus status) {
    return new Member("n" + number, InetAddress.getLoopbackAddress(), 7946, Map.of(), status);
  }

  private static List<Node> cluster(int size) {
    return Catalog.of(
            IntStream.range(0, size).mapToObj(i -> member(i, MemberStatus.ALIVE)).toList())
        .nodes();
  }

  private static List<String> after(String self, List<Node> nodes) {
    return EventRelay.relayTargets(self, nodes).stream().map(Member::name).toList();
  }

  /** Each step takes the latency of one message. */
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 5, 20, 100})
  void reachesAllNodesFromAnyInFewSteps(int size) {
    List<Node> cluster = cluster(size);
    int steps = Integer.SIZE - Integer.numberOfLeadingZeros(size - 1);
    Map<String, List<String>> next = new HashMap<>();
    cluster.forEach(node -> next.put(node.name(), after(node.name(), cluster)));
    for (Node first : cluster) {
      List<String> reached = List.of(first.name());
      for (int step = 0; step < steps; step++) {
        reached =
            reached.stream()
                .flatMap(name -> Stream.concat(Stream.of(name), next.get(name).stream()))
                .distinct()
                .toList();
      }
      assertThat(reached).hasSize(size);
    }
    assertThat(next.values()).allSatisfy(each -> assertThat(each).hasSize(steps));
  }

  @Test
  void skipsFailedNodes() {
    List<Node> nodes =
        Catalog.of(
                List.of(
                    member(1, MemberStatus.ALIVE),
                    member(2, MemberStatus.FAILED),
                    member(3, MemberStatus.ALIVE)))
            .nodes();
    assertThat(after("n1", nodes)).containsExactly("n3");
    assertThat(after("unknown", nodes)).isEmpty();
  }
}
