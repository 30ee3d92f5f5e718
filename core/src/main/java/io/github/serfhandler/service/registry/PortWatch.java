package io.github.serfhandler.service.registry;

import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.Probe;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Probes the ports of local services, so that their checks run as soon as a port closes or opens.
 * Confined to one thread.
 *
 * <p>Each round probes ten ports in turn, so the cost does not grow with the number of services.
 * The probe is only a hint: the checks alone decide whether a service is healthy. A probe that is
 * neither accepted nor refused, as with a full accept queue, is ignored.
 */
final class PortWatch {
  private static final long ROUND_NANOS = Duration.ofMillis(250).toNanos();
  private static final int PORTS_PER_ROUND = 10;

  /** A port of this machine responds immediately or not at all. */
  private static final Duration TIMEOUT = Duration.ofMillis(10);

  private final Scheduler scheduler;
  private final LocalServices services;

  /** The port of each service, which is expensive to derive from its checks. */
  private final Map<Registration, Optional<InetSocketAddress>> ports = new WeakHashMap<>();

  private @Nullable InetAddress node;
  private int position;
  private long due;

  PortWatch(Scheduler scheduler, LocalServices services) {
    this.scheduler = scheduler;
    this.due = scheduler.nanoTime();
    this.services = services;
  }

  /**
   * Probes the next ports if a round is due, and returns the nanoseconds until the next call.
   *
   * @param address the address of this node; null while it is unknown
   */
  long step(@Nullable InetAddress address) {
    long now = scheduler.nanoTime();
    if (due - now > 0) {
      return due - now;
    }
    if (!Objects.equals(address, node)) {
      node = address;
      ports.clear();
    }
    List<Registration> all = services.checked();
    Map<Registration, InetSocketAddress> undecided = new HashMap<>();
    int probed = 0;
    for (int i = 0; i < all.size() && probed < PORTS_PER_ROUND; i++) {
      position = (position + 1) % all.size();
      Registration service = all.get(position);
      InetSocketAddress port =
          ports.computeIfAbsent(service, one -> portOf(one.service, address)).orElse(null);
      if (port != null) {
        probed++;
        if (!probeAtOnce(service, port)) {
          undecided.put(service, port);
        }
      }
    }
    due = now + ROUND_NANOS;
    if (!undecided.isEmpty()) {
      probe(undecided);
    }
    return probed == 0 ? WorkerThread.NEVER : ROUND_NANOS;
  }

  /**
   * Probes a port without a selector, and returns whether that has decided its state. The kernel
   * normally completes a local handshake within the system call.
   */
  private boolean probeAtOnce(Registration service, InetSocketAddress port) {
    boolean isOpen;
    try (SocketChannel channel =
        port.getAddress() instanceof Inet4Address
            ? SocketChannel.open(StandardProtocolFamily.INET)
            : SocketChannel.open()) {
      channel.configureBlocking(false);
      ConnectProbe.hide(channel);
      if (!channel.connect(port) && !channel.finishConnect()) {
        return false;
      }
      isOpen = !port.equals(channel.getLocalAddress()); // An unused port can connect to itself.
    } catch (ConnectException e) {
      isOpen = false;
    } catch (IOException | UnsupportedAddressTypeException e) {
      return false;
    }
    services.checkLoop().seePort(service, isOpen);
    return true;
  }

  private void probe(Map<Registration, InetSocketAddress> round) {
    Map<Registration, String> failures;
    try {
      failures = ConnectProbe.failures(round, TIMEOUT);
    } catch (UncheckedIOException e) {
      return; // There are too many open files, which the checks report.
    }
    for (Registration service : round.keySet()) {
      String failure = failures.get(service);
      if (failure == null || failure.equals(ConnectProbe.REFUSED)) {
        services.checkLoop().seePort(service, /* isOpen= */ failure == null);
      }
    }
  }

  /**
   * Returns the port to watch: a local one that a check connects to, preferably the service's own,
   * or else the service's port at the node's address. Empty if the service has no TCP-based check
   * that would use the hint, or runs on another host.
   */
  static Optional<InetSocketAddress> portOf(LocalService service, @Nullable InetAddress node) {
    InetSocketAddress found = null;
    boolean hasCheck = false;
    for (CheckSpec check : service.checks()) {
      Probe probe = check.probe();
      if (probe == null || check.kind() == CheckKind.UDP || check.hasExplicitFall()) {
        continue;
      }
      hasCheck = true;
      InetAddress host = localHost(probe.endpoint().getHostString(), node);
      if (host != null && (found == null || probe.endpoint().getPort() == service.port())) {
        found = new InetSocketAddress(host, probe.endpoint().getPort());
      }
    }
    boolean isAtNode = service.addr() == null || service.addr().equals(node);
    if (found == null && hasCheck && isAtNode && node != null && service.port() > 0) {
      found = new InetSocketAddress(node, service.port());
    }
    return service.isNode() ? Optional.empty() : Optional.ofNullable(found);
  }

  private static @Nullable InetAddress localHost(String host, @Nullable InetAddress node) {
    InetAddress address =
        host.equals("localhost")
            ? InetAddress.getLoopbackAddress()
            : Addresses.parse(host.replaceAll("^\\[|]$", ""));
    return address != null && (address.isLoopbackAddress() || address.equals(node))
        ? address
        : null;
  }
}
