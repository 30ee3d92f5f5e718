package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Trust;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.KeyWatchers;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.rollout.Scenario.Registration;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.service.registry.SimulatedMonitor;
import io.github.serfhandler.util.Addresses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A node with the real {@link LocalServices}, {@link LocalReplica} and {@link NodeRollouts}. Its
 * reload command reports its progress as a watcher of the key, so that no file or program is
 * needed.
 */
final class ServingNode extends SimulatedNode {
  /** How long {@code undrain --wait} waits for the application. */
  private static final long UNDRAIN_TIMEOUT = 60 * SECOND;

  private static final Progress RELOADING = Progress.inProgress("the reload is running");

  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.rollout");

  final ServingCluster world;
  private final Scenario scenario;
  private final Path folder;
  final List<SimulatedProcess> processes = new ArrayList<>();
  private final ManagedFiles files;
  private Member member;
  private SimulatedMonitor monitor;
  private NodeRollouts rollouts;
  LocalReplica replica;

  /** Whether the key's file has the new content, with any version number. */
  boolean hasNewValue;

  private Progress reload = Progress.DONE;
  private long reloadedAt;

  ServingNode(int index, Scenario scenario, ServingCluster world, Path root) {
    super(
        scenario.hasLongNames
            ? ("node" + index + "-" + "x".repeat(63)).substring(0, 63)
            : "node" + index,
        IntStream.range(index, index + (index < scenario.nodes ? scenario.processes : 0))
            .mapToObj(i -> "service" + i % scenario.services)
            .toList(),
        SimulatedRollout.OLD,
        world.cluster);
    this.world = world;
    folder = root.resolve("node" + index);
    this.scenario = scenario;
    member =
        new Member(
            name,
            Objects.requireNonNull(
                Addresses.parse("10.0." + index / 250 + "." + (index % 250 + 1))),
            7946,
            Map.of("products", "shop", "zone", "zone" + index / scenario.services % scenario.zones),
            MemberStatus.ALIVE);
    KeyWatchers application =
        new KeyWatchers() {
          @Override
          public List<String> names(String key) {
            return services.isEmpty() ? List.of() : List.of("application");
          }

          @Override
          public Progress progress(String key) {
            return reload;
          }
        };
    files =
        ManagedFiles.start(
            Scheduler.SYSTEM,
            List.of(),
            List.of(),
            application,
            () -> 0,
            new FileStore(cluster.clock, notice -> {}),
            folder,
            LOG);
    for (int i = 0; i < services.size(); i++) {
      processes.add(new SimulatedProcess(this, i));
    }
    startDaemon(registry -> {});
    processes.forEach(SimulatedProcess::listen);
  }

  private void startDaemon(Consumer<LocalServices> restore) {
    monitor =
        new SimulatedMonitor(
            cluster.clock,
            () -> cluster.now,
            member.tags(),
            restore.andThen(registry ->
                registry.configure(
                    processes.stream()
                        .map(SimulatedProcess::definition)
                        .filter(LocalService::configured)
                        .toList())));
    LocalStore store =
        new LocalStore(
            folder,
            new FileStore(cluster.clock, notice -> {}),
            cluster.clock,
            ConfigStore.DEFAULT_HISTORY,
            notice -> {});
    replica = new LocalReplica(store, Trust.EVERYONE, update -> Optional.empty());
    replica.addListener(
        new Replica.Listener() {
          @Override
          public void changed(Key key, Version version) {
            if (key.equals(KEY) && version.hasContentOf(SimulatedRollout.NEW) != hasNewValue) {
              load(!hasNewValue);
            }
          }
        });
    NodeEffects effects = new NodeEffects(files, key -> !services.isEmpty(), monitor.services);
    rollouts =
        uninterrupted(
            () -> new NodeRollouts(cluster.scheduler, replica, effects, Duration.ZERO, LOG));
    rollouts.onChange((key, text) -> cluster.trace.accept(name + " records: " + text));
    replica.rollouts(rollouts);
    rollouts.start();
  }

  private interface Task<T> {
    T run() throws InterruptedException;
  }

