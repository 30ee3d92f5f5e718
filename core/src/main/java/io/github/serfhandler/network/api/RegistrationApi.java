package io.github.serfhandler.network.api;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.http.ServerResponse;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.filter.Filter;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.NotAllowedException;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.definition.RegistrationBody;
import io.github.serfhandler.service.definition.ServiceDefinitions;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.Registrar;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.util.Addresses;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The endpoints of Consul's agent API through which applications register services, report their
 * health and take themselves out of rotation. Thread-safe.
 *
 * <p>Checks that run a program are rejected, because any local user can send requests and the
 * program would run as serf-handler's user.
 */
public final class RegistrationApi implements AutoCloseable {
  private static final String JSON = "application/json";
  private static final String HASH = "X-Consul-ContentHash";
  private static final int MAX_REPORT = 200;
  private static final int MAX_REPORTS = 100;
  private static final int MAX_QUOTED = 300;

  private static final JsonValue NO_HEALTH =
      JsonValue.parse("{\"AggregatedStatus\":\"critical\",\"Service\":null,\"Checks\":null}");

  /** The interval at which a blocking query polls its service for changes. */
  private static final long POLL_NANOS = Duration.ofSeconds(1).toNanos();

  /** How long a request waits until its change is saved. A slow disk can need several seconds. */
  private static final Duration SAVE_TIMEOUT = Duration.ofSeconds(30);

  /**
   * How long a status report waits until it is saved. It then succeeds anyway, because a client
   * that waits sends no further report, and its check would expire.
   */
  private static final Duration REPORT_TIMEOUT = Duration.ofMillis(500);

  /** How long a request waits until DNS and the API show its change. */
  private static final Duration SERVE_TIMEOUT = Duration.ofSeconds(3);

  /** The warnings about registrations that have already been logged. */
  private final Set<String> reported = ConcurrentHashMap.newKeySet();

  private final LocalServices services;
  private final AnonymousAccessPolicy openAccess;
  private final LocalResponses answers;
  private final HostNames names;
  private final System.Logger log;
  private volatile Supplier<CompletionStage<?>> served =
      () -> CompletableFuture.completedFuture(null);

  /**
   * Creates the API.
   *
   * @param snapshot returns the latest snapshot; null before the first
   */
  public RegistrationApi(
      Scheduler scheduler, LocalServices services, Supplier<@Nullable Snapshot> snapshot) {
    this(
        scheduler,
        services,
        snapshot,
        new NodeAddresses(),
        InetAddress::getByName,
        System.getLogger("io.github.serfhandler.health"));
  }

  RegistrationApi(
      Scheduler scheduler,
      LocalServices services,
      Supplier<@Nullable Snapshot> snapshot,
      NodeAddresses addresses,
      HostNames.Resolver resolver,
      System.Logger log) {
    this.services = services;
    this.log = log;
    this.openAccess = new AnonymousAccessPolicy(services, snapshot, addresses);
    this.answers = new LocalResponses(services, snapshot);
    this.names = new HostNames(scheduler, services, openAccess, resolver);
  }

  /**
   * Makes each change wait until this node serves it.
   *
   * @param next returns a stage that completes when DNS and the API show all changes so far
   */
  public void awaitServing(Supplier<CompletionStage<?>> next) {
    served = next;
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    services.registrar().forgetOwners(server.hasSocket(), server.requiresToken());
    names.startRefreshing();
    addChangesTo(server::registrationRoute);
    server.route(
        "GET",
        "/v1/agent/services",
        request -> json(answers.services(Filter.of(request, ResponseFields.LOCAL_SERVICE))));
    server.route(
        "GET",
        "/v1/agent/checks",
        request ->
            json(
                answers.checks(
                    Filter.of(request, ResponseFields.LOCAL_CHECK), request.sender().allowed())));
    server.route("GET", "/v1/agent/service/", checked(this::service));
    server.route("GET", "/v1/agent/health/service/id/", this::healthOfId);
    server.route("GET", "/v1/agent/health/service/name/", this::healthOfName);
  }

