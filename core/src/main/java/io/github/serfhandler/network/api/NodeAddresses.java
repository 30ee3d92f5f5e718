package io.github.serfhandler.network.api;

import io.github.serfhandler.util.IpNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Determines whether an IP address belongs to this machine, including its containers and virtual
 * machines behind a bridge. Thread-safe.
 *
 * <p>For example, Docker gives a container {@code 172.17.0.2} on the bridge {@code docker0}, which
 * has {@code 172.17.0.1/16}. A bridge whose ports include a network card, a VLAN, a bond or a
 * tunnel reaches other machines, so only the bridge's own address is local.
 *
 * <p>{@code /sys} may show the devices of a different network namespace. In that case a device is
 * treated as a local bridge if it has no gateway route and does not have the node's cluster
 * address.
 */
final class NodeAddresses {
  private static final int GATEWAY = 2;

  private final Path devices;
  private final Path routes;
  private final Supplier<List<Local>> addresses;

  /**
   * An address of a network interface. Immutable.
   *
   * @param device the name of the interface
   * @param prefix the network prefix length in bits
   */
  record Local(String device, InetAddress address, int prefix) {
    boolean isInSubnet(InetAddress other) {
      return prefix > 0 && new IpNetwork(address, prefix).contains(other);
    }
  }

  NodeAddresses() {
    this(Path.of("/sys/class/net"), Path.of("/proc/net"), NodeAddresses::local);
  }

  /**
   * Creates an instance with replaceable inputs, for tests.
   *
   * @param devices a directory laid out like {@code /sys/class/net}
   * @param routes a directory laid out like {@code /proc/net}
   */
  NodeAddresses(Path devices, Path routes, Supplier<List<Local>> addresses) {
    this.devices = devices;
    this.routes = routes;
    this.addresses = addresses;
  }

  /**
   * Returns whether an address currently belongs to this machine.
   *
   * @param self the node's address in the cluster; null if unknown
   */
  boolean isLocal(InetAddress address, @Nullable InetAddress self) {
    if (address.isLoopbackAddress() || address.equals(self)) {
      return true;
    }
    List<Local> all = addresses.get();
    for (Local one : all) {
      if (one.address().equals(address)
          || (one.isInSubnet(address) && isInternal(one.device(), all, self))) {
        return true;
      }
    }
    return false;
  }

  private static List<Local> local() {
    List<Local> all = new ArrayList<>();
    try {
      for (NetworkInterface device : NetworkInterface.networkInterfaces().toList()) {
        for (InterfaceAddress one : device.getInterfaceAddresses()) {
          all.add(new Local(device.getName(), one.getAddress(), one.getNetworkPrefixLength()));
        }
      }
    } catch (SocketException e) {
      // Only loopback addresses and the node's cluster address then count as local.
      return List.of();
    }
    return all;
  }

  /** Returns whether only containers and virtual machines of this machine are behind a device. */
  private boolean isInternal(String device, List<Local> all, @Nullable InetAddress self) {
    Path folder = devices.resolve(device);
    try {
      return Files.isDirectory(folder)
          ? isInternalBridge(folder)
          : !hasGateway(device)
              && all.stream()
                  .noneMatch(one -> one.device().equals(device) && one.address().equals(self));
    } catch (IOException e) {
      return false;
    }
  }

  private static boolean isInternalBridge(Path bridge) throws IOException {
    if (!Files.isDirectory(bridge.resolve("bridge"))) {
      return false;
    }
    try (DirectoryStream<Path> ports = Files.newDirectoryStream(bridge.resolve("brif"))) {
      for (Path port : ports) {
        Path device = bridge.resolveSibling(port.getFileName());
        // Linux sets DEVTYPE for VLANs, bonds and tunnels, but not for the veth devices of
        // containers.
        if (Files.exists(device.resolve("device"))
            || Files.readString(device.resolve("uevent")).contains("DEVTYPE=")) {
          return false;
        }
      }
    }
    return true;
  }

  /** Returns whether a route through a gateway uses the device. */
  private boolean hasGateway(String device) throws IOException {
    for (String line : Files.readAllLines(routes.resolve("route"))) {
      String[] columns = line.strip().split("\\s+", -1);
      if (columns[0].equals(device) && (Integer.parseInt(columns[3], 16) & GATEWAY) != 0) {
        return true;
      }
    }
    return false;
  }
}
