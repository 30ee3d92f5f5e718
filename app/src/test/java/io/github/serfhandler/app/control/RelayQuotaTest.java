package io.github.serfhandler.app.control;

import static io.github.serfhandler.app.control.RelayQuota.QUERY_COST;
import static io.github.serfhandler.app.control.RelayQuota.READ_COST;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RelayQuotaTest {
  private static final long SECOND = 1_000_000_000L;

  private final RelayQuota quota = new RelayQuota(0);

  /** Sends queries until one is rejected, and returns how many were admitted. */
  private int flood(String user, long now) {
    int admitted = 0;
    while (admitted < 1000 && quota.tryAcquire(user, QUERY_COST, now)) {
      quota.release(user);
      admitted++;
    }
    return admitted;
  }

  @Test
  void aUserGetsABurstAndThenTwoQueriesPerSecond() {
    assertThat(flood("a", 0)).isEqualTo(21);
    assertThat(flood("a", SECOND)).isEqualTo(2);
    assertThat(flood("b", SECOND)).as("another user").isEqualTo(21);
  }

  @Test
  void allUsersTogetherGetSixQueriesPerSecond() {
    int burst = 0;
    int later = 0;
    for (int user = 0; user < 100; user++) {
      burst += flood("a" + user, 0);
    }
    for (int user = 0; user < 100; user++) {
      later += flood("b" + user, SECOND);
    }
    assertThat(burst).isEqualTo(61);
    assertThat(later).isEqualTo(6);
  }

  @Test
  void limitsTheRequestsInProgress() {
    for (String user : new String[] {"a", "b", "c", "d"}) {
      for (int i = 0; i < 4; i++) {
        assertThat(quota.tryAcquire(user, READ_COST, 0)).isTrue();
      }
      assertThat(quota.tryAcquire(user, READ_COST, 0)).isFalse();
    }
    assertThat(quota.tryAcquire("e", READ_COST, 60 * SECOND)).isFalse();
    quota.release("a");
    assertThat(quota.tryAcquire("b", READ_COST, 60 * SECOND)).isFalse();
    assertThat(quota.tryAcquire("e", READ_COST, 60 * SECOND)).isTrue();
  }
}
