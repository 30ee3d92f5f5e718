package io.github.serfhandler.cluster;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.MemberSurvey.Introduction;
import io.github.serfhandler.gossip.PeerMessages;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.testkit.Records;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class MemberSurveyTest {
  private final FakeAgent agent = FakeAgent.start();
  private final ManualClock clock = ManualClock.create();

  /** The responses of each member, by the name of the query. */
  private final Map<String, Map<String, String>> responses = new ConcurrentHashMap<>();

  private final List<Member> members = new ArrayList<>();
  private final Map<String, Daemon> daemons = new TreeMap<>();

  /** A current daemon, whose direct messages arrive immediately. */
  private final class Daemon implements MemberSurvey.Memory {
    final String name;
    final PeerMessages messages =
        new PeerMessages(Scheduler.SYSTEM, this::deliver, node -> known().mayBeCurrent(node));
    final MemberSurvey survey;
    KnownNodes known = KnownNodes.NONE;

    Daemon(String name, Introduction introduction) {
      this.name = name;
      survey =
          new MemberSurvey(
              new Scheduler(clock, () -> clock.millis() * 1_000_000),
              () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
              this,
              Budgets.unlimited(),
              messages,
              introduction,
              new RecordingLog());
    }

    private void deliver(List<Member> to, byte[] message) {
      Daemon other = daemons.get(to.get(0).name());
      assertThat(other == null || other.messages.received(message)).isTrue();
    }

    @Override
    public KnownNodes known() {
      return known;
    }

    @Override
    public void update(UnaryOperator<KnownNodes> change) {
      known = change.apply(known);
    }

    Set<String> serfOnly() {
      return SerfOnlyNodes.of(Catalog.of(members), known, clock.millis());
    }
  }

  @BeforeEach
  void respond() {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          String name = String.valueOf(exchange.request().field("Name"));
          for (Object one :
              (List<?>) Objects.requireNonNull(exchange.request().field("FilterNodes"))) {
            String node = String.valueOf(one);
            if (!node.equals("unreached")) {
              exchange.reply(Records.ack(node));
            }
            String response = responses.getOrDefault(node, Map.of()).get(name);
            if (response != null) {
              exchange.reply(Records.response(node, response.getBytes(UTF_8)));
            }
          }
          exchange.reply(Records.done());
        });
  }

  @AfterEach
  void close() {
    agent.close();
  }

  @CanIgnoreReturnValue
  private Daemon start(String name) {
    members.add(member(name, "10.0.0." + (1 + members.size()), ALIVE, "record=abc"));
    return run(new Daemon(name, Introduction.RECORD));
  }

  @CanIgnoreReturnValue
  private Daemon run(Daemon daemon) {
    daemons.put(daemon.name, daemon);
    return daemon;
  }

  private void join(String... names) {
    for (String name : names) {
      members.add(member(name, "10.0.1." + members.size(), ALIVE));
    }
  }

  /** Runs all daemons for some seconds, and returns the number of queries that they have sent. */
  @CanIgnoreReturnValue
  private int pass(int seconds) throws InterruptedException {
    int before = agent.requests("query").size();
    Catalog catalog = Catalog.of(members);
    for (Daemon one : daemons.values()) {
      Snapshot snapshot = new Snapshot(one.name, catalog, View.EMPTY, Map.of());
      one.known = one.known.next(one.name, catalog, false, clock.millis());
      one.messages.update(snapshot);
      one.survey.show(snapshot);
    }
    for (int i = 0; i < seconds; i++) {
      for (Daemon one : daemons.values()) {
        long unused = one.survey.step();
      }
      clock.advance(Duration.ofSeconds(1));
    }
    return agent.requests("query").size() - before;
  }

  @Test
  void tellsReleasesApartByTheirResponses() throws InterruptedException {
    Daemon web = start("web1");
    responses.put("first", Map.of("config_status", "error: not a question for a status"));
    responses.put("third", Map.of("service_use", "ok"));
    responses.put("fifth", Map.of("service_use", "ok", "service_uses", "{}"));
    responses.put("current", Map.of("service_use", ReleaseProbe.RESPONSE));
    responses.put("late", Map.of("config_status", "{}"));
    join("plain", "first", "third", "fifth", "current", "late", "unreached");
    pass(10);
    assertThat(web.serfOnly()).containsExactly("plain");
    assertThat(web.known.running(Release.WITHOUT_RECORDS)).containsExactly("first", "third");
    assertThat(web.known.running(Release.EARLIER)).containsExactly("fifth");
    assertThat(web.known.running(Release.CURRENT)).containsExactly("current");
    assertThat(KnownNodes.parse(web.known.json())).isEqualTo(web.known);
  }

  @Test
  void neverAsksAboutAMemberWithARecordHoweverLongItIsSilent() throws InterruptedException {
    Daemon web = start("web2");
    start("web1");
    daemons.remove("web1");
    assertThat(pass(3600)).isZero();
    assertThat(web.known.hasHandler("web1")).isTrue();
    assertThat(web.known.running(Release.WITHOUT_RECORDS)).isEmpty();
  }

  @Test
  void oneOfTwentyDaemonsAsksAndAllLearnTheResult() throws InterruptedException {
    IntStream.range(10, 30).forEach(i -> start("web" + i));
    join("plain");
    assertThat(pass(20)).isEqualTo(2);
    assertThat(pass(600)).isBetween(8, 14);
    assertThat(daemons.values())
        .allSatisfy(one -> assertThat(one.serfOnly()).containsExactly("plain"));
  }

  @Test
  void theNextDaemonAsksIfTheFirstHasStopped() throws InterruptedException {
    IntStream.range(1, 6).forEach(i -> start("web" + i));
    pass(10);
    daemons.remove("web1");
    join("plain");
    assertThat(pass(60)).isEqualTo(2);
    assertThat(daemons.values())
        .allSatisfy(one -> assertThat(one.serfOnly()).containsExactly("plain"));
  }

  @Test
  void backsOffUntilAnEarlierReleaseResponds() throws InterruptedException {
    Daemon web = start("web1");
    join("lb1");
    assertThat(List.of(pass(4), pass(56), pass(60), pass(60))).containsExactly(0, 6, 2, 2);
    responses.put("lb1", Map.of("service_use", "ok"));
    pass(70);
    assertThat(web.serfOnly()).isEmpty();
    assertThat(web.known.release("lb1")).isEqualTo(Release.WITHOUT_RECORDS);
    assertThat(web.survey.step()).isEqualTo(WorkerThread.NEVER);
  }

  @Test
  void aNewNodeLearnsOfADowngradedMemberThatStillHasTheRecordTag() throws InterruptedException {
    Daemon web = start("web1");
    start("web9");
    pass(10);
    daemons.remove("web9");
    responses.put("web9", Map.of("service_use", "ok"));
    web.known = web.known.withReleases(Map.of("web9", Release.UNCONFIRMED));
    pass(10);
    Daemon late = start("web0");
    assertThat(pass(10)).isZero();
    assertThat(late.known.release("web9")).isEqualTo(Release.WITHOUT_RECORDS);
  }

  @Test
  void aNodeWithoutServicesAsksAtItsFirstStartButNotAfterARestart() throws InterruptedException {
    join("lb1", "lb2", "plain");
    responses.put("lb2", Map.of("service_use", ReleaseProbe.RESPONSE));
    Daemon first = run(new Daemon("lb1", Introduction.PROBE));
    assertThat(pass(1)).isEqualTo(2);
    run(new Daemon("lb1", Introduction.PROBE)).known = first.known;
    assertThat(pass(50)).isZero();
  }

  @Test
  void theFindingsOfAHungDaemonExpire() throws InterruptedException {
    Daemon web = start("web1");
    join("db1");
    pass(10);
    assertThat(web.serfOnly()).containsExactly("db1");
    clock.advance(Duration.ofMinutes(3));
    assertThat(web.serfOnly()).isEmpty();
  }

  @Test
  @Tag("slow")
  void queriesManyNodesInBatchesAndForgetsNoneMeanwhile() throws InterruptedException {
    Daemon web = start("web1");
    join(IntStream.range(0, 200).mapToObj(i -> "database" + i).toArray(String[]::new));
    List<Integer> found = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      pass(30 * (i + 1));
      found.add(web.serfOnly().size());
    }
    assertThat(found).isSorted().endsWith(200);
    assertThat(found.get(0)).isLessThan(200);
  }
}
