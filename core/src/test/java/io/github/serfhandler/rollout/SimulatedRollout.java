package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.antientropy.Gossip;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.rollout.Rollout.Kind;
import io.github.serfhandler.rollout.Rollout.Step;
import io.github.serfhandler.testing.VirtualTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Simulates a cluster during a rolling update of one key, in virtual time and on one thread. The
 * same seed gives the same run.
 */
final class SimulatedRollout extends VirtualTime {
  static final Key KEY = new Key("shop", "db");
  static final long SECOND = 1_000_000_000L;
  static final Version OLD = version(12, "old");
  static final Version NEW = version(13, "new");

  /** The time that Serf takes to detect a failed node. */
  private static final long DETECTION = 7 * SECOND;

  final SplittableRandom random;
  final List<SimulatedNode> nodes = new ArrayList<>();
  private final int services;

  Gossip gossip = Gossip.PERFECT;

  /** How long the application needs to restart. */
  long shortestRestart = 2 * SECOND;

  long longestRestart = 6 * SECOND;

  /** Selects the nodes on which the new version is unhealthy. */
  Predicate<SimulatedNode> bad = node -> false;

  /** A running publisher. */
  private static final class Publisher {
    final Rollout rollout;

    /** The version to publish, or a deletion if this publisher only rolls back. */
    final Version version;

    /** When its next step is due. */
    long due;

    Publisher(Rollout rollout, Version version) {
      this.rollout = rollout;
      this.version = version;
    }
  }

  /** The running publishers, by number. */
  private final Map<Integer, Publisher> publishers = new HashMap<>();

  private int lastPublisher;

  /** The newest published version. */
  private Version newest = OLD;

  /** The result of each publisher. */
  final Map<Integer, String> results = new HashMap<>();

  /** The side of a network partition that the publishers are on. */
  int publisherPart;

  /** The number of batches so far. */
  int batches;

  /** The nodes that have ever staged the version. */
  final Set<SimulatedNode> tried = new HashSet<>();

  /** The violations of the guarantees. Must stay empty. */
  final List<String> violations = new ArrayList<>();

  /** Receives a trace of events, for debugging a failure. */
  Consumer<String> trace = line -> {};

  /** Whether batches may overlap, for example because of a network partition. */
  boolean mayOverlap;

  static Version version(long number, String content) {
    return Version.of(number, JsonObject.builder().put("v", content).build());
  }

  SimulatedRollout(int size, int services, long seed) {
    random = new SplittableRandom(seed);
    this.services = services;
    for (int i = 0; i < size; i++) {
      SimulatedNode unused = join();
    }
  }

  /** Adds a node, which gets the published version from the others. */
  SimulatedNode join() {
    List<String> own = List.of("service" + random.nextInt(services));
    SimulatedNode node = new SimulatedNode("node" + nodes.size(), own, OLD, this);
    add(node);
    if (!newest.equals(OLD)) {
      deliver(node, newest);
    }
    return node;
  }

  void add(SimulatedNode node) {
    nodes.add(node);
    tick(node, now + random.nextLong(SECOND));
  }

  private void tick(SimulatedNode node, long at) {
    at(
        at,
        () -> {
          if (node.isUp) {
            node.tick();
          }
          tick(node, now + SECOND);
        });
  }

  long restartTime() {
    return random.nextLong(shortestRestart, longestRestart);
  }

  boolean isBadOn(Version version, SimulatedNode node) {
    return version.equals(NEW) && bad.test(node);
  }

  void staged(SimulatedNode node) {
    tried.add(node);
    if (!mayOverlap
        && nodes.stream().anyMatch(n -> n.isRestarting() && n.lastBatch != node.lastBatch)) {
      violations.add(
          "turn %d begins before another one works, at %d s"
              .formatted(node.lastBatch, now / SECOND));
    }
    trace.accept("lent " + node.name + node.services);
  }

  /**
   * Checks that at most a quarter of a service's instances, or a single one, restart together, and
   * never the last one in rotation.
   */
  void restarts(SimulatedNode node) {
    if (mayOverlap) {
      return;
    }
    for (String service : node.services) {
      List<SimulatedNode> having =
          nodes.stream().filter(n -> n.services.contains(service)).toList();
      // If all instances are drained, consumers fail open and use all of them.
      boolean isUsed = having.stream().anyMatch(n -> !n.isDrained);
      List<SimulatedNode> used = having.stream().filter(n -> !(isUsed && n.isDrained)).toList();
      long down = used.stream().filter(n -> n.isRestarting() && n.wasInUse).count();
      int all = used.size();
      if (down > Math.max(1, all / 4)) {
        violations.add(
            "%d of %d instances of %s restart together at %d s"
                .formatted(down, all, service, now / SECOND));
      }
      if (node.wasInUse
          && having.size() > 1
          && having.stream().allMatch(n -> n == node || n.isDown())) {
        violations.add("%s of %s was the last one".formatted(service, node.name));
      }
    }
  }

  /** Starts a rolling update to the new version, and returns the number of the publisher. */
  int publish(Duration soak) {
    return publish(soak, NEW);
  }

