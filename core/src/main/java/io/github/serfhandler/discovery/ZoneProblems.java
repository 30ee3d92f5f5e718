package io.github.serfhandler.discovery;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Rotation;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Reports failovers to other zones, and a {@link ZonePreference} that has no effect. Thread-safe.
 *
 * <p>With the preference {@code *}, a service that runs only in other zones is not a failover.
 */
public final class ZoneProblems implements SnapshotListener {

  private final Tracked<List<Problem>> failovers = new Tracked<>(List.of());
  private final Tracked<List<Problem>> unused = new Tracked<>(List.of());
  private final Tracked<Set<Instance>> targets = new Tracked<>(Set.of());

  @Override
  public void read(Snapshot snapshot) {
    if (!snapshot.rotation().zones().services().isEmpty()) {
      failovers.set(findFailovers(snapshot));
      unused.set(findUnused(snapshot));
      targets.set(
          failedOver(snapshot).stream()
              .map(name -> name.split("/", 2))
              .flatMap(name -> snapshot.view().instances(name[0], name[1]).stream())
              .filter(one -> !snapshot.isInOwnZone(one))
              .collect(Collectors.toSet()));
    }
  }

  /** Returns a note if this node uses other zones for some services. */
  public List<Problem> failovers() {
    return failovers.get();
  }

  /** Returns the instances that this node uses only because of a failover. */
  public Set<Instance> targets() {
    return targets.get();
  }

  public Input problemChanges() {
    return Input.anyOf(failovers, unused, targets);
  }

  /** Returns a problem if this node has no zone, or does not see a listed service. */
  public List<Problem> unused() {
    return unused.get();
  }

  /** Returns the services that have failed over, for both {@code status} and the history. */
  public static List<String> failedOver(Snapshot snapshot) {
    Rotation rotation = snapshot.rotation();
    if (rotation.services().values().stream().noneMatch(Rotation.Service::isFailover)) {
      return List.of();
    }
    List<String> names = new ArrayList<>();
    snapshot
        .withFailed()
        .forEachService((name, all) -> {
          if (rotation.service(name).isFailover()
              && (rotation.zones().services().contains(name)
                  || all.stream().anyMatch(snapshot::isInOwnZone))) {
            names.add(name);
          }
        });
    return names;
  }

  private static List<Problem> findFailovers(Snapshot snapshot) {
    List<String> names = failedOver(snapshot);
    return names.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(
                    ProblemCode.ZONE_FAILOVER, "other zones serve requests for " + Names.of(names))
                .because(failoverReason(snapshot, names)));
  }

  /** Returns why a node uses other zones for services such as {@code shop/web}. */
  public static String failoverReason(Snapshot snapshot, List<String> services) {
    int minimum = snapshot.rotation().zones().minimum();
    List<String> failing =
        services.stream()
            .map(name -> name.split("/", 2))
            .flatMap(name -> snapshot.allZones().instances(name[0], name[1]).stream())
            .filter(one -> snapshot.rotation().failing().contains(one.endpoint()))
            .filter(snapshot::isInOwnZone)
            .map(one -> SafeText.escape(one.node()))
            .distinct()
            .toList();
    return "zone %s has %s%s"
        .formatted(
            SafeText.escape(snapshot.zoneOf(snapshot.self())),
            minimum == 1 ? "no healthy instance" : "fewer than " + minimum + " healthy instances",
            failing.isEmpty()
                ? ""
                : " apart from "
                    + Names.of(failing)
                    + ", to which connections or requests have recently failed");
  }

  private static List<Problem> findUnused(Snapshot snapshot) {
    if (snapshot.zoneOf(snapshot.self()).isEmpty()) {
      return List.of(
          Problem.warning(ProblemCode.ZONE_PREFERENCE_UNUSED, "prefer_zone has no effect")
              .because("the node has no zone, so it uses the instances of all zones")
              .fix(
                  "set its Serf tag zone; after init or join, run there: serf-handler join --zone NAME"));
    }
    List<String> unknown =
        snapshot.rotation().zones().services().stream()
            .filter(name -> !name.equals(ZonePreference.ALL) && !isKnown(name, snapshot))
            .sorted()
            .toList();
    return unknown.isEmpty()
        ? List.of()
        : List.of(
            Problem.note(
                    ProblemCode.ZONE_PREFERENCE_UNUSED,
                    "prefer_zone has no effect for " + Names.of(unknown))
                .because("the node sees no such service")
                .fix("correct the name, or add the product to the node's products"));
  }

  private static boolean isKnown(String name, Snapshot snapshot) {
    String[] parts = name.split("/", 2);
    return snapshot.subscription().sees(parts[0], parts[1])
        && snapshot.catalog().services(parts[0]).contains(parts[1]);
  }
}
