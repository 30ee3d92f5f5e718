package io.github.serfhandler.network.api;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the addresses of services that were registered with a host name. If a name moves to
 * another machine, for example after a database failover, the service's address is updated within
 * seconds. While a name cannot be resolved, its last address applies. A service whose name has
 * never resolved is not announced. Thread-safe.
 *
 * <p>A lookup can block for many seconds, so each has its own thread. Each user has one limit for
 * registrations, and one for refreshing the registered names.
 */
final class HostNames implements AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.health");
  private static final int MAX_USERS = 8;
  private static final long REFRESH_NANOS = Duration.ofSeconds(5).toNanos();

  private static final Pattern HOST = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}");

  /**
   * The resolved address of a service. Immutable.
   *
   * @param address null if the service is reached at the node's address, or if the address is
   *     unknown
   * @param isKnown false if the host name cannot be resolved at the moment
   */
  record ResolvedAddress(@Nullable InetAddress address, boolean isKnown) {}

  /** Resolves a name, which can take seconds. */
  interface Resolver {
    InetAddress resolve(String host) throws UnknownHostException;
  }

  private final LocalServices services;
  private final AnonymousAccessPolicy openAccess;
  private final Resolver resolver;
  private final UserTasks lookups;

  /** The limit on registrations bounds the number of users. */
  private final UserTasks refreshes;

  /** A host name, and the user who has registered services with it. */
  private record Name(Owner user, String host) {}

  private final Set<Name> refreshing = ConcurrentHashMap.newKeySet();
  private volatile boolean isClosed;
  private final WorkerThread refreshThread;

  /** The last address that was refused for each service, by service ID. */
  private final Map<String, InetAddress> refused = new ConcurrentHashMap<>();

  HostNames(
      Scheduler scheduler,
      LocalServices services,
      AnonymousAccessPolicy openAccess,
      Resolver resolver) {
    this.lookups = new UserTasks(scheduler, Activity.API_NAMES, HostNames::maxLookups, MAX_USERS);
    this.refreshes =
        new UserTasks(scheduler, Activity.HOST_LOOKUPS, HostNames::maxLookups, Integer.MAX_VALUE);
    this.refreshThread = scheduler.worker(Activity.HOST_NAMES);
    this.services = services;
    this.openAccess = openAccess;
    this.resolver = resolver;
  }

  /**
   * Resolves the address with which an application registers a service.
   *
   * @param user the user who sent the registration
   */
  CompletionStage<ResolvedAddress> resolveAddress(String host, Owner user) {
    InetAddress literal = Addresses.parse(host);
    if (host.isEmpty() || literal != null) {
      return CompletableFuture.completedFuture(new ResolvedAddress(ownToNull(literal), true));
    }
    try {
      return lookups.submit(user, () -> resolve(host));
    } catch (RejectedExecutionException e) {
      throw new HttpException(
          503,
          "cannot resolve the Address %s now: too many lookups are in progress (at most %d for this user, and %d users at a time); try again, or register an IP address"
              .formatted(SafeText.quote(host), maxLookups(user), MAX_USERS));
    }
  }

  private static int maxLookups(Owner user) {
    return user.isTrusted() ? 100 : 50;
  }

  private ResolvedAddress resolve(String host) {
    try {
      return new ResolvedAddress(ownToNull(resolver.resolve(host)), true);
    } catch (UnknownHostException e) {
      if (HOST.matcher(host).matches()) {
        return new ResolvedAddress(null, false);
      }
      throw new HttpException(
          400,
          "cannot resolve the Address %s, which is not a valid host name; register a name or an IP address, and the port in Port"
              .formatted(SafeText.quote(host)));
    }
  }

  private @Nullable InetAddress ownToNull(@Nullable InetAddress address) {
    InetAddress own = openAccess.ownAddress();
    return address == null
            || address.equals(own)
            || (address.isLoopbackAddress() && (own == null || !own.isLoopbackAddress()))
        ? null
        : address;
  }

  /** Starts refreshing host names periodically if any service has one. */
  void startRefreshing() {
    if (!registered().isEmpty()) {
      refreshThread.start(this::refreshStep, LOG);
      refreshThread.signalWithin(REFRESH_NANOS);
    }
  }

  private List<LocalService> registered() {
    return services.registrar().withHostNames(/* configured= */ false);
  }

  private long refreshStep() {
    CompletableFuture<Void> unused =
        refresh()
            .whenComplete((done, error) -> {
              if (error != null) {
                LOG.log(Level.ERROR, "internal error while refreshing host names", error);
              }
            });
    return registered().isEmpty() ? WorkerThread.NEVER : REFRESH_NANOS;
  }

  /**
   * Resolves the registered names again, except those whose last refresh is still in progress. The
   * result completes when the refreshes that it has started are finished.
   */
  CompletableFuture<Void> refresh() {
    List<LocalService> named = registered();
    refused.keySet().retainAll(named.stream().map(LocalService::id).toList());
    Map<Name, List<LocalService>> byName =
        named.stream()
            .sorted(Comparator.comparing(LocalService::id))
            .collect(
                Collectors.groupingBy(
                    one -> new Name(services.registrar().ownerOf(one.id()), one.hostName())));
    List<Map.Entry<Name, List<LocalService>>> names = new ArrayList<>(byName.entrySet());
    Collections.shuffle(names); // Names beyond a user's limit get their turn later.
    return CompletableFuture.allOf(
        names.stream()
            .filter(name -> refreshing.add(name.getKey()))
            .map(name -> startRefresh(name.getKey(), name.getValue()))
            .toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<?> startRefresh(Name name, List<LocalService> named) {
    CompletableFuture<?> task = CompletableFuture.completedFuture(null);
    try {
      task = refreshes.run(name.user, () -> named.forEach(this::refresh));
    } catch (RejectedExecutionException e) {
      LOG.log(Level.DEBUG, "too many refreshes of host names are in progress");
    }
    return task.whenComplete((done, error) -> refreshing.remove(name));
  }

  private void refresh(LocalService service) {
    String host = service.hostName();
    if (isClosed) {
      return;
    }
    try {
      InetAddress found = resolver.resolve(host);
      if (!isClosed && !found.equals(refused.get(service.id()))) {
        services.registrar().move(service.id(), host, ownToNull(found), this::isAllowed);
      }
    } catch (UnknownHostException e) {
      LOG.log(Level.DEBUG, "cannot resolve " + SafeText.escape(host));
    }
  }

  /**
   * Returns whether a service that any local user could have registered is allowed to use its new
   * address.
   */
  private boolean isAllowed(LocalService moved) {
    try {
      openAccess.requireOwnAddress(moved);
      openAccess.requireOwnProduct(moved);
      return true;
    } catch (HttpException e) {
      InetAddress address = moved.addr();
      if (address != null) {
        refused.put(moved.id(), address);
      }
      String text = "cannot update " + moved + " to the address of its host name: ";
      services.afterTransaction(() -> LOG.log(Level.WARNING, text + e.getMessage()));
      return false;
    }
  }

  @Override
  public void close() {
    isClosed = true;
    lookups.close();
    refreshes.close();
    refreshThread.close();
  }
}
