package io.github.serfhandler.rollout;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.RequestHistory;
import io.github.serfhandler.rollout.UpdateWatches.Batch;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;

/**
 * The requests to one service before a rolling update. They are kept by node, because an instance
 * can return on another port, and an update can outlast the {@link RequestHistory}. Not
 * thread-safe.
 */
final class Baseline {
  /** The evidence that a recent period, or a group of nodes, differs from the rest. */
  private static final double DIFFERENT = 4;

  /** The additional share of successful requests that makes a version a repair. */
  private static final double MIN_GAIN = 0.03;

  /**
   * The requests to a node before it applied the version. Immutable.
   *
   * @param latest the requests of the last 15 seconds
   * @param wasOutlier whether the node was failing already, so that it is not judged
   */
  record Past(RequestCounts usual, RequestCounts latest, boolean wasOutlier, long stagedAt) {}

  /** A node that has the version, with its instances of the service. */
  record Updated(Batch batch, List<InstanceTraffic> instances, Past past) {}

  /**
   * The input of a {@link BatchComparison}. It is valid until the next sample.
   *
   * @param unchanged the instances without the version, except outliers
   */
  record Observations(
      List<Updated> updated, List<InstanceTraffic> unchanged, Baseline baseline, long now) {}

  /** The requests to all instances except outliers, before the first batch. */
  private RequestCounts service;

  /** What became of the clients' requests before the first batch. */
  RequestCounts clients;

  /** Whether errors from before the update have ended by themselves. */
  private boolean hasRecovered;

  private final long start;

  private final Set<String> outliers = new HashSet<>();
  private final Map<String, Past> nodes = new HashMap<>();

  Baseline(Collection<InstanceTraffic> instances, RequestHistory results, long start) {
    this.start = start;
    clients = before(results::between, start);
    instances.stream()
        .filter(one -> one.wasOutlierAt(start))
        .forEach(one -> outliers.add(one.alias()));
    service =
        before(instances.stream().filter(one -> !outliers.contains(one.alias())).toList(), start);
  }

  /**
   * Sorts the instances by version, and records the past of the nodes that have just been updated.
   *
   * @param batches the batch of each updated node, by alias
   */
  Observations observe(
      Collection<InstanceTraffic> instances, Map<String, Batch> batches, long now) {
    List<Updated> updated = new ArrayList<>();
    List<InstanceTraffic> unchanged = new ArrayList<>();
    instances.stream()
        .collect(Collectors.groupingBy(InstanceTraffic::alias))
        .forEach((node, own) -> {
          Batch batch = batches.get(node);
          if (batch != null) {
            updated.add(new Updated(batch, own, past(node, own, batch.stagedAt)));
          } else if (!outliers.contains(node)
              && own.stream().noneMatch(InstanceTraffic::isOutlier)) {
            unchanged.addAll(own);
          }
        });
    refresh(unchanged, now);
    return new Observations(updated, unchanged, this, now);
  }

  /**
   * Returns the past of an updated node. If it stages the version again, only the latest part
   * changes.
   */
  private Past past(String node, List<InstanceTraffic> instances, long stagedAt) {
    Past past = nodes.get(node);
    if (past != null && past.stagedAt == stagedAt) {
      return past;
    }
    RequestCounts latest = InstanceTraffic.sum(instances, stagedAt - 15 * SECOND, stagedAt);
    if (past == null) {
      boolean wasOutlier = instances.stream().anyMatch(one -> one.wasOutlierAt(stagedAt));
      past = new Past(before(instances, stagedAt), latest, wasOutlier, stagedAt);
    } else {
      // The waiting time may still be that of requests to the new version.
      RequestCounts waited = new RequestCounts(0, 0, 0, 0, 0, 0, latest.waitMillis());
      past = new Past(past.usual, latest.minus(waited), past.wasOutlier, stagedAt);
    }
    nodes.put(node, past);
    return past;
  }

  /** Returns the requests a second that some instances got before the first batch. */
  double requestRate(List<InstanceTraffic> instances) {
    return InstanceTraffic.sum(instances, start - 60 * SECOND, start).completed().total() / 60.0;
  }

  /** Returns whether the service was already failing, so that its error rate is not steady. */
  boolean wasFailing() {
    return !outliers.isEmpty() || clients.forClients().isFarAbove(FailureRate.NONE);
  }

  /** Replaces the past once instances without the version show that it no longer applies. */
  private void refresh(List<InstanceTraffic> unchanged, long now) {
    RequestCounts recent = InstanceTraffic.sum(unchanged, now - 9 * SECOND, now);
    if (isBetter(recent, service) && isBetter(recent, before(unchanged, start))) {
      service = recent;
      clients = recent;
      hasRecovered = true;
    }
  }

  /** Returns whether errors have given way to 2xx responses, or most responses have become 2xx. */
  static boolean isBetter(RequestCounts own, RequestCounts other) {
    double gain = without2xx(other).share() - without2xx(own).share();

    return !without2xx(own).isEmpty()
        && gain >= (hasFewerErrors(own, other) ? MIN_GAIN : 0.5)
        && without2xx(other).evidenceAbove(without2xx(own)) >= Effect.STRONG;
  }

  static boolean hasFewerErrors(RequestCounts own, RequestCounts other) {
    return other.forClients().share() - own.forClients().share() >= MIN_GAIN;
  }

  private static FailureRate without2xx(RequestCounts counts) {
    long failed = counts.errors() + counts.unanswered();
    return new FailureRate(
        failed + counts.clientErrors() + counts.redirects(), failed + counts.succeeded());
  }

  /** Returns the past of some nodes, or the service's if that is similar and has more requests. */
  FailureRate reference(Effect effect, RequestCounts past) {
    FailureRate own = effect.rate(past);
    FailureRate all = effect.rate(service);
    boolean differs =
        (effect.isAbove(own, all) && own.evidenceAbove(all) >= Effect.WEAK)
            || all.evidenceAbove(own) >= DIFFERENT;
    return !hasRecovered && (differs || own.total() > all.total()) ? own : all;
  }

  private static RequestCounts before(List<InstanceTraffic> instances, long end) {
    return before((from, to) -> InstanceTraffic.sum(instances, from, to), end);
  }

  /** Prefers a shorter period if failures began or ended in it, which the average would hide. */
  private static RequestCounts before(
      BiFunction<Long, Long, RequestCounts> between, long stagedAt) {
    long end = stagedAt - SECOND; // A node can get the version before its load balancer is told.

    return RequestReport.PAST_SECONDS.stream()
        .map(seconds -> between.apply(end - seconds * SECOND, end))
        .reduce((longer, recent) -> differs(recent, longer.minus(recent)) ? recent : longer)
        .orElseThrow();
  }

  private static boolean differs(RequestCounts recent, RequestCounts earlier) {
    return isBetter(recent, earlier)
        || isBetter(earlier, recent)
        || (recent.completed().failed() > 1
            && Effect.ERRORS.evidence(recent.completed(), earlier.completed(), FailureRate.NONE)
                >= (earlier.completed().share() > 0.5 ? Effect.WEAK : DIFFERENT));
  }
}
