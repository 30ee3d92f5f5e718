package io.github.serfhandler.app.commands;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.StandardStreams;
import io.github.serfhandler.app.cli.UsageException;
import io.github.serfhandler.app.diagnostics.DaemonlessNode;
import io.github.serfhandler.app.diagnostics.RunRecord;
import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.handlers.Handlers;
import io.github.serfhandler.app.log.EventLog;
import io.github.serfhandler.app.log.StderrLogger;
import io.github.serfhandler.app.log.StderrLoggerFinder;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsException;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.EventStream;
import io.github.serfhandler.client.MemberEvent;
import io.github.serfhandler.client.Payload;
import io.github.serfhandler.client.QueryEvent;
import io.github.serfhandler.client.SerfEvent;
import io.github.serfhandler.client.UnknownEvent;
import io.github.serfhandler.client.UserEvent;
import io.github.serfhandler.cluster.Queries;
import io.github.serfhandler.cluster.status.EventStatus;
import io.github.serfhandler.cluster.status.NodeStatus;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.config.publish.ConfigMessage;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.exec.OutputTail;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.handler.ConsumerHandler;
import io.github.serfhandler.handler.HandlerCall;
import io.github.serfhandler.handler.HandlerException;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.Messages;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.handler.dispatch.ForkedEvent;
import io.github.serfhandler.handler.dispatch.MissingConfigHandler;
import io.github.serfhandler.handler.dispatch.NodeQueries;
import io.github.serfhandler.handler.dispatch.OneShotRun;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.service.DrainAckQuery;
import io.github.serfhandler.service.replication.DirectMessages;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * {@code event}: the command that the Serf agent forks for each event. For a query it prints only
 * the response, because Serf returns everything that the process prints, including standard error
 * ({@code invokeEventScript} in {@code invoke.go}). All other output goes to the event log.
 */
final class EventCommand implements Command.Work {
  private static final String SERF_EVENT = "SERF_EVENT";
  private static final int MAX_PRINTED_BYTES = 64 * 1024;
  private static final int MAX_PRINTED_LINES = 1000;

  private final List<HandlerProvider> providers;

  private EventCommand(List<HandlerProvider> providers) {
    this.providers = providers;
  }

  static Command command(List<HandlerProvider> providers) {
    return new Command(
            "event",
            "runs the handlers for a single event; run by the Serf agent",
            new EventCommand(providers))
        .settings(
            "rpc conf_dir products observe fail_open prefer_zone prefer_zone_minimum files hosts guard handlers.jars"
                + " handlers.dir handlers.scripts handlers.timeout handlers.answer_limit config.history"
                + " config.mode config.trusted config.fleet")
        .ifSettingsAreWrong(Command.WrongSettings.REPORT);
  }

  @Override
  public int run(Invocation invocation) throws InterruptedException {
    Settings settings = invocation.settings();
    if (!settings.problems().isEmpty()) {
      recordLoss(settings);
      throw new SettingsException(settings.problems());
    }
    Path folder = settings.stateDir();
    EventLog file = new EventLog(folder);
    StderrLoggerFinder.setLevel(settings.value(SettingsTable.LOG_LEVEL));
    StderrLoggerFinder.redirect(file);
    // Avoid System.getLogger, which first searches for a logging library.
    System.Logger log = new StderrLogger("io.github.serfhandler.event");
    try {
      int status = handle(invocation, settings, log);
      IOException failure = file.failure();
      if (failure != null) {
        invocation.warn("cannot write the event log: " + FailedException.describe(failure));
      }
      return status;
    } catch (UsageException e) {
      throw e;
    } catch (RuntimeException | Error e) {
      log.log(Level.ERROR, "unexpected error", e);
      throw e;
    }
  }

  /** Records an event that invalid settings keep from the handlers, if the directory is in use. */
  private static void recordLoss(Settings settings) {
    if (System.getenv(SERF_EVENT) != null && RunRecord.ofEvent(settings).exists()) {
      try {
        SerfEvent event = ForkedEvent.read(System.getenv(), StandardStreams.in()).event();
        record(settings, event, "the settings were invalid", "");
      } catch (IllegalArgumentException e) {
        // Serf has not sent this input, so no event is lost.
      }
    }
  }

