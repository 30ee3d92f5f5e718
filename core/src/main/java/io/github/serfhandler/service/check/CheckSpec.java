package io.github.serfhandler.service.check;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.service.definition.GoDuration;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.util.FreeText;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The definition of a health check. Immutable.
 *
 * @param id unique on this node
 * @param name the display name; may be empty
 * @param target for a network check, one string in the {@linkplain CheckKind#form form} of its
 *     kind; for run, the program and its arguments; for ttl, empty; for alias, the ID of the other
 *     service
 * @param interval the time between runs; for ttl, the maximum time between reports. Values below 1
 *     s are treated as 1 s.
 * @param timeout the maximum duration of a run; ignored for ttl
 * @param rise consecutive successes after which a failing check passes, at least 1; ignored for ttl
 * @param fall consecutive failures after which a passing check fails, at least 1; ignored for ttl
 * @param deregisterAfter how long the check may fail before its service is deregistered; zero for
 *     never. Other values below 1 min are treated as 1 min. Services defined in the settings are
 *     never deregistered.
 * @param first the status before the first result; normally {@link HealthStatus#PENDING}
 */
public record CheckSpec(
    String id,
    String name,
    CheckKind kind,
    List<String> target,
    Duration interval,
    Duration timeout,
    int rise,
    int fall,
    Duration deregisterAfter,
    HealthStatus first,
    CheckOptions options) {

  /** The default of {@code rise}. */
  public static final int DEFAULT_RISE = 2;

  /** The default of {@code fall}. */
  public static final int DEFAULT_FALL = 3;

  /** The default of {@code interval}. */
  public static final Duration DEFAULT_INTERVAL = Duration.ofSeconds(10);

  /** The default of {@code timeout}. */
  public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(2);

  /** Maximum length of a text in a check definition, such as its target, in characters. */
  public static final int MAX_TEXT = 2_048;

  /** Maximum combined length of the headers and body of a request, in characters. */
  static final int MAX_REQUEST = 8 * 1_024;

  private static final int MAX_ARGUMENTS = 64;
  private static final Duration MIN_INTERVAL = Duration.ofSeconds(1);
  private static final Duration MAX_INTERVAL = Duration.ofDays(1);
  private static final Duration MIN_DEREGISTER = Duration.ofMinutes(1);

  /**
   * Validates the definition.
   *
   * @throws IllegalArgumentException with a one-line message that names the invalid value
   */
  public CheckSpec {
    target = List.copyOf(target);
    LocalService.requireText("the ID of the check", id, 1);
    name = FreeText.truncate(FreeText.firstLine(name), LocalService.MAX_ID);
    if (target.size() > MAX_ARGUMENTS || String.join("", target).length() > MAX_TEXT) {
      throw new IllegalArgumentException(
          "a check must have at most %d arguments and %d characters in total; run a script instead"
              .formatted(MAX_ARGUMENTS, MAX_TEXT));
    }
    if (kind == CheckKind.RUN
        ? target.isEmpty()
        : target.size() != (kind == CheckKind.TTL ? 0 : 1)) {
      throw new IllegalArgumentException("check " + id + ": its target is missing");
    }
    Probe unusedProbe = kind.probe(target, options);
    if (kind == CheckKind.RUN) {
      Program unused = Program.of(target, timeout);
    }
    requireDuration(
        "interval", interval, kind == CheckKind.TTL ? GoDuration.FOR_EVER : MAX_INTERVAL);
    requireDuration("timeout", timeout, MAX_INTERVAL);
    if (rise < 1 || fall < 1) {
      throw new IllegalArgumentException("rise and fall must be at least 1");
    }
    if (deregisterAfter.isNegative()) {
      throw new IllegalArgumentException(
          "the time until a service is deregistered must not be negative");
    }
  }

  /** Returns a copy with another ID. */
  public CheckSpec withId(String other) {
    return with(other, options);
  }

  /** Returns a copy that is marked as registered separately from its service. */
  public CheckSpec asSeparate() {
    return with(id, options.asSeparate());
  }

  private CheckSpec with(String id, CheckOptions options) {
    return new CheckSpec(
        id, name, kind, target, interval, timeout, rise, fall, deregisterAfter, first, options);
  }

  /** Returns the probe of this check, or null if it is not a network check. */
  public @Nullable Probe probe() {
    return kind.probe(target, options);
  }

  /**
   * Returns whether the daemon runs this check actively. TTL and alias checks are passive: their
   * status is reported to them.
   */
  public boolean isActive() {
    return kind != CheckKind.TTL && kind != CheckKind.ALIAS;
  }

  /** Returns whether this check connects with TLS, and does not verify the certificate. */
  public boolean acceptsAnyCertificate() {
    boolean isHttps =
        kind == CheckKind.HTTP && target.get(0).regionMatches(true, 0, "https:", 0, 6);
    return (isHttps || options.tls()) && !options.verifiesCertificate();
  }

  /** Returns whether the user has chosen {@code fall}, so that the check keeps its interval. */
  public boolean hasExplicitFall() {
    return fall != DEFAULT_FALL || options.hasExplicitFall();
  }

  /** Returns the effective interval between runs or reports, which is at least 1 s. */
  public Duration period() {
    return interval.compareTo(MIN_INTERVAL) < 0 ? MIN_INTERVAL : interval;
  }

  /** Returns how long the check may fail before its service is deregistered; zero for never. */
  Duration removalAfter() {
    return deregisterAfter.isZero() || deregisterAfter.compareTo(MIN_DEREGISTER) >= 0
        ? deregisterAfter
        : MIN_DEREGISTER;
  }

  private static void requireDuration(String name, Duration value, Duration max) {
    if (value.isNegative() || value.isZero() || value.compareTo(max) > 0) {
      throw new IllegalArgumentException(
          "the " + name + " of a check must be more than 0s and at most 24h, not " + value);
    }
  }

  /** Returns the ID only: the target may hold secrets. */
  @Override
  public String toString() {
    return id;
  }
}
