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
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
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

  private Run run(String command) {
    return Run.of(command, "--config=" + temp.resolve("settings.yml"));
  }

  private void awaitStates(String web, String pinned) {
    Waiting.until(
        "the states of the instances",
        () ->
            assertThat(run("services").out())
                .containsPattern(" web .* " + web)
                .containsPattern(" pinned .* " + pinned));
  }

  @Test
  void followsARestartWithoutAnAlarmUnlessFallIsSet() throws IOException {
    SerfNode node = serf.start(SerfOptions.named("web1").withTag("products", "shop"));
    int port = FreePort.find();
    Path settings =
        Files.writeString(
            temp.resolve("settings.yml"),
            """
            rpc.addr: %1$s
            conf_dir: %2$s
            services:
              - {name: shop/web, port: %3$d, checks: [{tcp: "localhost:%3$d", interval: 1h}]}
              - {name: shop/pinned, port: %3$d, checks: [{tcp: "localhost:%3$d", interval: 1h, fall: 3}]}
            """
                .formatted(node.rpcAddr(), temp.resolve("conf"), port));
    ServerSocket first = new ServerSocket(port, BACKLOG);
    try (first) {
      PackagedProgram unused = programs.start("agent", "--config=" + settings);
      awaitStates("healthy", "healthy");
    }
    awaitStates("unhealthy .*refused \\(it may be restarting\\)", "healthy");
    assertThat(run("status").out()).startsWith("all is well").contains("is restarting");

    ServerSocket second = new ServerSocket(port, BACKLOG);
    try (second) {
      awaitStates("healthy", "healthy");
    }
  }
}
