package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeStream;
import io.github.serfhandler.testkit.Records;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NameConflictTest {
  private static final SerfConnectionException LOST =
      new SerfConnectionException("cannot reach it", true, null);

  @Test
  void namesBothMachinesThatHaveTheNameOfTheNode() {
    AtomicLong now = new AtomicLong();
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build())) {
      NameConflict conflict =
          new NameConflict(new Scheduler(Clock.systemUTC(), now::get), client, true, line -> {});
      conflict.reached();
      FakeStream log = agent.awaitStream("monitor");
      log.send(Records.log(line("fake")));
      log.send(Records.log(line("other")));
      await().until(() -> !conflict.reason().isEmpty());
      conflict.lost(LOST, true);
      assertThat(conflict.reason())
          .startsWith("the machine at 10.0.0.2:7946 also has the node name fake")
          .contains("(10.0.0.9:7946)")
          .endsWith("serf-handler join --name NAME");
      now.addAndGet(60_000_000_000L);
      conflict.lost(LOST, true);
      assertThat(conflict.reason()).isEmpty();
    }
  }

  /** The conflict also appears in the log of the other machine, but operators do not look there. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void namesMachinesThatOthersHaveClonedUntilTheyAreRenamedOrOff(boolean isRenamed) {
    AtomicLong now = new AtomicLong();
    try (FakeAgent agent = FakeAgent.start();
        SerfClient client =
            SerfClient.open(SerfClientOptions.builder().address(agent.address()).build());
        NameConflict conflict =
            new NameConflict(
                new Scheduler(Clock.systemUTC(), now::get), client, false, line -> {})) {
      conflict.reached();
      FakeStream log = agent.awaitStream("monitor");
      log.send(Records.log(line("yesterday"))); // The Serf agent replays its most recent log lines.
      for (int i = 0; i < 3; i++) {
        log.send(Records.log(line("moved").replace("Old state: 0", "Old state: 2")));
        log.send(Records.log(line("web1")));
        // Once the next line has been processed, all earlier lines have been too.
        String address = "10.0.1." + i;
        log.send(Records.log(line("fake").replace("10.0.0.2", address)));
        await().until(() -> conflict.reason().contains(address));
        assertThat(conflict.problems()).isEmpty();
        now.addAndGet(15_000_000_000L);
        conflict.reached();
      }
      log.send(Records.log(line("web1")));
      await().until(() -> !conflict.problems().isEmpty());
      assertThat(conflict.problems())
          .singleElement()
          .satisfies(problem -> {
            assertThat(problem.code()).isEqualTo(ProblemCode.NODE_NAME_CONFLICT);
            assertThat(problem.text()).isEqualTo("two machines have the node name web1");
            assertThat(problem.reason()).contains("10.0.0.9:7946", "10.0.0.2:7946");
          });
      conflict.passed(pass("web1", "10.0.0.9"));
      conflict.passed(pass("web4", "10.0.0.4"));
      now.addAndGet(30_000_000_000L);
      assertThat(conflict.problems()).hasSize(1);
      if (isRenamed) {
        conflict.passed(pass("web4", "10.0.0.2"));
      } else {
        now.addAndGet(5_000_000_000L); // Two of the clone's attempts are overdue.
      }
      assertThat(conflict.problems()).isEmpty();
    }
  }

  private static PassResult pass(String node, String address) {
    Catalog catalog = Catalog.of(List.of(Fixtures.member(node, address, MemberStatus.ALIVE)));
    Snapshot snapshot = new Snapshot("fake", catalog, View.EMPTY, Map.of());
    return new PassResult(snapshot, List.of(), List.of(), List.of(), List.of(), Optional.empty());
  }

  private static String line(String node) {
    return "2026/12/23 14:52:18 [ERR] memberlist: Conflicting address for "
        + node
        + ". Mine: 10.0.0.9:7946 Theirs: 10.0.0.2:7946 Old state: 0";
  }
}
