package io.github.serfhandler.history;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.config.ChangeSetId;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.files.BackgroundWriter;
import io.github.serfhandler.history.Change.Kind;
import io.github.serfhandler.problem.Incident;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.ReactiveWorker;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Records the changes that the daemon sees. Thread-safe.
 *
 * <p>Callers only add to a bounded queue. The task {@code history} describes the changes and writes
 * them, so a slow or full disk delays nothing else. It waits briefly, so that responses leave first
 * and a burst needs one write. It syncs the file a second later, when a failover is over. Every 10
 * s it sets the file's time, from which the next daemon learns when this one crashed. It syncs that
 * change too, so that {@code DiskAccess} notices a stalled disk on an idle node.
 */
public final class History implements AutoCloseable {
  private static final System.Logger LOG = System.getLogger("io.github.serfhandler.history");
  private static final String STOPPED = "stopped";
  private static final int MAX_WAITING = 20_000;
  private static final int MAX_RECENT = 150;
  private static final int MAX_LOGGED = 20;
  private static final int MAX_SETS = 10_000;

  /** A version has the time at which its change set was prepared, which can take minutes. */
  private static final long SET_MILLIS = 600_000;

  private static final long SYNC_MILLIS = 1000;
  private static final long TOUCH_MILLIS = 10_000;

  /** The kinds of change that no other component logs. */
  private static final Set<Kind> LOGGED =
      EnumSet.of(
          Kind.JOINED, Kind.FAILED, Kind.LEFT, Kind.HEALTH, Kind.HEALTHY, Kind.GONE, Kind.ZONE);

  /** Work that finds changes, on the history's thread. */
  public interface Finder {
    void find(Consumer<Change> receiver) throws InterruptedException;
  }

  private final Scheduler scheduler;
  private final WorkerThread worker;
  private final Queue<Finder> finders = new LinkedBlockingQueue<>(MAX_WAITING);
  private final AtomicLong dropped = new AtomicLong();
  private volatile @Nullable Path confDir;
  private volatile List<Change> recent = List.of();
  private final Tracked<List<Problem>> problems = new Tracked<>(List.of());
  private volatile Runnable listener = () -> {};

  // Confined to the worker thread.
  /** The previous daemon's last entry for each instance that this one has not seen yet, by key. */
  final Map<String, Change> unconfirmed = new LinkedHashMap<>();

  /** The names of the recorded change sets; complete from {@link #setsSince} on. */
  private final Set<String> sets = new HashSet<>();

  private String setsSince = "";
  private final List<Change> found = new ArrayList<>();
  private final FlapFilter flaps = new FlapFilter(found::add);
  private final Queue<Change> unwritten = new ArrayDeque<>();
  private @Nullable HistoryFiles files;
  private long ranAt;
  private long touchAt;

  /** The {@link Scheduler#nanoTime} at which the queued work starts; null if it is not planned. */
  private @Nullable Long startAt;