  private int handle(Invocation invocation, Settings settings, System.Logger log)
      throws InterruptedException {
    ForkedEvent forked;
    try {
      forked = ForkedEvent.read(System.getenv(), StandardStreams.in());
    } catch (IllegalArgumentException e) {
      // Without the variable, the command was run by hand and should not create a log.
      if (System.getenv(SERF_EVENT) != null) {
        log.log(Level.ERROR, String.valueOf(e.getMessage()));
      }
      throw new UsageException(String.valueOf(e.getMessage()));
    }
    for (String note : forked.notes()) {
      log.log(Level.WARNING, note);
    }
    ForkedNode node = new ForkedNode(forked.self(), settings, log);
    if (forked.event() instanceof QueryEvent query
        && (query.name().equals(DownReasons.QUERY) // Only the daemon knows why services are down.
            || query.name().equals(EventStream.END_QUERY)
            || query.name().equals(DirectMessages.NAME))) {
      return ExitStatus.DONE;
    }
    // Comparing the names first keeps other events from loading the classes of all queries.
    if (forked.event() instanceof QueryEvent query
        && (query.name().equals(DrainAckQuery.NAME) || query.name().equals(FailedMembers.QUERY))) {
      invocation.out().writeBytes(responders(node).answer(query, log).bytes());
      return ExitStatus.DONE;
    }
    ProgramRunner.export(settings.variables());
    OutputTail printed = captureOutput();
    if (forked.event() instanceof QueryEvent query && query.name().equals(NodeStatus.QUERY)) {
      // With a payload, the query is a message between daemons.
      if (query.payload().isEmpty() && !DaemonlessNode.defersToDaemon(settings, node.self())) {
        invocation.out().writeBytes(EventStatus.response(problems(settings, node, log)));
      }
      return ExitStatus.DONE;
    }
    OneShotRun.Report report;
    try {
      SerfHandlerProxy proxy = Handlers.load(settings, providers, /* isDaemon= */ false, log::log);
      report =
          OneShotRun.run(
              proxy,
              forked.event(),
              node,
              settings.value(SettingsTable.HANDLERS_TIMEOUT),
              OneShotRun.INTERRUPT_TIMEOUT,
              settings.value(SettingsTable.HANDLERS_ANSWER_LIMIT));
      if (forked.event() instanceof QueryEvent query && !report.handled() && !report.failed()) {
        invocation.out().writeBytes(MissingConfigHandler.response(proxy, query, node).bytes());
      }
    } catch (SettingsException e) {
      log.log(Level.ERROR, "", e);
      record(settings, forked.event(), "the handlers could not be loaded", "");
      if (forked.event() instanceof QueryEvent query) {
        // The sender is waiting for a response, and Serf discards the output of a failed process.
        invocation.out().writeBytes(Messages.failedAnswer(query, node.self().name()).bytes());
        return ExitStatus.DONE;
      }
      invocation.report(String.valueOf(e.getMessage()));
      return ExitStatus.USAGE;
    } finally {
      for (String line : printed.lines(MAX_PRINTED_LINES)) {
        log.log(Level.INFO, "printed: " + line);
      }
    }
    if (forked.event() instanceof MemberEvent) {
      node.erasePendingValues();
    }
    invocation.out().writeBytes(report.answer().bytes());
    log(report, node.updated(), log);
    String failure = failure(report, /* ofCallbacks= */ false);
    if (failure.isEmpty() && !node.problems().isEmpty()) {
      failure = "a file could not be updated or reloaded";
    }
    record(settings, report.event(), failure, failure(report, /* ofCallbacks= */ true));
    boolean query = report.event() instanceof QueryEvent;
    if ((report.failed() && !query) || report.event() instanceof UnknownEvent) {
      invocation.report(report.summary());
    }
    return report.shouldExitWithFailure() ? ExitStatus.FAILED : ExitStatus.DONE;
  }

