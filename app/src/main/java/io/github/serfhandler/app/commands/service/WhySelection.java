package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.commands.service.WhyInstance.Step;
import io.github.serfhandler.app.doctor.Findings.Result;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Rotation;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.Verdict;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.ZoneProblems;
import java.util.List;
import java.util.Optional;

/** Explains this node's own choice of an instance: its reachability and its zone. Stateless. */
final class WhySelection {
  /** The subject of the step about the zone. */
  static final String ZONE = "zone";

  private WhySelection() {}

  /** Returns the step of {@link WhyInstance}; empty if this node has made no choice. */
  static Optional<Step> step(Instance instance, Snapshot snapshot) {
    Verdict verdict = snapshot.verdict(instance);
    if (verdict.rule() == Verdict.Rule.UNREACHABLE) {
      return Optional.of(
          WhyInstance.condition(
              Result.FAIL,
              "guard",
              verdict.reason() + ", and another instance is reachable",
              "check the network between this node and " + instance.node()));
    }
    Rotation.Service service = snapshot.rotation().service(instance.source().path());
    return verdict.isPassing() && service.scope() != Rotation.Scope.NO_PREFERENCE
        ? Optional.of(ofZone(instance, !verdict.isInRotation(), service, snapshot))
        : Optional.empty();
  }

  private static Step ofZone(
      Instance instance, boolean isBypassed, Rotation.Service choice, Snapshot snapshot) {
    boolean isLocal = snapshot.isInOwnZone(instance);
    String own = SafeText.escape(snapshot.zoneOf(snapshot.self()));
    String other = SafeText.escape(snapshot.zoneOf(instance.node()));
    String location = other.isEmpty() ? "no zone" : "zone " + other;
    String finding;
    if (isBypassed && (isLocal || choice.isFailover())) {
      finding = "this node prefers the instances that are known to be healthy";
    } else if (isBypassed) {
      finding = "the instance is in %s, and this node prefers zone %s".formatted(location, own);
    } else if (!choice.isFailover() && isLocal) {
      finding = "this node uses its own zone " + own;
    } else {
      finding =
          "this node uses all zones, because "
              + ZoneProblems.failoverReason(snapshot, List.of(instance.source().path()));
    }
    return WhyInstance.condition(
        isBypassed ? Result.FAIL : Result.OK, ZONE, finding + " (prefer_zone)", "");
  }
}