  /** A target for routes, such as an {@link HttpServer}. */
  public interface Routes {
    /** See {@link HttpServer#registrationRoute}. */
    void route(String method, String path, RequestHandler handler);
  }

  /** Adds the endpoints that change something. */
  public void addChangesTo(Routes server) {
    server.route("PUT", "/v1/agent/service/register", checked(this::register));
    server.route("PUT", "/v1/agent/service/deregister/", removal(this::deregister));
    server.route(
        "PUT",
        "/v1/agent/service/maintenance/",
        afterLoadingDrains(change(this::setServiceMaintenance)));
    server.route(
        "PUT", "/v1/agent/maintenance", afterLoadingDrains(change(this::setNodeMaintenance)));
    server.route("PUT", "/v1/agent/check/register", change(this::registerCheck));
    server.route("PUT", "/v1/agent/check/deregister/", removal(this::removeCheck));
    server.route("PUT", "/v1/agent/check/pass/", report(HealthStatus.PASSING));
    server.route("PUT", "/v1/agent/check/warn/", report(HealthStatus.WARNING));
    server.route("PUT", "/v1/agent/check/fail/", report(HealthStatus.CRITICAL));
    server.route("PUT", "/v1/agent/check/update/", report(this::update));
  }

  /** Signals that the server is listening, so that services can report their health. */
  public void opened() {
    services.registrar().startAcceptingReports();
  }

  private RequestHandler change(Consumer<ServerRequest> change) {
    Consumer<ServerRequest> published = request -> services.publish(() -> change.accept(request));
    return checked(request ->
        whenServed(apply(request, published, SAVE_TIMEOUT)).thenApply(RegistrationApi::done));
  }

  /**
   * Like {@link #change}, but the error for an unknown ID waits for the disk too. A client that
   * repeats a removal takes that error as a confirmation.
   */
  private RequestHandler removal(Function<ServerRequest, Optional<HttpException>> removal) {
    return request -> {
      List<HttpException> unknown = new ArrayList<>(1);
      return change(same -> removal.apply(same).ifPresent(unknown::add))
          .handle(request)
          .thenApply(response -> {
            if (!unknown.isEmpty()) {
              throw unknown.get(0);
            }
            return response;
          });
    };
  }

  private RequestHandler report(Consumer<ServerRequest> change) {
    return checked(request ->
        apply(request, change, DiskAccess.stalled().isEmpty() ? REPORT_TIMEOUT : Duration.ZERO)
            .thenApply(unsaved -> done(unsaved.equals(LocalServices.STALLED) ? "" : unsaved)));
  }

  private RequestHandler afterLoadingDrains(RequestHandler handler) {
    return request ->
        services.drainer().loadChanges().thenCompose(loaded -> handler.handle(request));
  }

  private CompletableFuture<String> apply(
      ServerRequest request, Consumer<ServerRequest> change, Duration timeout) {
    // The change is one transaction, so its access check still holds when it is applied.
    return services.saving(() -> change.accept(request), timeout);
  }

  /** Delays the result of saving a change until this node serves the change. */
  private CompletionStage<String> whenServed(CompletableFuture<String> saved) {

    CompletableFuture<?> shown = served.get().toCompletableFuture();
    return shown.isDone()
        ? saved
        : shown
            .handle((done, error) -> true)
            .completeOnTimeout(false, SERVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .thenCompose(isShown -> saved);
  }

  private static RequestHandler checked(RequestHandler handler) {
    return request -> withHttpErrors(() -> handler.handle(request));
  }

  /** Runs an action and converts each expected failure to an HTTP status, keeping its message. */
  private static <T> T withHttpErrors(Supplier<T> action) {
    try {
      return action.get();
    } catch (NotAllowedException e) {
      throw new HttpException(403, String.valueOf(e.getMessage()));
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, String.valueOf(e.getMessage()));
    }
  }

  /** Returns the response to a change, given the reason why it is not saved. */
  private static ServerResponse done(String unsaved) {
    if (!unsaved.isEmpty()) {
      throw new HttpException(500, unsaved);
    }
    return ServerResponse.of(JSON, new byte[0]);
  }

