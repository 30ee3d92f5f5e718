package io.github.serfhandler.discovery;

import static io.github.serfhandler.testing.FrozenMessages.SEVENTH;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.testing.FrozenMessages;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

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

  @ParameterizedTest
  @EnumSource(from = "EIGHTH")
  void readsTheEjectedInstances(FrozenMessages release) throws IOException {
    String content = release.read("traffic/reachability-ejected.json");
    Reachability saved = read(content, JsonValue.parse(content).required("time").asText());

    assertThat(saved.ejected().get("shop/web"))
        .containsExactly(new InetSocketAddress("127.0.0.2", 8080));
  }
}
