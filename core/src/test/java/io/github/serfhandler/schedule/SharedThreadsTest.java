package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.testing.RecordingLog;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class SharedThreadsTest {
  private static final String NAME = "shared-in-test";

  private final List<WorkerThread> workers = new ArrayList<>();
  private final RecordingLog log = new RecordingLog();
  private final SharedThreads threads = new SharedThreads(NAME, e -> {});

  private static long alive() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith(NAME))
        .count();
  }

  private WorkerThread worker() {
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.FILES);
    workers.add(worker);
    return worker;
  }

  @AfterEach
  void leavesNoThread() {
    WorkerThread.closeAll(workers, Duration.ofMinutes(1));
    threads.close();
    await().until(() -> alive() == 0);
  }

  @Test
  @Tag("slow")
  void slowStepsHoldUpNoOthersAndTheirThreadsEnd() throws InterruptedException {
    CountDownLatch begun = new CountDownLatch(30);
    CountDownLatch end = new CountDownLatch(1);
    for (int i = 0; i < 30; i++) {
      WorkerThread worker = worker();
      WorkerThread.Call<Long, RuntimeException> slow =
          () -> {
            begun.countDown();
            end.await();
            return WorkerThread.NEVER;
          };
      worker.start(threads, NAME + "-slow", () -> worker.interruptibly(slow), log);
    }
    Semaphore steps = new Semaphore(0);
    WorkerThread quick = worker();
    quick.start(
        threads,
        NAME + "-quick",
        () -> {
          steps.release();
          return WorkerThread.NEVER;
        },
        log);
    begun.await();
    steps.acquire();
    quick.signal();
    steps.acquire();
    end.countDown();
    await().until(() -> alive() == 3);
  }

  @Test
  void runsOneStepOfAWorkerAtATimeAndLosesNoSignal() throws InterruptedException {
    AtomicInteger overlaps = new AtomicInteger();
    CountDownLatch done = new CountDownLatch(50);
    for (int i = 0; i < 50; i++) {
      WorkerThread worker = worker();
      AtomicInteger running = new AtomicInteger();
      AtomicInteger left = new AtomicInteger(100);
      worker.start(
          threads,
          NAME + i,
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
    done.await();
    assertThat(overlaps).hasValue(0);
  }

  @Test
  @Tag("slow")
  void repeatsAStepAfterItsTimeAndAfterAnErrorUntilItIsClosed() {
    AtomicInteger steps = new AtomicInteger();
    WorkerThread worker = worker();
    worker.start(
        threads,
        NAME + "-a",
        () ->
            switch (steps.incrementAndGet()) {
              case 1 -> Duration.ofMillis(5).toNanos();
              case 2 -> throw new IllegalStateException("a fault");
              default ->
                  worker.interruptibly(() -> {
                    new CountDownLatch(1).await();
                    return 0L;
                  });
            },
        log);
    await().until(() -> steps.get() == 3);
    assertThat(log.lines(Level.ERROR)).singleElement().asString().contains(NAME + "-a");
  }

  @Test
  void aBurstOfQuickStepsSharesAFewThreads() throws InterruptedException {
    Set<Thread> used = ConcurrentHashMap.newKeySet();
    CountDownLatch done = new CountDownLatch(1000);
    for (int i = 0; i < 1000; i++) {
      WorkerThread.Task step =
          () -> {
            used.add(Thread.currentThread());
            done.countDown();
            return WorkerThread.NEVER;
          };
      worker().start(threads, NAME + i, step, log);
    }
    done.await();
    assertThat(used).hasSizeLessThan(200);
  }
}
