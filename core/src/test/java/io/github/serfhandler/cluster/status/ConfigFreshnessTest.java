package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.UpdateValidator;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.schedule.Scheduler;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ConfigFreshnessTest {
  /** Otherwise other nodes would report a new node as out of sync. */
  @Test
  void reportsNoKeysInTheSecondsAfterTheStart(@TempDir Path folder) {
    Clock clock = Clock.systemUTC();
    LocalStore store =
        new LocalStore(folder, new FileStore(clock, notice -> {}), clock, 1, notice -> {});
    AtomicLong now = new AtomicLong();
    ConfigFreshness keys =
        new ConfigFreshness(
            new Scheduler(Clock.systemUTC(), now::get),
            new LocalReplica(store, Trust.EVERYONE, UpdateValidator.ACCEPT_ALL));
    assertThat(keys.read(Set.of("shop"))).isEmpty();
    now.addAndGet(Duration.ofSeconds(8).toNanos());
    assertThat(keys.read(Set.of("shop"))).containsOnlyKeys("shop");
  }
}
