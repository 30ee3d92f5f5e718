package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class WorkerThreadTest {
  private static final System.Logger LOG = System.getLogger("test");

  @Test
  void runsWhenDueAndWhenSignalled() throws InterruptedException {
    Semaphore runs = new Semaphore(0);
    long[] waits = {1_000_000, WorkerThread.NEVER, WorkerThread.NEVER};
    int[] count = {0};
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.VERIFY);
    worker.start(
        () -> {
          runs.release();
          return waits[count[0]++];
        },
        LOG);
    runs.acquire(2);
    worker.signal();
    runs.acquire();
    worker.close();
    worker.join(Duration.ofSeconds(60));
    assertThat(count[0]).isEqualTo(3);
  }

  @Test
  void startsOnlyOneThread() throws InterruptedException {
    Semaphore runs = new Semaphore(0);
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.VERIFY);
    assertThat(worker.isStarted()).isFalse();
    for (int permits : new int[] {1, 10}) {
      worker.start(
          () -> {
            runs.release(permits);
            return WorkerThread.NEVER;
          },
          LOG);
    }
    worker.close();
    worker.join(Duration.ofSeconds(60));
    assertThat(runs.availablePermits()).isEqualTo(1);
    assertThat(worker.isStarted()).isTrue();
  }

  @Test
  void interruptsOnlyInterruptibleWork() throws InterruptedException {
    CountDownLatch writing = new CountDownLatch(1);
    CountDownLatch closed = new CountDownLatch(1);
    AtomicBoolean interrupted = new AtomicBoolean(true);
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.VERIFY);
    worker.start(
        () -> {
          writing.countDown();
          closed.await();
          interrupted.set(Thread.currentThread().isInterrupted());
          return worker.interruptibly(() -> 0L);
        },
        LOG);
    writing.await();
    worker.close();
    closed.countDown();
    worker.join(Duration.ofSeconds(60));
    assertThat(interrupted).isFalse();
  }

  @Test
  void namesTheRemedyForALackOfMemoryOnlyWhereItHelps() {
    assertThat(WorkerThread.describe(new OutOfMemoryError("Java heap space")))
        .matches("the Java heap is too small; set, for example, SERF_HANDLER_HEAP=\\d+m in .*");
    Error noThread = new OutOfMemoryError("unable to create native thread: possibly out of memory");
    assertThat(WorkerThread.describe(noThread)).isEqualTo(noThread.toString());
    assertThat(WorkerThread.isLackOfThreads(noThread)).isTrue();
  }

  @Test
  void stopsALongCall() throws InterruptedException {
    CountDownLatch running = new CountDownLatch(1);
    AtomicBoolean ended = new AtomicBoolean();
    WorkerThread worker = Scheduler.SYSTEM.worker(Activity.VERIFY);
    worker.start(
        () ->
            worker.interruptibly(() -> {
              running.countDown();
              try {
                new CountDownLatch(1).await();
              } finally {
                ended.set(true);
              }
              return 0L;
            }),
        LOG);
    running.await();
    worker.close();
    worker.join(Duration.ofSeconds(60));
    assertThat(ended).isTrue();
  }
}
