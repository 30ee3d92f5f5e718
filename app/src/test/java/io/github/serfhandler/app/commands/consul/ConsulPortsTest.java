package io.github.serfhandler.app.commands.consul;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsulPortsTest {
  @TempDir private Path directory;

  /** Returns the new settings of a machine on which a program listens at the API's address. */
  private Optional<String> beside(String command, String otherSettings) throws IOException {
    try (ServerSocket used = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return edit(command, "api.listen: 127.0.0.1:" + used.getLocalPort() + "\n" + otherSettings);
    }
  }

  private Optional<String> edit(String command, String settings) throws IOException {
    Path file = Files.writeString(directory.resolve("settings.yml"), settings);
    return ConsulPorts.settingsBeside(Stream.of("/sbin/init", command), file);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "consul agent",
        "/usr/bin/consul agent -config-dir=/etc/consul.d",
        "/usr/bin/consul (deleted) agent -dev"
      })
  void leavesBothPortsToAnAgent(String command) throws IOException {
    assertThat(beside(command, "dns.listen: 127.0.0.1:8600").orElseThrow())
        .matches("api.listen: 127.0.0.1:85..\ndns.listen: 127.0.0.1:86..\n")
        .doesNotContain("8500", "8600");
  }

  @Test
  void enablesNoListener() throws IOException {
    assertThat(beside("consul agent", "").orElseThrow()).doesNotContain("dns.listen");
  }

  @ParameterizedTest
  @ValueSource(strings = {"consul watch -type=nodes", "/usr/bin/nomad agent", "myconsul agent"})
  void changesNothingForAnotherProgram(String command) throws IOException {
    assertThat(beside(command, "")).isEmpty();
  }

  @Test
  void changesNothingIfTheAgentHasOtherPorts() throws IOException {
    // No test listens at this address.
    assertThat(edit("consul agent", "api.listen: 127.0.0.1:1")).isEmpty();
  }
}
