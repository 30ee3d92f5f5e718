package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.gossip.GossipBudget;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FakeMember;
import io.github.serfhandler.testkit.Records;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class ReasonQueriesTest {
  private static final Catalog CATALOG =
      Catalog.of(
          List.of(member("test2", "10.0.0.2", ALIVE, "svc=shop/web:80", "down=shop/web:80")));

  private final AtomicLong now = new AtomicLong();
  private final Semaphore changes = new Semaphore(0);

  @Test
  void queriesASilentNodeAgainAfterADelay() throws Exception {
    try (FakeAgent agent = FakeAgent.start().members(FakeMember.named("test2"));
        ReasonQueries queries =
            new ReasonQueries(
                new Scheduler(Clock.systemUTC(), now::get),
                () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
                Budgets.unlimited(),
                new RecordingLog())) {
      queries.onChange(changes::release);
      agent.on(
          "query",
          exchange -> {
            exchange.reply();
            exchange.reply(Records.done());
          });
      request(queries, Duration.ZERO);
      changes.acquire();
      request(queries, Duration.ofSeconds(59));
      request(queries, Duration.ofSeconds(1));
      changes.acquire();
      request(queries, Duration.ofSeconds(119));
      // Each attempt queries an unresponsive node twice.
      assertThat(agent.requests("query")).hasSize(4);

      agent.on(
          "query",
          exchange -> {
            exchange.reply();
            exchange.reply(
                Records.response("test2", "{\"shop/web:80\":\"check failed\"}".getBytes(UTF_8)));
            exchange.reply(Records.done());
          });
      request(queries, Duration.ofSeconds(1));
      changes.acquire();
      long unused = now.addAndGet(Duration.ofDays(1).toNanos());
      queries.request(List.of("test2"), /* isUrgent= */ true);
      assertThat(queries.reasons(CATALOG).byNode())
          .isEqualTo(
              Map.of(
                  "test2",
                  Map.of("shop/web:80", Reason.verbatim(Code.CHECK_FAILED, "check failed"))));
      assertThat(agent.requests("query")).hasSize(5);
    }
  }

  @Test
  void sendsNoQueryUntilTheBudgetAllowsIt() throws Exception {
    Semaphore attempts = new Semaphore(0);
    AtomicInteger queued = new AtomicInteger(500);
    GossipBudget budget =
        new GossipBudget(
            () -> {
              attempts.release();
              return Budgets.stats(1_000_000, queued.get(), 0);
            },
            System::nanoTime,
            new Random(1));
    try (FakeAgent agent = FakeAgent.start().members(FakeMember.named("test2"));
        ReasonQueries queries =
            new ReasonQueries(
                new Scheduler(Clock.systemUTC(), now::get),
                () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
                budget,
                new RecordingLog())) {
      queries.onChange(changes::release);
      agent.on(
          "query",
          exchange -> {
            exchange.reply();
            exchange.reply(Records.done());
          });
      request(queries, Duration.ZERO);
      attempts.acquire(2);
      assertThat(agent.requests("query")).isEmpty();

      queued.set(0);
      changes.acquire();
      assertThat(agent.requests("query")).isNotEmpty();
    }
  }

  private void request(ReasonQueries queries, Duration later) {
    long unused = now.addAndGet(later.toNanos());
    DownReasons known = queries.reasons(CATALOG);
    assertThat(known.byNode()).isEmpty();
    queries.request(List.of("test2"), /* isUrgent= */ true);
  }
}
