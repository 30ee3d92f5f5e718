package io.github.serfhandler.app.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.PackagedProgram;
import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import io.github.serfhandler.app.commands.config.Run;
import io.github.serfhandler.testkit.FreePort;
import io.github.serfhandler.testkit.HaproxyProcess;
import io.github.serfhandler.testkit.HeldConnection;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code drain --wait} while a client keeps a connection through another node's HAProxy. */
@Timeout(600)
class DrainConnectionsIT {
  @RegisterExtension static final SerfCluster SERF = SerfCluster.create();
  @RegisterExtension static final Programs PROGRAMS = new Programs();
  @TempDir static Path folder;

  private record Service(ServerSocket server, int frontend) {}

  private static final Map<String, Service> SERVICES = new HashMap<>();
  private static final List<AutoCloseable> OPEN = new ArrayList<>();
  private static List<SerfNode> nodes = List.of();

  @BeforeAll
  static void start() throws IOException {
    nodes =
        SERF.startJoined(
            Stream.of("app", "lb")
                .map(name -> SerfOptions.named(name).withTag("products", "shop"))
                .toList());
    StringBuilder services = new StringBuilder("services:\n");
    List<String> binds = new ArrayList<>();
    for (Map.Entry<String, String> one :
        Map.of("kept", "", "ended", ", drain_timeout: 3s", "slow", ", drain_timeout: 1h")
            .entrySet()) {
      Service service =
          new Service(
              new ServerSocket(0, 50, InetAddress.getByName(nodes.get(0).host())), FreePort.find());
      SERVICES.put(one.getKey(), service);
      OPEN.add(service.server);
      services.append(
          "  - {name: %s, port: %d%s}\n"
              .formatted(one.getKey(), service.server.getLocalPort(), one.getValue()));
      binds.add("'shop/%s=127.0.0.1:%d'".formatted(one.getKey(), service.frontend));
    }
    startDaemon(nodes.get(0), services.toString());
    startDaemon(
        nodes.get(1),
        "files.render: [{format: haproxy, path: %s/cfg, socket: %1$s/s, bind: %s, reload: ['true']}]"
            .formatted(folder, binds));
    for (Service one : SERVICES.values()) {
      Waiting.until(
          "the server",
          () ->
              assertThat(folder.resolve("cfg"))
                  .content()
                  .contains(one.server.getLocalPort() + " weight 100"));
    }
    OPEN.add(HaproxyProcess.start(folder.resolve("cfg"), folder));
  }

  private static void startDaemon(SerfNode node, String settings) throws IOException {
    Files.writeString(folder.resolve(node.name() + ".yml"), settings);
    PackagedProgram unused = PROGRAMS.start(arguments(node, "agent"));
  }

  private static String[] arguments(SerfNode node, String command) {
    Path own = folder.resolve(node.name());
    return Stream.concat(
            Stream.of(command.split(" ")),
            Stream.of(
                "--rpc-addr=" + node.rpcAddr(), "--conf-dir=" + own, "--config=" + own + ".yml"))
        .toArray(String[]::new);
  }

  @AfterAll
  static void close() throws Exception {
    for (AutoCloseable one : OPEN) {
      one.close();
    }
  }

  private static HeldConnection connect(String name) throws IOException {
    Service service = Objects.requireNonNull(SERVICES.get(name));
    return HeldConnection.open(service.frontend, "x", service.server);
  }

  private static Run drain(String arguments) {
    return Run.of(arguments(nodes.get(0), "drain --wait " + arguments));
  }

  @Test
  void namesTheRemainingConnectionsAndSucceeds() throws IOException {
    try (HeldConnection held = connect("kept")) {
      Run drained = drain("shop/kept");
      assertThat(drained.status()).as(drained.toString()).isZero();
      assertThat(drained.err())
          .contains("warning: shop/kept still has 1 connection on lb", "drain_timeout");
      assertThat(held.isOpen()).isTrue();
    }
    Run repeated = drain("shop/kept");
    assertThat(repeated.err())
        .doesNotContain("connection")
        .containsOnlyOnce("warning: no healthy instance of shop/kept remains");
    assertThat(repeated.status()).as("a script can restart the only instance").isZero();
  }

  @Test
  void waitsUntilTheDrainTimeoutHasEndedTheConnections() throws IOException {
    try (HeldConnection held = connect("ended")) {
      Run drained = drain("shop/ended");
      assertThat(held.isOpen()).as(drained.toString()).isFalse();
      assertThat(drained.status()).isZero();
      assertThat(drained.err()).doesNotContain("still has");
    }
  }

  @Test
  void failsAtItsOwnTimeoutAndReturnsEarlyWithoutConnections() throws IOException {
    try (HeldConnection held = connect("slow")) {
      Run drained = drain("shop/slow --timeout=20s");
      assertThat(drained.status()).isEqualTo(1);
      assertThat(drained.err()).contains("shop/slow still has 1 connection on lb");
      assertThat(held.isOpen()).isTrue();
    }
    assertThat(drain("shop/slow").status()).isZero();
  }
}
