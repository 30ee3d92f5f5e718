package io.github.serfhandler.rollout;

import io.github.serfhandler.haproxy.traffic.FailureRate;
import io.github.serfhandler.haproxy.traffic.RequestCounts;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** A way in which a new configuration can make a service worse for its clients. */
public enum Effect {
  /** More requests fail: one percentage point more, and one and a half times the odds. */
  ERRORS("errors", "fail"),
  /** Most responses have a 3xx status, and far more than before. */
  REDIRECTS("3xx", "get a 3xx status"),
  /** Most responses have a 4xx status, and far more than before. */
  CLIENT_ERRORS("4xx", "get a 4xx status"),
  /** Requests wait four times as long on average, and about a tenth of a second longer. */
  SLOW("slow", "wait longer than before");

  // Levels of evidence. Chance reaches them in one of 40, 4,000 and 16 million comparisons.
  public static final double WEAK = 2;
  public static final double STRONG = 6;
  public static final double CERTAIN = 14;

  /** The evidence that one comparison may lack if its requests show nothing unusual. */
  private static final double DISCOUNT = 5;

  /** A sample sometimes catches a quick request, which then counts as a second of waiting. */
  private static final int MIN_WAIT_SECONDS = 3;

  private final String word;
  private final String symptom;

  Effect(String word, String symptom) {
    this.word = word;
    this.symptom = symptom;
  }

  /** Returns what the affected requests do. */
  public String symptom() {
    return symptom;
  }

  /** Returns the name of the effect in messages and in the option {@code --accept}. */
  public String word() {
    return word;
  }

  static Optional<Effect> of(String word) {
    return Stream.of(values()).filter(one -> one.word.equals(word)).findAny();
  }

  /**
   * Returns the requests that show this effect. For {@link #SLOW}, each second of waiting is a
   * failure and each request a success, so that the odds are the mean response time in seconds
   * (Little's law).
   */
  FailureRate rate(RequestCounts counts) {
    long seconds = counts.waitMillis() / 1000;
    return switch (this) {
      case ERRORS -> counts.completed();
      case REDIRECTS -> new FailureRate(counts.redirects(), counts.succeeded());
      case CLIENT_ERRORS -> new FailureRate(counts.clientErrors(), counts.succeeded());
      case SLOW -> new FailureRate(seconds, seconds + counts.withUnanswered().total());
    };
  }

  /** Returns the mean response time of a {@linkplain #rate rate} of {@link #SLOW}. */
  static double seconds(FailureRate rate) {
    return (double) rate.failed() / Math.max(1, rate.succeeded());
  }

  /** Returns whether a difference is large enough to matter. */
  boolean isAbove(FailureRate own, FailureRate other) {
    return switch (this) {
      case ERRORS -> own.isAbove(other, 0.01, 1.5);
      case REDIRECTS, CLIENT_ERRORS -> own.share() > 0.5 && own.isFarAbove(other);
      case SLOW ->
          own.failed() >= MIN_WAIT_SECONDS
              && seconds(own) >= Math.max(4 * seconds(other), seconds(other) + 0.1);
    };
  }

  /**
   * Returns the {@linkplain FailureRate#evidenceAbove evidence} that instances are worse than both
   * their past and the other instances; 0 if the difference is too small to matter. A comparison
   * without requests is skipped, so the only instance of a service is judged by its past.
   */
  public double evidence(FailureRate own, FailureRate past, FailureRate others) {
    if (!isAbove(own, past) || !isAbove(own, others)) {
      return 0;
    }
    double evidence = own.evidenceAbove(past.plus(others));
    if (!past.isEmpty()) {
      evidence = Math.min(evidence, own.evidenceAbove(past) + (past.failed() == 0 ? DISCOUNT : 0));
    }
    if (!others.isEmpty()) {
      boolean isUnchanged = others.evidenceAbove(past) < WEAK;
      evidence = Math.min(evidence, own.evidenceAbove(others) + (isUnchanged ? DISCOUNT : 0));
    }
    return evidence;
  }

  /** Describes a comparison as the rest of a sentence that begins with "HAProxy saw". */
  public String describe(String service, FailureRate own, FailureRate past, FailureRate others) {
    String seen =
        this == SLOW
            ? "requests to %s wait %s on average".formatted(service, amount(own))
            : "%s to %s %s".formatted(own, service, symptom);
    List<String> references = new ArrayList<>();
    if (!past.isEmpty()) {
      references.add(amount(past) + " before the update");
    }
    if (!others.isEmpty()) {
      references.add(amount(others) + " at the other instances");
    }
    return references.isEmpty() ? seen : seen + ", against " + String.join(" and ", references);
  }

  private String amount(FailureRate rate) {
    return this == SLOW ? String.format(Locale.ROOT, "%.2f s", seconds(rate)) : rate.toString();
  }
}
