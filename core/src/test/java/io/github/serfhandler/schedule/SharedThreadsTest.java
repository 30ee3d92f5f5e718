package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.testing.RecordingLog;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class SharedThreadsTest {
  private static final String NAME = "shared-in-test";

  private final RecordingLog log = new RecordingLog();
  private final SharedThreads threads = new SharedThreads(NAME, e -> {});

  private static long alive() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith(NAME))
        .count();
  }

  @AfterEach
  void leavesNoThread() {
    threads.close(Duration.ofMinutes(1));
    await().until(() -> alive() == 0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("slow")
  void slowStepsHoldUpNoOthersAndTheirThreadsEnd(boolean isProgram) throws InterruptedException {
    CountDownLatch begun = new CountDownLatch(30);
    CountDownLatch end = new CountDownLatch(1);
    for (int i = 0; i < 30; i++) {
      WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
      WorkerThread.Call<Long, RuntimeException> slow =
          () -> {
            begun.countDown();
            end.await();
            return WorkerThread.NEVER;
          };
      threads.add(
          NAME + "-slow",
          worker,
          () -> isProgram ? worker.awaitProgram(slow) : worker.interruptibly(slow),
          log);
    }
    Semaphore steps = new Semaphore(0);
    WorkerThread quick = Scheduler.SYSTEM.worker(Activity.FILES);
    threads.add(
        NAME + "-quick",
        quick,
        () -> {
          steps.release();
          return WorkerThread.NEVER;
        },
        log);
    threads.start();
    begun.await();
    steps.acquire();
    quick.signal();
    steps.acquire();
    end.countDown();
    await().until(() -> alive() == 2);
  }

  @Test
  void runsOneStepOfAWorkerAtATimeAndLosesNoSignal() throws InterruptedException {
    AtomicInteger overlaps = new AtomicInteger();
    CountDownLatch done = new CountDownLatch(50);
    for (int i = 0; i < 50; i++) {
      WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
      AtomicInteger running = new AtomicInteger();
      AtomicInteger left = new AtomicInteger(100);
      threads.add(
          NAME + i,
          worker,
          () -> {
            overlaps.addAndGet(running.getAndIncrement());
            if (left.decrementAndGet() > 0) {
              worker.signal();
            } else {
              done.countDown();
            }
            running.decrementAndGet();
            return WorkerThread.NEVER;
          },
          log);
    }
    threads.start();
    done.await();
    assertThat(overlaps).hasValue(0);
  }

  @Test
  @Tag("slow")
  void repeatsAStepAfterItsTimeAndAfterAnErrorUntilItIsClosed() {
    AtomicInteger steps = new AtomicInteger();
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
    threads.add(
        NAME + "-a",
        worker,
        () ->
            switch (steps.incrementAndGet()) {
              case 1 -> Duration.ofMillis(5).toNanos();
              case 2 -> throw new IllegalStateException("a fault");
              default ->
                  worker.interruptibly(
                      () -> {
                        new CountDownLatch(1).await();
                        return 0L;
                      });
            },
        log);
    threads.start();
    await().until(() -> steps.get() == 3);
    assertThat(alive()).isEqualTo(1);
    assertThat(log.lines(Level.ERROR)).singleElement().asString().contains(NAME + "-a");
  }
}