  /**
   * Returns the rest of the path from the segment with the given index. The result may contain
   * slashes.
   */
  private static String rest(ServerRequest request, int part) {
    return request.path().split("/", part + 1)[part];
  }

  /** Returns the service or check ID at the end of the request path. */
  private static String id(ServerRequest request, String what) {
    String id = rest(request, 5);
    if (id.isEmpty()) {
      throw new HttpException(400, "Missing %s ID; add it to the path".formatted(what));
    }
    return id;
  }

  /**
   * Returns the error for an unknown service. It uses Consul's wording, which makes clients
   * register again.
   */
  private HttpException unknownService(int status, String id) {
    String ids =
        services.services().stream()
            .map(ServiceState::service)
            .filter(service -> service.registeredName().equals(id))
            .map(service -> SafeText.quote(service.id()))
            .collect(Collectors.joining(" or "));
    String hint =
        ids.isEmpty()
            ? answers.otherNode(id).map(node -> " Send the request to " + node + ".").orElse("")
            : " Use the ID " + ids + ".";
    return new HttpException(
        status,
        "Unknown service ID %s. Ensure that the service ID is passed, not the service name.%s"
            .formatted(quote(id), hint));
  }

  /**
   * Returns the error for an unknown check. It uses Consul's wording, which makes clients register
   * again, and adds the wording from before Consul 1.11, which some clients match.
   */
  private static HttpException unknownCheck(String id) {
    return new HttpException(
        404,
        "Unknown check ID %1$s. Ensure that the check ID is passed, not the check name. CheckID %1$s does not have associated TTL"
            .formatted(quote(id)));
  }

  /**
   * Quotes an ID with a generous length limit, because clients search the message for their full
   * ID.
   */
  private static String quote(String id) {
    return SafeText.quote(id, MAX_QUOTED);
  }

  private CompletionStage<ServerResponse> register(ServerRequest request) {
    // The body is parsed twice, because parsed JSON could take many times its size while the
    // request waits for the lookup.
    String host = RegistrationBody.of(request.body()).text("Address");
    String product = request.parameter("dc").orElse("");
    boolean isReplacing = CatalogQuery.flag(request, "replace-existing-checks");
    return names
        .resolveAddress(host, by(request))
        .thenCompose(resolved ->
            withHttpErrors(() -> {
              RegistrationBody body = RegistrationBody.of(request.body());
              CompletableFuture<String> saved =
                  register(request.sender(), body, product, resolved, isReplacing);
              CompletionStage<String> result = whenServed(saved);
              reportUnknown(request, /* isCheck= */ false);
              if (!host.isEmpty() && Addresses.parse(host) == null) {
                names.startRefreshing();
              }
              return result.thenApply(RegistrationApi::done);
            }));
  }

  private CompletableFuture<String> register(
      Sender sender,
      RegistrationBody body,
      String product,
      HostNames.ResolvedAddress resolved,
      boolean isReplacing) {
    LocalService parsed = body.service(product, resolved.address());
    LocalService service = resolved.isKnown() ? parsed : atLastAddress(body, parsed);
    if (!sender.allowed()) {
      openAccess.requireOwnAddress(service);
    }
    Runnable change =
        () -> {
          if (!sender.allowed()) {
            openAccess.requireOwnProduct(service);
          }
          Registrar registrar = services.registrar();
          Owner by = owner(sender);
          registrar.register(isReplacing ? service : registrar.withSeparateChecks(service, by), by);
        };
    CompletableFuture<String> saved = services.saving(() -> services.publish(change), SAVE_TIMEOUT);
    service.checks().forEach(this::reportIfUnusable);
    if (service.details().isUnresolved()) {
      warnOnce(
          "%s will not be announced until its Address %s can be resolved"
              .formatted(
                  SafeText.quote(service.registeredName()),
                  SafeText.quote(service.details().address())));
    }
    if (!service.registeredName().equals(service.name())) {
      warnOnce(
          "%s is named %s in files, tags and commands, where a name must have 1 to 63 characters from A-Z a-z 0-9 . _ -"
              .formatted(SafeText.quote(service.registeredName()), service.name()));
    }
    return saved;
  }

