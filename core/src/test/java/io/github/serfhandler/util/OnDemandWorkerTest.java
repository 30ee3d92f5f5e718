package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class OnDemandWorkerTest {
  private static final Duration LONG = Duration.ofMinutes(1);

  private final Semaphore runs = new Semaphore(0);

  private static OnDemandWorker worker(WorkerThread.Task task) {
    return new OnDemandWorker("test", task, new RecordingLog(), Duration.ZERO);
  }

  private long runOnce() {
    runs.release();
    return WorkerThread.NEVER;
  }

  @Test
  void losesNoSignalWhileItsThreadExits() throws InterruptedException {
    try (OnDemandWorker worker = worker(this::runOnce)) {
      for (int i = 0; i < 500; i++) {
        worker.signal();
        runs.acquire();
      }
      assertThat(worker.awaitExit(LONG)).isTrue();
      assertThat(runs.availablePermits()).isZero();
    }
  }

  @Test
  void keepsItsThreadWhileARunIsScheduled() throws InterruptedException {
    AtomicInteger count = new AtomicInteger();
    try (OnDemandWorker worker =
        worker(() -> count.incrementAndGet() < 3 ? 1000 : WorkerThread.NEVER)) {
      worker.signal();
      assertThat(worker.awaitExit(LONG)).isTrue();
      assertThat(count).hasValue(3);
    }
  }

  @Test
  void interruptsTheTaskAndIgnoresSignalsOnceClosed() throws InterruptedException {
    OnDemandWorker worker =
        worker(
            () -> {
              runs.release();
              new CountDownLatch(1).await();
              return 0;
            });
    worker.signal();
    runs.acquire();
    worker.close();
    assertThat(worker.awaitExit(LONG)).isTrue();
    worker.signal();
    assertThat(worker.awaitExit(Duration.ZERO)).isTrue();
  }
}
