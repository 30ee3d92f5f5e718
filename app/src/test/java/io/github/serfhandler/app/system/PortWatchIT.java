package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** The checks here run once an hour, so only the watch of the port can notice a change. */
@Timeout(600)
class PortWatchIT {
  private static final int BACKLOG = 4096;

  @RegisterExtension final SerfCluster serf = SerfCluster.create();
  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  private final int port = FreePort.find();
  private final int otherPort = FreePort.find();

  private String settings() {
    return "--config=" + temp.resolve("settings.yml");
  }

  private Run run(String command) {
    return Run.of(command, settings());
  }

  /** Starts a node with the services web and other, and waits until both are healthy. */
  private PackagedProgram start(String otherCheck) throws IOException {
    SerfNode node = serf.start(SerfOptions.named("web1").withTag("products", "shop"));
    Files.writeString(
        temp.resolve("settings.yml"),
        """
        rpc.addr: %1$s
        conf_dir: %2$s
        config.rules: [{match: shop/web, run: [/bin/true]}]
        services:
          - {name: shop/web, port: %3$d, checks: [{tcp: "localhost:%3$d", interval: 1h}]}
          - {name: shop/other, port: %3$d, checks: [{interval: 1h, %4$s}]}
        """
            .formatted(node.rpcAddr(), temp.resolve("conf"), port, otherCheck));
    PackagedProgram daemon = programs.start("agent", "--log-level=debug", settings());
    awaitStates("healthy", "healthy");
    return daemon;
  }

  private static String tcp(int port) {
    return "tcp: \"localhost:" + port + "\"";
  }

  private void awaitStates(String web, String other) {
    Waiting.until(
        "the states of the instances",
        () ->
            assertThat(run("services").out())
                .containsPattern(" web .* " + web)
                .containsPattern(" other .* " + other));
  }

  @Test
  void followsARestartWithoutAnAlarmUnlessFallIsSet() throws IOException {
    ServerSocket first = new ServerSocket(port, BACKLOG);
    try (first) {
      PackagedProgram unused = start(tcp(port) + ", fall: 3");
    }
    awaitStates("unhealthy .*refused \\(it may be restarting\\)", "healthy");
    assertThat(run("status").out()).startsWith("all is well").contains("is restarting");

    ServerSocket second = new ServerSocket(port, BACKLOG);
    try (second) {
      awaitStates("healthy", "healthy");
    }
  }

  @Test
  void ignoresAFullAcceptQueue() throws IOException {
    ServerSocket other = new ServerSocket(otherPort, BACKLOG);
    List<SocketChannel> clients = new ArrayList<>();
    try (other;
        ServerSocket busy = new ServerSocket(port, 4)) {
      PackagedProgram daemon = start(tcp(otherPort));
      InetSocketAddress address =
          new InetSocketAddress(InetAddress.getLoopbackAddress(), busy.getLocalPort());
      for (int i = 0; i < 10; i++) {
        SocketChannel client = SocketChannel.open();
        clients.add(client);
        client.configureBlocking(false);
        boolean unused = client.connect(address);
      }
      assertThat(ConnectProbe.failures(Map.of("web", address), Duration.ofMillis(100)))
          .containsEntry("web", ConnectProbe.NO_ANSWER);

      // The change of the other service shows that the watch has probed both ports since.
      other.close();
      awaitStates("healthy", "unhealthy");
      assertThat(daemon.err()).doesNotContainPattern("shop/web\\S* is unhealthy");
    } finally {
      for (SocketChannel client : clients) {
        client.close();
      }
    }
  }

  @Test
  @Tag("long")
  void aRestartDoesNotAbortARollingUpdate() throws Exception {
    Path value = Files.writeString(temp.resolve("web.json"), "{}");
    PackagedProgram update;
    ServerSocket first = new ServerSocket(port, BACKLOG);
    try (first) {
      PackagedProgram unused = start(tcp(port)).awaitErr("listening to user events and queries");
      update =
          programs.start(
              "config",
              "publish",
              "shop",
              "web",
              value.toString(),
              "--rolling",
              "--soak=15s",
              Waiting.PATIENT,
              settings());
      update.awaitErr("waiting for the soak time");
    }
    update.awaitErr("is unhealthy");

    ServerSocket second = new ServerSocket(port, BACKLOG);
    try (second) {
      assertThat(update.awaitStatus()).as(update.toString()).isZero();
    }
  }
}
