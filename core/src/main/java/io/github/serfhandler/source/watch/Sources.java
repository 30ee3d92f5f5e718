package io.github.serfhandler.source.watch;

import io.github.serfhandler.config.KeyLimit;
import io.github.serfhandler.config.LocalReplica;
import io.github.serfhandler.config.publish.Broadcaster;
import io.github.serfhandler.config.publish.SigningKey;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.discovery.SnapshotListener;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.rollout.RolloutQueue;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.source.Checkout;
import io.github.serfhandler.source.ConfigSource;
import io.github.serfhandler.source.DeletePolicy;
import io.github.serfhandler.util.MetricSink;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * Publishes the configuration from all configured sources. Each source has a thread {@code
 * source-NAME} and an executor (see {@link SourceWatcher}), and the thread {@code publish} rechecks
 * keys that others have changed. The threads start with the first discovery pass. Thread-safe.
 */
public final class Sources implements SnapshotListener, AutoCloseable {
  /** The name of the status file in {@link StateFile#FOLDER}. */
  public static final String STATUS_FILE = "watch.json";

  /** The naming rule for keys, for use in messages. */
  public static final String KEY_RULE =
      "keys of etcd must match watch.keys; files must be named PRODUCT/KEY.json, .yml or .yaml";

  /** Prefix of the state of a source that cannot be read. The reason follows it. */
  public static final String FAILING = "failing: ";

  private static final long STATUS_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long GRACE_MILLIS = 2000;

  /**
   * How changes are published. Immutable.
   *
   * @param deletes what happens on the nodes when a key is deleted in a source
   * @param key signs the updates; empty for unsigned updates
   * @param rollouts publishes changes as rolling updates; empty to publish them to all nodes at
   *     once. The queue is started and closed together with the sources
   */
  public record PublishSettings(
      DeletePolicy deletes, Optional<SigningKey> key, Optional<RolloutQueue> rollouts) {}

  private final Scheduler scheduler;
  private final PublishSettings settings;
  private final LocalReplica replica;
  private final StateFile statusFile;
  private final Logger log;
  private final List<SourceWatcher> watchers = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private final WorkerThread worker;
  private final Set<String> seenProducts = new HashSet<>();

  /**
   * Products that have keys but have never had a node, each with its {@link NameSuggestions#hint}.
   */
  private final Tracked<Map<String, String>> unknownProducts = new Tracked<>(Map.of());

  private final Tracked<Set<String>> products = new Tracked<>(Set.of());
  private boolean started;
  private long nextStatus;

