package io.github.serfhandler.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class LongPollsTest {
  private static final Duration LONG = Duration.ofMinutes(10);

  private final LongPolls waiting = new LongPolls(4);

  private static Sender user(String name) {
    return new Sender(false, false, name);
  }

  @Test
  void oneSenderKeepsNoOtherFromWaiting() {
    CompletableFuture<Boolean> alice = waiting.start(user("alice"), LONG);
    CompletableFuture<Boolean> program = waiting.start(Sender.UNKNOWN.withToken(), LONG);
    CompletableFuture<Boolean> first = waiting.start(Sender.UNKNOWN, LONG);
    for (int i = 0; i < 100; i++) {
      assertThat(waiting.start(Sender.UNKNOWN, LONG)).isNotDone();
    }
    assertThat(first).isCompletedWithValue(false);
    assertThat(alice).isNotDone();
    assertThat(program).isNotDone();
    assertThat(waiting.size()).isEqualTo(4);
  }

  @Test
  void releasesTheSlotAfterAChangeOrTheTimeout() {
    CompletableFuture<Boolean> changed = waiting.start(Sender.UNKNOWN, LONG);
    assertThat(waiting.start(Sender.UNKNOWN, Duration.ofMillis(1)).join()).isFalse();
    // The timer's thread may wake this one before it releases the slot.
    await().until(() -> waiting.size() == 1);
    changed.complete(true);
    assertThat(waiting.size()).isZero();
  }
}
