package io.github.serfhandler.network.api;

import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.cluster.status.ReasonQueries;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.network.api.kv.KeyValues;
import io.github.serfhandler.service.DownReasons;
import io.github.serfhandler.util.WorkerThread;
import io.github.serfhandler.util.http.HttpException;
import io.github.serfhandler.util.http.HttpServer;
import io.github.serfhandler.util.http.Sender;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The endpoints of Consul's catalog, health, agent and status API for reading. Thread-safe.
 *
 * <p>A product is a datacenter. Queries that wait wake up when their part of the snapshot changes.
 * One thread takes new snapshots and answers them.
 */
public final class ConsulApi implements AutoCloseable {
  private final boolean joined;
  private final ExecutorService executor;
  private final IndexedData<CatalogData> catalog;
  private final KeyValues keyValues;
  private final ReasonQueries reasons;
  private volatile boolean ready;
  private volatile Consumer<String> asked = service -> {};

  /** A snapshot that the executor's thread has not seen yet. */
  private final AtomicReference<@Nullable Snapshot> next = new AtomicReference<>();

  /** The latest one in the catalog; used by the executor's thread. */
  private @Nullable Snapshot shown;

  /**
   * Creates an API that has no snapshot yet.
   *
   * @param joined whether requests that name no datacenter get the services of all products
   * @param configuration the keys of this node; closed with this
   * @param showsKeys whether the configuration can be read as key-value pairs
   * @param reasons why services are out of service; closed by the caller
   */
  public ConsulApi(
      boolean joined,
      ConfigIndex configuration,
      boolean showsKeys,
      ReasonQueries reasons,
      System.Logger log) {
    this.joined = joined;
    this.executor = WorkerThread.executor("api", Integer.MAX_VALUE);
    this.catalog =
        new IndexedData<>(
            new CatalogData(Snapshot.of(View.EMPTY), DownReasons.NONE, false),
            System.currentTimeMillis(),
            executor);
    this.keyValues = new KeyValues(configuration, showsKeys, executor, log);
    this.reasons = reasons;
    reasons.onChange(() -> executor.execute(this::updateCatalog));
  }

  /** Shows a snapshot from now on. Does not wait. */
  public void show(Snapshot snapshot) {
    keyValues.cluster(snapshot.catalog().products(), snapshot.defaultProduct().orElse(""));
    keyValues.products(
        snapshot.view().products().keySet(),
        snapshot.node(snapshot.self()).map(Node::products).orElse(List.of()),
        snapshot.subscription().products());
    // While the catalog is made, only the latest waits: each may have thousands of nodes.
    if (next.getAndSet(snapshot) == null) {
      executor.execute(this::showNext);
    }
  }

  private void showNext() {
    Snapshot snapshot = next.getAndSet(null);
    if (snapshot != null && !snapshot.equals(shown)) {
      shown = snapshot;
      updateCatalog();
    }
  }

  private void updateCatalog() {
    if (shown != null) {
      CatalogData data = new CatalogData(shown, reasons.reasons(shown.catalog()), joined);
      catalog.update(data, data.parts());
      ready = true;
    }
  }

  /** Looks for changes of the configuration now instead of within 5 s. Does not wait. */
  public void configurationChanged() {
    keyValues.changed();
  }

  /**
   * Sets who receives the configuration of this node, and what has changed in it: every five
   * seconds, on the thread that reads the files.
   */
  public void onConfiguration(BiConsumer<ConfigIndex, ConfigIndex.Refreshed> listener) {
    keyValues.listener(listener);
  }

  /**
   * Returns whether somebody may see the configuration of a product. Without a token, these are the
   * products that this node belongs to: every user of the machine can send such requests.
   */
  public boolean isReadable(String product, Sender sender) {
    return keyValues.isReadable(product, sender);
  }

  /** Sets who publishes the keys that requests write; null while nobody can. */
  public void publisher(Supplier<@Nullable LocalPublisher> publisher) {
    keyValues.publisher(publisher);
  }

  /** Sets who takes each service whose instances are asked for, as in {@code shop/web}. */
  public void onAsked(Consumer<String> listener) {
    asked = listener;
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    server.requireTokenForOthers();
    keyValues.addTo(server);
    new AgentEndpoints(this::data).addTo(server);
    new CatalogEndpoints(catalog, this::data, reasons, service -> asked.accept(service))
        .addTo(server);
    MissingEndpoints.addTo(server);
  }

  private CatalogData data() {
    if (!ready) {
      // Clients keep what they know, and ask again.
      throw new HttpException(500, "No cluster leader");
    }
    return catalog.read("").data();
  }

  /** Returns the headers of every answer that has an index. */
  public static Map<String, String> headers(long index) {
    return Map.of(
        "X-Consul-Index", Long.toString(index),
        "X-Consul-KnownLeader", "true",
        "X-Consul-LastContact", "0");
  }

  /** Ends the wait of all queries. */
  @Override
  public void close() {
    keyValues.close();
    catalog.close();
    executor.shutdown();
  }
}
