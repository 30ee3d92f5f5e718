package io.github.serfhandler.discovery;

import static io.github.serfhandler.testing.FrozenMessages.EIGHTH;
import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.files.FileStore;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the results that a released load balancer saved while its requests failed. */
class FrozenReachabilityFileTest {
  @TempDir Path confDir;

  private Reachability read(String content, String time) throws IOException {
    Path folder = Files.createDirectory(confDir.resolve(".serf-handler"));
    Files.writeString(folder.resolve("reachability.json"), content);
    Clock clock = Clock.fixed(Instant.parse(time), ZoneOffset.UTC);
    return new ReachabilityFile(new FileStore(clock, notice -> {}), confDir, clock).read();
  }

  @Test
  void readsTheFailingInstances() throws IOException {
    Reachability saved = read(SEVENTH.read("traffic/reachability.json"), "2026-12-31T19:23:30Z");

    assertThat(saved.failing()).hasSize(3);
    assertThat(saved.unreachable()).isEmpty();
  }

  @Test
  void readsTheEjectedInstances() throws IOException {
    Reachability saved =
        read(EIGHTH.read("traffic/reachability-ejected.json"), "2027-01-02T03:31:30Z");

    assertThat(saved.ejected().get("shop/web"))
        .containsExactly(new InetSocketAddress("127.0.0.2", 8080));
  }
}
