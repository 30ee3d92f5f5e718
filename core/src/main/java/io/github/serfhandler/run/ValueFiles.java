package io.github.serfhandler.run;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.config.ChangeSetBarrier;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KeySelector;
import io.github.serfhandler.config.KvFolder;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.MissingInputException;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.FileFingerprint;
import java.net.InetAddress;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Reads a program's {@link Values} from the files that the daemon maintains for applications,
 * rereading each file when it changes. Needs no permission other than reading those files. Confined
 * to one thread.
 */
final class ValueFiles {
  private static final int MAX_SERVICES_BYTES = 64 << 20;

  /** How many versions of keys in folders fit into a {@link Report}. */
  private static final int MAX_REPORTED_KEYS = 500;

  private final Path confDir;
  private final FileStore store;
  private final List<? extends KeySelector> selectors;
  private final FolderIndex index;
  private final Predicate<ServiceName> isWanted;
  private final Consumer<String> log;
  private final Map<Path, FileFingerprint> known = new HashMap<>();
  private final Map<Key, VisibleFile> files = new HashMap<>();
  private Map<KvFolder, SortedMap<Key, String>> folders = Map.of();
  private SortedMap<ServiceName, List<Instance>> services = new TreeMap<>();
  private boolean isWarnedOfSize;

  /** Creates a reader for the given keys and folders. Later ones override earlier ones. */
  ValueFiles(
      Path confDir,
      FileStore store,
      List<? extends KeySelector> selectors,
      Predicate<ServiceName> isWanted,
      Consumer<String> log) {
    this.confDir = confDir;
    this.store = store;
    this.selectors = selectors;
    this.index = new FolderIndex(confDir, store, log);
    this.isWanted = isWanted;
    this.log = log;
  }

  /**
   * Reads the files that have changed, and returns whether there were any.
   *
   * @throws StoreException if the file of a key cannot be read; the next call retries
   */
  boolean refresh() throws InterruptedException {
    ChangeSetBarrier barrier = new ChangeSetBarrier(confDir, store);
    boolean isChanged = false;
    FileFingerprint before;
    do { // The keys of a change set must all be old or all be new.
      before = barrier.await();
      isChanged |= readChanged();
    } while (!before.equals(barrier.state()));
    return isChanged;
  }

  private boolean readChanged() {
    boolean isChanged =
        ifChanged(confDir.resolve(new JsonRenderer().fileName()), this::readServices);
    isChanged |= refreshFolders();
    for (Key key : keys()) {
      Path path = key.file(confDir);
      if (Files.exists(path.resolveSibling(""))
          // Without this check, the file would appear to be missing.
          && !Files.isExecutable(path.resolveSibling(""))) {
        throw StoreException.reading(path, new AccessDeniedException(path.toString()));
      }
      isChanged |= ifChanged(path, file -> files.put(key, VisibleFile.read(store, file, key)));
    }
    return isChanged;
  }

  /** Frees the memory of the keys. The next {@link #refresh} reads them again. */
  void forget() {
    files.clear();
    known.clear();
  }

  private boolean refreshFolders() {
    if (selectors.stream().noneMatch(KvFolder.class::isInstance) || !index.refresh()) {
      return false;
    }
    Map<KvFolder, SortedMap<Key, String>> next = new HashMap<>();
    for (KeySelector selector : selectors) {
      if (selector instanceof KvFolder folder) {
        next.put(folder, index.keys(folder));
      }
    }
    boolean isChanged = !next.equals(folders);
    folders = next;
    Set<Key> keys = keys();
    files.keySet().stream()
        .filter(key -> !keys.contains(key))
        .forEach(key -> known.remove(key.file(confDir)));
    files.keySet().retainAll(keys);
    return isChanged;
  }

  /** Returns the named keys and the current keys of the folders, in the order of the selectors. */
  Set<Key> keys() {
    Set<Key> keys = new LinkedHashSet<>();
    for (KeySelector selector : selectors) {
      if (selector instanceof Key key) {
        keys.add(key);
      } else if (selector instanceof KvFolder folder) {
        keys.addAll(keysOf(folder).keySet());
      }
    }
    return keys;
  }

