package io.github.serfhandler.config;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.TombstoneArchive.Deletion;
import io.github.serfhandler.files.DamagedFiles;
import io.github.serfhandler.files.FileAccess;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.FileTransaction;
import io.github.serfhandler.files.LeftoverFiles;
import io.github.serfhandler.files.StagedFile;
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
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk layout of the configuration store. Each key has these files below the configuration
 * directory:
 *
 * <ul>
 *   <li>{@code PRODUCT/KEY.json}: the value, for users and programs;
 *   <li>{@code .serf-handler/config/PRODUCT/KEY.record}: the history file; see {@link
 *       KeyHistoryFile};
 *   <li>{@code KEY.edited} next to the history file: a copy of an edited file that an update
 *       replaced;
 *   <li>{@code KEY.turn} next to the history file: a staged version; see {@link StagingFile};
 *   <li>{@code KEY.offer} next to the history file: the content of a large version, which becomes
 *       {@code KEY.json} if the version is staged on this node or published;
 *   <li>{@code KEY.purged} next to the history file: the number of the last completed purge; see
 *       {@link KeyEraser};
 *   <li>{@code KEY.record.broken} next to the history file: a history file that could not be read.
 *       Another release may be able to read it; see {@link #readSetAside}.
 * </ul>
 *
 * <p>A key that was deleted long ago has only a line in the {@link TombstoneArchive}.
 *
 * <p>Each method that writes is one atomic step, and tests kill the process between any two steps.
 * Files are written by the thread that holds the {@link ConfigLock}.
 */
class ConfigFiles {
  private static final int COMPARED_FILES = 20;
  private static final String FILE = ".json";
  private static final String RECORD = ".record";
  private static final String BROKEN = ".broken";
  private static final String STAGED = ".turn";
  private static final String OFFERED = ".offer";
  private static final String PURGED = ".purged";
  private static final String RECORDS = "config";

  private final Path confDir;
  private final Path records;
  private final FileStore store;
  private final WriteBatch batch;
  private volatile OptionalInt mode;
  private final TombstoneArchive archive;

  /**
   * The prevailing file mode by product, cached until the next {@link #sync} because reading the
   * directory for each file would be slow.
   */
  private final Map<String, Integer> usualModes = new ConcurrentHashMap<>();

  private final Path maxKeys;

  /** Collects the changes of history, staging and value files; null if they are made at once. */
  private @Nullable FileTransaction transaction;

  /**
   * Creates an accessor for the files in a configuration directory.
   *
   * @param mode the permission bits of a new {@code PRODUCT/KEY.json}; empty to use those of most
   *     files of its product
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

  FileStore store() {
    return store;
  }

  FileTransaction transaction() {
    return new FileTransaction(store, confDir);
  }

  /** Returns an accessor that leaves the changes of a key's files to a transaction. */
  ConfigFiles within(FileTransaction open) {
    ConfigFiles deferred = new ConfigFiles(confDir, store, mode);
    deferred.transaction = open;
    return deferred;
  }

  /** See {@link FileTransaction#complete}. */
  Map<Path, StoreException> completeTransaction() {
    return FileTransaction.complete(store, confDir);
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

  private Path stagingFile(Key key) {
    return beside(key, STAGED);
  }

  /** Returns the paths of a key's history file and value file. */
  List<Path> of(Key key) {
    return List.of(record(key), file(key));
  }

  private Path beside(Key key, String ending) {
    return records.resolve(key.product()).resolve(key.name() + ending);
  }

  /** Returns a file's path relative to the configuration directory, for messages. */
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
              + ": the name is reserved for a file in the configuration directory; rename the product");
    }
    rejectLink(confDir.resolve(Key.requireName("product", product)));
    rejectLink(records);
    rejectLink(records.resolve(product));
  }

  /** Checks a key's files before they are written, like {@link #checkProduct}. */
  void check(Key key) {
    checkProduct(key.product());
    checkFiles(key);
  }

  /** Like {@link #check}, for a key whose product has been checked. */
  void checkFiles(Key key) {
    rejectLink(file(key));
    rejectLink(edited(key));
  }

  private void rejectLink(Path file) {
    if (Files.isSymbolicLink(file)) {
      throw new RejectedException(
          name(file)
              + " is a symbolic link, which is not allowed in the configuration directory; replace it with its target");
    }
  }

  /** Returns the products that have a value file or a history file. */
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

  /** Returns the directories that can hold a product's value files, including empty ones. */
  List<String> productDirectories() {
    return names(confDir, "").stream()
        .filter(name -> !DefaultNames.contains(name) && Files.isDirectory(confDir.resolve(name)))
        .toList();
  }

  /** Returns the names of a product's keys that have a history file or a value file. */
  SortedSet<String> names(String product) {
    SortedSet<String> names = namesOfRecords(product);
    names.addAll(namesOfFiles(product));
    return names;
  }

  /** Returns the names of a product's keys that have a value file. */
  SortedSet<String> namesOfFiles(String product) {
    return names(confDir.resolve(product), FILE);
  }

  /**
   * Returns the names of a product's keys that have a history file, including one that was set
   * aside.
   */
  SortedSet<String> namesOfRecords(String product) {
    return names(records.resolve(product), RECORD);
  }

  /** Returns the directories whose entries change when a key of the product is added or removed. */
  List<Path> directories(String product) {
    return List.of(records.resolve(product), confDir.resolve(product));
  }

  /** Returns the directory that has a subdirectory for each of the {@link #storedProducts}. */
  Path records() {
    return records;
  }

  /** Returns the name of the key whose state depends on a file; empty if there is none. */
  static String keyOf(String fileName) {
    for (String ending : List.of(FILE, RECORD, RECORD + BROKEN, STAGED)) {
      if (fileName.endsWith(ending)) {
        String name = fileName.substring(0, fileName.length() - ending.length());
        return NameRules.isLegal(name) ? name : "";
      }
    }
    return "";
  }

  /** Returns the key of a history, staging or value file; empty for another file. */
  static Optional<Key> keyAt(Path file) {
    int last = file.getNameCount() - 1;
    return Optional.of(keyOf(file.getName(last).toString()))
        .filter(name -> !name.isEmpty())
        .map(name -> new Key(file.getName(last - 1).toString(), name));
  }

  int countRecords() {
    int count = 0;
    for (String product : names(records, "")) {
      count += namesOfRecords(product).size();
    }
    return count;
  }

  /**
   * Returns the legal names of the files in a directory that have the given suffix, without the
   * suffix.
   */
  private SortedSet<String> names(Path directory, String ending) {
    return names(directory, ending, Integer.MAX_VALUE);
  }

  /**
   * Returns up to {@code max} legal names of files with the given suffix. If there are more, the
   * choice is arbitrary.
   */
  private SortedSet<String> names(Path directory, String ending, int max) {
    SortedSet<String> names = new TreeSet<>();
    if (!directory.equals(confDir) && !Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      return names;
    }
    // Resolving "." avoids blocking if the path is a named pipe.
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
   * Returns a key's staged or rolled-back version; empty if that version or a newer one has been
   * published.
   */
  Optional<StagingFile> readStaged(Key key, Optional<KeyHistoryFile> record) {
    return StagingFile.read(store, stagingFile(key))
        .filter(file ->
            record.isEmpty()
                || record.get().newest().version().number() < file.staged().version().number());
  }

  /** Returns the keys that have a staged or rolled-back version. */
  List<Key> stagedKeys() {
    return keysWith(STAGED);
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

  void writeStaged(Key key, StagingFile file) {
    write(stagingFile(key), file.bytes(), FileAccess.AS_IT_IS, /* isSecret= */ true, "");
  }

  void removeStaged(Key key) {
    remove(stagingFile(key));
  }

  /** Records that a message from the publisher of a staged version has just arrived. */
  void touchStaged(Key key, long millis) {
    try {
      Files.setLastModifiedTime(stagingFile(key), FileTime.fromMillis(millis));
    } catch (IOException e) {
      // The only consequence is that the version is rolled back slightly earlier after a restart.
    }
  }

  /** Returns the time of the last {@link #touchStaged}, in epoch milliseconds. */
  long stagedMillis(Key key) {
    return FileFingerprint.of(stagingFile(key)).timeNanos() / 1_000_000;
  }

  TombstoneArchive archive() {
    return archive;
  }

  /** Returns the tombstones of the deleted keys that still have a history file. */
  List<Deletion> deletions() {
    List<Deletion> deletions = new ArrayList<>();
    for (Key key : keysWith(RECORD)) {
      if (!Files.exists(file(key), LinkOption.NOFOLLOW_LINKS)) {
        deletion(key).ifPresent(deletions::add);
      }
    }
    return deletions;
  }

  /** Returns a key's tombstone; empty if the key is not deleted or has no history file. */
  Optional<Deletion> deletion(Key key) {
    try {
      return readRecord(key)
          .map(KeyHistoryFile::newest)
          .filter(newest -> newest.version().deleted())
          .map(newest -> new Deletion(key, newest));
    } catch (KeyHistoryFile.BrokenException e) {
      return Optional.empty(); // The broken file is reported when its product is read.
    }
  }

  /** Moves tombstones from their history files to the archive. */
  void archive(List<Deletion> deletions) {
    archive.add(deletions);
    deletions.forEach(deletion -> removeRecord(deletion.key()));
    sync();
  }

  /** Saves this node's key limit for other processes. */
  void writeMaxKeys(int max) {
    var unused =
        batch.writePrivate(maxKeys, ByteBuffer.wrap(Integer.toString(max).getBytes(UTF_8)));
    sync();
  }

  /** Returns this node's saved key limit; empty if the node has never come close to it. */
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

  /** Throws if a key's value file cannot be written, for example because it is a directory. */
  void prepareFile(Key key) {
    store.prepare(file(key));
  }

  /**
   * Makes a backup, in the same directory, of a value file that another program wrote. Returns the
   * path of the backup.
   */
  Path copyOriginal(Key key) {
    return file(key).resolveSibling(store.copyBeside(file(key)).getFileName());
  }

  /** Keeps a copy of an edited file. */
  void keepEdited(Key key, byte[] bytes) {
    batch.writePrivate(edited(key), ByteBuffer.wrap(bytes));
  }

  /** Renames a history file that cannot be read, and returns its new path. */
  Path setRecordAside(Key key) {
    Path broken = beside(key, RECORD + BROKEN);
    DamagedFiles.keep(store, record(key));
    batch.rename(record(key), broken);
    return broken;
  }

  /**
   * Returns the history file that was set aside, if it is valid. Releases with version 2 signatures
   * could not read files with version 1 signatures, and vice versa. Returns empty if the key has
   * changed since then, that is, if its value file was removed or replaced by a newer one.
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
      return Optional.empty(); // The file is kept for manual inspection.
    }
  }

  /** Restores the history file that was set aside. */
  void restoreSetAside(Key key) {
    batch.rename(beside(key, RECORD + BROKEN), record(key));
  }

  void writeRecord(Key key, KeyHistoryFile record) {
    write(record(key), record.bytes(), FileAccess.AS_IT_IS, /* isSecret= */ true, "");
  }

  /**
   * Writes a key's value file, or removes it if {@code bytes} is empty.
   *
   * @param access the mode and owner to use if the file is missing and the settings do not specify
   *     them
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
    write(file(key), bytes, wanted, /* isSecret= */ false, access);
  }

  private void write(Path file, byte[] bytes, FileAccess access, boolean isSecret, String earlier) {
    ByteBuffer content = ByteBuffer.wrap(bytes);
    if (transaction != null) {
      transaction.write(
          file, content, new StagedFile.Options(access, isSecret, false, false, earlier, false));
    } else if (isSecret) {
      batch.writePrivate(file, content);
    } else {
      batch.write(file, content, access, earlier);
    }
  }

  /**
   * Returns the permission bits that more than half of a product's published files have, or the
   * default if there is no majority. Programs that read those files must be able to read a new one
   * too. The legacy format had no setting for the mode, and its files were usually world-readable.
   */
  private int usualMode(String product) {
    Map<Integer, Integer> counts = new HashMap<>();
    Path directory = confDir.resolve(product);
    // Resolving "." avoids blocking if the path is a named pipe.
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
    remove(file(key));
  }

  void removeRecord(Key key) {
    boolean unused = batch.remove(record(key));
  }

  /** Returns the products of which this node has ever stored a key. */
  SortedSet<String> storedProducts() {
    return names(records, "");
  }

  /** Returns whether this node may ever have stored a key of a product. */
  boolean hasStored(String product) {
    return !Files.notExists(records.resolve(product));
  }

  /** Returns the paths at which edited, foreign and damaged files of a key may be kept. */
  List<Path> copies(Key key) {
    List<Path> copies = new ArrayList<>(LeftoverFiles.backups(file(key)));
    copies.addAll(LeftoverFiles.damaged(confDir, record(key)));
    copies.addAll(LeftoverFiles.damaged(confDir, stagingFile(key)));
    copies.add(beside(key, RECORD + BROKEN));
    copies.add(edited(key));
    return copies;
  }

  VisibleFile readCopy(Key key, Path copy) {
    return VisibleFile.read(store, copy, key);
  }

  void remove(Path file) {
    if (transaction != null) {
      transaction.remove(file);
    } else {
      boolean unused = batch.remove(file);
    }
  }

  /** Removes the temporary files of a product. The lock ensures that none of them is in use. */
  void removeTemporary(String product) {
    directories(product)
        .forEach(directory -> LeftoverFiles.removeTemporary(directory, Instant.MAX, batch));
  }

  /** Removes the temporary files of state files and generated files that predate a time. */
  void removeTemporary(List<Path> generated, Instant before) {
    List<Path> all =
        new ArrayList<>(
            List.of(confDir.resolve(StateFile.FOLDER), LeftoverFiles.damagedFolder(confDir)));
    generated.forEach(file -> all.add(file.toAbsolutePath().resolveSibling("")));
    all.forEach(directory -> LeftoverFiles.removeTemporary(directory, before, batch));
  }

  /** Returns the number of a key's last completed purge; -1 if there is none. */
  long readPurged(Key key) {
    return store
        .readStart(beside(key, PURGED), 100)
        .map(part -> Version.parseNumber(new String(part.bytes(), UTF_8)))
        .orElse(-1L);
  }

  void writePurged(Key key, long number) {
    batch.writePrivate(beside(key, PURGED), ByteBuffer.wrap(Long.toString(number).getBytes(UTF_8)));
  }

  /** Makes all changes so far durable. Until then, any subset of them may survive a crash. */
  void sync() {
    batch.sync();
    usualModes.clear();
  }

  /** Throws if {@link #sync} could not make the history files of a product durable. */
  void requireSynced(String product) {
    store.requireSynced(records.resolve(product));
  }
}
