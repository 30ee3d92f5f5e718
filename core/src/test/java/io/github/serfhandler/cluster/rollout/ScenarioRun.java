package io.github.serfhandler.cluster.rollout;

import static io.github.serfhandler.cluster.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.cluster.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.cluster.rollout.Scenario.Disturbance;
import io.github.serfhandler.cluster.rollout.Scenario.Fault;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.antientropy.Gossip;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.discovery.SimulatedDiscovery;
import io.github.serfhandler.haproxy.traffic.AcceptedEffects;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.json.JsonObject;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a {@link Scenario} in a {@link SimulatedRollout}, and records what the clients experience.
 * The first nodes also run the load balancers. Services are announced in tags, and consumers
 * confirm all reachability.
 */
final class ScenarioRun {
  static final String CALLED = "service0";
  private static final String CALLER = "service1";
  private static final long BEGIN = 90 * SECOND;
  private static final long LIMIT = 7200 * SECOND;

  /** How long HAProxy's retries bridge the lack of an instance. */
  private static final int RETRY_SECONDS = 3;

  /** The number of harmed requests at which a fault of requests has shown. */
  private static final int NOTICEABLE = 10;

  /** The time for a check or a sample, and for the query that carries its result. */
  private static final long NOTICE = 5 * SECOND;

  /**
   * The outcome of a run.
   *
   * @param failure why the value was not published; empty if it was
   * @param hasShown whether the fault showed before the last batch ended
   * @param harmedBatches the number of batches with a process that the value harms
   * @param outage the first time that a service on several nodes had no instance; empty if never
   */
  record Result(
      Scenario scenario,
      String failure,
      long seconds,
      boolean hasShown,
      long harmedBatches,
      String outage,
      long requests,
      long failed,
      long ejected) {
    boolean isPublished() {
      return failure.isEmpty();
    }

    @Override
    public String toString() {
      return "%s => %s after %d s; %d batches harmed, %d nodes ejected, %d of %d requests failed; %s"
          .formatted(
              scenario,
              isPublished() ? "published" : failure,
              seconds,
              harmedBatches,
              ejected,
              failed,
              requests,
              outage.isEmpty() ? "no outage" : outage);
    }
  }

  private record Proxy(SimulatedDiscovery discovery, Map<String, SimulatedBalancer> backends) {}

  private final Scenario scenario;
  private final SimulatedRollout cluster;
  private final SimulatedHost host;
  private final List<ServingNode> nodes = new ArrayList<>();
  private final Map<String, ServingNode> byName = new HashMap<>();
  private final Map<String, List<SimulatedProcess>> services = new TreeMap<>();
  private final List<Proxy> proxies = new ArrayList<>();
  private Catalog catalog = Catalog.EMPTY;
  private double sharedErrors;
  private double callerErrors;
  private double harmed;
  private long shownAt = LIMIT;
  private String outage = "";
  private boolean isCoordinatorKilled;

  /** Runs a scenario. The folder stays empty. */
  static Result of(Scenario scenario, Path folder, Consumer<String> trace) {
    ScenarioRun run = new ScenarioRun(scenario, folder, trace);
    try {
      return run.update();
    } catch (InterruptedException | RuntimeException | AssertionError e) {
      throw new AssertionError(scenario + " => " + e, e);
    } finally {
      run.nodes.forEach(ServingNode::close);
    }
  }

  private ScenarioRun(Scenario scenario, Path folder, Consumer<String> trace) {
    this.scenario = scenario;
    cluster = new SimulatedRollout(0, scenario.services, scenario.seed);
    cluster.trace = line -> trace.accept((cluster.now - BEGIN) / 1_000_000 + " ms: " + line);
    for (int i = 0; i < scenario.nodes; i++) {
      ServingNode node = new ServingNode(i, scenario, cluster, folder);
      cluster.add(node);
      nodes.add(node);
      byName.put(node.name, node);
      node.processes.forEach(
          one -> services.computeIfAbsent(one.service, first -> new ArrayList<>()).add(one));
    }
    host = new SimulatedHost(nodes.get(0).name, cluster);
    host.usesGossip = true;
    ZonePreference zones =
        scenario.zones > 1
            ? new ZonePreference(Set.of(ZonePreference.ALL), 1)
            : ZonePreference.NONE;
    for (ServingNode node : nodes.subList(0, scenario.balancers)) {
      Map<String, SimulatedBalancer> backends = new TreeMap<>();
      services.keySet().forEach(service -> backends.put(service, backend(service)));
      node.backends.addAll(backends.values());
      proxies.add(
          new Proxy(
              new SimulatedDiscovery(node.name, zones, folder, cluster.clock, () -> cluster.now),
              backends));
    }
  }

