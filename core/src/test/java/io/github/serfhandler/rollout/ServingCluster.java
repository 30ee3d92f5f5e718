package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.discovery.SimulatedDiscovery;
import io.github.serfhandler.haproxy.traffic.SimulatedApplication.Outcome;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.haproxy.traffic.SimulatedClients.Peak;
import io.github.serfhandler.rollout.Scenario.Mix;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The nodes, load balancers and clients of a {@link Scenario}. Services are announced in tags, and
 * consumers confirm all reachability. The first load balancer's node coordinates updates.
 */
final class ServingCluster implements AutoCloseable {
  static final String CALLED = "service0";
  private static final String CALLER = "service1";

  /** The stores are kept in memory where possible, because they sync each write. */
  private static final Path MEMORY = Path.of("/dev/shm");

  final Scenario scenario;
  final SimulatedRollout cluster;
  final SimulatedHost host;
  final List<ServingNode> nodes = new ArrayList<>();
  final ServingNode coordinator;
  final List<ServiceClients> services = new ArrayList<>();

  Consumer<ServingNode> onFirstStaging = node -> {};
  Mix mix;
  boolean isOldBroken;
  boolean isDependencyDown;
  double sharedErrors;

  /** The requests that the old value would have served better than the new one did. */
  long harmed;

  /** The successful responses of the last second that the calling service cannot use. */
  long unusable;

  /** When the new value first stopped a process. */
  long firstStop = Long.MAX_VALUE;

  private final Path folder;
  private final Map<String, ServingNode> byName = new HashMap<>();
  private final Map<String, List<SimulatedProcess>> processes = new TreeMap<>();
  private final List<SimulatedDiscovery> discoveries = new ArrayList<>();
  private final NavigableMap<Long, Long> harmedByTime = new TreeMap<>();
  private double callerErrors;

  ServingCluster(Scenario scenario, List<Peak> peaks) throws IOException {
    this.scenario = scenario;
    mix = scenario.mix;
    folder =
        Files.isWritable(MEMORY)
            ? Files.createTempDirectory(MEMORY, "scenario")
            : Files.createTempDirectory("scenario");
    cluster = new SimulatedRollout(0, scenario.services, scenario.seed);
    int firstBalancer = scenario.hasSeparateBalancers ? scenario.nodes : 0;
    for (int i = 0; i < Math.max(scenario.nodes, firstBalancer + scenario.balancers); i++) {
      ServingNode node = new ServingNode(i, scenario, this, folder);
      cluster.add(node);
      nodes.add(node);
      byName.put(node.name, node);
      node.processes.forEach(
          one -> processes.computeIfAbsent(one.service, first -> new ArrayList<>()).add(one));
    }
    coordinator = nodes.get(firstBalancer);
    host = new SimulatedHost(coordinator.name, cluster);
    host.usesGossip = true;
    addBalancers(nodes.subList(firstBalancer, firstBalancer + scenario.balancers), peaks);
    cluster.at(SECOND, this::serve);
  }

  private void addBalancers(List<ServingNode> balancers, List<Peak> peaks) {
    ZonePreference zones =
        scenario.zones > 1
            ? new ZonePreference(Set.of(ZonePreference.ALL), 1)
            : ZonePreference.NONE;
    for (ServingNode node : balancers) {
      discoveries.add(
          new SimulatedDiscovery(node.name, zones, folder, cluster.clock, () -> cluster.now));
    }
    processes.forEach((service, all) -> {
      List<SimulatedBalancer> backends =
          balancers.stream().map(node -> addBackend(node, service)).toList();
      services.add(new ServiceClients(service, all.size(), backends, scenario, peaks, cluster));
    });
  }

  private SimulatedBalancer addBackend(ServingNode node, String service) {
    SimulatedBalancer backend =
        new SimulatedBalancer(cluster, 0, "shop/" + service, cluster.random.split());
    backend.balance = scenario.balance;
    if (scenario.cookieSeconds > 0) {
      backend.hasCookies = true;
      backend.sessionSeconds = scenario.cookieSeconds;
    }
    backend.accepts = i -> process(backend.instance(i)) != null;
    backend.applications = i -> Objects.requireNonNull(process(backend.instance(i)));
    backend.forget();
    node.backends.add(backend);
    return backend;
  }

  private @Nullable SimulatedProcess process(Instance instance) {
    return Objects.requireNonNull(byName.get(instance.node())).at(instance.port());
  }

  /** Returns the share of a service's requests that fail because of something that it calls. */
  double dependencyErrors(String service) {
    return sharedErrors
        + (isDependencyDown ? scenario.dependencyErrors : 0)
        + (scenario.hasCaller && service.equals(CALLER) ? callerErrors : 0);
  }

  /** Returns what the old value makes of a request that a correct one gives the usual outcome. */
  Outcome oldOutcome(Outcome usual, double chance) {
    if (isOldBroken && chance < scenario.oldErrors) {
      return Outcome.FAILED;
    }
    return scenario.oldIsCached && usual == Outcome.OK ? Outcome.REDIRECT : usual;
  }

  void portChanged() {
    services.forEach(one -> one.backends.forEach(SimulatedBalancer::checkPorts));
  }

  boolean failsChecks() {
    return isDependencyDown && scenario.checksUseDependency;
  }

  /** Makes all processes behave as they do after a long time with a value. */
  void settle(boolean isNew) {
    isOldBroken = scenario.beginsInOutage();
    nodes.forEach(node -> node.processes.forEach(one -> one.settle(isNew)));
  }

  /** Judges the requests of the last second, and updates the load balancers. */
  private void serve() {
    for (ServiceClients one : services) {
      one.step();
      if (one.service.equals(CALLED) && one.sent > 0) {
        callerErrors = 1 - (double) (one.served - unusable) / one.sent;
      }
      if (Objects.requireNonNull(processes.get(one.service)).stream().noneMatch(it -> it.isUp)) {
        one.recordOutage();
      }
    }
    unusable = 0;
    harmedByTime.put(cluster.now, harmed);
    Catalog catalog = host.catalog();
    for (int i = 0; i < discoveries.size(); i++) {
      route(i, catalog);
    }
    cluster.at(cluster.now + SECOND, this::serve);
  }

  private void route(int balancer, Catalog catalog) {
    Set<InetSocketAddress> impaired = new HashSet<>();
    for (ServiceClients one : services) {
      one.backends.get(balancer).impaired().forEach(it -> impaired.add(it.endpoint()));
    }
    View view = discoveries.get(balancer).view(catalog, impaired);
    services.forEach(one -> one.backends.get(balancer).route(view.instances("shop", one.service)));
  }

  long harmedUntil(long time) {
    return Objects.requireNonNull(harmedByTime.floorEntry(time)).getValue();
  }

  long sent() {
    return services.stream().mapToLong(one -> one.clients.sent).sum();
  }

  long served() {
    return services.stream().mapToLong(one -> one.clients.served).sum();
  }

  @Override
  public void close() throws IOException {
    nodes.forEach(ServingNode::close);
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
