package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class BackgroundWriterTest {
  private final Semaphore begun = new Semaphore(0);
  private final Semaphore disk = new Semaphore(0);
  private final AtomicInteger state = new AtomicInteger();
  private final List<Integer> written = new CopyOnWriteArrayList<>();
  private final RecordingLog log = new RecordingLog();
  private final BackgroundWriter writer =
      new BackgroundWriter(Scheduler.SYSTEM.worker(Activity.SERVICES), this::write, log);

  private void write() {
    int value = state.get();
    begun.release();
    disk.acquireUninterruptibly();
    written.add(value);
  }

  private void change() {
    state.incrementAndGet();
    writer.request();
  }

  @Test
  void combinesTheRequestsDuringAStallAndWritesThemAtTheEnd() throws InterruptedException {
    writer.start();
    change();
    begun.acquire();
    for (int i = 0; i < 1000; i++) {
      change();
    }
    disk.release(2);
    writer.close();
    assertThat(written).containsExactly(1, 1001);
    assertThat(log.lines()).isEmpty();
  }

  @Test
  @Tag("slow")
  void letsACallerGoOnIfTheDiskDoesNotRespond() throws InterruptedException {
    writer.start();
    assertThat(writer.awaitBriefly()).isFalse();
    assertThat(written).isEmpty();
    disk.release(1);
    writer.close();
  }

  @Test
  void writesOnTheCallersThreadUntilItIsStarted() {
    disk.release(1);
    change();
    assertThat(written).containsExactly(1);
  }

  @Test
  void runsATaskAfterTheWriteInProgressAndWithoutALock() throws InterruptedException {
    writer.start();
    change();
    begun.acquire();
    Runnable task =
        () -> {
          log.log(System.Logger.Level.INFO, "after " + written); // The log asserts the rule.
        };
    Thread caller = new Thread(() -> writer.exclusively(task));
    caller.start();
    await().until(() -> caller.getState() == Thread.State.WAITING);

    disk.release();
    caller.join();

    assertThat(log.lines()).containsExactly("INFO after [1]");
    writer.close();
  }

  @Test
  void passesOnTheFailureOfANestedTaskAndContinues() {
    Runnable failing =
        () -> {
          throw new IllegalStateException("failed");
        };
    assertThatThrownBy(() -> writer.exclusively(() -> writer.exclusively(failing)))
        .hasMessage("failed");

    disk.release();
    change();
    assertThat(written).containsExactly(1);
  }

  @Test
  void namesTheWritesThatItAbandons() throws InterruptedException {
    writer.start();
    change();
    begun.acquire();
    writer.close(Duration.ZERO);
    disk.release();
    assertThat(log.lines())
        .singleElement()
        .asString()
        .startsWith("WARNING abandoning the pending writes of services:");
  }

  @Test
  void namesPendingWritesIfTheProcessEndsFirst() throws InterruptedException {
    writer.start();
    BackgroundWriter.logAbandoned();
    assertThat(log.lines()).isEmpty();
    change();
    begun.acquire();
    BackgroundWriter.logAbandoned();
    disk.release();
    writer.close();
    assertThat(log.lines()).singleElement().asString().contains("pending writes of services:");
  }
}
