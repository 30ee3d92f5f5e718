package io.github.serfhandler.service.registry;

import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the host names in definition files, whether or not the HTTP API is enabled. Thread-safe.
 *
 * <p>A service is announced once its name has resolved, and follows the name to a new address.
 * While the name does not resolve, the last address applies, also after a reload or restart. If a
 * name has several addresses, the service keeps the one that it has, so that round-robin DNS does
 * not move it.
 */
final class DefinitionResolver {
  private static final long REFRESH_NANOS = Duration.ofSeconds(5).toNanos();

  /** Looks up the addresses of a name, which can take seconds. */
  interface Lookup {
    InetAddress[] addresses(String host) throws UnknownHostException;
  }

  /** The names that no longer resolve, and whose services keep their last address. */
  final Tracked<Set<String>> stale = new Tracked<>(Set.of());

  private final LocalServices services;
  private final Lookup lookup;

  DefinitionResolver(LocalServices services, Lookup lookup) {
    this.services = services;
    this.lookup = lookup;
  }

  /** Returns the address of each resolved name; an empty string stands for the node's address. */
  static Map<String, String> addresses(LocalServices services) {
    Map<String, String> addresses = new TreeMap<>();
    for (LocalService one : services.registrar().withHostNames(/* configured= */ true)) {
      if (!one.details().isUnresolved()) {
        addresses.put(one.hostName(), one.addr() == null ? "" : Addresses.text(one.addr()));
      }
    }
    return addresses;
  }

  /** Gives a definition its address from an earlier result of {@link #addresses}, if it has one. */
  static LocalService restore(LocalService service, Map<String, String> addresses) {
    String address = addresses.get(service.hostName());
    return address == null ? service : service.at(Addresses.parse(address));
  }

  /**
   * Resolves all names, and returns the nanoseconds until the next call.
   *
   * @param node the address of this node; null while it is unknown
   */
  long refresh(@Nullable InetAddress node) {
    Map<String, List<InetAddress>> results = new HashMap<>();
    Set<String> failed = new TreeSet<>();
    for (LocalService service : services.registrar().withHostNames(/* configured= */ true)) {
      String host = service.hostName();
      List<InetAddress> found = results.computeIfAbsent(host, this::resolve);
      if (found.stream().anyMatch(one -> one.isLoopbackAddress() || one.equals(node))) {
        services.registrar().move(service.id(), host, null, any -> true);
      } else if (found.isEmpty() && !service.details().isUnresolved()) {
        failed.add(host);
      } else if (!found.isEmpty() && found.stream().noneMatch(one -> one.equals(service.addr()))) {
        services.registrar().move(service.id(), host, found.get(0), any -> true);
      }
    }
    stale.set(failed);
    return results.isEmpty() ? WorkerThread.NEVER : REFRESH_NANOS;
  }

  private List<InetAddress> resolve(String host) {
    try {
      return Stream.of(lookup.addresses(host)).filter(Addresses::isUsable).toList();
    } catch (UnknownHostException e) {
      return List.of(); // ServiceMonitor reports the name as a problem.
    }
  }
}
