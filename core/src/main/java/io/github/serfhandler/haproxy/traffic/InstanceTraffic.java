package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Evidence;
import io.github.serfhandler.haproxy.traffic.OutlierDetector.Observation;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The requests to one instance, and its state as an outlier. Not thread-safe.
 *
 * <p>An ejected instance produces no errors, so only a trial can clear it: after a delay, it gets
 * requests again. If they fail, the next delay is longer.
 *
 * <p>The first trial begins after 10 s, the second after another 30 s, and later ones every minute.
 * A trial that gets too few requests for a decision within a minute clears the instance. So does a
 * restart that a check notices.
 */
public final class InstanceTraffic {
  private static final List<Long> RETRY_DELAYS = List.of(10 * SECOND, 30 * SECOND, 60 * SECOND);

  /** The time without a verdict after which the delays start again with the shortest. */
  private static final long BACKOFF_RESET_NANOS = 300 * SECOND;

  private static final long MIN_TRIAL_NANOS = 3 * SECOND;
  private static final long MAX_TRIAL_NANOS = 60 * SECOND;
  private static final int TRIAL_REQUESTS = 10;

  /** Slightly less than the usual interval of samples. */
  private static final long SILENCE_NANOS = SECOND * 9 / 10;

  private record Period(long begin, long end) {}

  public final RequestHistory history = new RequestHistory();
  Instance instance;

  /** The {@link Aliases#of} of the node; null until a rolling update needs it. */
  private @Nullable String alias;

  /** Whether the load balancer would use the instance if it were not an outlier. */
  boolean isUsable;

  /** Whether the instance is ejected, or would be if it were not on trial. */
  boolean isChosen;

  boolean isEjected;

  /** Whether a rolling update wants sticky clients to go elsewhere for the time of one sample. */
  private boolean isBypassWanted;

  boolean isBypassed;

  /** Whether the instance is an outlier that stays in rotation because the service backs off. */
  boolean isSpared;

  /** Whether the instance responds to nothing, and more requests wait for it than for its peers. */
  boolean isHanging;

  /** Whether the instance responds, but only after a much longer wait than its peers. */
  boolean hasLongQueue;

  /** Runs while the instance is remembered as a cause of its service's failure or overload. */
  final HoldDown impairment = new HoldDown();

  /** Why the instance is an outlier; null if it is not one. */
  @Nullable Evidence evidence;

  /** Whether the evidence includes requests that were still waiting. */
  boolean wasUnanswered;

  private long firstVerdictAt;
  long lastVerdictAt;

  /** When the instance was last usable. */
  long seenAt;

  /** Earlier requests are not judged, because the instance may have been repaired since. */
  private long admittedAt;

  /** The last period as an outlier that ended because the instance left rotation. */
  private @Nullable Period interrupted;

  private long usableAt;
  private long retryAt;
  private boolean isOnTrial;
  private int verdicts;
  private long waiting;
  private long quietSince;

  InstanceTraffic(Instance instance, long now) {
    this.instance = instance;
    seenAt = now;
    lastVerdictAt = now;
    quietSince = now;
  }

  /** Returns the requests to several instances in a period. */
  public static RequestCounts sum(List<InstanceTraffic> instances, long begin, long end) {
    RequestCounts sum = RequestCounts.NONE;
    for (InstanceTraffic one : instances) {
      sum = sum.plus(one.history.between(begin, end));
    }
    return sum;
  }

  public Instance instance() {
    return instance;
  }

  public boolean isUsable() {
    return isUsable;
  }

  public boolean isHanging() {
    return isHanging;
  }

  public @Nullable Evidence evidence() {
    return evidence;
  }

  public boolean wasUnanswered() {
    return wasUnanswered;
  }

  public long lastVerdictAt() {
    return lastVerdictAt;
  }

  /** Sends sticky clients elsewhere for the time of one sample. */
  public void requestBypass() {
    isBypassWanted = true;
  }

  void record(Sample sample, long now) {
    isBypassed = isBypassWanted;
    isBypassWanted = false;
    if (!isUsable) {
      isUsable = true;
      usableAt = now - 1;
      admittedAt = usableAt;
    }
    // An idle backend is not sampled, so the previous sample can be much older than the requests.
    long millis = TimeUnit.NANOSECONDS.toMillis(Math.min(SECOND, now - seenAt));
    seenAt = now;
    long ended = sample.ended().completed().total();
    if (ended > 0 || waiting == 0) {
      quietSince = now;
    }
    long waitedBefore = waiting;
    waiting = Math.max(0, Math.min(sample.open(), waiting + sample.started() - ended));
    RequestCounts counts =
        isSilent(now) ? new RequestCounts(0, 0, 0, sample.started()) : sample.ended();
    long skippedMillis = Math.min(waitedBefore, waiting) * sample.skipped() * 1000;
    history.add(
        counts.plus(new RequestCounts(0, 0, 0, 0, 0, 0, waiting * millis + skippedMillis)), now);
  }

