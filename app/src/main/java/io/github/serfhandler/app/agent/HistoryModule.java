package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Registry.Stage;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeyChange;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.history.ChangeRecorder;
import io.github.serfhandler.history.History;
import io.github.serfhandler.network.ui.LocalStatus;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Input;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Feeds the history. */
final class HistoryModule implements AgentModule, SnapshotListener, KeyChange.Listener {
  private final Context context;
  private final History history;
  private final ChangeRecorder recorder;
  private final LocalStatus work;
  private final Optional<LocalReplica> replica;

  private PassResult last = PassResult.NONE;

  HistoryModule(NetworkModule network, Optional<LocalReplica> replica) {
    this.context = network.context();
    this.history = context.state().history();
    this.recorder = context.state().recorder();
    this.work = network.status();
    this.replica = replica;
  }

  @Override
  public void register(Registry registry) {
    replica.ifPresent(one -> one.addListener(this));
    registry.listen(Stage.METADATA, this);
    registry.report(
        "history", context.timing().restartGrace(), history.problemChanges(), history::problems);
    // These tasks have no spacing, because it would merge entries.
    registry.inMemory.add(
        "history of problems",
        Duration.ZERO,
        Input.anyOf(
            context.state().problems().changes(), context.state().cluster().reach().useChanges()),
        this::recordProblems);
    registry.onDisk.add(
        "history of reloads",
        Duration.ZERO,
        () -> recorder.work(work.files().get(), work.handlers().get()));
  }

  private void recordProblems() {
    List<Problem> own = new ArrayList<>(context.state().problems().lastOwn());
    // The problem list has these among the cluster's, because other consumers affect their
    // severity.
    own.addAll(context.state().cluster().reach().problems());
    context.state().problems().last().stream()
        .filter(one -> one.code() == ProblemCode.MULTIPLE_ACTIVE)
        .forEach(own::add);
    recorder.problems(own);
  }

  @Override
  public void read(Snapshot snapshot) {
    recorder.snapshot(snapshot);
  }

  @Override
  public void passed(PassResult result) {
    // The instances that a message lists have entries of their own.
    result.guardChanges(
        last, (level, text) -> history.add(Kind.GUARD, "guard", text.split(": ", 2)[0]));
    last = result;
  }

  @Override
  public void changed(Key key, Version version) {
    recorder.stored(replica.orElseThrow().store(), key, version);
  }

  @Override
  public void changedTogether(List<KeyChange> changes) {
    recorder.stored(replica.orElseThrow().store(), changes);
  }

  @Override
  public void found(String product, Map<String, KeyState> keys) {
    recorder.found(replica.orElseThrow().store(), product, keys);
  }

  @Override
  public void renewed(Key key, Version version) {
    changed(key, version);
  }
}