  /**
   * Gives a service whose host name cannot be resolved the last known address of that name, or
   * marks it as unresolved if there is none.
   */
  private LocalService atLastAddress(RegistrationBody body, LocalService service) {
    return services
        .service(service.id())
        .map(ServiceState::service)
        .filter(old ->
            old.details().address().equals(service.details().address())
                && !old.details().isUnresolved())
        .map(old -> body.service(service.product(), old.addr()))
        .orElseGet(service::unresolved);
  }

  /**
   * Warns about unknown JSON fields in a registration. They are not an error, because clients may
   * send fields that serf-handler does not use. The warning is logged once, because many clients
   * register again every few seconds.
   */
  private void reportUnknown(ServerRequest request, boolean isCheck) {
    JsonObject registration = JsonValue.parse(request.body()).asObject();
    List<String> unknown = ServiceDefinitions.unknownKeys(registration, isCheck);
    if (!unknown.isEmpty()) {
      String found =
          SafeText.quote(RegistrationBody.of(request.body()).text("Name"))
              + " has unknown fields, which are ignored: "
              + SafeText.shorten(SafeText.escape(String.join(", ", unknown)), MAX_REPORT);
      warnOnce(found);
    }
  }

  private void reportIfUnusable(CheckSpec check) {
    if (check.kind() == CheckKind.UNUSABLE) {
      warnOnce(SafeText.quote(check.id()) + " stays critical; " + check.target().get(0));
    }
  }

  private void warnOnce(String found) {
    if (reported.size() < MAX_REPORTS && reported.add(found)) {
      services.afterTransaction(() -> log.log(Level.WARNING, "the registration of " + found));
    }
  }

  private Optional<HttpException> deregister(ServerRequest request) {
    String id = id(request, "service");
    return services.registrar().deregister(answers.registeredId(id), by(request))
        ? Optional.empty()
        : Optional.of(unknownService(404, id));
  }

  private Optional<HttpException> removeCheck(ServerRequest request) {
    String id = id(request, "check");
    return services.registrar().removeCheck(id, by(request))
        ? Optional.empty()
        : Optional.of(unknownCheck(id));
  }

  private void registerCheck(ServerRequest request) {
    RegistrationBody body = RegistrationBody.of(request.body());
    String service = answers.registeredId(body.text("ServiceID"));
    if (!service.isEmpty() && services.service(service).isEmpty()) {
      throw new HttpException(
          400,
          "ServiceID %s does not exist. %s"
              .formatted(quote(service), unknownService(400, service).getMessage()));
    }
    String name = body.text("Name");
    CheckSpec check = body.check(name.isEmpty() ? "service:" + service : name, name);
    services.registrar().addCheck(service, check, by(request));
    reportIfUnusable(check);
    reportUnknown(request, /* isCheck= */ true);
  }

  private RequestHandler report(HealthStatus status) {
    return report(request -> report(request, status, request.parameter("note").orElse("")));
  }

  private void report(ServerRequest request, HealthStatus status, String output) {
    String id = id(request, "check");
    if (!services.registrar().report(id, status, output, by(request))) {
      throw unknownCheck(id);
    }
  }

  private void update(ServerRequest request) {
    RegistrationBody body = RegistrationBody.of(request.body());
    report(request, body.status(), body.text("Output"));
  }

  private void setServiceMaintenance(ServerRequest request) {
    boolean enabled = isEnabled(request);
    String id = find(id(request, "service")).service().id();
    services
        .drainer()
        .setMaintenance(id, enabled, request.parameter("reason").orElse(""), by(request));
  }

  private void setNodeMaintenance(ServerRequest request) {
    boolean enabled = isEnabled(request);
    String reason = request.parameter("reason").orElse("");
    if (!request.sender().allowed()) {
      openAccess.requireOnlyApplications(by(request));
      services.drainer().drainEach(enabled, reason, by(request));
    } else if (enabled) {
      services.drainer().drain(LocalServices.ALL, reason, by(request));
    } else {
      services.drainer().undrain(LocalServices.ALL, by(request));
      services.drainer().undrain(LocalServices.APPLICATIONS, by(request));
    }
  }

