package io.github.serfhandler.discovery;

import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.files.FileStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the results that a released load balancer saved while all of its requests failed. */
class FrozenReachabilityFileTest {
  @Test
  void readsTheFailingInstances(@TempDir Path confDir) throws IOException {
    Path folder = Files.createDirectory(confDir.resolve(".serf-handler"));
    Files.writeString(
        folder.resolve("reachability.json"), SEVENTH.read("traffic/reachability.json"));
    Clock clock = Clock.fixed(Instant.parse("2026-12-31T19:23:30Z"), ZoneOffset.UTC);
    ReachabilityFile file =
        new ReachabilityFile(new FileStore(clock, notice -> {}), confDir, clock);

    assertThat(file.read().failing()).hasSize(3);
    assertThat(file.read().unreachable()).isEmpty();
  }
}
