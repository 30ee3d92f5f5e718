package io.github.serfhandler.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfClientOptions;
import io.github.serfhandler.cluster.Absences;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.MemberSurvey;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.Budgets;
import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testkit.FakeAgent;
import io.github.serfhandler.testkit.FreePort;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The gossip ports of all members are closed, so no witness can confirm a removal. */
@Timeout(60)
class EphemeralReaperTest implements MemberSurvey.Memory {
  private final AtomicReference<KnownNodes> known = new AtomicReference<>(KnownNodes.NONE);

  /** The problems at the start of each attempt. */
  private final BlockingQueue<List<Problem>> attempts = new LinkedBlockingQueue<>();

  private final FakeAgent serf = FakeAgent.start();
  private final EphemeralReaper reaper =
      new EphemeralReaper(
          Scheduler.SYSTEM,
          this,
          () -> SerfClient.open(SerfClientOptions.builder().address(serf.address()).build()),
          this::keyring,
          Budgets.unlimited(),
          Duration.ofSeconds(1),
          new RecordingLog());

  @AfterEach
  void stop() {
    reaper.close();
    serf.close();
  }

  @Test
  void reportsOnlyLastingFailuresAndOnlyWhileANodeIsDue() throws InterruptedException {
    Member self = member("self", Map.of(), MemberStatus.ALIVE);
    Member witness = member("witness", Map.of(), MemberStatus.ALIVE);
    show(self, witness, member("spot", Map.of("ephemeral", "true"), MemberStatus.FAILED));

    assertThat(List.of(attempts.take(), attempts.take(), attempts.take())).allMatch(List::isEmpty);
    Problem problem = attempts.take().get(0);
    assertThat(problem.code()).isEqualTo(ProblemCode.REMOVAL_FAILED);
    assertThat(problem.isNote()).isFalse();
    assertThat(problem.reason()).contains("spot", "witness");
    assertThat(serf.requests()).isEmpty();

    show(self, witness);
    await().until(() -> reaper.problems().isEmpty());
  }

  private static Member member(String name, Map<String, String> tags, MemberStatus status) {
    return new Member(name, InetAddress.getLoopbackAddress(), FreePort.find(), tags, status);
  }

  private void show(Member... members) {
    Catalog catalog = Catalog.of(List.of(members));
    update(old -> old.next("self", catalog, false, 1));
    reaper.read(new Snapshot("self", catalog, View.EMPTY, Map.of()));
  }

  private Keyring keyring() {
    attempts.add(reaper.problems());
    return Keyring.generate();
  }

  @Override
  public KnownNodes known() {
    return known.get();
  }

  @Override
  public void update(UnaryOperator<KnownNodes> change) {
    known.updateAndGet(change);
  }

  @Test
  void aNodeExpiresAtItsDeadline() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("self", Map.of(), MemberStatus.ALIVE),
                member("witness", Map.of(), MemberStatus.ALIVE),
                member("spot", Map.of("ephemeral", "true"), MemberStatus.FAILED)));
    Absences absences = new Absences(KnownNodes.NONE.next("self", catalog, false, 5000));
    AtomicLong limit = new AtomicLong();
    ObservedTask<List<String>> expired =
        new ObservedTask<>(() -> absences.expired(limit.get(), false));
    limit.set(5000);
    assertThat(expired.after(Duration.ofMillis(4999))).isEmpty();
    assertThat(expired.after(Duration.ofMillis(1))).containsExactly("spot");
  }

  @Test
  void sleepsWhileAllNodesAreAlive() {
    reaper.close(); // The test runs the task itself.
    show(
        member("self", Map.of(), MemberStatus.ALIVE),
        member("spot", Map.of("ephemeral", "true"), MemberStatus.ALIVE));
    assertThat(ObservedTask.sleeps(reaper::step)).isTrue();
  }
}
