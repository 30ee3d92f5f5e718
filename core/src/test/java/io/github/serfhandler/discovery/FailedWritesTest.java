package io.github.serfhandler.discovery;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.schedule.Reactions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a state file is written after a failure, although its content has not changed again.
 */
class FailedWritesTest {
  @TempDir Path folder;
  private final Clock clock = Clock.fixed(Instant.EPOCH, ZoneOffset.UTC);
  private final FileStore store = new FileStore(clock, warning -> {});
  private long now;

  @Test
  void retriesTheAddressesOfLostNodes() throws IOException {
    Path file = folder.resolve(StateFile.FOLDER).resolve("lost-nodes.json");
    ReassignedAddresses addresses = new ReassignedAddresses(store, folder);
    // After this loop, the file lacks the first node.
    for (String node : List.of("web1", "web2")) {
      String json =
          """
          {"nodes":[{"name":"%s","since":1,"address":"127.0.0.1:7946","sample":"AA=="}]}
          """
              .formatted(node);
      store.write(file, json.getBytes(UTF_8));
      addresses.restore();
    }
    Files.delete(file);

    failOnce(file, addresses::save);
    assertThat(file).content().contains("web1", "web2");
  }

  @Test
  void retriesTheUnreachableInstances() throws IOException {
    Set<InetSocketAddress> down =
        Set.of(new InetSocketAddress(InetAddress.getLoopbackAddress(), 80));
    Reachability results = new Reachability(Set.of(), down, Set.of(), Map.of());
    ReachabilityFile file = new ReachabilityFile(store, folder, clock);

    failOnce(
        folder.resolve(StateFile.FOLDER).resolve("reachability.json"), () -> file.write(results));
    assertThat(file.read().unreachable()).isEqualTo(down);
  }

  /** Runs a task while a directory occupies the path of its file, and then lets a second pass. */
  private void failOnce(Path file, Runnable save) throws IOException {
    Reactions tasks = new Reactions(() -> now, () -> {});
    tasks.add("save", Duration.ZERO, save);
    Files.createDirectories(file);
    tasks.run();
    Files.delete(file);
    now += Duration.ofSeconds(1).toNanos();
    tasks.run();
  }
}
