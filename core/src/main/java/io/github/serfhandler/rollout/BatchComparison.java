package io.github.serfhandler.rollout;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.ClientResults;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.haproxy.traffic.OutlierDetector;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.RequestHistory;
import io.github.serfhandler.haproxy.traffic.ServiceTraffic;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import io.github.serfhandler.rollout.RequestReport.Finding;
import io.github.serfhandler.rollout.RequestReport.State;
import io.github.serfhandler.rollout.UpdateWatches.Batch;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Compares the updated instances of one service with their past and with the other instances, for
 * one query. Not thread-safe.
 *
 * <p>Each {@link Effect} is sought in these groups:
 *
 * <ul>
 *   <li>The current batch.
 *   <li>The first batch, the first two batches, and so on. A fault that takes a minute to show
 *       appears in that order, whereas the outage of a shared database affects all instances at
 *       once.
 *   <li>For errors, also all requests of the service's clients, against their past alone.
 * </ul>
 *
 * <p>No regression is reported while the updated instances serve more of their requests than the
 * old version does, or if that served next to none.
 *
 * <p>Windows from 3 s to 2 minutes are examined, so that a busy service is judged quickly and a
 * quiet one at all. A regression is certain if it is significant and shows in each third of a
 * window. It is dropped once a shorter window shows that it has ended, as after a cold start.
 *
 * <p>A large rise in errors must last for 3 s, a small one for 9 s, and one without other instances
 * to compare for 15 s. Requests that pile up must do so for 30 s. Errors and delays are
 * inconclusive at an instance that serves a tenth more requests than before and than the others.
 */
final class BatchComparison {
  private static final List<Integer> WINDOWS = List.of(3, 6, 9, 15, 30, 60, 120);

  /** With this factor of additional load, errors may come from the load. */
  private static final double MORE_LOAD = 1.1;

  // How many seconds an effect must last to be certain.
  private static final int LARGE_RISE_SECONDS = 3;
  private static final int SMALL_RISE_SECONDS = 9;
  private static final int UNCOMPARED_SECONDS = 15;
  private static final int LASTING_SECONDS = 30;

  /** The mean response time from which requests pile up, rather than being slow. */
  private static final double PILE_UP_SECONDS = 3;

  /** With this share of errors, a service has nothing left to lose. */
  private static final double OUTAGE_SHARE = 0.95;

  /** Instances whose requests are added up. Each window is summed only once. */
  private class Group {
    final List<InstanceTraffic> instances = new ArrayList<>();
    final Map<Integer, RequestCounts> windows = new HashMap<>();
    RequestCounts past = RequestCounts.NONE;
    RequestCounts latest = RequestCounts.NONE;

    RequestCounts last(int seconds) {
      return windows.computeIfAbsent(
          seconds, first -> InstanceTraffic.sum(instances, now - seconds * SECOND, now));
    }
  }

  private final String service;
  private final Batch current;
  private final Baseline baseline;
  private final AcceptedEffects accepted;
  private final long now;
  private final NavigableMap<Batch, Group> updated =
      new TreeMap<>(Comparator.comparingInt(batch -> batch.number));
  private final Group unchanged = new Group();
  private final Group clients;

  /** The recent requests to all updated instances, since they became healthy. */
  private RequestCounts served = RequestCounts.NONE;

  private final List<Regression> found = new ArrayList<>();
  private Finding worst = Finding.NONE;
  private FailureRate seen = FailureRate.NONE;
  private boolean isBatchUsed;

  /** Groups the instances, and lets them {@linkplain UpdatedNode#applyTo follow} the update. */
  BatchComparison(
      ServiceTraffic traffic,
      Collection<InstanceTraffic> instances,
      ClientResults results,
      UpdateWatches.Watch watch,
      TrafficQuery query,
      long now) {
    long start = watch.batches.firstEntry().getValue().stagedAt;
    this.service = traffic.service();
    this.current = watch.batches.lastEntry().getValue();
    this.baseline =
        watch.baselines.computeIfAbsent(
            traffic, first -> new Baseline(instances, results.history, start));
    this.accepted = query.accepted();
    this.now = now;
    this.clients =
        new Group() {
          @Override
          RequestCounts last(int seconds) {
            FailureRate rate =
                results.failures(results.history.between(now - seconds * SECOND, now));
            return new RequestCounts(rate.succeeded(), rate.failed(), 0, 0);
          }
        };
    instances.stream()
        .collect(Collectors.groupingBy(InstanceTraffic::alias))
        .forEach(
            (node, own) -> {
              Batch batch = watch.nodes.get(node);
              if (query.times().phase() == RequestQuery.Phase.ROLLED_BACK
                  && (batch != null || node.equals(query.control()))) {
                own.forEach(one -> one.forgetSince(baseline.start));
              } else if (batch != null) {
                add(node, own, batch);
              } else if (!baseline.wasOutlier(node)
                  && own.stream().noneMatch(InstanceTraffic::isOutlier)) {
                unchanged.instances.addAll(own);
              }
            });
    baseline.refresh(unchanged.instances, now);
  }

