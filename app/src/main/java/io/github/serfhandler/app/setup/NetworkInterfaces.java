package io.github.serfhandler.app.setup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.IpNetwork;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The addresses of this machine, from which {@link AddressChoice} selects one. Immutable.
 *
 * @param addresses all addresses except loopback and link-local ones, each interface's primary
 *     address first
 */
public record NetworkInterfaces(List<Address> addresses) {
  /** Matches the interfaces that connect only the containers and virtual machines of this host. */
  private static final Pattern HOST_ONLY =
      Pattern.compile(
          "(docker|podman|cni|veth|virbr|lxcbr|lxdbr|incusbr|vboxnet|flannel|cali).*|br-\\p{XDigit}{12}");

  /** The flags of IPv6 addresses that are temporary, duplicate, deprecated or tentative. */
  private static final int UNSTABLE_FLAGS = 0x01 | 0x08 | 0x20 | 0x40;

  /**
   * An address of an interface.
   *
   * @param mac the interface's MAC address; empty if it has none or it is unknown
   * @param prefix the length of the subnet's prefix in bits; 0 if it is unknown
   * @param isStable false if the interface is down, the address has a label such as {@code eth0:1},
   *     or IPv6 does not prefer it for long
   */
  public record Address(String device, String mac, InetAddress ip, int prefix, boolean isStable) {
    boolean isV4() {
      return ip instanceof Inet4Address;
    }

    boolean isHostOnly() {
      return HOST_ONLY.matcher(device).matches();
    }

    /** Returns whether the address has no subnet, which is usual for a floating address. */
    boolean isSingle() {
      return prefix == bits();
    }

    private int bits() {
      return ip.getAddress().length * Byte.SIZE;
    }

    boolean sharesSubnetWith(Address other) {
      BigInteger difference =
          new BigInteger(1, ip.getAddress()).xor(new BigInteger(1, other.ip.getAddress()));
      return isV4() == other.isV4()
          && difference.bitLength() <= bits() - Math.max(prefix, other.prefix);
    }

    /** Returns whether the address is in a range of RFC 1918, RFC 6598 or RFC 4193. */
    boolean isPrivate() {
      byte[] bytes = ip.getAddress();
      return ip.isSiteLocalAddress()
          || (isV4() ? bytes[0] == 100 && (bytes[1] & 0xc0) == 64 : (bytes[0] & 0xfe) == 0xfc);
    }

    @Override
    public String toString() {
      return Addresses.text(ip) + " on " + device;
    }
  }

  /** Reads the interfaces of this machine. */
  public static NetworkInterfaces local() throws IOException {
    List<Address> found = new ArrayList<>();
    List<NetworkInterface> devices = NetworkInterface.networkInterfaces().toList();
    Set<InetAddress> unstable = unstableV6();
    for (NetworkInterface device : devices) {
      // Java lists a label such as eth0-vip as a device without an index, and cannot query it.
      boolean isLabel = device.getIndex() < 0;
      device.subInterfaces().flatMap(NetworkInterface::inetAddresses).forEach(unstable::add);
      List<InterfaceAddress> all = new ArrayList<>(device.getInterfaceAddresses());
      Collections.reverse(all); // Java lists the primary address last.
      for (InterfaceAddress one : all) {
        InetAddress ip =
            InetAddress.getByAddress(one.getAddress().getAddress()); // Without a scope.
        if (ip.isLoopbackAddress() || ip.isLinkLocalAddress()) {
          continue;
        }
        if (isLabel) {
          found.add(new Address(device.getName(), "", ip, /* prefix= */ 0, /* isStable= */ false));
        } else if (!device.isLoopback()) {
          byte[] mac = Objects.requireNonNullElse(device.getHardwareAddress(), new byte[0]);
          found.add(
              new Address(
                  device.getName(),
                  HexFormat.ofDelimiter(":").formatHex(mac),
                  ip,
                  one.getNetworkPrefixLength(),
                  device.isUp() && !unstable.contains(ip)));
        }
      }
    }
    found.sort(Comparator.comparing(Address::device));
    return new NetworkInterfaces(found);
  }

  /** Returns the subnets of the private addresses, in CIDR notation. */
  public List<String> privateNetworks() throws IOException {
    Set<String> networks = new TreeSet<>();
    for (Address one : addresses) {
      byte[] bytes = one.ip.getAddress();
      for (int bit = one.prefix; bit < one.bits(); bit++) {
        bytes[bit / Byte.SIZE] &= (byte) ~(0x80 >> (bit % Byte.SIZE));
      }
      if (one.isPrivate() && one.prefix > 0) {
        networks.add(new IpNetwork(InetAddress.getByAddress(bytes), one.prefix).toString());
      }
    }
    return List.copyOf(networks);
  }

  private static Set<InetAddress> unstableV6() throws IOException {
    Set<InetAddress> found = new HashSet<>();
    Path table = Path.of("/proc/net/if_inet6");
    for (String line :
        Files.exists(table) ? Files.readAllLines(table, ISO_8859_1) : List.<String>of()) {
      String[] fields = line.split(" +", -1); // Address, index, prefix, scope, flags, interface.
      if ((Integer.parseInt(fields[4], 16) & UNSTABLE_FLAGS) != 0) {
        found.add(InetAddress.getByAddress(HexFormat.of().parseHex(fields[0])));
      }
    }
    return found;
  }

  /** Returns the address from which this machine reaches another one; empty without a route. */
  public static Optional<InetAddress> routeTo(InetSocketAddress other) {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(other); // Only looks up the route; nothing is sent.
      return Optional.of(socket.getLocalAddress());
    } catch (IOException | UncheckedIOException e) {
      return Optional.empty();
    }
  }

  /** Returns the entry of an address; empty if this machine does not have the address. */
  public Optional<Address> find(InetAddress ip) {
    return addresses.stream().filter(one -> one.ip.equals(ip)).findFirst();
  }

  /** Returns the MAC addresses of the interfaces that lead to other machines. */
  public Set<String> hardware() {
    return addresses.stream()
        .filter(one -> !one.isHostOnly() && !one.mac.isEmpty())
        .map(Address::mac)
        .collect(Collectors.toSet());
  }

  /**
   * Returns the stable addresses, except IPv4 addresses without a subnet beside one with a subnet.
   */
  Stream<Address> permanent() {
    Set<String> withSubnet =
        addresses.stream()
            .filter(one -> one.isV4() && !one.isSingle())
            .map(Address::device)
            .collect(Collectors.toSet());
    return addresses.stream()
        .filter(one ->
            one.isStable && !(one.isV4() && one.isSingle() && withSubnet.contains(one.device)));
  }

  @Override
  public String toString() {
    return addresses.isEmpty()
        ? "none"
        : addresses.stream().map(Address::toString).collect(Collectors.joining(", "));
  }
}
