package io.github.serfhandler.files;

import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.TimeSlot;
import io.github.serfhandler.exec.ChangeCommand;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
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
 *   <tr><td>it fails, or takes long</td><td>see {@link ChangeCommand}</td></tr>
 *   <tr><td>this process ends before it has succeeded</td><td>it runs at the next start</td></tr>
 * </table>
 */
final class GroupCommand {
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
  private final Program program;
  private final @Nullable FollowUp followUp;
  private final List<Path> markers;
  private final String files;
  private final Duration spread;
  private final RetrySchedule schedule;
  private final LastFailure problem;
  private final ChangeCommand command;

  /** Whether rules have reported changes since the last step. */
  private volatile boolean reported;

  /** Whether the files, or the program that reads them, need a run. */
  private boolean requested;

  /** The configuration whose change caused that, as {@code PRODUCT/KEY}. */
  private final Set<String> causes = new HashSet<>();

  /** Whether the next process must reload if this one ends now. */
  private volatile boolean marked;

  /** When the time slot of this node begins; null if nothing waits for one. */
  private volatile @Nullable Long slot;

  /** The hashes of the files; empty while one of them is about to change. */
  private final Supplier<List<String>> contents;

  /**
   * What the files had before the last run, if that has restarted a service of this node: its
   * restart takes it out of the files and back, which needs no other run. Else empty.
   */
  private List<String> beforeRestart = List.of();

  private volatile boolean waitsForFile;

  /** Whether the last run failed. */
  private volatile boolean failed;

  /** When the present run has begun; null if none runs. */
  private volatile @Nullable Long begun;

  /** When the last run has ended. */
  private long ended;

  private volatile boolean finishing;
  private long runs;
  private long failures;
  private String lastResult = "";

