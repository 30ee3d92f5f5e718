package io.github.serfhandler.docker;

import com.google.errorprone.annotations.concurrent.GuardedBy;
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
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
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
import org.jspecify.annotations.Nullable;

/**
 * Follows the containers of a Docker daemon and registers their services. Thread-safe.
 *
 * <p>The thread {@code docker-events} reads the event stream, and deregisters a container that
 * stops without asking Docker anything. All other events are hints for the thread {@code docker},
 * which inspects the container. That thread also lists all containers after each connection and
 * periodically, so a missed event only causes a delay.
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
  private final WorkerThread inspector;
  private final Backoff reconnection = new Backoff(Duration.ofMillis(100), Duration.ofSeconds(1));

  /** Fires after each result of a request to Docker, because only those can start a problem. */
  private final Trigger results = new Trigger();

  @GuardedBy("this")
  private final ContainerRegistry registry;

  @GuardedBy("this")
  private @Nullable Host host;

  @GuardedBy("this")
  private final ContainerRuns runs;

  /** The containers that an event has named since their last inspection began. */
  @GuardedBy("this")
  private final Set<String> changed = new LinkedHashSet<>();

  /** The containers of the last listing that have not been inspected since. */
  @GuardedBy("this")
  private final Set<String> listed = new LinkedHashSet<>();

  /** The names of the containers of the last listing, by ID. */
  @GuardedBy("this")
  private Map<String, String> names = Map.of();

  /** The containers that do not ask to be registered. Labels and variables never change. */
  @GuardedBy("this")
  private final Set<String> unlabelled = new HashSet<>();

  /** Why the last inspection of a container failed, by ID. */
  @GuardedBy("this")
  private final Map<String, String> failures = new TreeMap<>();

  @GuardedBy("this")
  private boolean isConnected;

  /** Why there is no event stream; empty if there is one, or before the first attempt. */
  @GuardedBy("this")
  private String streamFailure = "";

  @GuardedBy("this")
  private String listFailure = "";

  @GuardedBy("this")
  private long nextListing;

  @GuardedBy("this")
  private long nextHealthReport;

  @GuardedBy("this")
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
    this.inspector = scheduler.worker(Activity.DOCKER);
    this.nextListing = scheduler.nanoTime();
    this.nextHealthReport = scheduler.nanoTime();
    this.socket = socket;
    this.engine = new DockerEngine(socket, timeout);
    this.areBridgesRouted = areBridgesRouted;
    this.registrar = registrar;
    this.listNanos = listInterval.toNanos();
    this.runs = new ContainerRuns(scheduler, state);
    this.registry = new ContainerRegistry(registrar, runs);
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

  synchronized void runOn(Host next) {
    if (!next.equals(host)) {
      host = next;
      listWithin(0);
      runs.start();
      events.start(this::follow, LOG);
      inspector.start(this::step, LOG);
    }
  }

  @GuardedBy("this")
  private void listWithin(long nanos) {
    long time = scheduler.nanoTime() + nanos;
    nextListing = time - nextListing < 0 ? time : nextListing;
    inspector.signal();
  }

  /** Reads the event stream until it fails, and returns the delay before the next attempt. */
  private long follow() throws InterruptedException {
    String failure = events.interruptibly(this::stream);
    synchronized (this) {
      if (streamFailure.isEmpty()) {
        LOG.log(Level.WARNING, unreachable(failure).toString());
      }
      isConnected = false;
      streamFailure = failure;
    }
    results.fire();
    return reconnection.next().toNanos();
  }

  private String stream() throws InterruptedException {
    try {
      engine.negotiate();
      engine.stream(this::received, this::missed);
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

  private synchronized void missed() {
    if (!isConnected) {
      LOG.log(Level.INFO, "following the containers of Docker at " + socket);
    }
    listWithin(isConnected ? RETRY_NANOS : 0);
    isConnected = true;
    streamFailure = "";
  }

  private synchronized void received(ContainerEvent event) {
    reconnection.reset();
    if (event.kind() == ContainerEvent.Kind.IRRELEVANT || unlabelled.contains(event.id())) {
      return;
    }
    if (runs.stops(event)) {
      registry.ended(event.id(), event.kind() == ContainerEvent.Kind.ENDED ? event.number() : 0);
    }
    if (changed.size() < MAX_PENDING) {
      changed.add(event.id());
      inspector.signal();
    } else {
      listWithin(0);
    }
  }

  /** Does one request's worth of work, and returns the nanoseconds until there is more. */
  private long step() throws InterruptedException {
    String id;
    boolean isEvent;
    synchronized (this) {
      if (!isConnected) {
        return WorkerThread.NEVER;
      }
      long now = scheduler.nanoTime();
      if (now - nextHealthReport >= 0 && listFailure.isEmpty()) {
        registry.reportHealth();
        nextHealthReport = now + HEALTH_NANOS;
      }
      isEvent = !changed.isEmpty();
      id = (isEvent ? changed : listed).stream().findFirst().orElse(null);
      if (id != null) {
        changed.remove(id);
        listed.remove(id);
      } else {
        removeStale();
        runs.save();
        if (nextListing - now > 0) {
          return runs.needsTimer() ? Math.min(nextListing - now, HEALTH_NANOS) : nextListing - now;
        }
        nextListing = now + listNanos;
      }
    }
    if (id == null) {
      list();
    } else {
      inspect(id, isEvent);
    }
    results.fire();
    return 0;
  }

  /** Removes what an earlier process has left, once all listed containers have been inspected. */
  @GuardedBy("this")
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

  @GuardedBy("this")
  private String name(String id) {
    return names.getOrDefault(id, SafeText.shorten(id, 15));
  }

  private void list() throws InterruptedException {
    try {
      Map<String, String> running = inspector.interruptibly(engine::running);
      synchronized (this) {
        names = new HashMap<>(running);
        listFailure = "";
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
    } catch (IOException e) {
      synchronized (this) {
        listFailure = "cannot list the containers: " + describe(e);
        listWithin(RETRY_NANOS);
      }
    }
  }

  private void inspect(String id, boolean isEvent) throws InterruptedException {
    try {
      Container container = inspector.interruptibly(() -> engine.container(id)).orElse(null);
      ContainerNetwork network =
          container != null && container.isRunning() && container.asksForRegistration()
              ? inspector.interruptibly(() ->
                  container
                      .network()
                      .completed(engine, areBridgesRouted, container.labelledNetworks()))
              : null;
      synchronized (this) {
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
    } catch (IOException e) {
      synchronized (this) {
        if (failures.put(id, describe(e)) == null) {
          listWithin(RETRY_NANOS);
        }
      }
    }
  }

  /** Returns the problems with Docker and with single containers. */
  public synchronized List<Problem> problems() {
    List<Problem> problems = new ArrayList<>(registry.problems());
    problems.addAll(runs.problems());
    String failure = streamFailure.isEmpty() ? listFailure : streamFailure;
    if (!failure.isEmpty()) {
      problems.add(unreachable(failure));
      return problems;
    }
    for (Map.Entry<String, String> one : failures.entrySet()) {
      String name = name(one.getKey());
      problems.add(
          Problem.warning(
                  ProblemCode.DOCKER_UNREACHABLE, "the container " + name + " cannot be inspected")
              .because(one.getValue())
              .fix("try docker inspect " + name + ", and see Docker's log")
              .naming(name));
    }
    return problems;
  }

  public Input problemChanges() {
    return results;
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
    WorkerThread.closeAll(List.of(events, inspector), TIMEOUT);
    ContainerRuns last;
    synchronized (this) {
      runs.save();
      last = runs;
    }
    last.close();
  }
}
