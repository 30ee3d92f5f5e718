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
import io.github.serfhandler.util.MetricSink;
import io.github.serfhandler.util.SharedThreads;
import io.github.serfhandler.util.WorkerThread;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps files current, and runs the commands that follow a change. Thread-safe. {@link
 * FileSpec#isPlain Plain} files are ignored.
 *
 * <p>Files and rules with the same command are one {@link FileGroup}. A group with a slow template,
 * program, disk or network share gets a {@link SharedThreads thread of its own}, so that it holds
 * up no other. A group runs one program at a time; see {@link GroupCommand} for when. A change of
 * the configuration first gets into all files that show it, then commands run, then {@link
 * #progress(String)} says that all is done. Files that somebody edits or deletes are written again
 * with the next snapshot. A reload that is pending when this is closed, or when the process
 * crashes, runs at the next start.
 */
public final class ManagedFiles implements AutoCloseable {
  /** The name of the status file in {@link StateFile#FOLDER}. */
  public static final String STATUS_FILE = "files.json";

  private static final Duration CLOSE_TIMEOUT = ProgramRunner.END.plusSeconds(1);
  private static final long MIN_STATUS_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final SharedThreads threads;
  private final FileGroups groups;
  private final System.Logger log;
  private final StateFile statusFile;
  private final int plainFiles;
  private final KeyReaders readers;

  @GuardedBy("this")
  private @Nullable Snapshot last;

  @GuardedBy("this")
  private boolean closed;

  /** Whether {@link #prepare} has given a new snapshot. */
  private volatile boolean prepared;

  @GuardedBy("this")
  private long writtenAt = System.nanoTime() - MIN_STATUS_NANOS;

  /** Creates the groups, without their threads. */
  ManagedFiles(
      List<FileSpec> files,
      List<? extends FollowUp> followUps,
      KeyReaders readers,
      FileGroup.Context context,
      Path confDir,
      System.Logger log) {
    this.readers = readers;
    this.log = log;
    this.threads = new SharedThreads("files", log, e -> log.log(Level.WARNING, threadLimit(e)));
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
      statusFile.remove(); // It is about files of earlier settings.
    }
  }

  private static Incident threadLimit(OutOfMemoryError e) {
    String summary = "cannot start another thread for files";
    return Incident.fallback(
        ProblemCode.THREAD_LIMIT,
        summary,
        "%s, so slow ones delay the others: %s; raise the limit of processes"
            .formatted(summary, e.getMessage()));
  }

  private void add(List<FileSpec> specs, @Nullable FollowUp followUp, FileGroup.Context context) {
    WorkerThread worker = new WorkerThread();
    FileGroup group = new FileGroup(specs, followUp, context, worker);
    groups.add(group);
    threads.add(group.toString(), worker, group::step);
  }

  private static FileGroup.Context context(
      FileStore store, Path confDir, BiConsumer<Level, String> log, boolean once) {
    return new FileGroup.Context(
        store,
        confDir.resolve(StateFile.FOLDER),
        System::nanoTime,
        new ProgramRunner(),
        log,
        once,
        FileGroup.Context.twoBuffers(),
        new FileGroups());
  }

  /** Does the same without commands for changes of the configuration. */
  public static ManagedFiles start(
      List<FileSpec> files, FileStore store, Path confDir, System.Logger log) {
    long created = System.nanoTime();
    return start(files, List.of(), KeyReaders.NONE, () -> created, store, confDir, log);
  }

  /**
   * Starts to keep files current, and runs commands that an earlier process left pending.
   *
   * @param files see {@link #requireDistinct}
   * @param followUps what follows changes of the configuration, each with another command
   * @param readers the other programs whose restarts are effects of a change
   * @param drainedAt returns when a command last drained or undrained a service of this node, as
   *     {@link System#nanoTime}. A reload that restarts such a service is not waited for, and the
   *     changes that the restart causes in the files trigger no further reload.
   * @param log receives each change of state once
   */
  public static ManagedFiles start(
      List<FileSpec> files,
      List<? extends FollowUp> followUps,
      KeyReaders readers,
      LongSupplier drainedAt,
      FileStore store,
      Path confDir,
      System.Logger log) {
    FileGroup.Context context = context(store, confDir, log::log, /* once= */ false);
    context.groups().drains(drainedAt);
    ManagedFiles started = new ManagedFiles(files, followUps, readers, context, confDir, log);
    started.threads.start();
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

  /** Returns the files grouped by reload, whatever its timeout; each one without is a group. */
  static List<List<FileSpec>> groups(List<FileSpec> files) {
    Map<Object, List<FileSpec>> groups = new LinkedHashMap<>();
    for (FileSpec file : files) {
      Object key = file.reload().isPresent() ? command(file.reload().get()) : file.path();
      groups.computeIfAbsent(key, unused -> new ArrayList<>()).add(file);
    }
    return List.copyOf(groups.values());
  }

  /** Returns what equal commands have in common, whatever their timeouts. */
  public static Program command(Program program) {
    return program.with(Duration.ofDays(1));
  }

  /**
   * Makes the files follow a snapshot that the plain files do not show yet. Programs that can be
   * updated while they run are told at once; commands wait for {@link #offer}.
   */
  public void prepare(Snapshot snapshot) {
    synchronized (this) {
      if (snapshot.equals(last)) {
        return;
      }
    }
    groups.hold();
    prepared = give(snapshot);
  }

  /**
   * Makes the files follow a snapshot. Waits for those that need no program, but at most {@link
   * FileGroup#PATIENCE}, and not for one that was slow before.
   */
  public void offer(Snapshot snapshot) {
    boolean isNew = prepared;
    prepared = false;
    groups.release();
    if (!isNew && !give(snapshot)) {
      return;
    }
    try {
      groups.awaitSimpleFiles();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Makes the files follow a snapshot without waiting; returns whether it is a new one. */
  boolean give(Snapshot snapshot) {
    boolean changed;
    Snapshot next;
    synchronized (this) {
      if (closed || groups().isEmpty()) {
        return false;
      }
      changed = !snapshot.equals(last);
      next = changed || last == null ? snapshot : last;
      last = next;
    }
    groups().forEach(group -> group.offer(next));
    return changed;
  }

  /**
   * Tells whether the nodes get a key one after the other. Then its commands run at once: in a time
   * slot of their own, they would hold up all nodes behind this one.
   */
  public void takesTurns(String key, boolean takes) {
    groups.takesTurns(key, takes);
    readers.takesTurns(key, takes);
  }

  /** Returns the other programs that follow a key, {@code PRODUCT/KEY}. */
  public List<String> readers(String key) {
    return readers.names(key);
  }

  /**
   * Makes the files that show a key follow its change, which is stored already. Does not wait.
   *
   * @param key as {@code PRODUCT/KEY}
   */
  public void configurationChanged(String key) {
    synchronized (this) {
      if (closed) {
        return;
      }
    }
    groups().stream().filter(group -> group.shows(key)).forEach(FileGroup::lookAgain);
  }

  /**
   * Writes the state of the files to the status file, and gives back the memory that making them
   * has needed. At most once a second.
   */
  public synchronized void writeStatus() {
    long now = System.nanoTime();
    if (!closed && now - writtenAt < MIN_STATUS_NANOS) {
      return;
    }
    writtenAt = now;
    groups().forEach(FileGroup::reportHanging);
    List<GroupStatus> status = status();
    if (!status.isEmpty()) {
      statusFile.writeStatus(GroupStatus.json(status));
    }
  }

  /** Returns what the status file would have now. */
  public String statusText() {
    return GroupStatus.json(status()).build().compact();
  }

  /** Returns how far the files, and the programs that read them, are with the last snapshot. */
  public Progress progress() {
    return groups().stream()
        .map(FileGroup::progress)
        .filter(progress -> !progress.isDone())
        .findFirst()
        .orElse(Progress.DONE);
  }

  /** Returns what the load balancers that read the files do not reach. */
  public List<Unreached> unreached() {
    return groups().stream()
        .flatMap(group -> group.status().unreached().stream())
        .filter(one -> !one.isRejected())
        .toList();
  }

  /** Returns whether a file may show a key, {@code PRODUCT/KEY}, or a program follows it. */
  public boolean shows(String key) {
    return groups().stream().anyMatch(group -> group.shows(key)) || !readers(key).isEmpty();
  }

  /** Returns how far the effects of the last change of a key, {@code PRODUCT/KEY}, are. */
  public Progress progress(String key) {
    return groups.progress(key).and(readers.progress(key));
  }

  /**
   * Waits until the files and commands that follow a key are done, and returns its {@link
   * #progress(String) progress}.
   *
   * @param timeout the longest time to wait
   */
  public Progress await(String key, Duration timeout) throws InterruptedException {
    return groups.await(key, timeout).and(readers.progress(key));
  }

  /**
   * Starts no more commands that only rules need, because new settings or the end are near, and
   * returns whether no command runs, except one that failed before or exceeds its timeout. Files go
   * on, and their programs reload.
   */
  public boolean finish() {
    groups.finish();
    return groups().stream().allMatch(FileGroup::isIdle);
  }

  List<FileGroup> groups() {
    return groups.all();
  }

  /** Returns the state of the groups with files, as of their last steps. */
  public List<GroupStatus> status() {
    return groups().stream()
        .map(FileGroup::status)
        .filter(status -> !status.files().isEmpty())
        .toList();
  }

  /** Returns which files, and programs that read them, are out of date, and which commands fail. */
  public List<Problem> problems() {
    return groups().stream().flatMap(group -> group.status().problems().stream()).toList();
  }

  /**
   * Adds the metrics of all files.
   *
   * @param plainFailures how many plain files cannot be written
   * @param plainUpdates how many were written since the start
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
          "Files that follow the cluster, by state.",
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
        "New files that their check rejected, with each retry.",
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
        "Changes of a running load balancer without a reload.",
        sum(groups, Counters::liveUpdates));
  }

  private static long sum(List<GroupStatus> groups, ToLongFunction<Counters> count) {
    return groups.stream().map(GroupStatus::counters).mapToLong(count).sum();
  }

  /** Ends running programs, which takes at most 5 s. */
  @Override
  public void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
    }
    threads.close(CLOSE_TIMEOUT);
    boolean finishing = groups.isFinishing();
    for (FileGroup group : groups()) {
      String left = group.left();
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
   * @param updated the replaced files
   * @param failures what failed, one line each
   * @param warnings failed reloads, which stay pending: the program may not run yet
   */
  public record Result(List<Path> updated, List<String> failures, List<String> warnings) {
    /** Copies the lists. */
    public Result {
      updated = List.copyOf(updated);
      failures = List.copyOf(failures);
      warnings = List.copyOf(warnings);
    }
  }

  /**
   * Updates files once, without delays, on the calling thread. For a process that ends soon; the
   * next one repeats what failed. Does no harm beside a process that keeps the same files.
   *
   * @param files see {@link #requireDistinct}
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
    FileGroup.Context context = context(store, confDir, log, /* once= */ true);
    for (List<FileSpec> specs : groups(files)) {
      FileGroup group = new FileGroup(specs, null, context, new WorkerThread());
      group.offer(snapshot);
      long ignored = group.step();
      updated.addAll(group.updated());
    }
    return new Result(updated, failures, warnings);
  }
}
