package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.haproxy.RequestMonitor;
import java.time.Duration;

/** Watches the requests that pass through this node's HAProxy, and reacts to their failures. */
record RequestModule(Context context) implements AgentModule {
  @Override
  public void register(Registry registry) {
    RequestMonitor monitor = context.state().requests();
    registry.lifecycle.add(Part.FILES, monitor::stop);
    registry.report("requests", Duration.ZERO, monitor::problems);
    registry.metrics.add(monitor::collect);
    context.state().cluster().reach().watchRequests(monitor::impaired);
    context.state().problems().disprovedBy(monitor::disproves);
    monitor.start(context.workload().files(), context.state().checkRequests()::request);
  }
}