  private boolean isNoLoss() {
    RequestCounts control = unchanged.last(LASTING_SECONDS);
    return isNoLoss(baseline.clients) && (control.forClients().isEmpty() || isNoLoss(control));
  }

  private boolean isNoLoss(RequestCounts old) {
    return old.withUnanswered().share() >= OUTAGE_SHARE || Baseline.isBetter(served, old);
  }

  private void add(String node, List<InstanceTraffic> instances, Batch batch) {
    UpdatedNode times =
        new UpdatedNode(
            TimeUnit.NANOSECONDS.toMillis(now - batch.stagedAt),
            TimeUnit.NANOSECONDS.toMillis(now - batch.warmAt),
            RequestQuery.Phase.CURRENT);
    Baseline.Past past = baseline.of(node, instances, batch.stagedAt);
    instances.forEach(one -> times.applyTo(one, now));
    // Earlier requests may have reached the old version, and a sample covers a second.
    long healthy = Math.max(0, now - batch.warmAt + TrafficQuery.WARM_UP.toNanos() - SECOND);
    served =
        served.plus(
            InstanceTraffic.sum(instances, now - Math.min(healthy, LASTING_SECONDS * SECOND), now));
    if (batch.equals(current)) {
      seen = seen.plus(InstanceTraffic.sum(instances, batch.stagedAt, now).completed());
      isBatchUsed |= !InstanceTraffic.sum(instances, now - healthy, now).withUnanswered().isEmpty();
    }
    if (!past.wasOutlier()) {
      Group group = updated.computeIfAbsent(batch, first -> new Group());
      group.instances.addAll(instances);
      group.past = group.past.plus(past.usual());
      group.latest = group.latest.plus(past.latest());
      instances.forEach(one -> addVerdict(one, times, past.usual()));
    }
  }

  /** An ejected instance gets no requests that could be compared, so its verdict applies. */
  private void addVerdict(InstanceTraffic one, UpdatedNode times, RequestCounts past) {
    Finding finding = RequestReport.finding(one, times, past.completed(), now);
    State state = finding.state();
    if (state != State.NORMAL) {
      RequestCounts all = one.history.between(times.stagedAt(now), now);
      RequestCounts recent =
          one.history.between(
              one.lastVerdictAt() - LARGE_RISE_SECONDS * SECOND, one.lastVerdictAt());
      Effect effect =
          one.isHanging()
                  || recent.unanswered() > recent.completed().failed()
                  || (one.wasUnanswered() && recent.completed().failed() == 0)
              ? Effect.SLOW
              : Effect.ERRORS;
      if (accepted.contains(service, effect)) {
        state = State.NORMAL;
      } else if (effect == Effect.SLOW && one.isOutlier()) {
        // A cold instance responds late, and one that hangs does not respond at all.
        long begin = now - Math.min(now - times.warmAt(now), LASTING_SECONDS * SECOND);
        boolean hangs =
            times.warmMillis() >= LASTING_SECONDS * 1000L
                && one.history.between(begin, now).succeeded() == 0;
        found.add(
            new Regression(
                service,
                one.alias(),
                effect,
                hangs,
                effect.rate(all),
                baseline.reference(effect, past),
                FailureRate.NONE,
                /* isCompared= */ true));
        if (now - one.lastVerdictAt() >= SMALL_RISE_SECONDS * SECOND) {
          one.retrySoon();
        }
        state = State.UNDECIDED;
      }
    }
    worst = worst.worse(new Finding(one.alias(), state, finding.rate()));
  }

  /** Returns the counts of the current batch; empty if there is nothing to report. */
  Optional<RequestReport> report() {
    Group batch = updated.getOrDefault(current, new Group());
    int seconds = Math.max(0, age(current));
    return seen.isEmpty() && worst.state() == State.NORMAL
        ? Optional.empty()
        : Optional.of(
            new RequestReport(
                service,
                isNoLoss() ? Finding.NONE : worst,
                seen,
                batch.last(seconds).completed(),
                baseline.reference(Effect.ERRORS, batch.past),
                last(outsideBatch(), seconds).completed()));
  }

  /** Returns whether the load balancer knows an instance of the current batch. */
  boolean hasBatch() {
    return updated.containsKey(current);
  }

