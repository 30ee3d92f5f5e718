package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;

import io.github.serfhandler.config.antientropy.Gossip;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.rollout.Scenario.Disturbance;
import io.github.serfhandler.rollout.Scenario.Fault;
import io.github.serfhandler.rollout.Scenario.Period;
import io.github.serfhandler.service.definition.LocalService;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Runs the update of a {@link Scenario} with its disturbances, and records what clients get. */
final class ScenarioRun {
  private static final long BEGIN = Scenario.BEGIN * SECOND;
  private static final String JOB = "backup";

  /** The time for a check or a sample, and for the query that carries its result. */
  private static final long NOTICE = 5 * SECOND;

  /**
   * The outcome of a run.
   *
   * @param failure why the value was not published; empty if it was
   * @param harmedRequests the requests that the value harmed in time for the update to notice
   * @param hasStoppedProcess whether it stopped a process in time for the update to notice
   * @param harmedBatches the number of batches with a process that the value harms
   * @param running the number of processes that were running when the update ended
   * @param outage see {@link ServiceClients#outage}
   * @param falseGreen see {@link ServiceClients#falseGreen}
   */
  record Result(
      Scenario scenario,
      String failure,
      long seconds,
      int attempts,
      long harmedRequests,
      boolean hasStoppedProcess,
      long harmedBatches,
      long running,
      String outage,
      boolean hadBadMinute,
      String falseGreen,
      long requests,
      long served) {
    boolean isPublished() {
      return failure.isEmpty();
    }

    @Override
    public String toString() {
      return "%s => %s after %d s in attempt %d; %d batches and %d requests harmed, %d of %d served, %d running; %s %s"
          .formatted(
              scenario,
              isPublished() ? "published" : failure,
              seconds,
              attempts,
              harmedBatches,
              harmedRequests,
              served,
              requests,
              running,
              outage.isEmpty() ? "no outage" : outage,
              falseGreen);
    }
  }

  private final Scenario scenario;
  private final ServingCluster world;
  private final SimulatedRollout cluster;
  private final SimulatedPublisher publisher;

  /** Separate from the gossip's, so that a change of the messages keeps the disturbances. */
  private final SplittableRandom random;

