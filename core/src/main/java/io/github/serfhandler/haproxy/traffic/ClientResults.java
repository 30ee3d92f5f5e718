package io.github.serfhandler.haproxy.traffic;

/** What became of the requests that clients sent to one service. Not thread-safe. */
final class ClientResults {
  /** Requests for which the load balancer found no instance count as errors. */
  final RequestHistory history = new RequestHistory();
}
