package io.github.serfhandler.traefik;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.traefik.Conflict.Fault;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reports the conflicts of this node's containers with other instances. Every node makes the same
 * {@link RoutePlan} from its own catalog, so no message is needed. Only one thread may call {@link
 * #get}.
 */
public final class RouteProblems implements SnapshotListener, Supplier<List<Problem>> {
  private final boolean isJoined;
  private final Trigger snapshots = new Trigger();
  private volatile Snapshot snapshot = Snapshot.of(View.EMPTY);

  private List<?> examined = List.of();

  private List<Problem> problems = List.of();

  private record Member(String node, String name, String service, Variant variant) {}

  /**
   * Creates the source of problems.
   *
   * @param isJoined whether this node's API joins all products. It then reports the containers of
   *     all nodes, because they do not see conflicts between products
   */
  public RouteProblems(boolean isJoined) {
    this.isJoined = isJoined;
  }

  @Override
  public void read(Snapshot next) {
    snapshot = next;
    snapshots.fire();
  }

  @Override
  public List<Problem> get() {
    Snapshot current = snapshot;
    List<Instance> instances =
        current.allZones().all().stream().filter(RouteProblems::isRelevant).toList();
    // Instance.equals ignores the tags.
    List<?> basis =
        List.of(current.self(), instances, instances.stream().map(Instance::source).toList());
    if (!basis.equals(examined)) {
      examined = basis;
      problems =
          instances.stream()
              .collect(Collectors.groupingBy(one -> isJoined ? "" : one.source().product()))
              .values()
              .stream()
              .flatMap(all -> examine(all.stream().flatMap(this::members).toList(), current))
              .toList();
    }
    return problems;
  }

  public Input problemChanges() {
    return snapshots;
  }

  private static boolean isRelevant(Instance instance) {
    ServiceMetadata labels = instance.source().metadata().labels();
    return labels.meta().containsKey(Variant.ORIGIN) || Variant.isEnabled(labels.tags());
  }

  private Stream<Member> members(Instance instance) {
    ServiceRegistration source = instance.source();
    ServiceMetadata labels = source.metadata().labels();

    String name = isJoined ? source.product() + "-" + source.service() : source.service();
    String service = source.path();
    List<Listing.Entry> entries = source.metadata().listing().entries();
    if (entries.isEmpty()) {
      return Stream.of(new Member(instance.node(), name, service, Variant.of(name, "", labels)));
    }
    return entries.stream()
        .filter(entry -> !SharedInstance.isExcluded(source, entry))
        .map(entry ->
            new Member(
                instance.node(),
                Listing.nameOf(entry.id()),
                service,
                Variant.of(name, entry.id(), entries.size() > 1 ? entry.labels() : labels)));
  }

  private Stream<Problem> examine(List<Member> members, Snapshot current) {
    Map<Variant, String> examples = new HashMap<>();
    members.forEach(one -> examples.putIfAbsent(one.variant(), one.name() + " on " + one.node()));
    RoutePlan plan = new RoutePlan(examples.keySet());
    // A Traefik that reads all products may find an object that this product lacks.
    boolean seesAll = isJoined || current.catalog().products().size() < 2;
    Map<List<?>, Problem> found = new LinkedHashMap<>();
    for (Member one : members) {
      Conflict conflict = plan.conflict(one.variant()).orElse(null);
      if (conflict != null
          && (isJoined || one.node().equals(current.self()))
          && one.variant().isContainer()) {
        boolean isNote =
            conflict.fault() == Fault.RENAMED || (conflict.fault() == Fault.UNDEFINED && !seesAll);
        String other = examples.getOrDefault(conflict.other(), "");
        found.putIfAbsent(
            List.of(one.name(), conflict.fault()),
            conflict
                .problem(isNote ? Severity.NOTE : Severity.WARNING, one.name(), other)
                .naming(one.service()));
      }
    }
    return found.values().stream();
  }
}
