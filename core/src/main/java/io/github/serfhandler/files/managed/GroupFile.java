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
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A file of a {@link FileGroup}: checks each new content, tells who reads the file, and knows its
 * {@link Progress}. Confined to the thread of the group, except where noted.
 */
final class GroupFile extends ManagedFile {
  /** How long a disk may need before the log says so. */
  static final Duration HANGING = Duration.ofSeconds(30);

  private final FileSpec spec;
  private final FileGroup.Context context;
  private final WorkerThread worker;
  private final @Nullable GroupCommand command;
  private final @Nullable LiveProgram program;
  private final LastFailure problem;
  private final WriteConflict conflict = new WriteConflict();

  /** Whether it depends on the cluster; otherwise it is a file with published configuration. */
  private final boolean showsServices;

  /** The snapshot of the last attempt that succeeded; null before the first. */
  private @Nullable Snapshot shown;

  /** How the last attempt has ended. */
  private volatile Result last = Result.MADE;

  /** The attempt that runs now; null if none does. */
  private volatile @Nullable Attempt attempt;

  /**
   * The configuration that the file shows, and that the last attempts read; null while nothing is
   * known about it.
   */
  private volatile @Nullable Set<String> keys;

  private long updates;
  private long rejections;

  /** The end of an attempt, and whether it was the check that ended it. */
  private record Result(Progress progress, boolean isRejected) {
    static final Result MADE = new Result(Progress.DONE, /* isRejected= */ false);
  }

  /** What an attempt does, and since when: it runs the check, or else renders and writes. */
  private record Attempt(long since, boolean isChecking) {}

  /** The check rejected a new file. */
  private static final class RejectedFileException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final transient List<String> output;

