package io.github.serfhandler.config;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.NaturalOrder;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.render.RenderException;
import io.github.serfhandler.schedule.FileEvents;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads this node's configuration for files that are rendered from it. One thread reads; any thread
 * may call {@link #isCurrent}.
 */
public final class PublishedConfig {
  private final List<ConfigFiles> directories = new ArrayList<>();
  private final Map<Path, FileFingerprint> read = new ConcurrentHashMap<>();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final Map<String, List<String>> listed = new ConcurrentHashMap<>();

  /** The products that the current pass has listed; null if it has not. */
  private volatile @Nullable List<String> products;

  /**
   * Creates a reader for the given configuration directories.
   *
   * @param directories the directories to search; the first one that has a key takes precedence
   */
  public PublishedConfig(List<Path> directories, FileStore store) {
    for (Path directory : directories) {
      this.directories.add(new ConfigFiles(directory, store, OptionalInt.empty()));
    }
  }

  /** Returns a reader that has no configuration. */
  public static PublishedConfig none() {
    return new PublishedConfig(List.of(), new FileStore(Clock.systemUTC(), notice -> {}));
  }

  /**
   * Starts a new rendering pass. {@link #isCurrent} refers to the files that are read from now on.
   */
  public void begin() {
    read.clear();
    used.clear();
    listed.clear();
    products = null;
  }

  /**
   * Runs a rendering pass, and repeats it until it has seen all keys of each change set or none.
   */
  public void readWhole(Runnable pass) {
    try {
      readWhole(pass, 0);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RenderException("interrupted while a change set was being stored");
    }
  }

  @CanIgnoreReturnValue
  private boolean readWhole(Runnable pass, int next) throws InterruptedException {
    if (next == directories.size()) {
      pass.run();
      return true;
    }
    ConfigFiles files = directories.get(next);
    return new ChangeSetBarrier(files.confDir(), files.store())
        .read(() -> readWhole(pass, next + 1));
  }

  /**
   * Returns the content of a key; empty if this node does not have it.
   *
   * @throws RenderException if its file is not valid
   */
  public Optional<JsonObject> read(String product, String name) {
    if (!NameRules.isLegal(product) || !NameRules.isLegal(name)) {
      return Optional.empty();
    }
    Key key = new Key(product, name);
    used.add(key.toString());
    for (ConfigFiles files : directories) {
      Path path = files.file(key);
      read.put(path, FileFingerprint.of(path));
      VisibleFile file = files.readFile(key);
      if (file.isPresent()) {
        if (file.update().isEmpty()) {
          throw new RenderException(
              "cannot use the configuration %s: %s; publish it again"
                  .formatted(path, file.problem()));
        }
        return file.update().get().content().map(content -> inOrder(content, files, key));
      }
    }
    return Optional.empty();
  }

  /**
   * Returns a content with its fields in the published or staged order. Content that an earlier
   * release stored stays sorted, so that upgrading serf-handler changes no rendered file.
   */
  private static JsonObject inOrder(JsonObject content, ConfigFiles files, Key key) {
    if (content.order().isEmpty()) {
      return content;
    }
    try {
      Optional<KeyHistoryFile> record = files.readRecord(key);
      boolean isStaged =
          files.readStaged(key, record).filter(file -> !file.staged().isReturned()).isPresent();
      boolean isOrdered =
          isStaged || (record.isPresent() && !record.get().newest().order().isEmpty());
      return isOrdered ? content : content.sorted();
    } catch (KeyHistoryFile.BrokenException e) {
      return content.sorted(); // The store repairs and reports it.
    }
  }

  /** Returns whether the newest version of a key is a deletion. */
  boolean isDeleted(Key key) {
    for (ConfigFiles files : directories) {
      try {
        Optional<KeyHistoryFile> record = files.readRecord(key);
        if (record.isPresent() && record.get().newest().version().deleted()) {
          return true;
        }
      } catch (KeyHistoryFile.BrokenException e) {
        return false; // The store repairs and reports it.
      }
    }
    return false;
  }

  /** Returns the sorted names of a product's keys, excluding service metadata. */
  public List<String> keys(String product) {
    if (!NameRules.isLegal(product)) {
      return List.of();
    }
    List<String> names = listed.computeIfAbsent(product, this::list);
    used.add(product + "/*");
    names.forEach(name -> used.add(product + "/" + name));
    return names;
  }

  /** Returns the products that may have keys on this node. */
  public List<String> products() {
    List<String> known = Objects.requireNonNullElseGet(products, this::listProducts);
    products = known;
    return known;
  }

  private List<String> listProducts() {
    return directories.stream()
        .flatMap(files -> files.productDirectories().stream())
        .distinct()
        .toList();
  }

  private List<String> list(String product) {
    return directories.stream()
        .flatMap(files -> files.namesOfFiles(product).stream())
        .filter(name -> !name.startsWith(SharedMetadata.KEY_PREFIX))
        .distinct()
        .sorted(NaturalOrder.INSTANCE)
        .toList();
  }

  /**
   * Returns the keys that the current pass has requested, as {@code PRODUCT/KEY}. Includes {@code
   * PRODUCT/*} if a new key would change the result of the pass.
   */
  public Set<String> used() {
    return Set.copyOf(used);
  }

  /** Returns whether all files that were read are unchanged, and tracks them. */
  public boolean isCurrent() {
    Set<Path> folders = new HashSet<>();
    for (String product : listed.keySet()) {
      directories.forEach(files -> folders.add(files.confDir().resolve(product)));
    }
    folders.forEach(FileEvents::trackEntries);
    for (Map.Entry<Path, FileFingerprint> file : read.entrySet()) {
      if (!folders.contains(file.getKey().getParent())) {
        FileEvents.track(file.getKey());
      }
      if (!file.getValue().equals(FileFingerprint.of(file.getKey()))) {
        return false;
      }
    }
    List<String> known = products;
    if (known != null) {
      directories.forEach(files -> FileEvents.trackEntries(files.confDir()));
    }
    try {
      return (known == null || known.equals(listProducts()))
          && listed.entrySet().stream().allMatch(one -> one.getValue().equals(list(one.getKey())));
    } catch (StoreException e) {
      return false; // The next pass reports the error.
    }
  }

  /** Returns the keys of this node as {@code PRODUCT/KEY}. */
  public List<String> names() {
    List<String> names = new ArrayList<>();
    for (ConfigFiles files : directories) {
      for (String product : files.products()) {
        for (String name : files.namesOfFiles(product)) {
          names.add(product + "/" + name);
        }
      }
    }
    return names;
  }
}
