package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.history.Change;
import io.github.serfhandler.rollout.NodeEffects;
import io.github.serfhandler.rollout.NodeRollouts;
import io.github.serfhandler.run.SupervisedPrograms;
import java.util.List;
import java.util.function.Predicate;

/** Takes part in rolling updates, and resumes those that an earlier process had begun. */
final class RolloutModule implements AgentModule, SnapshotListener {
  private final Context context;
  private final LocalReplica replica;
  private final SupervisedPrograms programs;
  private final NodeRollouts rollouts;

  RolloutModule(Context context, LocalReplica replica, FilesModule files, List<Rule> rules)
      throws InterruptedException {
    this.context = context;
    this.replica = replica;
    programs = files.programs;
    Predicate<Key> hasCommand =
        key -> rules.stream().anyMatch(rule -> rule.run().isPresent() && rule.match().matches(key));
    rollouts =
        new NodeRollouts(
            context.scheduler(),
            replica,
            new NodeEffects(files.files, hasCommand, context.state().services()),
            context.timing().stagingDelay(),
            System.getLogger("io.github.serfhandler.rollout"));
    rollouts.start();
  }

  @Override
  public void register(Registry registry) {
    registry.lifecycle.add(Part.ROLLOUTS, rollouts::close);
    registry.listen(Stage.SUPERVISED_PROGRAMS, this);
    registry.report(
        "rolling updates",
        context.timing().retryGrace(),
        rollouts.problemChanges(),
        rollouts::problems);
    registry.metrics.add(rollouts::collect);
    rollouts.onChange(
        (key, text) -> context.state().history().add(Change.Kind.ROLLOUT, key.toString(), text));
    replica.rollouts(rollouts); // The replica receives the messages about staged versions.
  }

  @Override
  public void passed(PassResult result) {
    programs.offer(result.snapshot());
  }
}
