package io.github.serfhandler.source.watch;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ChangeSet;
import io.github.serfhandler.config.Entry;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.Replica;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.UpdateResult;
import io.github.serfhandler.config.UpdateResult.Result;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.rollout.RolloutQueue;
import io.github.serfhandler.schedule.Backoff;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Loop;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.source.SourceEntry;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.SourceFeed;
import io.github.serfhandler.source.SourceListing;
import io.github.serfhandler.source.directory.DirectorySource;
import io.github.serfhandler.source.directory.UnreadableRootException;
import io.github.serfhandler.source.watch.SourceComparison.Decision;
import io.github.serfhandler.source.watch.SourceComparison.Outcome;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Watches one configuration source. It passes each reported entry to a {@link SourceComparison} and
 * publishes the differences.
 *
 * <p>{@link #run} has its own thread, {@link #recheck} is called by the publishing thread, and
 * {@link #changed} may be called by any thread.
 *
 * <p>One executor compares and publishes, and is the only writer of the {@link SourceSnapshot}. The
 * source's thread, the publishing thread and the {@link RolloutQueue} wait for it. The executor
 * never calls the source, which may hold a lock of its own while it waits; see {@link Reread}.
 */
final class SourceWatcher implements Replica.Listener, RolloutQueue.Owner {
  /** Maximum number of changes per listing that are logged above debug level. */
  private static final int MAX_LOGGED_PER_LISTING = 10;

  /**
   * After a listing without changes, wait at least this multiple of its duration, which limits the
   * share of time spent on listing.
   */
  private static final int LISTING_SHARE = 10;

  private static final Duration MAX_RETRY_PAUSE = Duration.ofSeconds(10);

  /**
   * Delay before a rejected value is retried, because a validation rule may have failed for an
   * unrelated reason.
   */
  private static final Duration REJECTED_PAUSE = Duration.ofMinutes(5);

  /**
   * Delay before a rejected value is retried after another key was published, on which the
   * validation rule may depend.
   */
  private static final Duration REJECTED_PAUSE_AFTER_CHANGE = Duration.ofSeconds(1);

  /**
   * Delay before a value is compared again while another node is running a rolling update for it.
   */
  private static final Duration BUSY_PAUSE = Duration.ofSeconds(20);

  /** Delay before a value is compared again if its rolling update has ended without a verdict. */
  private static final Duration MISSING_PAUSE = Duration.ofMinutes(1);

  private static final Duration CATCH_UP_PAUSE = Duration.ofMillis(100);
  private static final Duration STEP_DELAY = Duration.ofSeconds(1);
  private static final String FOLLOWING = "following";

  /** The stack of a thread that parses the values of a source. */
  static final long STACK_BYTES = 1024 * 1024;

  private final Scheduler scheduler;
  private final ConfigSource source;
  private final SourceSnapshot snapshot;
  private final LocalReplica replica;
  private final Broadcaster broadcaster;
  private final WorkerThread worker;
  private final Sources.PublishSettings settings;
  private final List<SourceWatcher> preferred;

  /** The watchers of lower-priority sources, whose values apply once this source loses a key. */
  private final List<SourceWatcher> fallbacks = new CopyOnWriteArrayList<>();

  private final SourceLog log;
  private final CheckoutProblem checkout;

  /** Event counts since startup, by their names in the status file. */
  private final Map<String, Long> counters =
      new ConcurrentHashMap<>(
          Map.of(
              "published", 0L,
              "unchanged", 0L,
              "lifted", 0L,
              "deleted", 0L,
              "deletesIgnored", 0L,
              "skipped", 0L,
              "listings", 0L,
              "failures", 0L));

  private final AtomicLong sent = new AtomicLong();

  private final SourceComparison comparison;
  private final Rechecks rechecks;
  private final DeletionGuard guard;

  /** The keys whose recheck has waited once for the source's report. Confined to the worker. */
  private final Set<Key> postponed = new HashSet<>();

  /** It has a thread of its own, because workers wait for it and could occupy all shared ones. */
  private final ThreadPoolExecutor executor =
      new ThreadPoolExecutor(
          1,
          1,
          1,
          TimeUnit.MILLISECONDS,
          new LinkedBlockingQueue<>(),
          work -> DaemonThreads.create("source-compare", work, STACK_BYTES));

  /**
   * A read of the source that the decision for an entry needs, and that the feed's thread performs.
   *
   * @param round the key's value in {@link #rounds}; if that changes, the result may be outdated
   */
  private record Reread(SourceEntry entry, Object round, FutureTask<Optional<SourceEntry>> task) {}

  /** The keys that are being reread, until their next decision. Confined to the executor. */
  private final Map<Key, Object> rounds = new HashMap<>();

  private final CountDownLatch closing = new CountDownLatch(1);

  /** The distinct failure messages since the source was last read successfully. */
  private final Set<String> failures = new HashSet<>();

  /** The value for {@link SourceStatus#state}. */
  private volatile String state = "starting";

  /** Why the source cannot be read, without the name of the source; null unless it is failing. */
  private volatile @Nullable String failureReason;

  /** The files of the last listing that yield no key. */
  private volatile IgnoredFiles ignored = new IgnoredFiles();

  /** The duration of the previous listing, in nanoseconds. */
  private long lastListing;

  /** Whether a watch on the source is active. */
  private volatile boolean isWatching;

  /** When the source was last read, in milliseconds since 1970. */
  private volatile long lastSuccess;

  /**
   * Creates a watcher, which is started with {@link #run}.
   *
   * @param worker calls {@link #recheck} when it is signalled
   * @param preferred the watchers of other sources, whose values take precedence for keys that both
   *     sources have
   */
  SourceWatcher(
      Scheduler scheduler,
      ConfigSource source,
      SourceSnapshot snapshot,
      LocalReplica replica,
      Broadcaster broadcaster,
      WorkerThread worker,
      Sources.PublishSettings settings,
      List<SourceWatcher> preferred,
      Logger log) {
    this.scheduler = scheduler;
    this.source = source;
    this.snapshot = snapshot;
    this.replica = replica;
    this.broadcaster = broadcaster;
    this.worker = worker;
    this.settings = settings;
    this.preferred = List.copyOf(preferred);
    this.log = new SourceLog(source.name(), log);
    this.checkout = new CheckoutProblem(source.name(), this.log, scheduler.clock()::millis);
    this.comparison = new SourceComparison(source, snapshot, replica, broadcaster, settings);
    this.guard = new DeletionGuard(settings.deletes(), snapshot, this.log);
    this.rechecks = new Rechecks(scheduler::nanoTime);
    snapshot.keys().forEach(key -> replica.keep(key.product()));
    snapshot.retained().forEach(key -> replica.keep(key.product()));
    preferred.forEach(first -> first.fallbacks.add(this));
  }

  /** Watches the source until this watcher is closed. */
  void run() {
    Backoff retries = new Backoff(Duration.ofMillis(400), MAX_RETRY_PAUSE);
    try {
      while (closing.getCount() > 0) {
        long begin = scheduler.nanoTime();
        Duration pause;
        try {
          pause = listAndWatch();
          retries.reset();
        } catch (SourceException | RuntimeException | Error e) {
          if (closing.getCount() > 0) {
            failed(e);
          }
          if (scheduler.nanoTime() - begin > MAX_RETRY_PAUSE.toNanos()) {
            retries.reset();
          }
          pause = retries.nextWithJitter();
        }
        boolean unused = closing.await(pause.toNanos(), TimeUnit.NANOSECONDS);
      }
    } catch (InterruptedException e) {
      return; // The process is shutting down.
    }
  }

  /** Makes {@link #run} return promptly. */
  void close() {
    closing.countDown();
    source.close();
  }

  /** Lets the executor's thread exit whenever it is idle. Work that arrives late still runs. */
  void releaseThread() {
    executor.allowCoreThreadTimeOut(true);
  }

  /** Runs work on the executor, and waits for it. An interrupt is passed on to the work. */
  private void call(Loop.Message work) throws InterruptedException {
    Future<Boolean> done =
        executor.submit(() -> {
          work.run();
          return true;
        });
    try {
      boolean unused = result(done, RuntimeException.class);
    } finally {
      done.cancel(/* mayInterruptIfRunning= */ true);
    }
  }

  /** Waits for a task, and returns its result or throws its exception. */
  static <T, E extends Exception> T result(Future<T> task, Class<E> failure)
      throws E, InterruptedException {
    try {
      return task.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof InterruptedException interrupted) {
        throw interrupted;
      } else if (e.getCause() instanceof Error error) {
        throw error;
      } else if (failure.isInstance(e.getCause())) {
        throw failure.cast(e.getCause());
      }
      throw e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
    }
  }

  /**
   * Lists the source, and then processes its changes until its watch returns.
   *
   * @return the delay before the next listing
   */
  Duration listAndWatch() throws SourceException, InterruptedException {
    useClassLoaderOfSource();
    long begin = scheduler.nanoTime();
    if (!isFollowing()) {
      // Keys that were waiting for the source to recover are compared right after the listing.
      rechecks.makeAllDue();
    }
    if (source instanceof DirectorySource directory && settings.deletes() != DeletePolicy.OFF) {
      directory.awaitDeletions(snapshot::keys);
    }
    SourceListing listing;
    Feed feed = new Feed(true);
    try (feed) {
      listing = source.list(feed);
      end(listing, feed);
    }
    requestStep();
    long end = scheduler.nanoTime();
    isWatching = true;
    try {
      source.watch(listing, changes());
    } finally {
      lastSuccess = scheduler.clock().millis();
      isWatching = false;
    }
    long watched = scheduler.nanoTime() - end;
    // A single listing may only have waited, for other nodes or for git.
    Duration rest = Duration.ofNanos(Math.min(lastListing, end - begin) * LISTING_SHARE - watched);
    lastListing = end - begin;
    boolean isLong = feed.changed == 0 && rest.compareTo(source.interval()) > 0;
    return isLong ? rest : source.interval();
  }

  /** Returns whether the source has been listed and has not failed since. */
  private boolean isFollowing() {
    return state.equals(FOLLOWING);
  }

  /** Sets the context class loader, which libraries in a user's jar use to find their classes. */
  private void useClassLoaderOfSource() {
    Thread.currentThread().setContextClassLoader(source.getClass().getClassLoader());
  }

  /** Returns the feed that receives the changes after a listing. */
  SourceFeed changes() {
    return new Feed(false);
  }

  void failed(Throwable failure) {
    String reason = String.valueOf(failure.getMessage());
    if (!(failure instanceof SourceException)) {
      reason = "internal error " + failure;
      log.error(reason, failure);
    }
    failureReason = failure instanceof UnreadableRootException root ? root.reason() : reason;
    state = Sources.FAILING + reason;
    count("failures");
    log.changes.fire();
    log.log(failures.add(reason) ? Level.WARNING : Level.DEBUG, reason + "; retrying");
  }

  /**
   * Receives a listing, or the changes after one. A listing is published as one change set for each
   * product, and so is each call of {@link #found} after it. Confined to the thread that creates
   * it, and to the executor while that thread waits.
   */
  private final class Feed implements SourceFeed, AutoCloseable {
    private final boolean listing;

    /** Whether this is a listing of a source that has never been listed completely. */
    private final boolean isFirst;

    private final Set<Key> present = new HashSet<>();
    private final Set<String> skipped = new HashSet<>();
    private final IgnoredFiles ignoredFiles = new IgnoredFiles();
    private int changed;

    /** The updates that {@link #publish} has yet to publish or queue, by product. */
    private final Map<String, ChangeSet> sets = new TreeMap<>();

    private final List<Update> rolling = new ArrayList<>();

    /** The keys that the snapshot can forget once their deletion is published. */
    private final Set<Key> deleted = new HashSet<>();

    Feed(boolean listing) {
      this.listing = listing;
      this.isFirst = listing && !snapshot.isListed();
    }

    @Override
    public void found(List<SourceEntry> entries) throws InterruptedException {
      Map<Key, SourceEntry> last = new LinkedHashMap<>();
      for (SourceEntry entry : entries) {
        if (entry.isDeletion() || snapshot.hasRoom(entry.key())) {
          last.put(entry.key(), entry);
          if (!entry.isDeletion()) {
            // Clear this now, because a source with change notifications is rarely listed.
            log.resolved(SourceLog.EMPTY);
          }
        } else if (log.problem(
            "limit",
            "the source has more than %d keys, the maximum for the memory of this process; new keys are skipped. Watch fewer keys, or increase the heap size (SERF_HANDLER_HEAP)"
                .formatted(snapshot.size()))) {
          count("skipped");
        }
      }
      if (listing) {
        present.addAll(last.keySet());
      } else {
        call(() -> {
          last.values().stream()
              .filter(entry -> !entry.isDeletion())
              // Add new keys first, so that a rename does not look like a loss of keys.
              .forEach(entry -> snapshot.addIfMissing(entry.key()));
          Set<Key> deleted =
              last.values().stream()
                  .filter(entry -> entry.isDeletion() && snapshot.value(entry.key()) != null)
                  .map(SourceEntry::key)
                  .collect(Collectors.toSet());
          last.keySet().removeAll(guard.retainLost(deleted));
        });
      }
      compareWhenCaughtUp(last.values(), this);
      if (!listing) {
        call(() -> publish(this));
      }
      requestStep();
    }

    private void add(Update update) {
      sets.computeIfAbsent(update.key().product(), any -> new ChangeSet(replica.store()))
          .add(update);
    }

    /** Discards the rest on the executor, which may still use this feed after an interrupt. */
    @Override
    public void close() {
      CompletableFuture.runAsync(this::discard, executor).join();
    }

    /** Discards what is not published, as after a failed listing, and compares it again later. */
    private void discard() {
      for (ChangeSet set : sets.values()) {
        set.keys().forEach(SourceWatcher.this::recheckSoon);
        set.close();
      }
      rolling.forEach(update -> recheckSoon(update.key()));
      sets.clear();
      rolling.clear();
      deleted.clear();
    }

    @Override
    public void present(Key key) {
      if (listing) {
        present.add(key);
      }
      if (snapshot.value(key) == null) {
        executor.execute(() -> snapshot.addIfMissing(key));
      }
    }

    @Override
    public void unusable(Key key, String reason) {
      present(key);
      CompletableFuture.runAsync(() -> snapshot.put(key, SourceValue.UNKNOWN), executor).join();
      leftOut(key.toString(), reason, true);
    }

    @Override
    public void unreadable(String product, String reason) {
      snapshot.keys().stream().filter(key -> key.product().equals(product)).forEach(present::add);
      leftOut(product, reason, true);
    }

    @Override
    public void skipped(String name, String reason) {
      leftOut(name, reason, false);
    }

    @Override
    public void ignored(String path, String reason) {
      ignoredFiles.add(path, reason);
    }

    private void leftOut(String name, String reason, boolean isProblem) {
      if (skipped.size() < SourceLog.MAX_SUBJECTS) {
        skipped.add(name);
      }
      if (log.skipped(name, reason, isProblem)) {
        count("skipped");
      }
    }

    @Override
    public void hint(String text) {
      log.hint(SafeText.replace(text, '?'));
    }

    @Override
    public void checkout(Checkout now) {
      checkout.update(now);
    }

    /** Returns the given log level, or debug once a listing has had many changes. */
    private Level level(Level level) {
      return changed > MAX_LOGGED_PER_LISTING ? Level.DEBUG : level;
    }
  }

  private void end(SourceListing listing, Feed feed) throws InterruptedException {
    ignored = feed.ignoredFiles;
    if (!ignored.describe().isEmpty()) {
      log.changes.fire();
    }
    if (listing.complete()) {
      List<SourceEntry> deletions = new ArrayList<>();
      call(() -> deletions.addAll(guard.deletions(listing, feed.present, feed.ignoredFiles)));
      compareWhenCaughtUp(deletions, feed);
    }
    call(() -> publishListing(listing, feed));
  }

  private void publishListing(SourceListing listing, Feed feed) throws InterruptedException {
    publish(feed);
    if (listing.complete()) {
      Set<String> names = new HashSet<>(feed.skipped);
      feed.present.forEach(key -> names.add(key.toString()));
      log.retain(names::contains);
      snapshot.listed(listing);
    }
    saveNow();
    if (!feed.present.isEmpty()) {
      log.resolved(SourceLog.EMPTY);
    } else if (!isFollowing() || listing.complete()) {
      log.problem(SourceLog.EMPTY, "no configuration found; " + Sources.KEY_RULE);
    }
    if (!isFollowing() || feed.changed > 0) {
      count("listings");
      log.log(
          Level.INFO,
          "watching; "
              + DeletionGuard.keys(feed.present.size())
              + ", "
              + feed.changed
              + " changed");
    }
    if (!isFollowing()) {
      // The key may have been deleted manually before startup.
      for (Key key : snapshot.retained()) {
        if (replica.store().newest(key).filter(Version::deleted).isPresent()) {
          snapshot.remove(key);
        }
      }
      state = FOLLOWING;
      failureReason = null;
      failures.clear();
      worker.signal();
    }
  }

  /** Waits until this node knows the other nodes' versions of the entries, and compares them. */
  private void compareWhenCaughtUp(Collection<SourceEntry> entries, Feed feed)
      throws InterruptedException {
    Set<String> products =
        entries.stream()
            .filter(entry -> !entry.isEmpty())
            .map(entry -> entry.key().product())
            .collect(Collectors.toSet());
    products.forEach(replica::keep);
    while (!broadcaster.caughtUp(products::contains).getNow(false)) {
      if (closing.await(CATCH_UP_PAUSE.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new InterruptedException();
      }
    }
    compare(entries, feed);
  }

  /** Adds the entries that differ from the replica to a feed. They must have distinct keys. */
  private void compare(Collection<SourceEntry> entries, Feed feed) throws InterruptedException {
    if (entries.isEmpty()) {
      return;
    }
    Queue<Reread> rereads = new ArrayDeque<>();
    call(() -> {
      for (SourceEntry entry : entries) {
        compare(entry, null, feed, rereads);
      }
    });
    while (!rereads.isEmpty()) {
      Reread next = rereads.remove();
      next.task.run();
      call(() -> {
        boolean isCurrent = next.round.equals(rounds.get(next.entry.key()));
        compare(next.entry, isCurrent ? next.task : null, feed, rereads);
      });
    }
  }

  private void compare(
      SourceEntry entry,
      @Nullable Future<Optional<SourceEntry>> current,
      Feed feed,
      Queue<Reread> rereads)
      throws InterruptedException {
    Key key = entry.key();
    snapshot.reached(entry.revision());
    rechecks.remove(key);
    if (!entry.isDeletion() && snapshot.value(key) == null) {
      // After the first listing, the source is known to have lacked the key.
      snapshot.put(key, isFollowing() ? SourceValue.DELETED : SourceValue.UNKNOWN);
    }
    Decision decision = decide(entry, current, feed);
    if (decision.outcome() == Outcome.UNREAD) {
      Object round = rounds.computeIfAbsent(key, any -> new Object());
      rereads.add(new Reread(entry, round, new FutureTask<>(() -> comparison.reread(key))));
      return;
    }
    rounds.remove(key);
    applyDecision(key, decision, feed);
    if (decision.outcome() == Outcome.ROLLING) {
      feed.rolling.add(decision.update().orElseThrow());
    } else if (decision
        .update()
        .filter(update -> update.isDeletion() && isQueued(key))
        .isPresent()) {
      return; // The deletion waits for the rolling update of its change set.
    } else {
      decision.update().ifPresent(feed::add);
      if (decision.outcome() == Outcome.OUTDATED
          || (decision.isFinal() && !decision.isDecidedElsewhere())) {
        settings.rollouts().ifPresent(queue -> queue.remove(key));
      }
    }
    if (entry.isDeletion() && decision.isFinal()) {
      feed.deleted.add(key);
    }
  }

  private boolean isQueued(Key deleted) {
    return settings.rollouts().filter(queue -> queue.deletes(deleted)).isPresent();
  }

  /** Publishes the updates of a feed, or queues them for a rolling update, and empties the feed. */
  private void publish(Feed feed) throws InterruptedException {
    try {
      // Save new keys before they enter the replica, and remove deleted keys afterwards, so that a
      // crash in between cannot lose a deletion.
      saveNow();
      if (!feed.rolling.isEmpty()) {
        queue(feed);
      }
      for (String product : List.copyOf(feed.sets.keySet())) {
        try (ChangeSet set = Objects.requireNonNull(feed.sets.remove(product))) {
          feed.deleted.removeAll(apply(set, feed));
        }
      }
      for (Key key : feed.deleted) {
        comparison.forget(key);
        snapshot.remove(key);
        log.resolved(key.toString());
      }
    } finally {
      feed.discard();
    }
  }

  /** Queues the rolling updates of a feed, together with the deletions in the same products. */
  private void queue(Feed feed) {
    List<Update> updates = new ArrayList<>(feed.rolling);
    for (String product :
        feed.rolling.stream().map(one -> one.key().product()).distinct().toList()) {
      ChangeSet set = feed.sets.get(product);
      for (Update update : set == null ? List.<Update>of() : set) {
        if (update.isDeletion()) {
          updates.add(update);
          feed.deleted.remove(update.key());
        }
      }
      if (set != null) {
        updates.forEach(update -> set.keys().remove(update.key()));
      }
    }
    settings.rollouts().orElseThrow().add(updates, feed.isFirst, this);
    feed.rolling.clear();
  }

  private Decision decide(
      SourceEntry entry, @Nullable Future<Optional<SourceEntry>> current, Feed feed)
      throws InterruptedException {
    // Otherwise the two sources would keep overwriting each other's value.
    for (SourceWatcher other : preferred) {
      if (other.has(entry.key())) {
        return entry.isDeletion()
            ? Decision.NOTHING
            : Decision.of(
                    Outcome.LEFT_OUT_FOR_NOW,
                    "it is also in the %s, whose value takes precedence; remove one of the two"
                        .formatted(other.source.name()))
                .withValue(SourceValue.ELSEWHERE);
      }
    }
    Optional<SourceWatcher> next = entry.isDeletion() ? successor(entry.key()) : Optional.empty();
    // Publishing the deletion first would remove the file for several seconds.
    if (next.isPresent()) {
      return Decision.of(
              Outcome.TAKEN_OVER,
              "%s was deleted from this source; the value in the %s now applies"
                  .formatted(entry.key(), next.get().source.name()))
          .withValue(SourceValue.DELETED);
    }

    // In a source without revisions, a listed value has just been read, so it is current.
    boolean isRead = feed.listing && entry.revision() == 0 && !entry.isDeletion();
    return comparison.decide(entry, isRead, feed.listing, current);
  }

  /** Returns the watcher whose value applies once this source loses a key. */
  private Optional<SourceWatcher> successor(Key key) {
    return fallbacks.stream().filter(other -> other.has(key)).findFirst();
  }

  private boolean has(Key key) {
    SourceValue value = snapshot.value(key);
    return value != null && !value.equals(SourceValue.DELETED);
  }

  /** Schedules publication of this source's value for a key that a preferred source has lost. */
  private void takeOver(Key key) {
    comparison.forget(key);
    settings.rollouts().ifPresent(queue -> queue.remove(key));
    rechecks.after(Duration.ZERO, key);
    worker.signal();
  }

  /** Records and logs the decision for a key, and schedules a retry if one is needed. */
  private void applyDecision(Key key, Decision decision, Feed feed) {
    String name = key.toString();
    decision.value().ifPresent(value -> record(key, value));
    decision.hints().forEach(log::hint);
    switch (decision.outcome()) {
      case NOTHING, CHANGED, ROLLING, UNREAD -> {}
      case UNCHANGED -> {
        count("unchanged");
        log.resolved(name);
      }
      case TAKEN_OVER -> {
        log.log(Level.INFO, decision.reason());
        successor(key).ifPresent(next -> next.takeOver(key));
      }
      case KEPT -> {
        count("deletesIgnored");
        log.log(Level.INFO, decision.reason());
      }
      case REPLACED -> {
        count("lifted");
        log.log(feed.level(Level.WARNING), decision.reason());
      }
      case PLACEHOLDER -> {
        snapshot.remove(key);
        feed.leftOut(name, decision.reason(), false);
      }
      case LEFT_OUT -> feed.leftOut(name, decision.reason(), true);
      case LEFT_OUT_FOR_NOW, OUTDATED -> {
        feed.leftOut(name, decision.reason(), true);
        rechecks.after(REJECTED_PAUSE, key);
      }
      case UNREADABLE -> {
        log.log(Level.DEBUG, decision.reason());
        recheckSoon(key);
      }
      case FAILED -> {
        log.problem(name, decision.reason());
        recheckSoon(key);
      }
    }
  }

  private void record(Key key, SourceValue value) {
    SourceValue before = snapshot.value(key);
    if (before != null && value.differsFrom(before)) {
      rechecks.resetBackoff(key);
    }
    snapshot.put(key, value);
  }

  /** Applies updates to the replica and broadcasts them. Returns the keys that will be retried. */
  private Set<Key> apply(ChangeSet set, Feed feed) throws InterruptedException {
    Set<Key> pending = new HashSet<>();
    int before = feed.changed;
    ChangeSet.Result results = replica.publish(set, Entry.STORE + source.name());
    broadcaster.send(results);
    for (Update update : set) {
      Key key = update.key();
      UpdateResult result = Objects.requireNonNull(results.keys().get(key));
      if (!result.isError() && result.stored().equals(update.version())) {
        published(update, feed);
        continue;
      }
      pending.add(key);
      String notice = result.notice().orElse("");
      if (result.result() == Result.REJECTED) {
        String reason = "rejected on this node: " + notice;
        applyDecision(key, Decision.of(Outcome.LEFT_OUT_FOR_NOW, reason), feed);
        rechecks.rejected(key);
      } else if (result.result() == Result.FAILED) {
        applyDecision(key, Decision.notStored(key, update.isDeletion(), notice), feed);
      } else { // The key was changed concurrently.
        recheckSoon(key);
      }
    }
    results
        .id()
        .ifPresent(
            id -> log.log(Level.INFO, id + " is published: " + DeletionGuard.keys(id.size())));
    if (feed.changed > before && rechecks.retryRejected(REJECTED_PAUSE_AFTER_CHANGE)) {
      worker.signal();
    }
    return pending;
  }

  @Override
  public void succeeded(List<Update> updates) throws InterruptedException {
    call(() -> publishRolledOut(updates));
  }

  private void publishRolledOut(List<Update> updates) throws InterruptedException {
    Feed feed = new Feed(false);
    for (Update update : updates) {
      if (update.isDeletion()) {
        feed.deleted.add(update.key());
      } else {
        // Nodes sort the fields of signed content.
        String order = settings.key().isPresent() ? "" : update.order();
        snapshot.put(update.key(), SourceValue.published(update.version(), order));
      }
      feed.add(settings.key().map(signer -> signer.sign(update)).orElse(update));
    }
    // The source may have the key again.
    feed.deleted.removeIf(key -> !SourceValue.DELETED.equals(snapshot.value(key)));
    publish(feed);
    requestStep();
  }

  @Override
  public void ended(Update update, FailureKind how, String reason) throws InterruptedException {
    call(() -> ended(update.key(), how, reason));
  }

  private void ended(Key key, FailureKind how, String reason) {
    Feed feed = new Feed(false);
    switch (how) {
      case BUSY -> rechecks.after(BUSY_PAUSE, key);
      case NOT_NOW, REJECTED, INCONCLUSIVE -> {
        applyDecision(key, Decision.of(Outcome.LEFT_OUT_FOR_NOW, reason), feed);
        rechecks.after(MISSING_PAUSE, key);
      }
      case FAILED ->
          applyDecision(
              key,
              Decision.of(Outcome.LEFT_OUT, SourceComparison.rolloutFailure(key, reason)),
              feed);
    }
    requestStep();
  }

  private void published(Update update, Feed feed) {
    feed.changed++;
    count("published");
    if (update.isDeletion()) {
      count("deleted");
    }
    log.resolved(update.key().toString());
    log.log(feed.level(Level.INFO), update + " is published");
    sent.incrementAndGet();
  }

  /** Schedules another comparison of a key within a few seconds. */
  private void recheckSoon(Key key) {
    rechecks.scheduleWithBackoff(key, MAX_RETRY_PAUSE);
    worker.signal();
  }

  /** Schedules another comparison of a key that someone else has changed in the replica. */
  @Override
  public void changed(Key key, Version version, String order) {
    if (version.deleted() && snapshot.forgetRetained(key)) {
      requestStep();
    }
    SourceValue value = snapshot.value(key);
    if (SourceValue.ELSEWHERE.equals(value)) {
      rechecks.remove(key); // The preferred source may have lost the key.
    }
    if (value != null && value.matches(version, order)) {
      log.resolved(key.toString()); // Another source may have returned to this value.
    } else if (value != null && value.isKnown()) {
      rechecks.scheduleWithBackoff(key);
      worker.signal();
    }
  }

  /**
   * Compares the keys that are due with the source again, and publishes the differences together.
   *
   * @return nanoseconds until the next call, at most {@code max}
   */
  long recheck(long max) throws InterruptedException {
    if (!isFollowing()) {
      // Until a listing has finished, the source may have a different data store than before.
      return max;
    }
    Key key = rechecks.take();
    if (key == null) {
      return rechecks.remaining(max);
    }
    useClassLoaderOfSource();
    try (Feed feed = new Feed(false)) {
      for (Set<Key> seen = new HashSet<>(); key != null; key = rechecks.take()) {
        if (!seen.add(key)) {
          rechecks.after(Duration.ZERO, key);
          break;
        }
        recheck(key, feed);
      }
      call(() -> publish(feed));
    }
    return 0;
  }

  private void recheck(Key key, Feed feed) throws InterruptedException {
    if (!broadcaster.caughtUp(key.product()::equals).getNow(false)) {
      rechecks.after(STEP_DELAY, key);
      return;
    }
    try {
      Optional<SourceEntry> entry = comparison.reread(key);
      // A change that the source has yet to report must not be published without the rest of its
      // set.
      boolean isAhead = entry.filter(one -> one.revision() > snapshot.revision()).isPresent();
      if (isAhead && postponed.add(key)) {
        rechecks.after(STEP_DELAY, key);
        return;
      }
      postponed.remove(key);
      if (entry.isPresent()) {
        compare(List.of(entry.get()), feed);
      } else if (SourceValue.DELETED.equals(snapshot.value(key))) {
        compare(List.of(SourceEntry.deleted(key, snapshot.revision())), feed);
      }
    } catch (SourceException | RuntimeException e) {
      applyDecision(key, Decision.notCompared(key, e), feed);
    }
  }

  /** Saves the keys of the source if they have changed, without waiting for that. */
  @CanIgnoreReturnValue
  CompletableFuture<Boolean> save() {
    return CompletableFuture.runAsync(this::saveNow, executor)
        .handle((done, failure) -> {
          if (failure != null) {
            log.error("internal error; retrying", failure);
          }
          return failure == null;
        });
  }

  private void saveNow() {
    try {
      snapshot.save();
      log.resolved("keys");
    } catch (StoreException e) {
      log.problem("keys", String.valueOf(e.getMessage()));
      requestStep();
    }
  }

  /** Returns the number of changes broadcast since startup. */
  long sent() {
    return sent.get();
  }

  SourceStatus status() {
    return new SourceStatus(
        source.name(),
        state,
        isWatching ? scheduler.clock().millis() : lastSuccess,
        log.leftOut(),
        snapshot.size(),
        snapshot.revision(),
        checkout.last(),
        counters);
  }

  /** Returns the problems of the source and its contents. Does not block on disk I/O. */
  List<Problem> problems() {
    Set<Key> lost = settings.deletes() == DeletePolicy.ON ? snapshot.retained() : Set.of();
    List<Problem> found = new ArrayList<>(log.problems(snapshot::keys, lost, ignored.describe()));
    found.addAll(checkout.problems());
    String reason = failureReason;
    if (reason != null) {
      found.add(
          Problem.critical(ProblemCode.SOURCE_UNREADABLE, source.name() + " cannot be read")
              .because(reason));
    }
    return found;
  }

  Input problemChanges() {
    return log.changes;
  }

  /** Returns a note for each of these products whose files yield no key. */
  List<Problem> ignoredFiles(Set<String> products) {
    return ignored.problems(source.name(), products);
  }

  private void count(String counter) {
    counters.merge(counter, 1L, Long::sum);
    requestStep();
  }

  /** Lets the worker save the state and plan the rechecks, once for a series of changes. */
  private void requestStep() {
    worker.signalWithin(STEP_DELAY.toNanos());
  }
}
