package io.github.serfhandler.rollout;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.haproxy.traffic.SimulatedBalancer;
import io.github.serfhandler.rollout.RolloutParticipant.Action;
import io.github.serfhandler.rollout.RolloutParticipant.Effects;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A node with an application that restarts after each change of the key. What is on the disk
 * survives a restart of the node. It knows the health of its application without any checks, which
 * suits tests of the protocol; a {@link ServingNode} has to find out.
 */
class SimulatedNode {
  final String name;
  final List<String> services;
  final SimulatedRollout cluster;

  /** The backends of this node's load balancer; empty if it has none. */
  final List<SimulatedBalancer> backends = new ArrayList<>();

  UpdateWatches watches = new UpdateWatches();

  /** The published version, which is stored on disk. */
  Version published;

  RolloutParticipant participant;
  private long heardAt;

  /** Whether the node runs an older release that supports only published versions. */
  boolean isOlder;

  boolean isDrained;

  /** Whether the application is unhealthy with the previous version. */
  boolean isBrokenByOld;

  boolean isUp = true;

  /** Whether the Serf agent has left gracefully, so that other nodes do not count this node. */
  boolean hasLeft;

  int part;

  /** Whether Serf reports this node as alive to the others, which lags by a few seconds. */
  boolean looksAlive = true;

  /** The version that the application runs with. */
  private Version running;

  private long restartsUntil;

  /** Whether the last restart took an instance out of rotation. */
  boolean wasInUse;

  /** The batch in which this node last received a version. */
  int lastBatch;

  SimulatedNode(String name, List<String> services, Version published, SimulatedRollout cluster) {
    this.name = name;
    this.services = services;
    this.published = published;
    this.running = published;
    this.cluster = cluster;
    this.participant = new RolloutParticipant();
  }

  boolean isTrying() {
    return participant.isStaged();
  }

  /** Returns the version that its files show. */
  Version shown() {
    var staged = participant.stagedVersion();
    return staged == null || staged.isReturned() ? published : staged.version();
  }

  /** Returns whether the tags say that its services are down. */
  boolean isDown() {
    return isDrained || !works();
  }

  boolean isRestarting() {
    return cluster.now < restartsUntil;
  }

  boolean works() {
    return !isRestarting()
        && !cluster.isBadOn(running, this)
        && !(isBrokenByOld && running.equals(SimulatedRollout.OLD));
  }

  private void show(Version version) {
    if (!version.hasContentOf(running)) {
      apply();
    }
    running = version;
  }

  /** Passes changed content to the application. */
  private void apply() {
    wasInUse = !isDown() || (isRestarting() && wasInUse);
    restartsUntil = cluster.now + cluster.restartTime();
    cluster.restarts(this);
  }

  Member member() {
    String entries =
        String.join(",", services.stream().map(each -> "shop/" + each + ":80").toList());
    return new Member(
        name,
        InetAddress.getLoopbackAddress(),
        7946,
        Map.of("products", "shop", "svc", entries, "down", isDown() ? entries : ""),
        looksAlive ? MemberStatus.ALIVE : MemberStatus.FAILED);
  }

  /** Returns the response to an encoded query; empty if the node sends none. */
  Optional<byte[]> respond(BatchQuery query, byte[] payload) {
    return Optional.ofNullable(receive(query)).map(BatchResponse::payload);
  }

  private NodeEffects.Observation observe() {
    return new NodeEffects.Observation(
        works() ? Effects.WORK : Effects.PENDING,
        cluster.isBadOn(running, this) ? "shop/web:8080 is critical" : "restarting");
  }

  @Nullable BatchResponse receive(BatchQuery query) {
    if (isOlder) {
      return null;
    }
    if (query.version().number() > published.number()) {
      heardAt = cluster.now;
    }
    Action action =
        participant.onQuery(
            query, published, Window.position(name, SimulatedRollout.KEY, true), "", cluster.now);
    if (action == Action.TAKE) {
      participant.onStaged(query, /* joint= */ false, cluster.now);
      lastBatch = query.batch();
      cluster.staged(this);
      show(query.version());
    }
    giveBack(action);
    BatchResponse answer = participant.answer(query, published, cluster.now);
    return answer == null ? null : answer.withDrained(isDrained ? "it is drained" : "");
  }

  private void giveBack(Action action) {
    if (action == Action.ROLL_BACK) {
      participant.onRolledBack(cluster.now);
      show(published);
    }
  }

  void publish(Version version) {
    if (version.isNewerThan(published)) {
      published = version;
      participant.published(version);
      show(shown());
    }
  }

  /** Runs the node's periodic work. Called once per simulated second. */
  void tick() {
    NodeEffects.Observation seen = observe();
    giveBack(participant.observe(seen, cluster.now));
    giveBack(participant.due(cluster.now));
  }

  void stop() {
    isUp = false;
  }

  /** Starts the node again, with what is on its disk. */
  void start() {
    restartsUntil = cluster.now + cluster.restartTime();
    isUp = true;
    var left = participant.stagedVersion();
    participant = new RolloutParticipant();
    if (left != null) {
      participant.restore(left, heardAt, cluster.now);
    }
  }

  /** Replaces this node with one that has the same name and an empty disk. */
  void replace() {
    participant = new RolloutParticipant();
    show(published);
  }
}
