package io.github.serfhandler.app.agent;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState.Loss;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.discovery.AddressCheck;
import io.github.serfhandler.discovery.ReassignedAddresses;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Names;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** Looks for {@link ReassignedAddresses} in the background while instances are retained. */
final class RetentionModule implements AgentModule, AddressCheck {
  private final ReassignedAddresses addresses;
  private final Runnable refresh;
  private final WorkerThread worker;
  private final Tracked<List<Loss>> lastLosses = new Tracked<>(List.of());

  /**
   * Creates the module.
   *
   * @param refresh requests a discovery pass; any thread may call it
   */
  RetentionModule(Context context, Runnable refresh) {
    this.worker = context.scheduler().worker(Activity.LOST_NODES);
    this.refresh = refresh;
    addresses = new ReassignedAddresses(context.store(), context.confDir());
    addresses.restore();
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Lifecycle.Part.CLUSTER, worker::close);
    registry.onDisk.add("lost nodes", Registry.SPACING, addresses::save);
    registry.report(
        "reassigned addresses",
        Duration.ZERO,
        lastLosses,
        () -> ReassignedAddresses.problems(lastLosses.get()));
  }

  @Override
  public Set<String> reassigned(Node self, Catalog catalog, List<Loss> losses, boolean mayBlock) {
    lastLosses.set(losses);
    boolean wasProbing = addresses.needsProbes();
    Set<String> nodes = addresses.reassigned(self, catalog, losses, /* mayBlock= */ false);
    if (addresses.needsProbes() && !wasProbing) {
      worker.start(() -> addresses.probe(refresh), Daemon.LOG);
      worker.signal();
    }
    if (!nodes.isEmpty()) {
      Daemon.LOG.log(
          System.Logger.Level.WARNING,
          "no longer retaining the instances of %s: another machine has the address"
              .formatted(SafeText.escape(Names.of(nodes))));
      refresh.run(); // The losses of the next pass have the cause, which status reports.
    }
    return nodes;
  }
}
