package io.github.serfhandler.network.api.kv;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.Version;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.config.publish.LocalPublisher;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.network.api.BlockingQuery;
import io.github.serfhandler.network.api.ConsulApi;
import io.github.serfhandler.network.api.IndexedData;
import io.github.serfhandler.network.api.IndexedData.IndexedPart;
import io.github.serfhandler.network.api.ResponseWriter;
import io.github.serfhandler.util.Utf8Buffer;
import io.github.serfhandler.util.WorkerThread;
import io.github.serfhandler.util.http.HttpException;
import io.github.serfhandler.util.http.HttpServer;
import io.github.serfhandler.util.http.Sender;
import io.github.serfhandler.util.http.ServerRequest;
import io.github.serfhandler.util.http.ServerResponse;
import java.io.UncheckedIOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves this node's published configuration through Consul's key-value API. Each key appears as
 * {@code PRODUCT/KEY} and as {@code config/PRODUCT/KEY}. The {@link PlainPair}s of the node's own
 * products are served too. Thread-safe.
 *
 * <p>A background thread scans for changes every five seconds, and immediately after {@link
 * #changed}. Names and versions are kept in memory; values are read on request.
 *
 * <p>Requests without a token see only the products that this node belongs to, because every user
 * of the machine can send them. The names of these products are saved in a file, so that
 * applications get their configuration even if the Serf agent is down when the next process starts.
 */
public final class KeyValues implements AutoCloseable {
  private static final long REFRESH_NANOS = Duration.ofSeconds(5).toNanos();
  private static final int MAX_RESPONSE_BYTES = 8 * 1024 * 1024;

  /** The longest time that a write waits to become visible to reads. */
  private static final Duration MAX_DELAY = Duration.ofSeconds(5);

  private static final String PATH = "/v1/kv/";

  private static final String OWN_PRODUCTS_FILE = "own-products.json";
  private static final String OWN_PRODUCTS = "products";

  /** The prefix of each key's alias. */
  private static final String PREFIX = KvMapping.ALIAS_FOLDER;

  /**
   * The name of the {@link IndexedData} part that covers all keys. {@link #OWN} names the part with
   * the keys of this node's products.
   */
  private static final String ALL = "/";

  private static final String OWN = "//";

  /** A key and its newest version, which is empty if the key's history file is unreadable. */
  private record Pair(Key key, Optional<Version> version) {}

  private final ConfigStore store;
  private final boolean isEnabled;
  private final ConfigIndex index;
  private final IndexedData<SortedMap<String, Pair>> pairs;
  private final KeyWriter writer = new KeyWriter(this);
  private final DisabledReads disabledReads;

  /** Reads values one at a time, because a few large values at once would exhaust the heap. */
  private final ExecutorService reader = WorkerThread.executor("api-values", Integer.MAX_VALUE);

  /**
   * Reads values one at a time for requests with {@code recurse} or {@code keys}, so that they do
   * not delay single-key requests.
   */
  private final ExecutorService bulkReader = WorkerThread.executor("api-all", Integer.MAX_VALUE);

  private final System.Logger log;
  private final WorkerThread worker = WorkerThread.shared();
  private volatile BiConsumer<ConfigIndex, ConfigIndex.Refreshed> listener = (keys, news) -> {};

  /** The products whose keys are served; null until the Serf agent responds. */
  private volatile @Nullable Set<String> products;

  /** The products that this node belongs to; null if no Serf agent has ever reported them. */
  private volatile @Nullable Set<String> ownProducts;

  /** All products of the cluster. New plain pairs are stored in {@link #defaultProduct}. */
  private volatile Set<String> clusterProducts = Set.of();

  private volatile String defaultProduct = "";

  /** Writes by this process that are not yet visible to reads. */
  private final Set<Written> written = ConcurrentHashMap.newKeySet();

  /** A write, with a future that completes when it becomes visible to reads. */
  private record Written(Key key, Version version, CompletableFuture<Void> shown) {}

  // Confined to the worker thread.
  private final StateFile ownProductsFile;
  private final KeyIndexes indexes;
  private List<String> problems = List.of();

  /** The API name of each key that holds a plain pair. */
  private Map<Key, String> plainNames = Map.of();

  /** Whether the initial scan of the files has finished. */
  private volatile boolean isLoaded;

  /**
   * Creates the API and starts the thread that scans for changes.
   *
   * @param index the index of the configuration store; closed with this object
   * @param isEnabled false to disable the key-value API
   */
  public KeyValues(ConfigIndex index, boolean isEnabled, Executor executor, System.Logger log) {
    this.store = index.store();
    this.isEnabled = isEnabled;
    this.index = index;
    index.follow(worker::signal);
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    this.indexes =
        new KeyIndexes(new StateFile(files, store.folder(), KeyIndexes.FILE, log), Instant.now());
    this.pairs =
        new IndexedData<>(Collections.emptySortedMap(), isEnabled ? indexes.first() : 1, executor);
    this.log = log;
    this.disabledReads = new DisabledReads(log);
    this.ownProductsFile = new StateFile(files, store.folder(), OWN_PRODUCTS_FILE, log);
    Set<String> last = ownProductsFile.read(Set.of(), KeyValues::parseProducts);
    this.ownProducts = last.isEmpty() ? null : last;
    worker.start("api-configuration", this::refresh, log);
  }

  /** Sets a listener that receives the configuration index after each refresh. */
  public void listener(BiConsumer<ConfigIndex, ConfigIndex.Refreshed> next) {
    listener = next;
    worker.signal();
  }

  /**
   * Sets the supplier of the publisher for write requests. The supplier returns null while
   * publishing is unavailable.
   */
  public void publisher(Supplier<@Nullable LocalPublisher> publisher) {
    writer.publisher(publisher);
  }

  /** Adds the endpoints to a server. */
  public void addTo(HttpServer server) {
    server.route("GET", "/v1/kv/", this::get);
    server.route("PUT", "/v1/kv/", Update.MAX_FILE_BYTES, writer::put);
    server.route("DELETE", "/v1/kv/", writer::delete);
  }

  /**
   * Sets the products whose keys are served. Until the first call, all products that have files are
   * served.
   *
   * @param own the products in this node's tags; empty while the tags are lost
   * @param subscribed the fallback for {@code own} on a node whose tags have never named a product
   */
  public void products(Set<String> names, Collection<String> own, Set<String> subscribed) {
    boolean isNew = !names.equals(products);
    if (isNew) {
      products = Set.copyOf(names);
    }
    Set<String> belongsTo = own.isEmpty() && ownProducts == null ? subscribed : Set.copyOf(own);
    if (!belongsTo.isEmpty() && !belongsTo.equals(ownProducts)) {
      ownProducts = Set.copyOf(belongsTo);
      isNew = true;
    }
    if (isNew) {
      worker.signal();
    }
  }

  /**
   * Sets the products of the cluster, which determine which API names refer to configuration keys.
   *
   * @param first the default product of this node; empty if it has none
   */
  public void cluster(Set<String> all, String first) {
    clusterProducts = all;
    if (!first.equals(defaultProduct)) {
      defaultProduct = first;
      worker.signal();
    }
  }

  /** Returns the configuration that a name of the form {@code [config/]PRODUCT/KEY} denotes. */
  Optional<Key> configuration(String name) {
    return KvMapping.configurationKey(name)
        .filter(key -> products == null || isProduct(key.product()));
  }

  /** Returns the key that clients see under a name. */
  Optional<Key> find(String name) {
    return Optional.ofNullable(pairs.read(ALL).data().get(name)).map(Pair::key);
  }

  /**
   * Returns the key and content under which a pair is stored.
   *
   * @throws RejectedException in the same cases as {@link KvMapping#of}
   */
  KvMapping mapping(PlainPair pair) {
    Set<String> targets = new TreeSet<>(Objects.requireNonNullElse(ownProducts, Set.<String>of()));
    // The publisher rejects a product that this node does not store.
    configuration(pair.name()).ifPresent(key -> targets.add(key.product()));
    find(pair.name()).ifPresent(key -> targets.add(key.product()));
    String product = defaultProduct;
    return KvMapping.of(
        pair,
        isOwn(product) ? product : "",
        targets,
        key -> Files.exists(key.file(store.folder())));
  }

  private boolean isProduct(String name) {
    Set<String> shown = products;
    return clusterProducts.contains(name)
        || (shown != null && shown.contains(name))
        || index.products().contains(name);
  }

  /** Returns the configuration key in which a plain pair is or will be stored. */
  Key plainKey(String name) {
    Pair known = pairs.read(ALL).data().get(name);
    if (known != null && PlainPair.isKey(known.key())) {
      return known.key();
    }
    String product = defaultProduct;
    if (product.isEmpty() || !isOwn(product)) {
      throw new HttpException(
          503,
          "this node has no product to store the key in; set the tag products of its Serf agent, or wait until the Serf agent responds");
    }
    return PlainPair.key(product, name);
  }

  /** Returns whether a client may read the keys of a product. */
  public boolean isReadable(String product, Sender sender) {
    return sender.allowed() || isOwn(product);
  }

  private boolean isOwn(String product) {
    Set<String> own = ownProducts;
    return own == null || own.contains(product);
  }

  /** Fails with status 403 if the key-value API is disabled. */
  void requireEnabled() {
    if (!isEnabled) {
      throw new HttpException(403, "the key-value API is disabled; set api.kv: on");
    }
  }

  /** Returns the keys whose names begin with a prefix. */
  List<Key> keysWithPrefix(String prefix) {
    return pairs.read(ALL).data().subMap(prefix, prefix + Character.MAX_VALUE).values().stream()
        .map(Pair::key)
        .distinct()
        .toList();
  }

  /**
   * Returns a check-and-set condition on a key's newest version: it must still be the version that
   * had the given {@code ModifyIndex}. For index 0, the key must not exist.
   */
  Predicate<Optional<Version>> unchangedSince(String name, long modifyIndex) {
    if (modifyIndex == 0) {
      return newest -> newest.map(Version::deleted).orElse(true);
    }
    IndexedPart<SortedMap<String, Pair>> now = pairs.read(name);
    Pair pair = now.data().get(name);
    return pair == null || now.index() != KeyIndexes.fromClient(modifyIndex)
        ? newest -> false
        : newest -> newest.equals(pair.version());
  }

  /**
   * Returns a future that completes when the current version of a key is visible to reads, or after
   * a few seconds.
   */
  CompletableFuture<Void> shown(Key key) throws InterruptedException {
    CompletableFuture<Void> shown = new CompletableFuture<>();
    Optional<Version> version = store.newest(key);
    if (version.isEmpty()) {
      shown.complete(null);
      return shown;
    }
    Written change = new Written(key, version.get(), shown);
    written.add(change);
    worker.signal();
    return shown
        .completeOnTimeout(null, MAX_DELAY.toMillis(), TimeUnit.MILLISECONDS)
        .whenComplete((done, error) -> written.remove(change));
  }

  private void completeWritten() {
    for (Written change : written) {
      KeyState state = index.keys(change.key.product()).get(change.key.name());
      if (state == null
          ? change.version.deleted()
          : state.version().filter(now -> !change.version.isNewerThan(now)).isPresent()) {
        change.shown.complete(null);
      }
    }
  }

  /** Triggers an immediate scan for changes. */
  public void changed() {
    worker.signal();
  }

  /** Saves the names of this node's products for the next process. */
  private void saveOwnProducts() {
    Set<String> own = ownProducts;
    if (own != null) {
      JsonArray names = JsonArray.ofTexts(own.stream().sorted().toList());
      ownProductsFile.write(JsonObject.builder().put(OWN_PRODUCTS, names).build().compact() + "\n");
    }
  }

  private static Set<String> parseProducts(JsonValue saved) {
    Set<String> names = new TreeSet<>();
    saved.required(OWN_PRODUCTS).asArray().forEach(name -> names.add(name.asText()));
    return names;
  }

  private void logProblems(List<String> found) {
    for (String problem : found) {
      log.log(
          problems.contains(problem) ? Level.DEBUG : Level.WARNING,
          "cannot read the configuration of " + problem);
    }
    problems = found;
  }

  private long refresh() throws InterruptedException {
    saveOwnProducts();
    Set<String> shown = products;
    if (shown == null) {
      try {
        shown = store.products();
      } catch (StoreException e) {
        log.log(Level.DEBUG, String.valueOf(e.getMessage()));
        return REFRESH_NANOS;
      }
    }
    Set<String> served = shown;
    List<Pair> found = new ArrayList<>();
    ConfigIndex.Refreshed refreshed = store.readers().read(() -> scan(served, found));
    logProblems(refreshed.problems());
    if (isEnabled) {
      updatePairs(found);
      completeWritten();
    } else {
      disabledReads.published(
          found.stream().map(Pair::key).filter(key -> isOwn(key.product())).toList());
    }
    isLoaded = true;
    listener.accept(index, refreshed);
    return REFRESH_NANOS;
  }

  /** Refreshes the index, and adds the served keys of the products to {@code found}. */
  private ConfigIndex.Refreshed scan(Set<String> shown, List<Pair> found)
      throws InterruptedException {
    ConfigIndex.Refreshed refreshed = index.refresh(shown);
    for (String product : shown) {
      index
          .keys(product)
          .forEach(
              (name, state) -> {
                Key key = new Key(product, name);
                if (isServed(key, state)) {
                  found.add(new Pair(key, state.shown()));
                }
              });
    }
    return refreshed;
  }

  /**
   * Returns whether a key is served: it is published, or it might be because its history file is
   * unreadable. Per-instance metadata is omitted, because applications do not expect it among their
   * configuration.
   */
  private boolean isServed(Key key, KeyState state) {
    if (NodeMetadata.isKey(key.name())) {
      return false;
    }
    return state.shown().isPresent() ? !state.shown().get().deleted() : store.hasRecord(key);
  }

  private void updatePairs(List<Pair> found) throws InterruptedException {
    SortedMap<String, Pair> all = new TreeMap<>();
    Map<Key, String> names = new HashMap<>();
    String first = defaultProduct;
    found.sort(
        Comparator.comparing((Pair pair) -> !pair.key().product().equals(first))
            .thenComparing(Pair::key));
    Map<String, Pair> configuration = new HashMap<>();
    for (Pair pair : found) {
      String name = plainName(pair);
      if (name.isEmpty()) {
        configuration.put(pair.key().toString(), pair);
        continue;
      }
      names.put(pair.key(), name);
      if (KvMapping.folderProduct(name, List.of(pair.key().product())).isPresent()) {
        all.put(name, pair);
      } else if (isOwn(pair.key().product())) {
        all.putIfAbsent(name, pair);
      }
    }
    all.putAll(configuration);
    configuration.forEach((name, pair) -> all.putIfAbsent(PREFIX + name, pair));
    plainNames = names;
    Map<String, Object> parts = new HashMap<>(all);
    parts.put(ALL, all);
    parts.put(OWN, own(all));
    indexes.reserve(pairs.next());
    pairs.update(all, parts);
  }

  /**
   * Returns the API name of a plain pair; empty for other keys, and while the pair is unreadable.
   */
  private String plainName(Pair pair) throws InterruptedException {
    String known = plainNames.get(pair.key());
    if (known != null || !PlainPair.isKey(pair.key()) || pair.version().isEmpty()) {
      return known == null ? "" : known;
    }
    try {
      return store
          .content(pair.key(), pair.version().get())
          .flatMap(content -> PlainPair.of(pair.key(), content))
          .map(PlainPair::name)
          .orElse("");
    } catch (StoreException | UncheckedIOException e) {
      log.log(Level.DEBUG, String.valueOf(e.getMessage()));
      return "";
    }
  }

  private SortedMap<String, Pair> own(SortedMap<String, Pair> all) {
    SortedMap<String, Pair> own = new TreeMap<>(all);
    own.values().removeIf(pair -> !isOwn(pair.key().product()));
    return own;
  }

  /** Returns the key name in the request path. */
  static String name(ServerRequest request) {
    return request.path().substring(PATH.length());
  }

  /** Handles {@code GET /v1/kv/KEY}. */
  private CompletionStage<ServerResponse> get(ServerRequest request) {
    BlockingQuery wait = BlockingQuery.of(request);
    if (isEnabled && !isLoaded) {
      // With a 404, clients would assume that all keys were deleted.
      throw new HttpException(500, "the configuration is still loading; try again");
    }
    String key = request.path().substring(PATH.length());
    boolean many = request.query().containsKey("recurse") || request.query().containsKey("keys");
    String name = key.startsWith(PREFIX) ? key.substring(PREFIX.length()) : key;
    int slash = name.indexOf('/');
    Sender sender = request.sender();
    if (key.isEmpty() && !many) {
      throw new HttpException(400, "Missing key name; add it to the path, or ?recurse");
    }
    if (isEnabled
        && slash > 0
        && isProduct(name.substring(0, slash))
        && !isReadable(name.substring(0, slash), sender)
        && own(select(pairs.read(ALL).data(), key, many)).isEmpty()) {
      throw new HttpException(
          403,
          "without api.token, the API only shows the configuration of this node's products; set"
              + " api.token and send it in X-Consul-Token, or add the user to api.allow and use"
              + " api.socket");
    }
    if (!isEnabled) {
      disabledReads.report(key, many);
    }
    long sent = wait.index();
    CompletionStage<IndexedPart<SortedMap<String, Pair>>> next =
        pairs.await(
            !many ? key : sender.allowed() ? ALL : OWN,
            wait.withIndex(KeyIndexes.fromClient(sent)));
    if (sent > 0 && !request.query().containsKey("keys")) {
      store.readers().watch(one -> isSelected(one, key, many), next);
    }
    return next.thenApplyAsync(
        version ->
            answer(request, key, many, version.data(), KeyIndexes.forClient(version.index(), sent)),
        many ? bulkReader : reader);
  }

  private boolean isSelected(Key wanted, String name, boolean many) {
    return select(pairs.read(ALL).data(), name, many).values().stream()
        .anyMatch(pair -> pair.key().equals(wanted));
  }

  private static SortedMap<String, Pair> select(
      SortedMap<String, Pair> all, String key, boolean many) {
    return all.subMap(key, key + (many ? Character.MAX_VALUE : '\0'));
  }

  private ServerResponse answer(
      ServerRequest request, String key, boolean many, SortedMap<String, Pair> all, long now) {
    SortedMap<String, Pair> found = select(all, key, many);
    SortedMap<String, Pair> shown = request.sender().allowed() ? found : own(found);
    requireReadable(request.sender(), key, many, shown);
    Map<String, String> headers = ConsulApi.headers(now);
    if (shown.isEmpty() && !(isEnabled && key.isEmpty() && request.query().containsKey("keys"))) {
      String reason = isEnabled ? "" : "the key-value API is disabled; set api.kv: on\n";
      return new ServerResponse(404, "application/json", headers, reason.getBytes(UTF_8));
    }
    if (request.query().containsKey("keys")) {
      Set<String> names = names(shown.keySet(), key, request.parameter("separator").orElse(""));
      return new ServerResponse(
          200,
          "application/json",
          headers,
          ResponseWriter.bytes(out -> ResponseWriter.texts(out, names)));
    }
    if (request.query().containsKey("raw") && !many) {
      byte[] content = content(key, shown.values().iterator().next()).value();
      return new ServerResponse(200, "text/plain; charset=utf-8", headers, content);
    }
    return new ServerResponse(
        200, "application/json", headers, ResponseWriter.bytes(out -> write(out, shown)));
  }

  /**
   * Fails if a key would be missing from the response because its history file or its product is
   * unreadable. Clients would assume that the key was deleted.
   */
  private void requireReadable(
      Sender sender, String key, boolean many, SortedMap<String, Pair> shown) {
    for (Pair pair : shown.values()) {
      if (pair.version().isEmpty()) {
        throw unreadable(pair.key().toString());
      }
    }
    if (!many && !shown.isEmpty()) {
      return;
    }
    for (String product : index.products()) {
      if (!isReadable(product, sender)) {
        continue;
      }
      for (String folder : List.of(product + "/", PREFIX + product + "/")) {
        boolean isAsked = key.startsWith(folder) || (many && folder.startsWith(key));
        if (isAsked && !index.problem(product).isEmpty()) {
          throw unreadable(product);
        }
      }
    }
  }

  private static HttpException unreadable(String what) {
    return new HttpException(500, "cannot read " + what + " now; see: serf-handler doctor");
  }

  /**
   * Truncates each name after the first separator that follows the prefix, and removes duplicates.
   */
  private static Set<String> names(Set<String> all, String prefix, String separator) {
    Set<String> names = new TreeSet<>();
    for (String name : all) {
      int end = separator.isEmpty() ? -1 : name.indexOf(separator, prefix.length());
      names.add(end < 0 ? name : name.substring(0, end + separator.length()));
    }
    return names;
  }

  private void write(Utf8Buffer out, SortedMap<String, Pair> shown) {
    char before = '[';
    for (Map.Entry<String, Pair> entry : shown.entrySet()) {
      String changed = Long.toString(pairs.read(entry.getKey()).index());
      PlainPair pair = content(entry.getKey(), entry.getValue());
      out.ascii(before).ascii("{\"Key\":").quoted(entry.getKey()).ascii(",\"Value\":");
      if (pair.value().length == 0) {
        out.ascii("null");
      } else {
        out.ascii('"').raw(Base64.getEncoder().encode(pair.value())).ascii('"');
      }
      out.ascii(",\"Flags\":").ascii(Long.toUnsignedString(pair.flags()));
      out.ascii(",\"LockIndex\":0,\"CreateIndex\":").ascii(changed);
      out.ascii(",\"ModifyIndex\":").ascii(changed).ascii('}');
      before = ',';
      if (out.length() > MAX_RESPONSE_BYTES) {
        throw new HttpException(500, "the response would be too large; use a longer prefix");
      }
    }
    out.ascii(']');
  }

  /**
   * Reads a value: a plain pair, or a configuration value formatted as in its file. Fails if the
   * value is currently unreadable.
   */
  private PlainPair content(String name, Pair pair) {
    try {
      Optional<JsonObject> content = store.content(pair.key(), pair.version().orElseThrow());
      if (content.isPresent()) {
        store.readers().delivered(pair.key(), pair.version().orElseThrow());
        Optional<PlainPair> plain =
            PlainPair.isKey(pair.key())
                ? PlainPair.of(pair.key(), content.get())
                : Optional.empty();
        return plain.orElseGet(
            () ->
                new PlainPair(
                    name, content.get().indented(Update.MAX_FILE_BYTES).toByteArray(), 0));
      }
      changed(); // Another process has just replaced this version.
      throw new HttpException(500, pair.key() + " changed while it was being read; try again");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new HttpException(503, "serf-handler is shutting down");
    } catch (StoreException | UncheckedIOException e) {
      throw unreadable(pair.key().toString());
    }
  }

  /** Stops the threads and wakes all blocking queries. */
  @Override
  public void close() {
    writer.close();
    reader.shutdown();
    bulkReader.shutdown();
    worker.close();
    index.close();
    pairs.close();
  }
}