  private SimulatedBalancer backend(String service) {
    SimulatedBalancer backend = new SimulatedBalancer("shop/" + service, cluster.random.split());
    backend.rate =
        scenario.rate * Objects.requireNonNull(services.get(service)).size() / scenario.balancers;
    backend.isPoisson = true;
    backend.accepts = i -> process(backend.instance(i)) != null;
    IntFunction<SimulatedProcess> process =
        i -> Objects.requireNonNull(process(backend.instance(i)));
    backend.errors = i -> errors(process.apply(i));
    backend.rejections =
        i -> process.apply(i).fault == Fault.UNAUTHORIZED ? 1 : scenario.rejections;
    backend.hangs = i -> process.apply(i).fault == Fault.HALF_HANG ? 0.5 : 0;
    backend.delays = i -> scenario.longPolls;
    backend.latency = i -> process.apply(i).latency();
    return backend;
  }

  private @Nullable SimulatedProcess process(Instance instance) {
    return Objects.requireNonNull(byName.get(instance.node())).at(instance.port());
  }

  private double errors(SimulatedProcess process) {
    double own =
        process.isFailing || process.fault == Fault.ALL_ERRORS
            ? 1
            : process.fault == Fault.FEW_ERRORS ? scenario.fewErrors : 0;
    double called = scenario.hasCaller && process.service.equals(CALLER) ? callerErrors : 0;
    return Math.min(1, own + called + scenario.errors + sharedErrors);
  }

  /** Serves the requests of the last second, and updates the load balancers. */
  private void serve() {
    catalog = catalog.update(host.members());
    for (Proxy proxy : proxies) {
      Set<InetSocketAddress> impaired = new HashSet<>();
      for (SimulatedBalancer backend : proxy.backends.values()) {
        backend.runTo(cluster.now);
        backend.impaired().forEach(one -> impaired.add(one.endpoint()));
      }
      View view = proxy.discovery.view(catalog, impaired);
      proxy.backends.forEach((service, backend) -> backend.route(view.instances("shop", service)));
    }
    services.forEach(this::judge);
    cluster.at(cluster.now + SECOND, this::serve);
  }

  private void judge(String service, List<SimulatedProcess> processes) {
    boolean isOut = processes.stream().noneMatch(one -> one.isUp);
    double requests = 0;
    double unusable = 0;
    for (Proxy proxy : proxies) {
      SimulatedBalancer backend = Objects.requireNonNull(proxy.backends.get(service));
      isOut |= cluster.now - backend.servedAt > (RETRY_SECONDS + 1) * SECOND;
      for (Map.Entry<Instance, Integer> sent : backend.takeRequests().entrySet()) {
        SimulatedProcess process = process(sent.getKey());
        if (process != null) {
          requests += sent.getValue();
          unusable +=
              sent.getValue() * (process.fault == Fault.CALLER_ERRORS ? 1 : errors(process));
          harmed += sent.getValue() * harm(process.fault);
        }
      }
    }
    if (service.equals(CALLED)) {
      callerErrors = isOut ? 1 : unusable / Math.max(1, requests);
    }
    if (harmed >= NOTICEABLE || processes.stream().anyMatch(one -> one.fault.stopsProcess())) {
      shownAt = Math.min(shownAt, cluster.now);
    }
    if (isOut && outage.isEmpty() && cluster.now > BEGIN && processes.size() > 1) {
      outage = service + " had no instance at " + (cluster.now - BEGIN) / SECOND + " s";
    }
  }

  /** Returns the share of the requests that a fault harms. */
  private double harm(Fault fault) {
    return switch (fault) {
      case NONE -> 0;
      case FEW_ERRORS -> scenario.fewErrors;
      case HALF_HANG -> 0.5;
      default -> 1;
    };
  }

