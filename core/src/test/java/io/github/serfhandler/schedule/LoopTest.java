package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.testing.RecordingLog;
import io.github.serfhandler.testing.VirtualTime;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class LoopTest {
  private final VirtualTime time = new VirtualTime();
  private final RecordingLog log = new RecordingLog();
  private final Loop loop = time.scheduler.loop(Activity.NODE_ROLLOUTS, log);
  private final List<String> done = new ArrayList<>();

  private long step() {
    done.add("step at " + Duration.ofNanos(time.now).toMillis());
    return Duration.ofSeconds(1).toNanos();
  }

  @Test
  void runsTheMessagesInOrderAndThenTheStepUntilItIsClosed() {
    loop.post(() -> done.add("first"));
    loop.post(() -> done.add("second"));
    loop.start(this::step);
    time.pass(Duration.ofMillis(1500));
    loop.close();
    assertThat(loop.post(() -> done.add("late"))).isFalse();
    time.pass(Duration.ofSeconds(5));
    assertThat(done).containsExactly("first", "second", "step at 0", "step at 1000");
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void slowMessagesDoNotStarveTheStep() {
    loop.start(this::step);
    loop.post(() -> time.now += Duration.ofMillis(20).toNanos());
    loop.post(() -> done.add("next"));
    time.runDue();
    assertThat(done).containsExactly("step at 20", "next", "step at 20");
  }

  @Test
  void aFailedMessageIsLoggedAndAFailedCallIsThrown() throws InterruptedException {
    loop.start(this::step);
    loop.post(() -> done.add(done.get(5)));
    assertThatThrownBy(() -> loop.call(() -> done.get(5)))
        .isInstanceOf(IndexOutOfBoundsException.class);
    assertThat(loop.call(() -> "result")).isEqualTo("result");
    assertThat(log.lines(Level.ERROR)).singleElement().asString().contains("node-rollouts");
  }

  @Test
  void aFloodLeavesRoomForOtherMessagesAndAFullQueueIsReportedOnce() {
    while (loop.tryPost(() -> {})) {
      assertThat(log.lines()).isEmpty();
    }
    assertThat(loop.post(() -> {})).isTrue();
    while (loop.post(() -> {})) {
      assertThat(log.lines()).isEmpty();
    }
    assertThat(loop.post(() -> {})).isFalse();
    assertThat(log.lines(Level.ERROR)).singleElement().asString().contains("8192 waiting messages");
  }

  @Test
  void closingEndsTheWaitForACall() {
    FutureTask<String> call = new FutureTask<>(() -> loop.call(() -> "result"));
    Thread caller = new Thread(call);
    caller.start();
    await().until(() -> caller.getState() == Thread.State.WAITING);
    loop.close();
    assertThatThrownBy(call::get).hasCauseInstanceOf(RejectedExecutionException.class);
  }
}
