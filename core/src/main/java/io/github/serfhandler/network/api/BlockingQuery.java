package io.github.serfhandler.network.api;

import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.LongPolls;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.service.definition.RegistrationBody;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;

/**
 * The parameters of a Consul blocking query, which waits until its result changes. Immutable.
 *
 * @param index the last index that the client has seen; 0 to respond immediately
 * @param max the maximum wait, including random jitter so that clients do not all return at once
 * @param request the request, through which the query is registered as waiting
 */
public record BlockingQuery(long index, Duration max, ServerRequest request) {
  private static final Duration DEFAULT = Duration.ofMinutes(5);
  private static final Duration LONGEST = Duration.ofMinutes(10);
  private static final int JITTER_DIVISOR = 16;
  private static final Pattern INDEX = Pattern.compile("[0-9]{0,18}");

  /**
   * The maximum wait of a query whose index was issued by another process. It is not zero, because
   * a client that alternates between two nodes would then poll in a busy loop.
   */
  private static final Duration FOREIGN_WAIT = Duration.ofMillis(500);

  /**
   * Reads the parameters {@code index} and {@code wait}.
   *
   * @throws HttpException if one is invalid
   */
  public static BlockingQuery of(ServerRequest request) {
    String index = request.parameter("index").orElse("");
    String time = request.parameter("wait").orElse("");
    if (index.isEmpty() && time.isEmpty()) {
      return new BlockingQuery(0, DEFAULT, request);
    }
    if (!INDEX.matcher(index).matches()) {
      throw new HttpException(400, "Invalid index");
    }
    Duration wait;
    try {
      wait = RegistrationBody.duration("wait time", time);
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, String.valueOf(e.getMessage()));
    }
    if (wait.isZero()) {
      wait = DEFAULT;
    } else if (wait.compareTo(LONGEST) > 0) {
      wait = LONGEST;
    }
    long random = ThreadLocalRandom.current().nextLong(wait.toNanos() / JITTER_DIVISOR + 1);
    return new BlockingQuery(
        index.isEmpty() ? 0 : Long.parseLong(index), wait.plusNanos(random), request);
  }

  /** Returns a copy with a different index. */
  public BlockingQuery withIndex(long other) {
    return new BlockingQuery(other, max, request);
  }

  /** Registers the request as waiting; see {@link LongPolls#start}. */
  CompletableFuture<Boolean> start(Duration longest) {
    return request.waiting().start(request.sender(), longest);
  }

  /**
   * Registers the request as waiting, but only briefly if its index exceeds the last one issued.
   */
  public CompletableFuture<Boolean> startAfter(long lastIndex) {
    return start(index > lastIndex && max.compareTo(FOREIGN_WAIT) > 0 ? FOREIGN_WAIT : max);
  }
}
