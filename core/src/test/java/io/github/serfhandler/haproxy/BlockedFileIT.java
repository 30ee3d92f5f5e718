package io.github.serfhandler.haproxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the failover of a real HAProxy while its generated file cannot be opened. */
@Timeout(30) // Linux ends a lease after 45 s.
class BlockedFileIT {
  /** Takes a write lease (F_SETLEASE), which blocks every open, and reports the first one. */
  private static final String LEASE =
      """
      $| = 1;
      $SIG{IO} = sub { print "blocked\\n" };
      open(F, "+<", $ARGV[0]) && fcntl(F, 1024, 1) or die $!;
      print "leased\\n";
      <STDIN>;
      """;

  @TempDir private Path dir;

  @Test
  void removesServersWhileAnUpdateWaitsForTheFile() throws Exception {
    Path file = dir.resolve("cfg");
    HaproxySettings settings =
        HaproxySettings.builder()
            .socket(dir.resolve("s"))
            .binds(List.of(Bind.parse("shop/web=127.0.0.1:" + FreePort.find(), Optional.empty())))
            .build()
            .at(file);
    int port = FreePort.find();
    Member survivor = HaproxySnapshots.alive("n1", "127.0.0.1", "svc=shop/web:" + port);
    // Only the file names the backend of shop/db once its last instance is gone.
    Snapshot all =
        HaproxySnapshots.of(
            survivor,
            HaproxySnapshots.alive("n2", "127.0.0.2", "svc=shop/web:" + port),
            HaproxySnapshots.alive("n3", "127.0.0.3", "svc=shop/db:" + port));
    Files.writeString(file, HaproxySnapshots.render(settings, all));
    HaproxyUpdater updater = new HaproxyUpdater(settings, /* isGraceful= */ true, List.of());
    try (HaproxyProcess haproxy = HaproxyProcess.start(file, dir)) {
      assertThat(updater.update(all).needsReload()).isFalse();
      assertThat(inRotation()).hasSize(3);
      FutureTask<?> waiting = new FutureTask<>(() -> updater.update(all));
      Process lease =
          new ProcessBuilder("perl", "-e", LEASE, file.toString())
              .redirectErrorStream(true)
              .start();
      try (BufferedReader output = lease.inputReader(UTF_8)) {
        assertThat(output.readLine()).isEqualTo("leased");
        new Thread(waiting).start();
        assertThat(output.readLine()).isEqualTo("blocked");

        assertThat(updater.updateInMemory(HaproxySnapshots.of(survivor))).contains("state maint");
        assertThat(inRotation()).containsExactly("127.0.0.1");
        assertThat(waiting).isNotDone();
      } finally {
        lease.destroy();
      }
      assertThat(waiting.get()).isNotNull();
      assertThat(inRotation()).containsExactly("127.0.0.1");
      assertThat(haproxy.loads()).isEqualTo(1);
    }
  }

  private List<String> inRotation() throws Exception {
    RuntimeSocket socket = new RuntimeSocket(dir.resolve("s"), Duration.ofSeconds(5));
    return RuntimeResponses.servers(socket.send("show servers state")).stream()
        .filter(server -> !server.isOutOfRotation())
        .map(RunningServer::addr)
        .toList();
  }
}
