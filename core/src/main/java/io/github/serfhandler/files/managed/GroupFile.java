package io.github.serfhandler.files.managed;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.StagedFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.files.managed.GroupStatus.State;
import io.github.serfhandler.files.managed.Progress.Stage;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.RetrySchedule;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Content;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.Utf8Buffer;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One file of a {@link FileGroup}. It validates each new content, notifies the program that reads
 * the file, and tracks its {@link Progress}. Confined to the group's thread, except where noted.
 */
final class GroupFile extends ManagedFile {
  /** How long a write may take before it is reported as hanging. */
  static final Duration HANGING = Duration.ofSeconds(30);

  private final FileSpec spec;
  private final FileGroup.Context context;
  private final WorkerThread worker;
  private final @Nullable GroupCommand command;
  private final @Nullable LiveProgram program;
  private final LastFailure problem;
  private final WriteConflict conflict = new WriteConflict();

  /**
   * Whether the content depends on cluster membership. Otherwise the file contains only published
   * configuration.
   */
  private final boolean dependsOnServices;

  /** The snapshot of the last successful update; null before the first. */
  private @Nullable Snapshot renderedSnapshot;

  /** The result of the last update attempt. */
  private volatile Result last = Result.MADE;

  /** The update attempt in progress; null if there is none. */
  private volatile @Nullable Attempt attempt;

  private final Trigger writes = new Trigger();

  /**
   * The configuration keys that the file contains, plus those that failed attempts have read since;
   * null while they are unknown.
   */
  private volatile @Nullable Set<String> keys;

  private long updates;
  private long rejections;

  /** The outcome of an update attempt, and whether the check command rejected the file. */
  private record Result(Progress progress, boolean isRejected) {
    static final Result MADE = new Result(Progress.DONE, /* isRejected= */ false);
  }

  /**
   * The current phase of an update attempt, either checking or rendering and writing, and its start
   * time.
   */
  private record Attempt(long since, boolean isChecking) {}

  /** Thrown when the check command rejects a new file. */
  private static final class RejectedFileException extends RuntimeException {
    private final transient List<String> output;

    RejectedFileException(String message, List<String> output) {
      super(message);
      this.output = output;
    }
  }

  /**
   * Creates the instance without reading or writing the file.
   *
   * @param command the group's command; null if it has none
   */
  GroupFile(
      FileSpec spec,
      Originals originals,
      @Nullable GroupCommand command,
      FileGroup.Context context,
      WorkerThread worker) {
    super(spec, context.store(), originals);
    this.spec = spec;
    this.context = context;
    this.worker = worker;
    this.command = command;
    this.problem = context.problem();
    this.program =
        spec.live()
            .map(live -> new LiveProgram(toString(), live, command, this::mark, context, worker))
            .orElse(null);
    Set<String> fixed = spec.renderer().configuration();
    this.dependsOnServices = fixed.isEmpty();
    this.keys = fixed.isEmpty() && spec.renderer().isSecret() ? null : fixed;
  }

  /** Schedules an update if another program has modified the file. */
  void noticeEdit(RetrySchedule schedule) {
    long now = context.now();
    if (conflict.isNew(externalEdit())) {
      schedule.schedule(now, conflict.pause(now));
    }
  }

  /**
   * Renders, checks and replaces the file. A failure is logged and reported through {@link
   * #progress}.
   */
  void refresh(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
    FileFingerprint foreign = externalEdit();
    boolean isForConfiguration = isStale();
    boolean wasPublic = Files.exists(path()) && !FileAccess.isPrivate(path());
    boolean isMade = false;
    beginWrite();
    try {
      boolean isReplaced = write(snapshot, buffer) == WriteResult.UPDATED;
      // An edit outside the managed block is not a conflict if the block had to change anyway.
      boolean isOurChange =
          spec.isBlock() && (isForConfiguration || !snapshot.equals(renderedSnapshot));
      if (isReplaced && foreign != null && !isOurChange) {
        overwroteEdit();
      }
      renderedSnapshot = snapshot;
      isMade = true;
      last = Result.MADE;
      if (problem.clear()) {
        context.log().accept(Level.INFO, path() + " is up to date again");
      }
      if (isReplaced) {
        replaced(isForConfiguration);
        if (foreign == null && wasPublic) {
          warnOfMode();
        }
      }
    } catch (RejectedFileException e) {
      rejections++;
      problem.report(Level.ERROR, String.valueOf(e.getMessage()), e.output);
      String cause = problem.cause();
      String reason =
          cause.isEmpty() ? problem.text() : this + " was rejected by its check command: " + cause;
      last = new Result(Progress.failed(reason), /* isRejected= */ true);
    } catch (MissingInputException e) {
      fail(
          Stage.BLOCKED, context.once() ? Level.ERROR : Level.INFO, String.valueOf(e.getMessage()));
    } catch (StoreException | RenderException e) {
      fail(Stage.FAILED, Level.ERROR, String.valueOf(e.getMessage()));
      // A bug or a failure to create a thread must not stop the other files.
    } catch (RuntimeException | Error e) {
      OutOfMemory.record(e);
      String reason = "internal error while rendering " + path() + ": " + WorkerThread.describe(e);
      fail(Stage.FAILED, Level.ERROR, reason);
    } finally {
      rememberKeys(isMade);
      attempt = null;
      writes.fire();
    }
  }

