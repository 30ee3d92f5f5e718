package io.github.serfhandler.cluster;

import java.time.Duration;

/** Time that passes only by sleeping, and without delay. Not thread-safe. */
public final class VirtualTime implements ProgressWait.Time {
  private long now;

  @Override
  public long nanoTime() {
    return now;
  }

  @Override
  public void sleep(Duration time) {
    now += time.toNanos();
  }
}
