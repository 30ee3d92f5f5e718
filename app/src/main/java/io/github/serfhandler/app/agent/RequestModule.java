package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.haproxy.RequestMonitor;
import java.time.Duration;

/** Watches the requests that pass through this node's HAProxy, and reacts to their failures. */
final class RequestModule implements AgentModule {
  final RequestMonitor monitor;
  private final Context context;

  RequestModule(Context context) {
    this.context = context;
    monitor = new RequestMonitor(context.workload().files(), Context.log(ManagedFiles.class));
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Part.FILES, monitor::close);
    registry.report(Duration.ZERO, monitor::problems);
    registry.metrics.add(monitor::collect);
    context.state().cluster().reach().watchRequests(monitor::impaired);
    monitor.start(context.state().checkRequests()::request);
  }
}
