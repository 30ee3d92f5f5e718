package io.github.serfhandler.service;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.problem.legacy.ResponseToken;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The connections that a load balancer still has to drained instances. Immutable.
 *
 * @param lasting the connections that continue until their client or server ends them
 * @param closing the connections that a {@link DrainTimeout} will end
 * @param seconds the time until the last of those timeouts expires
 * @param uncounted why there may be further connections; empty if the numbers are complete
 */
public record OpenConnections(long lasting, long closing, long seconds, String uncounted) {
  public static final OpenConnections NONE = new OpenConnections(0, 0, 0, "");

  private static final String PREFIX = ResponseToken.OK + "\nconnections: ";
  private static final Pattern RESPONSE =
      Pattern.compile(PREFIX + "(\\d{1,9}) (\\d{1,9}) (\\d{1,5}) ([^\n]*)");

  /** Returns connections that will be ended after some time, or never. */
  public static OpenConnections of(int count, Optional<Duration> left) {
    return left.map(time -> new OpenConnections(0, count, time.toSeconds() + 1, ""))
        .orElse(new OpenConnections(count, 0, 0, ""));
  }

  /** Returns the result of a load balancer that cannot count its connections. */
  public static OpenConnections unknown(String reason) {
    return new OpenConnections(0, 0, 0, reason);
  }

  public OpenConnections plus(OpenConnections other) {
    return new OpenConnections(
        lasting + other.lasting,
        closing + other.closing,
        Math.max(seconds, other.seconds),
        uncounted.isEmpty() ? other.uncounted : uncounted);
  }

  /** Returns the response that confirms a {@link DrainAckQuery#countsConnections} query. */
  public String response() {
    return equals(NONE)
        ? ResponseToken.OK
        : PREFIX + lasting + " " + closing + " " + seconds + " " + uncounted;
  }

  /** Reads a {@link #response}, and ignores further lines. Empty if it confirms no drain. */
  public static Optional<OpenConnections> read(String response) {
    Matcher fields = RESPONSE.matcher(response);
    if (!fields.lookingAt()) {
      return response.equals(ResponseToken.OK) ? Optional.of(NONE) : Optional.empty();
    }
    return Optional.of(
        new OpenConnections(
            Long.parseLong(fields.group(1)),
            Long.parseLong(fields.group(2)),
            Long.parseLong(fields.group(3)),
            SafeText.escape(fields.group(4))));
  }
}