  private static boolean isEnabled(ServerRequest request) {
    String enable = request.parameter("enable").orElse("");
    if (enable.isEmpty()) {
      throw new HttpException(400, "Missing value for enable; add ?enable=true or ?enable=false");
    }
    return CatalogQuery.flag(request, "enable");
  }

  private static Owner by(ServerRequest request) {
    return owner(request.sender());
  }

  private static Owner owner(Sender sender) {
    return new Owner(sender.allowed(), sender.user());
  }

  private ServiceState find(String id) {
    return services.service(answers.registeredId(id)).orElseThrow(() -> unknownService(404, id));
  }

  /**
   * Responds with a local service. If the request has the service's current hash, waits until the
   * hash changes.
   */
  private CompletionStage<ServerResponse> service(ServerRequest request) {
    String known = request.parameter("hash").orElse("");
    BlockingQuery query = BlockingQuery.of(request);
    ServerResponse now = currentService(request);
    if (!known.equals(now.headers().get(HASH))) {
      return now.now();
    }
    CompletableFuture<Boolean> wait = query.start(query.max());
    return changedService(request, known, wait)
        .whenComplete((answer, error) -> wait.complete(true));
  }

  private CompletableFuture<ServerResponse> changedService(
      ServerRequest request, String known, CompletableFuture<Boolean> wait) {
    return wait.copy()
        .completeOnTimeout(true, POLL_NANOS, TimeUnit.NANOSECONDS)
        .thenComposeAsync(unused -> {
          ServerResponse now = currentService(request);
          return wait.isDone() || !known.equals(now.headers().get(HASH))
              ? CompletableFuture.completedFuture(now)
              : changedService(request, known, wait);
        });
  }

  private ServerResponse currentService(ServerRequest request) {
    JsonObject service = answers.serviceWithHash(find(rest(request, 4)));
    return new ServerResponse(
        200,
        JSON,
        Map.of(HASH, service.required("ContentHash").asText()),
        service.compact().getBytes(UTF_8));
  }

  private CompletionStage<ServerResponse> healthOfId(ServerRequest request) {
    String id = answers.registeredId(rest(request, 6));
    List<JsonObject> found =
        answers.health(services.service(id).stream().toList(), request.sender().allowed());
    return health(request, found, found.isEmpty() ? NO_HEALTH : found.get(0));
  }

  private CompletionStage<ServerResponse> healthOfName(ServerRequest request) {
    String name = NameRules.legalFor(rest(request, 6));
    List<ServiceState> states =
        services.services().stream()
            .filter(state -> state.service().name().equalsIgnoreCase(name))
            .toList();
    List<JsonObject> found = answers.health(states, request.sender().allowed());
    return health(request, found, JsonArray.of(found));
  }

  /**
   * Responds with the health of the given services. The HTTP status reflects the worst state, for
   * use by load balancers.
   */
  private static CompletionStage<ServerResponse> health(
      ServerRequest request, List<JsonObject> found, JsonValue all) {
    String word =
        found.isEmpty()
            ? Listing.Check.CRITICAL
            : LocalResponses.worst(
                found.stream().map(one -> one.required("AggregatedStatus").asText()));
    int status =
        switch (word) {
          case Listing.Check.PASSING -> 200;
          case Listing.Check.WARNING -> 429;
          default -> found.isEmpty() ? 404 : 503;
        };
    return request.parameter("format").orElse("").equals("text")
        ? new ServerResponse(status, "text/plain", Map.of(), word.getBytes(UTF_8)).now()
        : new ServerResponse(status, JSON, Map.of(), all.compact().getBytes(UTF_8)).now();
  }

  private static CompletionStage<ServerResponse> json(JsonValue value) {
    return ServerResponse.of(JSON, value.compact().getBytes(UTF_8)).now();
  }

  @Override
  public void close() {
    names.close();
  }
}
