package io.github.serfhandler.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.render.ServiceName;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RestartPlanTest {
  private static final long SECOND = 1_000_000_000L;
  private static final ServiceName DB = new ServiceName("shop", "db");

  private final RestartPlan plan = new RestartPlan(values("1", 5432, 5433));

  private static Values values(String value, int... ports) {
    List<Instance> instances =
        IntStream.of(ports)
            .mapToObj(port ->
                new Instance(
                    "n",
                    InetAddress.getLoopbackAddress(),
                    port,
                    new ServiceRegistration("shop", "db", port)))
            .toList();
    return new Values(Map.of("a", value), new TreeMap<>(Map.of(DB, instances)));
  }

  private boolean isDue(Values values, int slot, int second) {
    return plan.isDue(values, name -> true, Duration.ofSeconds(slot), second * SECOND);
  }

  @Test
  void coalescesChangesAndWaitsForTheSlotUnlessABatchBegins() {
    assertThat(isDue(values("2", 5432, 5433), 0, 0)).isFalse();
    assertThat(isDue(values("3", 5432, 5433), 60, 1)).isFalse();
    assertThat(isDue(values("3", 5432, 5433), 60, 59)).isFalse();
    assertThat(isDue(values("3", 5432, 5433), 0, 59)).isTrue();
    assertThat(isDue(values("3", 5432, 5433), 60, 60)).isTrue();
  }

  @Test
  void forgetsAChangeThatIsUndone() {
    assertThat(isDue(values("2", 5432, 5433), 60, 0)).isFalse();
    assertThat(isDue(values("1", 5432, 5433), 60, 10)).isFalse();
    assertThat(isDue(values("1", 5432, 5433), 60, 100)).isFalse();
    assertThat(plan.reason()).isEmpty();
  }

  @Test
  void doesNotWaitForEverWhileChangesGoOn() {
    for (int second = 0; second < 5; second++) {
      assertThat(isDue(values("x" + second, 5432, 5433), 0, second)).isFalse();
    }
    assertThat(isDue(values("y", 5432, 5433), 0, 5)).isTrue();
  }

  @Test
  void ignoresAnInstanceThatOnlyRestarts() {
    assertThat(isDue(values("1", 5432), 0, 0)).isFalse();
    assertThat(isDue(values("1", 5432), 0, 29)).isFalse();
    assertThat(isDue(values("1", 5432, 5433), 0, 31)).isFalse();
    assertThat(isDue(values("1", 5432), 0, 40)).isFalse();
    assertThat(isDue(values("1", 5432), 0, 70)).isTrue();
    assertThat(plan.reason()).isEqualTo("shop/db has lost an instance");
  }

  @Test
  void restartsForANewInstanceOfARelevantService() {
    assertThat(isDue(values("1", 5434), 0, 0)).isFalse();
    assertThat(isDue(values("1", 5434), 0, 1)).isTrue();
    assertThat(plan.isDue(values("1", 5434), name -> false, Duration.ZERO, 100 * SECOND)).isFalse();
  }
}
