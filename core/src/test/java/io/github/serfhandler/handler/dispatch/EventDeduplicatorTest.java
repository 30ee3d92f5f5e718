package io.github.serfhandler.handler.dispatch;

import static java.lang.System.Logger.Level.INFO;
import static java.lang.System.Logger.Level.WARNING;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.StreamGap;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.handler.dispatch.AgentConnection.EventCounters;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class EventDeduplicatorTest {
  private static final StreamGap RECONNECTED = new StreamGap(StreamGap.Reason.RECONNECTED, -1);

  private final EventCounters counters = new EventCounters();
  private final RecordingLog log = new RecordingLog();
  private final List<SerfEvent> taken = new ArrayList<>();
  private long eventTime = 1000;
  private long queryTime = 1000;
  private int members = 3;
  private int asked;
  private long nanoTime;
  private boolean away;
  private final EventDeduplicator deduplicator =
      new EventDeduplicator(this::stats, () -> nanoTime, counters, log);

  private void accept(SerfEvent event) {
    if (deduplicator.accept(event, members == 1)) {
      taken.add(event);
    }
  }

  private AgentStats stats() {
    asked++;
    if (away) {
      throw new SerfConnectionException("away", true, null);
    }
    return new AgentStats(
        Map.of(
            "serf",
            Map.of(
                "members", "" + members,
                "member_time", members == 1 ? "1" : "2",
                "event_time", "" + eventTime,
                "query_time", "" + queryTime)));
  }

  /** Simulates a restart in which the Serf agent loses its state. */
  private void restartAgent() {
    members = 1;
    eventTime = 1;
    queryTime = 1;
    accept(RECONNECTED);
  }

  private static UserEvent user(long ltime) {
    return new UserEvent(ltime, "deploy", Payload.ofText("x"), false);
  }

  private static QueryEvent query(int connection, long id) {
    return new QueryEvent(connection, id, 5, "load", Payload.EMPTY);
  }

  @BeforeEach
  void open() {
    deduplicator.opened();
  }

  @Test
  void passesOnAStatusQueryThatRepeatsTheTimeOfOneBeforeTheRestart() {
    accept(new QueryEvent(1, 1, 1, NodeStatus.QUERY, Payload.EMPTY));
    restartAgent();
    accept(new QueryEvent(2, 1, 1, NodeStatus.QUERY, Payload.EMPTY));
    assertThat(taken).hasSize(2);
  }

  @Test
  void passesOnNewEvents() {
    accept(user(1));
    accept(user(2));
    accept(query(1, 1));
    assertThat(taken).containsExactly(user(1), user(2), query(1, 1));
    assertThat(counters.userEvents.get()).isEqualTo(2);
    assertThat(counters.queries.get()).isEqualTo(1);
    assertThat(asked).isZero();
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void remembersOnlyWhatSerfCanDeliverAgain() {
    accept(user(1));
    accept(user(2));
    accept(user(514));
    accept(RECONNECTED);
    taken.clear();
    accept(user(1));
    accept(user(2));
    assertThat(taken).containsExactly(user(1));
  }

  @Test
  void queriesDoNotDisplaceAUserEvent() {
    accept(user(1));
    for (int i = 0; i < 5000; i++) {
      accept(new QueryEvent(1, i, 5, "load", Payload.ofText("" + i)));
    }
    accept(RECONNECTED);
    accept(user(1));
    assertThat(counters.duplicates.get()).isEqualTo(1);
  }

  @Test
  void reservedQueriesDoNotDisplaceAQueryForHandlers() {
    accept(query(1, 1));
    for (int i = 0; i < 5000; i++) {
      accept(new QueryEvent(1, i, 5, NodeStatus.QUERY, Payload.ofText("" + i)));
    }
    accept(RECONNECTED);
    accept(query(2, 1));
    assertThat(counters.duplicates.get()).isEqualTo(1);
  }

  @Test
  void detectsRepeatedEventsAfterAReconnection() {
    accept(user(1));
    accept(user(2));
    accept(RECONNECTED);
    accept(user(1));
    accept(user(2));
    accept(user(3));
    assertThat(taken).containsExactly(user(1), user(2), user(3));
    assertThat(counters.duplicates.get()).isEqualTo(2);
    assertThat(counters.gaps.get()).isEqualTo(1);
    assertThat(asked).as("once a connection").isEqualTo(1);
    assertThat(log.lines(WARNING)).hasSize(1);
    assertThat(log.lines(INFO)).hasSize(2);
  }

  @Test
  void acceptsRepeatedTimesAfterARestartOfTheCluster() {
    accept(user(1));
    accept(query(1, 1));
    restartAgent();
    members = 3; // The Serf agents join each other without any state.
    assertThat(deduplicator.checkClocks()).isFalse();
    eventTime = 2;
    queryTime = 6;
    accept(user(1));
    accept(query(2, 1));
    assertThat(taken).containsExactly(user(1), query(1, 1), user(1), query(2, 1));
    assertThat(counters.duplicates.get()).isEqualTo(0);
    // From now on events are remembered again.
    accept(RECONNECTED);
    accept(user(1));
    accept(query(3, 1));
    assertThat(taken).hasSize(4);
    assertThat(counters.duplicates.get()).isEqualTo(2);
  }

  @Test
  void acceptsRepeatedTimesIfTheNodeIsAlone() {
    members = 1;
    accept(user(1));
    accept(user(2));
    accept(query(1, 1));
    restartAgent();
    eventTime = 3; // Both events were sent before the first one is read.
    queryTime = 6;
    accept(user(1));
    accept(user(2));
    accept(query(2, 1));
    assertThat(taken).hasSize(6);
    assertThat(counters.duplicates.get()).isEqualTo(0);
  }

  @Test
  void dropsOldEventsStillGossipedAfterARestart() {
    accept(user(1));
    restartAgent();
    eventTime = 2;
    accept(user(1));
    assertThat(taken).hasSize(1);
    nanoTime = Duration.ofSeconds(10).toNanos();
    accept(user(1));
    assertThat(taken).as("too old to be gossiped").hasSize(2);
  }

  @Test
  void dropsEventsThatOtherNodesRepeatAfterARestart() {
    accept(user(1));
    accept(user(2));
    restartAgent();
    assertThat(deduplicator.checkClocks()).as("alone").isTrue();
    members = 3; // The Serf agent joins the others and adopts their Lamport clocks.
    eventTime = 3;
    queryTime = 1;
    accept(user(1));
    accept(user(2));
    assertThat(taken).containsExactly(user(1), user(2));
    assertThat(counters.duplicates.get()).isEqualTo(2);
  }

  @Test
  void treatsRepeatsAsDuplicatesIfTheAgentIsDown() {
    accept(user(1));
    away = true;
    accept(RECONNECTED);
    accept(user(1));
    assertThat(taken).hasSize(1);
    assertThat(counters.duplicates.get()).isEqualTo(1);
  }

  @Test
  void acceptsTwoEqualQueriesWithTheSameTime() {
    accept(query(1, 1));
    accept(query(1, 2));
    assertThat(taken).hasSize(2);
    accept(RECONNECTED);
    accept(query(2, 1));
    assertThat(taken).hasSize(2);
    assertThat(counters.duplicates.get()).isEqualTo(1);
  }

  @Test
  void countsTheEventsOfAnOverflow() {
    accept(user(1));
    accept(new StreamGap(StreamGap.Reason.OVERFLOW, 7));
    accept(user(9));
    assertThat(counters.gaps.get()).isEqualTo(1);
    assertThat(counters.missed.get()).isEqualTo(7);
    assertThat(log.lines(WARNING)).singleElement().asString().contains("7 user events and queries");
  }

  @Test
  void countsAnotherStreamAsAnInterruption() {
    deduplicator.opened();
    assertThat(counters.gaps.get()).isEqualTo(1);
    assertThat(log.lines(WARNING)).hasSize(1);
  }

  @Test
  void countsUnknownEvents() {
    accept(new UnknownEvent("member-dream"));
    assertThat(counters.unknown.get()).isEqualTo(1);
    assertThat(taken).isEmpty();
  }
}
