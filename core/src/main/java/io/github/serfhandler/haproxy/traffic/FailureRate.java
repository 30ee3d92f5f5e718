package io.github.serfhandler.haproxy.traffic;

/** The number of failed requests among a total. Immutable. */
public record FailureRate(long failed, long total) {
  public static final FailureRate NONE = new FailureRate(0, 0);

  private static final double MIN_DIFFERENCE = 0.1;
  private static final double MIN_ODDS_RATIO = 4;

  public FailureRate plus(FailureRate other) {
    return new FailureRate(failed + other.failed, total + other.total);
  }

  /** Returns the requests since an earlier count; none if the counts have been reset since. */
  public FailureRate minus(FailureRate earlier) {
    return failed < earlier.failed || succeeded() < earlier.succeeded()
        ? NONE
        : new FailureRate(failed - earlier.failed, total - earlier.total);
  }

  public boolean isEmpty() {
    return total == 0;
  }

  public long succeeded() {
    return total - failed;
  }

  /** Returns the share of failed requests, from 0 to 1; 0 if there were no requests. */
  public double share() {
    return total == 0 ? 0 : (double) failed / total;
  }

  /**
   * Returns whether the difference from another rate is large enough to matter: ten percentage
   * points, and four times the odds. Examples are 10 % against 0 %, and 80 % against 50 %.
   */
  public boolean isFarAbove(FailureRate other) {
    return isAbove(other, MIN_DIFFERENCE, MIN_ODDS_RATIO);
  }

  public boolean isAbove(FailureRate other, double difference, double oddsRatio) {
    double own = share();
    double theirs = other.share();
    return own - theirs >= difference && own * (1 - theirs) >= oddsRatio * theirs * (1 - own);
  }

  /**
   * Returns the evidence that this rate is higher than another, as the log-likelihood ratio of a
   * G-test. Equal instances reach a value of x with a probability of about e<sup>-x</sup> or less.
   */
  public double evidenceAbove(FailureRate other) {
    return share() <= other.share()
        ? 0
        : logLikelihood() + other.logLikelihood() - plus(other).logLikelihood();
  }

  private double logLikelihood() {
    return failed == 0 || failed == total
        ? 0
        : failed * Math.log(share()) + succeeded() * Math.log1p(-share());
  }

  /** Returns text such as {@code 3 of 10 requests}. */
  @Override
  public String toString() {
    return failed + " of " + total + " requests";
  }
}
