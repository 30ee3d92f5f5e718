package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.agent.Workload.Mode;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.cluster.reachability.ReachabilityMonitor;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.ReachabilityFile;
import io.github.serfhandler.discovery.ZoneProblems;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Selects the instances that this node uses: those that it can reach during a mass loss, and of
 * these, those in its own zone. {@link #select} runs on the thread that builds the snapshots.
 */
final class SelectionModule implements AgentModule, Discovery.Selector {
  private final Context context;
  private final Runnable refresh;
  private final ZonePreference zones;
  private final ReachabilityMonitor monitor;
  private final ReachabilityFile file;
  private final boolean isChecking;
  private final Optional<Set<String>> uses;
  private final Tracked<Reachability> results;

  /**
   * Creates the module.
   *
   * @param refresh requests a discovery pass; any thread may call it
   */
  SelectionModule(Context context, Runnable refresh) {
    Settings settings = context.settings();
    this.context = context;
    this.refresh = refresh;
    zones = Factories.zones(settings);
    monitor = context.state().cluster().reach();
    file = new ReachabilityFile(context.store(), context.confDir(), context.scheduler().clock());
    isChecking = settings.value(SettingsTable.GUARD) && context.workload().mode() != Mode.WATCH;
    uses =
        settings
            .get(SettingsTable.USES)
            .map(all -> all.stream().map(ServiceName::toString).collect(Collectors.toSet()));
    results = new Tracked<>(file.read());
  }

  @Override
  public void register(Registry registry) {

    ZoneProblems problems = new ZoneProblems();
    registry.listen(Stage.COMPLETENESS, problems);
    registry.report(
        "zone failovers", Duration.ZERO, problems.problemChanges(), problems::failovers);
    registry.report(
        "overloaded zones",
        Duration.ZERO,
        Input.anyOf(problems.problemChanges(), context.state().requests().failoverChanges()),
        () -> context.state().requests().failoverProblems(problems.targets()));
    registry.report(
        "unused zones",
        context.timing().restartGrace(),
        problems.problemChanges(),
        problems::unused);
    registry.onDisk.add("reachability", Registry.SPACING, () -> file.write(results.get()));
    // Ejections end with the daemon.
    registry.lifecycle.add(
        Lifecycle.Part.FILES, () -> file.write(results.get().withEjected(Map.of())));
  }

  /** Starts to request discovery passes. */
  void start() {
    monitor.attach(results.get(), zones, refresh);
    context.state().requests().onEjections(refresh);
  }

  @Override
  public Snapshot select(Snapshot guarded, List<GuardState.Loss> losses, boolean isMassLoss) {
    // An isolated Serf agent notices late probes long before it reports the first failure.
    boolean hasLateProbes = isChecking && context.state().budget().hasLateProbes();
    Reachability next =
        monitor
            .checkForGuard(guarded, losses, isMassLoss || hasLateProbes, this::mayCheck)
            .withFailing(monitor.failing())
            .withEjected(context.state().requests().ejected());
    results.set(next);
    return guarded.select(next, zones);
  }

  @Override
  public Reachability connections() {
    return monitor.guardResults().withEjected(context.state().requests().ejected());
  }

  private boolean mayCheck(String service) {
    return isChecking && uses.map(all -> all.contains(service)).orElse(true);
  }
}
