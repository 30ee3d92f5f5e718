package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.haproxy.ConnectionMonitor;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.util.Tracked;
import java.time.Duration;
import java.util.List;

/** Ends HAProxy's connections after a failover, a drain timeout or the loss of a machine. */
record ConnectionModule(Context context) implements AgentModule {
  /** Covers a reload, during which HAProxy's master does not respond. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(10);

  @Override
  public void register(Registry registry) {
    ConnectionMonitor monitor = context.state().connections();
    monitor.start(context.workload().files());
    registry.lifecycle.add(Part.FILES, monitor::stop);
    registry.report("connections", GRACE_PERIOD, monitor::problems);

    Tracked<List<Problem>> unmanaged = new Tracked<>(List.of());
    registry.report("unmanaged connections", Duration.ZERO, unmanaged::get);
    registry.listen(
        Registry.Stage.DIAGNOSTICS,
        new SnapshotListener() {
          @Override
          public void passed(PassResult result) {
            unmanaged.set(monitor.unmanaged(result.snapshot()));
          }
        });
  }
}
