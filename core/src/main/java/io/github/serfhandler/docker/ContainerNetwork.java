package io.github.serfhandler.docker;

import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.util.Addresses;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * How other machines can reach the ports of a container. Immutable.
 *
 * <p>Without published ports, clients may use the container's own address. The network that its
 * label names takes precedence. Otherwise internal networks come last, and macvlan and ipvlan
 * precede bridges. Among equals, such as the bridges "back" and "front", the name decides.
 *
 * @param mode the network mode, such as {@code bridge}, {@code host} or {@code container:ID}
 * @param published the bindings of each published port
 * @param addresses the container's address in each of its networks, by network ID
 * @param preferred the equally suitable networks by name, of which clients use the first; empty if
 *     they do not connect to the container's own address
 * @param owner the name of the container that has the network, which others may share
 * @param requested the ports that Docker was asked to publish, such as {@code 80/tcp}
 */
record ContainerNetwork(
    String mode,
    Map<ContainerPort, List<Endpoint>> published,
    Map<String, InetAddress> addresses,
    List<Attachment> preferred,
    String owner,
    Set<String> requested) {
  private static final String SHARED = "container:";

  /** An address and a port. The address may be a wildcard. Immutable. */
  record Endpoint(InetAddress address, int port) {}

  /**
   * A network, and the container's address in it. Immutable.
   *
   * @param gatewayMode how Docker filters packets from other machines; empty before Docker 28
   */
  record Attachment(
      String name, InetAddress address, String driver, boolean isInternal, String gatewayMode) {
    boolean isBridge() {
      return driver.equals("bridge");
    }

    /** Returns the position in the order of preference, which begins with the labelled names. */
    int rank(List<String> labelled) {
      int others = labelled.size() + (isInternal ? 2 : 0) + (isBridge() ? 1 : 0);
      return labelled.contains(name) ? labelled.indexOf(name) : others;
    }
  }

  static ContainerNetwork parse(JsonValue container) {
    Map<ContainerPort, List<Endpoint>> published = new TreeMap<>();
    for (var port : Fields.map(container, "NetworkSettings", "Ports").entrySet()) {
      List<Endpoint> bindings = bindings(port.getValue());
      if (!bindings.isEmpty()) {
        ContainerPort.parse(port.getKey()).ifPresent(one -> published.put(one, bindings));
      }
    }
    Map<String, InetAddress> addresses = new TreeMap<>();
    for (JsonValue network : Fields.map(container, "NetworkSettings", "Networks").values()) {
      String v4 = Fields.text(network, "IPAddress");
      InetAddress address =
          Addresses.parse(v4.isEmpty() ? Fields.text(network, "GlobalIPv6Address") : v4);
      if (address != null && !Fields.text(network, "NetworkID").isEmpty()) {
        addresses.put(Fields.text(network, "NetworkID"), address);
      }
    }
    String mode = Fields.text(container, "HostConfig", "NetworkMode");
    return new ContainerNetwork(
        mode,
        published,
        addresses,
        List.of(),
        Fields.text(container, "Name").replace("/", ""),
        Fields.map(container, "HostConfig", "PortBindings").keySet());
  }

  private static List<Endpoint> bindings(JsonValue list) {
    List<Endpoint> bindings = new ArrayList<>();
    for (JsonValue binding : Fields.list(list)) {
      String host = Fields.text(binding, "HostIp"); // Podman 4 leaves a wildcard empty.
      InetAddress address = Addresses.parse(host.isEmpty() ? "0.0.0.0" : host);
      int port = Addresses.port(Fields.text(binding, "HostPort"));
      if (address != null && port > 0) {
        bindings.add(new Endpoint(address, port));
      }
    }
    return bindings;
  }

  /**
   * Returns this network with the facts that need further requests.
   *
   * @param areBridgesRouted whether clients can reach the addresses on Docker's bridges
   * @param labelled see {@link Container#labelledNetworks}
   */
  ContainerNetwork completed(DockerEngine engine, boolean areBridgesRouted, List<String> labelled)
      throws IOException, InterruptedException {
    ContainerNetwork own =
        mode.startsWith(SHARED)
            ? engine.container(mode.substring(SHARED.length())).map(Container::network).orElse(this)
            : this;
    if (!own.published.isEmpty()) {
      return own;
    }
    List<Attachment> usable = new ArrayList<>();
    for (Map.Entry<String, InetAddress> network : own.addresses.entrySet()) {
      engine
          .attachment(network.getKey(), network.getValue())
          .filter(one -> one.isBridge() ? areBridgesRouted : one.driver.matches("macvlan|ipvlan"))
          .ifPresent(usable::add);
    }
    int best = usable.stream().mapToInt(one -> one.rank(labelled)).min().orElse(0);
    usable.removeIf(one -> one.rank(labelled) > best);
    usable.sort(Comparator.comparing(Attachment::name));
    return new ContainerNetwork(
        own.mode, own.published, own.addresses, List.copyOf(usable), own.owner, own.requested);
  }

  /** Returns the container's own address, if clients connect to that. */
  @Nullable InetAddress routable() {
    return preferred.isEmpty() ? null : preferred.get(0).address;
  }

  /** Returns whether the host can connect, which by default macvlan and ipvlan prevent. */
  boolean isCheckable() {
    return preferred.isEmpty() || preferred.get(0).isBridge();
  }

  /**
   * Returns where other machines reach a port; empty if they cannot.
   *
   * @param node the address of this node
   */
  Optional<Endpoint> endpoint(ContainerPort port, InetAddress node) {
    InetAddress routable = routable();
    if (routable != null || mode.equals("host")) {
      return Optional.of(new Endpoint(routable == null ? node : routable, port.number()));
    }
    // Docker may choose different ports for IPv4 and IPv6.
    return bindings(port).stream()
        .map(one -> isWildcardFor(one.address(), node) ? new Endpoint(node, one.port()) : one)
        .filter(one -> one.address().equals(node) || isExternal(one.address()))
        .min(Comparator.comparing(one -> !one.address().equals(node)));
  }

  List<Endpoint> bindings(ContainerPort port) {
    return published.getOrDefault(port, List.of());
  }

  private static boolean isWildcardFor(InetAddress address, InetAddress node) {
    return address.isAnyLocalAddress()
        && (address instanceof Inet4Address) == (node instanceof Inet4Address);
  }

  private static boolean isExternal(InetAddress address) {
    return Addresses.isUsable(address) && !address.isLoopbackAddress();
  }
}
