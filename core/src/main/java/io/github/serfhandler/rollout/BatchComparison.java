package io.github.serfhandler.rollout;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.ClientResults;
import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.InstanceTraffic;
import io.github.serfhandler.haproxy.traffic.OutlierDetector;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import io.github.serfhandler.haproxy.traffic.RequestHistory;
import io.github.serfhandler.rollout.Baseline.Observations;
import io.github.serfhandler.rollout.Baseline.Updated;
import io.github.serfhandler.rollout.Finding.Kind;
import io.github.serfhandler.rollout.RequestQuery.UpdatedNode;
import io.github.serfhandler.rollout.RequestReport.NodeState;
import io.github.serfhandler.rollout.RequestReport.State;
import io.github.serfhandler.rollout.UpdateWatches.Batch;
import java.util.ArrayList;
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
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Compares the updated instances of one service with their past and with the other instances.
 * {@link #compare} only reads its input, and returns what the load balancer should report and do.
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
 * <p>An exemption downgrades a finding to {@link Kind#EXCUSED}, and never deletes it. It applies if
 * the operator has accepted the effect, if the old version served next to no request, or if the
 * version is a repair, with which clearly more requests succeed. A repair never excuses more errors
 * than before: if 304 responses become 200, slower responses are excused, but new errors are not.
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

  /**
   * The outcome of a comparison.
   *
   * @param findings the worst finding of each sort
   * @param report the counts of the current batch; empty if there is nothing to report
   * @param hasBatch whether the load balancer knows an instance of the current batch
   * @param isBatchIdle whether only other instances get requests, as with sticky cookies after a
   *     drain
   * @param retries the outliers whose next trial should begin soon
   * @param bypasses the instances whose sticky clients should go elsewhere for a moment
   */
  record Result(
      List<Finding> findings,
      Optional<RequestReport> report,
      boolean hasBatch,
      boolean isBatchIdle,
      List<InstanceTraffic> retries,
      List<InstanceTraffic> bypasses) {}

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

  private final List<Finding> found = new ArrayList<>();
  private final List<InstanceTraffic> retries = new ArrayList<>();
  private NodeState worst = NodeState.NONE;
  private FailureRate seen = FailureRate.NONE;
  private boolean isBatchUsed;

  /** Compares the instances of a service while {@code current} is the latest batch. */
  static Result compare(
      String service,
      Observations instances,
      ClientResults clients,
      Batch current,
      TrafficQuery query) {
    return new BatchComparison(service, instances, clients, current, query.accepted())
        .result(query.control().isPresent());
  }

  private BatchComparison(
      String service,
      Observations instances,
      ClientResults results,
      Batch current,
      AcceptedEffects accepted) {
    this.service = service;
    this.current = current;
    this.baseline = instances.baseline();
    this.accepted = accepted;
    this.now = instances.now();
    this.clients =
        new Group() {
          @Override
          RequestCounts last(int seconds) {
            FailureRate rate =
                results.failures(results.history.between(now - seconds * SECOND, now));
            return new RequestCounts(rate.succeeded(), rate.failed(), 0, 0);
          }
        };
    unchanged.instances.addAll(instances.unchanged());
    instances.updated().forEach(this::count);
    instances.updated().forEach(this::judgeOutliers); // An exemption needs the counts of all nodes.
  }

  private void count(Updated node) {
    Batch batch = node.batch();
    List<InstanceTraffic> instances = node.instances();
    // Earlier requests may have reached the old version, and a sample covers a second.
    long healthy = Math.max(0, now - batch.warmAt + TrafficQuery.WARM_UP.toNanos() - SECOND);
    served =
        served.plus(
            InstanceTraffic.sum(instances, now - Math.min(healthy, LASTING_SECONDS * SECOND), now));
    if (batch.equals(current)) {
      seen = seen.plus(InstanceTraffic.sum(instances, batch.stagedAt, now).completed());
      isBatchUsed |= !InstanceTraffic.sum(instances, now - healthy, now).withUnanswered().isEmpty();
    }
    if (!node.past().wasOutlier()) {
      Group group = updated.computeIfAbsent(batch, first -> new Group());
      group.instances.addAll(instances);
      group.past = group.past.plus(node.past().usual());
      group.latest = group.latest.plus(node.past().latest());
    }
  }

  private void judgeOutliers(Updated node) {
    UpdatedNode times =
        new UpdatedNode(
            TimeUnit.NANOSECONDS.toMillis(now - node.batch().stagedAt),
            TimeUnit.NANOSECONDS.toMillis(now - node.batch().warmAt),
            RequestQuery.Phase.CURRENT);
    for (InstanceTraffic one : node.instances()) {
      if (times.isWarmSinceVerdict(one, now)) {
        retries.add(one);
      }
      if (!node.past().wasOutlier()) {
        RequestCounts past = node.past().usual();
        NodeState plain = RequestReport.nodeState(one, times, past.completed(), now);
        State state =
            plain.state() == State.NORMAL ? State.NORMAL : judge(one, plain.state(), times, past);
        worst = worst.worse(new NodeState(one.alias(), state, plain.rate()));
      }
    }
  }

  /**
   * An ejected instance gets no requests that could be compared, so its state applies, unless it
   * becomes a finding.
   */
  private State judge(InstanceTraffic one, State state, UpdatedNode times, RequestCounts past) {
    RequestCounts recent =
        one.history.between(one.lastVerdictAt() - LARGE_RISE_SECONDS * SECOND, one.lastVerdictAt());
    boolean isSlow =
        one.isHanging()
            || recent.unanswered() > recent.completed().failed()
            || (one.wasUnanswered() && recent.completed().failed() == 0);
    Effect effect = isSlow ? Effect.SLOW : Effect.ERRORS;
    FailureRate own = effect.rate(one.history.between(times.stagedAt(now), now));
    FailureRate reference = baseline.reference(effect, past);
    // A cold instance responds late, and one that hangs does not respond at all.
    boolean hangs =
        times.warmMillis() >= LASTING_SECONDS * 1000L
            && own.share() > reference.share()
            && one.history.between(now - LASTING_SECONDS * SECOND, now).succeeded() == 0;
    Finding finding =
        new Finding(
            hangs ? Kind.CERTAIN : Kind.UNCERTAIN,
            service,
            effect,
            Optional.of(one.alias()),
            own,
            reference,
            FailureRate.NONE,
            /* isCompared= */ true);
    boolean isLate = isSlow && one.isOutlier() && !accepted.contains(service, effect);
    if (isLate && now - one.lastVerdictAt() >= SMALL_RISE_SECONDS * SECOND) {
      retries.add(one);
    }
    if (isLate || isExempt(finding)) {
      found.add(finding);
      return isExempt(finding) ? State.NORMAL : State.UNDECIDED;
    }
    return state;
  }

  private Result result(boolean hasControl) {
    for (Effect effect : Effect.values()) {
      search(effect);
    }
    FailureRate rate = clients.last(UNCOMPARED_SECONDS).forClients();
    if (!updated.isEmpty()
        && rate.share() >= OUTAGE_SHARE
        && oldVersion().allMatch(BatchComparison::isDown)) {
      FailureRate past = baseline.clients.forClients();
      found.add(
          new Finding(
              Kind.OUTAGE,
              service,
              Effect.ERRORS,
              Optional.empty(),
              rate,
              past,
              FailureRate.NONE,
              /* isCompared= */ false));
    }
    Set<List<Object>> sorts = new HashSet<>();
    List<Finding> findings =
        found.stream()
            .map(one -> isExempt(one) ? one.as(Kind.EXCUSED) : one)
            .sorted(Finding.WORST_FIRST)
            .filter(one ->
                sorts.add(
                    List.of(one.effect(), one.isExcused(), one.isServiceWide(), one.isCompared())))
            .toList();
    int seconds = (int) (RequestHistory.within(now - current.stagedAt) / SECOND);
    boolean isIdle = !isBatchUsed && !last(outsideBatch(), seconds).withUnanswered().isEmpty();
    return new Result(
        findings, report(), updated.containsKey(current), isIdle, retries, bypasses(hasControl));
  }

  private boolean isExempt(Finding finding) {
    return accepted.contains(service, finding.effect())
        || (finding.kind() != Kind.OUTAGE
            && oldVersion().allMatch(old -> isDown(old) || isPartOfRepair(finding, old)));
  }

  /** Returns the requests before the update, and the recent ones at unchanged instances. */
  private Stream<RequestCounts> oldVersion() {
    RequestCounts control = unchanged.last(LASTING_SECONDS);
    return control.forClients().isEmpty()
        ? Stream.of(baseline.clients)
        : Stream.of(baseline.clients, control);
  }

  private static boolean isDown(RequestCounts old) {
    return old.withUnanswered().share() >= OUTAGE_SHARE;
  }

  /** Requests that pile up are errors that have not timed out yet. */
  private boolean isPartOfRepair(Finding finding, RequestCounts old) {
    boolean addsErrors =
        switch (finding.effect()) {
          case ERRORS -> finding.own().share() > old.withUnanswered().share();
          case SLOW ->
              Effect.seconds(finding.own()) >= PILE_UP_SECONDS
                  && !Baseline.hasFewerErrors(served, old);
          case REDIRECTS, CLIENT_ERRORS -> false;
        };
    return Baseline.isBetter(served, old) && !addsErrors;
  }

  private Optional<RequestReport> report() {
    Group batch = updated.getOrDefault(current, new Group());
    int seconds = Math.max(0, age(current));
    return seen.isEmpty() && worst.state() == State.NORMAL
        ? Optional.empty()
        : Optional.of(
            new RequestReport(
                service,
                worst,
                seen,
                batch.last(seconds).completed(),
                baseline.reference(Effect.ERRORS, batch.past),
                last(outsideBatch(), seconds).completed()));
  }

  /**
   * Some sticky clients must move if one version has lost all of its own, and nothing else would
   * give it requests. The next batch would move those of the last unchanged node, but too late.
   *
   * @param hasControl whether a node has rolled back for comparison
   */
  private List<InstanceTraffic> bypasses(boolean hasControl) {
    if (updated.isEmpty() || age(current) < 0) {
      return List.of();
    }
    Group first = updated.firstEntry().getValue();
    if (hasControl) {
      boolean isIdle = unchanged.last(age(current) + LARGE_RISE_SECONDS).equals(RequestCounts.NONE);
      return isIdle ? first.instances.subList(0, 1) : List.of();
    }
    boolean isIdle = served.equals(RequestCounts.NONE) && !first.latest.equals(RequestCounts.NONE);
    long nodes = usable(List.of(unchanged)).stream().map(InstanceTraffic::alias).distinct().count();
    return isIdle && nodes == 1 ? unchanged.instances : List.of();
  }

  private void search(Effect effect) {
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

    private final List<Group> others;
    private final boolean isServiceWide;

    private final FailureRate past;

    Comparison(Effect effect, List<Group> own, List<Group> others) {
      this.effect = effect;
      this.own = own;
      this.others = others;
      isServiceWide = own.contains(clients);
      past =
          isServiceWide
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
      if (isServiceWide && baseline.wasFailing() && !rate.isFarAbove(past)) {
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
        Kind kind = isCertain ? Kind.CERTAIN : Kind.UNCERTAIN;
        Optional<String> node = mostAffected(seconds).map(InstanceTraffic::alias);
        found.add(
            new Finding(kind, service, effect, node, rate, past, control, isCompared(seconds)));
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

    private Optional<InstanceTraffic> mostAffected(int seconds) {
      return own.stream()
          .flatMap(group -> group.instances.stream())
          .max(
              Comparator.comparingLong(
                  one -> effect.rate(one.history.between(now - seconds * SECOND, now)).failed()));
    }
  }
}
