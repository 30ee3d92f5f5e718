package io.github.serfhandler.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class LostServersTest {
  private static final int NEVER = -1;

  private Snapshot snapshot = HaproxySnapshots.of(HaproxySnapshots.failed("db1", "10.1.0.1"));
  private List<String> defaults = List.of();
  private IntFunction<RunningServer> serverAtSecond = unused -> server("10.1.0.1", 1, true);
  private IntFunction<String> failureAtPort = port -> ConnectProbe.NO_ANSWER;
  private int second;

  @Test
  void givesUpAfterTwelveSecondsOfSilence() {
    assertThat(lostAt()).isEqualTo(12);
  }

  @Test
  void givesUpOnANodeThatSerfHasForgotten() {
    snapshot = HaproxySnapshots.of();
    failureAtPort = port -> "no route to host";
    assertThat(lostAt()).isEqualTo(12);
  }

  @Test
  void keepsTheConnectionsOfALiveNode() {
    snapshot = HaproxySnapshots.of(HaproxySnapshots.alive("db1", "10.1.0.1"));
    assertThat(lostAt()).isEqualTo(NEVER);
  }

  @Test
  void keepsTheConnectionsIfOnlyTheServiceResponds() {
    failureAtPort = port -> port == 5432 ? "" : ConnectProbe.NO_ANSWER;
    assertThat(lostAt()).isEqualTo(NEVER);
  }

  @Test
  void keepsTheConnectionsIfOnlySerfsPortResponds() {
    failureAtPort = port -> port == 5432 ? ConnectProbe.NO_ANSWER : ConnectProbe.REFUSED;
    assertThat(lostAt()).isEqualTo(NEVER);
  }

  @Test
  void keepsTheConnectionsIfTheProbeCannotRun() {
    failureAtPort =
        port -> {
          throw new IllegalStateException("too many open files");
        };
    assertThat(lostAt()).isEqualTo(NEVER);
  }

  @Test
  void startsAgainAfterOneResponse() {
    failureAtPort = port -> second == 9 ? "" : ConnectProbe.NO_ANSWER;
    assertThat(lostAt()).isEqualTo(22);
  }

  @Test
  void startsAgainWhenTheSlotGetsAnotherAddress() {
    serverAtSecond = now -> server(now < 10 ? "10.1.0.1" : "10.1.0.2", 1, true);
    assertThat(lostAt()).isEqualTo(22);
  }

  @Test
  void waitsUntilNoRequestConnectsToARetainedInstance() {
    serverAtSecond = now -> server("10.1.0.1", 0, now >= 20);
    assertThat(lostAt()).isEqualTo(24);
  }

  @Test
  void waitsForTheUsersConnectTimeout() {
    defaults = List.of("timeout connect 30s");
    assertThat(lostAt()).isEqualTo(32);
  }

  @Test
  void leavesTheDecisionToTheUsersKeepalive() {
    defaults = List.of("srvtcpka-idle 5m");
    assertThat(lostAt()).isEqualTo(NEVER);
  }

  /** Returns the second in which the server is found lost. */
  private int lostAt() {
    LostServers lost = new LostServers(this::failures);
    for (second = 0; second < 100; second++) {
      List<RunningServer> servers = List.of(serverAtSecond.apply(second));
      if (!lost.find(
              snapshot,
              servers,
              new GracefulOptions(Optional.of(defaults)),
              Duration.ofSeconds(second).toNanos())
          .isEmpty()) {
        return second;
      }
      try {
        boolean unused = lost.probe();
      } catch (RuntimeException e) {
        // The daemon logs this, and runs the next step after a second.
      }
    }
    return NEVER;
  }

  private Map<InetSocketAddress, String> failures(Set<InetSocketAddress> endpoints) {
    return endpoints.stream()
        .filter(one -> !failureAtPort.apply(one.getPort()).isEmpty())
        .collect(Collectors.toMap(one -> one, one -> failureAtPort.apply(one.getPort())));
  }

  private static RunningServer server(String addr, int admin, boolean stopped) {
    return new RunningServer("shop_db", "db1:5432", addr, 5432, admin, 0, 6, stopped);
  }
}
