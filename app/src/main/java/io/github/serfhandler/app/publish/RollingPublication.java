package io.github.serfhandler.app.publish;

import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StopSignal;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.ValueType;
import io.github.serfhandler.app.settings.ValueTypes;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfConnectionException;
import io.github.serfhandler.config.ConfigStatus;
import io.github.serfhandler.config.ConfigStatus.KeyStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.NextVersion;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Publisher;
import io.github.serfhandler.rollout.AcceptedEffects;
import io.github.serfhandler.rollout.CombinedUpdate;
import io.github.serfhandler.rollout.Rollout;
import io.github.serfhandler.rollout.RolloutCoordinator;
import io.github.serfhandler.rollout.RolloutParticipant;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.ToLongFunction;

/**
 * Runs or aborts a rolling update for a command. A signal rolls the update back. {@link
 * RollingOutput} prints the progress. Not thread-safe.
 */
public final class RollingPublication {
  static final Setting<Boolean> ROLLING =
      Setting.ofSwitch(
          "--rolling", "update one node, then the rest in batches; roll back if a batch fails");

  static final Setting<Duration> SOAK =
      Setting.option(
          "--soak",
          ValueTypes.duration("1s", "1h"),
          Rollout.SOAK.toSeconds() + "s",
          "with --rolling, how long a batch must stay healthy before the next");

  static final Setting<String> VERIFY =
      Setting.option(
          "--verify",
          new ShellCommand(),
          null,
          "with --rolling, a shell command that must succeed after each batch");

  static final Setting<List<String>> ACCEPT =
      Setting.option(
          "--accept",
          ValueTypes.texts("EFFECTS", ","),
          null,
          "with --rolling, intended effects, as PRODUCT/SERVICE:stopped, :errors, :3xx, :4xx or :slow");

  /** The options that require {@link #ROLLING}. */
  static final List<Setting<?>> OPTIONS = List.of(SOAK, VERIFY, ACCEPT);

  /** A verification command. An empty or replaced one would let every batch pass unnoticed. */
  private static final class ShellCommand extends ValueType<String> {
    ShellCommand() {
      super("COMMAND");
    }

    @Override
    public String parse(String text) {
      if (text.isBlank()) {
        throw new IllegalArgumentException("is empty, and would verify nothing; specify a command");
      }
      return text;
    }

    @Override
    public boolean isReplaceable() {
      return false;
    }
  }

  private final RolloutCoordinator.Host host;
  private final ProductNodes cluster;
  private final ProductNodes.Answers answers;
  private final RolloutCoordinator.Options options;
  private final RollingOutput output;
  private final StorageCheck storage;

  /** The number of the newest published version; -1 if there is none. */
  private final long base;

  private RollingPublication(
      Invocation invocation, SerfClient client, ProductNodes cluster, Key key, Duration timeout) {
    this.host =
        RolloutCoordinator.Host.of(
            Scheduler.SYSTEM,
            client,
            Factories.records(invocation.settings()),
            members -> cluster.serfOnly(),
            update -> new LocalCopy(invocation).offer(update, cluster));
    this.cluster = cluster;
    this.answers = cluster.queryBeforeChange(key, Duration.ZERO);
    this.storage = new StorageCheck(invocation, cluster, key, answers, /* knowsVersion= */ true);
    this.options =
        new RolloutCoordinator.Options(
            invocation.value(SOAK),
            timeout,
            invocation.timing().rolloutRound(),
            Factories.limits(invocation.settings()),
            cluster.signer(answers),
            invocation
                .given(VERIFY)
                .map(command -> List.of("/bin/sh", "-c", command))
                .orElse(List.of()),
            accepted(invocation));
    Optional<Version> newest = answers.newest(key, Factories.trust(invocation.settings()));
    this.output = new RollingOutput(invocation, cluster, options.soak(), newest);
    this.base = newest.map(Version::number).orElse(-1L);
  }

  /** Checks the options of a rolling update before anything is sent. */
  static void checkOptions(Invocation invocation) {
    for (Setting<?> option : OPTIONS) {
      if (!invocation.value(ROLLING) && invocation.given(option).isPresent()) {
        throw new UsageException(
            "%s requires --rolling; add --rolling, or omit %s".formatted(option, option));
      }
    }
    AcceptedEffects unused = accepted(invocation);
  }

  private static AcceptedEffects accepted(Invocation invocation) {
    return UsageException.parse(
        "--accept: ", () -> AcceptedEffects.parse(invocation.given(ACCEPT).orElse(List.of())));
  }

