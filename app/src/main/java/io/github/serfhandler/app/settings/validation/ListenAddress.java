package io.github.serfhandler.app.settings.validation;

import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Diagnoses listen addresses that cannot be bound for reasons other than being in use. Stateless.
 */
public final class ListenAddress {
  /** The bit of CAP_NET_BIND_SERVICE in the capability mask in {@code /proc/self/status}. */
  private static final long MAY_BIND = 1 << 10;

  private static final String CAPABILITIES = "CapEff:";

  /** The address settings, in the order in which the daemon opens them. */
  private static final List<Setting<InetSocketAddress>> ADDRESS_SETTINGS =
      List.of(
          SettingsTable.RPC_ADDR,
          SettingsTable.PEER_LISTEN,
          SettingsTable.API_LISTEN,
          SettingsTable.DNS_LISTEN,
          SettingsTable.DNS_BRIDGE);

  private ListenAddress() {}

  /**
   * Returns one line for each pair of settings with the same port, of which the second could never
   * be bound.
   */
  static List<String> conflicts(Settings settings) {
    List<String> found = new ArrayList<>();
    for (int i = 1; i < ADDRESS_SETTINGS.size(); i++) {
      Setting<InetSocketAddress> setting = ADDRESS_SETTINGS.get(i);
      for (Setting<InetSocketAddress> earlier : ADDRESS_SETTINGS.subList(0, i)) {
        if (settings.get(setting).isPresent()
            && settings.get(earlier).isPresent()
            && isSame(settings.value(setting), settings.value(earlier))) {
          found.add(
              "%s: %s: %s is also used by %s; use another port"
                  .formatted(settings.origin(setting), setting, settings.text(setting), earlier));
        }
      }
    }
    return found;
  }

  /** Returns one line for each address that nothing can listen at as things are now. */
  public static List<String> unusable(Settings settings) {
    List<String> found = new ArrayList<>();
    for (Setting<InetSocketAddress> setting :
        ADDRESS_SETTINGS.subList(1, ADDRESS_SETTINGS.size())) {
      settings
          .get(setting)
          .flatMap(address -> problem(setting, address))
          .ifPresent(problem ->
              found.add(
                  "%s: %s: %s: %s"
                      .formatted(
                          settings.origin(setting), setting, settings.text(setting), problem)));
    }
    return found;
  }

  private static boolean isSame(InetSocketAddress one, InetSocketAddress other) {
    InetAddress host = LocalPorts.resolve(one).getAddress();
    InetAddress otherHost = LocalPorts.resolve(other).getAddress();
    return one.getPort() == other.getPort()
        && host != null
        && otherHost != null
        && (host.equals(otherHost)
            || (host.isAnyLocalAddress() && isOwn(otherHost))
            || (otherHost.isAnyLocalAddress() && isOwn(host)));
  }

  /**
   * Returns whether an address belongs to this machine. The Serf agent may run on another machine.
   */
  private static boolean isOwn(InetAddress address) {
    try {
      return address.isAnyLocalAddress() || NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      return false;
    }
  }

  /**
   * Returns why an address cannot be bound, with the remedy; empty if it can be, or is merely in
   * use.
   */
  public static Optional<String> problem(Setting<?> setting, InetSocketAddress listen) {
    InetAddress host = LocalPorts.resolve(listen).getAddress();
    if (host == null) {
      return Optional.of("unknown host; use an address of this machine, such as 127.0.0.1");
    }
    boolean isBridge = setting.equals(SettingsTable.DNS_BRIDGE);
    try (ServerSocket socket = new ServerSocket(0, 1, host)) {
      return socket.isBound() && mayOpen(listen.getPort())
          ? Optional.empty()
          : Optional.of(
              "this process lacks CAP_NET_BIND_SERVICE, which ports below 1024 need; "
                  + (isBridge ? "" : "use a higher port, or ")
                  + "run it as the packaged service, in a unit with that capability in both AmbientCapabilities and CapabilityBoundingSet, or in a container with --user=0");
    } catch (IOException e) {
      return Optional.of(
          "the address is not currently assigned to this machine; "
              + (isBridge
                  ? "start Docker, or use the address that this command shows: ip address show docker0"
                  : "use a local address such as 127.0.0.1, or 0.0.0.0 for all interfaces"));
    }
  }

  /** Returns whether this process may bind a port; true if that is unknown. */
  private static boolean mayOpen(int port) {
    try {
      Path first = Path.of("/proc/sys/net/ipv4/ip_unprivileged_port_start");
      // Files.readString would return only the first digit: it starts by reading a single byte,
      // and the kernel returns nothing for a second read of this file.
      if (port >= Integer.parseInt(String.join("", Files.readAllLines(first)))) {
        return true;
      }
      return Files.readAllLines(Path.of("/proc/self/status")).stream()
          .filter(line -> line.startsWith(CAPABILITIES))
          .mapToLong(line -> Long.parseLong(line.substring(CAPABILITIES.length()).strip(), 16))
          .allMatch(capabilities -> (capabilities & MAY_BIND) != 0);
    } catch (IOException | NumberFormatException e) {
      return true;
    }
  }
}
