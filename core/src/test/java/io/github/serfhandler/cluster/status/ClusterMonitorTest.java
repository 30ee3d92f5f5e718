package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;
import static io.github.serfhandler.cluster.status.ProblemAssertions.problem;
import static io.github.serfhandler.problem.Problem.Severity.CRITICAL;
import static io.github.serfhandler.problem.ProblemCode.DAEMON_UNAVAILABLE;
import static io.github.serfhandler.problem.ProblemCode.SERF_UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.client.SerfProtocolException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.cluster.Release;
import io.github.serfhandler.cluster.SerfOnlyNodes;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.VirtualTime;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.Records;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(600)
class ClusterMonitorTest {
  /**
   * Stands in for the Serf port of all nodes, because the monitor connects to nodes that do not
   * respond.
   */
  private static final ServerSocket SERF = serf();

  private static final Snapshot THREE = three(node("web1"));

  private static final RolloutProgress ROLLOUT =
      new RolloutProgress(new Key("mail", "db"), 13, 1, 2, "web2", false);

  @TempDir Path folder;

  private final FakeAgent agent = FakeAgent.start();
  private final VirtualTime time = new VirtualTime();
  private final Clock clock = time.clock;
  private final RecordingLog log = new RecordingLog();
  private final ProblemList problems = new ProblemList(clock);
  private final ClusterMonitor watch =
      new ClusterMonitor(
          time.scheduler,
          () -> SerfClient.open(SerfClientOptions.builder().address(agent.address()).build()),
          Budgets.unlimited(),
          problems,
          "1.0",
          log);

  /** The number of upcoming queries that web3 misses. */
  private final AtomicInteger missed = new AtomicInteger();

  /** Runs once, before the agent responds to the next status query. */
  private final AtomicReference<Runnable> duringNextQuery = new AtomicReference<>(() -> {});

  /** The status queries that the agent has handled. */
  private final AtomicInteger handled = new AtomicInteger();

  private int questions;

  private final ObservedTask<List<Problem>> evaluation =
      new ObservedTask<>(
          watch.changes(),
          () -> {
            watch.evaluate();
            return List.of();
          });

  /** Returns the problems, of which the cluster's are evaluated only for events and deadlines. */
  private List<Problem> shown() {
    time.runDue();
    evaluation.get();
    return problems.evaluate("web1");
  }

  private List<Problem> shownAfter(long millis) {
    time.pass(Duration.ofMillis(millis));
    evaluation.after(Duration.ofMillis(millis));
    return shown();
  }

  @BeforeEach
  void start() {
    agent.on(
        "query",
        exchange -> {
          exchange.reply();
          if (!NodeStatus.QUERY.equals(exchange.request().field("Name"))) {
            exchange.reply(Records.ack("web3"));
            exchange.reply(Records.done());
            return;
          }
          duringNextQuery.getAndSet(() -> {}).run();
          boolean isMissed = missed.getAndUpdate(rest -> Math.max(0, rest - 1)) > 0;
          handled.incrementAndGet();
          for (String node : List.of("web1", "web2", isMissed ? "web1" : "web3")) {
            exchange.reply(
                Records.response(
                    node,
                    NodeStatus.of(
                            "1.0",
                            List.of(),
                            Catalog.EMPTY,
                            KnownNodes.NONE,
                            Map.of(),
                            "",
                            List.of(ROLLOUT))
                        .payload()));
          }
          exchange.reply(Records.done());
        });
    watch.attach(file(), null);
    watch.read(THREE);
    time.runDue();
  }

  private static Snapshot three(Member self) {
    return three(self, node("web3"));
  }

  private static Snapshot three(Member self, Member web3) {
    return new Snapshot(
        "web1", Catalog.of(List.of(self, node("web2"), web3)), View.EMPTY, Map.of());
  }

