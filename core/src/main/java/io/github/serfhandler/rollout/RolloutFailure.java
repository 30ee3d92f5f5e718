package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.Peers.Peer;
import io.github.serfhandler.rollout.Rollout.FailedBatch;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Why the version of a {@link Rollout} will not be published. Immutable.
 *
 * @param batch the node on which the version failed; null if it did not fail on a node
 * @param isNumberUsed see {@link Rollout#isNumberUsed}
 */
record RolloutFailure(
    FailureKind end, String reason, @Nullable FailedBatch batch, boolean isNumberUsed) {
  RolloutFailure(FailureKind end, String reason) {
    this(end, reason, null, false);
  }

  static RolloutFailure of(FailureKind end, FailedBatch batch) {
    String text = "the update failed on %s: %s".formatted(batch.node(), batch.reason());
    return new RolloutFailure(end, text, batch, false);
  }

  /** Returns why the initial responses forbid starting a batch; null if a batch may start. */
  static @Nullable RolloutFailure refusal(Key key, Peers peers) {
    String reason = null;
    FailureKind end = FailureKind.NOT_NOW;
    boolean isNumberUsed = false;
    for (Peer peer : peers.participants()) {
      BatchResponse answer = Objects.requireNonNull(peer.answer);
      switch (answer.state()) {
        case RETURNED -> {
          isNumberUsed = true;
          reason = peer.name + " has already rolled back this version";
        }
        case BUSY, OTHER -> {
          end = FailureKind.BUSY;
          reason = answer.reason();
        }
        case REJECTED, FETCHING -> {
          end = end == FailureKind.BUSY ? end : FailureKind.REJECTED;
          reason =
              peer.isFetching()
                  ? describeFetching(peer.name, answer)
                  : rejection(peer.name, answer);
        }
        default -> {}
      }
    }
    if (reason == null) {
      reason = peers.obstacle(/* isFinal= */ true).orElse(null);
    }
    if (reason == null && peers.participants().isEmpty()) {
      reason = peers.all().isEmpty() ? "no node belongs to " + key.product() : "no node responds";
    }
    return reason == null ? null : new RolloutFailure(end, reason, null, isNumberUsed);
  }

  static String describeFault(String node, BatchResponse answer) {
    return answer.reason().isEmpty()
        ? "the version was rolled back manually"
        : "the update failed on %s: %s".formatted(node, answer.reasonText());
  }

  static String rejection(String node, BatchResponse answer) {
    return "%s rejects it: %s".formatted(node, answer.reason());
  }

  static String describeFetching(String node, BatchResponse answer) {
    return "%s cannot fetch the content yet: %s".formatted(node, answer.reason());
  }
}
