package io.github.serfhandler.network.api.kv;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.ConfigIndex;
import io.github.serfhandler.config.ConfigStore.KeyState;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.LocalStore;
import io.github.serfhandler.config.PurgeMarker;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.kv.KvMapping;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.NodeMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.http.HttpException;
import io.github.serfhandler.http.Sender;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.network.api.BlockingQuery;
import io.github.serfhandler.network.api.kv.KeyTable.Pair;
import io.github.serfhandler.schedule.Activity;
import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.schedule.Scheduler;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.io.UncheckedIOException;
import java.lang.System.Logger.Level;
import java.nio.file.Files;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Maintains the {@link KeyTable} through which the key-value API sees this node's configuration.
 * Each key appears as {@code PRODUCT/KEY} and as {@code config/PRODUCT/KEY}. The {@link PlainPair}s
 * of the node's own products are served too. Thread-safe.
 *
 * <p>A background thread updates the names of the keys that the {@link ConfigIndex} reports as
 * changed. Names and versions are kept in memory; values are read on request. A request that
 * follows a write waits until the table has it; see {@link #current}.
 *
 * <p>Requests without a token see only the products that this node belongs to, because every user
 * of the machine can send them. The names of these products are saved in a file, so that
 * applications get their configuration even if the Serf agent is down when the next process starts.
 */
public final class KeyView implements AutoCloseable {
  private static final long RETRY_NANOS = Duration.ofSeconds(5).toNanos();

  /** The longest time that requests wait for a write to appear in the table. */
  private static final Duration MAX_DELAY = Duration.ofSeconds(5);

  /** Above this number of changes, naming all keys is cheaper than a search for each name. */
  private static final int MANY_CHANGES = 200;

  /** Each update copies the table, so a stream of writes is collected for this long. */
  private static final long PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private static final String OWN_PRODUCTS_FILE = "own-products.json";
  private static final String OWN_PRODUCTS = "products";

  /** The prefix of each key's alias. */
  private static final String PREFIX = KvMapping.ALIAS_FOLDER;

  private final Scheduler scheduler;
  private final LocalStore store;
  private final boolean isEnabled;
  private final ConfigIndex index;
  private final DisabledReads disabledReads;
  private volatile KeyTable table = new KeyTable(new TreeMap<>(), 1, 1);
  private final System.Logger log;
  private final WorkerThread worker;
  private volatile BiConsumer<ConfigIndex, ConfigIndex.Refreshed> listener = (keys, news) -> {};

  /** The products whose keys are served; null until the Serf agent responds. */
  private volatile @Nullable Set<String> products;

  /** The products that this node belongs to; null if no Serf agent has ever reported them. */
  private volatile @Nullable Set<String> ownProducts;

  /** All products of the cluster. New plain pairs are stored in {@link #defaultProduct}. */
  private volatile Set<String> clusterProducts = Set.of();

  private volatile String defaultProduct = "";

  private final Set<Written> written = ConcurrentHashMap.newKeySet();
  private final Set<Watch> watches = ConcurrentHashMap.newKeySet();

  /** Whether a request has begun to wait for a write since the last update. */
  private final AtomicBoolean isAwaited = new AtomicBoolean();

  /** A result of {@link LocalStore#externalChange} that {@link #written} or the table covers. */
  private volatile long externalChange;

  /**
   * A write that the table may not have yet.
   *
   * @param key null if another process has written any keys
   */
  private record Written(@Nullable Key key, long nanos, CompletableFuture<Void> shown) {}

  /** A blocking query, with the index that its selection had when it began. */
  private record Watch(KeySelection selection, long index, CompletableFuture<Boolean> woken) {}

  // Confined to the worker thread.
  private final StateFile ownProductsFile;
  private final KeyIndexes indexes;
  private List<String> problems = List.of();
  private long pauseUntil;

  /** The API name of each key that holds a plain pair. */
  private final Map<Key, String> plainNames = new ConcurrentHashMap<>();

  /** The keys whose change is not in the table yet, and the pairs whose name could not be read. */
  private final Set<Key> pending = new HashSet<>();

  /** The products that decided the names and the visibility of all keys in the table. */
  private List<Object> scope = List.of();

  private final CompletableFuture<Void> firstScan = new CompletableFuture<>();

  /**
   * Creates the view and starts the thread that scans for changes.
   *
   * @param index the index of the configuration store; closed with this object
   * @param isEnabled false to disable the key-value API
   */
  public KeyView(Scheduler scheduler, ConfigIndex index, boolean isEnabled, System.Logger log) {
    this.scheduler = scheduler;
    this.worker = scheduler.worker(Activity.API_CONFIGURATION);
    this.store = LocalStore.of(index.store());
    this.isEnabled = isEnabled;
    this.index = index;
    index.follow(worker::signal);
    FileStore files = new FileStore(Clock.systemUTC(), notice -> {});
    this.indexes = new KeyIndexes(files, store.folder(), scheduler.clock().instant(), log);
    this.externalChange = store.externalChange();
    this.log = log;
    this.pauseUntil = scheduler.nanoTime();
    this.disabledReads = new DisabledReads(scheduler, log);
    this.ownProductsFile = new StateFile(files, store.folder(), OWN_PRODUCTS_FILE, log);
    Set<String> last = ownProductsFile.read(Set.of(), KeyView::parseProducts);
    this.ownProducts = last.isEmpty() ? null : last;
    written(null); // Writes wait for the first scan.
    store.onStored(this::written);
    worker.start(this::refresh, log);
  }

  /** Sets a listener that receives the configuration index after each refresh. */
  public void listener(BiConsumer<ConfigIndex, ConfigIndex.Refreshed> next) {
    listener = next;
    worker.signal();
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
    return table.find(name).map(item -> item.pair().key());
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

  /** Returns whether this node knows a product of that name. */
  boolean isProduct(String name) {
    Set<String> shown = products;
    return clusterProducts.contains(name)
        || (shown != null && shown.contains(name))
        || index.products().contains(name);
  }

  /** Returns the configuration key in which a plain pair is or will be stored. */
  Key plainKey(String name) {
    Optional<Key> known = find(name).filter(PlainPair::isKey);
    if (known.isPresent()) {
      return known.get();
    }
    String product = defaultProduct;
    if (product.isEmpty() || !isOwn(product)) {
      throw new HttpException(
          503,
          "this node has no product to store the key in; set the tag products of its Serf agent, or wait until the Serf agent responds");
    }
    return PlainPair.key(product, name);
  }

  /**
   * Fails if a write asks for a datacenter in which it would not take effect.
   *
   * @param datacenter the parameter {@code dc}; empty if it is missing
   */
  void requireDatacenter(String datacenter, String name) {
    Set<String> local = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    local.addAll(Objects.requireNonNullElse(ownProducts, Set.<String>of()));
    local.add(defaultProduct);
    KvMapping.folderProduct(name, index.products()).ifPresent(local::add);
    if (!datacenter.isEmpty() && !local.contains(datacenter)) {
      String hint =
          isProduct(datacenter)
              ? ""
              : NameSuggestions.hint(datacenter, List.copyOf(clusterProducts));
      throw new HttpException(
          500,
          "No path to datacenter: this node does not belong to the product %s%s"
              .formatted(
                  SafeText.quote(datacenter),
                  hint.isEmpty() ? "; omit dc, or write on a node of that product" : hint));
    }
  }

  /** Returns whether a client may read the keys of a product. */
  public boolean isReadable(String product, Sender sender) {
    return sender.allowed() || isOwn(product);
  }

  /** Returns whether a selection can include keys of a product. */
  boolean mayInclude(KeySelection selection, String product) {
    return isOwn(product)
        || Stream.of(product + "/", PREFIX + product + "/")
            .anyMatch(folder -> selection.name().startsWith(folder) || selection.contains(folder));
  }

  private boolean isOwn(String product) {
    Set<String> own = ownProducts;
    return own == null || own.contains(product);
  }

  boolean isEnabled() {
    return isEnabled;
  }

  ConfigIndex index() {
    return index;
  }

  DisabledReads disabledReads() {
    return disabledReads;
  }

  /** Completes when {@link #table} is available, or after a few seconds. */
  CompletableFuture<Void> loaded() {
    return isEnabled
        ? firstScan.copy().completeOnTimeout(null, MAX_DELAY.toMillis(), TimeUnit.MILLISECONDS)
        : CompletableFuture.completedFuture(null);
  }

  /** Returns the latest table, which may lack a recent write. */
  KeyTable table() {
    if (isEnabled && !firstScan.isDone()) {
      // With a 404, clients would assume that all keys were deleted.
      throw new HttpException(500, "the configuration is still loading; try again");
    }
    return table;
  }

  /** Makes later requests for a key wait until it has been read again. */
  void written(@Nullable Key key) {
    if (isEnabled) {
      written.add(new Written(key, scheduler.nanoTime(), new CompletableFuture<>()));
      Deferral.run(worker::signal); // The store calls this method under its lock.
    }
  }

  /**
   * Returns a future that tells whether the table has all earlier writes to a selection. It waits a
   * few seconds for them, but not for other keys. Accesses the disk.
   */
  CompletableFuture<Boolean> current(KeySelection selection) {
    long now = store.externalChange();
    if (now != externalChange) {
      written(null);
      externalChange = now; // Only now may other requests skip this step.
    }
    if (written.isEmpty()) {
      return CompletableFuture.completedFuture(true);
    }
    List<Written> awaited = written.stream().filter(one -> mayBeIn(selection, one.key)).toList();
    if (awaited.isEmpty()
        || awaited.stream()
            .anyMatch(one -> scheduler.nanoTime() - one.nanos > MAX_DELAY.toNanos())) {
      return CompletableFuture.completedFuture(awaited.isEmpty());
    }
    isAwaited.set(true);
    worker.signal();
    return CompletableFuture.allOf(
            awaited.stream().map(Written::shown).toArray(CompletableFuture[]::new))
        .thenApply(done -> true)
        .completeOnTimeout(false, MAX_DELAY.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Returns the error for a request for which {@link #current} has failed. */
  static HttpException behind(KeySelection selection) {
    return new HttpException(
        500,
        "cannot read the latest change of %s, because the disk is slow or failing; try again, or see: serf-handler status"
            .formatted(SafeText.quote(selection.name())));
  }

  private boolean mayBeIn(KeySelection selection, @Nullable Key key) {
    if (key == null || selection.contains(key.toString()) || selection.contains(PREFIX + key)) {
      return true;
    }
    String name = plainNames.get(key);
    return name != null
        ? selection.contains(name)
        : PlainPair.isKey(key)
            && (selection.isPrefix() || key.equals(PlainPair.key(key.product(), selection.name())));
  }

  /** Completes when the index of a selection exceeds that of a query, or the query times out. */
  CompletableFuture<Boolean> await(KeySelection selection, BlockingQuery query) {
    KeyTable before = table();
    if (query.index() == 0 || before.servedIndex(selection) > query.index()) {
      return CompletableFuture.completedFuture(true);
    }
    long known = before.index(selection);
    Watch watch = new Watch(selection, known, query.startAfter(before.last()));
    watches.add(watch);
    if (table.index(selection) > known) {
      watch.woken.complete(true);
    }
    return watch.woken.whenComplete((result, error) -> watches.remove(watch));
  }

  /** Applies the changes that the index has found. */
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
    return new TreeSet<>(Json.texts(saved.required(OWN_PRODUCTS)));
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
    long pause = pauseUntil - scheduler.nanoTime();
    if (!isAwaited.getAndSet(false) && pause > 0) {
      return pause;
    }
    saveOwnProducts();
    Set<String> shown = products;
    if (shown == null) {
      try {
        shown = store.products();
      } catch (StoreException e) {
        log.log(Level.DEBUG, String.valueOf(e.getMessage()));
        return RETRY_NANOS;
      }
    }
    Set<String> served = shown;
    List<Written> writes = List.copyOf(written);
    List<ConfigIndex.Refreshed> refreshes = new ArrayList<>(); // A change set repeats the read.
    Batch batch = store.readers().read(() -> read(served, writes, refreshes));
    logProblems(batch.refreshed.problems());
    if (isEnabled) {
      updatePairs(batch);
      firstScan.complete(null);
      writes.forEach(written::remove);
      writes.forEach(one -> one.shown.complete(null));
    }
    pending.stream().filter(key -> !batch.pairs.containsKey(key)).forEach(plainNames::remove);
    pending.retainAll(batch.unread);
    refreshes.forEach(refreshed -> listener.accept(index, refreshed));
    if (!batch.names.isEmpty() && table.rows().size() > MANY_CHANGES) {
      pauseUntil = scheduler.nanoTime() + PAUSE_NANOS;
    }
    boolean isComplete =
        served.equals(products)
            && pending.isEmpty()
            && ownProductsFile.isWritten()
            && (!isEnabled || indexes.isSaved());
    return isComplete ? Reactions.COMPARISON.toNanos() : RETRY_NANOS;
  }

  /**
   * The input of one update of the table.
   *
   * @param names the names whose meaning may have changed
   * @param pairs all keys that one of these names can denote
   * @param unread the plain pairs whose name could not be read
   */
  private record Batch(
      ConfigIndex.Refreshed refreshed, Set<String> names, Map<Key, Pair> pairs, Set<Key> unread) {}

  private Batch read(Set<String> shown, List<Written> writes, List<ConfigIndex.Refreshed> refreshes)
      throws InterruptedException {
    for (Written one : writes) {
      if (one.key == null) {
        index.invalidate();
      } else {
        index.reread(one.key);
      }
    }
    Batch batch =
        new Batch(index.refresh(shown), new HashSet<>(), new HashMap<>(), new HashSet<>());
    refreshes.add(batch.refreshed);
    batch.refreshed.changes().forEach(change -> pending.add(change.key()));
    pending.addAll(batch.refreshed.rewritten());
    List<Object> next = List.of(Optional.ofNullable(ownProducts), defaultProduct);
    boolean isAll = !next.equals(scope) || pending.size() > MANY_CHANGES;
    if (isAll) {
      for (String product : shown) {
        index.keys(product).keySet().forEach(name -> pending.add(new Key(product, name)));
      }
      scope = next;
    }
    for (Key key : pending) {
      Optional<Pair> pair = pair(key.product(), key.name());
      if (!isEnabled) {
        disabledReads.published(key, pair.isPresent() && pair.get().isOwn());
        continue;
      }
      pair.ifPresent(one -> batch.pairs.put(key, one));
      String plain = pair.isPresent() ? plainName(pair.get(), batch.unread) : plainNames.get(key);
      batch.names.add(key.toString());
      batch.names.add(PREFIX + key);
      if (plain != null && !plain.isEmpty()) {
        batch.names.add(plain);
      }
    }
    if (!isAll) {
      batch.names.forEach(name -> addCandidates(name, batch.pairs));
    }
    return batch;
  }

  /** Adds the keys that compete for a name. */
  private void addCandidates(String name, Map<Key, Pair> pairs) {
    for (String product : index.products()) {
      List<String> keys = new ArrayList<>(List.of(PlainPair.key(product, name).name()));
      for (String folder : List.of(product + "/", PREFIX + product + "/")) {
        if (name.startsWith(folder)) {
          keys.add(name.substring(folder.length()));
        }
      }
      keys.forEach(key -> pair(product, key).ifPresent(one -> pairs.putIfAbsent(one.key(), one)));
    }
  }

  /** Returns the current version of a key; empty if the key is not served. */
  private Optional<Pair> pair(String product, String name) {
    return Optional.ofNullable(index.keys(product).get(name))
        .filter(
            state -> index.products().contains(product) && isServed(new Key(product, name), state))
        .map(state -> new Pair(new Key(product, name), state.shown(), isOwn(product)));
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

  private boolean isPurged(Key key) {
    return PurgeMarker.isKey(key)
        || index.keys(key.product()).containsKey(PurgeMarker.keyFor(key).name());
  }

  private void updatePairs(Batch batch) throws InterruptedException {
    List<Pair> found = new ArrayList<>(batch.pairs.values());
    Map<String, Pair> all = new HashMap<>();
    String first = defaultProduct;
    found.sort(
        Comparator.comparing((Pair pair) -> !pair.key().product().equals(first))
            .thenComparing(Pair::key));
    Map<String, Pair> configuration = new HashMap<>();
    for (Pair pair : found) {
      String name = plainName(pair, batch.unread);
      if (name.isEmpty()) {
        configuration.put(pair.key().toString(), pair);
        continue;
      }
      if (KvMapping.folderProduct(name, List.of(pair.key().product())).isPresent()) {
        all.put(name, pair);
      } else if (isOwn(pair.key().product())) {
        all.putIfAbsent(name, pair);
      }
    }
    all.putAll(configuration);
    configuration.forEach((name, pair) -> all.putIfAbsent(PREFIX + name, pair));
    if (pending.stream().anyMatch(this::isPurged)) {
      indexes.discardJournal();
    }
    KeyTable before = table;
    // The first update also deletes the saved names whose keys are gone.
    table = firstScan.isDone() ? indexes.update(all, batch.names) : indexes.update(all);
    if (table.last() == before.last() || watches.isEmpty()) {
      return;
    }
    // Searching only the changes keeps many watches of large prefixes cheap.
    KeyTable changes = table.since(before.last());
    for (Watch watch : watches) {
      if (changes.index(watch.selection) > watch.index
          && table.index(watch.selection) > watch.index) {
        watch.woken.complete(true);
      }
    }
  }

  /**
   * Returns the API name of a plain pair; empty for other keys, and while the pair is unreadable.
   */
  private String plainName(Pair pair, Set<Key> unread) throws InterruptedException {
    String known = plainNames.get(pair.key());
    if (known != null || !PlainPair.isKey(pair.key()) || pair.version().isEmpty()) {
      return known == null ? "" : known;
    }
    try {
      Optional<JsonObject> content = store.content(pair.key(), pair.version().get());
      if (content.isEmpty()) {
        unread.add(pair.key());
      }
      Optional<String> name =
          content.flatMap(found -> PlainPair.of(pair.key(), found)).map(PlainPair::name);
      name.ifPresent(found -> plainNames.put(pair.key(), found));
      return name.orElse("");
    } catch (StoreException | UncheckedIOException e) {
      unread.add(pair.key());
      log.log(Level.DEBUG, String.valueOf(e.getMessage()));
      return "";
    }
  }

  /** Stops the scans and wakes all blocking queries. */
  @Override
  public void close() {
    store.onStored(null);
    WorkerThread.closeAll(List.of(worker), MAX_DELAY); // The next view reads the saved indexes.
    index.close();
    watches.forEach(watch -> watch.woken.complete(false));
  }
}
