package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import org.junit.jupiter.api.Test;

class RejectionLimiterTest {
  private final RejectionLimiter limiter = new RejectionLimiter();

  private static InetAddress client(int number) throws UnknownHostException {
    return InetAddress.getByAddress(new byte[] {10, 0, (byte) (number >> 8), (byte) number});
  }

  private void exhaust(InetAddress client) {
    for (int i = 0; i < RejectionLimiter.BURST; i++) {
      assertThat(limiter.isLimited(client, 0)).isFalse();
      limiter.rejected(client, 0);
    }
  }

  @Test
  void limitsEachAddressOnItsOwn() throws UnknownHostException {
    exhaust(client(1));
    assertThat(limiter.isLimited(client(1), 0)).isTrue();
    assertThat(limiter.isLimited(client(2), 0)).isFalse();
    assertThat(limiter.isLimited(client(1), RejectionLimiter.INTERVAL.toNanos())).isFalse();
  }

  @Test
  void neverLimitsAnAddressThatHasAuthenticated() throws UnknownHostException {
    limiter.accepted(client(1));
    exhaust(client(1));
    assertThat(limiter.isLimited(client(1), 0)).isFalse();
  }

  @Test
  void remembersABoundedNumberOfAddresses() throws UnknownHostException {
    exhaust(client(0));
    for (int i = 1; i <= RejectionLimiter.MAX_CLIENTS; i++) {
      limiter.rejected(client(i), 0);
    }
    assertThat(limiter.isLimited(client(0), 0)).isFalse();
  }
}
