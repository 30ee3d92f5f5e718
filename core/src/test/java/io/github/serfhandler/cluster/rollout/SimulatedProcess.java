package io.github.serfhandler.cluster.rollout;

import static io.github.serfhandler.cluster.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.cluster.rollout.Scenario.Fault;
import io.github.serfhandler.cluster.rollout.Scenario.Reading;
import io.github.serfhandler.cluster.rollout.Scenario.Registration;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.registry.Registrar;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;

/** One instance of an application, which registers, restarts and fails as its scenario says. */
final class SimulatedProcess {
  private static final Duration TTL = Duration.ofSeconds(10);

  final String service;
  int port;
  boolean isUp;

  /** Whether the process does not start with any value. */
  boolean isDead;

  /** Whether the process fails all requests with any value, although its check passes. */
  boolean isFailing;

  /** The fault that the new value causes in this process. */
  final Fault weakness;

  /** The fault that shows now. */
  Fault fault = Fault.NONE;

  private final ServingNode node;
  private final SimulatedRollout cluster;
  private final Scenario scenario;
  private String id;
  private long warmAt;

  /** Counts the values, so that a change cancels what an earlier one has scheduled. */
  private int generation;

  SimulatedProcess(ServingNode node, int index) {
    this.node = node;
    cluster = node.cluster;
    scenario = node.scenario;
    service = node.services.get(index);
    port = 8000 + 1000 * index;
    id = service + "-" + port;
    boolean isSpared =
        (scenario.fault == Fault.ONE_MISSING && index == 0)
            || (scenario.fault == Fault.CALLER_ERRORS && !service.equals(ScenarioRun.CALLED));
    weakness = isSpared ? Fault.NONE : scenario.fault;
  }

  LocalService definition() {
    boolean isTtl = scenario.registration == Registration.TTL;
    List<CheckSpec> checks =
        List.of(
            new CheckSpec(
                id,
                id,
                isTtl ? CheckKind.TTL : CheckKind.HTTP,
                isTtl ? List.of() : List.of("http://127.0.0.1:" + port + "/"),
                isTtl ? TTL : CheckSpec.DEFAULT_INTERVAL,
                CheckSpec.DEFAULT_TIMEOUT,
                CheckSpec.DEFAULT_RISE,
                CheckSpec.DEFAULT_FALL,
                Duration.ZERO,
                HealthStatus.PENDING));
    return new LocalService(
        id,
        "shop",
        service,
        port,
        null,
        List.of(),
        Map.of(),
        checks,
        scenario.registration == Registration.SETTINGS);
  }

  /** Applies a value, with a restart unless the process is a running watcher. */
  void load(boolean isNew) {
    if (isDead
        && (scenario.reading == Reading.WATCHER || scenario.reading == Reading.SELF_RESTART)) {
      return; // Nothing is running that would notice the value.
    }
    generation++;
    fault = Fault.NONE;
    if (scenario.reading == Reading.WATCHER && isUp) {
      use(isNew);
      return;
    }
    stop(/* isCrash= */ false);
    if (scenario.registration == Registration.NEW_PORT) {
      port++;
    }
    if (EnumSet.of(Registration.NEW_ID, Registration.NEW_PORT, Registration.CONTAINER)
        .contains(scenario.registration)) {
      id = service + "-" + port + "-" + generation;
    }
    if (scenario.registration == Registration.CONTAINER) {
      node.register(definition()); // A container is listed before its application listens.
    }
    after(scenario.start, () -> start(isNew));
  }

  private void start(boolean isNew) {
    if (isDead
        || (isNew
            && weakness.stopsProcess()
            && weakness != Fault.CRASH
            && scenario.faultDelay == 0)) {
      stop(/* isCrash= */ true);
    } else {
      warmAt = cluster.now + scenario.coldStart * SECOND;
      listen();
    }
    use(isNew);
  }

  void listen() {
    isUp = true;
    cluster.trace.accept(node.name + " starts " + id);
    if (scenario.registration != Registration.SETTINGS) {
      node.register(definition());
    }
  }

  private void use(boolean isNew) {
    if (isNew && weakness != Fault.NONE && !isDead) {
      after(
          scenario.faultDelay,
          () -> {
            fault = weakness;
            cluster.trace.accept(node.name + " shows " + fault);
            if (fault.stopsProcess()) {
              stop(/* isCrash= */ true);
            }
          });
    }
  }

  void stop(boolean isCrash) {
    Registrar registrar = node.registry().registrar();
    if (scenario.registration == Registration.CONTAINER) {
      if (isCrash) {
        registrar.crashed(id, "the container has ended with status 1");
      }
      boolean unused = registrar.deregisterContainer(id);
    } else if (scenario.registration != Registration.SETTINGS
        && scenario.deregisters
        && isUp
        && !isCrash) {
      boolean unused = registrar.deregister(id);
    }
    isUp = false;
    cluster.trace.accept(node.name + " stops " + id);
  }

  void heartbeat() {
    if (isUp && scenario.registration == Registration.TTL) {
      boolean unused = node.registry().registrar().report(id, HealthStatus.PASSING, "");
    }
  }

  /** Returns the mean time of a response in seconds. */
  double latency() {
    double usual = scenario.latencyMillis / 1000.0;
    double cold =
        warmAt > cluster.now ? (double) (warmAt - cluster.now) / (scenario.coldStart * SECOND) : 0;
    return fault == Fault.SLOW ? Math.max(0.5, 20 * usual) : usual * Math.pow(20, cold);
  }

  private void after(int seconds, Runnable task) {
    int current = generation;
    cluster.at(
        cluster.now + seconds * SECOND,
        () -> {
          if (generation == current) {
            task.run();
          }
        });
  }
}
