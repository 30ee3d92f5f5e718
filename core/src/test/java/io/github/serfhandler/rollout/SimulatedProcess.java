package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.haproxy.traffic.SimulatedApplication;
import io.github.serfhandler.haproxy.traffic.SimulatedCapacity;
import io.github.serfhandler.rollout.Scenario.Fault;
import io.github.serfhandler.rollout.Scenario.Mix;
import io.github.serfhandler.rollout.Scenario.Reading;
import io.github.serfhandler.rollout.Scenario.Registration;
import io.github.serfhandler.service.check.CheckKind;
import io.github.serfhandler.service.check.CheckOptions;
import io.github.serfhandler.service.check.CheckSpec;
import io.github.serfhandler.service.check.HealthStatus;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.definition.Owner;
import io.github.serfhandler.service.registry.Registrar;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;

/** One instance of an application, which registers, restarts and fails as its scenario says. */
final class SimulatedProcess implements SimulatedApplication {
  private static final int TIMEOUT_SECONDS = 50;
  private static final int LONG_POLL_SECONDS = 30;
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
  private final ServingCluster world;
  private SimulatedCapacity capacity;
  private boolean hasNewValue;
  private String id;
  private long warmAt;

  /** Counts the values, so that a change cancels what an earlier one has scheduled. */
  private int generation;

  SimulatedProcess(ServingNode node, int index) {
    this.node = node;
    cluster = node.cluster;
    world = node.world;
    scenario = world.scenario;
    capacity = emptyQueue(scenario);
    service = node.services.get(index);
    port = 8000 + 1000 * index;
    id = service + "-" + port;
    boolean isSpared =
        (scenario.fault == Fault.ONE_MISSING && index == 0)
            || (scenario.fault == Fault.CALLER_ERRORS && !service.equals(ServingCluster.CALLED));
    weakness = isSpared ? Fault.NONE : scenario.fault;
  }

  private static SimulatedCapacity emptyQueue(Scenario scenario) {
    return new SimulatedCapacity(scenario.capacity, scenario.excess, TIMEOUT_SECONDS);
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
                HealthStatus.PENDING,
                CheckOptions.NONE));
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
        || (!isNew && !scenario.oldStarts)
        || (isNew
            && weakness.stopsProcess()
            && weakness != Fault.CRASH
            && scenario.faultDelay == 0)) {
      stop(/* isCrash= */ true);
    } else {
      warmAt = cluster.now + scenario.coldStart * SECOND;
      capacity = emptyQueue(scenario);
      listen();
    }
    use(isNew);
  }

  void listen() {
    isUp = true;
    world.portChanged();
    cluster.trace.accept(node.name + " starts " + id);
    if (scenario.registration != Registration.SETTINGS) {
      node.register(definition());
    }
  }

  private void use(boolean isNew) {
    hasNewValue = isNew;
    if (isNew && weakness != Fault.NONE && !isDead) {
      after(scenario.faultDelay, this::showFault);
    } else if (!isNew && !scenario.oldStarts && isUp) {
      stop(/* isCrash= */ true);
    }
  }

  /** Behaves at once as it does after a long time with a value. */
  void settle(boolean isNew) {
    hasNewValue = isNew;
    if (isNew) {
      showFault();
    } else {
      use(/* isNew= */ false);
    }
  }

  private void showFault() {
    fault = weakness;
    cluster.trace.accept(node.name + " shows " + fault);
    if (fault.stopsProcess()) {
      stop(/* isCrash= */ true);
      world.firstStop = Math.min(world.firstStop, cluster.now);
      if (scenario.leavesWhenStopped && node.backends.isEmpty()) {
        cluster.at(cluster.now + 3 * SECOND, node::leave);
      }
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
    world.portChanged();
    cluster.trace.accept(node.name + " stops " + id);
  }

  void heartbeat() {
    if (isUp && scenario.registration == Registration.TTL) {
      HealthStatus status = world.failsChecks() ? HealthStatus.CRITICAL : HealthStatus.PASSING;
      boolean unused = node.registry().registrar().report(id, status, "", Owner.TRUSTED);
    }
  }

  @Override
  public Response respond(long time, double chance, SplittableRandom luck) {
    Outcome usual = usualOutcome(luck);
    Outcome withOld = world.oldOutcome(usual, chance);
    Outcome outcome = hasNewValue ? newOutcome(usual, chance) : withOld;
    long latency = (long) (latency(luck) * SECOND);
    Response response;
    if (fault == Fault.HALF_HANG && chance >= 0.5) {
      response = capacity.hang(time);
    } else if (outcome == Outcome.FAILED) {
      response = new Response(outcome, time + scenario.latencyMillis * SECOND / 1000);
    } else {
      response = capacity.respond(time, outcome, latency);
    }
    boolean isHarmed = !outcome.isServed() || fault == Fault.SLOW || fault == Fault.CALLER_ERRORS;
    world.harmed += withOld.isServed() && isHarmed ? 1 : 0;
    world.unusable += fault == Fault.CALLER_ERRORS && response.outcome().isServed() ? 1 : 0;
    return response;
  }

  /** Returns what a request gets with a correct value. */
  private Outcome usualOutcome(SplittableRandom luck) {
    Mix mix = world.mix;
    double route = luck.nextDouble();
    if (luck.nextDouble() < mix.errors() + world.dependencyErrors(service) || isFailing) {
      return Outcome.FAILED;
    } else if (route < mix.redirects()) {
      return Outcome.REDIRECT;
    }
    return route < mix.redirects() + mix.rejections() ? Outcome.NOT_FOUND : Outcome.OK;
  }

  private Outcome newOutcome(Outcome usual, double chance) {
    if (usual == Outcome.FAILED || chance < scenario.remainingErrors) {
      return Outcome.FAILED;
    }
    return switch (fault) {
      case ALL_ERRORS -> Outcome.FAILED;
      case FEW_ERRORS -> 1 - chance <= scenario.fewErrors ? Outcome.FAILED : usual;
      case HALF_HANG -> chance >= 0.5 ? Outcome.FAILED : usual;
      case UNAUTHORIZED -> Outcome.UNAUTHORIZED;
      case REDIRECT_LOOP -> Outcome.REDIRECT_LOOP;
      default -> usual;
    };
  }

  /** Returns the time of a response in seconds. Slowness alone causes no timeout. */
  private double latency(SplittableRandom luck) {
    double route = luck.nextDouble();
    if (route < scenario.longPolls) {
      return LONG_POLL_SECONDS;
    }
    double mean = scenario.latencyMillis / 1000.0 * (hasNewValue ? scenario.slowdown : 1);
    if (fault == Fault.SLOW || 1 - route <= world.mix.slow()) {
      mean = Math.max(0.5, 20 * mean);
    } else if (warmAt > cluster.now) {
      mean *= Math.pow(20, (double) (warmAt - cluster.now) / (scenario.coldStart * SECOND));
    }
    return Math.min(TIMEOUT_SECONDS - 5, mean * luck.nextExponential());
  }

  private void after(int seconds, Runnable task) {
    int current = generation;
    cluster.at(
        cluster.now + seconds * SECOND,
        () -> {
          if (generation == current && !node.hasLeft) {
            task.run();
          }
        });
  }
}
