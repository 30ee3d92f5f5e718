package io.github.serfhandler.cluster.reachability;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.cluster.ObservedTask;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.testing.Sites;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ReachabilityMonitorTest {
  private static final ZonePreference ALL = new ZonePreference(Set.of("*"), 1);
  private static final Set<InetSocketAddress> FAILING = Set.of(Sites.endpoint("a1"));

  private final AtomicLong now = new AtomicLong();
  private final AtomicInteger refreshes = new AtomicInteger();
  private final ReachabilityMonitor monitor =
      new ReachabilityMonitor(new Scheduler(Clock.systemUTC(), now::get), System.getLogger("test"));

  @AfterEach
  void close() {
    monitor.close();
  }

  @Test
  void failingRequestsCauseANewSnapshot() {
    monitor.attach(Reachability.NONE, ALL, refreshes::incrementAndGet);
    Tracked<Set<InetSocketAddress>> requests = new Tracked<>(Set.of());
    AtomicInteger reads = new AtomicInteger();
    monitor.watchRequests(() -> {
      Set<InetSocketAddress> read = requests.get();
      reads.incrementAndGet();
      return read;
    });
    await().until(() -> reads.get() > 0);
    requests.set(FAILING);
    await().until(() -> refreshes.get() == 1);
    assertThat(monitor.failing()).isEqualTo(FAILING);
  }

  @Test
  void savedFailuresApplyAtOnceAndExpire() {
    monitor.attach(Reachability.NONE.withFailing(FAILING), ALL, refreshes::incrementAndGet);
    assertThat(monitor.failing()).isEqualTo(FAILING);
    now.set(Duration.ofMinutes(1).toNanos());
    monitor.watchRequests(Set::of);
    await().until(() -> refreshes.get() == 2);
    assertThat(monitor.failing()).isEmpty();
  }

  @Test
  void ignoresFailuresWithoutAZonePreference() {
    monitor.attach(
        Reachability.NONE.withFailing(FAILING), ZonePreference.NONE, refreshes::incrementAndGet);
    assertThat(monitor.failing()).isEmpty();
    assertThat(refreshes).hasValue(0);
  }

  @Test
  void sleepsUnlessSomethingFails() {
    monitor.close(); // The test runs the task itself.
    monitor.attach(Reachability.NONE, ALL, () -> {});
    assertThat(ObservedTask.sleeps(monitor::step)).isTrue();
    monitor.watchRequests(() -> FAILING);
    assertThat(ObservedTask.sleeps(monitor::step)).isFalse();
  }
}