  private static <T> T uninterrupted(Task<T> task) {
    try {
      return task.run();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  LocalServices registry() {
    return monitor.services;
  }

  void register(LocalService service) {
    register(service, registry());
  }

  private void register(LocalService service, LocalServices registry) {
    if (scenario.registration == Registration.CONTAINER && services.contains(service.name())) {
      boolean unused = registry.registrar().registerContainer(service, /* ownsPort= */ true);
    } else {
      registry.registrar().register(service, Owner.TRUSTED);
    }
  }

  /** Returns the process that accepts connections at a port; null if there is none. */
  @Nullable SimulatedProcess at(int port) {
    for (SimulatedProcess one : processes) {
      if (one.isUp && one.port == port) {
        return one;
      }
    }
    return null;
  }

  @Override
  Member member() {
    return member;
  }

  @Override
  boolean isTrying() {
    return replica.store().staged(KEY).filter(one -> !one.isReturned()).isPresent();
  }

  @Override
  Optional<byte[]> respond(BatchQuery query, byte[] payload) {
    byte[] response = uninterrupted(() -> replica.answerBatch(payload, name));
    if (hasNewValue && cluster.tried.add(this)) {
      lastBatch = query.batch();
      world.onFirstStaging.accept(this);
    }
    return Optional.of(response).filter(bytes -> bytes.length > 0);
  }

  @Override
  void publish(Version version) {
    Update update =
        version.hasContentOf(SimulatedRollout.NEW)
            ? SimulatedPublisher.NEW
            : SimulatedPublisher.OLD;
    var unused = uninterrupted(() -> replica.apply(update.withNumber(version.number()), "event"));
  }

  private void load(boolean isNew) {
    hasNewValue = isNew;
    cluster.trace.accept(name + " gets the " + (isNew ? "new" : "old") + " value");
    if (processes.isEmpty()) {
      return;
    }
    Runnable load = () -> processes.forEach(one -> one.load(isNew));
    switch (scenario.reading) {
      case RELOAD, WATCHER -> load.run();
      case SELF_RESTART -> cluster.at(cluster.now + scenario.selfRestartDelay * SECOND, load);
      case RELOAD_WITH_DRAIN -> {
        reload = RELOADING;
        reloadedAt = cluster.now + 2 * SECOND;
        registry().drainer().drain(LocalServices.ALL, "", Owner.OPERATOR);
        cluster.at(reloadedAt, load);
      }
    }
  }

  @Override
  void tick() {
    processes.forEach(SimulatedProcess::heartbeat);
    monitor.isFailing = world.failsChecks();
    Map<String, String> tags = monitor.step(port -> at(port) != null);
    if (!tags.equals(member.tags())) {
      member = new Member(name, member.addr(), member.port(), tags, MemberStatus.ALIVE);
      cluster.trace.accept(name + " announces " + new TreeMap<>(tags));
    }
    if (reload.equals(RELOADING) && cluster.now > reloadedAt) {
      undrain();
    }
  }

  /** Ends the reload command, whose result is left to the health gate. */
  private void undrain() {
    if (registry().drainer().isNodeDrained()) {
      registry().drainer().undrain(LocalServices.ALL);
    }
    if (processes.stream().allMatch(one -> one.isUp)
        || cluster.now - reloadedAt > UNDRAIN_TIMEOUT) {
      reload = Progress.DONE;
    }
  }

  /** Shuts the machine down for good. */
  void leave() {
    cluster.trace.accept(name + " leaves");
    processes.forEach(one -> one.stop(/* isCrash= */ false));
    member = new Member(name, member.addr(), member.port(), member.tags(), MemberStatus.LEFT);
    hasLeft = true;
    stop();
  }

  @Override
  void stop() {
    super.stop();
    rollouts.close();
  }

  /** Starts only the daemon again. The applications have kept running. */
  @Override
  void start() {
    if (hasLeft) {
      return;
    }
    isUp = true;
    rollouts.close();
    backends.forEach(SimulatedBalancer::forget);
    watches = new UpdateWatches();
    LocalServices last = registry();
    startDaemon(next -> {
      last.services().stream()
          .map(ServiceState::service)
          .filter(one -> !one.configured())
          .forEach(one -> register(one, next));
      if (last.drainer().isNodeDrained()) {
        next.drainer().drain(LocalServices.ALL, "", Owner.OPERATOR);
      }
    });
  }

  void close() {
    rollouts.close();
    files.close();
  }
}