  private List<Problem> problems(Settings settings, ForkedNode node, System.Logger log) {
    try {
      boolean writesFiles =
          Handlers.load(settings, providers, /* isDaemon= */ false, log::log)
              .handlersFor(node.self().roles())
              .stream()
              .anyMatch(ConsumerHandler.class::isInstance);
      List<Problem> problems =
          new ArrayList<>(
              new DaemonlessNode(settings, System.currentTimeMillis())
                  .respond(writesFiles, node::store));
      HandlerSources.review(settings).problem().ifPresent(problems::add);
      return problems;
    } catch (SettingsException e) {
      return List.of(DaemonlessNode.cannotRun(String.valueOf(e.getMessage())));
    }
  }

  /** Names what failed, without the messages, which may quote a payload; empty if nothing did. */
  private static String failure(OneShotRun.Report report, boolean ofCallbacks) {
    for (HandlerCall call : report.calls()) {
      if (call.failed() && call.handler().contains(".configChanged") == ofCallbacks) {
        return call.handler()
            + (call.outcome() == HandlerCall.Outcome.TIMED_OUT ? " timed out" : " failed");
      }
    }
    return "";
  }

  /**
   * Records the run, unless it is for a query that changes no configuration, whose sender sees the
   * result.
   */
  private static void record(
      Settings settings, SerfEvent event, String failure, String callbackFailure) {
    boolean isMember = event instanceof MemberEvent;
    Key key = isMember ? null : publishedKey(event);
    if (!isMember && key == null && (event instanceof QueryEvent || Messages.isInternal(event))) {
      return;
    }
    RunRecord runs = RunRecord.ofEvent(settings);
    runs.addRun(System.currentTimeMillis());
    runs.setResult(
        isMember ? "member event" : key == null ? Messages.of(event) : "update of " + key, failure);
    if (isMember || (key != null && key.name().startsWith(SharedMetadata.KEY_PREFIX))) {
      runs.setNewMetadata(!isMember);
    }
    if (isMember || !callbackFailure.isEmpty()) { // Each member event retries the failed calls.
      runs.setResult("call of configChanged", callbackFailure);
    }
    runs.save();
  }

  private static @Nullable Key publishedKey(SerfEvent event) {
    if (!Messages.isPublication(event)) {
      return null;
    }
    Payload payload =
        event instanceof UserEvent user ? user.payload() : ((QueryEvent) event).payload();
    try {
      return ConfigMessage.parse(payload.bytes()).key();
    } catch (RejectedException e) {
      return null; // ConfigHandler has logged the invalid message.
    }
  }

  private static NodeQueries responders(ForkedNode node) {
    NodeQueries queries = new NodeQueries();
    queries.register(
        Queries.FAILED_MEMBERS, none -> FailedMembers.of(Catalog.of(node.members())).payload());
    queries.register(
        Queries.DRAIN_ACK,
        query ->
            query
                .answer(node.refreshFiles().snapshot(), () -> Reason.other(node.problems()))
                .getBytes(StandardCharsets.UTF_8));
    return queries;
  }

  /** Captures what handlers print, because standard output is reserved for the query response. */
  private static OutputTail captureOutput() {
    OutputTail printed = new OutputTail(MAX_PRINTED_BYTES);
    PrintStream stream = new PrintStream(printed, true, StandardCharsets.UTF_8);
    System.setOut(stream);
    System.setErr(stream);
    return printed;
  }

  private static void log(OneShotRun.Report report, List<Path> updated, System.Logger log) {
    StringBuilder text = new StringBuilder(report.summary());
    String before = "; updated ";
    for (Path file : updated) {
      text.append(before).append(file.getFileName());
      before = ", ";
    }
    log.log(report.level(), text.toString());
    for (String warning : report.warnings()) {
      log.log(Level.WARNING, warning);
    }
    for (HandlerCall call : report.calls()) {
      Throwable failure = call.failure().orElse(null);
      if (failure != null
          && !(failure instanceof HandlerException)
          && call.outcome() == HandlerCall.Outcome.FAILED) {
        log.log(Level.DEBUG, "", failure);
      }
    }
  }
}
