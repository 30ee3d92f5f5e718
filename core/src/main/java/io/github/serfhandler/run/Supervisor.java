package io.github.serfhandler.run;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeySelector;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs a program with its {@link Values} and restarts it when they change. Confined to one thread.
 *
 * <table>
 *   <caption>Events and reactions</caption>
 *   <tr><td>A key is missing at startup. <td>The supervisor waits for the key.
 *   <tr><td>Values change. <td>The program is restarted; see {@link RestartPlan}. During a rolling
 *     update, it does not wait for a time slot.
 *   <tr><td>A service of this node changes. <td>Nothing happens unless the service was named
 *     explicitly, because it may be the program itself.
 *   <tr><td>New values cannot be used, or a key is deleted. <td>The program keeps its old values.
 *   <tr><td>The program exits. <td>The supervisor exits with the same status. Restarting is left to
 *     systemd or Docker.
 *   <tr><td>The program fails with a staged version. <td>It is started again after the rollback.
 * </table>
 */
public final class Supervisor {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final long MAX_PAUSE_NANOS = Duration.ofSeconds(5).toNanos();

  /**
   * How long a program must run before it counts as having accepted its values. Health checks
   * provide further evidence.
   */
  private static final long SETTLE_NANOS = Duration.ofSeconds(2).toNanos();

  /** A failure within this time after a change is attributed to the change. */
  private static final long BLAME_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * The options of a supervised program. Immutable.
   *
   * @param keys at least one key or folder; later ones override earlier ones
   * @param services the services to pass to the program; empty for all
   * @param signal the signal to send instead of a restart, without SIG
   * @param isOnce whether changes are ignored
   */
  public record Options(
      List<? extends KeySelector> keys,
      Optional<Set<ServiceName>> services,
      Optional<String> signal,
      Duration spread,
      boolean isOnce) {}

  private final Path confDir;
  private final FileStore store;
  private final Child child;
  private final Options options;
  private final Consumer<String> log;
  private final ValueFiles files;
  private final ReportFile report;

  /** The time slot to use if the daemon provides none. */
  private final Duration randomSlot;

  /** The last usable values; null before the first. */
  private @Nullable Values values;

  /** Why the current values cannot be used; empty if they can. */
  private String problem = "";

  private boolean isMissing;
  private long startedAt;
  private long pausedUntil = System.nanoTime();

  /** Whether the last start was caused by a change, or retries such a start that failed. */
  private boolean isForChange;

  /**
   * Creates a supervisor. {@code log} receives one line per event, without configuration values.
   */
  public Supervisor(
      Path confDir, FileStore store, Child child, Options options, Consumer<String> log) {
    this.confDir = confDir;
    this.store = store;
    this.child = child;
    this.options = options;
    this.log = log;
    this.files =
        new ValueFiles(
            confDir,
            store,
            options.keys(),
            name -> options.services().map(named -> named.contains(name)).orElse(true),
            log);
    this.report =
        new ReportFile(
            confDir,
            options.keys() + " " + child.command() + " " + System.getProperty("user.name"),
            log);
    this.randomSlot =
        Duration.ofMillis((long) (Math.random() * (double) options.spread().toMillis()));
  }

