package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.OutlierDetector.LONGEST_WINDOW;
import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.OutlierDetector.Evidence;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Checks the effect of a service's ejections, and undoes those that do harm. Not thread-safe.
 *
 * <p>An ejection does harm if the remaining instances fail significantly more requests than they
 * did, and more than the whole service did. For example, two instances can serve 22 and 36 requests
 * a second, and get 60. The first is an outlier, and 13 % of all requests fail; without it, 40 %
 * fail. Requests that pile up count as failed, because their timeouts would come too late.
 *
 * <p>An instance that serves almost nothing is <em>broken</em>. Its return adds no capacity, so it
 * stays ejected while its peers reject their excess. It does return if requests pile up at the
 * peers, because an instance with a full queue also looks broken, and the peers would be next.
 *
 * <p>After an ejection is undone, the whole service backs off, because the next weakest instance
 * would have the same effect. Broken instances have a back-off of their own. The service also backs
 * off, without an attempt, if half of the peers have queues already.
 *
 * <p>An instance is broken if it fails 90 % of its requests. A wait of 0.5 s at half of the peers
 * prevents an ejection, and one of 3.5 s undoes it. While the peers fail a tenth of their requests
 * or begin to queue them, the ejected instance is retried every 5 s. A back-off ends early if the
 * load falls well below what the peers have served.
 */
final class EjectionGuard {
  /** The lengths of the windows in seconds. Harm must show in both halves of a window. */
  private static final List<Integer> WINDOWS = List.of(2, 4, 8, 16, 30, 60);

  // Levels of FailureRate.evidenceAbove. Checks repeat every second, so chance reaches the first.
  private static final double WEAK = 4;
  private static final double STRONG = 11;

  static final double BROKEN_SHARE = 0.9;
  private static final int MIN_REQUESTS = 10;

  /** The wait at the peers that prevents an ejection. */
  private static final double QUEUE_SECONDS = 0.5;

  /** The wait at the peers that undoes an ejection, however slowly their queues have grown. */
  private static final double PILE_UP_SECONDS = 3.5;

  // Peers that fail this share of the requests in this window need an outlier back soon.
  private static final double STRAINED_SHARE = 0.1;
  private static final int RECENT_WINDOW = 8;
  private static final long STRAINED_RETRY_NANOS = 5 * SECOND;

  /** The window for the current load, in seconds. */
  private static final int LOAD_WINDOW = 15;

  /** The share of {@link #capacity} below which the load ends a back-off. */
  private static final double SAFE_LOAD = 0.75;

  private final Map<InstanceTraffic, Ejection> ejections = new LinkedHashMap<>();
  private final HoldDown backoff = new HoldDown();
  private final HoldDown brokenBackoff = new HoldDown();
  private final HoldDown idlePeersBackoff = new HoldDown();
  private final UsualWait usualWait = new UsualWait();
  private @Nullable String overload;

  /** The requests a second that the remaining instances served during the overload. */
  private double capacity;

  private long backedOffAt;

  /**
   * Returns whether an outlier may be ejected. If so, the effect is checked from now on.
   *
   * @param used the requests of all instances that are not ejected
   * @param peers the instances that are not outliers
   */
  boolean permits(InstanceTraffic one, Observation used, List<InstanceTraffic> peers, long now) {
    if (!ejections.containsKey(one)) {

      FailureRate recent =
          one.observeAll(now)
              .last()
              .apply(2 * Objects.requireNonNull(one.evidence).seconds())
              .withUnanswered();
      boolean isBroken = recent.total() >= MIN_REQUESTS && recent.share() >= BROKEN_SHARE;
      if ((isBroken ? brokenBackoff : backoff).isActive(now)) {
        return false;
      }
      if (haveQueues(peers, QUEUE_SECONDS, now)) {
        backOff("requests queue at the peers of an outlier", 0, /* hasQueues= */ true, now);
        return false;
      }
      ejections.put(one, new Ejection(one, used, now));
    }
    return true;
  }

  /** Returns the evidence that some instances cannot serve their requests, if there is any. */
  Optional<String> strain(List<InstanceTraffic> some, long now) {
    FailureRate rate = InstanceTraffic.sum(some, now - LOAD_WINDOW * SECOND, now).completed();
    if (rate.failed() >= MIN_REQUESTS && rate.share() >= STRAINED_SHARE) {
      return Optional.of(rate + " fail");
    }
    return haveQueues(some, PILE_UP_SECONDS, now)
        ? Optional.of("requests queue")
        : Optional.empty();
  }

  private boolean haveQueues(List<InstanceTraffic> peers, double seconds, long now) {
    long queues = peers.stream().filter(one -> hasQueue(one, seconds, now)).count();
    return queues > 0 && 2 * queues >= peers.size();
  }

  /** Returns whether requests wait unusually long at an instance, and at least this long. */
  boolean hasQueue(InstanceTraffic one, double seconds, long now) {
    return usualWait.isExceeded(one.observeAll(now), seconds);
  }

  /** Returns the evidence of an overload as text, while the service backs off. */
  Optional<String> overload() {
    return Optional.ofNullable(overload);
  }

  /** Returns whether an instance that fails beside idle peers may be ejected to try them. */
  boolean mayTryIdlePeers(long now) {
    return !idlePeersBackoff.isActive(now) && !backoff.isActive(now);
  }

