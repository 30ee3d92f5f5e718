package io.github.serfhandler.rollout;

import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Peers.Peer;
import io.github.serfhandler.rollout.Rollout.Wait;
import io.github.serfhandler.util.Names;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Tells users what a {@link Rollout} is waiting for. Not thread-safe. */
record WaitDescriber(Rollout rollout, Peers peers, long soakSeconds) {
  Optional<Wait> preparing() {
    return fetching().map(reason -> new Wait("preparing", reason));
  }

  /**
   * Describes the batch in progress.
   *
   * @param quiet the nodes of the next batch that were asked whether they are still running
   * @param hold see {@link Rollout#hold}
   */
  Optional<Wait> staging(List<Peer> quiet, Optional<String> hold) {
    List<String> nodes = rollout.latestNodes();
    if (nodes.isEmpty()) {
      return preparing();
    }
    int batch = rollout.batch();
    String stage =
        "batch %d of %d staged on %s"
            .formatted(batch, Math.max(batch, rollout.planned()), Names.of(nodes));
    Stream<Peer> offered = peers.offered().stream();
    String detail =
        rollout
            .experiment()
            .describe()
            .or(this::fetching)
            .or(() -> offered.flatMap(peer -> describeWait(peer).stream()).findFirst())
            .or(() -> describeQuiet(quiet))
            .or(() -> hold.filter(reason -> rollout.isSoaked()))
            .orElse("waiting for the soak time of %d s".formatted(soakSeconds));
    return Optional.of(new Wait(stage, detail));
  }

  /**
   * Returns which node is waiting for the content or for another node, and why; empty if no node is
   * waiting.
   */
  private Optional<String> fetching() {
    return peers.all().stream()
        .filter(Peer::isFetching)
        .map(
            peer -> RolloutFailure.describeFetching(peer.name, Objects.requireNonNull(peer.answer)))
        .findFirst()
        .or(() -> rollout.isBlocked() ? peers.obstacle(/* isFinal= */ false) : Optional.empty());
  }

  private static Optional<String> describeQuiet(List<Peer> quiet) {
    return quiet.stream()
        .filter(peer -> !peer.isOffered && peer.unansweredQueries > 1)
        .findFirst()
        .map(peer -> "waiting for a response from " + peer.name + " of the next batch");
  }

  /** Returns why a node that should have the version is not healthy; empty if it is healthy. */
  private static Optional<String> describeWait(Peer peer) {
    BatchResponse answer = peer.answer;
    if (!peer.isAlive || answer == null || answer.state() != State.LENT) {
      return Optional.of("waiting for a response from " + peer.name);
    }
    if (answer.isHealthyFor(0)) {
      return Optional.empty();
    }
    String reason = answer.reason().isEmpty() ? "" : ": " + answer.reasonText();
    return Optional.of("waiting for " + peer.name + " to pass the health gate" + reason);
  }
}
