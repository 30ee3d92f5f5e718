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
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * When the command of a {@link FileGroup} runs: the reload of its files, the {@code run} of rules,
 * or both if they are the same command. Confined to the thread of the group, except where noted.
 *
 * <table>
 *   <caption>The rules for every command</caption>
 *   <tr><td>changes follow each other</td><td>they are joined to one run; a restart has a distance
 *       to the last one</td></tr>
 *   <tr><td>a file is made of the same configuration</td><td>it is made before the command
 *       runs</td></tr>
 *   <tr><td>that file cannot be made</td><td>rules are not told of this configuration until it can,
 *       but of all other; the reload of another file does not wait, since it may bring new members,
 *       too</td></tr>
 *   <tr><td>it has a {@code spread}</td><td>it waits for the {@link TimeSlot} of this node,
 *       unless the nodes get the change one after the other</td></tr>
 *   <tr><td>a file changes while it runs</td><td>the file is replaced at once, and it runs
 *       again</td></tr>
 *   <tr><td>it fails</td><td>one warning; it runs again after 1 s, 2 s, up to 1 min, and with the
 *       next change</td></tr>
 *   <tr><td>it exceeds its timeout</td><td>a line in the log; it goes on, but new settings do not
 *       wait for it any more</td></tr>
 *   <tr><td>it exceeds that by {@link #GRACE}</td><td>it is ended, and has failed</td></tr>
 *   <tr><td>this process ends before it has succeeded</td><td>it runs at the next start</td></tr>
 * </table>
 *
 * <p>A command may restart an application and wait until that is healthy. To end and repeat it
 * would stop the application again and again. So the timeout decides how long others wait for the
 * command, and not how long it may run.
 */
final class GroupCommand {
  /** How long a command may exceed its timeout. */
  static final Duration GRACE = Duration.ofMinutes(5);

  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  /** A file that is updated wakes the command at once; this is for a wait that has another end. */
  private static final long LOOK_AGAIN = Duration.ofSeconds(5).toNanos();

  /** Longer than load balancers need to reload. */
  private static final long RESTART_NANOS = Duration.ofSeconds(3).toNanos();

  /** How long a restarted service may need until it is in use again. */
  private static final long RETURN_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * From one restart to the next: systemd refuses the sixth start of a service within 10 s, when it
   * has stopped it already.
   */
  private static final Duration BETWEEN_RESTARTS = Duration.ofSeconds(3);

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
   * The configuration, as {@code PRODUCT/KEY}, for which the files or their program need a run:
   * empty if they need it for something else, null if they need none.
   */
  private @Nullable Set<String> request;

  private volatile boolean waitsForFile;

  /** When the time slot of this node begins; null if nothing waits for one. */
  private volatile @Nullable Long slot;

  /** When the present run has begun; null if none runs. */
  private volatile @Nullable Long begun;

  /** When the present run exceeds its timeout; null if none runs, or the one before has failed. */
  private volatile @Nullable Long deadline;

  private volatile Run last = new Run("", Progress.DONE);

  /** Null unless the last run has restarted a service of this node. */
  private @Nullable Restart restart;

  private long runs;
  private long failures;

  /** How a run has ended: as its program did, and for those who wait for it. */
  private record Run(String result, Progress progress) {}

  /**
   * A restart takes a service out of the files and back, which needs no other run.
   *
   * @param before the hashes of the files before it
   */
  private record Restart(List<String> before, long ended) {}

  /**
   * Creates the command, with what an earlier process has left.
   *
   * @param specs the files whose reload it is; at least one if there are no rules
   * @param followUp the rules with this command; null for none
   * @param filesWillChange whether an update of the files is scheduled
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
    // It runs once nothing has changed for a time, and after ten times as long in any case.
    Duration quiet = rules.map(FollowUp::quiet).orElse(Duration.ZERO);
    this.schedule = new RetrySchedule(quiet, quiet.multipliedBy(10), MAX_RETRY);
    this.problem = context.problem();
    if (markers.exist()) {
      addRequest(Set.of());
      schedule.schedule(now(), Duration.ZERO);
    }
    if (followUp != null) {
      if (!followUp.pendingKeys().isEmpty()) {
        reported = true;
        context.log().accept(Level.INFO, this + " is pending since the last run; running it");
      }
      followUp.onChange(
          () -> {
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

  /** Remembers the reload for a file, in case this process ends before it. */
  void mark(FileSpec file) {
    markers.add(file);
  }

  /**
   * Has the readers of the files reload.
   *
   * @param keys the configuration whose change is the cause, as {@code PRODUCT/KEY}; may be empty
   */
  void request(Set<String> keys) {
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

  /** Has them reload again after a growing pause, because the last reload was not enough. */
  void requestAgain() {
    addRequest(Set.of());
    restart = null;
    schedule.failed(now());
  }

  /** The last reload was enough. */
  void satisfied() {
    schedule.succeeded();
  }

  /** Returns whether it will run. */
  boolean isScheduled() {
    return schedule.isPending();
  }

  /**
   * Runs the command if it is due.
   *
   * @param snapshot what this node sees; null before the first one
   * @param meanwhile keeps the files current while it runs; a file that is replaced then causes
   *     another run
   * @return whether it has run and succeeded
   */
  boolean step(@Nullable Snapshot snapshot, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    FollowUp.Changes changes = FollowUp.Changes.NONE;
    if (followUp != null) {
      if (reported) {
        reported = false;
        schedule.changed(now());
      }
      changes = followUp.pending();
    }
    if (schedule.remaining(now()) > 0 || !isFree(snapshot, changes.keys())) {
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
    // New settings are near: they may change the rule, but a file has changed already.
    boolean isNeeded = request != null || (!changes.isEmpty() && !context.groups().isFinishing());
    boolean succeeded = isNeeded && run(changes, meanwhile);
    if (!outdated.isEmpty() && (succeeded || !isNeeded)) {
      reported = true; // They are still pending.
    }
    return succeeded;
  }

  /** Returns whether the command need not wait for a file any more, nor for its time slot. */
  private boolean isFree(@Nullable Snapshot snapshot, Set<String> changed) {
    Set<String> keys = withRequest(changed);
    FileGroups groups = context.groups();
    waitsForFile = true; // Before the look: a file that is updated now wakes this group.
    waitsForFile =
        groups.areHeld()
            || groups.areBeingMade(keys)
            || isReturning(snapshot)
            || (request == null && !changed.isEmpty() && groups.outdated(changed).equals(changed));
    if (waitsForFile || spread.isZero() || snapshot == null || groups.takeTurns(keys)) {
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
  private boolean isReturning(@Nullable Snapshot snapshot) {
    if (restart == null || snapshot == null || now() - restart.ended > RETURN_NANOS) {
      return false;
    }
    boolean isDown =
        snapshot.node(snapshot.self()).stream()
            .flatMap(node -> node.services().stream())
            .anyMatch(service -> service.down() && !service.isStandby());
    return isDown || filesWillChange.getAsBoolean();
  }

  /** Returns the hashes of the files; empty while one of them is about to change. */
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
    } finally { // Also after an error, for example no thread; the worker logs it.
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
      problem.solve();
      failure = "";
      double seconds = result.took().toMillis() / 1000.0;
      String what = specs.isEmpty() ? "ran " + this : "reloaded " + names();
      String text = String.format(Locale.ROOT, "%s: %s (%.1f s)", what, program, seconds);
      context.log().accept(Level.INFO, text);
      clearIfIdle();
    } else {
      failures++;
    }
    if (followUp != null) {
      followUp.ended(changes, problem.text());
    }
    return succeeded;
  }

  /** Runs the program, and reports if it fails or is late. Closing the worker ends it. */
  private ProgramResult runProgram(FollowUp.Changes changes, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    Program command = program.with(changes.variables());
    byte[] input = changes.input();
    deadline = problem.isSolved() ? (Long) (now() + program.timeout().toNanos()) : null;
    ProgramResult result;
    try {
      result =
          worker.awaitProgram(
              () -> context.runner().run(command, input, GRACE, this::reportLate, meanwhile));
    } finally {
      deadline = null;
    }
    if (!result.succeeded()) {
      boolean hides = !showsOutput() && !result.output().isEmpty();
      failure = result.reason(command);
      problem.report(
          Level.WARNING,
          this + " failed: " + failure,
          hides ? List.of(ProgramResult.HIDDEN) : result.output());
    }
    return result;
  }

  private void reportLate() {
    failure = "";
    problem.reportLate(
        "%s takes longer than its timeout of %s s; it may go on for %d min. Raise the timeout if that is normal"
            .formatted(this, program.timeout().toMillis() / 1000.0, GRACE.toMinutes()));
  }

  /** Forgets the reload if none is due: no file was replaced, or a running program was updated. */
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
    return waitsForFile || slot == null ? LOOK_AGAIN : Math.max(0, slot - now);
  }

  /**
   * Returns whether it does not run, except one that failed before or exceeds its timeout. Any
   * thread may ask.
   */
  boolean isIdle() {
    Long end = deadline;
    return end == null || now() - end >= 0;
  }

  /**
   * Returns whether it probably restarts a service whose unit waits for an answer of this node: it
   * runs for a while, and a service was drained or brought back meanwhile. Any thread may ask.
   */
  boolean isAwaitingDrain() {
    Long start = begun;
    return start != null
        && now() - start > RESTART_NANOS
        && context.groups().hasDrainedSince(start);
  }

  /** Returns whether it waits for a file. Any thread may ask. */
  boolean waitsForFile() {
    return waitsForFile;
  }

  /** Returns whether the next process must reload if this one ends now. Any thread may ask. */
  boolean isMarked() {
    return markers.exist();
  }

  /** Returns whether the last run failed. Any thread may ask. */
  boolean hasFailed() {
    return last.progress.hasFailed();
  }

  /** Returns whether the next process has to run it. Any thread may ask. */
  boolean isLeft() {
    return markers.exist() || !pendingKeys().isEmpty();
  }

  private Set<String> pendingKeys() {
    return followUp == null ? Set.of() : followUp.pendingKeys();
  }

  /**
   * Returns how far it is with the last change of a key. Any thread may ask.
   *
   * @param isShown whether one of its files may show the key
   */
  Progress progress(String key, boolean isShown) {
    boolean follows = (isShown && (markers.exist() || hasFailed())) || pendingKeys().contains(key);
    return follows ? progress() : Progress.DONE;
  }

  /** Returns how far a run is that is needed. Any thread may ask. */
  Progress progress() {
    String reason = cause();
    if (reason.isEmpty()) {
      Long start = slot;
      long seconds = start == null ? 0 : (start - now()) / 1_000_000_000;
      String turn = seconds > 0 ? ", whose turn on this node is in " + seconds + " s" : "";
      reason = LegacyReasons.write(Reason.of(Code.WAITING, "", this + turn));
    }
    return last.progress.and(Progress.underWay(reason));
  }

  /** Returns the last failure with what the command printed; empty if it works. */
  String problem() {
    return problem.toString();
  }

  /**
   * Returns why it fails or is late, in one line for other nodes; empty if it works. The commands
   * of rules may print configuration, so their output stays here.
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

  /** Returns how many runs succeeded. */
  long runs() {
    return runs;
  }

  /** Returns how many runs failed. */
  long failures() {
    return failures;
  }

  /** Returns what it is, for messages. */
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
