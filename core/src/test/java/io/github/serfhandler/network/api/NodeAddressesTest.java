package io.github.serfhandler.network.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeAddressesTest {
  @TempDir private Path devices;
  @TempDir private Path routes;
  private NodeAddresses addresses;

  private static InetAddress address(String text) {
    return Objects.requireNonNull(Addresses.parse(text));
  }

  private static NodeAddresses.Local local(String device, String address, int prefix) {
    return new NodeAddresses.Local(device, address(address), prefix);
  }

  private void bridge(String name, String... ports) throws IOException {
    Files.createDirectories(devices.resolve(name).resolve("bridge"));
    Files.createDirectories(devices.resolve(name).resolve("brif"));
    for (String port : ports) {
      Files.createDirectories(devices.resolve(port));
      Files.writeString(devices.resolve(port).resolve("uevent"), "INTERFACE=" + port + "\n");
      Files.createFile(devices.resolve(name).resolve("brif").resolve(port));
    }
  }

  @BeforeEach
  void createDevices() throws IOException {
    Files.createDirectories(devices.resolve("eth0").resolve("device"));
    bridge("docker0", "veth1", "veth2");
    bridge("empty");
    bridge("lan", "veth3", "eth1");
    Files.createDirectories(devices.resolve("eth1").resolve("device"));
    bridge("overlay", "veth4", "vxlan0");
    Files.writeString(devices.resolve("vxlan0").resolve("uevent"), "DEVTYPE=vxlan\n");
    Files.writeString(
        routes.resolve("route"),
        """
        Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask
        other0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000
        other0\t0000000A\t00000000\t0001\t0\t0\t0\t000000FF
        other1\t0000000A\t00000000\t0001\t0\t0\t0\t000000FF
        """);
    addresses =
        new NodeAddresses(
            devices,
            routes,
            () ->
                List.of(
                    local("eth0", "10.0.0.1", 24),
                    local("docker0", "172.17.0.1", 16),
                    local("docker0", "fd00::1", 64),
                    local("empty", "172.18.0.1", 30),
                    local("lan", "10.1.0.1", 24),
                    local("overlay", "10.2.0.1", 24),
                    // These devices are missing from the directory, as they would be in another
                    // network namespace.
                    local("other0", "10.3.0.1", 24),
                    local("other1", "10.4.0.1", 24),
                    local("other2", "10.5.0.1", 24)));
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1, true",
    "10.0.0.1, true",
    "10.0.0.2, false",
    "172.17.3.4, true",
    "172.18.0.2, true",
    "172.18.0.4, false",
    "fd00::5, true",
    "fd00:0:0:1::5, false",
    "10.1.0.1, true",
    "10.1.0.2, false",
    "10.2.0.2, false",
    "10.3.0.2, false",
    "10.4.0.2, true",
    "10.5.0.2, false",
    "192.0.2.1, true",
    "192.0.2.2, false",
  })
  void knowsThoseOfThisMachineAndItsContainers(String address, boolean isOwn) {
    InetAddress self = address(address.startsWith("192") ? "192.0.2.1" : "10.5.0.1");
    assertThat(addresses.isLocal(address(address), self)).isEqualTo(isOwn);
  }

  @Test
  void readsTheDevicesOfThisMachine() {
    assertThat(new NodeAddresses().isLocal(address("127.0.0.1"), null)).isTrue();
    assertThat(new NodeAddresses().isLocal(address("203.0.113.9"), null)).isFalse();
  }
}
