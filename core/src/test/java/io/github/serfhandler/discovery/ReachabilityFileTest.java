package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.testing.Sites;
import io.github.serfhandler.testkit.ManualClock;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReachabilityFileTest {
  private static final Reachability RESULTS =
      new Reachability(Set.of(Sites.endpoint("a1")), Set.of(new InetSocketAddress("::1", 80)))
          .withEjected(Map.of("shop/web", Set.of(Sites.endpoint("a2"))));

  @Test
  void resultsExpireUnlessTheDaemonRenewsThem(@TempDir Path folder) {
    ManualClock clock = ManualClock.create();
    ReachabilityFile file = new ReachabilityFile(new FileStore(clock, text -> {}), folder, clock);
    file.write(RESULTS);
    assertThat(file.read()).isEqualTo(RESULTS);

    clock.advance(Duration.ofMinutes(3));
    assertThat(file.read()).isEqualTo(Reachability.NONE);
    file.write(RESULTS);
    assertThat(file.read()).isEqualTo(RESULTS);

    file.write(Reachability.NONE);
    assertThat(file.read()).isEqualTo(Reachability.NONE);
  }

  @Test
  void savesFailingEndpointsWithoutAMassLoss(@TempDir Path folder) {
    ManualClock clock = ManualClock.create();
    ReachabilityFile file = new ReachabilityFile(new FileStore(clock, text -> {}), folder, clock);
    Reachability results = Reachability.NONE.withFailing(Set.of(Sites.endpoint("a1")));
    file.write(Reachability.NONE);
    file.write(results);
    assertThat(file.read()).isEqualTo(results);
  }
}
