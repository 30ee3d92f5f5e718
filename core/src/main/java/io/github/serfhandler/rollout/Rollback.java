package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.BatchPlanner.NodePosition;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Peers.Peer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Chooses the batches in which the nodes of a {@link Rollout} roll back. Not thread-safe.
 *
 * <p>Unhealthy nodes roll back at once, because that removes no capacity. The others follow in
 * reverse update order. A batch waits for the recovery of its own services only: if the version
 * breaks shop/api without failing its check, shop/web cannot recover until shop/api has rolled
 * back.
 */
final class Rollback {
  /** The nodes that have reported being healthy with the old version again. */
  final List<String> returned = new ArrayList<>();

  /** The nodes that have been told to roll back, and have not recovered yet. */
  final List<Peer> current = new ArrayList<>();

  Window window = Window.TAKEOVER;

  /** When the latest batch began. */
  long startedAt;

  boolean isComplete;

  private final Peers peers;

  /** The nodes that the rollback has stopped waiting for. */
  private final List<Peer> abandoned = new ArrayList<>();

  Rollback(Peers peers) {
    this.peers = peers;
  }

  /** Returns the nodes that have not reported being healthy with the old version in time. */
  List<String> unrecovered() {
    return abandoned.stream()
        .filter(peer -> !isBack(peer))
        .map(peer -> peer.name)
        .distinct()
        .toList();
  }

  /**
   * Starts the next batch if it is due.
   *
   * @param isLate whether the latest batch has timed out
   * @param isUrgent whether the version harms clients, so that the last instance in rotation does
   *     not wait for instances that the rollback cannot restore
   * @return the nodes outside the window whose recovery the next batch waits for
   */
  List<Peer> advance(boolean isLate, boolean isUrgent, long now) {
    removeRecovered(isLate);
    if (current.stream().anyMatch(peer -> peer.heardAt <= startedAt || !peer.isRollingBack())) {
      return List.of(); // These nodes may not have received the window yet.
    }
    List<NodePosition> staged = staged();
    if (staged.isEmpty()) {
      isComplete = current.isEmpty();
      return List.of();
    }
    int broken = (int) peers.at(staged).stream().takeWhile(Peer::isBroken).count();
    List<NodePosition> chosen =
        broken > 0
            ? staged.subList(0, broken)
            : peers
                .allInUse()
                .first(staged.stream().map(NodePosition::inUse).toList(), staged.size());
    List<Peer> next = peers.at(chosen);
    List<Peer> awaited =
        peers.all().stream()
            .filter(peer -> peer.isAlive && peer.isBroken() && !next.contains(peer))
            .filter(
                peer -> broken == 0 && next.stream().anyMatch(one -> mayShareService(one, peer)))
            .toList();
    boolean isLast =
        broken == 0
            && peers.positions(next::contains).stream().anyMatch(peers.planner()::isLastInRotation);
    if (!isLate && ((isLast && !isUrgent) || !awaited.isEmpty())) {
      return awaited.stream().filter(peer -> !current.contains(peer)).toList();
    }
    awaited.forEach(this::giveUp);
    String keep =
        staged.size() == chosen.size() ? Window.FIRST : staged.get(chosen.size()).position();
    window = new Window(keep, current.isEmpty() ? chosen.get(0).position() : window.until(), keep);
    current.addAll(next);
    startedAt = now;
    return List.of();
  }

  private void removeRecovered(boolean isLate) {
    for (Peer peer : current) {
      if (peer.isOffered && peer.heardAt > startedAt && isBack(peer)) {
        peer.isOffered = false;
        if (peer.isIn(State.RETURNED)) {
          returned.add(peer.name);
        }
      } else if (peer.isOffered && (isLate || !peer.isAlive)) {
        giveUp(peer);
      }
    }
    current.removeIf(peer -> !peer.isOffered || peers.hasLeft(peer));
  }

  /** Returns the nodes that have not been told to roll back, in reverse update order. */
  private List<NodePosition> staged() {
    List<NodePosition> staged =
        new ArrayList<>(peers.positions(peer -> peer.isOffered && !current.contains(peer)));
    boolean hasBegun = !window.equals(Window.TAKEOVER);
    if (hasBegun || !staged.isEmpty()) { // Silent nodes may have staged the version too.
      peers.silentPositions().stream()
          .filter(node -> node.position().compareTo(window.after()) <= 0)
          .forEach(staged::add);
    }
    staged.sort(Peers.ORDER.reversed());
    return staged;
  }

  /** A node without known services may run any application. */
  private static boolean mayShareService(Peer next, Peer recovering) {
    return recovering.served.isEmpty() || !Collections.disjoint(next.served, recovering.served);
  }

  private void giveUp(Peer peer) {
    abandoned.add(peer);
    peer.isOffered = false;
  }

  /** Returns whether a node is healthy with the old version, or never staged the new one. */
  private static boolean isBack(Peer peer) {
    return peer.takesPart()
        && !peer.isIn(State.LENT)
        && !peer.isIn(State.BUSY)
        && !peer.isRollingBack();
  }
}
