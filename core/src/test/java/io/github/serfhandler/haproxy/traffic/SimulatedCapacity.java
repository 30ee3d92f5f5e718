package io.github.serfhandler.haproxy.traffic;

import static io.github.serfhandler.haproxy.traffic.RequestHistory.SECOND;

import io.github.serfhandler.haproxy.traffic.SimulatedApplication.Outcome;
import io.github.serfhandler.haproxy.traffic.SimulatedApplication.Response;
import java.util.List;
import java.util.stream.IntStream;

/** An application that serves a limited number of requests a second, in order. Not thread-safe. */
public final class SimulatedCapacity {
  /** What the application does with more requests than it can serve. */
  public enum Excess {
    /** It responds with 503 beyond a burst of five requests. */
    SHED,
    /** It queues requests for 3 s, and responds with 503 if the queue is full. */
    SHORT_QUEUE,
    /** It queues all requests, and skips those that have timed out. */
    QUEUE,
    /** It also works on requests that have timed out, so a lasting overload fails all requests. */
    COLLAPSE
  }

  private static final long REJECTED = -1;

  /** The load balancer's timeout for a response, in nanoseconds. */
  private final long timeout;

  private final long cost;
  private final Excess excess;
  private long busyUntil;

  public SimulatedCapacity(double rate, Excess excess, int timeoutSeconds) {
    this.cost = (long) (SECOND / rate);
    this.excess = excess;
    this.timeout = timeoutSeconds * SECOND;
  }

  /** Returns instances with the given requests a second, behind Debian's default timeout. */
  public static List<SimulatedCapacity> of(Excess excess, int... rates) {
    return IntStream.of(rates).mapToObj(rate -> new SimulatedCapacity(rate, excess, 50)).toList();
  }

  /** Returns the response to a request that takes {@code latency} nanoseconds after its turn. */
  public Response respond(long time, Outcome outcome, long latency) {
    long wait = admit(time);
    if (wait == REJECTED) {
      return new Response(Outcome.FAILED, time);
    }
    return wait + latency > timeout ? hang(time) : new Response(outcome, time + wait + latency);
  }

  /** Returns the load balancer's response to a request that the application never completes. */
  public Response hang(long time) {
    return new Response(Outcome.FAILED, time + timeout);
  }

  /** Returns the nanoseconds until the response to a request, or {@link #REJECTED}. */
  private long admit(long time) {
    long wait = Math.max(0, busyUntil - time) + cost;
    long limit =
        switch (excess) {
          case SHED -> 5 * cost;
          case SHORT_QUEUE -> 3 * SECOND;
          case QUEUE -> timeout;
          case COLLAPSE -> 2 * timeout;
        };
    if (wait > limit) {
      return limit < timeout ? REJECTED : wait;
    }
    busyUntil = time + wait;
    return excess == Excess.SHED ? cost : wait;
  }
}
