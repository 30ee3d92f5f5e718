package io.github.serfhandler.rollout;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.Peers.Peer;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Why the version of a {@link Rollout} will not be published. Immutable.
 *
 * @param culprit empty if the version did not fail on a node
 * @param isNumberUsed see {@link Rollout#isNumberUsed}
 */
record RolloutFailure(
    FailureKind kind, String reason, Optional<Culprit> culprit, boolean isNumberUsed) {
  /** See {@link Rollout.FailedBatch}. */
  record Culprit(String node, String reason, boolean isFromNode) {}

  RolloutFailure(FailureKind kind, String reason) {
    this(kind, reason, Optional.empty(), false);
  }

  static RolloutFailure of(FailureKind kind, Culprit culprit) {
    String text = "the update failed on %s: %s".formatted(culprit.node, culprit.reason);
    return new RolloutFailure(kind, text, Optional.of(culprit), false);
  }

  /** Returns the failure for a fault that the node itself cannot see. */
  static RolloutFailure byGate(String node, String reason) {
    return of(FailureKind.FAILED, new Culprit(node, reason, /* isFromNode= */ false));
  }

  /** Returns the failure for a symptom whose cause remains unknown. */
  static RolloutFailure inconclusive(String symptom) {
    return new RolloutFailure(
        FailureKind.INCONCLUSIVE,
        "the result is inconclusive, and the cause may lie elsewhere: " + symptom);
  }

  /** Returns the failure for a node that has timed out, possibly for an unrelated reason. */
  static RolloutFailure silence(Peer peer) {
    if (peer.answer != null && peer.isFetching()) {
      return new RolloutFailure(FailureKind.NOT_NOW, describeFetching(peer.name, peer.answer));
    }
    Culprit silent = new Culprit(peer.name, "the node stopped responding", /* isFromNode= */ true);
    return new RolloutFailure(
        FailureKind.NOT_NOW, peer.name + " stopped responding", Optional.of(silent), false);
  }

  /** Returns why the initial responses forbid starting a batch; null if a batch may start. */
  static @Nullable RolloutFailure refusal(Key key, Peers peers) {
    String reason = null;
    FailureKind kind = FailureKind.NOT_NOW;
    boolean isNumberUsed = false;
    for (Peer peer : peers.participants()) {
      BatchResponse answer = Objects.requireNonNull(peer.answer);
      switch (answer.state()) {
        case RETURNED -> {
          isNumberUsed = true;
          reason = peer.name + " has already rolled back this version";
        }
        case BUSY, OTHER -> {
          kind = FailureKind.BUSY;
          reason = answer.reason();
        }
        case REJECTED, FETCHING -> {
          kind = kind == FailureKind.BUSY ? kind : FailureKind.REJECTED;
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
    return reason == null ? null : new RolloutFailure(kind, reason, Optional.empty(), isNumberUsed);
  }

  /** The reasons for which 0.2.0 rejects a {@link CombinedUpdate} that is valid today. */
  private static final Set<String> LIMITS_OF_OLDER_NODES =
      Set.of("a value is not a JSON object", "more than 500 keys in one update");

  /** Returns the failure for content that a node remembers as faulty. */
  static RolloutFailure earlierFault(String node, BatchResponse answer) {
    return new RolloutFailure(
        FailureKind.FAILED,
        answer.reason().isEmpty()
            ? "the version was rolled back manually"
            : "the update failed on %s: %s".formatted(node, answer.reasonText()));
  }

  static String rejection(String node, BatchResponse answer) {
    return LIMITS_OF_OLDER_NODES.contains(answer.reason())
        ? "%s runs an older serf-handler, which cannot stage deletions or more than 500 keys; upgrade it, or publish without a rolling update"
            .formatted(node)
        : "%s rejects it: %s".formatted(node, answer.reason());
  }

  static String describeFetching(String node, BatchResponse answer) {
    return "%s does not have the content yet: %s".formatted(node, answer.reason());
  }
}