  /** Returns whether only other instances get requests, as with sticky cookies after a drain. */
  boolean isBatchIdle() {
    int seconds = (int) (RequestHistory.within(now - current.stagedAt) / SECOND);
    return !isBatchUsed && !last(outsideBatch(), seconds).withUnanswered().isEmpty();
  }

  /**
   * Moves some sticky clients if one version has lost all of its own, and nothing else would give
   * it requests. The next batch would move those of the last unchanged node anyway, but too late.
   *
   * @param hasControl whether a node has rolled back for comparison
   */
  void shareClients(boolean hasControl) {
    if (updated.isEmpty() || age(current) < 0) {
      return;
    }
    Group first = updated.firstEntry().getValue();
    if (hasControl) {
      if (unchanged.last(age(current) + LARGE_RISE_SECONDS).equals(RequestCounts.NONE)) {
        first.instances.get(0).requestBypass();
      }
    } else if (served.equals(RequestCounts.NONE)
        && !first.latest.equals(RequestCounts.NONE)
        && usable(List.of(unchanged)).stream().map(InstanceTraffic::alias).distinct().count()
            == 1) {
      unchanged.instances.forEach(InstanceTraffic::requestBypass);
    }
  }

  /** Returns the worst regression of each kind. */
  List<Regression> regressions() {
    if (isNoLoss()) {
      FailureRate rate = clients.last(UNCOMPARED_SECONDS).forClients();
      boolean isDown = rate.share() >= OUTAGE_SHARE && !accepted.contains(service, Effect.ERRORS);
      return isDown && !updated.isEmpty() ? List.of(Regression.ofOutage(service, rate)) : List.of();
    }
    for (Effect effect : Effect.values()) {
      if (!accepted.contains(service, effect)) {
        compare(effect);
      }
    }
    Set<List<Object>> kinds = new HashSet<>();
    found.sort(Regression.WORST_FIRST);
    return found.stream()
        .filter(one -> kinds.add(List.of(one.effect(), one.isServiceWide(), one.isCompared())))
        .toList();
  }

  private void compare(Effect effect) {
    for (Batch batch : updated.keySet()) {
      List<Group> later = new ArrayList<>(updated.tailMap(batch, false).values());
      later.add(unchanged);
      new Comparison(effect, List.copyOf(updated.headMap(batch, true).values()), later)
          .search(age(batch));
    }
    Group batch = updated.get(current);
    if (batch != null && updated.size() > 1) {
      new Comparison(effect, List.of(batch), outsideBatch()).search(age(current));
    }
    if (effect == Effect.ERRORS) {
      new Comparison(effect, List.of(clients), List.of()).search(age(current));
    }
  }

  private List<Group> outsideBatch() {
    List<Group> groups = new ArrayList<>(updated.headMap(current, false).values());
    groups.add(unchanged);
    return groups;
  }

  /** Returns the seconds since the warm-up of a batch has ended, which are negative until then. */
  private int age(Batch batch) {
    return (int) Math.floorDiv(RequestHistory.within(now - batch.warmAt), SECOND);
  }

  private static RequestCounts last(List<Group> groups, int seconds) {
    RequestCounts sum = RequestCounts.NONE;
    for (Group group : groups) {
      sum = sum.plus(group.last(seconds));
    }
    return sum;
  }

  private static List<InstanceTraffic> usable(List<Group> groups) {
    return groups.stream()
        .flatMap(group -> group.instances.stream())
        .filter(InstanceTraffic::isUsable)
        .toList();
  }

  /** The search for one effect in some instances. */
  private final class Comparison {
    private final Effect effect;
    private final List<Group> own;

    /** Empty for the comparison of the whole service with its past. */
    private final List<Group> others;

    private final FailureRate past;

    Comparison(Effect effect, List<Group> own, List<Group> others) {
      this.effect = effect;
      this.own = own;
      this.others = others;
      past =
          others.isEmpty()
              ? baseline.clients.forClients()
              : baseline.reference(
                  effect,
                  own.stream()
                      .map(group -> group.past)
                      .reduce(RequestCounts.NONE, RequestCounts::plus));
    }

    /**
     * Until there is a window after the warm-up, the warm-up can delay a batch, but not fail it.
     */
    void search(int age) {
      int longest =
          Math.min(Math.max(age, LARGE_RISE_SECONDS), age + (int) TrafficQuery.WARM_UP.toSeconds());
      FailureRate normal = FailureRate.NONE;
      for (int i = 0, seconds = 0; i < WINDOWS.size() && seconds < longest; i++) {
        seconds = Math.min(WINDOWS.get(i), longest);
        FailureRate rate = effect.rate(last(own, seconds));
        if (!effect.isAbove(rate, past)) {
          normal = rate;
        } else if (rate.evidenceAbove(normal) < Effect.STRONG) {
          examine(rate, seconds, /* isWarm= */ seconds <= age);
        }
      }
    }

