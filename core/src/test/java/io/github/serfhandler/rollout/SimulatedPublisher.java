package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.KEY;
import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.schedule.Scheduler;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Rolls out the new value of a {@link Scenario}, as the command or a watched source does. */
final class SimulatedPublisher implements RolloutQueue.Owner {
  static final Update OLD =
      Update.of(KEY, SimulatedRollout.OLD.number(), JsonObject.builder().put("v", "old").build());
  static final Update NEW =
      Update.of(KEY, SimulatedRollout.NEW.number(), JsonObject.builder().put("v", "new").build());

  private static final long LIMIT = 7200 * SECOND;

  /** The time after which the simulation follows no further retry of a source. */
  private static final long LAST_RETRY = 900 * SECOND;

  private static final Duration RESTART = Duration.ofSeconds(15);

  /** Whether the process has been killed, and is going to be started again. */
  boolean isKilled;

  /** Why the value was not published; empty if it was. */
  String failure = "";

  int attempts = 1;

  private final ServingCluster world;
  private final SimulatedRollout cluster;
  private final RolloutCoordinator.Options options;
  private boolean hasEnded;
  private Optional<Duration> retry = Optional.empty();

  SimulatedPublisher(ServingCluster world) {
    this.world = world;
    cluster = world.cluster;
    options =
        new RolloutCoordinator.Options(
            Rollout.SOAK,
            Duration.ofSeconds(world.scenario.timeout),
            Rollout.ROUND,
            Publisher.Limits.DEFAULT,
            Optional.empty(),
            List.of(),
            AcceptedEffects.parse(world.scenario.accepted));
  }

  /** Lets time pass until the value is published or given up. */
  void run() throws InterruptedException {
    while (!hasEnded) {
      if (isKilled) {
        isKilled = false;
        pass(RESTART);
      }
      if (world.scenario.isFromSource) {
        watchSource();
      } else {
        runCommand();
      }
    }
  }

  private void runCommand() throws InterruptedException {
    RolloutCoordinator coordinator =
        RolloutCoordinator.of(world.host, options, new RolloutCoordinator.Observer() {}, NEW);
    for (Optional<Duration> pause = coordinator.step();
        pause.isPresent();
        pause = coordinator.step()) {
      coordinator
          .rollout()
          .waiting()
          .ifPresent(wait -> cluster.trace.accept("coordinator: " + wait));
      pass(pause.get());
      // An operator repeats the command, unless it has already reported a failure.
      if (isKilled && coordinator.rollout().failure().isEmpty()) {
        return;
      }
    }
    hasEnded = true;
    coordinator.verification().gaps().forEach(gap -> cluster.trace.accept("unverified: " + gap));
    failure = coordinator.rollout().failure().orElse("");
    if (failure.isEmpty()) {
      succeeded(List.of(coordinator.update()));
    }
  }

  private void watchSource() throws InterruptedException {
    try (RolloutQueue queue =
        new RolloutQueue(
            Scheduler.SYSTEM, world.host, options, Duration.ZERO, world.coordinator.replica)) {
      queue.add(List.of(NEW), /* isFirst= */ false, this);
      while (!hasEnded && !isKilled) {
        long pause = queue.step();
        if (retry.isPresent()) {
          pass(retry.get());
          retry = Optional.empty();
          attempts++;
          queue.add(List.of(NEW), /* isFirst= */ false, this);
        } else if (!hasEnded) {
          pass(Duration.ofNanos(pause));
        }
      }
    }
  }

  @Override
  public void succeeded(List<Update> updates) {
    hasEnded = true;
    failure = "";
    cluster.publishAtOnce(updates.get(0).version());
  }

  /** Retries after the same pauses as {@code SourceWatcher}. */
  @Override
  public void ended(Update update, FailureKind how, String reason) {
    failure = how + ": " + reason;
    cluster.trace.accept("coordinator: " + failure);
    hasEnded = how == FailureKind.FAILED || cluster.now > LAST_RETRY;
    if (!hasEnded) {
      retry = Optional.of(Duration.ofSeconds(how == FailureKind.BUSY ? 20 : 60));
    }
  }

  private void pass(Duration time) {
    if (time.toNanos() > LIMIT - cluster.now) {
      throw new AssertionError("the update does not end");
    }
    cluster.runTo(cluster.now + time.toNanos());
  }
}
