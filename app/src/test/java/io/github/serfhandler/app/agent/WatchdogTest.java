package io.github.serfhandler.app.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class WatchdogTest {
  private final AtomicLong now = new AtomicLong();
  private final AtomicBoolean isWaiting = new AtomicBoolean();
  private final Watchdog watchdog =
      new Watchdog(new Scheduler(Clock.systemUTC(), now::get), isWaiting::get);
  private final CountDownLatch begun = new CountDownLatch(1);
  private final CountDownLatch end = new CountDownLatch(1);
  private final WorkerThread worker = Scheduler.SYSTEM.worker(Activity.VERIFY);

  @BeforeEach
  void beginAStep() throws InterruptedException {
    WorkerThread.Task task =
        () -> {
          begun.countDown();
          end.await();
          return WorkerThread.NEVER;
        };
    worker.start(watchdog.watch("watched", task), Daemon.LOG);
    begun.await();
  }

  @AfterEach
  void endTheStep() {
    end.countDown();
    WorkerThread.closeAll(List.of(worker), Duration.ofMinutes(1));
  }

  @Test
  void reportsAStepThatDoesNotEndUntilItEnds() {
    assertThat(watchdog.hangs()).isFalse();
    now.set(Watchdog.OVERDUE.toNanos());
    assertThat(watchdog.beginsMeasuring()).isTrue();
    assertThat(watchdog.beginsMeasuring()).isFalse();
    assertThat(watchdog.hangs()).isTrue();
    assertThat(watchdog.problems())
        .map(Problem::code)
        .containsExactly(ProblemCode.DISCOVERY_FAILING);
    endTheStep();
    assertThat(watchdog.hangs()).isFalse();
    assertThat(watchdog.problems()).isEmpty();
  }

  @Test
  void measuresNoWaitsWhileNoStepIsOverdue() {
    AtomicBoolean hasMeasured = new AtomicBoolean();
    Watchdog healthy =
        new Watchdog(new Scheduler(Clock.systemUTC(), now::get), () -> hasMeasured.getAndSet(true));
    assertThat(healthy.beginsMeasuring()).isFalse();
    assertThat(healthy.hangs()).isFalse();
    assertThat(hasMeasured).isFalse();
  }

  @Test
  void doesNotActWhileTheProcessWaitsForItsDiskOrForCpuTime() {
    isWaiting.set(true);
    now.set(Duration.ofHours(1).toNanos());
    assertThat(watchdog.beginsMeasuring()).isTrue();
    assertThat(watchdog.hangs()).isFalse();
  }
}
