package io.github.serfhandler.app.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.Programs;
import io.github.serfhandler.app.Waiting;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Uses up the local ports of a machine, which is a network namespace with only 200 of them. */
class ExhaustedPortsIT {
  private static final String SERVER =
      """
      import socket
      server = socket.create_server(("", 8080), backlog=1000)
      clients = []
      while True:
          clients.append(server.accept())
      """;

  /** Also takes the ports that a probe happened to use at first. */
  private static final String GREEDY_CLIENT =
      """
      import socket, time
      connections = []
      while True:
          try:
              connections.append(socket.create_connection(("10.99.0.1", 8080)))
          except OSError:
              time.sleep(0.05)
      """;

  @RegisterExtension final Programs programs = new Programs();
  @TempDir Path temp;

  @Fault("a client uses up the local ports for connections to a service")
  void keepsAHealthyServiceInRotation() {
    try (HostCluster machines = HostCluster.builder(temp, programs).build("web1")) {
      Host host = machines.host("web1");
      String unused = host.run("echo 40000 40199 >/proc/sys/net/ipv4/ip_local_port_range");
      host.write(
          "serf-handler.yml",
          host.here(
              """
              conf_dir: FOLDER/conf
              services: [{name: shop/web, port: 8080, checks: [{tcp: "10.99.0.1:8080", interval: 1s}]}]
              """));
      host.unit("server", "TERM", Optional.empty(), "python3", "-c", SERVER).start();
      host.serf().start();
      host.agent().start();
      Waiting.until(
          "the instance", () -> assertThat(host.command("services").out()).contains(" healthy"));

      host.unit("client", "TERM", Optional.empty(), "python3", "-c", GREEDY_CLIENT).start();
      Waiting.until(
          "the warning",
          () -> assertThat(host.command("status").out()).contains("no local port is free"));
      assertThat(host.command("services").out()).contains(" healthy");
      assertThat(host.folder().resolve("serf-handler.log"))
          .content()
          .doesNotContain("is unhealthy");
    }
  }
}
