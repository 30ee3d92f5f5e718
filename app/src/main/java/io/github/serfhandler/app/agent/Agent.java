package io.github.serfhandler.app.agent;

import io.github.serfhandler.app.agent.Lifecycle.Part;
import io.github.serfhandler.app.agent.network.NetworkServices;
import io.github.serfhandler.app.diagnostics.MachineProblems;
import io.github.serfhandler.app.diagnostics.ProblemReport;
import io.github.serfhandler.app.diagnostics.SnapshotWarnings;
import io.github.serfhandler.app.doctor.MissingPrograms;
import io.github.serfhandler.app.handlers.Handlers;
import io.github.serfhandler.app.log.StderrLoggerFinder;
import io.github.serfhandler.app.settings.Factories;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.app.settings.validation.SettingsReview;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfAuthException;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.reachability.RequiredServices;
import io.github.serfhandler.cluster.rollout.NodeEffects;
import io.github.serfhandler.cluster.rollout.NodeRollouts;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.cluster.status.ConfigFreshness;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.metadata.CatalogMetadata;
import io.github.serfhandler.config.metadata.MetadataWatcher;
import io.github.serfhandler.config.metadata.PublishedMetadata;
import io.github.serfhandler.config.supervisor.SupervisedPrograms;
import io.github.serfhandler.config.validation.ChangeCommands;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.discovery.ChangeLogger;
import io.github.serfhandler.discovery.Discovery;
import io.github.serfhandler.discovery.MembershipPoller;
import io.github.serfhandler.discovery.MembershipPoller.FollowSettings;
import io.github.serfhandler.discovery.NameConflict;
import io.github.serfhandler.discovery.NodeDistances;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.managed.ManagedFiles;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.AgentConnection;
import io.github.serfhandler.handler.dispatch.EventRelay;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.network.metrics.MetricsFile;
import io.github.serfhandler.network.ui.LocalStatus;
import io.github.serfhandler.problem.LastingProblems;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.service.registry.LocalServices;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.service.replication.DirectMessages;
import io.github.serfhandler.service.replication.MissingRecords;
import io.github.serfhandler.service.replication.MissingRecords.Cause;
import io.github.serfhandler.service.replication.NodeRecords;
import io.github.serfhandler.service.replication.RecordExchange;
import io.github.serfhandler.service.replication.SerfKey;
import io.github.serfhandler.util.HeapTrimmer;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Daemon.Work} of a resident command while it runs with one version of the settings.
 * Confined to the main thread, which has to call {@link #step} again and again.
 */
final class Agent implements AutoCloseable {
  private static final System.Logger LOG = Daemon.LOG;
  private static final Duration RETRY = Duration.ofSeconds(1);

  /** What succeeds at the second or third attempt is no problem. */
  private static final Duration RETRIES = Duration.ofSeconds(2);

  /** How long a restart of the Serf agent may take. */
  private static final Duration RESTART = Duration.ofSeconds(5);

  /** How long tools that deploy may take from a change of the settings to the reload. */
  private static final Duration DEPLOYMENT = Duration.ofMinutes(2);

  /** The time between two tries with a new key that may be wrong. */
  private static final long KEY_NANOS = Duration.ofMinutes(1).toNanos();

  /** The time between two runs of {@link #keepBooks} while the members do not change. */
  private static final long BOOKS_NANOS = Duration.ofSeconds(1).toNanos();

  private static final Problem STALLED =
      Problem.critical(Problem.Kind.MACHINE, "discovery fails with an internal error")
          .because("files, DNS and the API may be out of date")
          .fix("find the cause in the log of serf-handler on that node");

  /** What all versions of the settings share. */
  record Shared(
      Metrics metrics,
      LocalServices services,
      NetworkServices network,
      LocalConfiguration configuration,
      ProblemList problems,
      ClusterMonitor fleet,
      SerfKey serfKey) {}

  private final Settings settings;
  private final Shared shared;
  private final Lifecycle lifecycle = new Lifecycle();
  private final ChangeLogger logger;
  private final ManagedFiles files;
  private final SupervisedPrograms programs;
  private final @Nullable Listening listening;
  private @Nullable NodeRollouts rollouts;
  private @Nullable DirectMessages messages;
  private final MembershipPoller follower;
  private final Optional<MetricsFile> metricsFile;

  private final MachineProblems machine;
  private final ProblemReport report;
  private final HeapTrimmer heap = new HeapTrimmer();

  private volatile String lastError = "";

  /** Whether the agent has rejected the key at the last step. */
  private boolean isRejected;

  private long nextBooks = System.nanoTime();
  private long nextKey = System.nanoTime();

  /**
   * Starts the work.
   *
   * @param agent stays open when this ends
   * @param wake ends the wait before the next {@link #step}; may be called by any thread
   */
  Agent(
      Settings settings, Daemon.Work work, AgentConnection agent, Shared shared, Runnable wake)
      throws IOException, InterruptedException {
    this.settings = settings;
    this.shared = shared;
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    Consumer<String> warnings = text -> LOG.log(Level.WARNING, text);
    FileStore store = Factories.store(warnings);
    StateFile status = new StateFile(store, confDir, ChangeLogger.STATUS_FILE, LOG);
    StateFile problems = new StateFile(store, confDir, ProblemList.STATUS_FILE, LOG);
    SnapshotWarnings snapshotWarnings = new SnapshotWarnings(settings, work.files());
    tell("omissions", RETRIES, snapshotWarnings::omissions);
    logger =
        new ChangeLogger(
            LOG,
            Clock.systemUTC(),
            settings.text(SettingsTable.RPC_ADDR),
            settings.fileVersion(),
            status,
            work.files().isEmpty() ? Optional.empty() : Optional.of(snapshotWarnings));
    machine =
        new MachineProblems(
            settings, () -> MissingPrograms.besideChecks(settings, System.getenv()));
    report = new ProblemReport(shared.problems(), problems);
    MissingPrograms.of(settings, System.getenv()).forEach(warnings);
    if (work.ownsCopy()) {
      SettingsReview review = SettingsReview.of(settings, work.files());
      review.failures().forEach(warnings);
      review.warnings().forEach(warnings);
      shared.serfKey().migrate(store, confDir, LOG);
    }
    boolean started = false;
    try {
      SerfClient client = agent.client();
      NodeRecords records = new NodeRecords();
      RecordExchange exchange =
          work.ownsCopy() && work.proxy() != null ? exchange(agent, records, store) : null;
      EventRelay relay = messages == null ? null : new EventRelay(messages);
      ServiceMonitor monitor = work.ownsCopy() ? monitor(client, store) : null;
      boolean runsRules = work.ownsCopy() && work.proxy() != null;
      ChangeCommands commands =
          new ChangeCommands(
              runsRules ? settings.value(SettingsTable.CONFIG_RULES) : List.of(),
              store,
              confDir,
              System.getLogger("io.github.serfhandler.rule"));
      files =
          ManagedFiles.start(
              work.files(),
              commands.followUps(),
              store,
              confDir,
              System.getLogger(ManagedFiles.class.getPackageName()));
      files.drains(shared.services().drainer()::drainedAt);
      programs = new SupervisedPrograms(confDir, store, LOG);
      files.readers(programs);
      lifecycle.add(
          Part.FILES,
          last -> files.finish(),
          () -> {
            files.close();
            commands.close();
          });
      listening = listening(work, agent, exchange, store, warnings);
      if (listening != null) {
        listening.replica().addListener(commands);
        listening.replica().addListener(wakes(files));
        listening
            .replica()
            .effects(
                new KeyEffects(files, work.files(), settings.value(SettingsTable.CONFIG_RULES)));
        if (work.ownsCopy()) {
          rollouts = takePartInRollouts(listening.replica());
        }
      }
      if (work.ownsCopy()) {
        Supplier<List<RolloutProgress>> progress =
            listening == null ? List::of : listening.replica()::progress;
        shared
            .network()
            .work(
                new LocalStatus(
                    files::status,
                    listening == null ? List::of : listening::handlers,
                    listening == null ? List::of : listening::sources,
                    () -> shared.fleet().rollouts(progress.get())));
        shared
            .network()
            .statuses(
                Map.of(
                    ChangeLogger.STATUS_FILE, status::latest,
                    ProblemList.STATUS_FILE, problems::latest,
                    ManagedFiles.STATUS_FILE, files::statusText,
                    ServiceMonitor.STATUS_FILE,
                        () -> shared.services().status(/* hasValues= */ true)));
        shared.network().apply(settings);
        shared.fleet().use(new StateFile(store, confDir, KnownNodes.FILE, LOG), ownKeys());
        shared
            .fleet()
            .reach()
            .configure(settings.get(SettingsTable.USES), work.files(), files::unreached);
      }
      CatalogMetadata registered =
          Factories.metadata(shared.configuration().store(settings), warnings);
      Discovery discovery =
          Factories.discovery(settings, work.files(), store, warnings, records, registered);
      discovery.measure(NodeDistances.resident(client::coordinate, System::nanoTime));
      if (work.ownsCopy()) {
        discovery.restoreOwn(shared.services()::missingIn);
      }
      follower =
          new MembershipPoller(
              client::stats,
              client::members,
              discovery,
              following(settings, work),
              System::nanoTime,
              listeners(exchange, relay, monitor, client, completeness(records)));
      Runnable refresh =
          () -> {
            follower.refresh();
            wake.run();
          };
      records.onChange(refresh);
      agent.onMemberEvent(
          () -> {
            follower.hint();
            wake.run();
          });
      if (work.ownsCopy() || !work.files().isEmpty()) {
        MetadataWatcher published = shared.configuration().metadata(settings);
        Consumer<PublishedMetadata> listener =
            metadata -> {
              registered.use(metadata);
              refresh.run();
            };
        published.addListener(listener);
        lifecycle.add(Part.REGISTERED, () -> published.removeListener(listener));
        if (listening != null) {
          listening.replica().addListener(published);
        }
      }
      agent.onUserEvent(
          event -> {
            if (relay != null) {
              relay.received(event);
            }
            if (!Messages.isInternal(event)) {
              shared.network().received(event);
            }
          });
      tellProblems(monitor, exchange);
      shared.metrics().measure(files);
      shared.metrics().source("log", StderrLoggerFinder::collect);
      shared.metrics().source("listening", listening == null ? sink -> {} : listening::collect);
      shared.metrics().source("rollouts", rollouts == null ? sink -> {} : rollouts::collect);
      metricsFile =
          settings
              .get(SettingsTable.METRICS_FILE)
              .filter(file -> work.ownsCopy())
              .map(file -> new MetricsFile(file, shared.metrics(), store, System::nanoTime, LOG));
      tell(
          "metrics", Duration.ZERO, metricsFile.isEmpty() ? List::of : metricsFile.get()::problems);
      started = true;
    } finally {
      if (!started) {
        lifecycle.close();
      }
    }
  }

  /** Has each part tell what is wrong with it, in place of the parts of earlier settings. */
  private void tellProblems(@Nullable ServiceMonitor monitor, @Nullable RecordExchange exchange) {
    DirectMessages direct = messages;
    tell("agent", RESTART, logger::problems);
    tell("files", RETRIES, files::problems);
    tell("services", RETRIES, monitor == null ? List::of : monitor::problems);
    tell("events", RETRIES, listening == null ? List::of : listening::problems);
    tell(
        "messages",
        RETRIES,
        () -> {
          List<Problem> found = direct == null ? List.of() : direct.problems();
          return found.isEmpty() || exchange == null || !exchange.isNeeded() ? List.of() : found;
        });
    tell("transport", RETRIES, exchange == null ? List::of : exchange::transportProblems);
    tell("serf-key", RETRIES, shared.serfKey()::problems);
    tell("rollouts", RETRIES, rollouts == null ? List::of : rollouts::problems);
    tell("run", RETRIES, programs::problems);
    tell("network", RETRIES, shared.network()::problems);
    tell("disk", RETRIES, machine::disk);
    tell("programs", RESTART, machine::programs);
    tell("failures", Duration.ZERO, machine::failures);
    tell("discovery", Duration.ZERO, () -> lastError.isEmpty() ? List.of() : List.of(STALLED));
    tell("settings", DEPLOYMENT, machine::settings);
  }

  /** Returns the listeners that report missing records and required services without instances. */
  private List<SnapshotListener> completeness(NodeRecords records) {
    DirectMessages direct = messages;
    Supplier<Cause> cause =
        direct == null
            ? () -> Cause.NOT_REQUESTED
            : () ->
                direct.works() && !direct.isBlockedByScript()
                    ? Cause.NO_RESPONSE
                    : Cause.LOCAL_AGENT;
    MissingRecords missing = new MissingRecords(records, cause, System::nanoTime, LOG);
    tell("records", Duration.ZERO, missing::problems);
    List<ServiceName> names = new ArrayList<>(settings.get(SettingsTable.USES).orElse(List.of()));
    settings.value(SettingsTable.FILES_RENDER).forEach(file -> names.addAll(file.services()));
    RequiredServices required = new RequiredServices(names);
    tell("required", RESTART, required::problems);
    return List.of(missing, required);
  }

  /** Shows the problems of a part that last longer than this. */
  private void tell(String part, Duration patience, Supplier<List<Problem>> source) {
    shared.problems().own(part, new LastingProblems(source, patience, System::nanoTime));
  }

  /** Checks and announces the services of this node from the next snapshot on. */
  private ServiceMonitor monitor(SerfClient client, FileStore store) throws IOException {
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    shared.services().open(store, confDir);
    shared.services().configure(settings.value(SettingsTable.SERVICES));
    ServiceMonitor monitor =
        new ServiceMonitor(shared.services(), client, store, confDir, System.nanoTime());
    lifecycle.add(Part.CHECKS, monitor::close);
    shared.metrics().source("services", monitor::collect);
    return monitor;
  }

  /** Lets this node tell the others of its services, and know theirs, without Serf's tags. */
  private RecordExchange exchange(AgentConnection agent, NodeRecords records, FileStore store) {
    Path confDir = settings.value(SettingsTable.CONF_DIR);
    DirectMessages direct = new DirectMessages(agent.client(), shared.serfKey(), LOG);
    messages = direct;
    RecordExchange exchange = new RecordExchange(direct, records, store, confDir);
    direct.onChange(exchange::wake);
    shared.services().tell(exchange);
    lifecycle.add(
        Part.RECORDS,
        () -> {
          agent.onDirectMessage(() -> {}, payload -> {});
          exchange.close();
          direct.close();
        });
    agent.onDirectMessage(
        direct::connected,
        payload -> {
          if (direct.received(payload)) {
            exchange.received(payload);
          }
        });
    return exchange;
  }

  private @Nullable Listening listening(
      Daemon.Work work,
      AgentConnection agent,
      @Nullable RecordExchange exchange,
      FileStore store,
      Consumer<String> warnings)
      throws InterruptedException {
    SerfHandlerProxy proxy = work.proxy();
    if (proxy == null) {
      return null;
    }
    Listening created =
        new Listening(
            lifecycle,
            settings,
            agent,
            proxy,
            store,
            warnings,
            work.sources(),
            work.ownsCopy() ? shared.services() : null,
            shared.configuration());
    created.replica().addListener(shared.network());
    if (work.ownsCopy()) {
      shared.network().publisher(created.publisher());
      created.answerQueries(
          query -> {
            String reason = files.progress().reason();
            return reason.isEmpty() && query.inUse()
                ? shared.fleet().reach().unreached(query)
                : reason;
          },
          shared.services()::downReasons,
          asker -> {
            if (exchange != null) {
              exchange.started(asker); // All versions ask when they start.
            }
            return shared.fleet().answer(asker);
          },
          shared.fleet()::answerAboutOthers);
    }
    return created;
  }

  private @Nullable ConfigFreshness ownKeys() {
    if (listening == null) {
      return null;
    }
    ConfigFreshness keys = new ConfigFreshness(listening.replica(), System::nanoTime);
    listening.replica().addListener(keys);
    return keys;
  }

  /** Lets this node try versions before they are published, and go on with those it has. */
  private NodeRollouts takePartInRollouts(Replica replica) throws InterruptedException {
    List<Rule> rules = settings.value(SettingsTable.CONFIG_RULES);
    NodeRollouts created =
        new NodeRollouts(
            replica,
            new NodeEffects(
                files,
                key ->
                    rules.stream()
                        .anyMatch(rule -> rule.run().isPresent() && rule.match().matches(key)),
                shared.services()),
            Clock.systemUTC(),
            System::nanoTime,
            System.getLogger("io.github.serfhandler.rollout"));
    lifecycle.add(Part.ROLLOUTS, created::close);
    replica.turns(created);
    return created;
  }

  private static Replica.Listener wakes(ManagedFiles files) {
    return new Replica.Listener() {
      @Override
      public void changed(Key key, Version version) {
        files.configurationChanged(key.toString());
      }

      @Override
      public void removed(Key key) {
        files.configurationChanged(key.toString());
      }
    };
  }

  /** Returns who gets each update, in order: the files first, so that handlers can read them. */
  private List<SnapshotListener> listeners(
      @Nullable RecordExchange exchange,
      @Nullable EventRelay relay,
      @Nullable ServiceMonitor monitor,
      SerfClient client,
      List<SnapshotListener> completeness) {
    NameConflict conflict = new NameConflict(client, System::nanoTime);
    lifecycle.add(Part.AGENT, conflict::close);
    shared.problems().own("names", conflict::problems);
    logger.explainLoss(conflict::reason);
    List<SnapshotListener> listeners =
        new ArrayList<>(List.of(conflict, logger, shared.metrics(), shared.network()));
    if (exchange != null) {
      listeners.add(exchange); // Before the monitor, which gives it the services.
    }
    if (relay != null) {
      listeners.add(relay);
    }
    if (monitor != null) {
      listeners.add(monitor);
      listeners.add(shared.fleet());
    }
    listeners.addAll(completeness);
    listeners.add(report);
    listeners.add(
        new SnapshotListener() {
          @Override
          public void reached() {
            if (listening == null) {
              return;
            }
            try {
              Handlers.twice(settings, client.stats())
                  .ifPresent(text -> LOG.log(Level.WARNING, text));
            } catch (SerfException e) {
              LOG.log(Level.DEBUG, "cannot read the event handlers of Serf: " + e.getMessage());
            }
          }

          @Override
          public void lost(SerfException reason, boolean wasReachable) {
            isRejected = reason instanceof SerfAuthException;
          }

          @Override
          public void read(Snapshot snapshot) {
            files.prepare(snapshot);
          }

          @Override
          public void passed(PassResult result) {
            isRejected = false;
            files.offer(result.snapshot());
            if (rollouts != null) {
              programs.offer(result.snapshot());
            }
          }
        });
    if (listening != null) {
      listeners.addAll(listening.listeners());
    }
    return listeners;
  }

  private static FollowSettings following(Settings settings, Daemon.Work work) {
    FollowSettings defaults = FollowSettings.DEFAULTS;
    if (work.files().isEmpty()) {
      // The members matter only for the size of the fleet.
      return new FollowSettings(
          Duration.ofSeconds(1), Duration.ofSeconds(5), defaults.membersMax(), defaults.retryMax());
    }
    Duration longest = settings.value(SettingsTable.POLL_MEMBERS_MAX);
    Duration shortest = defaults.membersMin();
    return new FollowSettings(
        settings.value(SettingsTable.POLL_PROBE),
        shortest.compareTo(longest) < 0 ? shortest : longest,
        longest,
        defaults.retryMax());
  }

  /**
   * Asks the agent, updates what has changed, and returns the time until the next step. An internal
   * error, for example because of a member with odd values, ends neither DNS nor the API; nor do
   * programs that leave this user no processes for a while.
   */
  Duration step() {
    try {
      Duration next = update();
      lastError = "";
      return next;
    } catch (RuntimeException | OutOfMemoryError e) {
      if (e instanceof OutOfMemoryError memory && !WorkerThread.isLackOfThreads(memory)) {
        throw memory;
      }
      String error = String.valueOf(e);
      LOG.log(
          error.equals(lastError) ? Level.DEBUG : Level.ERROR,
          "internal error; files may be old, retrying",
          e);
      lastError = error;
      return RETRY;
    }
  }

  private Duration update() {
    try {
      return follow();
    } finally {
      report.update(); // Also after an internal error, which the report must show.
      metricsFile.ifPresent(MetricsFile::update);
    }
  }

  private Duration follow() {
    Duration next = follower.step();
    long now = System.nanoTime();
    if (!follower.isQuiet() || now - nextBooks >= 0) {
      nextBooks = now + BOOKS_NANOS;
      keepBooks();
    }
    shared.metrics().progress();
    // These know when they are due.
    logger.writeStatus();
    machine.update();
    return next;
  }

  /** Looks at what tells nobody when it changes, and writes the status files. */
  private void keepBooks() {
    shared.services().refresh();
    files.writeStatus();
    programs.writeStatus();
    shared.fleet().writeStatus();
    if (listening != null) {
      listening.writeStatus();
    }
    heap.trim();
  }

  /**
   * Returns whether the Serf agent rejects the key, and its file has another one by now: then only
   * the secrets of the settings have changed, and can be read again. True at most once a minute.
   */
  boolean hasNewKey() {
    long now = System.nanoTime();
    if (!isRejected || now - nextKey < 0 || !machine.hasOnlyNewSecrets()) {
      return false;
    }
    nextKey = now + KEY_NANOS;
    return true;
  }

  /** See {@link Lifecycle#finish}. */
  boolean finish(boolean last) throws InterruptedException {
    return lifecycle.finish(last);
  }

  /** Lets {@link #close} interrupt the handlers that still work. */
  void stopNow() {
    if (listening != null) {
      listening.stopAt(System.nanoTime());
    }
  }

  /** Writes that the process ends; after {@link #close}. */
  void reportStop() {
    logger.stopped();
  }

  @Override
  public void close() {
    shared.network().publisher(null);
    lifecycle.close();
  }
}