  /**
   * Runs the program until it exits, and returns its exit status.
   *
   * @throws StartException if the program cannot be started
   * @throws RenderException if the initial values cannot be used
   * @throws StoreException if the initial values cannot be read
   */
  public int run() throws IOException, InterruptedException {
    if (options.isOnce()) {
      boolean unused = files.refresh();
      return child.run(files.values().variables(), pid -> {});
    }
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      OutOfMemory.record(error);
      log.accept("Exception in thread " + thread.getName() + ": " + error);
    });
    try (report) {
      for (refresh(); values == null && !child.isShuttingDown(); refresh()) {
        writeReport(problem, /* isFailure= */ false);
        child.await(POLL);
      }
      if (values != null) {
        child.command().warnOfLimits(values.variables(), log);
      }
      while (!child.isShuttingDown()) {
        Values given = start();
        if (!supervise(given) && !awaitRollback(given)) {
          break;
        }
        isForChange = true;
      }
      return child.finish();
    }
  }

  /** Reads the values. Before the first start, any error other than a missing key is thrown. */
  private void refresh() throws InterruptedException {
    long begin = System.nanoTime();
    try {
      if (files.refresh() || (!problem.isEmpty() && !isMissing)) {
        Values next = files.values();
        // With a signal instead of a restart, the new variables are never passed, so they need no
        // check.
        if (values == null || options.signal().isEmpty()) {
          ProcessBuilder unused = child.command().builder(next.variables());
        }
        values = next;
        problem = "";
      }
    } catch (RuntimeException | Error e) {
      OutOfMemory.record(e);
      // Retries with a large value must not keep a CPU busy.
      long end = System.nanoTime();
      pausedUntil = end + Math.min(MAX_PAUSE_NANOS, 10 * (end - begin));
      if (values == null && !(e instanceof MissingInputException)) {
        if (OutOfMemory.isCauseOf(e)) {
          report.write(new Report(child.command().toString(), Map.of(), "", false, true));
        }
        throw e;
      }
      setProblem(e);
    }
  }

  private void setProblem(Throwable cause) {
    if (cause instanceof OutOfMemoryError) {
      files.forget();
    }
    isMissing = cause instanceof MissingInputException;
    String reason = cause instanceof Error ? WorkerThread.describe(cause) : cause.getMessage();
    String text =
        (values == null
                ? "waiting to start %s: %s"
                : "%s keeps running with its previous values: %s")
            .formatted(child.command(), reason);
    if (!text.equals(problem)) {
      log.accept(text);
    }
    problem = text;
  }

  /**
   * Checks again, just before the program is stopped, that it can be started. Its file may have
   * been removed since the values changed.
   */
  private boolean canRestart(Values next) {
    try {
      ProcessBuilder unused = child.command().builder(next.variables());
      return true;
    } catch (StartException e) {
      if (problem.isEmpty()) {
        setProblem(e);
      }
      return false;
    }
  }

  private Values start() throws InterruptedException {
    Values given = Objects.requireNonNull(values);
    writeReport(child.command() + " is starting", /* isFailure= */ false);
    isForChange |= report.followsFailure();
    startedAt = System.nanoTime();
    try {
      child.start(child.command().builder(given.variables()));
    } catch (StartException e) {
      writeReport(String.valueOf(e.getMessage()), isForChange);
      throw e;
    }
    return given;
  }

  /** Calls {@link #watch} again after any error, because the program must stay supervised. */
  private boolean supervise(Values given) throws InterruptedException {
    for (Throwable fault = null; child.isRunning(); OutOfMemory.record(fault)) {
      try {
        if (fault != null) {
          setProblem(fault);
        }
        return watch(given);
      } catch (RuntimeException | Error e) {
        fault = e; // Describing it may fail too.
      }
    }
    return false;
  }

  /** Watches the values until the program exits; returns true if it was stopped for a restart. */
  private boolean watch(Values given) throws InterruptedException {
    RestartPlan plan = new RestartPlan(given);
    for (child.await(POLL); child.isRunning(); child.await(POLL)) {
      Optional<NodeInfo> nodeInfo = NodeInfo.read(store, confDir);
      if (System.nanoTime() - pausedUntil >= 0) {
        refresh();
      }
      Values now = Objects.requireNonNull(values);
      Predicate<ServiceName> isRelevant =
          name ->
              options.services().isPresent()
                  || nodeInfo
                      .filter(known -> !known.localServices().contains(name.toString()))
                      .isPresent();
      if (plan.isDue(now, isRelevant, slot(nodeInfo), System.nanoTime())
          && !child.isShuttingDown()
          && (options.signal().isPresent() || canRestart(now))) {
        if (options.signal().isEmpty()) {
          log.accept(plan.reason() + "; restarting " + child.command());
          writeReport(child.command() + " is restarting", /* isFailure= */ false);
          child.stop();
          refresh();
          return true;
        }
        log.accept(
            "%s; sending SIG%s to %s"
                .formatted(plan.reason(), options.signal().get(), child.command()));
        child.send(options.signal().get());
        plan = new RestartPlan(now);
        startedAt = System.nanoTime();
        isForChange = true;
      }
      if (!problem.isEmpty()) {
        // A deleted key is reported as done, so that the command that deleted it does not wait.
        writeReport(isMissing ? "" : problem, !isMissing);
      } else if (!plan.reason().isEmpty()) {
        writeReport(child.command() + " is waiting for its restart slot", /* isFailure= */ false);
      } else {
        writeReport(
            System.nanoTime() - startedAt < SETTLE_NANOS ? child.command() + " is starting" : "",
            /* isFailure= */ false);
      }
    }
    return false;
  }

  private Duration slot(Optional<NodeInfo> nodeInfo) {
    return isInRollingUpdate(nodeInfo)
        ? Duration.ZERO
        : nodeInfo
            .flatMap(known -> known.slot(files.product(), options.spread()))
            .orElse(randomSlot);
  }

  private boolean isInRollingUpdate(Optional<NodeInfo> nodeInfo) {
    return nodeInfo.isPresent()
        && files.keys().stream()
            .anyMatch(key -> nodeInfo.get().rollingKeys().contains(key.toString()));
  }

  /**
   * Reports the program's exit and, if it failed during a rolling update, waits for the rollback.
   * Returns true if the values have changed since.
   */
  private boolean awaitRollback(Values given) throws InterruptedException {
    long endedAt = System.nanoTime();
    boolean isStaged = isInRollingUpdate(NodeInfo.read(store, confDir));
    if (child.isShuttingDown()
        || child.status() == 0
        || !(isStaged || (isForChange && endedAt - startedAt < BLAME_NANOS))) {
      writeReport("", /* isFailure= */ false);
      return false;
    }
    String failure = "%s exited with status %d".formatted(child.command(), child.status());
    log.accept(
        failure
            + (isStaged
                ? "; waiting for the rolling update to roll back"
                : " after a configuration change; to roll back, run: serf-handler config rollback "
                    + (options.keys().get(0) instanceof Key key ? key : "PRODUCT KEY")));
    writeReport(failure, /* isFailure= */ true);
    while (isStaged && !child.isShuttingDown() && System.nanoTime() - endedAt < BLAME_NANOS) {
      child.await(POLL);
      // Read this before refreshing the values, so that no change is missed.
      isStaged = isInRollingUpdate(NodeInfo.read(store, confDir));
      refresh();
      if (!Objects.requireNonNull(values).config().equals(given.config())) {
        return true;
      }
    }
    return false;
  }

  private void writeReport(String reason, boolean isFailure) throws InterruptedException {
    String program = child.command().toString();
    report.write(new Report(program, files.versions(), reason, isFailure, OutOfMemory.isRecent(0)));
  }
}
