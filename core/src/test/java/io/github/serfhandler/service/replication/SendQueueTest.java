package io.github.serfhandler.service.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.testing.RecordingLog;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SendQueueTest {
  private final RecordingLog log = new RecordingLog();
  private final AtomicLong now = new AtomicLong();
  private final SendQueue queue =
      new SendQueue(Scheduler.SYSTEM.worker(Activity.DIRECT_MESSAGES_TIME), now::get, log);
  private final List<String> sent = new CopyOnWriteArrayList<>();
  private volatile boolean hasKey;

  @AfterEach
  void close() {
    queue.close();
  }

  private void add(String message, int length, boolean isChange) {
    queue.add(length, isChange, () -> hasKey && sent.add(message));
  }

  private void sendAll() {
    hasKey = true;
    queue.resume();
    await().until(queue::isEmpty);
  }

  @Test
  void dropsExpiredMessagesExceptTheLatestChange() throws InterruptedException {
    CountDownLatch attempted = new CountDownLatch(1);
    queue.add(
        1,
        /* isChange= */ false,
        () -> {
          attempted.countDown();
          return false;
        });
    attempted.await();
    add("old change", 1, true);
    add("latest change", 1, true);
    add("old request", 1, false);
    now.addAndGet(SendQueue.MAX_AGE.toNanos() + 1);
    add("new request", 1, false);
    assertThat(queue.hasChange()).isTrue();
    sendAll();
    assertThat(sent).containsExactly("latest change", "new request");
    assertThat(queue.hasChange()).isFalse();
  }

  @Test
  void sendsTheLastChangeBeforeItStops() {
    hasKey = true;
    add("change", 1, true);
    queue.close();
    assertThat(sent).containsExactly("change");
  }

  @Test
  void reportsAnOverflowOnce() {
    for (String message : List.of("first", "second", "third")) {
      add(message, SendQueue.MAX_BYTES / 2, false);
    }
    sendAll();
    assertThat(sent).containsExactly("first");
    assertThat(log.visibleLines()).singleElement().asString().contains("were dropped");
  }

  @Test
  void doesNotRepeatAMessageThatCausesAnException() {
    queue.add(
        1,
        /* isChange= */ false,
        () -> {
          throw new IllegalStateException("a bug");
        });
    await().until(() -> !log.visibleLines().isEmpty());
    add("next", 1, false);
    sendAll();
    assertThat(sent).containsExactly("next");
  }
}
