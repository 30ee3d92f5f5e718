package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.HttpServer;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.network.api.kv.KeyValues;
import io.github.serfhandler.network.api.kv.KeyView;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.service.DownReasons;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The read-only endpoints of Consul's catalog, health, agent and status API. Thread-safe.
 *
 * <p>Each product appears as a datacenter. A blocking query wakes up when its part of the snapshot
 * changes. The catalog is built from the latest snapshot when a request needs it, or at once while
 * a query is waiting. On a node without clients, a change therefore costs nothing here.
 */
public final class ConsulApi implements AutoCloseable {
  /** The header with the age of the data, in milliseconds. */
  public static final String LAST_CONTACT = "X-Consul-LastContact";

  /** How long the other listeners of a snapshot, such as load balancers, wait for the responses. */
  private static final long HEAD_START_MILLIS = 10;

  private final boolean joined;
  private final ExecutorService executor;
  private final IndexedData<CatalogData> catalog;
  private final KeyView keyView;
  private final KeyValues keyValues;
  private final MissingEndpoints missingEndpoints;
  private final ReasonQueries reasons;
  private volatile boolean ready;
  private volatile Consumer<String> asked = service -> {};

  /** The latest snapshot; null before the first. */
  private volatile @Nullable Snapshot latest;

  /** Whether the snapshot or the reasons have changed since the catalog was built. */
  private final AtomicBoolean isOutdated = new AtomicBoolean();

  /** The number of catalog requests in progress. */
  private final AtomicInteger queries = new AtomicInteger();

  /**
   * Creates an API that has no snapshot yet.
   *
   * @param joined whether requests that name no datacenter get the services of all products
   * @param configuration the configuration keys on this node; closed with this object
   * @param showsKeys whether the configuration is readable through the key-value API
   * @param reasons supplies the reasons why services are down; the caller closes it
   */
  public ConsulApi(
      Scheduler scheduler,
      boolean joined,
      ConfigIndex configuration,
      boolean showsKeys,
      ReasonQueries reasons,
      System.Logger log) {
    this.joined = joined;
    this.executor = scheduler.executor(Activity.API, Integer.MAX_VALUE);
    this.catalog =
        new IndexedData<>(
            new CatalogData(Snapshot.of(View.EMPTY), DownReasons.NONE, false),
            scheduler.clock().millis(),
            executor);
    this.keyView = new KeyView(scheduler, configuration, showsKeys, log);
    this.keyValues = new KeyValues(scheduler, keyView);
    this.missingEndpoints = new MissingEndpoints(scheduler, log);
    this.reasons = reasons;
    reasons.onChange(this::invalidate);
  }

  /**
   * Starts serving a new snapshot. If queries are waiting, this method returns when their responses
   * have left, but after {@value #HEAD_START_MILLIS} ms at the latest.
   */
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public void updateSnapshot(Snapshot snapshot) {
    keyView.cluster(snapshot.catalog().products(), snapshot.defaultProduct().orElse(""));
    keyView.products(
        snapshot.view().products().keySet(),
        snapshot.node(snapshot.self()).map(Node::products).orElse(List.of()),
        snapshot.subscription().products());
    if (snapshot != latest) {
      latest = snapshot;
      invalidate();
      if (queries.get() > 0) {
        awaitResponses();
      }
    }
  }

  private void awaitResponses() {
    CountDownLatch sent = new CountDownLatch(1);
    // The outer task follows the update, so the inner one follows the responses that it has queued.
    executor.execute(() -> executor.execute(sent::countDown));
    try {
      boolean unused = sent.await(HEAD_START_MILLIS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void invalidate() {
    isOutdated.set(true);
    if (queries.get() > 0) {
      executor.execute(this::updateCatalog);
    }
  }

  /** When this method returns, the catalog has all changes from before the call. */
  private void updateCatalog() {
    Runnable wakeQueries;
    synchronized (this) {
      boolean wasOutdated = isOutdated.getAndSet(false);
      Snapshot snapshot = latest;
      if (!wasOutdated || snapshot == null) {
        return;
      }
      DownReasons known = reasons.reasons(snapshot.catalog());
      CatalogData data = new CatalogData(snapshot, known, joined, catalog.read("").data());
      wakeQueries = catalog.replace(data, data.parts());
      ready = true;
    }
    wakeQueries.run();
  }

  /** Keeps the catalog up to date for as long as a request waits. */
  private CompletableFuture<IndexedData.IndexedPart<CatalogData>> await(
      String part, BlockingQuery query) {
    queries.incrementAndGet();
    return CompletableFuture.completedFuture(null)
        .thenRun(this::updateCatalog)
        .thenCompose(updated -> catalog.await(part, query))
        .whenComplete((version, error) -> queries.decrementAndGet());
  }

  /** Applies the configuration changes that have been found. Does not block. */
  public void configurationChanged() {
    keyView.changed();
  }

  /**
   * Sets a listener that receives this node's configuration and its changes. It is called every
   * five seconds on the thread that reads the files.
   */
  public void onConfiguration(BiConsumer<ConfigIndex, ConfigIndex.Refreshed> listener) {
    keyView.listener(listener);
  }

  /**
   * Returns whether a client may read the configuration of a product. A client without the token
   * may read only the products that this node belongs to, because every user of the machine can
   * send such requests.
   */
  public boolean isReadable(String product, Sender sender) {
    return keyView.isReadable(product, sender);
  }

  /**
   * Sets the supplier of the publisher for keys that requests write. The supplier returns null
   * while publishing is unavailable.
   */
  public void publisher(Supplier<@Nullable LocalPublisher> publisher) {
    keyValues.publisher(publisher);
  }

  /**
   * Sets a listener that receives the name of each service whose instances a client requests, for
   * example {@code shop/web}.
   */
  public void onServiceRequested(Consumer<String> listener) {
    asked = listener;
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    server.requireTokenForOthers();
    keyValues.addTo(server);
    new AgentEndpoints(this::data).addTo(server);
    new CatalogEndpoints(this::await, this::data, reasons, service -> asked.accept(service))
        .addTo(server);
    missingEndpoints.addTo(server);
  }

  private CatalogData data() {
    updateCatalog();
    if (!ready) {
      // On this error, clients keep their cached data and retry.
      throw new HttpException(500, "No cluster leader");
    }
    return catalog.read("").data();
  }

  /** Returns the headers of every response that has an index. */
  public static Map<String, String> headers(long index) {
    return Map.of(
        "X-Consul-Index", Long.toString(index), "X-Consul-KnownLeader", "true", LAST_CONTACT, "0");
  }

  /** Wakes all blocking queries and shuts down the executor. */
  @Override
  public void close() {
    keyValues.close();
    catalog.close();
    executor.shutdown();
  }
}