  public String alias() {
    alias = alias == null ? Aliases.of(instance.node()) : alias;
    return alias;
  }

  boolean isSilent(long now) {
    return waiting > 0 && now - quietSince >= SILENCE_NANOS;
  }

  /** Records that a check, a drain or an operator has taken the instance out of rotation. */
  void leave() {
    if (isOutlier()) {
      interrupted = new Period(firstVerdictAt, seenAt + SECOND);
    }
    isUsable = false;
    isBypassed = false;
    isHanging = false;
    hasLongQueue = false;
    clear();
  }

  /** Forgets the requests and verdicts since a change that has been rolled back. */
  public void forgetSince(long time) {
    history.discardAfter(time);
    interrupted = null;
    if (isOutlier() && firstVerdictAt - time >= 0) {
      clear();
      verdicts = 0;
    }
  }

  void clear() {
    isChosen = false;
    isSpared = false;
    evidence = null;
    isOnTrial = false;
    isEjected = false;
  }

  Observation observe(long now) {
    return new Observation(seconds -> last(seconds, now), waiting, instance.source().weight());
  }

  /** Like {@link #observe}, but includes the requests from before a trial. */
  Observation observeAll(long now) {
    return new Observation(
        seconds -> history.last(seconds, usableAt, now), waiting, instance.source().weight());
  }

  /**
   * Returns an outlier's requests, without the first third of the evidence, when it may have been
   * well.
   */
  FailureRate sinceFault(long now) {
    return history
        .last(Objects.requireNonNull(evidence).seconds() * 2 / 3, usableAt, now)
        .withUnanswered();
  }

  /** Returns an outlier's requests since just before it was detected, for at most a minute. */
  FailureRate sinceDetection(long now) {
    long seconds =
        (now - firstVerdictAt) / SECOND + Objects.requireNonNull(evidence).seconds() * 2L / 3;
    return history
        .last((int) Math.min(OutlierDetector.LONGEST_WINDOW, seconds), usableAt, now)
        .withUnanswered();
  }

  /** Returns the requests of the sample that has just been recorded. */
  RequestCounts latest(long now) {
    return history.between(now - 1, now);
  }

  public RequestCounts last(int seconds, long now) {
    return history.last(seconds, admittedAt, now);
  }

  public boolean isOutlier() {
    return evidence != null;
  }

  /** Returns whether the instance was an outlier at that time, even if it has restarted since. */
  public boolean wasOutlierAt(long time) {
    return (isOutlier() && firstVerdictAt - time < 0)
        || (interrupted != null && interrupted.begin - time < 0 && interrupted.end - time >= 0);
  }

  /** Returns whether the instance is an outlier that should get no requests now. */
  public boolean awaitsTrial() {
    return isOutlier() && !isOnTrial;
  }

  /** Returns whether the instance has been in use for long enough to have had requests. */
  boolean isSettled(long now) {
    return now - admittedAt >= MIN_TRIAL_NANOS;
  }

  boolean isTrialStarting(long now) {
    return isOnTrial && now - admittedAt < MIN_TRIAL_NANOS;
  }

  void markOutlier(Evidence found, long now) {
    evidence = found;
    wasUnanswered = last(found.seconds(), now).unanswered() > 0;
    firstVerdictAt = now;
    verdicts = now - lastVerdictAt > BACKOFF_RESET_NANOS ? 0 : verdicts;
    scheduleTrial(now);
  }

  /** Starts again with the shortest delay, for an outlier that was only reported until now. */
  void restartTrials(long now) {
    verdicts = 0;
    scheduleTrial(now);
  }

  private void scheduleTrial(long now) {
    isOnTrial = false;
    lastVerdictAt = now;
    retryAt = now + RETRY_DELAYS.get(verdicts);
    verdicts = Math.min(verdicts + 1, RETRY_DELAYS.size() - 1);
  }

  /** Brings the next trial forward. */
  public void retrySoon() {
    retryAt = lastVerdictAt + MIN_TRIAL_NANOS;
  }

  /** Starts or ends the trial of an outlier when that is due. */
  void advanceTrial(Observation peers, long now) {
    long age = now - admittedAt;
    if (!isOnTrial) {
      if (!isEjected) {
        retrySoon(); // The instance gets requests anyway.
      }
      if (now - retryAt >= 0) {
        isOnTrial = true;
        admittedAt = now;
        quietSince = now;
      }
    } else if (OutlierDetector.failsTrial(observe(now), peers)) {

      scheduleTrial(now);
    } else if (age >= MAX_TRIAL_NANOS
        || (age >= MIN_TRIAL_NANOS
            && history.between(admittedAt, now).completed().total() >= TRIAL_REQUESTS)) {
      clear();
    }
  }
}
