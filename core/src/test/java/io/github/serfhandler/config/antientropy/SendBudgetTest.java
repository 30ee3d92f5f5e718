package io.github.serfhandler.config.antientropy;

import static io.github.serfhandler.config.antientropy.Simulation.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class SendBudgetTest {
  private static final int RATE = 8;

  private final ResponseDelays delays =
      ResponseDelays.of(AntiEntropySettings.DEFAULT, 10, new SplittableRandom(1));
  private final SendBudget budget = new SendBudget(RATE);
  private long now = SECOND;

  @Test
  void aSingleSenderReachesTheRate() {
    int sent = 0;
    for (long end = now + 10 * SECOND; now < end; now += SECOND / 1000) {
      if (budget.ownAt() <= now && budget.sharedAt(now, delays) <= now) {
        budget.sent(now);
        sent++;
      }
    }
    assertThat(sent).isBetween(10 * RATE - 10, 10 * RATE);
  }

  @Test
  void countsMessagesOfOthers() {
    budget.received(now);
    budget.received(now);
    budget.received(now);
    assertThat(budget.sharedAt(now, delays)).isGreaterThan(now + SECOND / RATE);
    now += SECOND;
    assertThat(budget.sharedAt(now, delays)).isEqualTo(now);
  }

  @Test
  void manyMessagesOfOthersDoNotBlockANodeForLong() {
    long start = now;
    for (int i = 0; i < 10; i++) {
      budget.received(now);
    }
    for (int i = 0; i < 3000; i++) {
      now += SECOND / 100;
      budget.received(now);
      if (budget.sharedAt(now, delays) <= now) {
        break;
      }
    }
    // Each of ten nodes sends anyway after 2.7 to 8.1 s.
    assertThat(now - start).isBetween(2 * SECOND, 9 * SECOND);
    budget.sent(now);
    assertThat(budget.sharedAt(now, delays)).isGreaterThan(now);
    now += 5 * SECOND / 2;
    assertThat(budget.sharedAt(now, delays)).isEqualTo(now);
  }

  @Test
  void theWaitStartsAgainAfterAnIdleTime() {
    for (int i = 0; i < 100; i++) {
      budget.received(now);
    }
    assertThat(budget.sharedAt(now, delays)).isGreaterThan(now);
    now += 20 * SECOND;
    assertThat(budget.sharedAt(now, delays)).isEqualTo(now);
    for (int i = 0; i < 100; i++) {
      budget.received(now);
    }
    assertThat(budget.sharedAt(now, delays)).isGreaterThan(now);
  }
}
