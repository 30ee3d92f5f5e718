package io.github.serfhandler.haproxy.traffic;

/**
 * What a load balancer has seen of an instance since the previous sample. Immutable.
 *
 * @param ended the requests that have succeeded or failed
 * @param started the number of requests that were sent, or that ended without having waited
 * @param open an upper bound of the requests that wait for a response now
 * @param skipped the number of polls since the previous sample that omitted the instance although
 *     its service had requests
 */
public record Sample(RequestCounts ended, long started, long open, int skipped) {
  public static final Sample NONE = new Sample(RequestCounts.NONE, 0, 0);

  public Sample(RequestCounts ended, long started, long open) {
    this(ended, started, open, 0);
  }

  public Sample withSkipped(int polls) {
    return new Sample(ended, started, open, polls);
  }
}
