package io.github.serfhandler.cluster.rollout;

import io.github.serfhandler.cluster.rollout.RolloutParticipant.Action;
import io.github.serfhandler.cluster.rollout.RolloutParticipant.Effects;
import io.github.serfhandler.config.Version;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A node with an application that restarts after each change of the key. What is on the disk
 * survives a restart of the node.
 */
final class SimulatedNode {
  final String name;
  final List<String> services;
  private final SimulatedRollout fleet;

  /** On the disk. */
  Version published;

  private RolloutParticipant turn;
  private long heardAt;

  /** Whether it only knows published versions. */
  boolean isOlder;

  /** Whether somebody has taken its services out of use. */
  boolean isDrained;

  /** Whether its application does not work with the version before. */
  boolean isBrokenByOld;

  boolean isUp = true;

  /** Whether its Serf agent has left in order, so that the others do not count it. */
  boolean hasLeft;

  int part;

  /** What Serf tells the others, some seconds late. */
  boolean looksAlive = true;

  /** The version that the application runs with. */
  private Version running;

  private long restartsUntil;

  /** Whether its last restart has taken something out of use. */
  boolean wasInUse;

  /** The turn in which it got a version. */
  int lastTurn;

  SimulatedNode(String name, List<String> services, Version published, SimulatedRollout fleet) {
    this.name = name;
    this.services = services;
    this.published = published;
    this.running = published;
    this.fleet = fleet;
    this.turn = new RolloutParticipant();
  }

  boolean isTrying() {
    return turn.isLent();
  }

  /** Returns the version that its files show. */
  Version shown() {
    var lent = turn.lent();
    return lent == null || lent.isReturned() ? published : lent.version();
  }

  /** Returns whether the tags say that its services are down. */
  boolean isDown() {
    return isDrained || !works();
  }

  boolean isRestarting() {
    return fleet.now < restartsUntil;
  }

  boolean works() {
    return !isRestarting()
        && !fleet.isBadOn(running, this)
        && !(isBrokenByOld && running.equals(SimulatedRollout.OLD));
  }

  private void show(Version version) {
    if (!version.hasContentOf(running)) {
      wasInUse = !isDown() || (isRestarting() && wasInUse);
      restartsUntil = fleet.now + fleet.restartTime();
      fleet.restarts(this);
    }
    running = version;
  }

  @Nullable BatchResponse receive(BatchQuery query) {
    if (isOlder) {
      return null;
    }
    if (query.version().number() > published.number()) {
      heardAt = fleet.now;
    }
    Action action =
        turn.heard(
            query, published, Window.position(name, SimulatedRollout.KEY, true), "", fleet.now);
    if (action == Action.TAKE) {
      turn.taken(query, /* joint= */ false, fleet.now);
      lastTurn = query.turn();
      fleet.lent(this);
      show(query.version());
    }
    giveBack(action);
    BatchResponse answer = turn.answer(query, published, fleet.now);
    return answer == null ? null : answer.withDrained(isDrained ? "it is drained" : "");
  }

  private void giveBack(Action action) {
    if (action == Action.GIVE_BACK) {
      turn.gaveBack(fleet.now);
      show(published);
    }
  }

  void publish(Version version) {
    if (version.isNewerThan(published)) {
      published = version;
      turn.published(version);
      show(shown());
    }
  }

  /** What happens every second. */
  void tick() {
    boolean isBad = fleet.isBadOn(running, this);
    Effects effects = works() ? Effects.WORK : Effects.PENDING;
    giveBack(turn.observe(effects, isBad ? "shop/web:8080 is critical" : "restarting", fleet.now));
    giveBack(turn.due(fleet.now));
  }

  void stop() {
    isUp = false;
  }

  /** Starts the node again, with what is on its disk. */
  void start() {
    isUp = true;
    var left = turn.lent();
    turn = new RolloutParticipant();
    if (left != null) {
      turn.restore(left, heardAt, fleet.now);
    }
    restartsUntil = fleet.now + fleet.restartTime();
  }

  /** Replaces it by a node with the same name and an empty disk. */
  void replace() {
    turn = new RolloutParticipant();
    show(published);
  }
}
