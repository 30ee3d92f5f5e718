package io.github.serfhandler.discovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.discovery.MembershipPoller.FollowSettings;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.testkit.ManualClock;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MembershipPollerTest {
  private static final Duration PROBE = Duration.ofMillis(50);
  private static final Duration MIN = Duration.ofMillis(250);
  private static final Duration MAX = Duration.ofSeconds(10);
  private static final Duration RETRY_MAX = Duration.ofSeconds(5);

  private static final Member SELF =
      Fixtures.member("node1", MemberStatus.ALIVE, "products=p", "svc=p/web:80");

  private Duration writeDelay = Duration.ZERO;

  @TempDir Path folder;

  private final ManualClock clock = ManualClock.create();
  private final Instant start = clock.instant();
  private final ScriptedAgent agent = new ScriptedAgent(clock);
  private final RecordedEvents events = new RecordedEvents();
  private Stages follower;
  private boolean isCpuShort;

  /** Records the listener calls of a {@code MembershipPoller} in order. */
  private static final class RecordedEvents implements SnapshotListener {
    final List<String> lines = new ArrayList<>();
    final List<PassResult> passes = new ArrayList<>();
    final List<Snapshot> read = new ArrayList<>();
    final List<Snapshot> duringOutage = new ArrayList<>();
    Runnable onRead = () -> {};
    Runnable onPass = () -> {};

    @Override
    public void read(Snapshot snapshot) {
      onRead.run();
      read.add(snapshot);
    }

    @Override
    public void readDuringOutage(Snapshot snapshot) {
      duringOutage.add(snapshot);
    }

    @Override
    public void reached() {
      lines.add("reached");
    }

    @Override
    public void lost(SerfException reason, boolean wasReachable) {
      lines.add((wasReachable ? "lost: " : "still away: ") + reason.getMessage());
    }

    @Override
    public void passed(PassResult result) {
      passes.add(result);
      onPass.run();
    }
  }

  @BeforeEach
  void startAtOneNode() {
    agent.changed(SELF);
    follower = follower(new JsonRenderer());
  }

  private long nanoTime() {
    return Duration.between(start, clock.instant()).toNanos();
  }

  private Stages follower(Renderer... renderers) {
    return follower(PROBE, renderers);
  }

  private Stages follower(Duration probe, Renderer... renderers) {
    Discovery discovery =
        new Discovery(
            folder,
            new ProductSelection(Optional.empty(), List.of()),
            FileSpec.plain(folder, renderers),
            GuardSettings.DEFAULT,
            Discovery.Sources.NONE,
            new FileStore(clock, events.lines::add),
            clock,
            this::nanoTime,
            events.lines::add);
    SnapshotPipeline pipeline =
        new SnapshotPipeline(
            discovery, List.of(events), this::nanoTime, writeDelay, () -> {}, () -> {});
    FollowSettings settings = new FollowSettings(probe, MIN, MAX, RETRY_MAX);
    return new Stages(
        new MembershipPoller(
            agent::stats, agent::members, pipeline, settings, this::nanoTime, () -> isCpuShort),
        pipeline);
  }

  /** Runs the stages that have a thread each in the daemon one after the other. */
  private record Stages(MembershipPoller poller, SnapshotPipeline pipeline) {
    @CanIgnoreReturnValue
    Duration step() {
      Duration next = poller.step();
      pipeline.build();
      pipeline.write();
      return next;
    }
  }

  private Path json() {
    return folder.resolve("services.json");
  }

  private String text() throws IOException {
    return Files.readString(json());
  }

  private static Member web(String name, MemberStatus status, int port) {
    return Fixtures.member(name, status, "svc=p/web:" + port);
  }

  /** Steps the poller until it next reads the member list, and returns the elapsed time. */
  private Duration untilNextReading() {
    Instant from = clock.instant();
    int before = agent.readings;
    while (agent.readings == before) {
      clock.advance(PROBE);
      assertThat(follower.step()).isEqualTo(PROBE);
      assertThat(Duration.between(from, clock.instant())).isLessThan(Duration.ofHours(1));
    }
    return Duration.between(from, clock.instant());
  }

  @Test
  void readsTheMembersAtTheFirstStep() throws IOException {
    assertThat(follower.step()).isEqualTo(PROBE);
    assertThat(agent.readings).isEqualTo(1);
    assertThat(text()).contains("\"node1\"");
    assertThat(events.lines).containsExactly("reached");
    assertThat(events.passes).hasSize(1);
  }

  @Test
  void followsAnAgentThatIsRenamedBetweenTwoPolls() {
    follower = follower(MIN, new JsonRenderer());
    clock.advance(follower.step());
    agent.name = "node2";
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 80));
    follower.step();
    assertThat(events.read).extracting(Snapshot::self).containsExactly("node1", "node2");
  }

  @Test
  void yieldsWhileCpuTimeIsShortButAppliesDirectChangesAtOnce() {
    Member[] members = new Member[100];
    Arrays.setAll(members, i -> i == 0 ? SELF : web("web" + i, MemberStatus.ALIVE, 80));
    agent.changed(members);
    isCpuShort = true;
    assertThat(follower.step()).isEqualTo(Duration.ofSeconds(3));
    clock.advance(Duration.ofSeconds(1));
    follower.poller.hint();
    follower.pipeline.refresh();
    clock.advance(follower.step());
    assertThat(events.passes).hasSize(2);
    assertThat(agent.readings).isEqualTo(1);
    isCpuShort = false;
    assertThat(follower.step()).isEqualTo(PROBE);
    assertThat(agent.readings).isEqualTo(2);
  }

  /** Makes CPU time short and updates slow, and returns the members of a large cluster. */
  private Member[] starveInLargeCluster() {
    isCpuShort = true;
    events.onPass = () -> clock.advance(Duration.ofSeconds(2));
    Member[] members = new Member[100];
    Arrays.setAll(members, i -> i == 0 ? SELF : web("web" + i, MemberStatus.ALIVE, 80));
    return members;
  }

  @Test
  void reportsAShortageOfCpuTimeUntilItHasEndedForTenSeconds() {
    agent.changed(starveInLargeCluster());
    clock.advance(follower.step());
    isCpuShort = false;
    follower.step();
    assertThat(follower.poller.problems())
        .map(Problem::code)
        .containsExactly(ProblemCode.CPU_SHORTAGE);

    clock.advance(Duration.ofSeconds(10));

    assertThat(follower.poller.problems()).isEmpty();
  }

  @Test
  void followsEachBurstOfFailuresAndReturnsWhileCpuTimeIsShort() throws IOException {
    Member[] members = starveInLargeCluster();

    for (int i = 2; i < 14; i++) {
      members[i - 1] = web("web" + (i - 1), MemberStatus.ALIVE, 80);
      members[i] = web("web" + i, MemberStatus.FAILED, 80);
      agent.changed(members);
      clock.advance(follower.step());

      assertThat(text()).doesNotContain("\"web" + i + "\"").contains("\"web" + (i - 1) + "\"");
      if (i % 3 == 0) { // A poll without a change ends the burst, even if a long gap follows.
        clock.advance(follower.step().plusMinutes(1));
      }
    }
  }

  @Test
  void yieldsLongerWhileMembersFlapAndUpdatesAreSlow() {
    Member[] members = starveInLargeCluster();

    for (int port = 81; nanoTime() < Duration.ofSeconds(80).toNanos(); port++) {
      members[1] = web("web1", MemberStatus.ALIVE, port);
      agent.changed(members);
      clock.advance(follower.step());
    }

    assertThat(agent.readings).as("five in the first 20 s, then one in 30 s").isEqualTo(6);
    isCpuShort = false;
    follower.step();
    assertThat(agent.readings).isEqualTo(7);
  }

  @Test
  void doesNotReadTheMembersWhileTheStatsAreTheSame() {
    follower.step();
    for (int i = 0; i < 4; i++) {
      clock.advance(PROBE);
      assertThat(follower.step()).isEqualTo(PROBE);
    }
    assertThat(agent.readings).isEqualTo(1);
    assertThat(events.passes).hasSize(1);
  }

  /** A refresh is needed for new weights, for example, because they are not stored in tags. */
  @Test
  void updatesTheFilesOnRequestWithoutAMembershipChange() {
    follower.step();
    follower.pipeline.refresh();
    clock.advance(PROBE);
    follower.step();
    assertThat(agent.readings).isEqualTo(1);
    assertThat(events.passes).hasSize(2);
  }

  @Test
  void readsTheMembersAtOnceWhenTheStatsDiffer() throws IOException {
    agent.cost(Duration.ofSeconds(1));
    follower.step();
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 81));
    clock.advance(PROBE);
    follower.step();
    assertThat(agent.readings).isEqualTo(2);
    assertThat(text()).contains("\"node2\"");
  }

  @Test
  @Tag("slow")
  void isBusyAQuarterOfTheTimeDuringManyChanges() throws IOException {
    follower.step();
    agent.cost(Duration.ofMillis(60));
    Instant from = clock.instant();
    int changes = 0;
    while (Duration.between(from, clock.instant()).toSeconds() < 60) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, ++changes));
      clock.advance(follower.step());
    }
    // Each read takes 60 ms, and the first reads are not delayed.
    assertThat(agent.readings).isBetween(250, 260);
  }

  @Test
  void doesNotPauseBetweenTheFirstChanges() throws IOException {
    follower.step();
    agent.cost(Duration.ofMillis(60));
    for (int port = 1; port <= 4; port++) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, port));
      follower.step();
      assertThat(text()).contains("\"port\": " + port);
    }
  }

  @Test
  void servesEachChangeOfABurstButWritesFew() throws IOException {
    for (int port = 1; port <= 100; port++) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, port));
      follower.step();
      clock.advance(Duration.ofMillis(10));
    }
    clock.advance(Duration.ofMillis(250));
    follower.step();
    assertThat(events.read).hasSize(100);
    assertThat(events.passes).hasSizeLessThan(12);
    assertThat(text()).contains("\"port\": 100");
  }

  @Test
  void pausesAtMostTwoSeconds() {
    follower.step();
    agent.cost(Duration.ofMinutes(1));
    for (int port = 81; port <= 82; port++) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, port));
      follower.step();
    }
    assertThat(follower.step()).isEqualTo(Duration.ofSeconds(2));
  }

  @Test
  void doesNotPauseAfterManyChangesHaveEnded() {
    follower.step();
    agent.cost(Duration.ofMillis(60));
    for (int port = 1; port <= 3; port++) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, port));
      clock.advance(Duration.ofSeconds(1));
      follower.step();
      assertThat(agent.readings).isEqualTo(1 + port);
    }
  }

  @Test
  void aProbeWithoutAChangeBuildsAndWritesNothing() {
    follower.step();
    for (int i = 0; i < 500; i++) {
      clock.advance(follower.step());
    }
    assertThat(events.read).hasSize(1);
    assertThat(events.passes).hasSize(1);
  }

  @Test
  void aLargeClusterWaitsForEventsUnlessAMemberHasOnlyTags() {
    Member[] members = new Member[100];
    Arrays.setAll(
        members,
        i ->
            i == 0
                ? SELF
                : Fixtures.member("web" + i, MemberStatus.ALIVE, "svc=p/web:80", "record=1"));
    agent.changed(members);
    follower.step();
    assertThat(untilNextReading()).as("without an event stream").isEqualTo(MIN);
    follower.poller.expectHints();
    untilNextReading();
    assertThat(untilNextReading()).isEqualTo(MAX);

    members[1] = web("web1", MemberStatus.ALIVE, 80);
    agent.changed(members);
    follower.step();
    assertThat(untilNextReading()).isEqualTo(MIN);
  }

  @Test
  void readsTheMembersAtOnceAfterAHint() throws IOException {
    follower.step();
    agent.changedQuietly(SELF, web("node2", MemberStatus.ALIVE, 81));
    follower.step();
    assertThat(text()).doesNotContain("\"node2\"");
    follower.poller.hint();
    follower.step();
    assertThat(text()).contains("\"node2\"");
  }

  @Test
  void findsAChangeWithoutStatsWithinTheMinimumInterval() throws IOException {
    follower.step();
    agent.changedQuietly(SELF, web("node2", MemberStatus.ALIVE, 81));
    assertThat(untilNextReading()).isEqualTo(MIN);
    assertThat(text()).contains("\"node2\"");
  }

  @Test
  void readsLessOftenIfAReadTakesLonger() {
    follower.step();
    paysEachTime(Duration.ofMillis(5));
    // 400 times 5 ms, plus the read itself.
    assertThat(untilNextReading()).isEqualTo(Duration.ofMillis(2005));
  }

  /**
   * Sets the cost of a read, and lets the poller read an unchanged member list often enough to
   * estimate that cost.
   */
  private void paysEachTime(Duration cost) {
    agent.cost(cost);
    for (int i = 0; i < 16; i++) {
      untilNextReading();
    }
  }

  @Test
  void readsAfterTheMaximumIntervalWhateverItCosts() {
    follower.step();
    paysEachTime(Duration.ofSeconds(1));
    assertThat(untilNextReading()).isEqualTo(MAX.plusSeconds(1));
  }

  @Test
  void ignoresOneSlowRead() {
    follower.step();
    paysEachTime(Duration.ofMillis(5));
    agent.cost(Duration.ofMillis(44));
    untilNextReading();
    agent.cost(Duration.ofMillis(5));
    assertThat(untilNextReading()).isEqualTo(Duration.ofMillis(2005));
  }

  @Test
  void theFirstReadsDoNotIncreaseTheInterval() {
    agent.cost(Duration.ofMillis(44));
    follower.step();
    assertThat(untilNextReading()).isEqualTo(MIN.plusMillis(44));
    assertThat(untilNextReading()).isEqualTo(MIN.plusMillis(44));
  }

  @Test
  void updatesTheFilesWhenAHoldEnds() throws IOException {
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 81), web("node3", MemberStatus.ALIVE, 82));
    follower.step();
    agent.changed(
        SELF, web("node2", MemberStatus.FAILED, 81), web("node3", MemberStatus.FAILED, 82));
    follower.step();
    clock.advance(GuardSettings.DEFAULT.hold().minus(PROBE));
    follower.step();
    assertThat(text()).contains("\"node2\"").contains("\"node3\"");
    clock.advance(PROBE);
    follower.step();
    assertThat(text()).doesNotContain("\"node2\"").doesNotContain("\"node3\"");
  }

  /** The only instance leaves, and nothing changes afterwards. */
  @Test
  void removesTheLastInstanceWhenSerfHadTimeToRestart() throws IOException {
    agent.changed(SELF, Fixtures.member("node2", MemberStatus.ALIVE, "svc=p/db:81"));
    follower.step();
    agent.changed(SELF, Fixtures.member("node2", MemberStatus.LEFT, "svc=p/db:81"));
    follower.step();
    assertThat(text()).contains("\"node2\"");
    Duration steps = Duration.ZERO;
    while (text().contains("\"node2\"") && steps.toSeconds() < 60) {
      Duration pause = follower.step();
      clock.advance(pause);
      steps = steps.plus(pause);
    }
    assertThat(steps).isBetween(Duration.ofSeconds(10), Duration.ofSeconds(11));
  }

  @Test
  void keepsTheFilesAndBacksOffWhileTheAgentIsDown() throws IOException {
    follower.step();
    String before = text();
    agent.away("gone");
    List<Duration> pauses = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      Duration pause = follower.step();
      pauses.add(pause);
      clock.advance(pause);
    }
    assertThat(pauses)
        .extracting(Duration::toMillis)
        .containsExactly(100L, 200L, 400L, 800L, 1600L, 3200L, 5000L, 5000L);
    assertThat(events.lines).startsWith("reached", "lost: gone", "still away: gone").hasSize(9);
    assertThat(events.passes).hasSize(1);
    assertThat(text()).isEqualTo(before);
  }

  @Test
  void readsAtOnceWhenTheAgentIsBack() throws IOException {
    agent.cost(Duration.ofSeconds(1));
    follower.step();
    agent.away("gone");
    follower.step();
    follower.step();
    agent.back();
    agent.changedQuietly(SELF, web("node2", MemberStatus.ALIVE, 81));
    assertThat(follower.step()).isEqualTo(PROBE);
    assertThat(text()).contains("\"node2\"");
    assertThat(events.lines)
        .containsExactly("reached", "lost: gone", "still away: gone", "reached");
  }

  @Test
  void startsWithAShortPauseEachTimeTheAgentIsLost() {
    follower.step();
    agent.away("gone");
    follower.step();
    follower.step();
    agent.back();
    follower.step();
    agent.away("gone again");
    assertThat(follower.step()).isEqualTo(Duration.ofMillis(100));
  }

  @Test
  void anAgentThatRespondsOnlyToStatsIsNotReachable() {
    agent.answersHalf("no members");
    assertThat(follower.step()).isEqualTo(Duration.ofMillis(100));
    assertThat(follower.step()).isEqualTo(Duration.ofMillis(200));
    assertThat(events.lines).containsExactly("still away: no members", "still away: no members");
    assertThat(events.passes).isEmpty();
  }

  @Test
  void doesNotReportALostAgentAtTheStop() {
    follower.step();
    agent.closed();
    assertThat(follower.step()).isEqualTo(PROBE);
    assertThat(events.lines).containsExactly("reached");
  }

  @Test
  void treatsMembersWithoutTheAgentItselfAsALoss() throws IOException {
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 81));
    follower.step();
    String before = text();
    agent.changed();
    follower.step();
    agent.changed(web("node2", MemberStatus.ALIVE, 81));
    follower.step();
    assertThat(text()).isEqualTo(before);
    assertThat(events.passes).hasSize(1);
    assertThat(events.lines).hasSize(3);
    assertThat(events.lines.get(1)).startsWith("lost: ").contains("node1");
  }

  @Test
  void retriesAFileWithinSeconds() {
    int[] attempts = {0};
    follower = follower(new JsonRenderer(), failing(attempts));
    follower.step();
    assertThat(events.passes.get(0).failures()).isNotEmpty();
    clock.advance(Duration.ofSeconds(3));
    follower.step();
    assertThat(attempts[0]).isEqualTo(2);
  }

  @Test
  void aFileThatFailsDoesNotDelayTheOthers() throws IOException {
    follower = follower(failing(new int[1]), new JsonRenderer());
    for (int port = 81; port < 90; port++) {
      follower.step();
      agent.changedQuietly(SELF, web("node2", MemberStatus.ALIVE, port));
      assertThat(untilNextReading()).isEqualTo(MIN);
      assertThat(text()).contains(port + "");
    }
  }

  private static Renderer failing(int[] attempts) {
    return new Renderer() {
      @Override
      public String fileName() {
        return "failing.conf";
      }

      @Override
      public void render(Snapshot snapshot, Utf8Buffer out) {
        attempts[0]++;
        throw new RenderException("cannot render failing.conf");
      }
    };
  }

  @Test
  void restoresAFileWithinSecondsWithoutAChange() throws IOException {
    Files.createDirectory(json());
    follower.step();
    Files.delete(json());
    clock.advance(Duration.ofSeconds(3));
    follower.step();
    assertThat(text()).contains("\"node1\"");
    Files.writeString(json(), "edited");
    clock.advance(Duration.ofSeconds(3));
    Awaitility.await()
        .untilAsserted(() -> {
          follower.step();
          assertThat(text()).contains("\"node1\"");
        });
  }

  @Test
  void servesEachChangeWhileNoFileIsWrittenAndThenWritesTheLast() throws IOException {
    for (int port = 81; port <= 83; port++) {
      agent.changed(SELF, web("node2", MemberStatus.ALIVE, port));
      follower.poller.step();
      follower.pipeline.build();
    }
    assertThat(events.read).hasSize(3);
    assertThat(json()).doesNotExist();
    follower.pipeline.write();
    assertThat(text()).contains("\"port\": 83");
    assertThat(events.passes).hasSize(1);
  }

  @Test
  void writesAfterTheListenersHaveHadTimeToRespondOrAtTheStop() throws IOException {
    writeDelay = Duration.ofMillis(20);
    follower = follower(new JsonRenderer());
    follower.step();
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 81));
    follower.step();
    assertThat(events.read).hasSize(2);
    assertThat(text()).doesNotContain("\"port\": 81");
    clock.advance(writeDelay);
    follower.step();
    assertThat(text()).contains("\"port\": 81");
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 82));
    follower.step();
    follower.pipeline.flush();
    assertThat(text()).contains("\"port\": 82");
  }

  @Test
  void repeatsAChangeIfAListenerHasThrown() {
    Runnable fault =
        () -> {
          throw new IllegalStateException("a fault");
        };
    events.onRead = fault;
    events.onPass = fault;
    assertThatThrownBy(follower::step).hasMessage("a fault");
    events.onRead = () -> {};
    clock.advance(Duration.ofSeconds(1));
    assertThatThrownBy(follower::step).hasMessage("a fault");
    assertThat(events.read).hasSize(1);
    events.onPass = () -> {};
    clock.advance(Duration.ofSeconds(1));
    follower.step();
    assertThat(events.passes).hasSize(2).last().matches(pass -> !pass.updated().isEmpty());
  }

  @Test
  void servesLocalChangesAndEndsNoRetentionWhileTheAgentIsDown() {
    agent.changed(SELF, web("node2", MemberStatus.ALIVE, 81), web("node3", MemberStatus.ALIVE, 82));
    follower.step();
    agent.changed(
        SELF, web("node2", MemberStatus.FAILED, 81), web("node3", MemberStatus.FAILED, 82));
    follower.step();
    assertThat(follower.poller.silence()).isZero();
    agent.away("gone");
    follower.step();
    clock.advance(Duration.ofHours(1));
    follower.pipeline.refresh();
    CompletableFuture<?> served = follower.pipeline.served().toCompletableFuture();
    assertThat(served).isNotDone();
    follower.step();

    assertThat(served).isDone();
    assertThat(events.duringOutage)
        .singleElement()
        .matches(one -> one.view().retained().size() == 2);
    assertThat(follower.poller.silence()).isEqualTo(Duration.ofHours(1));
  }
}