  public History(Scheduler scheduler) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.HISTORY);
  }

  /** Starts recording, or moves to another directory. Until then, changes are ignored. */
  public void open(Path directory) {
    if (!directory.equals(confDir)) {
      confDir = directory;
      long now = now();
      find(unused -> resume(directory, now));
      worker.start(this::step, LOG);
    }
  }

  long now() {
    return scheduler.clock().millis();
  }

  /** Records a change that happens now. Does not block. */
  public void add(Kind kind, String subject, String text) {
    Change change = Change.of(now(), kind, subject, text);
    find(receiver -> receiver.accept(change));
  }

  /** Queues work, and returns false if it will not run. Does not block. */
  @CanIgnoreReturnValue
  public boolean find(Finder finder) {
    boolean isQueued = confDir != null && finders.offer(finder);
    dropped.addAndGet(isQueued || confDir == null ? 0 : 1);
    Reactions.resultChanged();
    worker.signal();
    return isQueued;
  }

  private void resume(Path directory, long now) {
    HistoryFiles next = new HistoryFiles(directory);
    files = next;
    Change start = Change.of(now, Kind.AGENT, "started", "serf-handler started");
    expectSetsSince(now);
    try {
      long seen = next.lastSeen();
      recent = List.copyOf(next.last(MAX_RECENT, any -> true));
      if (!recent.isEmpty()) {
        boolean wasStopped = recent.get(recent.size() - 1).subject().equals(STOPPED);
        String cause = wasStopped ? "" : " after a crash, SIGKILL or power loss";
        start = start.during(Math.min(seen, now), start.text() + cause + "; it was not running");
        expectSetsSince(Math.min(seen, now) - SET_MILLIS);
      }
      new HistoryFiles(directory)
          .readNew(one -> one.kind().isOfInstance() || one.kind() == Kind.CONFIG, this::remember);
      next.damaged()
          .forEach(file ->
              LOG.log(
                  Level.WARNING,
                  Incident.loss(
                      ProblemCode.STATE_FILE_DAMAGED,
                      "the history has damaged entries",
                      "skipping the damaged lines of " + file)));
    } catch (IOException e) {
      fail(e);
    }
    found.add(start);
  }

  private void remember(List<Change> earlier) {
    for (Change one : earlier) {
      if (one.kind() == Kind.CONFIG) {
        sets.add(one.instance());
      } else {
        unconfirmed.put(one.key(), one);
      }
    }
    unconfirmed.values().removeIf(one -> one.kind() == Kind.GONE);
  }

  private void expectSetsSince(long millis) {
    setsSince = Instant.ofEpochSecond(millis / 1000).toString();
  }

  /** Returns whether a version belongs to a recent change set that is not recorded yet. */
  boolean mayLack(Entry entry) {
    return entry.time().compareTo(setsSince) >= 0
        && ChangeSetId.of(entry.authorship()).filter(set -> !sets.contains(set.name())).isPresent();
  }

  /** Notes that a change set is being recorded; false if it has been before. */
  boolean addSet(ChangeSetId set) {
    if (sets.size() > MAX_SETS) {
      sets.clear();
      expectSetsSince(now());
    }
    return sets.add(set.name());
  }

  private long step() throws InterruptedException {
    if (!finders.isEmpty()) {
      startAt = startAt == null ? scheduler.nanoTime() + ReactiveWorker.DELAY.toNanos() : startAt;
      long wait = startAt - scheduler.nanoTime();
      if (wait > 0) {
        return wait;
      }
    }
    startAt = null;
    long now = now();
    if (ranAt > 0 && (now - ranAt > 2 * TOUCH_MILLIS || ranAt - now > SYNC_MILLIS)) {
      String text =
          now < ranAt
              ? "the clock was set back by " + (ranAt - now) / 1000 + " s"
              : "serf-handler was suspended, or the clock was set forward";
      found.add(Change.of(now, Kind.AGENT, "clock", "").during(Math.min(now, ranAt), text));
      touchAt = 0;
    }
    for (int count = finders.size(); count > 0; count--) {
      finders.remove().find(change -> flaps.add(change.printable()));
    }
    long nextSummary = flaps.flush(now);
    if (dropped.get() > 0 && unwritten.isEmpty()) {
      String text =
          dropped.getAndSet(0)
              + " changes are missing from the history, because the disk was full or too slow";
      found.add(Change.of(now, Kind.AGENT, "dropped", text));
      LOG.log(
          Level.WARNING,
          Incident.loss(ProblemCode.HISTORY_NOT_SAVED, "the history is incomplete", text));
    }
    save(now);
    ranAt = now();
    return TimeUnit.MILLISECONDS.toNanos(
        unwritten.isEmpty() ? Math.min(nextSummary, touchAt - now) : SYNC_MILLIS);
  }

  private void save(long now) {
    int room = Math.min(found.size(), MAX_WAITING - unwritten.size());
    unwritten.addAll(found.subList(0, room));
    dropped.addAndGet((long) found.size() - room);
    try {
      if (files != null && !unwritten.isEmpty()) {
        touchAt = Math.min(touchAt, now + SYNC_MILLIS);
        files.append(unwritten);
      }
      if (files != null && now >= touchAt) {
        touchAt = now + TOUCH_MILLIS;
        files.touch(now);
      }
      problems.set(List.of());
    } catch (IOException e) {
      fail(e);
    }
    if (!found.isEmpty()) {
      publish();
    }
  }

  /** Passes the new changes to the dashboard and the log. */
  private void publish() {
    List<Change> all = new ArrayList<>(recent);
    all.addAll(found);
    recent = List.copyOf(all.subList(Math.max(0, all.size() - MAX_RECENT), all.size()));
    found.removeIf(change -> !LOGGED.contains(change.kind()));
    found.stream().limit(MAX_LOGGED).forEach(change -> LOG.log(Level.INFO, change.text()));
    if (found.size() > MAX_LOGGED) {
      LOG.log(
          Level.INFO, "and " + (found.size() - MAX_LOGGED) + " more; see: serf-handler history");
    }
    found.clear();
    listener.run();
  }

  private void fail(IOException cause) {
    String reason =
        cause instanceof AccessDeniedException ? "permission denied" : cause.getMessage();
    problems.set(
        List.of(
            Problem.warning(ProblemCode.HISTORY_NOT_SAVED, "the history cannot be saved")
                .because(files + ": " + reason)
                .fix("free space on that disk, or make the directory writable")));
  }

  /** Returns the latest changes in the order of their recording, even if they are not saved. */
  public List<Change> recent() {
    return recent;
  }

  /** Sets the listener for changes of {@link #recent}. It must not block. */
  public void onChange(Runnable next) {
    listener = next;
  }

  public List<Problem> problems() {
    return problems.get();
  }

  public Input problemChanges() {
    return problems;
  }

  /** Records the stop, and waits a bounded time until everything is saved. */
  @Override
  public void close() {
    find(unused -> {
      long ignored = flaps.flush(Long.MAX_VALUE);
      found.add(Change.of(now(), Kind.AGENT, STOPPED, "serf-handler stopped"));
      touchAt = 0;
      worker.close();
    });
    confDir = null;
    try {
      worker.join(Duration.ofSeconds(5));
      if (worker.isAlive()) {
        LOG.log(Level.WARNING, BackgroundWriter.abandoned("history"));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
