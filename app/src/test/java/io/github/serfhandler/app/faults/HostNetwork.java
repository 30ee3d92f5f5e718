package io.github.serfhandler.app.faults;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A network of hosts. Each host has its own network namespace with an interface {@code eth0}, which
 * is connected to a bridge. Confined to the test's thread.
 *
 * <p>The bridges are in a namespace, too, so that their names cannot conflict and nothing remains.
 */
final class HostNetwork implements AutoCloseable {
  private final Namespaces bridges;
  private final List<Namespaces> hosts = new ArrayList<>();

  /** Creates bridges that are not connected with each other. */
  HostNetwork(String... names) {
    bridges =
        Namespaces.ofNetwork()
            .where(
                """
                for bridge; do
                  ip link add "$bridge" type bridge
                  ip link set "$bridge" up
                done
                """,
                "may not make bridges here",
                names);
  }

  /** Connects two bridges with a pair of interfaces of these names. */
  void link(String bridge, String other) {
    String ignored =
        bridges.run(
            """
            ip link add "link-$1" type veth peer name "link-$2"
            for bridge; do
              ip link set "link-$bridge" master "$bridge"
              ip link set "link-$bridge" up
            done
            """,
            bridge,
            other);
  }

  /**
   * Connects two bridges through {@code scripts/testing/slow-link}.
   *
   * @param dropped an existing file that selects the packets to drop, as that script describes
   */
  void linkWithDelay(String bridge, String other, Duration roundTrip, Path dropped) {
    String script = Path.of("../scripts/testing/slow-link").toAbsolutePath().toString();
    bridges
        .where("true </dev/net/tun", "may not make TAP devices here")
        .start(
            dropped.resolveSibling("link.log"),
            List.of(script, bridge, other, "" + roundTrip.toMillis(), dropped.toString()));
    bridges.runUntilDone("ip link show up master \"$1\" | grep -q \"link-$1\"", other);
  }

  /** Adds a host, which has the address {@code 10.99.0.NUMBER}; the first one has number 1. */
  Namespaces add(String bridge) {
    Namespaces host = Namespaces.ofNetwork();
    hosts.add(host);
    String number = "" + hosts.size();
    String ignored =
        bridges.run(
            """
            ip link add "to$1" type veth peer name eth0 netns "$2"
            ip link set "to$1" master "$3"
            ip link set "to$1" up
            """,
            number,
            host.pid(),
            bridge);
    ignored = host.run("ip addr add \"10.99.0.$1/24\" dev eth0; ip link set eth0 up", number);
    return host;
  }

  /** Takes an interface of the bridges down: {@code toNUMBER} or {@code link-BRIDGE}. */
  void unplug(String name) {
    String ignored = bridges.run("ip link set \"$1\" down", name);
  }

  /** Brings an interface of the bridges up again. */
  void plug(String name) {
    String ignored = bridges.run("ip link set \"$1\" up", name);
  }

  @Override
  public void close() {
    hosts.forEach(Namespaces::close);
    bridges.close();
  }
}
