package io.github.serfhandler.run;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.KvFolder;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.config.VisibleFile;
import io.github.serfhandler.config.kv.PlainPair;
import io.github.serfhandler.config.metadata.SharedMetadata;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Finds the keys of a {@link KvFolder} in the configuration directory. Confined to one thread.
 *
 * <p>The name of a pair is only in its file, so each {@code kv.*} file of each product is read
 * once. A product's directory is listed again only when it has changed.
 *
 * <p>A file that cannot be read may belong to the folder. That is an error if the same product has
 * other keys of the folder, or if no product has any. Otherwise it is only a warning, because the
 * user of a program often may not read the files of other products.
 */
final class FolderIndex {
  private static final String ENDING = ".json";

  /**
   * The keys of one product.
   *
   * @param pairs the name of each pair
   * @param others the keys of ordinary configuration
   * @param failure why the listing is incomplete
   */
  private record Listing(
      Optional<FileFingerprint> directory,
      Map<Key, String> pairs,
      List<Key> others,
      Optional<StoreException> failure) {}

  private final Path confDir;
  private final FileStore store;
  private final Consumer<String> log;
  private final Map<String, Listing> products = new TreeMap<>();
  private final Set<String> warned = new HashSet<>();

  FolderIndex(Path confDir, FileStore store, Consumer<String> log) {
    this.confDir = confDir;
    this.store = store;
    this.log = log;
  }

  /** Lists the directories that have changed, and returns whether there were any. */
  boolean refresh() {
    List<String> present =
        list(confDir).stream()
            .filter(NameRules::isLegal)
            .filter(name -> Files.isDirectory(confDir.resolve(name), LinkOption.NOFOLLOW_LINKS))
            .toList();
    boolean isChanged = products.keySet().retainAll(present);
    for (String product : present) {
      long now = System.currentTimeMillis();
      FileFingerprint directory = FileFingerprint.withStatusTime(confDir.resolve(product));
      Listing last = products.get(product);
      if (last == null || !last.directory().equals(Optional.of(directory))) {
        products.put(
            product,
            read(
                product,
                Optional.of(directory).filter(found -> found.isSettled(now)),
                last == null ? Map.of() : last.pairs()));
        isChanged = true;
      }
    }
    return isChanged;
  }

  private Listing read(
      String product, Optional<FileFingerprint> directory, Map<Key, String> known) {
    Map<Key, String> pairs = new HashMap<>();
    List<Key> others = new ArrayList<>();
    Optional<StoreException> failure = Optional.empty();
    List<Key> keys = List.of();
    try {
      keys = keys(product);
    } catch (StoreException e) {
      failure = Optional.of(e);
    }
    for (Key key : keys) {
      try {
        if (PlainPair.isKey(key)) {
          Optional.ofNullable(known.get(key))
              .or(() -> readName(key))
              .ifPresent(name -> pairs.put(key, name));
        } else if (!key.name().startsWith(SharedMetadata.KEY_PREFIX)) {
          others.add(key);
        }
      } catch (StoreException e) {
        failure = Optional.of(e);
      }
    }
    return new Listing(directory, pairs, others, failure);
  }

  private List<Key> keys(String product) {
    return list(confDir.resolve(product)).stream()
        .filter(file -> file.endsWith(ENDING))
        .map(file -> file.substring(0, file.length() - ENDING.length()))
        .filter(NameRules::isLegal)
        .map(name -> new Key(product, name))
        .toList();
  }

  private Optional<String> readName(Key key) {
    VisibleFile file = VisibleFile.read(store, key.file(confDir), key);
    if (!file.problem().isEmpty()) {
      throw new StoreException("cannot use", key.file(confDir), new IOException(file.problem()));
    }
    return file.update()
        .flatMap(Update::content)
        .flatMap(content -> PlainPair.of(key, content))
        .map(PlainPair::name);
  }

  private static List<String> list(Path directory) {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(file -> String.valueOf(file.getFileName())).toList();
    } catch (IOException e) {
      throw new StoreException("cannot list", directory, e);
    } catch (UncheckedIOException e) {
      throw new StoreException("cannot list", directory, new IOException(e.getMessage(), e));
    }
  }

  /**
   * Returns the keys of a folder, each with its name as Consul's clients see it.
   *
   * @throws StoreException if the result may be incomplete; the next refresh tries again
   */
  SortedMap<Key, String> keys(KvFolder folder) {
    SortedMap<Key, String> found = new TreeMap<>();
    products.forEach((product, listing) -> {
      listing.pairs().entrySet().stream()
          .filter(pair -> pair.getValue().startsWith(folder.prefix()))
          .forEach(pair -> found.put(pair.getKey(), pair.getValue()));
      if (folder.isFolderOf(product)) {
        listing.others().forEach(key -> found.put(key, folder.prefix() + key.name()));
      }
    });
    for (Map.Entry<String, Listing> entry : List.copyOf(products.entrySet())) {
      String product = entry.getKey();
      Listing listing = entry.getValue();
      if (listing.failure().isEmpty()) {
        continue;
      }
      if (found.isEmpty()
          || folder.isFolderOf(product)
          || found.keySet().stream().anyMatch(key -> key.product().equals(product))) {
        products.put(
            product,
            new Listing(Optional.empty(), listing.pairs(), listing.others(), listing.failure()));
        throw listing.failure().get();
      }
      if (warned.add(product)) {
        log.accept(
            "ignoring any keys of %s in the product %s: %s"
                .formatted(folder, product, listing.failure().get().getMessage()));
      }
    }
    return found;
  }
}
