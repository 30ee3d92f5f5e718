package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Readiness.Step;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.run.SupervisedPrograms;
import java.util.List;

/** Renders, checks and reloads the managed files, and runs the commands of rules. */
final class FilesModule implements AgentModule, SnapshotListener, Replica.Listener {
  final ManagedFiles files;
  final SupervisedPrograms programs;
  private final Context context;
  private final ChangeCommands commands;

  /** Starts the files; {@code rules} are the rules whose commands this process runs. */
  FilesModule(Context context, List<Rule> rules) {
    this.context = context;
    System.Logger ruleLog = System.getLogger("io.github.serfhandler.rule");
    commands = new ChangeCommands(rules, context.store(), context.confDir(), ruleLog);
    programs =
        new SupervisedPrograms(context.scheduler(), context.confDir(), context.store(), Daemon.LOG);
    files =
        ManagedFiles.start(
            context.scheduler(),
            context.workload().files(),
            commands.followUps(),
            programs,
            context.state().services().drainer()::drainedAt,
            context.store(),
            context.confDir(),
            Context.log(ManagedFiles.class));
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(
        Part.FILES,
        last -> files.finish(),
        () -> {
          files.close();
          commands.close();
        });
    registry.listen(Stage.FILES, this);
    registry.readiness.await(Step.FILES, files::areWritten);
    registry.report(
        "managed files", context.timing().retryGrace(), files.problemChanges(), files::problems);
    registry.reportFromDisk(
        "supervised programs", context.timing().retryGrace(), programs::problems);
    registry.statusFiles.put(ManagedFiles.STATUS_FILE, files::statusText);
    registry.onDisk.add("status of files", Registry.SPACING, files::writeStatus);
    registry.onDisk.add("node information", Registry.SPACING, programs::writeStatus);
    registry.metrics.add(sink -> context.state().metrics().collectFiles(files, sink));
  }

  /** Applies each change of the configuration, and reports its effects back to the replica. */
  void subscribeTo(LocalReplica replica) {
    List<Rule> rules = context.settings().value(SettingsTable.CONFIG_RULES);
    replica.addListener(commands);
    replica.addListener(this);
    replica.effects(new KeyEffects(files, context.workload().files(), rules));
  }

  @Override
  public void read(Snapshot snapshot) {
    files.prepare(snapshot);
  }

  @Override
  public void readDuringOutage(Snapshot snapshot) {
    files.prepare(snapshot);
  }

  @Override
  public void passed(PassResult result) {
    files.offer(result.snapshot());
  }

  @Override
  public void changed(Key key, Version version) {
    files.configurationChanged(key.toString());
  }

  @Override
  public void removed(Key key) {
    files.configurationChanged(key.toString());
  }
}