  private void beginWrite() {
    attempt = new Attempt(context.now(), /* isChecking= */ false);
    writes.fire();
  }

  private WriteResult write(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
    WriteBatch batch = context.store().batch();
    String block = block();
    WriteResult result = updateChecked(snapshot, buffer, batch);
    batch.sync();
    conflict.written();
    if (!block.equals(block())) {
      warn(
          "another serf-handler also manages a block in %s, so this one uses a separate block named %s; to choose a name, set block in files.render"
              .formatted(path(), block()));
    }
    return result;
  }

  /** Renders the file. Closing the worker interrupts a slow template. */
  @Override
  Content render(Snapshot snapshot, Utf8Buffer buffer, boolean isShared)
      throws InterruptedException {
    try {
      return worker.interruptibly(() -> super.render(snapshot, buffer, isShared));
    } catch (RenderException e) {
      // The exception may only mean that rendering was interrupted.
      boolean unused = worker.interruptibly(() -> true);
      throw e;
    }
  }

  @Override
  void beforeReplace(StagedFile candidate) throws InterruptedException {
    if (spec.check().isPresent()) {
      check(spec.check().get(), candidate.path());
    }
    mark();
  }

  private void check(Program check, Path file) throws InterruptedException {
    if (spec.checkFrame().isEmpty()) {
      runCheck(check, file, file);
      return;
    }
    byte[] frame = spec.checkFrame().get().apply(file).getBytes(UTF_8);
    Path name = context.ownFolder().resolve("frame-" + this);
    try (StagedFile staged = context.store().temporary(name, frame)) {
      runCheck(check, staged.path(), file);
    }
  }

  /** Runs the check command. In messages, the target's path replaces that of the temporary file. */
  private void runCheck(Program check, Path file, Path candidate) throws InterruptedException {
    ProgramResult result;
    attempt = new Attempt(context.now(), /* isChecking= */ true);
    try {
      result =
          worker.interruptibly(
              () -> context.runner().run(check.withFile(file), ProgramRunner.NO_INPUT));
    } finally {
      beginWrite();
    }
    if (!result.succeeded()) {
      String old = Files.exists(path()) ? "the old file is kept" : "there is no file yet";
      boolean hides = spec.hidesOutput() && !result.output().isEmpty();
      throw new RejectedFileException(
          "the check command rejected " + path() + ", " + old + ": " + result.reason(check),
          hides
              ? List.of(ProgramResult.HIDDEN)
              : result.output().stream()
                  .map(line -> line.replace(candidate.toString(), path().toString()))
                  .toList());
    }
  }

  private void mark() {
    if (command != null) {
      command.mark(spec);
    }
  }

  private void replaced(boolean isForConfiguration) {
    updates++;
    context.log().accept(Level.INFO, "updated " + this);
    if (program != null) {
      program.fileReplaced();
    } else if (command != null && spec.reload().isPresent()) {
      command.request(isForConfiguration ? spec.renderer().configuration() : Set.of());
    }
  }

  private void fail(Stage stage, Level level, String reason) {
    last = new Result(new Progress(stage, reason), /* isRejected= */ false);
    problem.report(level, reason);
  }

  /**
   * Records the keys that the file depends on. After a failed update the old keys are kept too,
   * because the file still has its old content.
   */
  private void rememberKeys(boolean isMade) {
    Set<String> known = keys;
    Set<String> all = new HashSet<>(spec.renderer().configuration());
    all.addAll(isMade || known == null ? Set.of() : known);
    keys = Set.copyOf(all);
  }

  /**
   * Warns that a world-readable file has become private because it contains a secret for the first
   * time.
   */
  private void warnOfMode() {
    if (spec.renderer().isSecret() && FileAccess.isPrivate(path())) {
      warn(
          "%s now contains published configuration, so other users can no longer read it; set its mode or owner if their programs need it"
              .formatted(path()));
    }
  }

  private void overwroteEdit() {
    boolean wasDisputed = conflict.isDisputed();
    conflict.replaced(context.now());
    if (conflict.isDisputed() && !wasDisputed && !context.once()) {
      warn(
          "%s was changed %d times by %s. This process (%d) rewrites it with increasing delays; make sure that only one program writes the file"
              .formatted(
                  path(),
                  WriteConflict.WARNING_THRESHOLD,
                  WriteConflict.others(),
                  ProcessHandle.current().pid()));
    }
  }

  private void warn(String text) {
    context.log().accept(Level.WARNING, text);
  }

