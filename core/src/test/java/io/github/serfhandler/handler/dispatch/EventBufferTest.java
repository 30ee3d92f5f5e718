package io.github.serfhandler.handler.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayList;
import java.util.List;
import java.util.ResourceBundle;
import org.junit.jupiter.api.Test;

class EventBufferTest {
  /** Records the objects that are logged, from which {@code status} takes the incidents. */
  private static final class Incidents implements System.Logger {
    final List<Incident> all = new ArrayList<>();

    @Override
    public String getName() {
      return "test";
    }

    @Override
    public boolean isLoggable(Level level) {
      return true;
    }

    @Override
    public void log(Level level, Object incident) {
      all.add((Incident) incident);
    }

    @Override
    public void log(Level level, ResourceBundle bundle, String text, Throwable thrown) {}

    @Override
    public void log(Level level, ResourceBundle bundle, String format, Object... values) {}
  }

  private final EventCounters counters = new EventCounters();
  private final Incidents incidents = new Incidents();
  private final EventBuffer buffer = new EventBuffer(counters, incidents);

  private static UserEvent large(long ltime) {
    return new UserEvent(ltime, "e", Payload.of(new byte[EventBuffer.MAX_BYTES / 2]), false);
  }

  @Test
  void reportsTheFirstDropAtOnceAndTheNumberAtTheEnd() {
    for (int ltime = 1; ltime <= 4; ltime++) {
      buffer.add(large(ltime));
    }
    assertThat(counters.missed.get()).isEqualTo(3);
    assertThat(incidents.all)
        .singleElement()
        .returns(ProblemCode.EVENTS_LOST, Incident::code)
        .returns(true, Incident::isLoss);
    assertThat(buffer.peek()).isEqualTo(large(1));
    buffer.remove();
    assertThat(incidents.all).last().asString().startsWith("3 user events and queries");
  }

  @Test
  void regainsItsCapacityWhenEventsAreDelivered() {
    for (int ltime = 1; ltime <= 4; ltime++) {
      buffer.add(large(ltime));
      buffer.add(new UserEvent(ltime, "small", Payload.EMPTY, false));
      buffer.remove();
      buffer.remove();
    }
    assertThat(counters.missed.get()).isEqualTo(0);
  }
}