  static Result of(Scenario scenario, Consumer<String> trace) {
    try (ServingCluster world = new ServingCluster(scenario, scenario.peaks)) {
      world.cluster.trace =
          line -> trace.accept((world.cluster.now - BEGIN) / 1_000_000 + " ms: " + line);
      return new ScenarioRun(world).update();
    } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
      throw new AssertionError(scenario + " => " + e, e);
    }
  }

  /**
   * Returns the percentage of the requests that are served if all nodes have had a value for a long
   * time, and nothing disturbs them. Both values get the same requests.
   */
  static double steadyShare(Scenario scenario, boolean isNew) {
    try (ServingCluster twin = new ServingCluster(scenario, List.of())) {
      twin.cluster.runTo(3 * SECOND);
      twin.settle(isNew);
      twin.cluster.runTo(13 * SECOND);
      long sent = twin.sent();
      long served = twin.served();
      twin.cluster.runTo(25 * SECOND);
      boolean unused =
          twin.cluster.runUntil(() -> twin.sent() - sent >= 1000, Duration.ofMinutes(2));
      return 100.0 * (twin.served() - served) / (twin.sent() - sent);
    } catch (IOException | RuntimeException e) {
      throw new AssertionError(scenario + " => " + e, e);
    }
  }

  private ScenarioRun(ServingCluster world) {
    this.world = world;
    scenario = world.scenario;
    cluster = world.cluster;
    publisher = new SimulatedPublisher(world);
    random = cluster.random.split();
  }

  private Result update() throws InterruptedException {
    prepare();
    cluster.runTo(BEGIN);
    long sent = world.sent();
    long served = world.served();
    publisher.run();
    long end = cluster.now;
    long running =
        world.nodes.stream()
            .flatMap(node -> node.processes.stream())
            .filter(one -> one.isUp)
            .count();
    cluster.runTo(end + 15 * SECOND); // Nodes that were skipped restart now.
    return new Result(
        scenario,
        publisher.failure,
        (end - BEGIN) / SECOND,
        publisher.attempts,
        world.harmedUntil(end - NOTICE),
        world.firstStop <= end - NOTICE,
        harmedBatches(),
        running,
        first(world.services.stream().map(one -> one.outage)),
        world.services.stream().anyMatch(one -> one.hadBadMinute),
        first(world.services.stream().map(one -> one.falseGreen)),
        world.sent() - sent,
        world.served() - served);
  }

  private static String first(Stream<String> findings) {
    return findings.filter(one -> !one.isEmpty()).findFirst().orElse("");
  }

  private long harmedBatches() {
    return world.nodes.stream()
        .filter(cluster.tried::contains)
        .filter(node -> node.processes.stream().anyMatch(one -> one.weakness != Fault.NONE))
        .map(node -> node.lastBatch)
        .distinct()
        .count();
  }

  private void prepare() {
    world.nodes.forEach(node -> node.publish(SimulatedRollout.OLD));
    world.onFirstStaging = this::staged;
    scenario.disturbances.forEach(this::schedule);
    if (scenario.beginsInOutage()) {
      cluster.at(BEGIN - scenario.outageSeconds * SECOND, () -> world.settle(/* isNew= */ false));
    }
    if (scenario.hasEndingJob) {
      world.coordinator.register(
          new LocalService(JOB, "shop", JOB, 9100, null, List.of(), Map.of(), List.of(), false));
    }
  }

  /** Schedules the disturbances that depend on the progress of the update. */
  private void staged(ServingNode node) {
    during(
        scenario.dependencyFailure,
        "the failure of the dependency",
        isOn -> world.isDependencyDown = isOn);
    during(
        scenario.mixChange,
        "the changed mix",
        isOn -> world.mix = isOn ? scenario.changedMix : scenario.mix);
    during(scenario.lostReports, "the loss of reports", isOn -> world.host.losesReports = isOn);
    during(
        scenario.departure,
        "the departure",
        isOn -> {
          if (isOn) {
            pick(one -> one.backends.isEmpty()).leave();
          }
        });
    if (scenario.hasEndingJob && node.equals(world.coordinator)) {
      after(
          4,
          "the job ends",
          () -> {
            boolean unused = node.registry().registrar().deregister(JOB);
          });
    }
  }

  private void during(Period period, String name, Consumer<Boolean> toggle) {
    if (period.nodes() == cluster.tried.size()) {
      after(period.delay(), name + " begins", () -> toggle.accept(true));
      after(period.delay() + period.seconds(), name + " ends", () -> toggle.accept(false));
    }
  }

  private void after(int seconds, String event, Runnable task) {
    cluster.at(
        cluster.now + seconds * SECOND,
        () -> {
          cluster.trace.accept(event);
          task.run();
        });
  }

  private void schedule(Disturbance disturbance) {
    long time =
        switch (disturbance) {
          case MESSAGE_LOSS, DEAD_INSTANCE, FAILING_INSTANCE -> BEGIN / 3;
          default -> BEGIN + random.nextLong(3 * (scenario.start + 12) * SECOND);
        };
    cluster.at(time, () -> disturb(disturbance));
  }

  /** Returns a random node, and prefers those with the new value. */
  private ServingNode pick(Predicate<ServingNode> filter) {
    List<ServingNode> all = world.nodes.stream().filter(filter).toList();
    List<ServingNode> staged = all.stream().filter(SimulatedNode::isTrying).toList();
    List<ServingNode> targets = random.nextInt(3) == 0 || staged.isEmpty() ? all : staged;
    return targets.get(random.nextInt(targets.size()));
  }

  private void disturb(Disturbance disturbance) {
    ServingNode node =
        pick(one -> disturbance == Disturbance.DAEMON_RESTART || !one.processes.isEmpty());
    cluster.trace.accept(disturbance + " " + node.name);
    switch (disturbance) {
      case MESSAGE_LOSS -> cluster.gossip = new Gossip(0.1, 0);
      case COORDINATOR_RESTART -> publisher.isKilled = true;
      case BALANCER_RELOAD ->
          world.nodes.forEach(one -> one.backends.forEach(SimulatedBalancer::reload));
      case FAILING_INSTANCE -> node.processes.get(0).isFailing = true;
      case DEAD_INSTANCE -> {
        node.processes.get(0).isDead = true;
        node.processes.get(0).stop(/* isCrash= */ true);
      }
      case DAEMON_RESTART -> restartDaemon(node);
      case SHARED_ERRORS -> {
        world.sharedErrors = 0.3;
        after(3, "the shared errors end", () -> world.sharedErrors = 0);
      }
    }
  }

  private void restartDaemon(ServingNode node) {
    node.stop();
    publisher.isKilled |= scenario.isFromSource && node.equals(world.coordinator);
    after(
        2,
        node.name + " starts its daemon",
        () -> {
          node.start();
          if (!node.backends.isEmpty()) {
            world.services.forEach(ServiceClients::daemonRestarted);
          }
        });
  }
}