  /** The service may be stopped already if the command resumes an update, so this is no error. */
  private void warnOfUnknownServices(Invocation invocation) {
    for (String entry : options.accepted().entries()) {
      String service = AcceptedEffects.service(entry);
      List<String> known =
          host.catalog().nodes().stream()
              .flatMap(node -> node.services().stream())
              .map(one -> one.product() + "/" + one.service())
              .distinct()
              .toList();
      if (!known.contains(service)) {
        invocation.warn(
            "--accept=%s has no effect, because no node has that service%s"
                .formatted(entry, NameSuggestions.hint(service, known)));
      }
    }
  }

  /**
   * Publishes an update as a rolling update.
   *
   * @param update the update, with its {@link NextVersion#rollingNumber}
   * @return the exit status
   */
  static int run(Invocation invocation, SerfClient client, ProductNodes cluster, Update update)
      throws InterruptedException {
    RollingPublication publication = prepare(invocation, client, cluster, update.key());
    StopSignal stop = invocation.stopSignal();
    publication.publish(
        update,
        publication.base,
        stop,
        staged -> publication.send(cluster.sign(staged, publication.answers), stop));
    return ExitStatus.DONE;
  }

  /** Publishes an update that has passed all batches. */
  interface Finisher {
    void publish(Update staged) throws InterruptedException;
  }

  /**
   * Runs the rolling update of a {@link CombinedUpdate}.
   *
   * @param base see {@link RolloutCoordinator#follow}
   */
  static void run(
      Invocation invocation,
      SerfClient client,
      ProductNodes cluster,
      Update update,
      long base,
      Finisher finisher)
      throws InterruptedException {
    prepare(invocation, client, cluster, update.key())
        .publish(update, base, invocation.stopSignal(), finisher);
  }

  private static RollingPublication prepare(
      Invocation invocation, SerfClient client, ProductNodes cluster, Key key) {
    Duration timeout = invocation.given(NodeResults.TIMEOUT).orElse(Rollout.TIMEOUT);
    RollingPublication publication =
        new RollingPublication(invocation, client, cluster, key, timeout);
    publication.warnOfUnknownServices(invocation);
    return publication;
  }

  /**
   * Aborts the rolling update of a key, regardless of which process coordinates it.
   *
   * @return whether one was in progress or was rolled back recently; in both cases the user does
   *     not want a version older than the published one
   * @throws FailedException if there was none, and this node has missed the version to roll back to
   */
  public static boolean end(Invocation invocation, Key key) throws InterruptedException {
    try (SerfClient client = Factories.client(invocation.settings())) {
      ProductNodes cluster = new ProductNodes(client, invocation);
      RollingPublication publication =
          new RollingPublication(invocation, client, cluster, key, Rollout.TIMEOUT);
      long number = publication.highest(KeyStatus::trying);
      number = number < 0 ? publication.reportedRollout(key) : number;
      if (number < 0) {
        long ended = publication.highest(status -> status.takenBack().orElse(-1L));
        boolean isLast =
            ended
                > publication.highest(status -> status.version().map(Version::number).orElse(-1L));
        if (isLast) {
          // If the coordinating command was killed, the end has not been published yet.
          if (!invocation.value(DryRun.OPTION)) {
            publication.rollbackCoordinator(key, ended).publishEnd();
          }
          invocation.print(
              "%s version %d was already rolled back: all nodes have the published version; to roll back further, add --to=VERSION (%s)"
                  .formatted(key, ended, LocalCopy.command("history", key)));
        } else {
          publication.requireHistory(key, new LocalCopy(invocation).store());
        }
        return isLast;
      }
      if (invocation.value(DryRun.OPTION)) {
        invocation.print(
            "would abort the rolling update of %s to version %d (dry run)".formatted(key, number));
        return true;
      }
      RolloutCoordinator coordinator = publication.rollbackCoordinator(key, number);
      publication.lead(coordinator, invocation.stopSignal());
      List<String> unreached = coordinator.rollout().unreached();
      if (!unreached.isEmpty()) {
        throw new FailedException(
            "cannot roll back %s: %s may have staged version %d but did not respond, so its rolling update may continue; see serf-handler status, and repeat this command"
                .formatted(key, SafeText.escape(Names.of(unreached)), number));
      }
      publication.output.warnIfNotRecovered(coordinator.rollout());
      invocation.print(
          "%s version %d was rolled back and its rolling update aborted: all nodes have the published version again"
              .formatted(key, number));
      return true;
    }
  }

  private RolloutCoordinator rollbackCoordinator(Key key, long number) {
    return RolloutCoordinator.ofRollback(host, options, output, key, number);
  }

