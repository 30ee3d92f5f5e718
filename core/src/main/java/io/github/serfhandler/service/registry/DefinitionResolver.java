package io.github.serfhandler.service.registry;

import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the host names in definition files, whether or not the HTTP API is enabled. Thread-safe.
 *
 * <p>A service is announced once its name has resolved, and follows the name to a new address.
 * While the name does not resolve, the last address applies, also after a reload or restart.
 *
 * <p>If a name has several addresses, the service gets the first that accepts connections at its
 * port: this node's, its present one, or another. So round-robin DNS does not move it, but the
 * failure of one of two proxies does. Each name has its own task, so a slow one delays no other.
 */
final class DefinitionResolver {
  private static final long REFRESH_NANOS = Duration.ofSeconds(5).toNanos();
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  /** Looks up the addresses of a name, which can take seconds. */
  interface Lookup {
    InetAddress[] addresses(String host) throws UnknownHostException;
  }

  /** Fires when {@link #stale} changes. */
  final Trigger staleChanges = new Trigger();

  private final LocalServices services;
  private final Lookup lookup;
  private final Predicate<InetSocketAddress> isOpen;
  private final Executor executor;
  private final Set<String> inProgress = ConcurrentHashMap.newKeySet();
  private final Set<String> failed = ConcurrentHashMap.newKeySet();

  /** Creates a resolver, whose executor must not queue one task behind another. */
  DefinitionResolver(
      LocalServices services,
      Lookup lookup,
      Predicate<InetSocketAddress> isOpen,
      Executor executor) {
    this.services = services;
    this.lookup = lookup;
    this.isOpen = isOpen;
    this.executor = executor;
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
   * Starts resolving each name that is not in progress, and returns the nanoseconds until the next
   * call.
   *
   * @param node the address of this node; null while it is unknown
   */
  long refresh(@Nullable InetAddress node) {
    Map<String, List<LocalService>> byHost =
        services.registrar().withHostNames(/* configured= */ true).stream()
            .collect(Collectors.groupingBy(LocalService::hostName));
    fireIf(failed.retainAll(byHost.keySet()));
    byHost.forEach((host, named) -> executor.execute(() -> refresh(host, named, node)));
    return byHost.isEmpty() ? WorkerThread.NEVER : REFRESH_NANOS;
  }

  private void refresh(String host, List<LocalService> named, @Nullable InetAddress node) {
    if (!inProgress.add(host)) {
      return;
    }
    try {
      List<InetAddress> found = resolve(host);
      if (!found.isEmpty()) {
        fireIf(failed.remove(host));
        named.forEach(one ->
            services.registrar().move(one.id(), host, choose(one, found, node), any -> true));
      } else if (named.stream().anyMatch(one -> !one.details().isUnresolved())) {
        fireIf(failed.add(host));
      }
    } finally {
      inProgress.remove(host);
    }
  }

  private void fireIf(boolean hasChanged) {
    if (hasChanged) {
      staleChanges.fire();
    }
  }

  /** Returns the names that no longer resolve, and whose services keep their last address. */
  Set<String> stale() {
    return new TreeSet<>(failed);
  }

  /** Returns the address for a service; null for the node's. */
  private @Nullable InetAddress choose(
      LocalService service, List<InetAddress> found, @Nullable InetAddress node) {
    if (found.stream().anyMatch(InetAddress::isLoopbackAddress)) {
      return null;
    }
    List<InetAddress> ordered =
        Stream.concat(Stream.of(node, service.addr()).filter(found::contains), found.stream())
            .distinct()
            .toList();
    InetAddress chosen =
        ordered.stream()
            .filter(one ->
                ordered.size() == 1 || isOpen.test(new InetSocketAddress(one, service.port())))
            .findFirst()
            .orElse(ordered.get(0));
    return chosen.equals(node) ? null : chosen;
  }

  /** Returns whether an endpoint accepts TCP connections. */
  static boolean isOpen(InetSocketAddress endpoint) {
    return endpoint.getPort() > 0
        && ConnectProbe.failures(Map.of(endpoint, endpoint), PROBE_TIMEOUT).isEmpty();
  }

  private List<InetAddress> resolve(String host) {
    try {
      return Stream.of(lookup.addresses(host)).filter(Addresses::isUsable).toList();
    } catch (UnknownHostException e) {
      return List.of(); // ServiceMonitor reports the name as a problem.
    }
  }
}