    private void examine(FailureRate rate, int seconds, boolean isWarm) {
      if (effect == Effect.SLOW && seconds < 2 * Effect.seconds(past)) {
        return; // Long polls can all begin and end outside a short window.
      }
      if (seconds > OutlierDetector.LONGEST_WINDOW && isBurst(rate, seconds)) {
        return; // An old burst would otherwise stay suspicious until the timeout.
      }
      FailureRate control = effect.rate(last(others, seconds));
      if (others.isEmpty() && baseline.wasFailing() && !rate.isFarAbove(past)) {
        return;
      }

      if (control.isEmpty() && effect != Effect.ERRORS) {
        // No other instance has requests, so the last ones with the old version must do.

        control = effect.rate(own.get(own.size() - 1).latest);
      }
      double evidence = effect.evidence(rate, past, control);
      if (evidence >= Effect.WEAK) {
        boolean isCertain =
            isWarm && evidence >= Effect.CERTAIN && isLasting(rate, seconds, evidence);
        String node = others.isEmpty() ? "" : mostAffected(seconds);
        found.add(
            new Regression(
                service, node, effect, isCertain, rate, past, control, isCompared(seconds)));
      }
    }

    /** Returns whether other instances were in use throughout, and did as well as before. */
    private boolean isCompared(int seconds) {
      FailureRate control = effect.rate(last(others, seconds));
      boolean suffers =
          effect != Effect.SLOW
              && Effect.ERRORS.evidence(control, past, FailureRate.NONE) >= Effect.STRONG;
      boolean dependsOnLoad = effect == Effect.ERRORS || effect == Effect.SLOW;
      return !suffers
          && IntStream.range(0, 3).noneMatch(i -> third(others, seconds, i).isEmpty())
          && !(dependsOnLoad && mayBeOverloaded(seconds));
    }

    /** Returns whether the instances serve more requests than they used to, and than the others. */
    private boolean mayBeOverloaded(int seconds) {
      List<InstanceTraffic> instances = usable(own);
      double rate = last(own, seconds).succeeded() / (MORE_LOAD * seconds);
      return rate > baseline.requestRate(instances)
          && rate * seconds * usable(others).size()
              > (double) last(others, seconds).succeeded() * instances.size();
    }

    private boolean isLasting(FailureRate rate, int seconds, double evidence) {
      int needed = rate.isFarAbove(past) ? LARGE_RISE_SECONDS : SMALL_RISE_SECONDS;
      for (int i = 0; i < 3; i++) {
        FailureRate part = third(own, seconds, i);
        FailureRate control = third(others, seconds, i);

        // The restart of the current batch can disturb the instances that depend on it.
        boolean isDisturbed = control.isEmpty() && seconds > age(current);
        if (isDisturbed || !effect.isAbove(part, past) || !effect.isAbove(part, control)) {
          return false;
        }
        // Without other instances, only time tells a fault from a brief outage of a dependency.
        needed = control.isEmpty() ? UNCOMPARED_SECONDS : needed;
      }
      return effect == Effect.SLOW
          ? pilesUp(seconds, evidence)
          : seconds >= needed && !isBurst(rate, seconds);
    }

    private boolean isBurst(FailureRate rate, int seconds) {
      return IntStream.range(0, 3)
          .anyMatch(i -> rate.evidenceAbove(third(own, seconds, i)) >= Effect.WEAK);
    }

    /** A cold start gets better. A few long requests are sampled every second, and prove little. */
    private boolean pilesUp(int seconds, double evidence) {
      return seconds >= LASTING_SECONDS
          && evidence >= Effect.STRONG * seconds
          && Effect.seconds(third(own, seconds, 0))
              >= Math.max(PILE_UP_SECONDS, Effect.seconds(third(own, seconds, 2)));
    }

    /** Returns one third of a window, numbered from 0 for the most recent. */
    private FailureRate third(List<Group> groups, int seconds, int index) {
      return effect.rate(
          last(groups, seconds * (index + 1) / 3).minus(last(groups, seconds * index / 3)));
    }

    private String mostAffected(int seconds) {
      return own.stream()
          .flatMap(group -> group.instances.stream())
          .max(
              Comparator.comparingLong(
                  one -> effect.rate(one.history.between(now - seconds * SECOND, now)).failed()))
          .orElseThrow()
          .alias();
    }
  }
}