  private SortedMap<Key, String> keysOf(KvFolder folder) {
    return folders.getOrDefault(folder, Collections.emptySortedMap());
  }

  /** Returns the product of the first key; empty while there are only empty folders. */
  String product() {
    return keys().stream().findFirst().map(Key::product).orElse("");
  }

  private boolean ifChanged(Path file, Consumer<Path> reader) {
    FileFingerprint now = FileFingerprint.of(file);
    if (now.equals(known.get(file))) {
      return false;
    }
    reader.accept(file);
    known.put(file, now);
    return true;
  }

  /** Reads the services file. If it cannot be used, the previous services are kept. */
  private void readServices(Path file) {
    SortedMap<ServiceName, List<Instance>> found = new TreeMap<>();
    try {
      byte[] bytes =
          store
              .read(file, MAX_SERVICES_BYTES)
              .orElseThrow(() -> new IllegalArgumentException("it is missing"));
      for (var product : JsonValue.parse(bytes).asObject().members().entrySet()) {
        for (var service : product.getValue().asObject().members().entrySet()) {
          ServiceName name = new ServiceName(product.getKey(), service.getKey());
          if (isWanted.test(name)) {
            found.put(name, Json.toList(service.getValue(), one -> instance(name, one)));
          }
        }
      }
      services = found;
    } catch (StoreException | JsonException | IllegalArgumentException e) {
      log.accept(
          "cannot read the services in %s: %s; start serf-handler agent with this directory"
              .formatted(file, e.getMessage()));
    }
  }

  private static Instance instance(ServiceName name, JsonValue json) {
    int port = (int) Json.number(json, "port");
    InetAddress addr = Addresses.parse(json.required("addr").asText());
    if (addr == null) {
      throw new IllegalArgumentException("an instance of " + name + " has no address");
    }
    return new Instance(
        json.required("name").asText(),
        addr,
        port,
        new ServiceRegistration(name.product(), name.service(), port));
  }

  /** Returns the version number in each key's file; see {@link Report#number}. */
  Map<String, Long> versions() {
    Map<String, Long> versions = new TreeMap<>();
    for (Key key : keys()) {
      if (versions.size() < MAX_REPORTED_KEYS || selectors.contains(key)) {
        versions.put(key.toString(), files.containsKey(key) ? Report.number(files.get(key)) : -1);
      } else if (!isWarnedOfSize) {
        isWarnedOfSize = true;
        log.accept(
            "the key prefixes contain more than %d keys; --wait and --rolling do not wait for the program when keys beyond that limit change"
                .formatted(MAX_REPORTED_KEYS));
      }
    }
    return versions;
  }

  /**
   * Returns the values.
   *
   * @throws MissingInputException if this node lacks a named key, or has no key in a named folder
   * @throws RenderException if a file is invalid, or two JSON fields would have the same variable
   *     name
   */
  Values values() {
    MergedVariables config = new MergedVariables();
    for (KeySelector selector : selectors) {
      if (selector instanceof Key key) {
        config.add(key, content(key));
      } else if (selector instanceof KvFolder folder) {
        if (keysOf(folder).isEmpty()) {
          throw new MissingInputException(
              "there are no keys under %s in %s; import them, or see: serf-handler config list"
                  .formatted(folder, confDir));
        }
        config.add(FolderVariables.of(folder, keysOf(folder), this::content));
      }
    }
    return new Values(config.variables(), services);
  }

  private JsonObject content(Key key) {
    VisibleFile file = files.get(key);
    if (file == null || !file.isPresent()) {
      throw new MissingInputException(
          "key %1$s was not found in %2$s; publish it, write %1$s/ for a Consul KV prefix, or see: serf-handler config list"
              .formatted(key, confDir));
    }
    return file.update()
        .flatMap(Update::content)
        .orElseThrow(() ->
            new RenderException(
                "cannot use %s: %s; publish it again"
                    .formatted(key.file(confDir), file.problem())));
  }
}