  /** Starts a rolling update to this version, and returns the number of the publisher. */
  int publish(Duration soak, Version version) {
    return start(new Rollout(KEY, soak, Duration.ofMinutes(2)), version);
  }

  /** Publishes a version to all nodes at once. */
  void publishAtOnce(Version version) {
    newest = version.isNewerThan(newest) ? version : newest;
    nodes.forEach(node -> deliver(node, version));
  }

  /**
   * Rolls back the rolling update to the new version, and returns the number of the publisher that
   * does so.
   */
  int takeBack() {
    return start(Rollout.ofRollback(KEY), Version.ofDeletion(NEW.number()));
  }

  int start(Rollout rollout, Version version) {
    int number = ++lastPublisher;
    publishers.put(number, new Publisher(rollout, version));
    step(number);
    return number;
  }

  void kill(int publisher) {
    publishers.remove(publisher);
  }

  private void step(int number) {
    Publisher publisher = publishers.get(number);
    if (publisher == null || now < publisher.due) {
      return;
    }
    Rollout rollout = publisher.rollout;
    rollout.members(
        nodes.stream().filter(n -> !n.hasLeft).map(SimulatedRollout::member).toList(), now);
    Step step = rollout.step(now);
    trace.accept(number + " " + step + rollout.failure());
    if (step.kind() == Kind.ASK) {
      batches = Math.max(batches, step.batch());
      BatchQuery query =
          new BatchQuery(
              KEY,
              publisher.version,
              Optional.empty(),
              step.window(),
              step.batch(),
              "node0",
              "p" + number,
              Duration.ofMinutes(2),
              0,
              0,
              List.of(),
              false);
      for (SimulatedNode node : nodes) {
        if (arrives(node)) {
          at(now + Gossip.delay(nodes.size(), random), () -> receive(node, query, number));
        }
      }
      publisher.due = now + Rollout.ROUND.toNanos();
      at(publisher.due, () -> step(number));
      return;
    }
    publishers.remove(number);
    results.put(number, rollout.failure().orElse("published"));
    if (step.kind() == Kind.PUBLISH) {
      publishAtOnce(publisher.version);
    }
  }

  private static Rollout.Member member(SimulatedNode node) {
    List<String> none = List.of();
    return new Rollout.Member(
        node.name,
        node.looksAlive,
        node.isDown() ? none : node.services,
        node.isDown() ? node.services : none);
  }

  boolean arrives(SimulatedNode node) {
    return node.isUp && node.part == publisherPart && gossip.arrivals(random) > 0;
  }

  private void receive(SimulatedNode node, BatchQuery query, int number) {
    if (!node.isUp) {
      return;
    }
    BatchResponse answer = node.receive(query);
    Publisher publisher = publishers.get(number);
    if (answer != null && publisher != null && arrives(node)) {
      at(
          now + SECOND / 20,
          () -> {
            publisher.rollout.answered(node.name, BatchResponse.parse(answer.payload()), now);
            if (publisher.rollout.isAnswered()) {
              publisher.due = now;
              step(number);
            }
          });
    }
  }

  /** Publishes the version to a node, which may get it later from others. */
  private void deliver(SimulatedNode node, Version version) {
    long delay = Gossip.delay(nodes.size(), random);
    if (!arrives(node)) {
      at(now + random.nextLong(SECOND, 5 * SECOND), () -> deliver(node, version));
      return;
    }
    at(now + delay, () -> node.publish(version));
  }

  /**
   * Makes the Serf agent of a node leave the cluster. Its serf-handler keeps running in isolation.
   */
  void leave(SimulatedNode node) {
    node.hasLeft = true;
    move(List.of(node), 1);
  }

  /** Makes the Serf agent of a node rejoin after {@link #leave}. */
  void comeBack(SimulatedNode node) {
    node.hasLeft = false;
    move(List.of(node), publisherPart);
  }

  void stop(SimulatedNode node) {
    node.stop();
    at(now + DETECTION, () -> node.looksAlive = reaches(node));
  }

  void start(SimulatedNode node) {
    node.start();
    at(now + SECOND, () -> node.looksAlive = reaches(node));
  }

  /** Moves nodes to one side of a network partition, which creates or heals the partition. */
  void move(List<SimulatedNode> some, int part) {
    some.forEach(node -> node.part = part);
    at(now + DETECTION, () -> nodes.forEach(node -> node.looksAlive = reaches(node)));
  }

  private boolean reaches(SimulatedNode node) {
    return node.isUp && node.part == publisherPart;
  }

  /** Runs until the condition holds; returns false if it does not within this time. */
  boolean runUntil(BooleanSupplier condition, Duration limit) {
    long end = now + limit.toNanos();
    while (now < end && !condition.getAsBoolean()) {
      runTo(Math.min(end, now + SECOND / 2));
    }
    return condition.getAsBoolean();
  }

  /** Returns whether all nodes have the same version and none has a staged version. */
  boolean isSettled() {
    Version first = nodes.get(0).shown();
    return publishers.isEmpty()
        && nodes.stream().allMatch(n -> n.isUp && !n.isTrying() && n.shown().equals(first));
  }
}
