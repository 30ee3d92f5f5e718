package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TimeSlot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.schedule.RetrySchedule;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Schedules and runs the command of a {@link FileGroup}: the reload of its files, the {@code run}
 * command of rules, or both if they are the same command. Confined to the group's thread, except
 * where noted.
 *
 * <p>These rules apply to every command:
 *
 * <ul>
 *   <li>A burst of changes is coalesced into one run. Restart commands keep a minimum interval
 *       between runs.
 *   <li>Files that depend on the same configuration are updated before the command runs. After a
 *       change set, so are the files of all keys that change together.
 *   <li>If such a file cannot be updated, rules are not notified of its keys until it can, but they
 *       are notified of all other keys. The reload of another file does not wait, because it may
 *       also carry membership changes.
 *   <li>A command with a {@code spread} waits for this node's {@link TimeSlot}, unless the change
 *       is part of a rolling update.
 *   <li>A file that changes during a run is replaced immediately, and the command runs again.
 *   <li>A failure is logged as one warning. The command is retried with exponential backoff from 1
 *       s to 1 min, and on the next change.
 *   <li>A command that exceeds its timeout is logged and keeps running, but new settings stop
 *       waiting for it.
 *   <li>A command that exceeds its timeout by {@link #GRACE} is killed and counts as failed.
 *   <li>If this process exits before the command has succeeded, the command runs at the next start.
 * </ul>
 *
 * <p>A command may restart an application and wait until it is healthy. Killing and retrying such a
 * command would stop the application repeatedly. The timeout therefore limits how long others wait
 * for the command, and not how long it may run.
 */
final class GroupCommand {
  /** How long a command may exceed its timeout. */
  static final Duration GRACE = Duration.ofMinutes(5);

  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  /**
   * The fallback interval for rechecking a blocked command. A file update wakes the command
   * immediately, but the wait can also end for other reasons.
   */
  private static final long RECHECK_NANOS = Duration.ofSeconds(5).toNanos();

  /**
   * The run time after which a command may be a restart. Load balancers reload faster than this.
   */
  private static final long RESTART_NANOS = Duration.ofSeconds(3).toNanos();

  /** How long to wait for a restarted service to be back in rotation. */
  private static final long RETURN_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * The minimum interval between restarts. systemd refuses the sixth start of a service within 10
   * s, and by then it has already stopped the service.
   */
  private static final Duration BETWEEN_RESTARTS = Duration.ofSeconds(3);

  /** The failed runs after which the result of a change is known, so that {@code --wait} ends. */
  private static final int FINAL_FAILURES = 3;

  private final FileGroup.Context context;
  private final WorkerThread worker;
  private final List<FileSpec> specs;
  private final @Nullable FollowUp followUp;
  private final BooleanSupplier filesWillChange;
  private final Program program;
  private final Duration spread;
  private final ReloadMarkers markers;
  private final RetrySchedule schedule;
  private final LastFailure problem;

  /** Why the last run failed, without the command's name; empty unless that is the problem. */
  private volatile String failure = "";

  /** Whether rules have reported changes since the last step. */
  private volatile boolean reported;

  /**
   * The keys, as {@code PRODUCT/KEY}, for which the files or their program need a reload. Empty if
   * they need one for another reason; null if they need none.
   */
  private @Nullable Set<String> request;

  private volatile boolean waitsForFile;

  /** The start of this node's time slot; null if the command is not waiting for one. */
  private volatile @Nullable Long slot;

  /** The start of the current run; null if the command is not running. */
  private volatile @Nullable Long begun;

  /**
   * The time at which the current run exceeds its timeout; null if the command is not running or
   * the previous run failed.
   */
  private volatile @Nullable Long deadline;

  private volatile Run last = new Run("", Progress.DONE);

  /** The restart of a local service that the last run caused; null if it caused none. */
  private @Nullable Restart restart;

  private long runs;
  private long failures;
  private final AtomicInteger failuresSinceChange = new AtomicInteger();

  /** The outcome of a run: how the program ended, and the progress reported to waiting callers. */
  private record Run(String result, Progress progress) {}

  /**
   * A restart of a local service by the command. The service leaves the files and then returns,
   * which must not trigger another run.
   *
   * @param before the hashes of the files before the restart
   */
  private record Restart(List<String> before, long ended) {}

  /**
   * Creates the command, and schedules any run that an earlier process left pending.
   *
   * @param specs the files that the command reloads; at least one if there are no rules
   * @param followUp the rules with this command; null if there are none
   * @param filesWillChange returns whether an update of the files is scheduled
   */
  GroupCommand(
      List<FileSpec> specs,
      @Nullable FollowUp followUp,
      BooleanSupplier filesWillChange,
      FileGroup.Context context,
      WorkerThread worker) {
    this.context = context;
    this.worker = worker;
    this.specs = specs;
    this.followUp = followUp;
    this.filesWillChange = filesWillChange;
    Optional<FollowUp> rules = Optional.ofNullable(followUp);
    this.program =
        Stream.concat(
                specs.stream().flatMap(spec -> spec.reload().stream()),
                rules.map(FollowUp::program).stream())
            .max(Comparator.comparing(Program::timeout))
            .orElseThrow();
    this.spread =
        Stream.concat(specs.stream().map(FileSpec::spread), rules.map(FollowUp::spread).stream())
            .max(Comparator.naturalOrder())
            .orElseThrow();
    this.markers = new ReloadMarkers(specs, context);
    // The command runs after the quiet period, or at the latest after ten times as long.
    Duration quiet = rules.map(FollowUp::quiet).orElse(Duration.ZERO);
    this.schedule = new RetrySchedule(quiet, quiet.multipliedBy(10), MAX_RETRY);
    this.problem = context.problem();
    if (markers.exist()) {
      addRequest(Set.of());
      schedule.schedule(now(), Duration.ZERO);
    }
    if (followUp != null) {
      if (followUp.isPending()) {
        reported = true;
        context
            .log()
            .accept(
                Level.INFO,
                this + " was still pending when serf-handler last stopped; running it now");
      }
      followUp.onChange(() -> {
        reported = true;
        worker.signal();
      });
    }
  }

  private boolean showsOutput() {
    return specs.stream().noneMatch(FileSpec::hidesOutput)
        && (followUp == null || followUp.logsOutput());
  }

  private long now() {
    return context.now();
  }

  /** Persists that a file needs a reload, in case this process exits before the reload. */
  void mark(FileSpec file) {
    markers.add(file);
  }

  /**
   * Schedules a reload.
   *
   * @param keys the changed keys that cause the reload, as {@code PRODUCT/KEY}; may be empty
   */
  void request(Set<String> keys) {
    failuresSinceChange.set(0);
    addRequest(keys);
    schedule.changed(now());
  }

  private void addRequest(Set<String> keys) {
    request = withRequest(keys);
  }

  private Set<String> withRequest(Set<String> keys) {
    Set<String> all = new HashSet<>(keys);
    all.addAll(request == null ? Set.of() : request);
    return all;
  }

  /**
   * Schedules another reload with backoff, because the last one did not bring the program up to
   * date.
   */
  void requestAgain() {
    addRequest(Set.of());
    restart = null;
    schedule.failed(now());
  }

  /** Resets the backoff, because the last reload brought the program up to date. */
  void resetBackoff() {
    schedule.succeeded();
  }

  boolean isScheduled() {
    return schedule.isPending();
  }

  /**
   * Runs the command if it is due.
   *
   * @param snapshot this node's current snapshot; null before the first one
   * @param meanwhile keeps the files up to date during the run; a file that it replaces causes
   *     another run
   * @return whether the command ran and succeeded
   */
  boolean step(@Nullable Snapshot snapshot, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    FollowUp.Changes changes = FollowUp.Changes.NONE;
    if (followUp != null) {
      if (reported) {
        failuresSinceChange.set(0);
        reported = false;
        schedule.changed(now());
      }
      changes = followUp.pending();
    }
    if (schedule.remaining(now()) > 0 || !isReadyToRun(snapshot, changes.keys())) {
      return false;
    }
    boolean unused = schedule.poll(now());
    slot = null;
    if (changes.isEmpty() && restart != null && restart.before.equals(hashes())) {
      request = null;
      return false;
    }
    Set<String> outdated = context.groups().outdated(changes.keys());
    if (followUp != null && !outdated.isEmpty()) {
      changes = followUp.without(outdated, changes);
    }
    // Before new settings are applied, skip runs for rules, which those settings may change. A file
    // that has already changed still needs its reload.
    boolean isNeeded = request != null || (!changes.isEmpty() && !context.groups().isFinishing());
    boolean succeeded = isNeeded && run(changes, meanwhile);
    if (!outdated.isEmpty() && (succeeded || !isNeeded)) {
      reported = true; // The outdated keys are still pending.
    }
    return succeeded;
  }

  /**
   * Returns whether the command may run: it is waiting neither for a file nor for its time slot.
   */
  private boolean isReadyToRun(@Nullable Snapshot snapshot, Set<String> changed) {
    Set<String> keys = withRequest(changed);
    FileGroups groups = context.groups();
    waitsForFile = true; // Set before the check, so that a concurrent file update wakes this group.
    waitsForFile =
        groups.areHeld()
            || groups.areUpdating(keys)
            || groups.isPartlyApplied(keys, context.ownFolder().resolveSibling(""))
            // Another key of a change set may have arrived since the changes were read.
            || (reported && groups.isAnyRolling(keys))
            || isAwaitingRestartedService(snapshot)
            || (request == null && !changed.isEmpty() && groups.outdated(changed).equals(changed));
    if (waitsForFile || spread.isZero() || snapshot == null || groups.isAnyRolling(keys)) {
      return !waitsForFile;
    }
    if (slot == null) {
      Set<String> products = new HashSet<>();
      keys.forEach(key -> products.add(key.substring(0, key.indexOf('/'))));
      slot = now() + TimeSlot.of(spread, snapshot, products).toNanos();
    }
    return now() - slot >= 0;
  }

  /** Returns whether a service that the last run has restarted is not back in the files yet. */
  private boolean isAwaitingRestartedService(@Nullable Snapshot snapshot) {
    if (restart == null || snapshot == null || now() - restart.ended > RETURN_NANOS) {
      return false;
    }
    boolean isDown =
        snapshot.node(snapshot.self()).stream()
            .flatMap(node -> node.services().stream())
            .anyMatch(service -> service.down() && !service.isStandby());
    return isDown || filesWillChange.getAsBoolean();
  }

  /** Returns the hashes of the files; empty while an update of the files is scheduled. */
  private List<String> hashes() {
    return filesWillChange.getAsBoolean()
        ? List.of()
        : specs.stream().map(GroupCommand::hash).toList();
  }

  private static String hash(FileSpec file) {
    try {
      return HexFormat.of().formatHex(Sha256.of(Files.readAllBytes(file.path())));
    } catch (IOException e) {
      return "";
    }
  }

  private boolean run(FollowUp.Changes changes, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    boolean succeeded = false;
    ProgramResult result;
    Set<String> handled = request;
    request = null; // A file that is replaced from now on needs another run.
    List<String> before = hashes();
    begun = now();
    if (program.argv().stream().anyMatch(word -> word.contains("restart"))) {
      schedule.pause(now(), BETWEEN_RESTARTS);
    }
    try {
      result = runProgram(changes, meanwhile);
      succeeded = result.succeeded();
      // This also runs after an Error, such as a failure to create a thread, which the worker logs.
    } finally {
      boolean hasRestarted = succeeded && !before.isEmpty() && isAwaitingDrain();
      restart = hasRestarted ? new Restart(before, now()) : null;
      begun = null;
      if (!succeeded) {
        if (handled != null) {
          addRequest(handled);
        }
        schedule.failed(now());
      }
    }
    last = new Run(result.reason(), succeeded ? Progress.DONE : Progress.failed(cause()));
    if (succeeded) {
      runs++;
      problem.clear();
      failure = "";
      double seconds = result.took().toMillis() / 1000.0;
      String what = specs.isEmpty() ? "ran " + this : "reloaded " + names();
      String text = String.format(Locale.ROOT, "%s: %s (%.1f s)", what, program, seconds);
      context.log().accept(Level.INFO, text);
      clearIfIdle();
    } else {
      failures++;
      failuresSinceChange.incrementAndGet();
    }
    if (followUp != null) {
      followUp.ended(changes, problem.text());
    }
    return succeeded;
  }

  /**
   * Runs the program and reports a failure or an exceeded timeout. Closing the worker kills the
   * program.
   */
  private ProgramResult runProgram(FollowUp.Changes changes, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    Program command = program.with(changes.variables());
    byte[] input = changes.input();
    deadline = problem.isClear() ? (Long) (now() + program.timeout().toNanos()) : null;
    ProgramResult result;
    try {
      result =
          worker.interruptibly(
              () -> context.runner().run(command, input, GRACE, this::reportLate, meanwhile));
    } finally {
      deadline = null;
    }
    if (!result.succeeded()) {
      boolean hides = !showsOutput() && !result.output().isEmpty();
      failure = result.reason(command);
      String what = specs.isEmpty() ? toString() : "the reload command for " + names();
      problem.report(
          Level.WARNING,
          what + " failed: " + failure,
          hides ? List.of(ProgramResult.HIDDEN) : result.output());
    }
    return result;
  }

  private void reportLate() {
    failure = "";
    problem.reportLate(
        "%s has exceeded its timeout of %s s and may run for another %d min; increase the timeout if this is normal"
            .formatted(this, program.timeout().toMillis() / 1000.0, GRACE.toMinutes()));
  }

  /**
   * Clears the persistent reload markers if no reload is scheduled, for example because no file was
   * replaced or a live update sufficed.
   */
  void clearIfIdle() {
    if (!schedule.isPending()) {
      markers.clear();
    }
  }

  /** Returns the nanoseconds until the next {@link #step}. */
  long remaining() {
    if (reported) {
      return 0;
    }
    long now = now();
    long left = schedule.remaining(now);
    if (left > 0 || (slot == null && !waitsForFile)) {
      return left;
    }
    return waitsForFile || slot == null ? RECHECK_NANOS : Math.max(0, slot - now);
  }

  /**
   * Returns whether the command is not running. A run that follows a failure or has exceeded its
   * timeout also counts as idle. Thread-safe.
   */
  boolean isIdle() {
    Long end = deadline;
    return end == null || now() - end >= 0;
  }

  /**
   * Returns whether the command is probably restarting a service whose systemd unit is waiting for
   * this node to acknowledge a drain. This is assumed if the command has been running for a while
   * and a local service was drained or put back in rotation during the run. Thread-safe.
   */
  boolean isAwaitingDrain() {
    Long start = begun;
    return start != null
        && now() - start > RESTART_NANOS
        && context.groups().hasDrainedSince(start);
  }

  /** Returns whether the command is waiting for a file to be updated. Thread-safe. */
  boolean waitsForFile() {
    return waitsForFile;
  }

  /**
   * Returns whether a reload marker exists, so that the next process would reload if this one
   * exited. Thread-safe.
   */
  boolean isMarked() {
    return markers.exist();
  }

  /** Returns whether several runs have failed since the last change. Thread-safe. */
  boolean keepsFailing() {
    return !reported && failuresSinceChange.get() >= FINAL_FAILURES;
  }

  /** Returns whether the last run failed. Thread-safe. */
  boolean hasFailed() {
    return last.progress.hasFailed();
  }

  /**
   * Returns whether the next process would have to run the command, for a reload or for rules.
   * Thread-safe.
   */
  boolean hasPendingWork() {
    return markers.exist() || (followUp != null && followUp.isPending());
  }

  /**
   * Returns the command's progress in applying the latest changes of some keys. Thread-safe.
   *
   * @param isShown whether any of the command's files may depend on one of them
   */
  Progress progress(Collection<String> keys, boolean isShown) {
    boolean follows =
        (isShown && (markers.exist() || hasFailed()))
            || (followUp != null && keys.stream().anyMatch(followUp::isPending));
    return follows ? progress() : Progress.DONE;
  }

  /** Returns the progress of a run that the caller knows to be pending. Thread-safe. */
  Progress progress() {
    Reason reason = Reason.other(cause());
    if (reason.isEmpty()) {
      Long start = slot;
      long seconds = start == null ? 0 : (start - now()) / 1_000_000_000;
      String delay = seconds > 0 ? ", which is scheduled on this node in " + seconds + " s" : "";
      reason = Reason.of(Code.WAITING, "", this + delay);
    }
    return last.progress.and(new Progress(Progress.Stage.UNDER_WAY, reason));
  }

  /** Returns the last failure with the command's output; empty if there is no failure. */
  String problem() {
    return problem.toString();
  }

  /**
   * Returns one line for other nodes that says why the command failed or is overdue; otherwise
   * empty. The output of a rule's command is omitted, because it may contain configuration values.
   */
  String cause() {
    return followUp == null ? problem.reason() : problem.text();
  }

  String failure() {
    return failure;
  }

  /** Returns how the last run ended; empty before the first. */
  String lastResult() {
    return last.result;
  }

  /** Returns the number of successful runs. */
  long runs() {
    return runs;
  }

  long failures() {
    return failures;
  }

  /** Describes the command for use in messages. */
  @Override
  public String toString() {
    return specs.isEmpty() ? "the command for changes of " + followUp : "the reload of " + names();
  }

  private String names() {
    return specs.stream()
        .map(spec -> String.valueOf(spec.path().getFileName()))
        .collect(Collectors.joining(", "));
  }
}
