package io.github.serfhandler.cluster.rollout;

import static io.github.serfhandler.cluster.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.cluster.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.rollout.RolloutParticipant.Effects;
import io.github.serfhandler.cluster.rollout.Scenario.Registration;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.managed.KeyWatchers;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceState;
import io.github.serfhandler.service.registry.SimulatedMonitor;
import io.github.serfhandler.util.Addresses;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A node whose health is judged by the real {@link LocalServices} and {@link NodeEffects}. Its
 * reload command reports its progress as a watcher of the key, so that no file or program is
 * needed.
 */
final class ServingNode extends SimulatedNode {
  /** How long {@code undrain --wait} waits for the application. */
  private static final long UNDRAIN_TIMEOUT = 60 * SECOND;

  private static final Progress RELOADING = Progress.inProgress("the reload is running");

  final Scenario scenario;
  final List<SimulatedProcess> processes = new ArrayList<>();
  private final ManagedFiles files;
  private Member member;
  private SimulatedMonitor monitor;
  private NodeEffects effects;
  private NodeEffects.@Nullable Change change;

  private Progress reload = Progress.DONE;
  private long reloadedAt;

  ServingNode(int index, Scenario scenario, SimulatedRollout cluster, Path folder) {
    super(
        scenario.hasLongNames
            ? ("node" + index + "-" + "x".repeat(63)).substring(0, 63)
            : "node" + index,
        IntStream.range(index, index + scenario.processes)
            .mapToObj(i -> "service" + i % scenario.services)
            .toList(),
        SimulatedRollout.OLD,
        cluster);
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
            return List.of("application");
          }

          @Override
          public Progress progress(String key) {
            return reload;
          }
        };
    files =
        ManagedFiles.start(
            List.of(),
            List.of(),
            application,
            () -> 0,
            new FileStore(cluster.clock, notice -> {}),
            folder,
            System.getLogger("simulation"));
    for (int i = 0; i < scenario.processes; i++) {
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
            restore.andThen(
                registry ->
                    registry.configure(
                        processes.stream()
                            .map(SimulatedProcess::definition)
                            .filter(LocalService::configured)
                            .toList())));
    effects = new NodeEffects(files, key -> false, monitor.services);
  }

  LocalServices registry() {
    return monitor.services;
  }

  void register(LocalService service) {
    register(service, registry());
  }

  private void register(LocalService service, LocalServices registry) {
    if (scenario.registration == Registration.CONTAINER) {
      boolean unused = registry.registrar().registerContainer(service, /* ownsPort= */ true);
    } else {
      registry.registrar().register(service);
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
  boolean canVerify() {
    return effects.canVerify(KEY, /* isWatched= */ true);
  }

  @Override
  void beforeStaging(BatchQuery query) {
    change = effects.before(KEY, Set.copyOf(query.stoppedServices()));
  }

  @Override
  BatchResponse complete(BatchResponse response) {
    return response.state() == BatchResponse.State.LENT && change != null
        ? response.with(change.evidence(/* isDelivered= */ true))
        : response.withDrained(effects.drained());
  }

  @Override
  void apply(Version version) {
    boolean isNew = !version.hasContentOf(SimulatedRollout.OLD);
    if (!isNew && change != null) {
      change.undone();
    }
    Runnable load = () -> processes.forEach(one -> one.load(isNew));
    switch (scenario.reading) {
      case RELOAD, WATCHER -> load.run();
      case SELF_RESTART -> cluster.at(cluster.now + scenario.selfRestartDelay * SECOND, load);
      case RELOAD_WITH_DRAIN -> {
        reload = RELOADING;
        reloadedAt = cluster.now + 2 * SECOND;
        registry().drainer().drain(LocalServices.ALL);
        cluster.at(reloadedAt, load);
      }
    }
  }

  @Override
  void tick() {
    processes.forEach(SimulatedProcess::heartbeat);
    Map<String, String> tags = monitor.step(port -> at(port) != null);
    if (!tags.equals(member.tags())) {
      member = new Member(name, member.addr(), member.port(), tags, MemberStatus.ALIVE);
      cluster.trace.accept(name + " announces " + new TreeMap<>(tags));
    }
    if (reload.equals(RELOADING) && cluster.now > reloadedAt) {
      undrain();
    }
    if (change != null) {
      super.tick();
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

  @Override
  NodeEffects.Observation observe() {
    NodeEffects.Change current = Objects.requireNonNull(change);
    NodeEffects.Observation seen = current.observe(current.pendingWork());
    if (!isTrying() && seen.effects() == Effects.WORK) {
      change = null;
    }
    return seen;
  }

  /** Starts only the daemon again. The applications have kept running. */
  @Override
  void start() {
    restore();
    LocalServices last = registry();
    startDaemon(
        next -> {
          last.services().stream()
              .map(ServiceState::service)
              .filter(one -> !one.configured())
              .forEach(one -> register(one, next));
          if (last.drainer().isNodeDrained()) {
            next.drainer().drain(LocalServices.ALL);
          }
        });
    var staged = participant.stagedVersion();
    change =
        change == null || staged == null
            ? null
            : effects.resume(KEY, staged.after(change.baseline()));
  }

  void close() {
    files.close();
  }
}
