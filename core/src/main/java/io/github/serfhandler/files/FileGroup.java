package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramResult;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.util.FileFingerprint;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.Sha256;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Everything with the same command: files whose reload it is, and rules whose {@code run} it is; or
 * one file without a command. Confined to the thread that calls {@link #step}, except where noted.
 *
 * <p>Changes wait as the files want. Then each file is rendered, checked and replaced, running
 * programs are {@link LiveProgram updated}, and the {@link GroupCommand command} runs. What fails
 * is repeated after 1 s, 2 s and so on, up to 1 min, and with the next change.
 */
final class FileGroup {
  private static final String UPDATING = "updating ";
  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  /** How long a pass waits for files without programs; a slower one is not waited for again. */
  static final Duration PATIENCE = Duration.ofMillis(300);

  /**
   * Cheaper than a new buffer. If the others hang, only the first one waits: its own then serves.
   */
  private static final Duration BUFFER_WAIT = Duration.ofMillis(200);

  /** How long a disk may need before the log says so. */
  static final Duration HANGING = Duration.ofSeconds(30);

  /**
   * What groups need from outside. Immutable.
   *
   * @param ownFolder the folder for files of serf-handler itself
   * @param nanos a clock like {@link System#nanoTime}
   * @param log receives each change of state once
   * @param once whether there is only one step, and the next process retries what failed
   * @param buffers those that no group uses now: with ten thousand instances, one for each would
   *     fill the memory
   * @param groups all groups, to which the caller adds each one
   */
  record Context(
      FileStore store,
      Path ownFolder,
      LongSupplier nanos,
      ProgramRunner runner,
      BiConsumer<Level, String> log,
      boolean once,
      BlockingQueue<Utf8Buffer> buffers,
      FileGroups groups) {
    /** Returns space for two files at a time. */
    static BlockingQueue<Utf8Buffer> twoBuffers() {
      return new ArrayBlockingQueue<>(2, false, List.of(new Utf8Buffer(), new Utf8Buffer()));
    }

    LastFailure problem() {
      return new LastFailure(log, once ? "; the next run retries" : " (retrying)");
    }
  }

  private final Context context;
  private final WorkerThread worker;
  private final List<GroupFile> members = new ArrayList<>();
  private final RetrySchedule updates;
  private final AtomicReference<@Nullable Snapshot> offered = new AtomicReference<>();
  private @Nullable Snapshot wanted;
  private final @Nullable GroupCommand command;

  private final List<Path> updated = new ArrayList<>();
  private long updateCount;
  private long rejectedCount;
  private volatile GroupStatus status;
  private volatile Progress services = Progress.DONE;

  /** Whether each change is written at once, without any program. */
  private final boolean simple;

  private volatile boolean stepping;

  /** Whether the last update took longer than {@link #PATIENCE}. */
  private volatile boolean slow;

  /** Since when a file is being rendered and written; null if none is. */
  private volatile @Nullable Long writingSince;

  private volatile boolean hanging;

  /**
   * Creates the group.
   *
   * @param specs the files, all with the same reload command
   * @param followUp the rules with that command; null for none
   * @param worker runs the steps, and interrupts programs when it is closed; need not be started
   */
  FileGroup(
      List<FileSpec> specs, @Nullable FollowUp followUp, Context context, WorkerThread worker) {
    this.context = context;
    this.worker = worker;
    this.command = command(specs, followUp);
    Originals originals = context.store.originals(context.ownFolder);
    specs.forEach(spec -> members.add(new GroupFile(spec, originals)));
    this.updates =
        new RetrySchedule(
            longest(specs, DebounceDelay::min),
            longest(specs, DebounceDelay::max),
            MAX_RETRY,
            specs.stream().allMatch(spec -> spec.waits().isNone() || spec.waits().firstAtOnce()));
    this.simple = !specs.isEmpty() && specs.stream().allMatch(FileSpec::isSimple);
    this.status = currentStatus();
  }

  private @Nullable GroupCommand command(List<FileSpec> specs, @Nullable FollowUp followUp) {
    List<Program> programs =
        new ArrayList<>(specs.stream().flatMap(spec -> spec.reload().stream()).toList());
    if (followUp != null) {
      programs.add(followUp.program());
    }
    if (programs.isEmpty()) {
      return null;
    }
    Duration spread = followUp == null ? Duration.ZERO : followUp.spread();
    for (FileSpec spec : specs) {
      spec.reload()
          .ifPresent(same -> FirstReloadMarker.convert(context.ownFolder, same, marker(spec)));
      spread = spread.compareTo(spec.spread()) < 0 ? spec.spread() : spread;
    }
    return new GroupCommand(
        Collections.max(programs, Comparator.comparing(Program::timeout)),
        followUp,
        specs.stream().map(this::marker).toList(),
        names(specs),
        spread,
        context,
        worker,
        () ->
            specs.stream().noneMatch(FileSpec::hidesOutput)
                && (followUp == null || followUp.logsOutput()),
        () -> updates.isPending() ? List.of() : hashes(specs));
  }

  private static List<String> hashes(List<FileSpec> specs) {
    List<String> hashes = new ArrayList<>();
    for (FileSpec spec : specs) {
      try {
        hashes.add(HexFormat.of().formatHex(Sha256.of(Files.readAllBytes(spec.path()))));
      } catch (IOException e) {
        hashes.add("");
      }
    }
    return hashes;
  }

  private static Duration longest(List<FileSpec> specs, Function<DebounceDelay, Duration> time) {
    return specs.stream()
        .map(spec -> time.apply(spec.waits()))
        .max(Comparator.naturalOrder())
        .orElse(Duration.ZERO);
  }

  /**
   * Returns the file that exists while the reload for this file is pending. Its name depends
   * neither on the command nor on the other files of the group, which a user may correct.
   */
  private Path marker(FileSpec spec) {
    int hash = spec.path().toAbsolutePath().normalize().toString().hashCode();
    return context.ownFolder.resolve("reload-files-" + Integer.toHexString(hash));
  }

  /**
   * Receives a snapshot, the last object again if it is equal; then {@link #step} must be called.
   * Any thread may call this.
   */
  void offer(Snapshot snapshot) {
    offered.set(snapshot);
  }

  /**
   * Waits until files without programs show the offered snapshot, so that a handler which runs next
   * finds them as before. Not for a group that was too slow the last time. Any thread may call
   * this.
   *
   * @param nanos the longest time to wait
   */
  synchronized void await(long nanos) throws InterruptedException {
    long end = System.nanoTime() + nanos;
    while (simple && !slow && (offered.get() != null || stepping)) {
      long left = end - System.nanoTime();
      if (left <= 0) {
        slow = true;
        return;
      }
      wait(left / 1_000_000 + 1);
    }
  }

  /**
   * Does everything that is due.
   *
   * @return nanoseconds until the next step; {@link WorkerThread#NEVER} if nothing is pending
   * @throws InterruptedException if the worker was closed; programs have ended
   */
  long step() throws InterruptedException {
    stepping = true;
    try {
      receive();
      updatePrograms(); // They need not wait for their files.
      if (wanted != null && updates.poll(now())) {
        updateFiles(wanted);
        updatePrograms();
      }
      if (command != null) {
        if (command.step(wanted, this::updateMeanwhile)) {
          reloaded(command);
        }
        command.clearIfIdle();
      }
    } finally {
      status = currentStatus();
      services = currentServices();
      stepping = false;
      context.groups.stepped();
      synchronized (this) {
        notifyAll();
      }
    }
    long now = now();
    long wait = updates.remaining(now);
    if (command != null) {
      wait = Math.min(wait, command.remaining());
    }
    for (GroupFile member : members) {
      if (member.program != null) {
        wait = Math.min(wait, member.program.remaining(now));
      }
    }
    return wait;
  }

  private void updatePrograms() throws InterruptedException {
    if (wanted != null) {
      for (GroupFile member : members) {
        member.updateProgram(wanted);
      }
    }
  }

  /** Keeps the files current while their command runs, or hangs. */
  private void updateMeanwhile() throws InterruptedException {
    receive();
    if (wanted != null && updates.poll(now())) {
      updateFiles(wanted);
      status = currentStatus();
    }
    boolean unused = worker.interruptibly(() -> true); // Ends the command if this is closed.
  }

  private long now() {
    return context.nanos.getAsLong();
  }

  @SuppressWarnings("ReferenceEquality") // See offer().
  private void receive() {
    if (offered.get() != null) {
      // Before it is taken: see progress().
      services = isBroken() ? Progress.DONE : Progress.underWay(UPDATING + this);
    }
    Snapshot next = offered.getAndSet(null);
    if (next == null) {
      return;
    }
    long now = now();
    boolean isChanged = false;
    for (GroupFile member : members) {
      if (wanted == null) {
        updates.schedule(now, Duration.ZERO);
        continue;
      }
      member.noticeEdit(now);
      if (wanted != next || member.isStale()) {
        isChanged = true;
        if (member.problem.isSolved()) {
          member.state = GroupStatus.State.WAITING;
        }
      }
    }
    if (isChanged) {
      updates.changed(now);
    }
    wanted = next;
  }

  private void updateFiles(Snapshot snapshot) throws InterruptedException {
    long begin = now();
    Utf8Buffer spare = context.buffers.poll(BUFFER_WAIT.toMillis(), TimeUnit.MILLISECONDS);
    Utf8Buffer buffer = spare == null ? new Utf8Buffer() : spare; // The others may be hanging.
    boolean succeeded = true;
    // Those that failed come last, since they may be slow.
    List<GroupFile> order = new ArrayList<>(members);
    order.sort(Comparator.comparing(member -> !member.problem.isSolved()));
    for (GroupFile member : order) {
      succeeded &= member.updateFile(snapshot, buffer);
    }
    boolean unused = context.buffers.offer(buffer);
    slow = now() - begin > PATIENCE.toNanos();
    if (succeeded) {
      updates.succeeded();
    } else {
      updates.failed(now());
    }
    context.groups.updated();
  }

  /** Returns whether nobody can wait for its only file: no program needs it, and it has failed. */
  private boolean isBroken() {
    return simple && !members.get(0).problem.isSolved();
  }

  /** Warns once if a disk or a network share does not answer. Any one thread may call this. */
  void reportHanging() {
    Long since = writingSince;
    boolean hangs = since != null && now() - since > HANGING.toNanos();
    if (hangs && !hanging) {
      context.log.accept(
          Level.WARNING,
          "writing %s takes longer than %d s: its disk or network share does not answer. Check the mount; other files go on"
              .formatted(this, HANGING.toSeconds()));
    }
    hanging = hangs;
  }

  private ProgramResult run(Program program) throws InterruptedException {
    writingSince = null;
    try {
      return worker.interruptibly(() -> context.runner.run(program, ProgramRunner.NOTHING));
    } finally {
      writingSince = now();
    }
  }

  private static List<String> output(ProgramResult result, boolean hides) {
    return hides && !result.output().isEmpty() ? List.of(ProgramResult.HIDDEN) : result.output();
  }

  private void reloaded(GroupCommand done) {
    boolean sufficient = true;
    for (GroupFile member : members) {
      sufficient &= member.program == null || member.program.reloaded();
    }
    if (sufficient) {
      done.satisfied();
    }
  }

  // For other threads.

  /**
   * Returns whether a file does not show the present values of these keys. Any thread may ask.
   *
   * @param orFails see {@link FileGroups#areOutdated}
   */
  boolean isOutdated(Set<String> keys, boolean orFails) {
    return members.stream().anyMatch(member -> member.isOutdated(keys, orFails));
  }

  /** Wakes the command if it waits for a file of any group. Any thread may call this. */
  void fileUpdated() {
    if (command != null && command.waitsForFile()) {
      worker.signal();
    }
  }

  /** Returns whether a file may show this key, {@code PRODUCT/KEY}. Any thread may ask. */
  boolean shows(String key) {
    return members.stream().anyMatch(member -> member.shows(Set.of(key)));
  }

  /**
   * Returns whether the services in the files, and in the programs that read them, are those of the
   * last offered snapshot. Any thread may ask.
   */
  Progress progress() {
    if (members.stream().noneMatch(member -> member.showsServices)
        || (command != null && command.isAwaitingDrain())) {
      return Progress.DONE; // Its command may restart a service, which waits until no node uses it.
    }
    return offered.get() != null && !isBroken() ? Progress.underWay(UPDATING + this) : services;
  }

  /** Returns how far the effects of the last change of a key are. Any thread may ask. */
  Progress progress(String key) {
    Progress all = Progress.DONE;
    boolean isShown = false;
    for (GroupFile member : members) {
      if (member.shows(Set.of(key))) {
        isShown = true;
        all = all.and(member.progress());
      }
    }
    return command == null ? all : all.and(command.progress(key, isShown));
  }

  private Progress currentServices() {
    if (isBroken()) {
      return Progress.DONE;
    }
    for (GroupFile member : members) {
      Progress progress = member.services();
      if (!progress.isDone()) {
        return progress;
      }
    }
    // A program that does not run needs no reload: it reads its file when it starts.
    if (command == null || members.stream().allMatch(GroupFile::isStopped)) {
      return Progress.DONE;
    }
    return command.isMarked() || command.isScheduled() ? command.progress() : Progress.DONE;
  }

  /** See {@link ManagedFiles#finish}. Any thread may call this. */
  void finish() {
    if (command != null) {
      command.finish();
    }
  }

  /**
   * Returns whether no command runs, except one that failed before or exceeds its timeout. Any
   * thread may ask.
   */
  boolean isIdle() {
    return command == null || command.isIdle();
  }

  /** Returns the state after the last step. Any thread may ask. */
  GroupStatus status() {
    return hanging ? status.hanging() : status;
  }

  private GroupStatus currentStatus() {
    List<GroupStatus.FileStatus> files = new ArrayList<>(members.size());
    String problem = command == null ? "" : command.problem();
    String cause = command == null ? "" : command.cause();
    List<Unreached> unreached = new ArrayList<>(0);
    long liveUpdates = 0;
    for (GroupFile member : members) {
      files.add(member.status());
      if (member.program != null) {
        unreached.addAll(member.program.unreached());
        if (problem.isEmpty()) {
          problem = member.program.problem().toString();
          cause = member.program.problem().reason();
        }
        liveUpdates += member.program.updates();
      }
    }
    return new GroupStatus(
        toString(),
        files,
        command != null && command.isMarked(),
        command == null ? "" : command.lastResult(),
        problem,
        cause,
        unreached,
        /* isHanging= */ false,
        new GroupStatus.Counters(
            updateCount,
            rejectedCount,
            command == null ? 0 : command.runs(),
            command == null ? 0 : command.failures(),
            liveUpdates));
  }

  /** Returns the replaced files, if there is {@link Context#once only one step}. */
  List<Path> updated() {
    return updated;
  }

  /** Returns what still has to run at the end of this process; empty for nothing. */
  String left() {
    if (command == null) {
      return "";
    }
    return command.isMarked() || !command.pendingKeys().isEmpty() ? command.toString() : "";
  }

  /** Returns the names of the files, or what the rules follow. */
  @Override
  public String toString() {
    return members.isEmpty()
        ? String.valueOf(command)
        : members.stream().map(GroupFile::toString).collect(Collectors.joining(", "));
  }

  private static String names(List<FileSpec> specs) {
    return specs.stream()
        .map(spec -> String.valueOf(spec.path().getFileName()))
        .collect(Collectors.joining(", "));
  }

  /** The check rejected a new file. */
  private static final class RejectedFileException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final transient List<String> output;

    RejectedFileException(String message, List<String> output) {
      super(message);
      this.output = output;
    }
  }

  /** A file of the group. */
  private final class GroupFile extends ManagedFile {
    private final FileSpec spec;
    private final Path marker;
    private final @Nullable LiveProgram program;
    private final LastFailure problem = context.problem();
    private volatile GroupStatus.State state = GroupStatus.State.WAITING;
    private @Nullable Snapshot shown;

    private final WriteConflict conflict = new WriteConflict();
    private boolean isShared;
    private boolean warned;

    /** The change by another program that was noticed last. */
    private @Nullable FileFingerprint edit;

    /**
     * The configuration that the file shows, and that the last attempts read; null while nothing is
     * known about it.
     */
    private volatile @Nullable Set<String> keys;

    private volatile boolean updating;

    /** Whether it depends on the cluster; otherwise it is a file with published configuration. */
    private final boolean showsServices;

    GroupFile(FileSpec spec, Originals originals) {
      super(spec, context.store, originals);
      this.spec = spec;
      this.marker = FileGroup.this.marker(spec);
      this.program =
          spec.live().isEmpty()
              ? null
              : new LiveProgram(
                  toString(), spec.live().get(), command, this::mark, context, worker);
      Set<String> fixed = spec.renderer().configuration();
      this.showsServices = fixed.isEmpty();
      this.keys = fixed.isEmpty() && spec.renderer().isSecret() ? null : fixed;
    }

    private void mark() {
      if (command != null) {
        command.mark(marker);
      }
    }

    /** Returns whether it may show one of these keys. */
    boolean shows(Set<String> changed) {
      Set<String> known = keys;
      return known == null
          || changed.stream()
              .anyMatch(
                  key ->
                      known.contains(key)
                          || known.contains(key.substring(0, key.indexOf('/') + 1) + "*"));
    }

    /** See {@link FileGroup#isOutdated}. */
    boolean isOutdated(Set<String> changed, boolean orFails) {
      if (!shows(changed)) {
        return false;
      }
      boolean isMade = !updating && keys != null && !spec.renderer().isStale();
      // Without a file there is no old value that a command could find.
      return !isMade
          || (orFails && !problem.isSolved() && (state != GroupStatus.State.WAITING || exists()));
    }

    private boolean exists() {
      return Files.exists(spec.path());
    }

    Progress progress() {
      boolean isBeingMade = updating || keys == null || spec.renderer().isStale();
      Progress last = last();
      return isBeingMade ? last.and(Progress.underWay(UPDATING + this)) : last;
    }

    private Progress last() {
      String reason = reason();
      if (reason.isEmpty()) {
        return Progress.DONE;
      }
      return state == GroupStatus.State.WAITING
          ? new Progress(Progress.Stage.BLOCKED, reason)
          : Progress.failed(reason);
    }

    Progress services() {
      if (wanted == null) {
        return Progress.DONE;
      } else if (program != null && !program.follows(wanted)) {
        return Progress.underWay(UPDATING + this);
      } else if (program != null && !program.isStopped()) {
        String reason = program.problem().reason(); // It counts: it may not read the file again.
        return reason.isEmpty() ? Progress.DONE : Progress.failed(reason);
      } else if (state == GroupStatus.State.WAITING) {
        return problem.isSolved() ? Progress.underWay(UPDATING + this) : Progress.DONE;
      }
      return last();
    }

    /** Returns whether only a program reads it that does not run. */
    boolean isStopped() {
      return program != null && program.isStopped();
    }

    /** Returns why it cannot be updated, in one line for other nodes; empty if it can. */
    String reason() {
      return state == GroupStatus.State.REJECTED && !problem.cause().isEmpty()
          ? this + " is rejected by its check: " + problem.cause()
          : problem.reason();
    }

    GroupStatus.FileStatus status() {
      boolean isRejected = state == GroupStatus.State.REJECTED && !problem.cause().isEmpty();
      return new GroupStatus.FileStatus(
          path(),
          state,
          problem.toString(),
          isRejected ? "its check rejects it: " + problem.cause() : problem.reason(),
          warned,
          program == null ? GroupStatus.Contact.POSSIBLE : program.contact());
    }

    /** Schedules the replacement of what another program has written. */
    void noticeEdit(long now) {
      FileFingerprint found = edited();
      if (found != null && !found.equals(edit)) {
        updates.schedule(now, conflict.pause(now));
      }
      edit = found;
    }

    @Override
    boolean isShared() {
      return isShared;
    }

    /** Renders the file; closing the worker ends a slow template. */
    @Override
    ByteBuffer render(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
      try {
        return worker.interruptibly(() -> super.render(snapshot, buffer));
      } catch (RenderException e) {
        boolean unused = worker.interruptibly(() -> true); // It may only say that it was ended.
        throw e;
      }
    }

    /** Returns whether the file is up to date now. */
    boolean updateFile(Snapshot snapshot, Utf8Buffer buffer) throws InterruptedException {
      WriteBatch batch = context.store.batch();
      FileFingerprint foreign = edited();
      boolean isForConfiguration = isStale();
      boolean wasPublic = exists() && !FileAccess.isPrivate(spec.path());
      boolean done = false;
      updating = true;
      writingSince = now();
      isShared = spec.isBlock() && foreign != null && WriteConflict.hasOthers();
      String block = block();
      try {
        WriteResult result = updateChecked(snapshot, buffer, batch);
        batch.sync();
        edit = null;
        if (!block.equals(block())) {
          context.log.accept(
              Level.WARNING,
              "another serf-handler keeps a block in %s as well, so this one has a block of its own there, named %s; to choose a name, set block in files.render"
                  .formatted(path(), block()));
        }
        // Others may write around our block, while it has to change anyway.
        boolean isOurChange = spec.isBlock() && (isForConfiguration || !snapshot.equals(shown));
        if (result == WriteResult.UPDATED && foreign != null && !isOurChange) {
          warnOfConflict(conflict.replaced(now()));
        }
        shown = snapshot;
        done = true;
        if (problem.solve()) {
          context.log.accept(Level.INFO, spec.path() + " is up to date again");
        }
        state = GroupStatus.State.CURRENT;
        if (result == WriteResult.UPDATED) {
          replaced(isForConfiguration);
          if (foreign == null && wasPublic && spec.renderer().isSecret()) {
            warnOfMode();
          }
        }
        return true;
      } catch (RejectedFileException e) {
        rejectedCount++;
        fail(GroupStatus.State.REJECTED, Level.ERROR, e, e.output);
      } catch (MissingInputException e) {
        Level level = context.once ? Level.ERROR : Level.INFO;
        fail(GroupStatus.State.WAITING, level, e, List.of());
      } catch (StoreException | RenderException e) {
        fail(GroupStatus.State.FAILED, Level.ERROR, e, List.of());
      } catch (RuntimeException | Error e) { // A bug, or no thread: the others go on.
        state = GroupStatus.State.FAILED;
        problem.report(
            Level.ERROR,
            "internal error while making " + spec.path() + ": " + WorkerThread.describe(e));
      } finally {
        writingSince = null;
        rememberKeys(done);
        updating = false;
      }
      return false;
    }

    /** A file that could not be made shows what it did before. */
    private void rememberKeys(boolean isMade) {
      Set<String> known = keys;
      Set<String> all = new HashSet<>(spec.renderer().configuration());
      all.addAll(isMade || known == null ? Set.of() : known);
      keys = Set.copyOf(all);
    }

    private void replaced(boolean isForConfiguration) {
      updateCount++;
      if (context.once) {
        updated.add(spec.path());
      }
      context.log.accept(Level.INFO, "updated " + this);
      if (program != null) {
        program.fileReplaced();
      } else if (command != null && spec.reload().isPresent()) {
        command.request(isForConfiguration ? spec.renderer().configuration() : Set.of());
      }
    }

    /** An existing file that shows its first secret is for fewer users than before. */
    private void warnOfMode() {
      if (shown != null && FileAccess.isPrivate(spec.path())) {
        context.log.accept(
            Level.WARNING,
            "%s shows published configuration now, so other users may not read it any more; set its mode or owner if a program of theirs needs it"
                .formatted(spec.path()));
      }
    }

    private void warnOfConflict(boolean warns) {
      if (warns && !warned && !context.once) {
        context.log.accept(
            Level.WARNING,
            "%s was changed %d times by %s. This process (%d) writes it again after growing pauses; let only one program write it"
                .formatted(
                    spec.path(),
                    WriteConflict.WORTH_A_WARNING,
                    WriteConflict.others(),
                    ProcessHandle.current().pid()));
      }
      warned = warns;
    }

    private void fail(
        GroupStatus.State next, Level level, RuntimeException reason, List<String> output) {
      state = next;
      problem.report(level, String.valueOf(reason.getMessage()), output);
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
      Path name = context.ownFolder.resolve("frame-" + this);
      try (StagedFile staged = context.store.temporary(name, frame)) {
        runCheck(check, staged.path(), file);
      }
    }

    /** Runs a check; messages name the file as the user knows it, and not the temporary one. */
    private void runCheck(Program check, Path file, Path candidate) throws InterruptedException {
      ProgramResult result = run(check.withFile(file));
      if (!result.succeeded()) {
        String old = Files.exists(spec.path()) ? "the old file stays" : "there is no file yet";
        throw new RejectedFileException(
            "the check rejected " + spec.path() + ", " + old + ": " + result.reason(check),
            output(result, spec.hidesOutput()).stream()
                .map(line -> line.replace(candidate.toString(), spec.path().toString()))
                .toList());
      }
    }

    /** Updates the running program. It follows the cluster even while its file does not. */
    void updateProgram(Snapshot newest) throws InterruptedException {
      boolean outdated =
          state == GroupStatus.State.REJECTED
              || state == GroupStatus.State.FAILED
              || (shown != null && updates.isPending());
      Snapshot snapshot = outdated ? newest : shown;
      if (program != null && snapshot != null) {
        program.follow(snapshot, outdated);
      }
    }
  }
}
