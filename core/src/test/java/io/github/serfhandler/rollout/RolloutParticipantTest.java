package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.rollout.SimulatedRollout.NEW;
import static io.github.serfhandler.rollout.SimulatedRollout.OLD;
import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Version;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.RolloutParticipant.Action;
import io.github.serfhandler.rollout.RolloutParticipant.Effects;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RolloutParticipantTest {
  private static final Window ALL = new Window(Window.FIRST, Window.LAST, Window.LAST);
  private static final Window NOBODY = new Window(Window.FIRST, Window.LAST, Window.FIRST);

  private final RolloutParticipant node = new RolloutParticipant();

  private int batch = 3;
  private boolean isCauseUnclear;

  private BatchQuery query(Version version, Window window, String publisher) {
    return new BatchQuery(
        KEY,
        version,
        Optional.empty(),
        window,
        batch,
        "db1",
        publisher,
        Duration.ofMinutes(1),
        0,
        0,
        List.of(),
        isCauseUnclear);
  }

  private Action hear(Version version, Window window, String publisher, long now) {
    return node.onQuery(query(version, window, publisher), OLD, "0web1", "", now);
  }

  private BatchResponse answer(Version version, String publisher, long now) {
    BatchResponse answer = node.answer(query(version, Window.STATUS_REQUEST, publisher), OLD, now);
    assertThat(answer).isNotNull();
    return answer;
  }

  private void take(long now) {
    assertThat(hear(NEW, ALL, "a", now)).isEqualTo(Action.TAKE);
    node.onStaged(query(NEW, ALL, "a"), /* joint= */ false, now);
  }

  private void work(long now) {
    assertThat(node.observe(new NodeEffects.Observation(Effects.WORK, ""), now))
        .isEqualTo(Action.NONE);
  }

  @Test
  void aStatusRequestChangesNothing() {
    assertThat(hear(NEW, Window.STATUS_REQUEST, "a", 0)).isEqualTo(Action.NONE);
    assertThat(answer(NEW, "a", 0).state()).isEqualTo(State.READY);
    node.rejected("/port: type");
    assertThat(hear(NEW, ALL, "a", 0)).isEqualTo(Action.NONE);
    assertThat(answer(NEW, "a", 0).reason()).isEqualTo("/port: type");
  }

  @Test
  void checksAVersionAgainForAnotherPublisher() {
    assertThat(node.onQuery(query(NEW, ALL, "a"), OLD, "0web1", "/port: type", 0))
        .isEqualTo(Action.NONE);
    assertThat(answer(NEW, "a", 0).state()).isEqualTo(State.REJECTED);
    assertThat(hear(NEW, ALL, "a", 0)).isEqualTo(Action.NONE);
    assertThat(node.needsContent(query(NEW, Window.STATUS_REQUEST, "b"), OLD)).isTrue();
    assertThat(hear(NEW, ALL, "b", 0)).isEqualTo(Action.TAKE);
  }

  @Test
  void remembersWhatDidNotWork() {
    take(0);
    assertThat(node.observe(new NodeEffects.Observation(Effects.FAILED, "it is critical"), SECOND))
        .isEqualTo(Action.ROLL_BACK);
    node.onRolledBack(SECOND);
    RolloutParticipant restarted = new RolloutParticipant();
    restarted.restore(Objects.requireNonNull(node.stagedVersion()), 0, 2 * SECOND);
    BatchQuery again = query(SimulatedRollout.version(14, "new"), Window.STATUS_REQUEST, "b");
    assertThat(restarted.onQuery(again, OLD, "0web1", "", 2 * SECOND)).isEqualTo(Action.NONE);
    BatchResponse answer = Objects.requireNonNull(restarted.answer(again, OLD, 2 * SECOND));
    assertThat(answer.state()).isEqualTo(State.READY);
    assertThat(answer.isFaulty()).isTrue();
    assertThat(answer.reason()).isEqualTo("it is critical");
    assertThat(answer(SimulatedRollout.version(15, "better"), "b", SECOND).isFaulty()).isFalse();
  }

  @Test
  void saysForHowLongAllHasWorked() {
    take(0);
    assertThat(node.observe(new NodeEffects.Observation(Effects.PENDING, "restarting"), SECOND))
        .isEqualTo(Action.NONE);
    assertThat(answer(NEW, "a", SECOND).seconds()).isEqualTo(-1);
    assertThat(answer(NEW, "a", SECOND).reason()).isEqualTo("restarting");
    work(2 * SECOND);
    assertThat(answer(NEW, "a", 9 * SECOND).seconds()).isEqualTo(7);
  }

  @Test
  void rollsBackAFailingVersionImmediately() {
    take(0);
    work(SECOND);
    assertThat(
            node.observe(new NodeEffects.Observation(Effects.FAILED, "it is critical"), 2 * SECOND))
        .isEqualTo(Action.ROLL_BACK);
    node.onRolledBack(2 * SECOND);
    assertThat(answer(NEW, "a", SECOND).state()).isEqualTo(State.RETURNED);
    assertThat(answer(NEW, "a", SECOND).reason()).isEqualTo("it is critical");
  }

  /**
   * Otherwise any member could replay a message with a timeout that leaves a node no time to start
   * its service.
   */
  @Test
  void thePublisherCannotChangeTheTimeout() {
    take(0);
    BatchQuery changed =
        new BatchQuery(
            KEY, NEW, Optional.empty(), ALL, 3, "db1", "a", Duration.ZERO, 0, 0, List.of(), false);
    assertThat(node.onQuery(changed, OLD, "0web1", "", SECOND)).isEqualTo(Action.NONE);
    assertThat(node.observe(new NodeEffects.Observation(Effects.PENDING, "starting"), 59 * SECOND))
        .isEqualTo(Action.NONE);
  }

  /**
   * Otherwise any member could end a rolling update, or keep a version staged after its publisher
   * has exited.
   */
  @Test
  void aMessageOfAnEarlierBatchChangesNothing() {
    take(0);
    work(SECOND);
    BatchQuery old =
        new BatchQuery(
            KEY,
            NEW,
            Optional.empty(),
            new Window(Window.FIRST, "0a", "0a"),
            2,
            "db1",
            "a",
            Duration.ofMinutes(1),
            0,
            0,
            List.of(),
            false);
    assertThat(node.onQuery(old, OLD, "0web1", "", 100 * SECOND)).isEqualTo(Action.NONE);
    assertThat(node.isStaged()).isTrue();
    assertThat(node.remaining(100 * SECOND)).isEqualTo(260 * SECOND);
    Action ended = hear(Version.ofDeletion(13), NOBODY, "b", 100 * SECOND);
    assertThat(ended).isEqualTo(Action.ROLL_BACK);
  }

  @Test
  void rollsBackAVersionThatIsNotHealthyInTime() {
    take(0);
    assertThat(node.observe(new NodeEffects.Observation(Effects.PENDING, "critical"), 60 * SECOND))
        .isEqualTo(Action.NONE);
    assertThat(node.observe(new NodeEffects.Observation(Effects.PENDING, "critical"), 61 * SECOND))
        .isEqualTo(Action.ROLL_BACK);
  }

  @Test
  void rollsBackWithItsBatchWhenThePublisherIsSilent() {
    take(0);
    work(SECOND);
    assertThat(node.due(359 * SECOND)).isEqualTo(Action.NONE);
    assertThat(node.due(360 * SECOND)).isEqualTo(Action.ROLL_BACK);
    node.onRolledBack(360 * SECOND);
    assertThat(answer(NEW, "b", 360 * SECOND).reason())
        .isEqualTo("no message from the publisher for 2 minutes");
  }

  @Test
  void neverTakesANumberTwice() {
    take(0);
    assertThat(hear(NEW, NOBODY, "a", SECOND)).isEqualTo(Action.ROLL_BACK);
    node.onRolledBack(SECOND);
    assertThat(hear(NEW, ALL, "a", SECOND)).isEqualTo(Action.NONE);
    Version same = SimulatedRollout.version(13, "another");
    assertThat(hear(same, ALL, "a", SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(same, "a", SECOND).state()).isEqualTo(State.RETURNED);
    Version next = SimulatedRollout.version(14, "new");
    assertThat(hear(next, Window.STATUS_REQUEST, "a", SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(next, "a", SECOND).state()).isEqualTo(State.READY);
    assertThat(hear(NEW, ALL, "a", SECOND)).isEqualTo(Action.NONE);
    assertThat(hear(next, ALL, "a", SECOND)).isEqualTo(Action.TAKE);
  }

  @Test
  void anotherPublisherCanEndItAtOnceAndContinueItLater() {
    take(0);
    Version other = SimulatedRollout.version(14, "other");
    assertThat(hear(other, ALL, "b", SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(other, "b", SECOND).reason())
        .isEqualTo(
            "rolling update to version 13 is in progress, started on db1; wait for it, or abort it: serf-handler config rollback shop db");
    assertThat(hear(NEW, Window.STATUS_REQUEST, "b", SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(NEW, "b", SECOND).state()).isEqualTo(State.BUSY);
    assertThat(hear(NEW, Window.STATUS_REQUEST, "b", 11 * SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(NEW, "b", 11 * SECOND).state()).isEqualTo(State.LENT);
    Version any = Version.ofDeletion(13);
    assertThat(hear(any, Window.STATUS_REQUEST, "c", 12 * SECOND)).isEqualTo(Action.NONE);
    assertThat(answer(any, "c", 12 * SECOND).state()).isEqualTo(State.BUSY);
    assertThat(hear(any, NOBODY, "c", 12 * SECOND)).isEqualTo(Action.ROLL_BACK);
  }

  @ParameterizedTest
  @CsvSource({"a, 4, false, TAKE", "a, 3, false, NONE", "b, 4, false, NONE", "a, 4, true, NONE"})
  void onlyALaterBatchOfTheSamePublisherEndsAnExperiment(
      String publisher, int next, boolean isAborted, Action expected) {
    take(0);
    assertThat(hear(NEW, NOBODY, "a", 1)).isEqualTo(Action.ROLL_BACK);
    node.onRolledBack(1);
    if (isAborted) {
      assertThat(hear(Version.ofDeletion(NEW.number()), Window.TAKEOVER, "c", 2))
          .isEqualTo(Action.NONE);
    }
    batch = next;
    assertThat(hear(NEW, ALL, publisher, 3)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"false, 14", "true, 61"})
  void aFailingCheckIsRememberedOnlyIfItIsNotShared(boolean isShared, long seconds) {
    isCauseUnclear = isShared;
    take(0);
    work(0);
    NodeEffects.Observation failing =
        new NodeEffects.Observation(Effects.FAILED, "status 500", "shop/web", 4 * SECOND);
    for (long second = 0; second < seconds; second++) {
      assertThat(node.observe(failing, second * SECOND)).isEqualTo(Action.NONE);
    }
    assertThat(node.observe(failing, seconds * SECOND)).isEqualTo(Action.ROLL_BACK);
    assertThat(node.fault().isEmpty()).isEqualTo(isShared);
  }

  @ParameterizedTest
  @CsvSource({"false, ROLL_BACK", "true, NONE"})
  void onlyAnUnhealthyNodeRollsBackBeforeItsBatch(boolean isHealthy, Action expected) {
    take(0);
    if (isHealthy) {
      work(0);
    }
    assertThat(hear(NEW, new Window("1", "1", "1"), "a", 1))
        .as("a resumption")
        .isEqualTo(Action.NONE);
    assertThat(hear(NEW, new Window("1", "2", "1"), "a", 1)).isEqualTo(expected);
  }

  @Test
  void aPublicationEndsIt() {
    take(0);
    node.published(NEW);
    assertThat(node.isStaged()).isFalse();
    assertThat(node.onQuery(query(NEW, NOBODY, "a"), NEW, "0web1", "", 0)).isEqualTo(Action.NONE);
  }

  @Test
  void aRestartedProcessGoesOn() {
    take(0);
    RolloutParticipant next = new RolloutParticipant();
    next.restore(Objects.requireNonNull(node.stagedVersion()), 0, 100 * SECOND);
    assertThat(next.due(119 * SECOND)).isEqualTo(Action.NONE);
    assertThat(next.due(120 * SECOND)).isEqualTo(Action.ROLL_BACK);
  }
}