  /**
   * Creates the command, with what an earlier process has left.
   *
   * @param followUp the rules with this command; null for none
   * @param markers files that exist while the reload for a file is pending
   * @param files the names of the files; empty without any
   * @param spread how long the nodes take to run it one after the other; see {@link TimeSlot}
   * @param showsOutput whether the log may show what the command prints when it fails
   * @param contents the hashes of the files; empty while one of them is about to change
   */
  GroupCommand(
      Program program,
      @Nullable FollowUp followUp,
      List<Path> markers,
      String files,
      Duration spread,
      FileGroup.Context context,
      WorkerThread worker,
      BooleanSupplier showsOutput,
      Supplier<List<String>> contents) {
    this.context = context;
    this.program = program;
    this.followUp = followUp;
    this.markers = markers;
    this.files = files;
    this.spread = spread;
    this.contents = contents;
    this.schedule = ChangeCommand.schedule(followUp == null ? Duration.ZERO : followUp.quiet());
    this.problem = context.problem();
    this.command =
        new ChangeCommand(
            toString(), context.runner(), worker, context.nanos(), problem, showsOutput);
    this.marked = markers.stream().anyMatch(file -> Files.exists(file, LinkOption.NOFOLLOW_LINKS));
    if (marked) {
      requested = true;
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

  private long now() {
    return context.nanos().getAsLong();
  }

  /**
   * Remembers the reload for a file, in case this process ends before it. After a crash of the
   * machine, the program reads the file anyway.
   */
  void mark(Path marker) {
    marked = true;
    try {
      WriteResult unused = context.store().writeUnsynced(marker, new byte[0], FileAccess.AS_IT_IS);
    } catch (StoreException e) {
      context
          .log()
          .accept(
              Level.WARNING,
              "cannot record that a reload is pending; a crash would lose it: " + e.getMessage());
    }
  }

  /**
   * Has the readers of the files reload.
   *
   * @param keys the configuration whose change is the cause, as {@code PRODUCT/KEY}; may be empty
   */
  void request(Set<String> keys) {
    requested = true;
    causes.addAll(keys);
    schedule.changed(now());
  }

  /** Has them reload again after a growing pause, because the last reload was not enough. */
  void requestAgain() {
    requested = true;
    beforeRestart = List.of();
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
    if (changes.isEmpty() && !beforeRestart.isEmpty() && beforeRestart.equals(contents.get())) {
      requested = false;
      causes.clear();
      return false;
    }
    Set<String> outdated = context.groups().outdated(changes.keys());
    if (followUp != null && !outdated.isEmpty()) {
      changes = followUp.without(outdated, changes);
    }
    // New settings are near: they may change the rule, but a file has changed already.
    boolean isNeeded = requested || (!changes.isEmpty() && !finishing);
    boolean succeeded = isNeeded && run(changes, meanwhile);
    if (!outdated.isEmpty() && (succeeded || !isNeeded)) {
      reported = true; // They are still pending.
    }
    return succeeded;
  }

  /** Returns whether the command need not wait for a file any more, nor for its time slot. */
  private boolean isFree(@Nullable Snapshot snapshot, Set<String> changed) {
    Set<String> keys = new HashSet<>(changed);
    keys.addAll(causes);
    FileGroups groups = context.groups();
    waitsForFile = true; // Before the look: a file that is updated now wakes this group.
    waitsForFile =
        groups.areHeld()
            || groups.areOutdated(keys, /* orFails= */ false)
            || isReturning(snapshot)
            || (!requested && !changed.isEmpty() && groups.outdated(changed).equals(changed));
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
    if (beforeRestart.isEmpty() || snapshot == null || now() - ended > RETURN_NANOS) {
      return false;
    }
    boolean isDown =
        snapshot.node(snapshot.self()).stream()
            .flatMap(node -> node.services().stream())
            .anyMatch(ServiceRegistration::down);
    return isDown || contents.get().isEmpty();
  }

  private boolean run(FollowUp.Changes changes, ProgramRunner.Meanwhile meanwhile)
      throws InterruptedException {
    boolean succeeded = false;
    ProgramResult result;
    boolean wasRequested = requested;
    Set<String> keys = Set.copyOf(causes);
    requested = false;
    causes.clear();
    List<String> before = contents.get();
    begun = now();
    if (program.argv().stream().anyMatch(word -> word.contains("restart"))) {
      schedule.pause(now(), BETWEEN_RESTARTS);
    }
    try {
      result = command.run(program.with(changes.variables()), changes.input(), meanwhile);
      succeeded = result.succeeded();
    } finally { // Also after an error, for example no thread; the worker logs it.
      beforeRestart = succeeded && isAwaitingDrain() ? before : List.of();
      begun = null;
      ended = now();
      if (!succeeded) {
        requested |= wasRequested;
        causes.addAll(keys);
        schedule.failed(now());
      }
    }
    lastResult = result.reason();
    if (succeeded) {
      runs++;
      problem.solve();
      double seconds = result.took().toMillis() / 1000.0;
      String what = files.isEmpty() ? "ran " + this : "reloaded " + files;
      String text = String.format(Locale.ROOT, "%s: %s (%.1f s)", what, program, seconds);
      context.log().accept(Level.INFO, text);
      clearIfIdle();
    } else {
      failures++;
    }
    failed = !succeeded;
    if (followUp != null) {
      followUp.ended(changes, problem.text());
    }
    return succeeded;
  }

  /** Forgets the reload if none is due: no file was replaced, or a running program was updated. */
  void clearIfIdle() {
    if (marked && !schedule.isPending()) {
      clear();
    }
  }

  private void clear() {
    marked = false;
    for (Path marker : markers) {
      try {
        boolean unused = Files.deleteIfExists(marker);
      } catch (IOException e) {
        context
            .log()
            .accept(Level.WARNING, "cannot remove " + marker + ", so each start reloads: " + e);
      }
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

  /** Starts no more runs that only rules need. Any thread may call this. */
  void finish() {
    finishing = true;
  }

  /** See {@link ChangeCommand#isIdle}. */
  boolean isIdle() {
    return command.isIdle();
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
    return marked;
  }

  /** Returns whether the last run failed. Any thread may ask. */
  boolean hasFailed() {
    return failed;
  }

  /** Returns the changed keys that no successful run has handled. Any thread may ask. */
  Set<String> pendingKeys() {
    return followUp == null ? Set.of() : followUp.pendingKeys();
  }

  /** Returns how far a run is that is needed. Any thread may ask. */
  Progress progress() {
    return failed ? Progress.failed(reason()) : Progress.underWay(reason());
  }

  /**
   * Returns how far it is with the last change of a key. Any thread may ask.
   *
   * @param isShown whether one of its files may show the key
   */
  Progress progress(String key, boolean isShown) {
    return (isShown && (marked || failed)) || pendingKeys().contains(key)
        ? progress()
        : Progress.DONE;
  }

  /**
   * Returns why it has not succeeded yet, in one line for other nodes. The commands of rules may
   * print configuration, so their output stays here. Any thread may ask.
   */
  String reason() {
    if (!problem.isSolved()) {
      return followUp == null ? problem.reason() : problem.text();
    }
    Long start = slot;
    long seconds = start == null ? 0 : (start - now()) / 1_000_000_000;
    String turn = seconds > 0 ? ", whose turn on this node is in " + seconds + " s" : "";
    return "waiting for " + this + turn;
  }

  /** Returns the last failure with what the command printed; empty if it works. */
  String problem() {
    return problem.toString();
  }

  /** Returns the last failure in one line without configuration; empty if it works. */
  String cause() {
    return problem.isSolved() ? "" : reason();
  }

  /** Returns how the last run ended; empty before the first. */
  String lastResult() {
    return lastResult;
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
    return files.isEmpty() ? "the command for changes of " + followUp : "the reload of " + files;
  }
}
