package io.github.serfhandler.cluster;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.testkit.Records;
import io.github.serfhandler.util.WorkerThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class SerfOnlyDetectorTest implements SerfOnlyDetector.Memory {
  private final FakeAgent agent = FakeAgent.start();
  private final ManualClock clock = ManualClock.create();
  private final SerfOnlyDetector watch =
      new SerfOnlyDetector(
          () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
          this,
          clock,
          () -> clock.millis() * 1_000_000,
          new RecordingLog());

  /** The name of the query that each node responds to. */
  private final Map<String, String> answering = new ConcurrentHashMap<>();

  private final List<Member> members =
      new ArrayList<>(List.of(member("web1", "10.0.0.1", ALIVE, "record=abc")));
  private KnownNodes known = KnownNodes.NONE;

  @Override
  public Snapshot snapshot() {
    return new Snapshot("web1", Catalog.of(members), View.EMPTY, Map.of());
  }

  @Override
  public KnownNodes known() {
    return known;
  }

  @Override
  public void asked(Set<String> answered, Set<String> silent, long until) {
    known = known.asked(answered, silent, until);
  }

  @BeforeEach
  void start() {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          Object name = exchange.request().field("Name");
          for (Object one :
              (List<?>) Objects.requireNonNull(exchange.request().field("FilterNodes"))) {
            String node = String.valueOf(one);
            if (!node.equals("unreached")) {
              exchange.reply(Records.ack(node));
            }
            if (answering.getOrDefault(node, "").equals(name)) {
              exchange.reply(Records.response(node, new byte[] {1}));
            }
          }
          exchange.reply(Records.done());
        });
  }

  @AfterEach
  void close() {
    watch.close();
    agent.close();
  }

  private boolean join(String... names) {
    for (String name : names) {
      members.add(member(name, "10.0.1." + members.size(), ALIVE));
    }
    known = known.next("web1", Catalog.of(members), false, clock.millis());
    return watch.plan();
  }

  /** Advances the clock to the next query and sends it. Returns the elapsed seconds. */
  private long next() throws InterruptedException {
    long nanos = watch.step();
    if (nanos > 0) {
      clock.advance(Duration.ofMillis(nanos / 1_000_000 + 1));
      assertThat(watch.step()).isZero();
    }
    return Duration.ofNanos(nanos).toSeconds();
  }

  private Set<String> serfOnly() {
    return SerfOnlyNodes.of(Catalog.of(members), known, clock.millis());
  }

  @Test
  void findsNodesThatReceiveBothQueriesAndRespondToNeither() throws InterruptedException {
    answering.putAll(Map.of("first", "config_status", "unconfigured", "service_use"));
    assertThat(join("plain", "first", "unconfigured", "unreached")).isTrue();
    assertThat(next()).isZero();
    assertThat(serfOnly()).containsExactly("plain");
    assertThat(agent.requests("query"))
        .hasSize(2)
        .allSatisfy(query -> assertThat(query.field("Timeout")).isEqualTo(0L));
  }

  @Test
  void backsOffUntilAnEarlierVersionResponds() throws InterruptedException {
    assertThat(join("lb1")).isTrue();
    assertThat(List.of(next(), next(), next(), next(), next(), next()))
        .containsExactly(0L, 10L, 20L, 40L, 60L, 60L);
    assertThat(serfOnly()).containsExactly("lb1");
    answering.put("lb1", "config_status");
    assertThat(List.of(next(), next())).containsExactly(60L, 60L);
    assertThat(serfOnly()).isEmpty();
    assertThat(watch.step()).isEqualTo(WorkerThread.NEVER);
  }

  @Test
  void givesANewMemberTimeToStartAndKnowsNothingForLong() throws InterruptedException {
    assertThat(join()).isFalse();
    assertThat(join("db1")).isTrue();
    assertThat(join()).isFalse();
    assertThat(next()).isBetween(5L, 10L);
    assertThat(serfOnly()).containsExactly("db1");
    clock.advance(Duration.ofMinutes(3)); // Simulates a hung daemon, whose findings expire.
    assertThat(serfOnly()).isEmpty();
  }

  @Test
  void queriesManyNodesInBatchesAndForgetsNoneMeanwhile() throws InterruptedException {
    assertThat(join(IntStream.range(0, 200).mapToObj(i -> "database" + i).toArray(String[]::new)))
        .isTrue();
    List<Integer> found = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      long unused = next();
      found.add(serfOnly().size());
    }
    assertThat(found).isSorted().endsWith(200);
    assertThat(found.get(0)).isLessThan(200);
  }
}
