package io.github.serfhandler.haproxy;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.LiveUpdate;
import io.github.serfhandler.files.LiveUpdate.LiveUpdateException;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.ConnectProbe;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Updates the servers of a running HAProxy through its runtime socket: fills spare servers, drains
 * and removes unwanted servers, and sets weights. Confined to one thread, except for {@link
 * #updateInMemory} and the methods for the {@link RequestMonitor}.
 *
 * <p>Each update reads HAProxy's server state and applies an {@link UpdatePlan}. A reload is needed
 * if HAProxy is running with an older file that differs in more than its servers, or if it has too
 * few slots.
 *
 * <p>Once an update has found nothing to do, the periodic updates only compare its {@link Inputs},
 * which omit the spare servers. A complete update follows any difference.
 */
public final class HaproxyUpdater implements LiveUpdate {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final long ADDRESS_POLL_MILLIS = 10;
  private static final int MAX_LOGGED = 500;

  /** The update interval while a server is draining or failing its check. */
  private static final Duration SHORT_DELAY = Duration.ofSeconds(1);

  /**
   * The update interval otherwise. Polling detects that HAProxy has exited or was restarted with an
   * older file.
   */
  private static final Duration DELAY = Duration.ofSeconds(3);

  /**
   * How long a server must fail HAProxy's check before it is reported as unreachable. By then, its
   * own node would have detected a failure of the service itself.
   */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(5);

  /** Bounds how long a manual change to a server in maintenance goes unnoticed. */
  private static final Duration MAX_SETTLED = Duration.ofMinutes(5);

  /** Matches a check that received 400 Bad Request or 421 Misdirected Request. */
  private static final Pattern REJECTED = Pattern.compile("^(?:\\* )?L7[A-Z]+/4(?:00|21)\\b");

  /** Matches a check result: HAProxy's code, the response status, and a description. */
  private static final Pattern RESULT = Pattern.compile("(?:\\* )?(\\w+)/?(\\d*)(?:, )?(.*)");

  private static final Set<MemberStatus> GRACEFUL =
      Set.of(MemberStatus.ALIVE, MemberStatus.LEAVING, MemberStatus.LEFT);

  private final HaproxySettings settings;
  private final Duration timeout;
  private final RuntimeSocket socket;
  private final LongSupplier nanoTime;
  private final FileStore store = new FileStore(Clock.systemUTC(), warning -> {});

  /** The snapshot of the last {@link #updateInMemory}; null before the first. */
  private volatile @Nullable Snapshot latest;

  /** Confined to {@link #apply}. */
  private final Map<String, Long> drainedSince = new HashMap<>();

  private String savedState = "";
  private String saveProblem = "";

  /**
   * The time since which each server has been failing HAProxy's check, keyed by {@link
   * RunningServer#path}.
   */
  private final Map<String, Long> failingSince = new HashMap<>();

  private boolean hasPolled;
  private final Optional<UserDefaults> defaults;

  /**
   * The services that have a backend in the generated file. They are kept in memory, so that a
   * failover can empty the backend of a service that has vanished without reading the file.
   */
  private volatile Set<ServiceName> written = Set.of();

  private volatile ConnectionCloser closer;
  final RequestSampler requests;
  private final EjectedServers ejected;
  private final boolean isEjectionAllowed;

  /** Whether the settings allow ejection, and the user's defaults do not take precedence. */
  private volatile boolean isEjecting;

  /** The options for the user's defaults. */
  private volatile GracefulOptions options = GracefulOptions.UNKNOWN;

  /** When {@link #update} last completed. */
  private volatile long updatedAt;

  private @Nullable List<FileFingerprint> defaultsRead;

  /** The snapshot of the last {@link #apply}; null before the first. */
  private @Nullable Snapshot applied;

  /** The plan of the last {@link #apply}; null if that failed or is in progress. */
  private volatile @Nullable UpdatePlan lastPlan;

  /** The snapshot of the last {@link #update}; null before the first. */
  private @Nullable Snapshot updated;

  private @Nullable Settled settled;

  /**
   * Creates an updater.
   *
   * @throws IllegalArgumentException if the settings have no socket
   */
  public HaproxyUpdater(HaproxySettings settings) {
    this(settings, TIMEOUT, System::nanoTime);
  }

  /**
   * Creates an updater for the file of a {@link HaproxyRenderer} with the same arguments. If {@code
   * isGraceful}, it also closes HAProxy's connections to lost machines, and may eject outliers and
   * use a {@link SlowStart}.
   */
  public HaproxyUpdater(HaproxySettings settings, boolean isGraceful, List<String> check) {
    this(
        settings,
        TIMEOUT,
        System::nanoTime,
        isGraceful ? Optional.of(new UserDefaults(settings.head(), check)) : Optional.empty(),
        isGraceful);
  }

  HaproxyUpdater(HaproxySettings settings, Duration timeout, LongSupplier nanoTime) {
    this(settings, timeout, nanoTime, Optional.empty(), /* isEjectionAllowed= */ false);
  }

  HaproxyUpdater(
      HaproxySettings settings,
      Duration timeout,
      LongSupplier nanoTime,
      Optional<UserDefaults> defaults,
      boolean isEjectionAllowed) {
    Path path =
        settings
            .socket()
            .orElseThrow(() -> new IllegalArgumentException("HAProxy has no socket; set one"));
    this.settings = settings;

    this.timeout = timeout;
    this.socket = new RuntimeSocket(path, timeout);
    this.nanoTime = nanoTime;
    DiskAccess.forbidUnder(this);
    this.defaults = defaults;
    this.isEjectionAllowed = isEjectionAllowed;
    this.requests = new RequestSampler(settings, socket, nanoTime);
    this.ejected = new EjectedServers(socket);
    this.closer = new ConnectionCloser(path, timeout, nanoTime);
  }

  @Override
  public HaproxyUpdater at(Path file) {
    return new HaproxyUpdater(settings.at(file), timeout, nanoTime, defaults, isEjectionAllowed);
  }

  /** Returns an updater that reports outliers, but leaves them in rotation. */
  public HaproxyUpdater withoutEjection() {
    return new HaproxyUpdater(
        settings, timeout, nanoTime, defaults, /* isEjectionAllowed= */ false);
  }

  /** Reads the request counters, ejects or restores servers, and raises the cold ones' weights. */
  RequestSampler.Result pollRequests() throws LiveUpdateException, InterruptedException {
    RequestSampler.Result result = requests.poll(isEjecting);
    boolean hasStep = requests.advanceSlowStarts(defaults.isPresent() && options.allowsSlowStart());
    if (result.needsUpdate() || hasStep) {
      reapply();
    }
    return result;
  }

  /** Ends drains while {@link #update} waits for a disk or a command. */
  void replaceOverdueUpdate() throws LiveUpdateException, InterruptedException {
    boolean isOverdue = nanoTime.getAsLong() - updatedAt > 2 * DELAY.toNanos();
    if (isOverdue) {
      reapply();
    }
  }

  Path socketPath() {
    return settings.socket().orElseThrow();
  }

  /** Takes over the closer of an earlier updater, if there is one, and returns the one in use. */
  ConnectionCloser resumeCloser(@Nullable ConnectionCloser earlier) {
    closer = Objects.requireNonNullElse(earlier, closer);
    return closer;
  }

  /** Gives the ejected and the cold servers their full weights until the next poll. */
  void restoreWeights() throws LiveUpdateException, InterruptedException {
    if (requests.advanceSlowStarts(/* isWanted= */ false)
        || requests.traffic().stream().anyMatch(service -> !service.ejected().isEmpty())) {
      requests.traffic().forEach(ServiceTraffic::suspendEjections);
      reapply();
    }
  }

  private void reapply() throws LiveUpdateException, InterruptedException {
    synchronized (this) {
      if (applied != null) {
        Servers unused = apply(applied);
      }
    }
    closer.wake();
  }

  /** Reads the user's defaults if they have changed. */
  private void checkDefaults() {
    UserDefaults source = defaults.orElseGet(() -> new UserDefaults(settings.head(), List.of()));
    List<FileFingerprint> current = source.fingerprints();
    if (!current.equals(defaultsRead)) {
      defaultsRead = current;
      settled = null;
      options = new GracefulOptions(source.read());
      isEjecting = isEjectionAllowed && defaults.isPresent() && !options.hasObserve();
    }
  }

  /**
   * The servers after an update.
   *
   * @param state the response to {@code show servers state}
   * @param done the commands that ran
   */
  private record Servers(
      Snapshot snapshot,
      List<Backend> desired,
      String state,
      List<RunningServer> actual,
      UpdatePlan plan,
      Set<String> done) {}

  /**
   * What an update depends on, apart from the snapshot, the ejections and the slow starts.
   *
   * @param shape the hash of HAProxy's configuration; a restart in a container may keep the process
   *     ID
   * @param states the {@link RuntimeResponses#states} of the servers that are not in maintenance
   */
  private record Inputs(List<FileFingerprint> files, String process, String shape, String states) {}

  /** An update that changed nothing, and whose result does not depend on the time. */
  private record Settled(Inputs inputs, UpdatePlan plan, long time, Result result) {}

  @Override
  public String updateInMemory(Snapshot snapshot) throws LiveUpdateException, InterruptedException {
    latest = snapshot;
    return describe(updateServers(snapshot).done);
  }

  private void addWritten(Map<ServiceName, List<Instance>> services) {
    written.stream().filter(settings::has).forEach(name -> services.putIfAbsent(name, List.of()));
  }

  private static String describe(Set<String> commands) {
    return SafeText.shorten(String.join(", ", commands), MAX_LOGGED);
  }

  /** Updates the servers from the latest snapshot, which may be later than the given one. */
  private Servers updateServers(Snapshot given) throws LiveUpdateException, InterruptedException {
    Servers servers = apply(given);
    closer.wake();
    return servers;
  }

  private synchronized Servers apply(Snapshot given)
      throws LiveUpdateException, InterruptedException {
    Snapshot snapshot = Objects.requireNonNullElse(latest, given);
    applied = snapshot;
    lastPlan = null;
    boolean isMassLoss = !snapshot.view().retained().isEmpty();
    List<Backend> desired =
        requests.withWeights(Backend.all(settings, snapshot, this::addWritten), isMassLoss);
    Set<String> done = new LinkedHashSet<>();
    String state;
    List<RunningServer> actual;
    UpdatePlan plan;
    boolean isCounted = false;
    boolean mayMarkDown = options.allowsMarkingDown();
    long waitedMillis = 0;
    Map<String, Integer> connections = new HashMap<>();
    do {
      state = socket.send("show servers state");
      actual = RuntimeResponses.servers(state);
      if (ejected.yieldToOperator(actual)) {
        state = socket.send("show servers state");
        actual = RuntimeResponses.servers(state);
      }
      // Slots with connections are filled last, because connections are judged by that address.
      actual.sort(Comparator.comparing(one -> connections.getOrDefault(one.path(), 0) > 0));
      plan =
          new UpdatePlan(
              desired,
              actual,
              mayDrain(snapshot, actual),
              name -> mayMarkDown && requests.hasStickyClients(name));
      Optional<String> unapplied = plan.addresses.stream().filter(done::contains).findFirst();
      if (!plan.addresses.isEmpty() && !isCounted) {
        connections.putAll(RuntimeResponses.connections(socket.send("show stat -1 4 -1")));
        isCounted = true; // The next plan chooses the slots with these counts.
      } else if (unapplied.isEmpty()) {
        socket.run(plan.commands);
        done.addAll(plan.commands);
      } else if (waitedMillis < timeout.toMillis()) {
        // Since 2.9, HAProxy applies an address after its response (server.c, server_atomic_sync).
        Thread.sleep(ADDRESS_POLL_MILLIS);
        waitedMillis += ADDRESS_POLL_MILLIS;
      } else {
        throw new LiveUpdateException(
            ("HAProxy ignores the command \"%s\"; reload HAProxy, and check that nothing"
                    + " else changes its servers")
                .formatted(unapplied.get()));
      }
    } while (!plan.addresses.isEmpty());
    ejected.remember(plan.ejected);
    rememberDraining(plan);
    lastPlan = plan;
    closer.update(
        snapshot, desired, actual, defaults.isEmpty() ? GracefulOptions.UNKNOWN : options);
    return new Servers(snapshot, desired, state, actual, plan, done);
  }

  @Override
  public Result update(Snapshot snapshot) throws LiveUpdateException, InterruptedException {
    settings.stateFile().ifPresent(DiskAccess::check);
    if (settings.stateFile().isPresent() && Files.notExists(settings.stateFile().get())) {
      String unused = save("1\n"); // HAProxy warns if the state file is missing.
    }
    checkDefaults();
    Settled last = settled;
    settled = null;
    Inputs inputs = snapshot.equals(updated) ? readInputs() : null;
    updated = snapshot;
    long now = nanoTime.getAsLong();
    if (last != null
        && last.inputs.equals(inputs)
        && last.plan.equals(lastPlan)
        && now - last.time < MAX_SETTLED.toNanos()) {
      settled = last;
      updatedAt = now;
      return last.result;
    }
    return updateCompletely(snapshot, inputs, now);
  }

  private Inputs readInputs() throws LiveUpdateException, InterruptedException {
    String statistics = socket.send("show stat -1 4 -1 no-maint");

    return new Inputs(
        Stream.concat(settings.file().stream(), settings.stateFile().stream())
            .map(FileFingerprint::of)
            .toList(),
        RuntimeResponses.process(socket.send("show info")),
        shape(),
        RuntimeResponses.states(statistics));
  }

  private String shape() throws LiveUpdateException, InterruptedException {
    return socket.send("show env " + HaproxyRenderer.variable(settings));
  }

  private Result updateCompletely(Snapshot snapshot, @Nullable Inputs inputs, long begin)
      throws LiveUpdateException, InterruptedException {
    settings.file().ifPresent(file -> written = Backend.written(file).names());
    boolean current = runsCurrentFile();
    Servers servers = updateServers(snapshot);
    List<Backend> desired = servers.desired;
    List<RunningServer> actual = servers.actual;
    UpdatePlan plan = servers.plan;
    Set<String> done = servers.done;
    String problem = save(RuntimeResponses.stateToKeep(servers.state, desired));
    boolean isNew = !problem.isEmpty() && !problem.equals(saveProblem);
    saveProblem = problem;
    String statistics = socket.send("show stat -1 4 -1");
    List<Unreached> unreached = unreached(desired, actual, RuntimeResponses.checks(statistics));

    if (closer.worker == null) { // For example, the file belongs to a Java handler.
      ConnectionCloser.Step step = closer.step();
      done.addAll(step.done());
      done.addAll(step.failures());
    }
    boolean isSteady = plan.draining.isEmpty() && failingSince.isEmpty();
    updatedAt = nanoTime.getAsLong();
    Result result =
        new Result(
            // A reload cannot provide the slots for a snapshot that the file does not have yet.
            !current || (plan.needsReload() && servers.snapshot.equals(snapshot)),
            Optional.of(isSteady ? DELAY : SHORT_DELAY),
            isNew ? problem : describe(done),
            unreached);
    boolean isPending =
        !plan.draining.isEmpty()
            || !plan.ejected.isEmpty()
            || failingSince.values().stream()
                .anyMatch(since -> begin - since < GRACE_PERIOD.toNanos());
    if (inputs != null
        && !isPending
        && done.isEmpty()
        && problem.isEmpty()
        && !result.needsReload()) {
      settled = new Settled(inputs, plan, begin, result);
    }
    return result;
  }

  /**
   * Returns the instances that HAProxy cannot reach although their own nodes consider them healthy.
   * A failure is reported only after a grace period, in which the instance's node would detect a
   * failure of the service itself.
   */
  private List<Unreached> unreached(
      List<Backend> desired, List<RunningServer> actual, Map<String, String> checks) {
    long now = nanoTime.getAsLong();
    Set<String> stopped = new HashSet<>();
    List<Unreached> unreached = new ArrayList<>();
    Map<String, List<RunningServer>> byBackend =
        actual.stream().collect(Collectors.groupingBy(RunningServer::backend));
    for (Backend backend : desired) {
      Map<String, String> nodes = new HashMap<>();
      backend.servers().stream()
          .filter(server -> server.checked() && !server.down())
          // The instance's own node already reports why it is down.
          .filter(server -> !server.instance().source().down())
          .forEach(server -> nodes.put(server.endpoint(), server.instance().node()));
      SortedMap<String, Reason> reasons = new TreeMap<>();
      SortedMap<String, Reason> rejections = new TreeMap<>();
      for (RunningServer server : byBackend.getOrDefault(backend.name(), List.of())) {
        String node = nodes.get(server.endpoint());
        if (node == null || server.isOutOfRotation() || server.isMarkedDown()) {
          continue;
        }
        String check = checks.getOrDefault(server.path(), "");
        if (server.stopped()) {
          stopped.add(server.path());
          // A failure that predates this process gets no further grace period.
          failingSince.putIfAbsent(server.path(), hasPolled ? now : now - GRACE_PERIOD.toNanos());
        }
        long since = server.stopped() ? failingSince.getOrDefault(server.path(), now) : now;
        if (REJECTED.matcher(check).find()) {
          rejections.put(node, cause(check));
        } else if (now - since >= GRACE_PERIOD.toNanos()) {
          reasons.put(node, cause(check));
        }
      }
      String service = backend.service().toString();
      if (!reasons.isEmpty()) {
        unreached.add(new Unreached(service, reasons, /* isRejected= */ false));
      }
      if (!rejections.isEmpty()) {
        unreached.add(new Unreached(service, rejections, /* isRejected= */ true));
      }
    }
    failingSince.keySet().retainAll(stopped);
    hasPolled = true;
    return unreached;
  }

  /** Translates HAProxy's check status codes into plain text (management guide, 9.1). */
  static Reason cause(String check) {
    Matcher result = RESULT.matcher(check);
    if (!result.matches()) {
      return Reason.other(check);
    }
    String detail = result.group(3).toLowerCase(Locale.ROOT);
    return switch (result.group(1)) {
      case "L4OK", "L6OK", "L7OK", "L7OKC" -> badResponse("again");
      case "L4TOUT" -> Reason.other(detail.isEmpty() ? ConnectProbe.NO_ANSWER : detail);
      case "L4CON", "SOCKERR" -> Reason.other(detail.isEmpty() ? "no connection" : detail);
      case "INI" -> Reason.other("its check failed before HAProxy was reloaded");
      case "L6TOUT", "L7TOUT" -> badResponse("too late");
      case "L6RSP" -> badResponse("without valid TLS");
      case "L7RSP" ->
          badResponse(
              "in another protocol, or not as expected (a gRPC server needs protocol: grpc and haproxy_check: tcp)");
      case "L7STS" -> badResponse("with the status " + result.group(2));
      default -> Reason.other(check);
    };
  }

  private static Reason badResponse(String detail) {
    return Reason.of(Code.BAD_RESPONSE, "", detail);
  }

  /**
   * Returns the instances that receive no requests from HAProxy: no server has their address, the
   * server is out of rotation or ejected, or its check fails.
   */
  @Override
  public Map<Instance, Problem> unused(
      String product, String service, Collection<Instance> instances)
      throws LiveUpdateException, InterruptedException {
    String backend = new ServiceName(product, service).joined();
    Map<String, RunningServer> servers = new HashMap<>();
    for (RunningServer server : RuntimeResponses.servers(socket.send("show servers state"))) {
      if (server.backend().equals(backend)) {
        servers.merge(
            server.endpoint(), server, (one, other) -> one.isOutOfRotation() ? other : one);
      }
    }
    Map<String, String> checks = RuntimeResponses.checks(socket.send("show stat -1 4 -1"));
    Map<Instance, Problem> unused = new HashMap<>();
    for (Instance instance : instances) {
      String endpoint = Addresses.text(instance.addr()) + ' ' + instance.port();
      unusedBecause(instance, servers.get(endpoint), backend, checks)
          .ifPresent(problem -> unused.put(instance, problem));
    }
    return unused;
  }

  private Optional<Problem> unusedBecause(
      Instance instance,
      @Nullable RunningServer server,
      String backend,
      Map<String, String> checks) {
    if (server == null) {
      return Optional.of(problem("HAProxy has no server for it in " + backend));
    }
    String path = server.path();
    if (server.isOutOfRotation()) {
      String state =
          "HAProxy keeps %s %s".formatted(path, server.isMaint() ? "in maintenance" : "drained");
      // Weight 0 marks a server that serf-handler took out of rotation; see UpdatePlan.
      return Optional.of(
          server.weight() == 0
              ? problem(state)
              : problem(state + ", as set by an operator")
                  .fix(
                      "put it back in rotation: echo \"set server %s state ready\" | socat stdio %s"
                          .formatted(path, settings.socket().orElseThrow())));
    }
    if (server.stopped() && !server.isMarkedDown()) {
      String check = checks.getOrDefault(path, "");
      return Optional.of(
          problem(
                  "HAProxy's own check of "
                      + path
                      + " fails"
                      + (check.isEmpty() ? "" : ": " + cause(check).text()))
              .fix(
                  "connect from this node, and check the network between them: curl -m 5 %s:%d"
                      .formatted(server.addr(), server.port())));
    }
    if (server.weight() == 0 && instance.source().weight() > 0) {
      return Optional.of(
          problem("HAProxy has ejected " + path + ", because its requests failed")
              .fix(
                  "see the application's log on %s; the instance is retried automatically"
                      .formatted(instance.node())));
    }
    return Optional.empty();
  }

  private static Problem problem(String text) {
    return Problem.critical(ProblemCode.HAPROXY_SERVER_UNUSED, text);
  }

  /**
   * Returns whether the hash that HAProxy was started with matches the one in the current file.
   *
   * @throws LiveUpdateException if HAProxy does not respond on its socket
   */
  public boolean runsCurrentFile() throws LiveUpdateException, InterruptedException {
    String line = "    setenv " + shape().strip().replaceFirst("=", " ");
    if (settings.file().isEmpty()) {
      return false;
    }
    DiskAccess.check(settings.file().get());
    try (Stream<String> lines = Files.lines(settings.file().get(), StandardCharsets.ISO_8859_1)) {
      return lines.anyMatch(line::equals);
    } catch (IOException | UncheckedIOException e) {
      return false;
    }
  }

  /**
   * Writes the server state file for the next reload. Returns an error message, or an empty string
   * on success.
   */
  private String save(String state) {
    if (settings.stateFile().isEmpty() || state.equals(savedState)) {
      return "";
    }
    try {
      store.writeUnsynced(
          settings.stateFile().get(),
          state.getBytes(StandardCharsets.UTF_8),
          // The file is world-readable because HAProxy may run as another user.
          FileAccess.mode(0644));
      savedState = state;
      return "";
    } catch (StoreException e) {
      return "cannot save the server states, so HAProxy checks them again after a reload: "
          + e.getMessage();
    }
  }

  /**
   * Returns a predicate for the unwanted servers that may finish their connections. A server
   * qualifies if its node left gracefully, or is alive and no longer announces the instance. It
   * stops qualifying when it has no connections or the drain timeout has expired.
   */
  private Predicate<RunningServer> mayDrain(Snapshot snapshot, List<RunningServer> actual)
      throws LiveUpdateException, InterruptedException {
    Set<String> graceful = new HashSet<>();
    for (Node node : snapshot.catalog().nodes()) {
      if (node.addr() != null && GRACEFUL.contains(node.status())) {
        graceful.add(Addresses.text(node.addr()));
      }
    }
    boolean drains = actual.stream().anyMatch(RunningServer::isDrain);
    Map<String, Integer> connections =
        drains ? RuntimeResponses.connections(socket.send("show stat -1 4 -1")) : Map.of();
    long now = nanoTime.getAsLong();
    return server -> {
      long since = drainedSince.getOrDefault(server.key(), now);
      boolean isOver =
          Integer.valueOf(0).equals(connections.get(server.path()))
              || now - since >= settings.drain().toNanos();
      return graceful.contains(server.addr()) && !(server.isDrain() && isOver);
    };
  }

  /**
   * Records when each server began to drain. After serf-handler restarts, the drain timeout starts
   * again.
   */
  private void rememberDraining(UpdatePlan plan) {
    Set<String> keys = new HashSet<>();
    plan.draining.forEach(server -> keys.add(server.key()));
    drainedSince.keySet().retainAll(keys);
    long now = nanoTime.getAsLong();
    keys.forEach(key -> drainedSince.putIfAbsent(key, now));
  }
}
