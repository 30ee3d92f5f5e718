package io.github.serfhandler.docker;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.docker.ContainerServices.Host;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.service.registry.Registrar;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Follows the containers of a Docker daemon and registers their services. Thread-safe.
 *
 * <p>A {@link Loop} owns the state, and never waits for Docker. The thread {@code docker-events}
 * passes the events to it, and the loop deregisters a container that stops without asking Docker
 * anything. All other events are hints to inspect the container. A second loop sends those
 * requests, one at a time. It also lists all containers after each connection and periodically, so
 * a missed event only causes a delay.
 */
public final class ContainerWatcher implements SnapshotListener, AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.docker");
  private static final Duration LIST_INTERVAL = Duration.ofSeconds(30);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final long HEALTH_NANOS = Duration.ofSeconds(3).toNanos();

  /** The delay of the next listing after a failure, or after a start without published ports. */
  private static final long RETRY_NANOS = Duration.ofSeconds(2).toNanos();

  /** With more containers waiting for inspection, events only trigger a listing. */
  private static final int MAX_PENDING = 10_000;

  private final Scheduler scheduler;
  private final Path socket;
  private final DockerEngine engine;
  private final boolean areBridgesRouted;
  private final Registrar registrar;
  private final long listNanos;
  private final WorkerThread events;
  private final Loop loop;
  private final Loop requests;
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());
  private volatile @Nullable Host host;

  /** Confined to the thread that reads the events. */
  private final Backoff reconnection = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(1));

  // The following fields are confined to the loop.
  private final ContainerRegistry registry;
  private final ContainerRuns runs;

  /** The containers that an event has named since their last inspection began. */
  private final Set<String> changed = new LinkedHashSet<>();

  /** The containers of the last listing that have not been inspected since. */
  private final Set<String> listed = new LinkedHashSet<>();

  /** The names of the containers of the last listing, by ID. */
  private Map<String, String> names = Map.of();

  /** The containers that do not ask to be registered. Labels and variables never change. */
  private final Set<String> unlabelled = new HashSet<>();

  /** Why the last inspection of a container failed, by ID. */
  private final Map<String, String> failures = new TreeMap<>();

  /** Why there is no event stream; null if there is one, or before the first attempt. */
  private @Nullable Problem streamFailure;

  private @Nullable Problem listFailure;
  private boolean isConnected;
  private boolean isRequesting;
  private long nextListing;
  private long nextHealthReport;
  private boolean hasNewListing;

  /**
   * Creates a watcher, which starts when the node's address and products are known.
   *
   * @param areBridgesRouted whether clients can reach the addresses on Docker's bridges
   */
  public ContainerWatcher(
      Scheduler scheduler,
      Path socket,
      boolean areBridgesRouted,
      Registrar registrar,
      StateFile state) {
    this(scheduler, socket, areBridgesRouted, registrar, state, LIST_INTERVAL, TIMEOUT);
  }

  ContainerWatcher(
      Scheduler scheduler,
      Path socket,
      boolean areBridgesRouted,
      Registrar registrar,
      StateFile state,
      Duration listInterval,
      Duration timeout) {
    this.scheduler = scheduler;
    this.events = scheduler.worker(Activity.DOCKER_EVENTS);
    this.loop = scheduler.loop(Activity.DOCKER, LOG);
    this.requests = scheduler.loop(Activity.DOCKER, LOG);
    this.nextListing = scheduler.nanoTime();
    this.nextHealthReport = scheduler.nanoTime();
    this.socket = socket;
    this.engine = new DockerEngine(socket, timeout);
    this.areBridgesRouted = areBridgesRouted;
    this.registrar = registrar;
    this.listNanos = listInterval.toNanos();
    this.runs = new ContainerRuns(scheduler, state);
    this.registry = new ContainerRegistry(registrar, runs);
    loop.start(this::step);
  }

  @Override
  public void read(Snapshot next) {
    String self = next.self();
    InetAddress address = next.node(self).map(Node::addr).orElse(null);
    Optional<Set<String>> products = registrar.ownProducts();
    if (address != null && products.isPresent()) {
      runOn(new Host(self, address, products.get(), next.catalog().nodes().size() > 1));
    }
  }

  void runOn(Host next) {
    if (!next.equals(host)) {
      host = next;
      runs.start();
      loop.post(() -> listWithin(0));
      requests.start(() -> WorkerThread.NEVER);
      events.start(this::follow, LOG);
    }
  }

  private void listWithin(long nanos) {
    long time = scheduler.nanoTime() + nanos;
    nextListing = time - nextListing < 0 ? time : nextListing;
  }

  /** Reads the event stream until it fails, and returns the delay before the next attempt. */
  private long follow() throws InterruptedException {
    Problem failure = unreachable(events.interruptibly(this::stream));
    loop.post(() -> {
      if (streamFailure == null) {
        LOG.log(Level.WARNING, failure.toString());
      }
      isConnected = false;
      streamFailure = failure;
    });
    return reconnection.next().toNanos();
  }

  private String stream() throws InterruptedException {
    try {
      engine.negotiate();
      engine.stream(this::received, () -> await(this::missed));
      return "the event stream has ended";
    } catch (IOException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      return describe(e);
    }
  }

  private static String describe(IOException failure) {
    return SafeText.escape(String.valueOf(failure.getMessage()));
  }

  /** Runs a task on the loop and waits for it, so that a flood of events cannot fill the queue. */
  void await(Runnable task) {
    try {
      boolean unused =
          loop.call(() -> {
            task.run();
            return true;
          });
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The next read of the stream fails.
    } catch (RejectedExecutionException e) {
      // This watcher is closed.
    }
  }

  private void missed() {
    if (!isConnected) {
      LOG.log(Level.INFO, "following the containers of Docker at " + socket);
    }
    listWithin(isConnected ? RETRY_NANOS : 0);
    isConnected = true;
    streamFailure = null;
  }

  private void received(ContainerEvent event) {
    reconnection.reset();
    if (event.kind() != ContainerEvent.Kind.IRRELEVANT) {
      await(() -> apply(event));
    }
  }

  private void apply(ContainerEvent event) {
    if (unlabelled.contains(event.id())) {
      return;
    }
    if (runs.stops(event)) {
      registry.ended(event.id(), event.kind() == ContainerEvent.Kind.ENDED ? event.number() : 0);
    }
    if (changed.size() < MAX_PENDING) {
      changed.add(event.id());
    } else {
      listWithin(0);
    }
  }

  private long step() {
    long wait = isConnected && !isRequesting ? startRequest() : WorkerThread.NEVER;
    problems.set(findProblems());
    return wait;
  }

  /** Starts the next request if one is due, and returns the nanoseconds until the next call. */
  private long startRequest() {
    long now = scheduler.nanoTime();
    if (now - nextHealthReport >= 0 && listFailure == null) {
      registry.reportHealth();
      nextHealthReport = now + HEALTH_NANOS;
    }
    boolean isEvent = !changed.isEmpty();
    String id = (isEvent ? changed : listed).stream().findFirst().orElse(null);
    if (id != null) {
      changed.remove(id);
      listed.remove(id);
      return request(() -> inspect(id, isEvent));
    }
    removeStale();
    runs.save();
    if (nextListing - now > 0) {
      return runs.needsTimer() ? Math.min(nextListing - now, HEALTH_NANOS) : nextListing - now;
    }
    nextListing = now + listNanos;
    return request(this::list);
  }

  private long request(Loop.Message request) {
    isRequesting =
        requests.post(() -> {
          try {
            request.run();
          } finally {
            loop.post(() -> isRequesting = false);
          }
        });
    return WorkerThread.NEVER;
  }

  /** Removes what an earlier process has left, once all listed containers have been inspected. */
  private void removeStale() {
    Host node = host;
    if (hasNewListing && node != null) {
      hasNewListing = false;
      List<String> unknown = new ArrayList<>();
      for (String id : failures.keySet()) {
        unknown.add(node.idPrefix(name(id)));
      }
      registry.removeStale(unknown);
    }
  }

  private String name(String id) {
    return names.getOrDefault(id, SafeText.shorten(id, 15));
  }

  /** Runs on the loop of the requests. */
  private void list() throws InterruptedException {
    try {
      Map<String, String> running = requests.interruptibly(engine::running);
      loop.post(() -> listed(running));
    } catch (IOException e) {
      Problem failure = unreachable("cannot list the containers: " + describe(e));
      loop.post(() -> {
        listFailure = failure;
        listWithin(RETRY_NANOS);
      });
    }
  }

  private void listed(Map<String, String> running) {
    names = new HashMap<>(running);
    listFailure = null;
    hasNewListing = true;
    runs.listed(running.keySet());
    changed.addAll(runs.crashed()); // Their removal may have been missed.
    unlabelled.retainAll(running.keySet());
    failures.keySet().retainAll(running.keySet());
    for (String id : registry.ids()) {
      if (!running.containsKey(id)) {
        registry.remove(id);
      }
    }
    listed.addAll(running.keySet());
    listed.removeAll(unlabelled);
  }

  /** Runs on the loop of the requests. */
  private void inspect(String id, boolean isEvent) throws InterruptedException {
    try {
      Container container = requests.interruptibly(() -> engine.container(id)).orElse(null);
      ContainerNetwork network =
          container != null && container.isRunning() && container.asksForRegistration()
              ? requests.interruptibly(() ->
                  container
                      .network()
                      .completed(engine, areBridgesRouted, container.labelledNetworks()))
              : null;
      loop.post(() -> inspected(id, container, network, isEvent));
    } catch (IOException e) {
      loop.post(() -> {
        if (failures.put(id, describe(e)) == null) {
          listWithin(RETRY_NANOS);
        }
      });
    }
  }

  private void inspected(
      String id,
      @Nullable Container container,
      @Nullable ContainerNetwork network,
      boolean isEvent) {
    failures.remove(id);
    if (container == null) {
      runs.forget(id);
    } else if (container.asksForRegistration()) {
      runs.inspected(id, container); // In a fast crash loop, events overtake every result.
    }
    Host node = host;
    if (changed.contains(id)) {
      return; // An event has overtaken the result.
    } else if (container != null && network != null && node != null && !runs.isStopping(id)) {
      ContainerServices wanted = ContainerServices.of(container, network, node);
      registry.update(id, container, wanted);
      if (isEvent && wanted.services.isEmpty()) {
        listWithin(RETRY_NANOS); // Some engines publish the ports only after the start.
      }
    } else if (container != null && !container.asksForRegistration()) {
      unlabelled.add(id);
    } else {
      registry.ended(id, container == null ? 0 : container.exitStatus());
    }
  }

  /** Returns the problems with Docker and with single containers. */
  public List<Problem> problems() {
    return problems.get();
  }

  /** Call it on the loop. */
  List<Problem> findProblems() {
    List<Problem> found = new ArrayList<>(registry.problems());
    found.addAll(runs.problems());
    Problem failure = streamFailure == null ? listFailure : streamFailure;
    if (failure != null) {
      found.add(failure);
      return List.copyOf(found);
    }
    for (Map.Entry<String, String> one : failures.entrySet()) {
      String name = name(one.getKey());
      found.add(
          Problem.warning(
                  ProblemCode.DOCKER_UNREACHABLE, "the container " + name + " cannot be inspected")
              .because(one.getValue())
              .fix("try docker inspect " + name + ", and see Docker's log")
              .naming(name));
    }
    return List.copyOf(found);
  }

  public Input problemChanges() {
    return problems;
  }

  private Problem unreachable(String reason) {
    boolean isDenied = Files.exists(socket) && !Files.isWritable(socket);
    return Problem.warning(
            ProblemCode.DOCKER_UNREACHABLE,
            "Docker does not respond, so changes of containers are not noticed")
        .because(socket + ": " + reason)
        .fix(
            isDenied
                ? "add the user %s to the socket's group, and restart serf-handler"
                    .formatted(System.getProperty("user.name"))
                : "start Docker, or correct the setting docker.socket")
        .naming(socket.toString());
  }

  /** Stops following the containers. Their services stay registered. */
  @Override
  public void close() {
    requests.close();
    WorkerThread.closeAll(List.of(events), TIMEOUT);
    await(() -> {
      isConnected = false;
      runs.save();
    });
    loop.close();
    runs.close();
  }
}
