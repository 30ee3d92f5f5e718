package io.github.serfhandler.network.ui;

import static java.util.concurrent.CompletableFuture.runAsync;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.BlockingQuery;
import io.github.serfhandler.network.api.IndexedData;
import io.github.serfhandler.network.ui.NodeHistory.Row;
import io.github.serfhandler.network.ui.Overview.Section;
import io.github.serfhandler.network.ui.Timeline.Kind;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.WorkerThread;
import io.github.serfhandler.util.http.ServerResponse;
import java.lang.System.Logger.Level;
import java.time.Clock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * What the page shows, and the queries that wait for a change of it. Thread-safe.
 *
 * <p>It consists of sections. One thread makes them: from each snapshot, after each look at the
 * {@link ProblemList}, which is every second, and after changes of the configuration. If one has
 * changed, it wakes the queries, and each page gets the sections that it does not have.
 */
final class PageState implements AutoCloseable {
  private static final String ALL = "all";

  /** How often the history is written. */
  private static final long KEEP_MILLIS = 60_000;

  private static final long CLOSE_MILLIS = 1000;

  private final String name;
  private final String page;
  private final ProblemList problems;
  private final ClusterMonitor fleet;
  private final HistoryFile historyFile;
  private final Clock clock;
  private final System.Logger log;
  private final ExecutorService executor;
  private final IndexedData<Overview> data;

  // Used by the executor's thread.
  private final Timeline timeline = new Timeline();
  private final NodeHistory history = new NodeHistory(timeline);
  private final LocalSections local;
  private final Map<String, Section> sections = new HashMap<>();
  private final long started;

  /** Since when the Serf agent does not answer; 0 if it does. */
  private long agentLost;

  private long keptAt;

  private volatile @Nullable Snapshot shown;

  /** A snapshot that the thread has not seen yet. */
  private final AtomicReference<@Nullable Snapshot> next = new AtomicReference<>();

  /**
   * Creates a state that is empty until the first snapshot.
   *
   * @param name the name of the cluster; may be empty
   * @param page changes with the files of the page
   */
  PageState(
      String name,
      String page,
      LocalSections local,
      ProblemList problems,
      ClusterMonitor fleet,
      HistoryFile historyFile,
      Clock clock,
      System.Logger log) {
    this.name = name;
    this.page = page;
    this.local = local;
    this.problems = problems;
    this.fleet = fleet;
    this.historyFile = historyFile;
    this.clock = clock;
    this.log = log;
    this.started = clock.millis();
    this.keptAt = started;
    this.executor = WorkerThread.executor("dashboard", Integer.MAX_VALUE);
    this.data = new IndexedData<>(new Overview(Map.of()), started, executor);
    executor.execute(() -> historyFile.read().ifPresent(this::restore));
    fleet.reasons().onChange(() -> executor.execute(this::update));
    problems.onLook(() -> executor.execute(this::update));
  }

  /** Continues the history of an earlier process. */
  private void restore(JsonObject saved) {
    try {
      timeline.restore(saved.required("changes"));
      history.restore(saved.required("since"));
      timeline.add(Kind.AGENT, "serf-handler", "started", started);
    } catch (JsonException | IllegalArgumentException e) {
      log.log(Level.DEBUG, "ignoring the history of the dashboard: " + e.getMessage());
    }
  }

  /** Returns the latest snapshot; null before the first. */
  @Nullable Snapshot snapshot() {
    return shown;
  }

  /** Returns the sections that a page does not have, once there are any. */
  CompletionStage<ServerResponse> await(BlockingQuery wait) {
    fleet.look(/* isUrgent= */ true);
    long known = data.known(wait.index());
    return data.await(ALL, wait).thenApply(version -> answer(version, known));
  }

  /** Returns the sections that have changed since an index. */
  private ServerResponse answer(IndexedData.IndexedPart<Overview> version, long known) {
    Set<String> changed = new TreeSet<>(version.data().sections().keySet());
    changed.removeIf(name -> data.read(name).index() <= known);
    return version.data().answer(version.index(), changed);
  }

  /** Shows a snapshot from now on. Does not wait. */
  void show(Snapshot snapshot) {
    // While one is compared, only the latest waits: each may have thousands of nodes.
    if (next.getAndSet(snapshot) == null) {
      executor.execute(this::showNext);
    }
  }

  private void showNext() {
    Snapshot snapshot = next.getAndSet(null);
    boolean mayHaveForgotten = agentLost > 0; // It may have restarted.
    agentLost = 0;
    if (snapshot == null || snapshot.equals(shown)) {
      update();
      return;
    }
    shown = snapshot;
    Map<String, Row> rows = history.update(snapshot.catalog(), mayHaveForgotten, clock.millis());
    sections.put("nodes", Section.of(List.copyOf(rows.values()), Row::json));
    sections.put("kept", ServiceSections.kept(snapshot));
    update();
  }

  /** Shows these keys of the configuration from now on. Does not wait. */
  void show(ConfigKeys.Found found) {
    executor.execute(
        () -> {
          long now = clock.millis();
          found.changes().forEach((key, what) -> timeline.add(Kind.CONFIG, key, what, now));
          sections.putAll(found.sections());
          update();
        });
  }

  /** Shows that the state is old, until the next snapshot. Does not wait. */
  void agentLost() {
    executor.execute(
        () -> {
          agentLost = agentLost > 0 ? agentLost : clock.millis();
          update();
        });
  }

  /** Looks for changes, and wakes the requests that wait if there is one. */
  private void update() {
    Snapshot snapshot = shown;
    long now = clock.millis();
    List<Problem> found = problems.last();
    sections.put(
        "process",
        Section.of(
            JsonObject.builder()
                .put("self", snapshot == null ? "" : snapshot.self())
                .put("fleet", name)
                .put("started", started)
                .put("page", page)
                .build()));
    timeline.follow(problems.lastOwn(), now);
    sections.put("agentLost", Section.of(JsonValue.of(agentLost)));
    sections.put("problems", Section.of(found, Problem::json));
    sections.put("uses", ServiceSections.uses(fleet.uses()));
    sections.putAll(local.look(timeline, now));
    if (snapshot != null) {
      DownReasons why = fleet.reasons().reasons(snapshot.catalog());
      sections.put("reasons", new Section(why, out -> why.json(Reason::text).writeTo(out)));
      sections.put(
          "reasonCodes", new Section(why, out -> why.json(one -> one.code().name()).writeTo(out)));
    }
    sections.put("changes", Section.of(timeline.json()));
    if (now - keptAt >= KEEP_MILLIS) {
      keepHistory();
      // On another thread, because the disk may be slow.
      CompletableFuture<Void> unused = runAsync(historyFile::write);
    }
    Map<String, Section> latest = Map.copyOf(sections);
    if (!latest.equals(data.read(ALL).data().sections())) {
      Map<String, Object> parts = new HashMap<>(latest);
      parts.put(ALL, latest);
      data.update(new Overview(latest), parts);
    }
  }

  /** Lets the history be written: now and then, as it is longer than most changes. */
  private void keepHistory() {
    keptAt = clock.millis();
    historyFile.keep(
        JsonObject.builder()
            .put("changes", timeline.saved())
            .put("since", history.saved())
            .build());
  }

  /** Ends the wait of all requests, and writes the history. */
  @Override
  public void close() {
    problems.onLook(() -> {});
    data.close();
    executor.execute(this::keepHistory);
    executor.shutdown();
    try {
      if (executor.awaitTermination(CLOSE_MILLIS, TimeUnit.MILLISECONDS)) {
        historyFile.write();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