    RejectedFileException(String message, List<String> output) {
      super(message);
      this.output = output;
    }
  }

  /**
   * Creates the file; nothing is read or written yet.
   *
   * @param command that of its group; null for none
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
    this.showsServices = fixed.isEmpty();
    this.keys = fixed.isEmpty() && spec.renderer().isSecret() ? null : fixed;
  }

  /** Schedules the replacement of what another program has written. */
  void noticeEdit(RetrySchedule schedule) {
    long now = context.now();
    if (conflict.isNew(edited())) {
      schedule.schedule(now, conflict.pause(now));
    }
  }

  /** Renders, checks and replaces the file. A failure is logged, and is its {@link #progress}. */
  void make(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
    FileFingerprint foreign = edited();
    boolean isForConfiguration = isStale();
    boolean wasPublic = Files.exists(path()) && !FileAccess.isPrivate(path());
    boolean isMade = false;
    attempt = new Attempt(context.now(), /* isChecking= */ false);
    try {
      boolean isReplaced = write(snapshot, buffer) == WriteResult.UPDATED;
      // Others may write around our block, while it has to change anyway.
      boolean isOurChange = spec.isBlock() && (isForConfiguration || !snapshot.equals(shown));
      if (isReplaced && foreign != null && !isOurChange) {
        overwroteEdit();
      }
      shown = snapshot;
      isMade = true;
      last = Result.MADE;
      if (problem.solve()) {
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
          cause.isEmpty() ? problem.text() : this + " is rejected by its check: " + cause;
      last = new Result(Progress.failed(reason), /* isRejected= */ true);
    } catch (MissingInputException e) {
      fail(
          Stage.BLOCKED, context.once() ? Level.ERROR : Level.INFO, String.valueOf(e.getMessage()));
    } catch (StoreException | RenderException e) {
      fail(Stage.FAILED, Level.ERROR, String.valueOf(e.getMessage()));
    } catch (RuntimeException | Error e) { // A bug, or no thread: the others go on.
      String reason = "internal error while making " + path() + ": " + WorkerThread.describe(e);
      fail(Stage.FAILED, Level.ERROR, reason);
    } finally {
      rememberKeys(isMade);
      attempt = null;
    }
  }

  private WriteResult write(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
    WriteBatch batch = context.store().batch();
    String block = block();
    WriteResult result = updateChecked(snapshot, buffer, batch);
    batch.sync();
    conflict.written();
    if (!block.equals(block())) {
      warn(
          "another serf-handler keeps a block in %s as well, so this one has a block of its own there, named %s; to choose a name, set block in files.render"
              .formatted(path(), block()));
    }
    return result;
  }

  /** Renders the file; closing the worker ends a slow template. */
  @Override
  ByteBuffer render(Snapshot snapshot, Utf8Buffer buffer, boolean isShared)
      throws InterruptedException {
    try {
      return worker.interruptibly(() -> super.render(snapshot, buffer, isShared));
    } catch (RenderException e) {
      boolean unused = worker.interruptibly(() -> true); // It may only say that it was ended.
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

  /** Runs a check; messages name the file as the user knows it, and not the temporary one. */
  private void runCheck(Program check, Path file, Path candidate) throws InterruptedException {
    ProgramResult result;
    attempt = new Attempt(context.now(), /* isChecking= */ true);
    try {
      result =
          worker.awaitProgram(
              () -> context.runner().run(check.withFile(file), ProgramRunner.NOTHING));
    } finally {
      attempt = new Attempt(context.now(), /* isChecking= */ false);
    }
    if (!result.succeeded()) {
      String old = Files.exists(path()) ? "the old file stays" : "there is no file yet";
      boolean hides = spec.hidesOutput() && !result.output().isEmpty();
      throw new RejectedFileException(
          "the check rejected " + path() + ", " + old + ": " + result.reason(check),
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

  /** A file that could not be made shows what it did before. */
  private void rememberKeys(boolean isMade) {
    Set<String> known = keys;
    Set<String> all = new HashSet<>(spec.renderer().configuration());
    all.addAll(isMade || known == null ? Set.of() : known);
    keys = Set.copyOf(all);
  }

  /** An existing file that shows its first secret is for fewer users than before. */
  private void warnOfMode() {
    if (spec.renderer().isSecret() && FileAccess.isPrivate(path())) {
      warn(
          "%s shows published configuration now, so other users may not read it any more; set its mode or owner if a program of theirs needs it"
              .formatted(path()));
    }
  }

  private void overwroteEdit() {
    boolean wasDisputed = conflict.isDisputed();
    conflict.replaced(context.now());
    if (conflict.isDisputed() && !wasDisputed && !context.once()) {
      warn(
          "%s was changed %d times by %s. This process (%d) writes it again after growing pauses; let only one program write it"
              .formatted(
                  path(),
                  WriteConflict.WORTH_A_WARNING,
                  WriteConflict.others(),
                  ProcessHandle.current().pid()));
    }
  }

  private void warn(String text) {
    context.log().accept(Level.WARNING, text);
  }

  /**
   * Updates the running program. It follows the cluster even while its file does not.
   *
   * @param isScheduled whether the group will make its files again
   */
  void updateProgram(Snapshot newest, boolean isScheduled) throws InterruptedException {
    boolean isOutdated = last.progress.hasFailed() || (shown != null && isScheduled);
    Snapshot snapshot = isOutdated ? newest : shown;
    if (program != null && snapshot != null) {
      program.follow(snapshot, isOutdated);
    }
  }

  /** Returns the running program that is updated with it; null for none. */
  @Nullable LiveProgram program() {
    return program;
  }

  /** Returns whether only a program reads it that does not run. */
  boolean isStopped() {
    return program != null && program.isStopped();
  }

  /**
   * Returns whether it waits for an attempt.
   *
   * @param scheduled the snapshot of the next attempt; null if none is scheduled
   */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  private boolean waitsFor(@Nullable Snapshot scheduled) {
    return shown == null || (scheduled != null && (scheduled != shown || isStale()));
  }

  /**
   * Returns how far it, or the running program, is with the services in the newest snapshot.
   *
   * @param isScheduled whether the group will make its files again
   */
  Progress progress(Snapshot newest, boolean isScheduled) {
    if (program != null && !program.follows(newest)) {
      return updating();
    } else if (program != null && !program.isStopped()) {
      String reason = program.problem().reason(); // It counts: it may not read the file again.
      return reason.isEmpty() ? Progress.DONE : Progress.failed(reason);
    }
    return switch (state(isScheduled ? newest : null)) {
      case CURRENT -> Progress.DONE;
      case WAITING -> isStuck() ? Progress.DONE : updating(); // Nobody waits for a missing key.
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
   * Returns its state for people.
   *
   * @param scheduled the snapshot of the next attempt; null if none is scheduled
   */
  GroupStatus.FileStatus status(@Nullable Snapshot scheduled) {
    boolean hasCause = last.isRejected && !problem.cause().isEmpty();
    return new GroupStatus.FileStatus(
        path(),
        state(scheduled),
        problem.toString(),
        hasCause ? "its check rejects it: " + problem.cause() : problem.reason(),
        conflict.isDisputed(),
        program == null ? GroupStatus.Contact.POSSIBLE : program.contact());
  }

  /** Returns how often it was replaced. */
  long updates() {
    return updates;
  }

  /** Returns how often its check rejected it. */
  long rejections() {
    return rejections;
  }

  // Any thread may call the rest.

  /** Returns whether it depends on the cluster, and not on published configuration alone. */
  boolean showsServices() {
    return showsServices;
  }

  /** Returns whether it may show a key, {@code PRODUCT/KEY}. */
  boolean shows(String key) {
    Set<String> known = keys;
    return known == null
        || known.contains(key)
        || known.contains(key.substring(0, key.indexOf('/') + 1) + "*");
  }

  /** Returns how far it is with the configuration. A failure counts until an attempt succeeds. */
  Progress progress() {
    Progress work = isBeingMade() ? updating() : Progress.DONE; // First: its end sets the result.
    return last.progress.and(work);
  }

  /** Returns whether an attempt runs, or the configuration needs one. */
  boolean isBeingMade() {
    // In this order: the renderer is not stale any more as soon as an attempt has begun.
    return keys == null || spec.renderer().isStale() || attempt != null;
  }

  /** Returns whether a command could find old configuration in it; not if there is no file. */
  boolean showsOldValues() {
    Progress progress = progress();
    return progress.stage() == Stage.BLOCKED
        ? Files.exists(path()) || isBeingMade()
        : !progress.isDone();
  }

  /** Returns whether the last attempt has not made it. */
  boolean isStuck() {
    return last.progress.isStuck();
  }

  /** Returns whether its disk or network share does not answer. */
  boolean isHanging() {
    Attempt running = attempt;
    return running != null
        && !running.isChecking
        && context.now() - running.since > HANGING.toNanos();
  }

  private Progress updating() {
    return Progress.underWay("updating " + this);
  }
}
