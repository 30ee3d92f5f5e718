package io.github.serfhandler.network.ui;

import static java.util.concurrent.CompletableFuture.supplyAsync;

import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SerfClient;
import io.github.serfhandler.client.SerfException;
import io.github.serfhandler.cluster.status.ClusterMonitor;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.history.History;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.RequestHandler;
import io.github.serfhandler.http.ServerRequest;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.BlockingQuery;
import io.github.serfhandler.network.api.ConsulApi;
import io.github.serfhandler.problem.ProblemList;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.registry.LocalServices;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The dashboard at {@code /ui/}: a web page and the data endpoints that it watches with blocking
 * queries. Thread-safe.
 */
public final class Dashboard implements AutoCloseable {
  /**
   * The settings of the dashboard. Immutable.
   *
   * @param version the version of serf-handler
   * @param cluster the name of the cluster; empty if it has none
   * @param isSigned whether this node accepts only signed configuration
   * @param showsContents whether the page may show configuration values
   * @param plainFiles the files that are written without a check or a reload
   */
  public record Options(
      String version,
      String cluster,
      boolean isSigned,
      boolean showsContents,
      List<Path> plainFiles) {
    public Options {
      plainFiles = List.copyOf(plainFiles);
    }
  }

  private static final int MAX_QUERIES = 20;

  private final boolean showsContents;
  private final LocalStore configuration;
  private final ConsulApi api;
  private final StaticFiles files = new StaticFiles();
  private final PageState state;
  private final PeerQueries others;
  private final ExecutorService queries;

  /**
   * Creates a dashboard that has no data yet.
   *
   * @param configuration the configuration store of this node
   * @param api reports configuration changes and decides who may read the configuration
   * @param problems the current problems
   * @param work supplies the status of this node's files, handlers, sources and rolling updates
   * @param services the services of this node
   * @param agent returns a new connection to the Serf agent
   * @param monitor queries the other nodes
   */
  public Dashboard(
      Scheduler scheduler,
      Options options,
      LocalStore configuration,
      ConsulApi api,
      ProblemList problems,
      Supplier<LocalStatus> work,
      LocalServices services,
      Supplier<SerfClient> agent,
      ClusterMonitor monitor,
      History history,
      System.Logger log) {
    this.queries = scheduler.executor(Activity.DASHBOARD_QUERIES, MAX_QUERIES);
    this.showsContents = options.showsContents();
    this.configuration = configuration;
    this.api = api;
    this.others = new PeerQueries(agent, scheduler::nanoTime);
    this.state =
        new PageState(
            scheduler,
            options,
            new LocalSections(work, services),
            problems,
            monitor,
            history,
            new HistoryFile(
                new FileStore(scheduler.clock(), notice -> {}), configuration.folder(), log),
            log);
    ConfigKeys keys = new ConfigKeys();
    api.onConfiguration((index, news) -> keys.scan(index, news).ifPresent(state::show));
  }

  /** Applies new options, except for {@link Options#showsContents}. */
  public void configure(Options changed) {
    state.configure(changed);
  }

  /** Adds the routes for the page, which needs no token, and for its data. */
  public void addTo(HttpServer server) {
    server.openRoute("GET", "/", request -> files.redirect(request, "start.html"));
    server.openRoute("GET", "/ui", request -> files.redirect(request, "index.html"));
    server.openRoute("GET", StaticFiles.FOLDER, files::get);
    server.route("GET", "/ui/data/state", request -> state.await(BlockingQuery.of(request)));
    server.route(
        "GET",
        "/ui/data/overview",
        // This is a legacy path that programs may still use. A request with an index comes from an
        // outdated page.
        request -> {
          if (request.parameter("index").isPresent()) {
            throw new HttpException(410, "serf-handler was updated: reload this page");
          }
          return state.await(BlockingQuery.of(request));
        });
    server.route("GET", "/ui/data/node", request -> Details.node(snapshot(), request).now());
    server.route(
        "GET",
        "/ui/data/config",
        // On another thread, because the disk may be slow.
        request ->
            supplyAsync(() -> Details.config(configuration, showsContents(request), request)));
    server.route(
        "GET",
        "/ui/data/config/nodes",
        onQueryThread(request -> others.key(snapshot(), Details.key(request))));
    server.route(
        "GET",
        "/ui/data/turns",
        onQueryThread(request -> others.rolloutPositions(snapshot(), Details.key(request))));
    server.route("GET", "/ui/data/map", onQueryThread(request -> others.coordinates(snapshot())));
  }

  /**
   * Returns whether a request may see the value of a key, by the same rule as in the key-value API.
   */
  private boolean showsContents(ServerRequest request) {
    return showsContents && api.isReadable(Details.key(request).product(), request.sender());
  }

  private Snapshot snapshot() {
    Snapshot latest = state.snapshot();
    if (latest == null) {
      throw new HttpException(503, "waiting for the first response from the Serf agent");
    }
    return latest;
  }

  /** Wraps a handler so that it runs on the only thread that may use {@link #others}. */
  private RequestHandler onQueryThread(Function<ServerRequest, JsonValue> handler) {
    return request -> {
      try {
        return supplyAsync(
            () -> {
              try {
                return Details.response(handler.apply(request));
              } catch (SerfException e) {
                throw new HttpException(503, String.valueOf(e.getMessage()));
              }
            },
            queries);
      } catch (RejectedExecutionException e) {
        throw new HttpException(503, "too many requests for details; try again later");
      }
    };
  }

  /** Starts showing a new snapshot. Does not block. */
  public void show(Snapshot snapshot) {
    state.show(snapshot);
  }

  /** Marks the displayed state as stale until the next snapshot. Does not block. */
  public void agentLost() {
    state.agentLost();
  }

  /** Wakes all blocking requests and saves the history. */
  @Override
  public void close() {
    queries.shutdownNow();
    state.close();
  }
}
