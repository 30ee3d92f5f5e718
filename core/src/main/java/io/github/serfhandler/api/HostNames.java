package io.github.serfhandler.api;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.health.LocalService;
import io.github.serfhandler.health.LocalServices;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of services that have registered with a host name. A name may move to another
 * machine, as after a failover of a database; its service follows within seconds. While a name
 * cannot be resolved, its last address counts; a service that has never had one is not announced.
 * Thread-safe.
 */
final class HostNames implements AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final int MAX_LOOKUPS = 100;
  private static final long LOOK_NANOS = Duration.ofSeconds(5).toNanos();

  private static final Pattern HOST = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}");

  /**
   * Where a service is. Immutable.
   *
   * @param address null if others reach it at the address of the node, or if it is not known
   * @param isKnown false for a host name that cannot be resolved now
   */
  record Place(@Nullable InetAddress address, boolean isKnown) {}

  /** Resolves a name, which can take seconds. */
  interface Resolver {
    InetAddress resolve(String host) throws UnknownHostException;
  }

  private final LocalServices services;
  private final Supplier<@Nullable Snapshot> snapshot;
  private final OpenAccess openAccess;
  private final Resolver resolver;
  private final ExecutorService executor = WorkerThread.executor("api-names", MAX_LOOKUPS);
  private final Semaphore openPlaces = new Semaphore(MAX_LOOKUPS / 2);
  private final WorkerThread follower = new WorkerThread();

  /** The last addresses that services may not have, by ID; used by the follower alone. */
  private final Map<String, InetAddress> refused = new HashMap<>();

  HostNames(
      LocalServices services,
      Supplier<@Nullable Snapshot> snapshot,
      OpenAccess openAccess,
      Resolver resolver) {
    this.services = services;
    this.snapshot = snapshot;
    this.openAccess = openAccess;
    this.resolver = resolver;
  }

  /**
   * Returns where a service is, from the address that its application has sent.
   *
   * @param isTrusted whether no other local user can have sent it; these get half of the places
   */
  CompletionStage<Place> place(String host, boolean isTrusted) {
    InetAddress literal = Addresses.parse(host);
    if (host.isEmpty() || literal != null) {
      return CompletableFuture.completedFuture(new Place(ownToNull(literal), true));
    }
    if (!isTrusted && !openPlaces.tryAcquire()) {
      throw tooMany();
    }
    try {
      return CompletableFuture.supplyAsync(() -> resolve(host), executor)
          .whenComplete((address, error) -> openPlaces.release(isTrusted ? 0 : 1));
    } catch (RejectedExecutionException e) {
      openPlaces.release(isTrusted ? 0 : 1);
      throw tooMany();
    }
  }

  private static HttpException tooMany() {
    return new HttpException(503, "too many host names are being resolved; try again");
  }

  private Place resolve(String host) {
    try {
      return new Place(ownToNull(resolver.resolve(host)), true);
    } catch (UnknownHostException e) {
      if (HOST.matcher(host).matches()) {
        return new Place(null, false);
      }
      throw new HttpException(
          400,
          "cannot resolve the Address %s, which is no host name; register a name or an IP address, and the port in Port"
              .formatted(SafeText.quote(host)));
    }
  }

  private @Nullable InetAddress ownToNull(@Nullable InetAddress address) {
    Snapshot newest = snapshot.get();
    InetAddress own =
        newest == null ? null : newest.node(newest.self()).map(Node::addr).orElse(null);
    return address == null
            || address.equals(own)
            || (address.isLoopbackAddress() && (own == null || !own.isLoopbackAddress()))
        ? null
        : address;
  }

  /** Begins to follow the names of the services, if some have one. */
  void follow() {
    if (!services.registrar().hostNames().isEmpty()) {
      follower.start("host-names", this::look, LOG);
    }
  }

  /** Looks whether names have moved, and returns the nanoseconds until the next time. */
  long look() throws InterruptedException {
    Map<String, String> names = services.registrar().hostNames();
    refused.keySet().retainAll(names.keySet());
    for (Map.Entry<String, String> one : names.entrySet()) {
      InetAddress found;
      try {
        found = follower.interruptibly(() -> resolver.resolve(one.getValue()));
      } catch (UnknownHostException e) {
        LOG.log(Level.DEBUG, "cannot resolve " + SafeText.escape(one.getValue()));
        continue;
      }
      if (!found.equals(refused.get(one.getKey()))) {
        services.registrar().move(one.getKey(), one.getValue(), ownToNull(found), this::isAllowed);
      }
    }
    return LOOK_NANOS;
  }

  /** Returns whether a service that every local user can have registered may have its address. */
  private boolean isAllowed(LocalService moved) {
    try {
      openAccess.requireOwn(moved);
      return true;
    } catch (HttpException e) {
      InetAddress address = moved.addr();
      if (address != null) {
        refused.put(moved.id(), address);
      }
      LOG.log(
          Level.WARNING, moved + " does not get the address of its host name: " + e.getMessage());
      return false;
    }
  }

  @Override
  public void close() {
    executor.shutdown();
    follower.close();
  }
}
