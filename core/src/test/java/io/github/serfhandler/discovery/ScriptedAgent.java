package io.github.serfhandler.discovery;

import io.github.serfhandler.client.AgentStats;
import io.github.serfhandler.client.Coordinate;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClosedException;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.testkit.ManualClock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A scripted Serf agent that counts how often its member list is read. Confined to the test's
 * thread.
 */
final class ScriptedAgent {
  private final ManualClock clock;

  private int memberTime = 1;
  private int size = 1;
  private List<Member> members = List.of();
  private Duration cost = Duration.ZERO;
  private @Nullable String fault;
  private boolean membersFail;
  private boolean closed;
  int readings;
  String name = "node1";

  /** Creates an agent that advances {@code clock} by the cost of each read of the member list. */
  ScriptedAgent(ManualClock clock) {
    this.clock = clock;
  }

  /** Changes the member list and the stats. */
  void changed(Member... next) {
    members = List.of(next);
    beat();
  }

  /** Changes the member list but not the stats, as happens when a tag changes on another node. */
  void changedQuietly(Member... next) {
    members = List.of(next);
  }

  /** Changes only the stats. */
  void beat() {
    memberTime++;
    size = members.size();
  }

  /** Sets the duration of a read. */
  void cost(Duration next) {
    cost = next;
  }

  /** Makes all requests fail with the given reason. */
  void away(String reason) {
    fault = reason;
  }

  /** Makes requests for the member list fail while requests for the stats succeed. */
  void answersHalf(String reason) {
    fault = reason;
    membersFail = true;
  }

  /** Simulates that serf-handler has closed the client. */
  void closed() {
    closed = true;
  }

  void back() {
    fault = null;
    membersFail = false;
  }

  AgentStats stats() {
    if (closed) {
      throw new SerfClosedException("the client is closed", true, null);
    }
    if (fault != null && !membersFail) {
      throw new SerfConnectionException(fault, true, null);
    }
    return new AgentStats(
        Map.of(
            "agent",
            Map.of("name", name),
            "serf",
            Map.of("members", size + "", "member_time", memberTime + "")));
  }

  Optional<Coordinate> coordinate(String node) {
    if (fault != null) {
      throw new SerfConnectionException(fault, true, null);
    }
    return Optional.empty();
  }

  List<Member> members() {
    readings++;
    clock.advance(cost);
    if (fault != null) {
      throw new SerfConnectionException(fault, true, null);
    }
    return members;
  }
}