  /**
   * Returns the version number of a rolling update that the responding nodes have heard of; -1 if
   * there is none. A silent node may be the only one that has staged it, or that node may have
   * rolled back only for comparison. In that case the rollback target is the published version, not
   * its predecessor.
   *
   * @throws FailedException if nodes are silent and no other node can report on rolling updates
   */
  private long reportedRollout(Key key) {
    SortedSet<String> silent = ProductNodes.names(answers.silent());
    silent.addAll(answers.busy().keySet());
    long published = highest(status -> status.version().map(Version::number).orElse(-1L));
    if (silent.isEmpty() && highest(status -> status.takenBack().orElse(-1L)) <= published) {
      return -1;
    }
    Optional<List<RolloutProgress>> rollouts = cluster.rollouts(key, answers.statuses().keySet());
    if (rollouts.isEmpty() && !silent.isEmpty()) {
      throw new FailedException(
          "cannot roll back %s: %s may have staged a newer version but does not respond; start serf-handler there, or specify the version that all nodes should have: %s --to=VERSION (%s)"
              .formatted(
                  key,
                  SafeText.escape(Names.of(silent)),
                  LocalCopy.command("rollback", key),
                  LocalCopy.command("history", key)));
    }
    return rollouts.orElse(List.of()).stream()
        .filter(rollout -> !rollout.isReturn() || !silent.isEmpty())
        .filter(rollout -> rollout.key().equals(key) && rollout.version() > published)
        .mapToLong(RolloutProgress::version)
        .max()
        .orElse(-1);
  }

  /**
   * Fails if another node with the same version has a more recent rollback target than this node.
   */
  private void requireHistory(Key key, LocalStore store) throws InterruptedException {
    Optional<Version> newest = store.newest(key);
    long own = store.previous(key).map(Version::number).orElse(-1L);
    for (Map.Entry<String, ConfigStatus> answer : answers.statuses().entrySet()) {
      KeyStatus status = answer.getValue().key().orElse(KeyStatus.NONE);
      long previous = status.previous().orElse(-1L);
      if (status.version().equals(newest) && previous > own) {
        throw new FailedException(
            "cannot roll back %s: this node never received the previous version, %d; run the command on %s, or specify --to"
                .formatted(key, previous, answer.getKey()));
      }
    }
  }

  /** Returns the highest plausible number that any node reports; -1 if there is none. */
  private long highest(ToLongFunction<KeyStatus> number) {
    return answers
        .keys()
        .mapToLong(number)
        .filter(NextVersion.FIRST.above(base)::isPlausible)
        .max()
        .orElse(-1);
  }

  private void publish(Update next, long published, StopSignal stop, Finisher finisher)
      throws InterruptedException {
    RolloutCoordinator lead = RolloutCoordinator.of(host, options, output, next);
    lead.follow(published);
    lead(lead, stop);
    Update update = lead.update();
    if (lead.rollout().failure().isPresent()) {
      throw output.notPublished(update, lead.rollout());
    }
    try {
      finisher.publish(update);
    } catch (RejectedException e) {
      throw new FailedException("cannot publish " + update + ": " + e.reason(), e);
    }
    output.printPublished(update, lead.rollout(), lead.verification());
  }

  /**
   * Publishes the update to all nodes, retrying while the Serf agent restarts. The nodes keep the
   * staged version meanwhile.
   */
  private void send(Update signed, StopSignal stop) throws InterruptedException {
    long begin = System.nanoTime();
    while (true) {
      try {
        if (cluster.send(signed).way() == Publisher.Transport.ANNOUNCED
            || storage.confirm(signed)) {
          storage.warnIfOnlyEphemeral(signed);
        }
        return;
      } catch (SerfConnectionException e) {
        output.unreachable(String.valueOf(e.getMessage()));
        boolean isLate = System.nanoTime() - begin > RolloutParticipant.PUBLISHER_TIMEOUT.toNanos();
        if (isLate || stop.await(Rollout.ROUND)) {
          throw e;
        }
      }
    }
  }

  /** Runs the coordinator until the rolling update ends. */
  private void lead(RolloutCoordinator lead, StopSignal stop) throws InterruptedException {
    try {
      for (Optional<Duration> pause = lead.step(); pause.isPresent(); pause = lead.step()) {
        if (stop.await(pause.get())) {
          int having = lead.rollout().stagedNodes().size();
          if (stop.isUrgent()) {
            Duration all =
                RolloutParticipant.PUBLISHER_TIMEOUT.plus(
                    RolloutParticipant.ROLLBACK_INTERVAL.multipliedBy(having));
            throw new FailedException(
                "%s was not published; the nodes roll back automatically within %d min"
                    .formatted(RollingOutput.name(lead.update()), all.toMinutes() + 1));
          }
          stop.allowToFinish(RolloutParticipant.ROLLBACK_INTERVAL.multipliedBy(having + 1L));
          lead.fail("the command was interrupted");
        }
      }
    } finally {
      lead.stopCommand();
    }
  }
}
