package io.github.serfhandler.traefik;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.schedule.Reactions;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class RouteProblemsTest {
  @Test
  void schedulesItsReaderAfterASnapshot() {
    RouteProblems routes = new RouteProblems(/* isJoined= */ false);
    AtomicInteger wakes = new AtomicInteger();
    Reactions reactions = new Reactions(() -> 0, wakes::incrementAndGet);
    reactions.add(
        "routes", Duration.ZERO, routes.problemChanges(), () -> assertThat(routes.get()).isEmpty());
    assertThat(reactions.run()).isEqualTo(Reactions.COMPARISON.toNanos());
    routes.read(Snapshot.of(View.EMPTY));
    assertThat(wakes).hasValue(1);
  }
}
