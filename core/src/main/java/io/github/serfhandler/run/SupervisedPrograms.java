package io.github.serfhandler.run;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.managed.KeyWatchers;
import io.github.serfhandler.files.managed.Progress;
import io.github.serfhandler.problem.OutOfMemory;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Trigger;
import io.github.serfhandler.util.Names;
import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's view of the programs that the {@code run} command supervises on this node. It reads
 * their {@link Report}s and writes the {@link NodeInfo} for them. It does nothing while the report
 * directory does not exist. Thread-safe, except that {@link #offer} and {@link #writeStatus} are
 * confined to the main thread.
 */
public final class SupervisedPrograms implements KeyWatchers {
  /** How long reports are cached. A product's status needs them once for each of its keys. */
  private static final long CACHE_NANOS = Duration.ofMillis(100).toNanos();

  /** How long the failure of an exited process is shown. */
  private static final long FAILURE_MILLIS = Duration.ofMinutes(10).toMillis();

  private final Scheduler scheduler;
  private final Path confDir;
  private final Path folder;
  private final FileStore store;
  private final System.Logger log;
  private final StateFile nodeInfoFile;
  private final Set<String> rollingKeys = ConcurrentHashMap.newKeySet();
  private final Trigger changes = new Trigger();
  private volatile Scan lastScan;
  private volatile @Nullable Snapshot snapshot;

  /** The reports by file, and the {@link Scheduler#nanoTime} at which they were read. */
  private record Scan(Map<Path, Report> reports, long time) {}

  /** Creates the object without any I/O. */
  public SupervisedPrograms(Scheduler scheduler, Path confDir, FileStore store, System.Logger log) {
    this.scheduler = scheduler;
    this.lastScan = new Scan(Map.of(), scheduler.nanoTime() - CACHE_NANOS);
    this.confDir = confDir;
    this.folder = confDir.resolve(StateFile.FOLDER).resolve(Report.FOLDER);
    this.store = store;
    this.log = log;
    this.nodeInfoFile = new StateFile(store, confDir, NodeInfo.FILE, log);
  }

  /** Accepts the current snapshot of the cluster. */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public void offer(Snapshot next) {
    if (next != snapshot) {
      snapshot = next;
      changes.fire();
    }
  }

  /** Writes the {@link NodeInfo} if it has changed or the first supervised program has appeared. */
  public void writeStatus() {
    FileEvents.track(folder);
    if (folder.toFile().exists()) {
      changes.track();
      write(nodeInfoFile);
    }
  }

  /** Writes on the calling thread, so that the programs know of a rolling update before it acts. */
  @Override
  public void setRolling(Collection<String> keys, boolean takes) {
    boolean isChange = takes ? rollingKeys.addAll(keys) : rollingKeys.removeAll(Set.copyOf(keys));
    if (isChange && folder.toFile().exists()) {
      write(new StateFile(store, confDir, NodeInfo.FILE, log));
      changes.fire(); // The task retries a failed write.
    }
  }

  /** Repeats a write whose text has become outdated, because it may have replaced a newer one. */
  private void write(StateFile file) {
    String written = "";
    for (String text = nodeInfo(); !text.equals(written); text = nodeInfo()) {
      file.invalidate();
      file.writeUnsynced(text);
      written = text;
    }
  }

  /** Returns the text of the {@link NodeInfo}; empty before the first snapshot. */
  private String nodeInfo() {
    Snapshot latest = snapshot;
    return latest == null ? "" : NodeInfo.of(latest, rollingKeys).text();
  }

  @Override
  public List<String> names(String key) {
    return reports(key).stream().map(Report::program).distinct().toList();
  }

  @Override
  public Progress progress(String key) {
    List<Report> all = reports(key);
    long number = all.isEmpty() ? -1 : number(Key.parse(key));
    Progress progress = Progress.DONE;
    for (Report report : all) {
      if (!Objects.equals(report.versions().get(key), number)) {
        progress =
            progress.and(
                Progress.inProgress(report.program() + " has not received the change yet"));
      } else if (!report.reason().isEmpty()) {
        Progress.Stage stage =
            report.isFailure() ? Progress.Stage.FAILED : Progress.Stage.UNDER_WAY;
        progress = progress.and(new Progress(stage, report.reason()));
      }
    }
    return progress;
  }

  private long number(Key key) {
    FileEvents.track(key.file(confDir));
    try {
      return Report.number(VisibleFile.read(store, key.file(confDir), key));
    } catch (StoreException e) {
      return -1; // The status of the key says why.
    }
  }

  /**
   * Returns problems for the programs that cannot use their configuration or have exited after a
   * change.
   */
  public List<Problem> problems() {
    FileEvents.trackEntries(folder);
    Collection<Report> reports = scan(); // The cache may be older than the event.
    Stream<Problem> memory =
        reports.stream()
            .filter(Report::isOom)
            .map(report -> OutOfMemory.problem("serf-handler run for " + report.program()));
    Stream<Problem> outdated =
        reports.stream()
            .filter(Report::isFailure)
            .map(report ->
                Problem.warning(
                        ProblemCode.PROGRAM_OUTDATED,
                        report.program()
                            + " is not running with the newest "
                            + describeKeys(report))
                    .because(report.reason())
                    .fix("correct the cause, or roll back: serf-handler config rollback"));
    return Stream.concat(memory, outdated).distinct().toList();
  }

  /** Names the keys of a program. The stored names of pairs are hashes, so they are omitted. */
  private static String describeKeys(Report report) {
    Set<String> names = new LinkedHashSet<>();
    for (String key : report.versions().keySet()) {
      boolean isPair = KvMapping.configurationKey(key).filter(PlainPair::isKey).isPresent();
      names.add(isPair ? "keys under its prefixes" : key);
    }
    return Names.of(names);
  }

  private List<Report> reports(String key) {
    Scan last = lastScan;
    Collection<Report> all =
        scheduler.nanoTime() - last.time < CACHE_NANOS ? last.reports.values() : scan();
    return all.stream().filter(report -> report.versions().containsKey(key)).toList();
  }

  private Collection<Report> scan() {
    Map<Path, Report> found = new TreeMap<>();
    for (File file : Objects.requireNonNullElse(folder.toFile().listFiles(), new File[0])) {
      if (file.length() > 0) {
        read(file).ifPresent(report -> found.put(file.toPath(), report));
      }
    }
    lastScan = new Scan(found, scheduler.nanoTime());
    return found.values();
  }

  /** Returns whether a process has locked a report. Java rejects two attempts at the same time. */
  private synchronized boolean isLocked(FileChannel channel) throws IOException {
    try (FileLock lock = channel.tryLock(0, Long.MAX_VALUE, /* shared= */ true)) {
      return lock == null;
    }
  }

  /**
   * Returns the report of a running process, or a recent failure report for the current versions.
   */
  private Optional<Report> read(File file) {
    try (FileChannel channel = Directories.openToRead(file.toPath())) {
      Optional<Report> report = Report.read(channel);
      if (isLocked(channel)) {
        return report.or(() -> Optional.ofNullable(lastScan.reports.get(file.toPath())));
      }
      return report
          .filter(one -> one.isFailure() || one.isOom())
          .filter(
              any -> Math.abs(System.currentTimeMillis() - file.lastModified()) < FAILURE_MILLIS)
          .filter(one ->
              one.versions().entrySet().stream()
                  .allMatch(key -> number(Key.parse(key.getKey())) == key.getValue()));
    } catch (IOException | RejectedException e) {
      return Optional.empty(); // Not a report.
    }
  }
}
