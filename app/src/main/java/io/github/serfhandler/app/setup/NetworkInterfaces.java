package io.github.serfhandler.app.setup;

import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The addresses of this machine, from which one is chosen for cluster traffic. Immutable.
 *
 * <p>A choice is an address or the name of an interface. An interface is preferred, because the
 * choice then survives a new address from DHCP. If a machine has 10.0.0.1 on eth0 and 172.17.0.1 on
 * docker0, the choice is eth0. If it also has an address on eth1, the user has to choose.
 *
 * @param addresses all addresses except loopback and link-local ones
 */
public record NetworkInterfaces(List<Address> addresses) {
  /** Matches the interfaces that connect only the containers and virtual machines of this host. */
  private static final Pattern HOST_ONLY =
      Pattern.compile(
          "(docker|podman|cni|veth|virbr|lxcbr|lxdbr|incusbr|vboxnet|flannel|cali).*|br-\\p{XDigit}{12}");

  /** An address of an interface. */
  public record Address(String device, InetAddress ip, boolean isUp) {
    private boolean isV4() {
      return ip instanceof Inet4Address;
    }

    @Override
    public String toString() {
      return Addresses.text(ip) + " on " + device;
    }
  }

  /**
   * Where Serf listens.
   *
   * @param device the interface, if Serf is to look up the address there at each start
   */
  public record Binding(InetAddress ip, Optional<String> device) {}

  /** Reads the interfaces of this machine. */
  public static NetworkInterfaces local() throws IOException {
    List<Address> found = new ArrayList<>();
    for (NetworkInterface device : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      List<InetAddress> all = Collections.list(device.getInetAddresses());
      Collections.reverse(all); // Java lists the primary address last.
      for (InetAddress ip : all) {
        if (!device.isLoopback() && !ip.isLoopbackAddress() && !ip.isLinkLocalAddress()) {
          found.add(new Address(device.getName(), ip, device.isUp()));
        }
      }
    }
    found.sort(Comparator.comparing(Address::device));
    return new NetworkInterfaces(found);
  }

  /** Returns the only plausible choice, and fails if there is none or several. */
  public String choose() {
    List<Address> usable =
        addresses.stream()
            .filter(one -> one.isUp && !HOST_ONLY.matcher(one.device).matches())
            .toList();
    List<Address> v4 = usable.stream().filter(Address::isV4).toList();
    List<Address> candidates = v4.isEmpty() ? usable : v4;
    if (candidates.isEmpty()) {
      throw new FailedException(
          "this machine has no network address that other machines could reach; connect it to the network, or choose an address with --advertise");
    }
    if (candidates.size() > 1) {
      throw new FailedException(
          "this machine has several addresses (%s); choose the one for cluster traffic, for example: --advertise %s"
              .formatted(list(candidates), Addresses.text(candidates.get(0).ip)));
    }
    return choiceOf(candidates.get(0).ip);
  }

  /** Returns the choice for the address from which this machine reaches another one. */
  public String chooseRouteTo(InetSocketAddress other) throws IOException {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(other); // Only looks up the route; nothing is sent.
      return choiceOf(socket.getLocalAddress());
    }
  }

  private String choiceOf(InetAddress ip) {
    return addresses.stream()
        .filter(one -> one.ip.equals(ip))
        .map(Address::device)
        .filter(device -> find(device).map(Binding::ip).equals(Optional.of(ip)))
        .findFirst()
        .orElse(Addresses.text(ip));
  }

  /** Returns the binding for a choice; empty if this machine has no such address or interface. */
  public Optional<Binding> find(String choice) {
    InetAddress ip = Addresses.parse(choice);
    if (ip != null) {
      return addresses.stream()
          .filter(one -> one.ip.equals(ip))
          .findFirst()
          .map(one -> new Binding(ip, Optional.empty()));
    }
    List<Address> own = addresses.stream().filter(one -> one.device.equals(choice)).toList();
    // Of several addresses, Serf would take whichever is configured first during the boot.
    return own.stream()
        .min(Comparator.comparing(one -> !one.isV4()))
        .map(one -> new Binding(one.ip, Optional.of(choice).filter(any -> own.size() == 1)));
  }

  /** Like {@link #find}, but fails for an unknown choice. */
  public Binding resolve(String choice) {
    return find(choice)
        .orElseThrow(
            () ->
                new FailedException(
                    "cannot advertise %s: other machines must reach it, and it must be an address or interface of this machine, which has %s; choose one with --advertise"
                        .formatted(
                            SafeText.quote(choice),
                            addresses.isEmpty() ? "none" : list(addresses))));
  }

  private static String list(List<Address> addresses) {
    return addresses.stream().map(Address::toString).collect(Collectors.joining(", "));
  }
}
