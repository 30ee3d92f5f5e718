package io.github.serfhandler.rollout;

import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;

/**
 * What a successful rolling update has verified, and what it has not. Immutable.
 *
 * @param used the number of nodes on which something has used the value
 * @param checked the number of those nodes on which a health check has passed since the change
 * @param requests the requests through HAProxy to the nodes during their batches
 * @param hasCommand whether the operator's command has confirmed each batch
 * @param hasExceptions whether the operator has accepted effects
 * @param gaps one sentence for each thing that the operator should not assume to be verified
 */
public record Verification(
    int used,
    int checked,
    FailureRate requests,
    boolean hasCommand,
    boolean hasExceptions,
    List<String> gaps) {
  public Verification {
    gaps = List.copyOf(gaps);
  }

  static Verification of(Rollout rollout, RequestGate gate, RolloutCoordinator.Options options) {
    int used = rollout.nodesWith(BatchResponse.Evidence::isUsed).size();
    List<String> gaps = new ArrayList<>(gate.gaps());
    if (used == 0) {
      gaps.add(
          0,
          "the value is unverified, because no file, rule, handler, program or watcher has used it; an application that reads it only at startup needs a rule that restarts it");
    }
    if (!rollout.unconfirmedNodes().isEmpty()) {
      gaps.add(
          "the health of %s after the last batch is unverified, because serf-handler did not respond there"
              .formatted(Names.of(rollout.unconfirmedNodes())));
    }
    for (String entry : options.accepted().entries()) {
      String service = AcceptedEffects.service(entry);
      long instances = rollout.services(rollout.stagedNodes()).filter(service::equals).count();
      gaps.add(
          "the gate ignored the accepted effect %s; instances of %s in rotation on the updated nodes: %d"
              .formatted(entry, service, instances));
    }
    return new Verification(
        used,
        rollout.nodesWith(one -> one.isUsed() && one.isChecked()).size(),
        rollout.batches().stream()
            .map(batch -> gate.summary(batch.number()).seen())
            .reduce(FailureRate.NONE, FailureRate::plus),
        !options.verify().isEmpty(),
        !options.accepted().entries().isEmpty(),
        gaps);
  }
}
