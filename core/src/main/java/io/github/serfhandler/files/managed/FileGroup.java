package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.RetrySchedule;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.Utf8Buffer;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The files and rules that share one command, as a file's reload or a rule's {@code run}; or a
 * single file without a command. Confined to the thread that runs {@link #step}, except where
 * noted.
 *
 * <p>Changes are debounced as the files specify. Then each {@link GroupFile file} is rendered,
 * checked and replaced, running programs are {@link LiveProgram updated}, and the {@link
 * GroupCommand command} runs. A failure is retried with exponential backoff from 1 s to 1 min, and
 * on the next change.
 */
final class FileGroup {
  /** The maximum retry delay for files. {@link GroupCommand} has its own for commands. */
  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  /**
   * How long a discovery pass waits for files that involve no external program. A file that takes
   * longer is not waited for until an update is fast again.
   */
  static final Duration SYNC_WAIT = Duration.ofMillis(300);

  /**
   * How long to wait for a pooled buffer, which is cheaper than allocating one. If the groups that
   * hold the buffers hang, only the first waiter is delayed, because it adds its new buffer to the
   * pool.
   */
  private static final Duration BUFFER_WAIT = Duration.ofMillis(200);

  /** Files that took longer than this, as on a stalled disk, are updated again before a reload. */
  private static final Duration STALE_AFTER = Duration.ofSeconds(1);

  private static final Duration FOLLOW_INTERVAL = Duration.ofSeconds(1);

  /**
   * The dependencies that all groups share. Immutable.
   *
   * @param ownFolder the state directory of serf-handler
   * @param log receives one message per state change
   * @param once whether this process runs only one step and leaves retries to the next process
   * @param buffers the pool of idle render buffers; with ten thousand instances, one buffer per
   *     group would exhaust the heap
   * @param groups the registry of all groups; the caller adds each group to it
   */
  record Context(
      FileStore store,
      Path ownFolder,
      Scheduler scheduler,
      ProgramRunner runner,
      BiConsumer<Level, String> log,
      boolean once,
      BlockingQueue<Utf8Buffer> buffers,
      FileGroups groups) {
    /** Returns a buffer pool that lets two large files be rendered at a time. */
    static BlockingQueue<Utf8Buffer> twoBuffers() {
      int maxBytes = 1 << 20; // Enough for about 15,000 servers of HAProxy.
      return new ArrayBlockingQueue<>(
          2,
          false,
          List.of(Utf8Buffer.compressingAbove(maxBytes), Utf8Buffer.compressingAbove(maxBytes)));
    }

    long now() {
      return scheduler.nanoTime();
    }

    LastFailure problem() {
      return new LastFailure(log, once ? "; the next run retries" : " (retrying)");
    }
  }

  private final Context context;
  private final WorkerThread worker;

  /** Runs {@link #followSnapshots}. */
  final WorkerThread follower;

  private final List<GroupFile> files;
  private final List<LiveProgram> programs;
  private final @Nullable GroupCommand command;
  private final RetrySchedule updates;

  /** Whether each change is written immediately, without any external program. */
  private final boolean isSimple;

  /** The latest snapshot, which a step may not have processed yet. */
  private volatile @Nullable Snapshot offered;

  /** The number of times the group was asked to re-examine its files. */
  private final AtomicLong requests = new AtomicLong();

  /** The request count that the last step saw; {@link #wanted} is the corresponding snapshot. */
  private long received;

  private @Nullable Snapshot wanted;

  /** The result of the last step, published for other threads. */
  private volatile Step last;

  /** Whether the last update took longer than {@link #SYNC_WAIT}. */
  private volatile boolean isSlow;

  /** Whether file I/O was hanging at the last {@link #reportHanging}. */
  private final Tracked<Boolean> isHanging = new Tracked<>(false);

  private final Tracked<GroupStatus> status;

  /** Fires after each update, which may have read other inputs than the one before. */
  private final Trigger renderings = new Trigger();

  /** The last result of {@link #findEdits}, and confined to its thread. */
  private boolean neededRepair;

  /**
   * The state at the end of a step.
   *
   * @param requests the number of requests handled
   * @param services the progress of the files and their programs in applying the step's snapshot
   */
  private record Step(long requests, Progress services) {}

  /**
   * Creates a group.
   *
   * @param specs the files, all with the same reload command
   * @param followUp the rules with that command; null if there are none
   * @param worker runs the steps, and interrupts external programs when it is closed; need not be
   *     started
   */
  FileGroup(
      List<FileSpec> specs, @Nullable FollowUp followUp, Context context, WorkerThread worker) {
    this.context = context;
    this.worker = worker;
    this.follower = context.scheduler().worker(Activity.LIVE);
    this.updates =
        new RetrySchedule(
            longest(specs, DebounceDelay::min),
            longest(specs, DebounceDelay::max),
            MAX_RETRY,
            specs.stream().allMatch(spec -> spec.waits().isNone() || spec.waits().firstAtOnce()));
    this.command =
        followUp == null && specs.stream().allMatch(spec -> spec.reload().isEmpty())
            ? null
            : new GroupCommand(specs, followUp, updates::isPending, context, worker);
    Originals originals = context.store.originals(context.ownFolder);
    this.files =
        specs.stream()
            .map(spec -> new GroupFile(spec, originals, command, context, worker))
            .toList();
    this.programs = files.stream().map(GroupFile::program).filter(Objects::nonNull).toList();
    this.isSimple = !specs.isEmpty() && specs.stream().allMatch(FileSpec::isSimple);
    this.last = new Step(0, Progress.DONE);
    this.status = new Tracked<>(currentStatus());
  }

  private static Duration longest(List<FileSpec> specs, Function<DebounceDelay, Duration> time) {
    return specs.stream()
        .map(spec -> time.apply(spec.waits()))
        .max(Comparator.naturalOrder())
        .orElse(Duration.ZERO);
  }

  /**
   * Performs all work that is due.
   *
   * @return the nanoseconds until the next step; {@link WorkerThread#NEVER} if nothing is pending
   * @throws InterruptedException if the worker was closed; external programs have then been
   *     terminated
   */
  long step() throws InterruptedException {
    try {
      long begin = context.now();
      receive();
      updatePrograms(); // Live updates need not wait for the files.
      if (updateFiles()) {
        if (command != null && context.now() - begin > STALE_AFTER.toNanos()) {
          catchUp();
        }
        updatePrograms();
      }
      if (command != null) {
        if (command.step(wanted, this::updateMeanwhile)) {
          reloaded(command);
        }
        command.clearIfIdle();
      }
    } finally {
      status.set(currentStatus());
      last = new Step(received, currentServices());
      context.groups.stepped();
    }
    long now = context.now();
    long wait =
        Math.min(
            updates.remaining(now), command == null ? WorkerThread.NEVER : command.remaining());
    for (LiveProgram program : programs) {
      wait = Math.min(wait, program.remaining(now));
    }
    return wait;
  }

  /** Schedules an update if the snapshot, the configuration or a file has changed. */
  @SuppressWarnings("ReferenceEquality") // See offer().
  private void receive() {
    // Read the count before the snapshot, because store() writes them in the opposite order.
    long count = requests.get();
    Snapshot next = offered;
    boolean isNew = count != received;
    received = count;
    if (!isNew || next == null) {
      return;
    }
    if (!files.isEmpty() && wanted == null) {
      updates.schedule(context.now(), Duration.ZERO);
    } else if (!files.isEmpty()) {
      files.forEach(file -> file.noticeEdit(updates));
      if (next != wanted || files.stream().anyMatch(GroupFile::isStale)) {
        updates.changed(context.now());
      }
    }
    wanted = next;
  }

  /** Updates the files if an update is due, and returns whether it was. */
  private boolean updateFiles() throws InterruptedException {
    Snapshot snapshot = wanted;
    long begin = context.now();
    if (snapshot == null || !updates.poll(begin)) {
      return false;
    }
    // Only large files use the pool, which may mean waiting.
    boolean borrows = !files.stream().allMatch(GroupFile::isSmall);
    Utf8Buffer spare =
        borrows ? context.buffers.poll(BUFFER_WAIT.toMillis(), TimeUnit.MILLISECONDS) : null;
    // No buffer is free if other groups hang. Files that failed go last, because they may be slow.
    Utf8Buffer buffer = spare == null ? new Utf8Buffer() : spare;
    List<GroupFile> order = new ArrayList<>(files);
    order.sort(Comparator.comparing(GroupFile::isStuck));
    for (GroupFile file : order) {
      file.refresh(snapshot, buffer);
    }
    boolean unused = borrows && context.buffers.offer(buffer);
    isSlow = context.now() - begin > SYNC_WAIT.toNanos();
    if (files.stream().anyMatch(GroupFile::isStuck)) {
      updates.failed(context.now());
    } else {
      updates.succeeded();
    }
    context.groups.updated();
    renderings.fire();
    return true;
  }

  /** Writes a snapshot that arrived meanwhile, so that the reload revives no instance. */
  private void catchUp() throws InterruptedException {
    Snapshot written = wanted;
    receive();
    if (!Objects.equals(wanted, written)) {
      updates.schedule(context.now(), Duration.ZERO);
      boolean unused = updateFiles();
    }
  }

  private void updatePrograms() throws InterruptedException {
    if (wanted != null) {
      for (GroupFile file : files) {
        file.updateProgram(wanted, updates.isPending());
      }
    }
  }

  /** Keeps the files up to date while the group's command is running or hanging. */
  private void updateMeanwhile() throws InterruptedException {
    receive();
    if (updateFiles()) {
      status.set(currentStatus());
    }
    // Throws if the worker was closed, which kills the command.
    boolean unused = worker.interruptibly(() -> true);
  }

  private void reloaded(GroupCommand done) {
    boolean sufficient = true;
    for (LiveProgram program : programs) {
      sufficient &= program.reloaded();
    }
    if (sufficient) {
      done.resetBackoff();
    }
  }

  private Progress currentServices() {
    if (isBroken()) {
      return Progress.DONE;
    }
    for (GroupFile file : files) {
      Progress progress =
          wanted == null ? Progress.DONE : file.progress(wanted, updates.isPending());
      if (!progress.isDone()) {
        return progress;
      }
    }
    // A stopped program needs no reload, because it reads its file when it starts.
    if (command == null || files.stream().allMatch(GroupFile::isStopped)) {
      return Progress.DONE;
    }
    return command.isMarked() || command.isScheduled() ? command.progress() : Progress.DONE;
  }

  private GroupStatus currentStatus() {
    String problem = command == null ? "" : command.problem();
    String cause = command == null ? "" : command.cause();
    List<Unreached> unreached = new ArrayList<>(0);
    for (LiveProgram program : programs) {
      unreached.addAll(program.unreached());
      if (problem.isEmpty()) {
        problem = program.problem().toString();
        cause = program.problem().reason();
      }
    }
    Snapshot scheduled = updates.isPending() ? wanted : null;
    return new GroupStatus(
        toString(),
        files.stream().map(file -> file.status(scheduled)).toList(),
        command != null && command.isMarked(),
        command == null ? "" : command.lastResult(),
        problem,
        cause,
        command == null ? "" : command.failure(),
        unreached,
        /* isHanging= */ false,
        new GroupStatus.Counters(
            files.stream().mapToLong(GroupFile::updates).sum(),
            files.stream().mapToLong(GroupFile::rejections).sum(),
            command == null ? 0 : command.runs(),
            command == null ? 0 : command.failures(),
            programs.stream().mapToLong(LiveProgram::updates).sum()));
  }

  /** Returns the files that have been replaced at least once. */
  List<Path> updated() {
    return files.stream().filter(file -> file.updates() > 0).map(GroupFile::path).toList();
  }

  // The remaining methods are thread-safe.

  /** Submits a snapshot. If nothing has changed, the caller must pass the same object as before. */
  void offer(Snapshot snapshot) {
    store(snapshot);
    wake();
  }

  /** Like {@link #offer}, for a caller that holds a lock and calls {@link #wake} afterwards. */
  void store(Snapshot snapshot) {
    offered = snapshot;
    requests.incrementAndGet();
  }

  void wake() {
    follower.signal();
    worker.signal();
  }

  boolean hasPrograms() {
    return !programs.isEmpty();
  }

  /**
   * Applies the latest snapshot to the running programs, while {@link #step} may be waiting for the
   * disk. It repeats that until a step has caught up, in case a program restarts with the old file.
   *
   * @return the nanoseconds until the next call
   */
  long followSnapshots() throws InterruptedException {
    Snapshot latest = offered;
    boolean isAhead = false;
    for (LiveProgram program : programs) {
      isAhead |= latest != null && follower.interruptibly(() -> program.follow(latest));
    }
    return isAhead ? FOLLOW_INTERVAL.toNanos() : WorkerThread.NEVER;
  }

  /** Makes the next step check whether the files are out of date with the configuration. */
  void requestRecheck() {
    requests.incrementAndGet();
    worker.signal();
  }

  /** Requests a step if a file or one of its inputs has changed on disk, and tracks them all. */
  void findEdits() {
    renderings.track();
    boolean needsRepair = false;
    for (GroupFile file : files) {
      needsRepair |= file.needsRepair();
    }
    if (needsRepair) {
      requestRecheck();
      if (!neededRepair) {
        Reactions.resultChanged();
      }
    }
    neededRepair = needsRepair;
  }

  /** Wakes this group if its command is waiting for a file of any group. */
  void fileUpdated() {
    if (command != null && command.waitsForFile()) {
      worker.signal();
    }
  }

  List<GroupFile> files() {
    return files;
  }

  /** Returns whether any file of the group may depend on a key, given as {@code PRODUCT/KEY}. */
  boolean dependsOn(String key) {
    return files.stream().anyMatch(file -> file.dependsOn(key));
  }

  /**
   * Returns whether the group is about to write the latest snapshot, is fast, and needs no external
   * program for it.
   */
  boolean isWorthWaiting() {
    return isSimple && !isSlow && last.requests != requests.get();
  }

  /**
   * Records that waiting for this group timed out. Callers skip the wait until an update is fast
   * again.
   */
  void markSlow() {
    isSlow = true;
  }

  /**
   * Returns whether the group's single file has failed and involves no external program, so that
   * there is no point in waiting for it.
   */
  private boolean isBroken() {
    return isSimple && files.get(0).isStuck();
  }

  /**
   * Returns the progress of the files and their programs in applying the services of the latest
   * snapshot.
   */
  Progress progress() {
    if (files.stream().noneMatch(GroupFile::dependsOnServices)
        || (command != null && command.isAwaitingDrain())) {
      // Waiting would deadlock: the command may be restarting a service, which waits until every
      // node has taken it out of rotation.
      return Progress.DONE;
    }
    Step step = last;
    return step.requests == requests.get() || isBroken()
        ? step.services
        : Progress.inProgress("updating " + this);
  }

  /** Returns the progress in applying the latest changes of some keys. */
  Progress progress(Collection<String> keys) {
    Progress all = Progress.DONE;
    boolean isShown = false;
    boolean isUpdating = false;
    for (GroupFile file : files) {
      if (keys.stream().anyMatch(file::dependsOn)) {
        Progress own = file.progress();
        boolean isRetrying = own.hasFailed() ? file.isUpdating() : !own.isDone();
        all = all.and(isRetrying ? own : own.asFinal());
        isShown = true;
        isUpdating |= isRetrying;
      }
    }
    if (command == null) {
      return all;
    }
    Progress ofCommand = command.progress(keys, isShown);
    return all.and(!isUpdating && command.keepsFailing() ? ofCommand.asFinal() : ofCommand);
  }

  /**
   * Returns whether no command is running, ignoring a command that failed last time or has exceeded
   * its timeout.
   */
  boolean isIdle() {
    return command == null || command.isIdle();
  }

  /**
   * Logs one warning when a disk or network share stops responding. Only one thread at a time may
   * call this.
   */
  void reportHanging() {
    boolean hangs = files.stream().anyMatch(GroupFile::isHanging);
    if (hangs && !isHanging.get()) {
      context.log.accept(
          Level.WARNING,
          "writing %s takes longer than %d s: its disk or network share does not respond (other files are still updated); check the mount"
              .formatted(this, GroupFile.HANGING.toSeconds()));
    }
    isHanging.set(hangs);
  }

  /** Returns the state after the last step. */
  GroupStatus status() {
    return isHanging.get() ? status.get().hanging() : status.get();
  }

  Input statusChanges() {
    return Input.anyOf(isHanging, status);
  }

  /**
   * Describes the command that would still be pending if this process exited; empty if there is
   * none.
   */
  String pendingCommand() {
    return command != null && command.hasPendingWork() ? command.toString() : "";
  }

  /** Returns the names of the files or, if there are none, a description of the rules' command. */
  @Override
  public String toString() {
    return files.isEmpty()
        ? String.valueOf(command)
        : files.stream().map(GroupFile::toString).collect(Collectors.joining(", "));
  }
}
