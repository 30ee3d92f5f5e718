package io.github.serfhandler.rollout;

import io.github.serfhandler.haproxy.RequestMonitor;
import io.github.serfhandler.schedule.Scheduler;
import java.util.Set;

/**
 * The load balancer's side of a rolling update: responds to the queries of {@link LoadBalancers}.
 * Thread-safe.
 */
public final class TrafficResponder {
  private final Scheduler scheduler;
  private final RequestMonitor monitor;
  private final UpdateWatches watches = new UpdateWatches();

  public TrafficResponder(Scheduler scheduler, RequestMonitor monitor) {
    this.scheduler = scheduler;
    this.monitor = monitor;
  }

  /** Adds to a response about the reachability of some nodes whether HAProxy has had requests. */
  public byte[] markObserver(byte[] response, Set<String> nodes) {
    long now = scheduler.nanoTime();
    byte[] marked =
        monitor.services().anyMatch(service -> service.isObservedOn(nodes, now))
            ? RequestQuery.markObserver(response, RequestQuery.NAME)
            : response;
    return monitor.services().anyMatch(service -> service.isObserved(now))
        ? RequestQuery.markObserver(marked, TrafficQuery.NAME)
        : marked;
  }

  /** Returns the response to the coordinator of a rolling update; empty without a load balancer. */
  public byte[] report(TrafficQuery query) {
    return !monitor.hasBalancers()
        ? new byte[0]
        : watches.report(query, monitor.services().toList(), scheduler.nanoTime()).payload();
  }

  /** Returns the response to a coordinator of an earlier release. */
  public byte[] answer(RequestQuery query) {
    long now = scheduler.nanoTime();
    return RequestReport.payload(
        monitor
            .services()
            .filter(service -> service.isObservedOn(query.nodes().keySet(), now))
            .map(service -> RequestReport.of(service, query, now))
            .toList());
  }
}