  /**
   * Applies a live update to the running program, which tracks the cluster even while its file is
   * out of date.
   *
   * @param isScheduled whether the group has scheduled an update of its files
   */
  void updateProgram(Snapshot newest, boolean isScheduled) throws InterruptedException {
    boolean isOutdated = last.progress.hasFailed() || (renderedSnapshot != null && isScheduled);
    Snapshot snapshot = isOutdated ? newest : renderedSnapshot;
    if (program != null && snapshot != null) {
      program.applySnapshot(snapshot, isOutdated);
    }
  }

  /**
   * Returns the running program that receives live updates for this file; null if there is none.
   */
  @Nullable LiveProgram program() {
    return program;
  }

  /**
   * Returns whether the file has a program with live updates and that program is known to be
   * stopped.
   */
  boolean isStopped() {
    return program != null && program.isStopped();
  }

  /**
   * Returns whether an update of this file is pending.
   *
   * @param scheduled the snapshot of the next update; null if none is scheduled
   */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  private boolean waitsFor(@Nullable Snapshot scheduled) {
    return renderedSnapshot == null
        || (scheduled != null && (scheduled != renderedSnapshot || isStale()));
  }

  /**
   * Returns the progress of the file, or of its running program, in applying the services of the
   * latest snapshot.
   *
   * @param isScheduled whether the group has scheduled an update of its files
   */
  Progress progress(Snapshot newest, boolean isScheduled) {
    if (program != null && !program.hasApplied(newest)) {
      return updating();
    } else if (program != null && !program.isStopped()) {
      // The running program's state takes precedence, because it may never read the file again.
      String reason = program.problem().reason();
      return reason.isEmpty() ? Progress.DONE : Progress.failed(reason);
    }
    return switch (state(isScheduled ? newest : null)) {
      case CURRENT -> Progress.DONE;
      // Callers do not wait for a file that is blocked on a missing key.
      case WAITING -> isStuck() ? Progress.DONE : updating();
      case REJECTED, FAILED -> last.progress;
    };
  }

  private State state(@Nullable Snapshot scheduled) {
    if (last.progress.hasFailed()) {
      return last.isRejected ? State.REJECTED : State.FAILED;
    }
    return isStuck() || waitsFor(scheduled) ? State.WAITING : State.CURRENT;
  }

  /**
   * Returns the file's status for display.
   *
   * @param scheduled the snapshot of the next update; null if none is scheduled
   */
  GroupStatus.FileStatus status(@Nullable Snapshot scheduled) {
    boolean hasCause = last.isRejected && !problem.cause().isEmpty();
    return new GroupStatus.FileStatus(
        path(),
        state(scheduled),
        problem.toString(),
        hasCause
            ? "its check command rejected the new version: " + problem.cause()
            : problem.reason(),
        conflict.isDisputed(),
        program == null ? GroupStatus.Contact.POSSIBLE : program.contact());
  }

  /** Returns how many times the file was replaced. */
  long updates() {
    return updates;
  }

  /** Returns how many times the check command rejected the file. */
  long rejections() {
    return rejections;
  }

  // The remaining methods are thread-safe.

  /**
   * Returns whether the content depends on cluster membership and not only on published
   * configuration.
   */
  boolean dependsOnServices() {
    return dependsOnServices;
  }

  /** Returns whether the file may depend on a key, given as {@code PRODUCT/KEY}. */
  boolean dependsOn(String key) {
    Set<String> known = keys;
    return known == null || includes(known, key);
  }

  /** Returns whether the file is known to depend on a key that starts with a prefix. */
  boolean dependsOnPrefix(String prefix) {
    Set<String> known = keys;
    return known != null && known.stream().anyMatch(key -> key.startsWith(prefix));
  }

  /** Returns whether a set contains a key, or the wildcard for all keys of its product. */
  static boolean includes(Set<String> keys, String key) {
    return keys.contains(key) || keys.contains(key.substring(0, key.indexOf('/') + 1) + "*");
  }

  /**
   * Returns the file's progress in applying the configuration. A failure is reported until an
   * update succeeds.
   */
  Progress progress() {
    // Read this before the result, which an attempt sets just before it ends.
    Progress work = isUpdating() ? updating() : Progress.DONE;
    return last.progress.and(work);
  }

  /** Returns whether an update is in progress or a configuration change requires one. */
  boolean isUpdating() {
    // The order matters, because the renderer stops being stale as soon as an attempt begins.
    return keys == null || spec.renderer().isStale() || attempt != null;
  }

  /**
   * Returns whether a command could read outdated configuration from the file. A file that does not
   * exist yet and is blocked on missing input does not count.
   */
  boolean hasOutdatedValues() {
    Progress progress = progress();
    return progress.stage() == Stage.BLOCKED
        ? Files.exists(path()) || isUpdating()
        : !progress.isDone();
  }

  /** Returns whether the last update attempt failed or was blocked. */
  boolean isStuck() {
    return last.progress.isStuck();
  }

  /** Returns whether the file's disk or network share is not responding. */
  boolean isHanging() {
    writes.track();
    Attempt running = attempt;
    return running != null
        && !running.isChecking
        && Reactions.isDue(running.since + HANGING.toNanos() + 1 - context.now());
  }

  private Progress updating() {
    return Progress.inProgress("updating " + this);
  }
}
