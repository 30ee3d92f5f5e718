package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The requests to one service before a rolling update. They are kept by node, because an instance
 * can return on another port, and an update can outlast the {@link RequestHistory}. Not
 * thread-safe.
 */
final class Baseline {
  /** The evidence that a recent period, or a group of nodes, differs from the rest. */
  private static final double DIFFERENT = 4;

  /**
   * The requests to a node before it applied the version. Immutable.
   *
   * @param latest the requests of the last 15 seconds
   * @param wasOutlier whether the node was failing already, so that it is not judged
   */
  record Past(RequestCounts usual, RequestCounts latest, boolean wasOutlier) {}

  /** The requests to all instances except outliers, before the first batch. */
  final RequestCounts service;

  private final Set<String> outliers = new HashSet<>();
  private final Map<String, Past> nodes = new HashMap<>();

  Baseline(Collection<InstanceTraffic> instances, long start) {
    instances.stream()
        .filter(one -> one.wasOutlierAt(start))
        .forEach(one -> outliers.add(one.alias()));
    service = before(instances.stream().filter(one -> !wasOutlier(one.alias())).toList(), start);
  }

  /** Returns whether a node was failing before the first batch. */
  boolean wasOutlier(String node) {
    return outliers.contains(node);
  }

  /** Returns the past of an updated node, which the first call records. */
  Past of(String node, List<InstanceTraffic> instances, long stagedAt) {
    return nodes.computeIfAbsent(
        node,
        first ->
            new Past(
                before(instances, stagedAt),
                sum(instances, stagedAt - 15 * SECOND, stagedAt),
                instances.stream().anyMatch(one -> one.wasOutlierAt(stagedAt))));
  }

  /** Returns the past of some nodes, or the service's if that is similar and has more requests. */
  FailureRate reference(Effect effect, RequestCounts past) {
    FailureRate own = effect.rate(past);
    FailureRate all = effect.rate(service);
    boolean differs =
        (effect.isAbove(own, all) && own.evidenceAbove(all) >= Effect.WEAK)
            || all.evidenceAbove(own) >= DIFFERENT;
    return differs || own.total() > all.total() ? own : all;
  }

  /** Prefers a shorter period if errors began in it, because the average would hide them. */
  private static RequestCounts before(List<InstanceTraffic> instances, long end) {
    return RequestReport.PAST_SECONDS.stream()
        .map(seconds -> sum(instances, end - seconds * SECOND, end))
        .reduce(
            (longer, recent) ->
                recent.completed().failed() > 1
                        && Effect.ERRORS.evidence(
                                recent.completed(),
                                longer.minus(recent).completed(),
                                FailureRate.NONE)
                            >= DIFFERENT
                    ? recent
                    : longer)
        .orElseThrow();
  }

  static RequestCounts sum(List<InstanceTraffic> instances, long begin, long end) {
    RequestCounts sum = RequestCounts.NONE;
    for (InstanceTraffic one : instances) {
      sum = sum.plus(one.history.between(begin, end));
    }
    return sum;
  }
}
