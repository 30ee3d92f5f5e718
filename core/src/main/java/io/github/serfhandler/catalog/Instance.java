package io.github.serfhandler.catalog;

import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.List;

/**
 * A network endpoint of a service. Immutable. Instances are ordered by node name in {@link
 * NaturalOrder}, then by port, then by address.
 *
 * @param node the name of the node that runs the instance; may contain any characters
 * @param addr the service's own address if it has one, otherwise the node's address
 * @param port the port; 0 if the service has none
 * @param source the registration that the node published; ignored in comparisons
 */
public record Instance(String node, InetAddress addr, int port, ServiceRegistration source)
    implements Comparable<Instance> {

  /**
   * Checks the port.
   *
   * @throws IllegalArgumentException for a port outside 0 to 65535
   */
  public Instance {
    if (port < 0 || port > Addresses.MAX_PORT) {
      throw new IllegalArgumentException("port " + port + " is outside 0 to 65535");
    }
  }

  /**
   * Returns the instances with a positive weight, for consumers that do not support weights. If
   * every weight is 0, returns all instances.
   */
  public static List<Instance> withLoad(List<Instance> instances) {
    for (Instance one : instances) {
      // Weight 0 is rare, so the filtered list is only built when needed.
      if (one.source.weight() == 0) {
        List<Instance> loaded =
            instances.stream().filter(instance -> instance.source.weight() > 0).toList();
        return loaded.isEmpty() ? instances : loaded;
      }
    }
    return instances;
  }

  /** Returns the address and port. */
  public InetSocketAddress endpoint() {
    return new InetSocketAddress(addr, port);
  }

  @Override
  public int compareTo(Instance other) {
    int order = NaturalOrder.INSTANCE.compare(node, other.node);
    if (order == 0) {
      order = Integer.compare(port, other.port);
    }
    if (order == 0 && !addr.equals(other.addr)) {
      order = Arrays.compareUnsigned(addr.getAddress(), other.addr.getAddress());
    }
    return order;
  }

  // Faster than the generated record methods, which matters with ten thousand instances.
  @Override
  public boolean equals(Object other) {
    return other instanceof Instance that
        && port == that.port
        && node.equals(that.node)
        && addr.equals(that.addr);
  }

  @Override
  public int hashCode() {
    return (node.hashCode() * 31 + addr.hashCode()) * 31 + port;
  }

  @Override
  public String toString() {
    return node + " " + Addresses.text(addr) + " " + port;
  }
}
