package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.testing.Sites;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Serf reports the failures of b1, a1 and b2 one by one. Only the last makes a majority. */
class StaggeredLossTest {
  @ParameterizedTest
  @CsvSource({
    // reachable, unreachable, in rotation after two failures, and after three
    "a1 b1,    b2,       a1 b1, a1 b1",
    "b1,       a1 b2,    b1,    b1",
    "a1 b2,    b1,       b2,    a1 b2",
    "a1,       b1,       b2,    a1 b2",
    "'',       a1 b1 b2, b2,    a1 b1 b2",
  })
  void restoresLostInstancesEarlyIfOnlyTheyAreReachable(
      String reachable,
      String unreachable,
      String afterTwo,
      String afterThree,
      @TempDir Path folder) {
    SimulatedDiscovery node =
        new SimulatedDiscovery(
            "lb", new ZonePreference(Set.of("shop/web"), 1), folder, Clock.systemUTC(), () -> 0);
    assertThat(used(node, "a1 b1 b2")).isEqualTo("a1");
    assertThat(used(node, "a1 b1:failed b2")).isEqualTo("a1");
    node.connections = new Reachability(endpoints(reachable), endpoints(unreachable));
    assertThat(used(node, "a1:failed b1:failed b2")).isEqualTo(afterTwo);
    assertThat(used(node, "a1:failed b1:failed b2:failed")).isEqualTo(afterThree);
  }

  @Test
  void doesNotRelyOnAnEjectedInstanceOnceSeveralAreLost(@TempDir Path folder) {
    SimulatedDiscovery node =
        new SimulatedDiscovery(
            "lb", new ZonePreference(Set.of(), 1), folder, Clock.systemUTC(), () -> 0);
    assertThat(used(node, "a1 b1 b2")).isEqualTo("a1 b1 b2");
    node.connections = Reachability.NONE.withEjected(Map.of("shop/web", endpoints("b2")));
    assertThat(used(node, "a1 b1:failed b2")).isEqualTo("a1 b2");
    assertThat(used(node, "a1:failed b1:failed b2")).isEqualTo("a1 b1 b2");
  }

  private static String used(SimulatedDiscovery node, String members) {
    return node.view(Sites.of(members).catalog(), Set.of()).all().stream()
        .map(Instance::node)
        .collect(Collectors.joining(" "));
  }

  private static Set<InetSocketAddress> endpoints(String nodes) {
    return Stream.of(nodes.split(" ", -1))
        .filter(node -> !node.isEmpty())
        .map(Sites::endpoint)
        .collect(Collectors.toSet());
  }
}
