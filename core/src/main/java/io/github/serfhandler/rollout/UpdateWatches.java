package io.github.serfhandler.rollout;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.Aliases;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.rollout.Baseline.Observations;
import io.github.serfhandler.rollout.BatchComparison.Result;
import io.github.serfhandler.rollout.RequestQuery.Phase;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * What a load balancer remembers of the rolling updates in progress, to respond to each {@link
 * TrafficQuery}. Thread-safe.
 */
public final class UpdateWatches {
  // Any member can send queries. A coordinator notices a forgotten update, and sends its nodes
  // again.
  private static final int MAX_UPDATES = 16;
  private static final int MAX_NODES = 10_000;
  private static final long KEPT_NANOS = 300 * SECOND;

  /** A batch, with its times on this node's clock. */
  static final class Batch {
    final int number;
    final long stagedAt;

    /** When the warm-up ends, which is in the future while a node is not healthy. */
    long warmAt;

    Batch(int number, long stagedAt) {
      this.number = number;
      this.stagedAt = stagedAt;
    }
  }

  /** One update. Its nodes are stored by alias. */
  static final class Watch {
    final NavigableMap<Integer, Batch> batches = new TreeMap<>();
    final Map<String, Batch> nodes = new HashMap<>();
    final IdentityHashMap<ServiceTraffic, Baseline> baselines = new IdentityHashMap<>();
    String coordinator = "";
    int known;
    long askedAt;

    void add(TrafficQuery query, long now) {
      askedAt = now;
      known = query.coordinator().equals(coordinator) ? known : 0;
      coordinator = query.coordinator();
      if (query.offset() <= known && nodes.size() + batches.size() < MAX_NODES) {
        Batch batch =
            batches.computeIfAbsent(
                query.batch(), number -> new Batch(number, query.times().stagedAt(now)));
        batch.warmAt = now - TimeUnit.MILLISECONDS.toNanos(query.times().warmMillis());
        query.nodes().forEach(node -> nodes.putIfAbsent(node, batch));
        query.control().ifPresent(nodes::remove);
        known = Math.max(known, query.offset() + query.nodes().size());
      }
    }

    long start() {
      return batches.firstEntry().getValue().stagedAt;
    }

    /** Compares the instances of a service; empty if the update does not concern it. */
    Optional<Result> compare(ServiceTraffic service, TrafficQuery query, long now) {
      return service.inspect((instances, clients) -> {
        if (!isOfProduct(service, query)
            && instances.stream().noneMatch(one -> nodes.containsKey(one.alias()))) {
          return Optional.empty();
        }
        if (query.times().phase() == Phase.ROLLED_BACK) {
          instances.stream()
              .filter(one ->
                  nodes.containsKey(one.alias())
                      || query.control().equals(Optional.of(one.alias())))
              .forEach(one -> one.forgetSince(start()));
          return Optional.empty();
        }
        Observations seen =
            baselines
                .computeIfAbsent(
                    service, first -> new Baseline(instances, clients.history, start()))
                .observe(instances, nodes, now);
        Result result =
            BatchComparison.compare(
                service.service(), seen, clients, batches.lastEntry().getValue(), query);
        result.retries().forEach(InstanceTraffic::retrySoon);
        result.bypasses().forEach(InstanceTraffic::requestBypass);
        return Optional.of(result);
      });
    }
  }

  /** By update, least recently queried first. */
  private final Map<String, Watch> watches = new LinkedHashMap<>(4, 0.75f, true);

  /** Applies a query, and judges the services that this node's load balancers use. */
  public synchronized TrafficReport report(
      TrafficQuery query, List<ServiceTraffic> services, long now) {
    if (query.batch() == 0) {
      List<String> nodes = canaries(query, services, now);
      return new TrafficReport(
          0, nodes, FailureRate.NONE, List.of(), List.of(), List.of(), false, true);
    }
    watches
        .values()
        .removeIf(one -> now - one.askedAt > KEPT_NANOS || watches.size() > MAX_UPDATES);
    Watch watch = watches.computeIfAbsent(query.update(), first -> new Watch());
    watch.add(query, now);
    if (watch.batches.isEmpty()) {
      return TrafficReport.NONE;
    }
    List<Finding> findings = new ArrayList<>();
    List<RequestReport> reports = new ArrayList<>();
    List<String> idle = new ArrayList<>();
    for (ServiceTraffic service : services) {
      watch
          .compare(service, query, now)
          .ifPresent(result -> {
            result.findings().stream()
                .filter(one -> isOfProduct(service, query) || !one.isServiceWide())
                .forEach(findings::add);
            result.report().ifPresent(reports::add);
            if (result.isBatchIdle()) {
              // Only the coordinator knows whether the batch runs an unused instance.
              idle.add(result.hasBatch() ? 0 : idle.size(), Aliases.of(service.service()));
            }
          });
    }
    if (query.times().phase() == Phase.ROLLED_BACK) {
      watches.remove(query.update());
    }
    FailureRate seen = TrafficReport.seen(reports);
    boolean isWarming =
        services.stream().anyMatch(one -> one.isWarmingOn(watch.nodes.keySet(), now));
    return new TrafficReport(
        watch.known, List.of(), seen, findings, reports, idle, isWarming, true);
  }

  private static boolean isOfProduct(ServiceTraffic service, TrafficQuery query) {
    return service.service().startsWith(query.product() + "/");
  }

  /** Takes nodes from each service alternately, and from the product's services first. */
  private static List<String> canaries(
      TrafficQuery query, List<ServiceTraffic> services, long now) {
    List<List<String>> byService = new ArrayList<>();
    for (ServiceTraffic service : services) {
      List<String> busy = service.inspect((instances, clients) -> busyNodes(instances, now));
      byService.add(isOfProduct(service, query) ? 0 : byService.size(), busy);
    }
    return IntStream.range(0, TrafficReport.MAX_CANARIES)
        .boxed()
        .flatMap(
            i -> byService.stream().filter(nodes -> i < nodes.size()).map(nodes -> nodes.get(i)))
        .distinct()
        .limit(TrafficReport.MAX_CANARIES)
        .toList();
  }

  /** Returns the nodes that serve at least a third as many requests as the busiest one. */
  private static List<String> busyNodes(Collection<InstanceTraffic> instances, long now) {
    Map<String, Long> served = new TreeMap<>();
    for (InstanceTraffic one : instances) {
      if (one.isUsable() && !one.isOutlier()) {
        served.merge(
            one.alias(), one.history.between(now - 60 * SECOND, now).succeeded(), Long::sum);
      }
    }
    long most = served.values().stream().reduce(1L, Math::max);
    served.values().removeIf(count -> 3 * count < most);
    return List.copyOf(served.keySet());
  }
}