  private void schedule(Disturbance disturbance) {
    long time =
        switch (disturbance) {
          case MESSAGE_LOSS, DEAD_INSTANCE, FAILING_INSTANCE -> BEGIN / 3;
          default -> BEGIN + cluster.random.nextLong(3 * (scenario.start + 12) * SECOND);
        };
    cluster.at(time, () -> disturb(disturbance));
  }

  private void disturb(Disturbance disturbance) {
    List<ServingNode> staged = nodes.stream().filter(SimulatedNode::isTrying).toList();
    List<ServingNode> targets = staged.isEmpty() || cluster.random.nextInt(3) == 0 ? nodes : staged;
    ServingNode node = targets.get(cluster.random.nextInt(targets.size()));
    SimulatedProcess process = node.processes.get(0);
    cluster.trace.accept(disturbance + " " + node.name);
    switch (disturbance) {
      case MESSAGE_LOSS -> cluster.gossip = new Gossip(0.1, 0);
      case COORDINATOR_RESTART -> isCoordinatorKilled = true;
      case BALANCER_RELOAD -> backends().forEach(SimulatedBalancer::reload);
      case FAILING_INSTANCE -> process.isFailing = true;
      case DEAD_INSTANCE -> {
        process.isDead = true;
        process.stop(/* isCrash= */ true);
      }
      case DAEMON_RESTART -> {
        node.stop();
        cluster.at(cluster.now + 2 * SECOND, node::start);
      }
      case SHARED_ERRORS -> {
        sharedErrors = 0.3;
        cluster.at(cluster.now + 3 * SECOND, () -> sharedErrors = 0);
      }
    }
  }

  private Stream<SimulatedBalancer> backends() {
    return proxies.stream().flatMap(proxy -> proxy.backends.values().stream());
  }

  private Result update() throws InterruptedException {
    scenario.disturbances.forEach(this::schedule);
    cluster.at(SECOND, this::serve);
    cluster.runTo(BEGIN);
    backends().forEach(SimulatedBalancer::resetTotals);
    RolloutCoordinator coordinator = coordinator();
    for (Optional<Duration> pause = coordinator.step();
        pause.isPresent();
        pause = coordinator.step()) {
      assertThat(cluster.now).as("the time of an update that has not ended").isLessThan(LIMIT);
      cluster.runTo(cluster.now + pause.get().toNanos());
      // An operator repeats the command, unless it has already reported a failure.
      if (isCoordinatorKilled && coordinator.rollout().failure().isEmpty()) {
        isCoordinatorKilled = false;
        cluster.runTo(cluster.now + 15 * SECOND);
        coordinator = coordinator();
      }
    }
    long end = cluster.now;
    long harmedBatches =
        nodes.stream()
            .filter(cluster.tried::contains)
            .filter(node -> node.processes.stream().anyMatch(one -> one.weakness != Fault.NONE))
            .map(node -> node.lastBatch)
            .distinct()
            .count();
    Optional<String> failure = coordinator.rollout().failure();
    if (failure.isEmpty()) {
      cluster.publishAtOnce(coordinator.update().version());
      cluster.runTo(end + 15 * SECOND); // Nodes that were skipped restart now.
    }
    return new Result(
        scenario,
        failure.orElse(""),
        (end - BEGIN) / SECOND,
        shownAt + NOTICE <= end,
        harmedBatches,
        outage,
        backends().mapToLong(one -> one.sent).sum(),
        backends().mapToLong(one -> one.failed).sum(),
        backends().flatMap(one -> one.everEjected.stream()).distinct().count());
  }

  private RolloutCoordinator coordinator() {
    return RolloutCoordinator.of(
        host,
        new RolloutCoordinator.Options(
            Rollout.SOAK,
            Rollout.TIMEOUT,
            Publisher.Limits.DEFAULT,
            Optional.empty(),
            List.of(),
            AcceptedEffects.parse(scenario.accepted)),
        new RolloutCoordinator.Observer() {},
        Update.of(
            KEY, SimulatedRollout.NEW.number(), JsonObject.builder().put("v", "new").build()));
  }
}