  private static ServerSocket serf() {
    try {
      return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Member node(String name) {
    return new Member(name, SERF.getInetAddress(), SERF.getLocalPort(), Map.of(), ALIVE);
  }

  @AfterAll
  static void closeSerf() throws IOException {
    SERF.close();
  }

  private StateFile file() {
    return new StateFile(new FileStore(clock, notice -> {}), folder, KnownNodes.FILE, log);
  }

  @AfterEach
  void close() {
    watch.close();
    agent.close();
  }

  /** Requests the status after some time, and expects {@code asked} more queries. */
  private void look(Duration later, int asked) {
    time.now += later.toNanos();
    watch.requestStatus(/* isUrgent= */ true);
    time.runDue();
    questions += asked;
    assertThat(handled).hasValue(questions);
  }

  private void assertSilenceOf(String node) {
    assertThat(shown()).singleElement().satisfies(problem(CRITICAL, DAEMON_UNAVAILABLE, node));
  }

  @Test
  @Tag("slow")
  void showsANodeThatStaysSilent() {
    look(Duration.ZERO, 1);
    look(Duration.ofSeconds(4), 0);
    look(Duration.ofSeconds(1), 1);
    missed.set(3); // serf-handler is restarting on web3.
    look(Duration.ofSeconds(5), 4);
    assertThat(shown()).isEmpty();
    missed.set(8);
    look(Duration.ofSeconds(5), 4);
    assertSilenceOf("web3");
    // This is the first query that web3 sends after a restart.
    assertThat(watch.answer("web3")).isNotEmpty();
    assertThat(shown()).isEmpty();
    look(Duration.ofSeconds(5), 4);
    assertSilenceOf("web3");
    look(Duration.ofSeconds(5), 1);
    time.runDue();
    assertThat(shown()).isEmpty();
  }

  @Test
  void forgetsTheSilenceOfANodeThatFailedAndCameBack() {
    makeWeb3Silent();
    watch.read(three(node("web1"), web3(FAILED, Map.of())));
    watch.read(THREE);
    assertThat(shown()).isEmpty();
  }

  @Test
  void forgetsTheSilenceOfANodeWhoseTagsHaveChanged() {
    makeWeb3Silent();
    watch.read(THREE);
    assertThat(shown()).hasSize(1);
    watch.read(three(node("web1"), web3(ALIVE, Map.of("svc", "shop/web:80"))));
    assertThat(shown()).isEmpty();
  }

  @Test
  void ignoresTheSilenceOfANodeThatRebootedDuringTheQuery() {
    look(Duration.ZERO, 1);
    look(Duration.ofSeconds(5), 1);
    duringNextQuery.set(() -> {
      watch.read(three(node("web1"), web3(FAILED, Map.of())));
      watch.read(THREE);
    });
    missed.set(4);
    look(Duration.ofSeconds(5), 4);
    assertThat(shown()).isEmpty();
  }

  private void makeWeb3Silent() {
    look(Duration.ZERO, 1);
    look(Duration.ofSeconds(5), 1);
    missed.set(4);
    look(Duration.ofSeconds(5), 4);
    assertSilenceOf("web3");
  }

  private static Member web3(MemberStatus status, Map<String, String> tags) {
    return new Member("web3", SERF.getInetAddress(), SERF.getLocalPort(), tags, status);
  }

  @Test
  void omitsALostConnectionToTheSerfAgentWhenAQueryArrivesThroughIt() {
    assertThat(reportedAfter(new SerfConnectionException("refused", true, null))).isEmpty();
  }

  @Test
  void reportsASerfAgentThatDeliversQueriesButCannotBePolled() {
    assertThat(reportedAfter(new SerfProtocolException("too large", true, null)))
        .containsExactly(SERF_UNAVAILABLE);
  }

  private List<ProblemCode> reportedAfter(SerfException failedPoll) {
    watch.lost(failedPoll, true);
    problems.own("agent", () -> List.of(Problem.critical(SERF_UNAVAILABLE, "unavailable")));
    assertThat(shown()).hasSize(1);
    return NodeStatus.parse(watch.answer("web2")).problems().stream().map(Problem::code).toList();
  }

  @Test
  void remembersWhereSerfHandlerHasResponded() {
    missed.set(1);
    look(Duration.ZERO, 1);
    look(Duration.ofSeconds(6), 1); // By the second round, the first responses have arrived.
    assertThat(NodeStatus.parse(watch.answer("web2")).version()).isEqualTo("1.0");
    watch.memory().writeStatus();
    KnownNodes known = file().read(KnownNodes.NONE, KnownNodes::parse);
    assertThat(known.hasHandler("web2")).isTrue();
    assertThat(known.hasHandler("web3")).isTrue();
  }

  @Test
  void forgetsThatANodeRunsOnlySerfWhenItSendsAMessage() {
    watch.memory().update(known -> known.withSerfOnly(Map.of("web3", Long.MAX_VALUE)));
    Catalog members = THREE.catalog();
    assertThat(SerfOnlyNodes.of(members, watch.known(), clock.millis())).containsExactly("web3");
    watch.heard("web3", /* isCurrent= */ true);
    assertThat(SerfOnlyNodes.of(members, watch.known(), clock.millis())).isEmpty();
  }

  @Test
  void aNewNodeIntroducesItselfToAnEarlierRelease() {
    watch.heard("web2", /* isCurrent= */ false);
    time.runDue();
    assertThat(handled).hasValue(1);
    assertThat(agent.requests("query").get(0).field("Payload"))
        .isEqualTo(Payload.ofText("web1").bytes());
  }

  @Test
  void theStartOfAnEarlierReleaseMakesTheReleaseOfItsNodeUnconfirmed() {
    watch.heard("web2", /* isCurrent= */ true);
    assertThat(watch.answer("web2")).isNotEmpty();
    assertThat(watch.known().release("web2")).isEqualTo(Release.UNCONFIRMED);
    assertThat(watch.withoutRecords()).isEmpty();
  }

  @Test
  void showsARollingUpdateOfAnotherProductWhileTheResponsesAreFresh() {
    look(Duration.ZERO, 1);
    time.runDue();
    assertThat(watch.rollouts(List.of())).containsExactly(ROLLOUT);
    RolloutProgress own = new RolloutProgress(ROLLOUT.key(), 13, 2, 2, "web2", false);
    assertThat(watch.rollouts(List.of(own))).containsExactly(own);
    agent.on("query", exchange -> exchange.reply()); // From here on, no node responds.
    time.now += Duration.ofSeconds(31).toNanos();
    assertThat(watch.rollouts(List.of())).isEmpty();
  }

  @Test
  void asksShortlyBeforeTheNextLookOfAProgramThatComesRegularly() {
    StatusSchedule schedule = new StatusSchedule(0);
    long minute = Duration.ofMinutes(1).toNanos();
    assertThat(schedule.waitForProgram(minute)).isZero();
    assertThat(schedule.waitForProgram(2 * minute)).isZero();
    assertThat(schedule.waitForProgram(3 * minute)).isEqualTo(minute * 5 / 6);
    assertThat(schedule.waitForProgram(3 * minute + 1)).as("a second program").isZero();
  }

  @Test
  void aFailedNodeShowsAtItsDeadlineAndThenCausesNoWork() {
    Snapshot failed =
        three(node("web1"), new Member("web3", SERF.getInetAddress(), 1, Map.of(), FAILED));
    watch.heard("web2", /* isCurrent= */ true);
    watch.read(failed);
    assertThat(shown()).isEmpty();
    assertThat(shownAfter(1999)).isEmpty();
    assertThat(shownAfter(1)).map(Problem::code).containsExactly(ProblemCode.NODE_FAILED);
    int runs = evaluation.runs();
    watch.read(failed);
    watch.heard("web2", /* isCurrent= */ true);
    assertThat(shownAfter(25_000)).hasSize(1);
    assertThat(evaluation.runs()).isEqualTo(runs);
    watch.read(THREE);
    assertThat(shown()).isEmpty();
  }

  @Test
  void responsesExpireAtTheirDeadline() {
    makeWeb3Silent();
    agent.close();
    time.now += Duration.ofSeconds(131).toNanos();
    watch.read(three(node("web1")));
    assertThat(shown()).hasSize(1);
    assertThat(shownAfter(1000)).isEmpty();
  }

  @Test
  void savesOneChangeOfTheNodesAtOnceCombinesABurstAndIgnoresServices() {
    ObservedTask<KnownNodes> saved =
        new ObservedTask<>(() -> {
          watch.memory().writeStatus();
          return file().read(KnownNodes.NONE, KnownNodes::parse);
        });
    assertThat(saved.get().nodes()).hasSize(2);
    watch.read(three(node("web1"), web3(ALIVE, Map.of("svc", "shop/web:80"))));
    assertThat(saved.runs()).isOne();
    watch.heard("web2", /* isCurrent= */ true);
    watch.heard("web3", /* isCurrent= */ true);
    assertThat(saved.get().running(Release.CURRENT)).isEmpty();
    time.now += Duration.ofSeconds(2).toNanos();
    assertThat(saved.after(Duration.ofSeconds(2)).running(Release.CURRENT)).hasSize(2);
  }

  @Test
  void onlyAReleaseWithoutRecordsConcernsTheRecordExchange() {
    ObservedTask<Set<String>> legacy = new ObservedTask<>(watch::withoutRecords);
    watch.heard("web2", /* isCurrent= */ true);
    assertThat(legacy.runs()).isOne();
    watch.memory().update(known -> known.withReleases(Map.of("web3", Release.WITHOUT_RECORDS)));
    assertThat(legacy.get()).containsExactly("web3");
  }
}