  /**
   * Judges the ejections after a sample.
   *
   * @param used the instances that were not ejected during the sample
   * @param all the sum of their requests
   */
  void check(List<InstanceTraffic> used, Observation all, long now) {
    usualWait.record(all, now);
    ejections.keySet().removeIf(one -> !one.isChosen);
    if (overload != null
        && now - backedOffAt > LOAD_WINDOW * SECOND
        && all.last().apply(LOAD_WINDOW).withUnanswered().total() + all.waiting()
            < SAFE_LOAD * capacity * LOAD_WINDOW) {
      backoff.release(now);
      brokenBackoff.release(now);
    }
    overload = backoff.isActive(now) || brokenBackoff.isActive(now) ? overload : null;
    if (ejections.isEmpty()) {
      return;
    }
    RequestCounts ended = RequestCounts.NONE;
    long waiting = 0;
    for (InstanceTraffic one : used) {
      if (!one.isChosen) {
        ended = ended.plus(one.latest(now));
        waiting += one.observe(now).waiting();
      }
    }
    boolean pilesUp =
        haveQueues(used.stream().filter(one -> !one.isChosen).toList(), PILE_UP_SECONDS, now);
    for (Ejection ejection : List.copyOf(ejections.values())) {
      ejection.own = ejection.own.plus(ejection.outlier.latest(now).withUnanswered());
      if (ejection.outlier.isEjected) {
        ejection.record(ended, waiting, now);
        judge(ejection, pilesUp, now);
      }
    }
  }

  private void judge(Ejection ejection, boolean pilesUp, long now) {
    InstanceTraffic one = ejection.outlier;
    Evidence evidence = Objects.requireNonNull(one.evidence);
    if (now - one.lastVerdictAt >= STRAINED_RETRY_NANOS && ejection.strainsPeers(now)) {
      one.retrySoon();
    }

    if (evidence.peers().isEmpty()) {
      FailureRate peers = ejection.last(LONGEST_WINDOW, now).withUnanswered();
      if (peers.total() < MIN_REQUESTS) {
        return;
      } else if (evidence.own().isFarAbove(peers)) {
        one.evidence = new Evidence(evidence.own(), peers, evidence.seconds());
      } else {
        idlePeersBackoff.start(now);
        ejections.remove(one);
        one.clear();
      }
    } else if (pilesUp && ejection.backlog > 0) {
      undo(ejection, RECENT_WINDOW, now);
    } else if (!ejection.isBroken() || ejection.backlog > 0) {
      WINDOWS.stream()
          .filter(seconds -> ejection.doesHarm(seconds, now))
          .findFirst()
          .ifPresent(seconds -> undo(ejection, seconds, now));
    }
  }

  private void undo(Ejection ejection, int seconds, long now) {
    FailureRate after = ejection.last(seconds, now).withUnanswered();
    ejections.remove(ejection.outlier);
    if (after.share() >= BROKEN_SHARE && ejection.backlog == 0) {
      ejection.outlier.clear(); // The peers have an outage, which is no lack of capacity.
      return;
    }
    backOff(
        "%s failed before an ejection, and %s failed or piled up during it"
            .formatted(ejection.before, after),
        (double) after.succeeded() / seconds,
        ejection.backlog > 0,
        now);
  }

  private void backOff(String reason, double served, boolean hasQueues, long now) {
    overload = reason;
    capacity = served;
    backedOffAt = now;
    backoff.start(now);
    if (hasQueues) {
      brokenBackoff.start(now);
    }
  }

  /** The requests of the service before an ejection, and those of the remaining instances since. */
  private static final class Ejection {
    final InstanceTraffic outlier;
    final FailureRate before;
    final FailureRate peersBefore;
    final FailureRate peersLastMinute;
    final RequestHistory remaining = new RequestHistory();

    /** The outlier's requests since its fault. */
    FailureRate own;

    /** How many requests can wait at the peers only because the peers get more of them. */
    final long usualWaiting;

    /** The waiting requests beyond the usual ones. */
    long backlog;

    Ejection(InstanceTraffic outlier, Observation used, long now) {
      int seconds = Objects.requireNonNull(outlier.evidence).seconds();
      Observation peers = used.minus(outlier.observeAll(now));
      this.outlier = outlier;
      before = used.last().apply(seconds).withUnanswered();
      peersBefore = peers.last().apply(seconds).completed();
      peersLastMinute = peers.last().apply(LONGEST_WINDOW).completed();
      own = outlier.sinceFault(now);
      double expected = (peers.waiting() + 1.0) * used.weight() / Math.max(1, peers.weight());
      usualWaiting = Math.round(expected + 4 * Math.sqrt(expected));
    }

    boolean isBroken() {
      return own.share() >= BROKEN_SHARE;
    }

    void record(RequestCounts ended, long waiting, long now) {
      long growth = Math.max(0, waiting - usualWaiting) - backlog;
      backlog += growth;
      remaining.add(new RequestCounts(ended.succeeded(), ended.errors(), 0, growth), now);
    }

    /** Returns the recent requests, with the growth of the backlog as the unanswered ones. */
    RequestCounts last(int seconds, long now) {
      RequestCounts sum = remaining.between(now - seconds * SECOND + SECOND / 2, now);
      return new RequestCounts(sum.succeeded(), sum.errors(), 0, Math.max(0, sum.unanswered()));
    }

    boolean strainsPeers(long now) {
      FailureRate recent = last(RECENT_WINDOW, now).withUnanswered();
      return backlog > 0
          || recent.share() >= STRAINED_SHARE
          || recent.evidenceAbove(peersBefore) >= WEAK;
    }

    boolean doesHarm(int seconds, long now) {
      FailureRate after = last(seconds, now).withUnanswered();
      FailureRate recent = last(seconds / 2, now).withUnanswered();
      double evidence = after.evidenceAbove(peersBefore);
      return Math.min(recent.share(), after.minus(recent).share()) > before.share()
          && (peersBefore.isEmpty()
              || evidence >= STRONG
              || (evidence >= WEAK && after.evidenceAbove(peersLastMinute) >= STRONG));
    }
  }
}
