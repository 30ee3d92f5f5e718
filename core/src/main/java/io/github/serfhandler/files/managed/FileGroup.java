package io.github.serfhandler.files.managed;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.LastFailure;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.Originals;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.util.RetrySchedule;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Everything with the same command: files whose reload it is, and rules whose {@code run} it is; or
 * one file without a command. Confined to the thread that runs {@link #step}, except where noted.
 *
 * <p>Changes wait as the files want. Then each {@link GroupFile file} is rendered, checked and
 * replaced, running programs are {@link LiveProgram updated}, and the {@link GroupCommand command}
 * runs. What fails is repeated after 1 s, 2 s and so on, up to 1 min, and with the next change.
 */
final class FileGroup {
  /** For files; {@link GroupCommand} has the one for commands. */
  private static final Duration MAX_RETRY = Duration.ofMinutes(1);

  /** How long a pass waits for files without programs; a slower one is not waited for again. */
  static final Duration PATIENCE = Duration.ofMillis(300);

  /**
   * Cheaper than a new buffer. If the others hang, only the first one waits: its own then serves.
   */
  private static final Duration BUFFER_WAIT = Duration.ofMillis(200);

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
    /** Returns space for two large files at a time. */
    static BlockingQueue<Utf8Buffer> twoBuffers() {
      return new ArrayBlockingQueue<>(2, false, List.of(new Utf8Buffer(), new Utf8Buffer()));
    }

    long now() {
      return nanos.getAsLong();
    }

    LastFailure problem() {
      return new LastFailure(log, once ? "; the next run retries" : " (retrying)");
    }
  }

  private final Context context;
  private final WorkerThread worker;
  private final List<GroupFile> files;
  private final List<LiveProgram> programs;
  private final @Nullable GroupCommand command;
  private final RetrySchedule updates;

  /** Whether each change is written at once, without any program. */
  private final boolean isSimple;

  /** The newest snapshot, which no step may have seen yet. */
  private volatile @Nullable Snapshot offered;

  /** How often the group was asked to look at its files. */
  private final AtomicLong requests = new AtomicLong();

  /** The number of the requests that a step has seen, and their snapshot. */
  private long received;

  private @Nullable Snapshot wanted;

  /** What other threads see of the last step. */
  private volatile Step last;

  /** Whether the last update took longer than {@link #PATIENCE}. */
  private volatile boolean isSlow;

  /** Whether a disk did not answer at the last {@link #reportHanging}. */
  private volatile boolean isHanging;

  /**
   * The state at the end of a step.
   *
   * @param requests how many it has handled
   * @param services how far the files and their programs are with its snapshot
   */
  private record Step(long requests, Progress services, GroupStatus status) {}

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
    this.last = new Step(0, Progress.DONE, currentStatus());
  }

  private static Duration longest(List<FileSpec> specs, Function<DebounceDelay, Duration> time) {
    return specs.stream()
        .map(spec -> time.apply(spec.waits()))
        .max(Comparator.naturalOrder())
        .orElse(Duration.ZERO);
  }

  /**
   * Does everything that is due.
   *
   * @return nanoseconds until the next step; {@link WorkerThread#NEVER} if nothing is pending
   * @throws InterruptedException if the worker was closed; programs have ended
   */
  long step() throws InterruptedException {
    try {
      receive();
      updatePrograms(); // They need not wait for their files.
      if (updateFiles()) {
        updatePrograms();
      }
      if (command != null) {
        if (command.step(wanted, this::updateMeanwhile)) {
          reloaded(command);
        }
        command.clearIfIdle();
      }
    } finally {
      last = new Step(received, currentServices(), currentStatus());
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
    long count = requests.get(); // Before the snapshot, which is offered first.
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

  /** Makes the files if that is due, and returns whether it was. */
  private boolean updateFiles() throws InterruptedException {
    Snapshot snapshot = wanted;
    long begin = context.now();
    if (snapshot == null || !updates.poll(begin)) {
      return false;
    }
    boolean borrows = !files.stream().allMatch(GroupFile::isSmall); // Then it may have to wait.
    Utf8Buffer spare =
        borrows ? context.buffers.poll(BUFFER_WAIT.toMillis(), TimeUnit.MILLISECONDS) : null;
    Utf8Buffer buffer = spare == null ? new Utf8Buffer() : spare; // The others may be hanging.
    // Those that failed come last, since they may be slow.
    List<GroupFile> order = new ArrayList<>(files);
    order.sort(Comparator.comparing(GroupFile::isStuck));
    for (GroupFile file : order) {
      file.make(snapshot, buffer);
    }
    boolean unused = borrows && context.buffers.offer(buffer);
    isSlow = context.now() - begin > PATIENCE.toNanos();
    if (files.stream().anyMatch(GroupFile::isStuck)) {
      updates.failed(context.now());
    } else {
      updates.succeeded();
    }
    context.groups.updated();
    return true;
  }

  private void updatePrograms() throws InterruptedException {
    if (wanted != null) {
      for (GroupFile file : files) {
        file.updateProgram(wanted, updates.isPending());
      }
    }
  }

  /** Keeps the files current while their command runs, or hangs. */
  private void updateMeanwhile() throws InterruptedException {
    receive();
    if (updateFiles()) {
      last = new Step(last.requests, last.services, currentStatus());
    }
    boolean unused = worker.interruptibly(() -> true); // Ends the command if this is closed.
  }

  private void reloaded(GroupCommand done) {
    boolean sufficient = true;
    for (LiveProgram program : programs) {
      sufficient &= program.reloaded();
    }
    if (sufficient) {
      done.satisfied();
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
    // A program that does not run needs no reload: it reads its file when it starts.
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

  /** Returns the files that were replaced so far. */
  List<Path> updated() {
    return files.stream().filter(file -> file.updates() > 0).map(GroupFile::path).toList();
  }

  // Any thread may call the rest.

  /** Receives a snapshot, the last object again if it is equal. */
  void offer(Snapshot snapshot) {
    offered = snapshot;
    lookAgain();
  }

  /** Has the next step compare the files with the configuration. */
  void lookAgain() {
    requests.incrementAndGet();
    worker.signal();
  }

  /** Wakes the command if it waits for a file of any group. */
  void fileUpdated() {
    if (command != null && command.waitsForFile()) {
      worker.signal();
    }
  }

  List<GroupFile> files() {
    return files;
  }

  /** Returns whether a file may show this key, {@code PRODUCT/KEY}. */
  boolean shows(String key) {
    return files.stream().anyMatch(file -> file.shows(key));
  }

  /** Returns whether its file will soon show the offered snapshot, and needs no program for it. */
  boolean isWorthWaiting() {
    return isSimple && !isSlow && last.requests != requests.get();
  }

  /** Somebody has waited in vain; nobody does until an update is quick again. */
  void tooSlow() {
    isSlow = true;
  }

  /** Returns whether nobody can wait for its only file: no program needs it, and it has failed. */
  private boolean isBroken() {
    return isSimple && files.get(0).isStuck();
  }

  /** Returns how far the files and their programs are with the services of the last snapshot. */
  Progress progress() {
    if (files.stream().noneMatch(GroupFile::showsServices)
        || (command != null && command.isAwaitingDrain())) {
      return Progress.DONE; // Its command may restart a service, which waits until no node uses it.
    }
    Step step = last;
    return step.requests == requests.get() || isBroken()
        ? step.services
        : Progress.underWay("updating " + this);
  }

  /** Returns how far the effects of the last change of a key are. */
  Progress progress(String key) {
    Progress all = Progress.DONE;
    for (GroupFile file : files) {
      if (file.shows(key)) {
        all = all.and(file.progress());
      }
    }
    return command == null ? all : all.and(command.progress(key, shows(key)));
  }

  /** Returns whether no command runs, except one that failed before or exceeds its timeout. */
  boolean isIdle() {
    return command == null || command.isIdle();
  }

  /** Warns once if a disk or a network share does not answer. One thread at a time calls this. */
  void reportHanging() {
    boolean hangs = files.stream().anyMatch(GroupFile::isHanging);
    if (hangs && !isHanging) {
      context.log.accept(
          Level.WARNING,
          "writing %s takes longer than %d s: its disk or network share does not answer. Check the mount; other files go on"
              .formatted(this, GroupFile.HANGING.toSeconds()));
    }
    isHanging = hangs;
  }

  /** Returns the state after the last step. */
  GroupStatus status() {
    return isHanging ? last.status.hanging() : last.status;
  }

  /** Returns what still has to run at the end of this process; empty for nothing. */
  String left() {
    return command != null && command.isLeft() ? command.toString() : "";
  }

  /** Returns the names of the files, or what the rules follow. */
  @Override
  public String toString() {
    return files.isEmpty()
        ? String.valueOf(command)
        : files.stream().map(GroupFile::toString).collect(Collectors.joining(", "));
  }
}
