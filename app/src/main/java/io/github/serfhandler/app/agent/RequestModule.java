package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.haproxy.ConnectionMonitor;
import io.github.serfhandler.haproxy.RequestMonitor;
import java.time.Duration;

/** Watches the requests and connections of this node's HAProxy, and reacts to failures. */
record RequestModule(Context context) implements AgentModule {
  /** Covers a reload, during which HAProxy's master does not respond. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(10);

  @Override
  public void register(Registry registry) {
    RequestMonitor monitor = context.state().requests();
    registry.lifecycle.add(Part.FILES, monitor::stop);
    registry.report("requests", Duration.ZERO, monitor.problemChanges(), monitor::problems);
    registry.metrics.add(monitor::collect);
    context.state().cluster().reach().watchRequests(monitor::impaired);
    context.state().problems().disprovedBy(monitor::disproves);
    monitor.start(context.workload().files(), context.state().services().checkRequests()::request);

    ConnectionMonitor connections = context.state().connections();
    connections.start(context.workload().files());
    registry.lifecycle.add(Part.FILES, connections::stop);
    registry.report(
        "connections", GRACE_PERIOD, connections.problemChanges(), connections::problems);
  }
}
