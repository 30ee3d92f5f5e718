package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.commands.service.WhyInstance.Result;
import io.github.serfhandler.app.commands.service.WhyInstance.Step;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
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
  static Optional<Step> step(
      Instance instance, Snapshot snapshot, ZonePreference zones, WhyIndex index) {
    String product = instance.source().product();
    String service = instance.source().service();
    if (snapshot.allZones().instances(product, service).contains(instance)) {
      return index
          .choice(instance.source())
          .map(choice -> ofZone(instance, choice, snapshot, zones));
    } else if (snapshot.unreachable().contains(instance)) {
      return Optional.of(
          WhyInstance.condition(
              Result.FAIL,
              "guard",
              "the mass-loss guard cannot connect to it, and another instance is reachable",
              "check the network between this node and " + instance.node()));
    }
    return Optional.empty();
  }

  private static Step ofZone(
      Instance instance, ZonePreference.Choice choice, Snapshot snapshot, ZonePreference zones) {
    boolean isBypassed = choice.bypassed().contains(instance);
    boolean isLocal = ZonePreference.isInOwnZone(instance, snapshot);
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
      String service = instance.source().product() + "/" + instance.source().service();
      finding =
          "this node uses all zones, because "
              + ZoneProblems.failoverReason(zones, snapshot, List.of(service));
    }
    return WhyInstance.condition(
        isBypassed ? Result.FAIL : Result.OK, ZONE, finding + " (prefer_zone)", "");
  }
}