  /**
   * Creates the watchers for the sources without starting them.
   *
   * @param sources the sources by a short name for threads and files, such as {@code etcd}. The
   *     first source that has a key takes precedence. They are closed with this object
   * @param replica this node's copy of the configuration
   * @param confDir the configuration directory
   */
  public Sources(
      Scheduler scheduler,
      Map<String, ConfigSource> sources,
      PublishSettings settings,
      LocalReplica replica,
      Broadcaster broadcaster,
      FileStore store,
      Path confDir,
      Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.PUBLISH);
    this.nextStatus = scheduler.nanoTime();
    this.settings = settings;
    this.replica = replica;
    this.log = log;
    this.statusFile = new StateFile(store, confDir, STATUS_FILE, log);
    for (Map.Entry<String, ConfigSource> entry : sources.entrySet()) {
      ConfigSource source = entry.getValue();
      Path file = confDir.resolve(StateFile.FOLDER).resolve("watch/" + entry.getKey() + ".json");
      SourceSnapshot snapshot =
          new SourceSnapshot(source.identity(), store, file, KeyLimit.inMemory());
      snapshot.load().ifPresent(problem -> log.log(Level.WARNING, problem));
      SourceWatcher watcher =
          new SourceWatcher(
              scheduler, source, snapshot, replica, broadcaster, worker, settings, watchers, log);
      watchers.add(watcher);
      replica.addListener(watcher);
      Thread thread =
          DaemonThreads.create("source-" + entry.getKey(), watcher::run, SourceWatcher.STACK_BYTES);
      threads.add(thread);
    }
  }

  @Override
  public void passed(PassResult result) {
    products.set(result.snapshot().catalog().products());
    worker.signalWithin(STATUS_INTERVAL_NANOS);
    if (!started) {
      started = true;
      worker.start(this::publish, log);
      settings.rollouts().ifPresent(queue -> queue.start(log));
      threads.forEach(Thread::start);
    }
  }

  /** Does what is due, and returns the nanoseconds until the next call. */
  private long publish() throws InterruptedException {
    long wait = Reactions.COMPARISON.toNanos();
    for (SourceWatcher watcher : watchers) {
      wait = watcher.recheck(wait);
    }
    long untilStatus = nextStatus - scheduler.nanoTime();
    if (untilStatus > 0) {
      return Math.min(wait, untilStatus);
    }
    nextStatus = scheduler.nanoTime() + STATUS_INTERVAL_NANOS;
    watchers.forEach(SourceWatcher::save); // A deletion is saved only after it has been published.
    writeStatus();
    return statusFile.isWritten() ? wait : Math.min(wait, STATUS_INTERVAL_NANOS);
  }

  /**
   * Returns the problems of the sources, and products whose names seem to be misspelled.
   * Thread-safe.
   */
  public List<Problem> problems() {
    List<Problem> found = new ArrayList<>();
    watchers.forEach(watcher -> found.addAll(watcher.problems()));
    watchers.forEach(watcher -> found.addAll(watcher.ignoredFiles(products.get())));
    for (Map.Entry<String, String> unknown : unknownProducts.get().entrySet()) {
      String product = unknown.getKey();
      String hint = unknown.getValue();
      // Products without a similar name may get nodes later, or are directories of other programs.
      if (!hint.isEmpty()) {
        found.add(
            Problem.warning(ProblemCode.PRODUCT_WITHOUT_NODES, "no node has the keys of " + product)
                .because("a watched source has them, and no node belongs to the product" + hint)
                .naming(product));
      }
    }
    return found;
  }

  public Input problemChanges() {
    return Input.anyOf(
        products,
        unknownProducts,
        Input.anyOf(watchers.stream().map(SourceWatcher::problemChanges).toList()));
  }

  /** Reports the metrics of the sources. Thread-safe. */
  public void collect(MetricSink sink) {
    for (SourceStatus status : statuses()) {
      status.checkout().ifPresent(git -> collect(status.name(), git, sink));
    }
  }

  private static void collect(String source, Checkout git, MetricSink sink) {
    sink.gauge(
        "serf_handler_git_commit",
        "The published commit of a watched directory; always 1.",
        1,
        "source",
        source,
        "branch",
        git.branch(),
        "commit",
        git.commit());
    if (git.fetched() > 0) {
      sink.gauge(
          "serf_handler_git_fetch_timestamp_seconds",
          "When git last fetched successfully for a watched directory.",
          git.fetched() / 1000.0,
          "source",
          source);
    }
  }

  /** Returns the status of each source. Thread-safe. */
  public List<SourceStatus> statuses() {
    return watchers.stream().map(SourceWatcher::status).toList();
  }

  private void writeStatus() {
    statusFile.writeStatus(
        JsonObject.builder()
            .put("sources", JsonArray.of(statuses().stream().map(SourceStatus::json).toList()))
            .put("sent", watchers.stream().mapToLong(SourceWatcher::sent).sum())
            // Kept for scripts written for older releases, which had a separate send queue.
            .put("waiting", 0)
            .put("sendFailures", 0));
    findUnknownProducts();
  }

  /** Finds the products for which a source has keys but which have never had a node. */
  private void findUnknownProducts() {
    Set<String> known = products.get();
    if (known.isEmpty()) {
      return; // This node has not joined the cluster yet.
    }
    // Remember all products, because the only node of a product may be restarting.
    seenProducts.addAll(known);
    Map<String, String> found = new TreeMap<>();
    for (String product : replica.withKept(Set.of())) {
      if (!seenProducts.contains(product)) {
        String hint = NameSuggestions.hint(product, List.copyOf(known));
        found.put(product, hint);
        if (!unknownProducts.get().containsKey(product)) {
          log.log(
              Level.WARNING,
              "no node belongs to the product %s, so no node has its keys%s"
                  .formatted(product, hint.isEmpty() ? "; check the name" : hint));
        }
      }
    }
    unknownProducts.set(found);
  }

  /** Stops the sources within a few seconds and saves their state. */
  @Override
  public void close() {
    watchers.forEach(SourceWatcher::close);
    settings.rollouts().ifPresent(RolloutQueue::close);
    worker.close();
    if (!started) {
      return;
    }
    try {
      worker.join(Duration.ofMillis(GRACE_MILLIS));
      for (Thread thread : threads) {
        // Wait first, because an immediate interrupt would close a file that is being written.
        thread.join(GRACE_MILLIS);
        thread.interrupt();
        thread.join(GRACE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    for (SourceWatcher watcher : watchers) {
      watcher.releaseThread();
      var unused =
          watcher.save().completeOnTimeout(false, GRACE_MILLIS, TimeUnit.MILLISECONDS).join();
    }
    writeStatus();
  }
}
