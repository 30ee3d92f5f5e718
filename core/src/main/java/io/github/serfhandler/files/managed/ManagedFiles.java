package io.github.serfhandler.files.managed;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.exec.Program;
import io.github.serfhandler.exec.ProgramRunner;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.Unreached;
import io.github.serfhandler.files.managed.GroupStatus.Counters;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.SharedThreads;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.MetricSink;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps generated files up to date and runs the commands that a change triggers. Thread-safe,
 * except that {@link #writeStatus} and {@link #close} are confined to one thread. {@link
 * FileSpec#isPlain Plain} files are ignored.
 *
 * <p>Files and rules with the same command form one {@link FileGroup}. A group with a slow
 * template, program, disk or network share gets a {@link SharedThreads thread of its own}, so that
 * it does not delay other groups. A group runs one program at a time; {@link GroupCommand}
 * describes when.
 *
 * <p>A configuration change is first written to all files that depend on it. Then the commands run,
 * and finally {@link #progress(String)} reports completion. Files that are edited or deleted
 * externally are rewritten when {@link FileEvents} reports that, or later in a {@link
 * WriteConflict}. A reload that is pending when this object is closed, or when the process crashes,
 * runs at the next start.
 */
public final class ManagedFiles implements AutoCloseable {
  /** The name of the status file in {@link StateFile#FOLDER}. */
  public static final String STATUS_FILE = "files.json";

  private static final Duration CLOSE_TIMEOUT = ProgramRunner.MAX_TERMINATION_TIME.plusSeconds(1);

  /** The minimum time between two reactions to edits, so that two writers of a file cannot loop. */
  private static final Duration EDIT_SPACING = Duration.ofSeconds(3);

  private record Worker(WorkerThread thread, FileGroup group, WorkerThread.Task task) {}

  private final SharedThreads threads;
  private final List<Worker> workers = new ArrayList<>();
  private final FileGroups groups;
  private final System.Logger log;
  private final StateFile statusFile;
  private final int plainFiles;
  private final KeyWatchers readers;

  @GuardedBy("this")
  private @Nullable Snapshot last;

  private volatile boolean closed;

  /** The last snapshot that {@link #prepare} has received; null if it was never called. */
  @GuardedBy("this")
  private @Nullable Snapshot prepared;

  /** Whether {@link #prepare} has submitted a new snapshot since the last {@link #offer}. */
  @GuardedBy("this")
  private boolean hasNews;

  /** Creates the groups without starting their threads. */
  ManagedFiles(
      List<FileSpec> files,
      List<? extends FollowUp> followUps,
      KeyWatchers readers,
      FileGroup.Context context,
      Path confDir,
      System.Logger log) {
    this.readers = readers;
    this.log = log;
    this.threads = new SharedThreads("files", e -> log.log(Level.WARNING, threadLimit(e)));
    this.groups = context.groups();
    this.statusFile = new StateFile(context.store(), confDir, STATUS_FILE, log);
    List<FileSpec> managed = files.stream().filter(file -> !file.isPlain()).toList();
    this.plainFiles = files.size() - managed.size();
    Map<Object, FollowUp> others = new LinkedHashMap<>();
    followUps.forEach(followUp -> others.put(command(followUp.program()), followUp));
    for (List<FileSpec> specs : groups(managed)) {
      FollowUp same =
          specs.get(0).reload().map(reload -> others.remove(command(reload))).orElse(null);
      add(specs, same, context);
    }
    others.values().forEach(followUp -> add(List.of(), followUp, context));
    if (managed.isEmpty()) {
      statusFile.remove(); // Any existing status file describes the files of earlier settings.
    }
  }

  private static Incident threadLimit(OutOfMemoryError e) {
    String summary = "cannot start another thread for files";
    return Incident.fallback(
        ProblemCode.THREAD_LIMIT,
        summary,
        "%s, so slow files delay the others: %s; raise the process limit"
            .formatted(summary, e.getMessage()));
  }

  private void add(List<FileSpec> specs, @Nullable FollowUp followUp, FileGroup.Context context) {
    WorkerThread worker = context.scheduler().worker(Activity.FILES);
    FileGroup group = new FileGroup(specs, followUp, context, worker);
    groups.add(group);
    workers.add(new Worker(worker, group, group::step));
    if (!specs.isEmpty()) {
      WorkerThread watcher = context.scheduler().worker(Activity.EDITS);
      Reactions edits =
          new Reactions(context.scheduler()::nanoTime, FileEvents.SETTLE_TIME, watcher::signal);
      edits.add("edits of managed files", EDIT_SPACING, group::findEdits);
      workers.add(new Worker(watcher, group, edits::run));
    }
    if (group.hasPrograms()) {
      workers.add(new Worker(group.follower, group, group::followSnapshots));
    }
  }

  private static FileGroup.Context context(
      Scheduler scheduler,
      FileStore store,
      Path confDir,
      BiConsumer<Level, String> log,
      boolean once) {
    return new FileGroup.Context(
        store,
        confDir.resolve(StateFile.FOLDER),
        scheduler,
        new ProgramRunner(),
        log,
        once,
        FileGroup.Context.twoBuffers(),
        new FileGroups(scheduler));
  }

  /**
   * Starts to keep files current, and runs commands that an earlier process left pending.
   *
   * @param files see {@link #requireDistinct}
   * @param followUps the commands to run after configuration changes, which must all differ
   * @param readers the programs that watch keys directly, and must also apply a change
   * @param drainedAt returns when a command last drained or undrained a service of this node, as
   *     {@link Scheduler#nanoTime}. A reload that restarts such a service is not waited for, and
   *     the changes that the restart causes in the files trigger no further reload.
   * @param log receives each change of state once
   */
  public static ManagedFiles start(
      Scheduler scheduler,
      List<FileSpec> files,
      List<? extends FollowUp> followUps,
      KeyWatchers readers,
      LongSupplier drainedAt,
      FileStore store,
      Path confDir,
      System.Logger log) {
    FileGroup.Context context = context(scheduler, store, confDir, log::log, /* once= */ false);
    context.groups().setDrainTime(drainedAt);
    ManagedFiles started = new ManagedFiles(files, followUps, readers, context, confDir, log);
    DiskAccess.forbidUnder(started);
    for (Worker one : started.workers) {
      one.thread.start(started.threads, one.thread.name() + "-" + one.group, one.task, log);
    }
    return started;
  }

  /**
   * Checks that all paths differ.
   *
   * @throws IllegalArgumentException if two files have the same path; explains how to fix it
   */
  public static void requireDistinct(List<FileSpec> files) {
    Set<Path> paths = new HashSet<>();
    for (FileSpec file : files) {
      if (!paths.add(file.path().toAbsolutePath().normalize())) {
        throw new IllegalArgumentException(
            "two files have the path " + file + "; give one of them another path, or remove it");
      }
    }
  }

  /**
   * Groups files by reload command, ignoring its timeout. Each file without a reload command forms
   * its own group.
   */
  static List<List<FileSpec>> groups(List<FileSpec> files) {
    Map<Object, List<FileSpec>> groups = new LinkedHashMap<>();
    for (FileSpec file : files) {
      Object key = file.reload().isPresent() ? command(file.reload().get()) : file.path();
      groups.computeIfAbsent(key, unused -> new ArrayList<>()).add(file);
    }
    return List.copyOf(groups.values());
  }

  /**
   * Returns the program with a fixed timeout, so that commands that differ only in their timeouts
   * are equal.
   */
  public static Program command(Program program) {
    return program.with(Duration.ofDays(1));
  }

  /**
   * Submits a snapshot before the plain files have been written. Live updates are applied
   * immediately, but commands wait until {@link #offer} is called. Does not block.
   */
  public void prepare(Snapshot snapshot) {
    synchronized (this) {
      prepared = snapshot;
      if (snapshot.equals(last)) {
        return;
      }
      groups.hold();
      hasNews = true;
      boolean unused = store(snapshot);
    }
    groups().forEach(FileGroup::wake);
  }

  /**
   * Submits a snapshot whose plain files have been written, and lets commands run. If {@link
   * #prepare} has received a later snapshot, that one stays in effect. Waits at most {@link
   * FileGroup#SYNC_WAIT} for the files that involve no external program, skipping those that were
   * slow last time.
   */
  public void offer(Snapshot snapshot) {
    if (!submit(snapshot)) {
      return;
    }
    try {
      groups.awaitSimpleFiles();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Like {@link #offer}, but does not wait. Returns whether the groups have a new snapshot. */
  boolean submit(Snapshot snapshot) {
    boolean wasHeld;
    boolean wasPrepared;
    boolean isNew;
    synchronized (this) {
      Snapshot latest = prepared == null ? snapshot : prepared;
      wasHeld = latest.equals(snapshot) && groups.release();
      wasPrepared = hasNews;
      isNew = hasNews || store(latest);
      hasNews = false;
    }
    if (!wasPrepared) {
      groups().forEach(FileGroup::wake);
    } else if (wasHeld) {
      groups.updated();
    }
    return isNew;
  }

  /** Gives a snapshot to all groups, and returns whether it differs from the previous one. */
  @GuardedBy("this")
  private boolean store(Snapshot snapshot) {
    if (closed || groups().isEmpty()) {
      return false;
    }
    boolean changed = !snapshot.equals(last);
    Snapshot next = changed || last == null ? snapshot : last;
    last = next;
    groups().forEach(group -> group.store(next));
    return changed;
  }

  /**
   * Records whether keys are being distributed by a rolling update. The commands for such a key run
   * immediately, because waiting for a time slot would delay all later nodes.
   */
  public void setRolling(Collection<String> keys, boolean takes) {
    groups.setRolling(keys, takes);
    readers.setRolling(keys, takes);
  }

  /** Returns the names of the programs that directly watch a key, given as {@code PRODUCT/KEY}. */
  public List<String> readers(String key) {
    return readers.names(key);
  }

  /**
   * Schedules an update of the files that depend on a key whose change has already been stored.
   * Does not block.
   *
   * @param key the key, as {@code PRODUCT/KEY}
   */
  public void configurationChanged(String key) {
    if (!closed) {
      groups().stream().filter(group -> group.dependsOn(key)).forEach(FileGroup::requestRecheck);
    }
  }

  /** Writes the status file and logs files whose writes are hanging. Tracks its inputs. */
  public void writeStatus() {
    groups().forEach(FileGroup::reportHanging);
    List<GroupStatus> status = status();
    if (!status.isEmpty()) {
      statusFile.writeStatus(GroupStatus.json(status));
    }
  }

  /** Returns the current status as compact JSON, with the structure of the status file. */
  public String statusText() {
    return GroupStatus.json(status()).build().compact();
  }

  /**
   * Returns the progress of the files, and of the programs that read them, in applying the latest
   * snapshot.
   */
  public Progress progress() {
    return groups().stream()
        .map(FileGroup::progress)
        .filter(progress -> !progress.isDone())
        .findFirst()
        .orElse(Progress.DONE);
  }

  /**
   * Returns whether each file is current or stuck. A running command is not awaited, because it may
   * be waiting for the caller.
   */
  public boolean areWritten() {
    return groups().stream()
        .allMatch(group ->
            group.files().stream().noneMatch(GroupFile::isUpdating)
                && (group.progress().stage() != Progress.Stage.UNDER_WAY || !group.isIdle()));
  }

  /** Returns the instances that the load balancers reading the files cannot reach. */
  public List<Unreached> unreached() {
    return groups().stream()
        .flatMap(group -> group.status().unreached().stream())
        .filter(one -> !one.isRejected())
        .toList();
  }

  /**
   * Returns whether a file may depend on a key, given as {@code PRODUCT/KEY}, or a program watches
   * it.
   */
  public boolean dependsOn(String key) {
    return groups().stream().anyMatch(group -> group.dependsOn(key)) || !readers(key).isEmpty();
  }

  /** Returns the progress in applying the latest change of a key, given as {@code PRODUCT/KEY}. */
  public Progress progress(String key) {
    return progress(List.of(key));
  }

  /** Returns the worst progress of some keys. Each file and command is examined only once. */
  public Progress progress(Collection<String> keys) {
    return keys.stream().map(readers::progress).reduce(groups.progress(keys), Progress::and);
  }

  /**
   * Waits until the files and commands that depend on a key are done, and returns the key's {@link
   * #progress(String) progress}.
   *
   * @param timeout the longest time to wait
   */
  public Progress await(String key, Duration timeout) throws InterruptedException {
    return groups.await(key, timeout).and(readers.progress(key));
  }

  /**
   * Prepares for new settings or for shutdown: commands that only rules have requested are no
   * longer started. Files are still updated, and their programs are still reloaded.
   *
   * @return whether no command is running, ignoring commands that failed last time or have exceeded
   *     their timeout
   */
  public boolean finish() {
    groups.finish();
    return groups().stream().allMatch(FileGroup::isIdle);
  }

  List<FileGroup> groups() {
    return groups.all();
  }

  /** Returns the status of each group that has files, as of its last step. */
  public List<GroupStatus> status() {
    return groups().stream()
        .map(FileGroup::status)
        .filter(status -> !status.files().isEmpty())
        .toList();
  }

  /** Returns a problem for each outdated file, outdated program and failing command. */
  public List<Problem> problems() {
    return groups().stream().flatMap(group -> group.status().problems().stream()).toList();
  }

  public Input problemChanges() {
    return Input.anyOf(groups().stream().map(FileGroup::statusChanges).toList());
  }

  /**
   * Adds the metrics of all files.
   *
   * @param plainFailures the number of plain files that cannot be written
   * @param plainUpdates the number of writes of plain files since the start
   */
  public void collect(int plainFailures, long plainUpdates, MetricSink sink) {
    Map<GroupStatus.State, Integer> states = new EnumMap<>(GroupStatus.State.class);
    states.put(GroupStatus.State.CURRENT, Math.max(0, plainFiles - plainFailures));
    states.put(GroupStatus.State.FAILED, plainFailures);
    List<GroupStatus> groups = status();
    for (GroupStatus group : groups) {
      group.files().forEach(file -> states.merge(file.state(), 1, Integer::sum));
    }
    for (GroupStatus.State state : GroupStatus.State.values()) {
      sink.gauge(
          "serf_handler_files",
          "Managed files, by state.",
          states.getOrDefault(state, 0),
          "state",
          state.name().toLowerCase(Locale.ROOT));
    }
    sink.counter(
        "serf_handler_file_updates_total",
        "Files written after a change.",
        plainUpdates + sum(groups, Counters::updates));
    sink.counter(
        "serf_handler_file_checks_failed_total",
        "New file versions rejected by their check command, including retries.",
        sum(groups, Counters::checksFailed));
    sink.gauge(
        "serf_handler_reloads_pending",
        "Programs that still have to reload a file.",
        groups.stream().filter(GroupStatus::reloadPending).toList().size());
    String name = "serf_handler_reloads_total";
    String help = "Reloads of programs, by result.";
    sink.counter(name, help, sum(groups, Counters::reloads), "result", "success");
    sink.counter(name, help, sum(groups, Counters::reloadsFailed), "result", "failure");
    sink.counter(
        "serf_handler_live_updates_total",
        "Updates applied to a running load balancer without a reload.",
        sum(groups, Counters::liveUpdates));
  }

  private static long sum(List<GroupStatus> groups, ToLongFunction<Counters> count) {
    return groups.stream().map(GroupStatus::counters).mapToLong(count).sum();
  }

  /** Stops the groups and terminates running commands, which takes at most 5 s. */
  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    WorkerThread.closeAll(workers.stream().map(Worker::thread).toList(), CLOSE_TIMEOUT);
    threads.close();
    boolean finishing = groups.isFinishing();
    for (FileGroup group : groups()) {
      String left = group.pendingCommand();
      if (!left.isEmpty()) {
        log.log(
            finishing ? Level.INFO : Level.WARNING,
            "%s is pending and will run %sat the next start, if it is still configured"
                .formatted(left, finishing ? "soon, or " : ""));
      }
    }
    writeStatus();
  }

  /**
   * The result of {@link #updateOnce}. Immutable.
   *
   * @param updated the files that were replaced
   * @param failures one line per failure
   * @param warnings failed reloads, which stay pending; they are not errors, because the program
   *     may not be running yet
   */
  public record Result(List<Path> updated, List<String> failures, List<String> warnings) {
    public Result {
      updated = List.copyOf(updated);
      failures = List.copyOf(failures);
      warnings = List.copyOf(warnings);
    }
  }

  /**
   * Updates files once on the calling thread, without debouncing. This is for a short-lived
   * process; the next process retries whatever failed. It is safe to call while a daemon manages
   * the same files.
   *
   * @param files the files, which must pass {@link #requireDistinct}
   */
  public static Result updateOnce(
      List<FileSpec> files, FileStore store, Path confDir, Snapshot snapshot)
      throws InterruptedException {
    List<Path> updated = new ArrayList<>();
    List<String> failures = new ArrayList<>();
    List<String> warnings = new ArrayList<>();
    BiConsumer<Level, String> log =
        (level, line) -> {
          if (level == Level.ERROR) {
            failures.add(line);
          } else if (level == Level.WARNING) {
            warnings.add(line);
          }
        };
    FileGroup.Context context = context(Scheduler.SYSTEM, store, confDir, log, /* once= */ true);
    for (List<FileSpec> specs : groups(files)) {
      FileGroup group =
          new FileGroup(specs, null, context, context.scheduler().worker(Activity.FILES));
      group.offer(snapshot);
      long ignored = group.step();
      updated.addAll(group.updated());
    }
    return new Result(updated, failures, warnings);
  }
}
