package io.github.serfhandler.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.TombstoneArchive.Deletion;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.StateFile;
import io.github.serfhandler.files.StoreException;
import io.github.serfhandler.files.WriteBatch;
import io.github.serfhandler.render.DefaultNames;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The files of the configuration store. Below the configuration directory a key has:
 *
 * <ul>
 *   <li>{@code PRODUCT/KEY.json}: the configuration for users and programs;
 *   <li>{@code .serf-handler/config/PRODUCT/KEY.record}: its versions, see {@link KeyHistoryFile};
 *   <li>{@code KEY.edited} beside the record: an edited file that an update replaced;
 *   <li>{@code KEY.turn} beside the record: a lent version, see {@link StagingFile};
 *   <li>{@code KEY.offer} beside the record: what {@code KEY.json} becomes if a long version is
 *       lent to this node, or is published;
 *   <li>{@code KEY.record.broken} beside the record: a record that could not be read. Another
 *       version of this program may be able to, see {@link #readSetAside};
 *   <li>instead of all these, if it was deleted long ago, a line in the {@link TombstoneArchive}.
 * </ul>
 *
 * <p>Each method that writes is one atomic step. Tests end the process between any two of them.
 * Files are written by the thread that has the {@link ConfigLock}, or by several threads for it.
 */
class ConfigFiles {
  private static final int THREADS = 4;
  private static final int COMPARED_FILES = 20;
  private static final String FILE = ".json";
  private static final String RECORD = ".record";
  private static final String BROKEN = ".broken";
  private static final String LENT = ".turn";
  private static final String OFFERED = ".offer";
  private static final String RECORDS = "config";

  private final Path confDir;
  private final Path records;
  private final FileStore store;
  private final WriteBatch batch;
  private volatile OptionalInt mode;
  private final TombstoneArchive archive;

  /**
   * By product, until the next {@link #sync}: to read the directory for each file would be slow.
   */
  private final Map<String, Integer> usualModes = new ConcurrentHashMap<>();

  private final Path maxKeys;

  /**
   * Creates the files of a configuration directory.
   *
   * @param mode permission bits of a new {@code PRODUCT/KEY.json}; empty for those that most files
   *     of its product have
   */
  ConfigFiles(Path confDir, FileStore store, OptionalInt mode) {
    this.confDir = confDir;
    this.records = confDir.resolve(StateFile.FOLDER).resolve(RECORDS);
    this.store = store;
    this.batch = store.batch();
    this.mode = mode;
    this.archive =
        new TombstoneArchive(store, confDir.resolve(StateFile.FOLDER).resolve("deleted-keys"));
    this.maxKeys = confDir.resolve(StateFile.FOLDER).resolve("max-keys");
  }

  void mode(OptionalInt ofNewFiles) {
    mode = ofNewFiles;
  }

  Path confDir() {
    return confDir;
  }

  Path file(Key key) {
    return key.file(confDir);
  }

  Path record(Key key) {
    return beside(key, RECORD);
  }

  Path edited(Key key) {
    return beside(key, ".edited");
  }

  private Path lent(Key key) {
    return beside(key, LENT);
  }

  /** Returns the record and the file of a key. */
  List<Path> of(Key key) {
    return List.of(record(key), file(key));
  }

  private Path beside(Key key, String ending) {
    return records.resolve(key.product()).resolve(key.name() + ending);
  }

  /** Returns the name of a file below the configuration directory, for messages. */
  String name(Path file) {
    return confDir.relativize(file).toString();
  }

  /**
   * Checks the directories of a product. Symbolic links are rejected, because they may lead
   * anywhere; only the configuration directory itself may be one.
   *
   * @throws RejectedException if the product cannot have files
   */
  void checkProduct(String product) {
    if (DefaultNames.contains(product)) {
      throw new RejectedException(
          "product "
              + product
              + ": the name of a file in the configuration directory; rename the product");
    }
    rejectLink(confDir.resolve(Key.requireName("product", product)));
    rejectLink(records);
    rejectLink(records.resolve(product));
  }

  /** Checks the files of a key before they are written, as {@link #checkProduct}. */
  void check(Key key) {
    checkProduct(key.product());
    rejectLink(file(key));
    rejectLink(edited(key));
  }

  private void rejectLink(Path file) {
    if (Files.isSymbolicLink(file)) {
      throw new RejectedException(
          name(file)
              + " is a symbolic link in the configuration directory; replace it by what it is");
    }
  }

  /** Returns the products that have a file or a record. */
  SortedSet<String> products() {
    SortedSet<String> products = new TreeSet<>();
    for (String name : names(confDir, "")) {
      if (!DefaultNames.contains(name) && !names(confDir.resolve(name), FILE, 1).isEmpty()) {
        products.add(name);
      }
    }
    for (String name : names(records, "")) {
      if (!names(records.resolve(name), RECORD, 1).isEmpty()) {
        products.add(name);
      }
    }
    return products;
  }

  /** Returns the names of the keys of a product that have a record or a file. */
  SortedSet<String> names(String product) {
    SortedSet<String> names = namesOfRecords(product);
    names.addAll(namesOfFiles(product));
    return names;
  }

  /** Returns the names of the keys of a product that have a file. */
  SortedSet<String> namesOfFiles(String product) {
    return names(confDir.resolve(product), FILE);
  }

  /** Returns the names of the keys of a product that have a record, or one that was set aside. */
  SortedSet<String> namesOfRecords(String product) {
    return names(records.resolve(product), RECORD);
  }

  /** Returns the directories whose names change when a key of the product appears or goes. */
  List<Path> directories(String product) {
    return List.of(records.resolve(product), confDir.resolve(product));
  }

  int countRecords() {
    int count = 0;
    for (String product : names(records, "")) {
      count += namesOfRecords(product).size();
    }
    return count;
  }

  /** Returns the legal names in a directory that have this ending, without it. */
  private SortedSet<String> names(Path directory, String ending) {
    return names(directory, ending, Integer.MAX_VALUE);
  }

  /** Returns any of them if there are more than {@code max}. */
  private SortedSet<String> names(Path directory, String ending, int max) {
    SortedSet<String> names = new TreeSet<>();
    if (!directory.equals(confDir) && !Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      return names;
    }
    // With "." this does not block if there is a pipe.
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory.resolve("."))) {
      for (Path file : files) {
        String name = String.valueOf(file.getFileName());
        if (ending.equals(RECORD) && name.endsWith(BROKEN)) {
          name = name.substring(0, name.length() - BROKEN.length());
        }
        if (name.endsWith(ending)) {
          String legal = name.substring(0, name.length() - ending.length());
          if (NameRules.isLegal(legal)) {
            names.add(legal);
            if (names.size() >= max) {
              break;
            }
          }
        }
      }
    } catch (NoSuchFileException | NotDirectoryException e) {
      return names;
    } catch (DirectoryIteratorException e) {
      IOException cause = new IOException(e.getMessage(), e);
      throw StoreException.listing(directory, cause);
    } catch (IOException e) {
      throw StoreException.listing(directory, e);
    }
    return names;
  }

  Optional<KeyHistoryFile> readRecord(Key key) throws KeyHistoryFile.BrokenException {
    return KeyHistoryFile.read(store, record(key));
  }

  /**
   * Returns the lent version of a key, also one that was given back; empty if this version or a
   * newer one is published.
   */
  Optional<StagingFile> readLent(Key key, Optional<KeyHistoryFile> record) {
    return StagingFile.read(store, lent(key))
        .filter(
            file ->
                record.isEmpty()
                    || record.get().newest().version().number() < file.lent().version().number());
  }

  /** Returns the keys that have a lent version, or have given one back. */
  List<Key> lentKeys() {
    return keysWith(LENT);
  }

  /** Returns the keys that have an offered version. */
  List<Key> offeredKeys() {
    return keysWith(OFFERED);
  }

  private List<Key> keysWith(String ending) {
    List<Key> keys = new ArrayList<>();
    for (String product : names(records, "")) {
      names(records.resolve(product), ending).forEach(name -> keys.add(new Key(product, name)));
    }
    return keys;
  }

  /** Returns the offered version of a key; empty if there is none. */
  Optional<Update> readOffered(Key key) {
    return VisibleFile.read(store, beside(key, OFFERED), key).update();
  }

  void writeOffered(Update update) {
    batch.writePrivate(beside(update.key(), OFFERED), ByteBuffer.wrap(update.fileBytes()));
  }

  void removeOffered(Key key) {
    boolean unused = batch.remove(beside(key, OFFERED));
  }

  void writeLent(Key key, StagingFile file) {
    batch.writePrivate(lent(key), ByteBuffer.wrap(file.bytes()));
  }

  void removeLent(Key key) {
    boolean unused = batch.remove(lent(key));
  }

  /** Notes that the publisher of a lent version was heard just now. */
  void touchLent(Key key, long millis) {
    try {
      Files.setLastModifiedTime(lent(key), FileTime.fromMillis(millis));
    } catch (IOException e) {
      // Then the version is given back a little earlier after a restart.
    }
  }

  /** Returns the time of the last {@link #touchLent}, in milliseconds since 1970. */
  long lentMillis(Key key) {
    return FileFingerprint.of(lent(key)).timeNanos() / 1_000_000;
  }

  TombstoneArchive archive() {
    return archive;
  }

  /** Returns the deleted keys that have a record. */
  List<Deletion> deletions() {
    List<Deletion> deletions = new ArrayList<>();
    for (String product : names(records, "")) {
      for (String name : namesOfRecords(product)) {
        Key key = new Key(product, name);
        if (!Files.exists(file(key), LinkOption.NOFOLLOW_LINKS)) {
          deletion(key).ifPresent(deletions::add);
        }
      }
    }
    return deletions;
  }

  /** Returns the deletion of a key; empty if it is not deleted, or has no record. */
  Optional<Deletion> deletion(Key key) {
    try {
      return readRecord(key)
          .map(KeyHistoryFile::newest)
          .filter(newest -> newest.version().deleted())
          .map(newest -> new Deletion(key, newest));
    } catch (KeyHistoryFile.BrokenException e) {
      return Optional.empty(); // Reported when its product is read.
    }
  }

  /** Moves deletions from their records to the archive. */
  void archive(List<Deletion> deletions) {
    archive.add(deletions);
    deletions.forEach(deletion -> removeRecord(deletion.key()));
    sync();
  }

  /** Saves how many keys this node can keep, for other processes. */
  void writeMaxKeys(int max) {
    var unused =
        batch.writePrivate(maxKeys, ByteBuffer.wrap(Integer.toString(max).getBytes(UTF_8)));
    sync();
  }

  /** Returns how many keys this node can keep; empty if it is far from that. */
  OptionalInt readMaxKeys() {
    long max =
        store
            .read(maxKeys, 100)
            .map(bytes -> Version.parseNumber(new String(bytes, UTF_8)))
            .orElse(-1L);
    return max < 0 ? OptionalInt.empty() : OptionalInt.of((int) max);
  }

  VisibleFile readFile(Key key) {
    return VisibleFile.read(store, file(key), key);
  }

  /** Returns how many threads may write at once. */
  int threads() {
    return THREADS;
  }

  /** Fails if the file of a key cannot be written, for example because it is a directory. */
  void prepareFile(Key key) {
    store.prepare(file(key));
  }

  /** Copies a file that another program wrote beside itself, and returns the copy. */
  Path copyOriginal(Key key) {
    return file(key).resolveSibling(store.copyBeside(file(key)).getFileName());
  }

  /** Keeps a copy of an edited file. */
  void keepEdited(Key key, byte[] bytes) {
    batch.writePrivate(edited(key), ByteBuffer.wrap(bytes));
  }

  /** Renames a record that cannot be read, and returns its new name. */
  Path setRecordAside(Key key) {
    Path broken = beside(key, RECORD + BROKEN);
    batch.rename(record(key), broken);
    return broken;
  }

  /**
   * Returns the record that was set aside, if it is valid: version 2 of the signatures could not
   * read those of version 1, and the other way round. Empty if something has happened to the key
   * since: somebody removed its file or put a newer one there.
   */
  Optional<KeyHistoryFile> readSetAside(Key key) {
    try {
      Optional<KeyHistoryFile> record = KeyHistoryFile.read(store, beside(key, RECORD + BROKEN));
      if (record.isEmpty()) {
        return record;
      }
      record.get().check(key);
      Version newest = record.get().newest().version();
      VisibleFile file = readFile(key);
      boolean isUnchanged =
          newest.deleted()
              ? !file.isPresent() && archive.find(key).isEmpty()
              : file.isPresent()
                  && file.update().map(u -> u.version().number()).orElse(0L) <= newest.number();
      return isUnchanged ? record : Optional.empty();
    } catch (KeyHistoryFile.BrokenException | RejectedException e) {
      return Optional.empty(); // It stays for people to look at.
    }
  }

  /** Uses the record again that was set aside. */
  void takeRecordBack(Key key) {
    batch.rename(beside(key, RECORD + BROKEN), record(key));
  }

  void writeRecord(Key key, KeyHistoryFile record) {
    batch.writePrivate(record(key), ByteBuffer.wrap(record.bytes()));
  }

  /**
   * Writes the file of a key, or removes it if there are no bytes.
   *
   * @param access mode and owner of a missing file, as far as the settings leave them open
   */
  void writeFile(Key key, byte[] bytes, String access) {
    if (bytes.length == 0) {
      removeFile(key);
      return;
    }
    OptionalInt set = mode;
    boolean keepsMode = Files.exists(file(key)) || (set.isEmpty() && !access.isEmpty());
    FileAccess wanted =
        keepsMode
            ? FileAccess.AS_IT_IS
            : FileAccess.mode(
                set.orElseGet(() -> usualModes.computeIfAbsent(key.product(), this::usualMode)));
    batch.write(file(key), ByteBuffer.wrap(bytes), wanted, access);
  }

  /**
   * Returns the permission bits that more than half of the published files of a product have; the
   * default if there are none. Programs that read these files have to read a new one, too. The
   * first format had no setting for this: its files were usually readable for all.
   */
  private int usualMode(String product) {
    Map<Integer, Integer> counts = new HashMap<>();
    Path directory = confDir.resolve(product);
    // With "." this does not block if there is a pipe.
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory.resolve("."), "*" + FILE)) {
      int left = COMPARED_FILES;
      for (Path file : files) {
        if (left-- == 0) {
          break;
        }
        String name = String.valueOf(file.getFileName());
        String record = name.substring(0, name.length() - FILE.length()) + RECORD;
        if (Files.exists(records.resolve(product).resolve(record))
            && Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS)
                instanceof Integer found) {
          counts.merge(found & 0666, 1, Integer::sum);
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      return ConfigStore.DEFAULT_MODE; // The write that follows fails for the same reason.
    }
    int all = counts.values().stream().mapToInt(Integer::intValue).sum();
    return counts.entrySet().stream()
        .filter(count -> 2 * count.getValue() > all)
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(ConfigStore.DEFAULT_MODE);
  }

  void removeFile(Key key) {
    boolean unused = batch.remove(file(key));
  }

  void removeRecord(Key key) {
    boolean unused = batch.remove(record(key));
  }

  /** Makes all changes until now durable. Before, a crash may keep any part of them. */
  void sync() {
    batch.sync();
    usualModes.clear();
  }
}
