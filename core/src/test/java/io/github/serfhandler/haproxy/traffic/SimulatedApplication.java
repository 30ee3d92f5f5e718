package io.github.serfhandler.haproxy.traffic;

import java.util.SplittableRandom;

/** An instance that responds to the requests of a {@link SimulatedBalancer}. */
public interface SimulatedApplication {
  /** What a client gets. A load balancer sees only the class of the status. */
  enum Outcome {
    OK,
    REDIRECT,
    NOT_FOUND,
    REDIRECT_LOOP,
    UNAUTHORIZED,
    FAILED;

    /** Returns whether this is the right response to the request. */
    public boolean isServed() {
      return this == OK || this == REDIRECT || this == NOT_FOUND;
    }
  }

  /** The outcome of a request, and the time at which the client gets it. */
  record Response(Outcome outcome, long end) {}

  /**
   * Responds to a request.
   *
   * @param chance a number between 0 and 1 that is the same whichever instance gets the request
   */
  Response respond(long time, double chance, SplittableRandom luck);
}
