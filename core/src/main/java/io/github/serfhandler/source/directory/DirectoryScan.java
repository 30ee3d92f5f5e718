package io.github.serfhandler.source.directory;

import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.files.Directories;
import io.github.serfhandler.source.SourceException;
import io.github.serfhandler.source.ValueFormat;
import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * A snapshot of the files {@code PRODUCT/KEY.json}, {@code .yml} or {@code .yaml} in a directory
 * tree, without their contents. Confined to one thread.
 *
 * <p>Names that begin with a dot, other extensions and deeper directories are ignored, and there
 * may be any number of them; see {@link FolderNames}. A symbolic link is followed if its target is
 * inside the tree, because a Kubernetes ConfigMap consists of such links.
 *
 * <p>A product that cannot be read or has too many files does not affect the others: it is {@link
 * #unreadable}, and the nodes keep its keys. If all products together have too many files, new
 * files of the largest product are left out. For example, if someone adds the directory {@code
 * fixtures} with 50,000 JSON files, the keys of {@code shop} are synced as before. If {@code shop}
 * itself has one file too many, that file is left out until others are removed.
 */
final class DirectoryScan {
  /** Maximum number of skipped names that are reported. */
  private static final int MAX_SKIPPED = 1000;

  /**
   * Maximum number of a product's subdirectories that are searched for misplaced files. The next
   * constant limits the names examined in each.
   */
  private static final int MAX_FOLDERS = 20;

  private static final int MAX_NAMES_PER_FOLDER = 100;

  private static final String REMEDY =
      "; move files that are not configuration to another directory";

  private static final String RULE = "files must be named PRODUCT/KEY.json, .yml or .yaml";

  /** File extensions of configuration formats that are not supported. */
  static final Set<String> OTHER_FORMATS =
      Set.of(
          ".cfg",
          ".conf",
          ".env",
          ".hcl",
          ".ini",
          ".json5",
          ".jsonc",
          ".properties",
          ".toml",
          ".xml");

  /**
   * The file of one key.
   *
   * @param file the path, with symbolic links resolved
   * @param problem why the file cannot be used, in one line; empty if it can
   */
  record Item(Key key, ValueFormat format, Path file, FileFingerprint fingerprint, String problem) {

    private Item unusable(String reason) {
      return new Item(key, format, file, FileFingerprint.MISSING, reason);
    }

    /**
     * Reads the file.
     *
     * @return empty if the file has changed since the scan
     */
    Optional<byte[]> read() throws IOException, InterruptedException {
      if (!isUnchanged()) {
        return Optional.empty();
      }
      try (InputStream in = Channels.newInputStream(Directories.openToRead(file))) {
        byte[] bytes = in.readNBytes(Update.MAX_FILE_BYTES + 1);
        boolean complete = bytes.length == fingerprint.size() && isUnchanged();
        return complete ? Optional.of(bytes) : Optional.empty();
      } catch (NoSuchFileException e) {
        return Optional.empty();
      } catch (ClosedByInterruptException e) {
        Thread.interrupted();
        throw new InterruptedException();
      }
    }

    /**
     * Returns whether the path still refers to the scanned file. This check ensures, for example,
     * that a named pipe is never opened.
     */
    boolean isUnchanged() {
      return FileFingerprint.withStatusTime(file, LinkOption.NOFOLLOW_LINKS).equals(fingerprint);
    }
  }

  /** The file of each key. */
  final SortedMap<Key, Item> items = new TreeMap<>();

  /** Files that look like configuration but are not keys, each with the reason. */
  final SortedMap<String, String> skipped = new TreeMap<>();

  /** Files in subdirectories of products, which are not read. */
  final SortedSet<String> tooDeep = new TreeSet<>();

  /** Files of products that are in an unsupported configuration format. */
  final SortedSet<String> otherFormats = new TreeSet<>();

  /** The products whose files could not be listed completely, each with the reason. */
  final SortedMap<String, String> unreadable = new TreeMap<>();

  /** The top-level directories that contain no key file. */
  final List<Path> withoutKeys = new ArrayList<>();

  /** The results of the previous scan. */
  interface Known {
    /** Returns whether the previous scan found the key. */
    boolean contains(Key key);

    /** Returns the previous item for a key, if its file does not need to be checked for changes. */
    Optional<Item> unchanged(Key key);
  }

  private final Path root;

  /** The products whose directories have the same entries as in the previous scan. */
  private final Set<String> unchanged = new HashSet<>();

  private DirectoryScan(Path root) throws SourceException {
    try {
      this.root = Directories.real(root);
    } catch (IOException e) {
      requireCheckedOut(root);
      throw unreadable(root, e);
    }
  }

  /**
   * Scans a tree.
   *
   * @param maxKeys maximum number of keys
   * @param known the results of the previous scan
   * @param folders caches the entries of large directories between scans
   * @throws SourceException if the root cannot be read
   */
  static DirectoryScan of(Path root, int maxKeys, Known known, FolderNames folders)
      throws SourceException {
    DirectoryScan scan = new DirectoryScan(root);
    SortedMap<String, List<Path>> products = new TreeMap<>();
    int count = 0;
    try {
      for (Path entry : folders.list(scan.root, DirectoryScan::isFileOrFolder, Integer.MAX_VALUE)) {
        if (isConfiguration(entry)) {
          scan.skip(name(entry), RULE);
          continue;
        }
        List<Path> files = scan.files(entry, 2 * maxKeys, folders);
        products.put(name(entry), files);
        count += files.size();
        while (count > 2 * maxKeys) { // Trim early to bound the memory for file names.
          count -= scan.leaveOut(count, largest(products), maxKeys, key -> false);
        }
      }
    } catch (IOException e) {
      throw unreadable(root, e);
    }
    while (count > maxKeys) {
      count -= scan.leaveOut(count - maxKeys, largest(products), maxKeys, known::contains);
    }
    folders.forgetOthers();
    products.forEach(
        (product, files) -> files.forEach(file -> scan.add(product, file, known::unchanged)));
    if (scan.items.isEmpty()) {
      requireCheckedOut(root);
      // The directory can be listed, but its files cannot be opened.
      if (!Files.isExecutable(scan.root)) {
        throw unreadable(root, new AccessDeniedException(root.toString()));
      }
    }
    return scan;
  }

  private static void requireCheckedOut(Path root) throws SourceException {
    Optional<String> reason = MissingCheckout.ofRoot(root);
    if (reason.isPresent()) {
      throw new UnreadableRootException(root, "it " + reason.get());
    }
  }

  /**
   * Returns whether a top-level entry may be a product directory or a misplaced configuration file.
   */
  private static boolean isFileOrFolder(Path entry) {
    return isConfiguration(entry)
        // A dangling link may have pointed to a product.
        || Files.isDirectory(entry)
        || (Files.isSymbolicLink(entry) && !Files.exists(entry));
  }

  private static boolean isConfiguration(Path file) {
    return ValueFormat.ENDINGS.containsKey(extension(file));
  }

  private boolean isKey(Path product, Path file, List<Path> folders) {
    boolean isKey = isConfiguration(file);
    if (!isKey && folders.size() < MAX_FOLDERS && name(file).indexOf('.') < 0) {
      folders.add(file);
    }
    if (!isKey
        && OTHER_FORMATS.contains(extension(file).toLowerCase(Locale.ROOT))
        && NameRules.isLegal(name(product))
        && otherFormats.size() < MAX_SKIPPED) {
      otherFormats.add(name(product) + "/" + name(file));
    }
    return isKey;
  }

  /**
   * Returns the files of a product that may be keys; an empty list if the product cannot be read.
   */
  private List<Path> files(Path entry, int maxKeys, FolderNames folders) {
    try {
      List<Path> below = new ArrayList<>();
      List<Path> files = folders.list(target(entry), file -> isKey(entry, file, below), maxKeys);
      // A directory without keys is not a product but, for example, a program's directory.
      if (!files.isEmpty()) {
        below.forEach(this::findMisplacedFile);
      } else {
        withoutKeys.add(entry);
        if (NameRules.isLegal(name(entry))) {
          MissingCheckout.of(entry).ifPresent(reason -> unreadable.put(name(entry), reason));
        }
      }
      if (folders.isUnchanged()) {
        unchanged.add(name(entry));
      }
      return files;
    } catch (FolderNames.TooManyException e) {
      unreadable.put(name(entry), "has more than " + maxKeys + " files" + REMEDY);
    } catch (IOException e) {
      // A directory that is being removed is not a problem, but a dangling link is. A directory
      // that cannot be a product, such as lost+found, is ignored.
      boolean isGone = e instanceof NoSuchFileException && !Files.isSymbolicLink(entry);
      if (!isGone && NameRules.isLegal(name(entry))) {
        unreadable.put(name(entry), problem(e));
      }
    }
    return List.of();
  }

  /** Records a file that looks like a key in a subdirectory of a product. */
  private void findMisplacedFile(Path folder) {
    // Appending "." avoids blocking if the path is a named pipe.
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder.resolve("."))) {
      int left = MAX_NAMES_PER_FOLDER;
      for (Path file : files) {
        if (isConfiguration(file)) {
          tooDeep.add(root.relativize(folder).resolve(file.getFileName()).toString());
          return;
        } else if (--left == 0) {
          return;
        }
      }
    } catch (IOException | DirectoryIteratorException e) {
      return; // The path is not a directory, or is not readable.
    }
  }

  private static Map.Entry<String, List<Path>> largest(SortedMap<String, List<Path>> products) {
    return Collections.max(
        products.entrySet(), Comparator.comparingInt(product -> product.getValue().size()));
  }

  /**
   * Drops up to {@code surplus} files of a product, new files first, and returns how many were
   * dropped.
   */
  private int leaveOut(
      int surplus, Map.Entry<String, List<Path>> product, int maxKeys, Predicate<Key> isSynced) {
    List<Path> files = product.getValue();
    List<Path> rest =
        files.stream()
            .sorted(Comparator.comparing(file -> !isSynced(product.getKey(), file, isSynced)))
            .limit(Math.max(0, files.size() - surplus))
            .toList();
    product.setValue(rest);
    String what =
        "has %d files, and all products together exceed the maximum of %d; %s"
            .formatted(
                files.size(),
                maxKeys,
                rest.isEmpty() ? "it is not published yet" : "its new files are not published yet");
    unreadable.putIfAbsent(product.getKey(), what + REMEDY);
    return files.size() - rest.size();
  }

  private static boolean isSynced(String product, Path file, Predicate<Key> isSynced) {
    String name = name(file).substring(0, name(file).length() - extension(file).length());
    return NameRules.isLegal(product)
        && NameRules.isLegal(name)
        && isSynced.test(new Key(product, name));
  }

  private void skip(String name, String reason) {
    if (skipped.size() < MAX_SKIPPED) {
      skipped.put(name, reason);
    }
  }

  private void add(String product, Path entry, Function<Key, Optional<Item>> known) {
    String extension = extension(entry);
    ValueFormat format = Objects.requireNonNull(ValueFormat.ENDINGS.get(extension));
    String name = name(entry);
    try {
      Key key = new Key(product, name.substring(0, name.length() - extension.length()));
      Optional<Item> before = unchanged.contains(product) ? known.apply(key) : Optional.empty();
      Item item =
          before
              .filter(same -> same.file().equals(entry)) // The target of a link may have changed.
              .orElseGet(() -> inspect(new Item(key, format, entry, FileFingerprint.MISSING, "")));
      if (items.put(key, item) != null) {
        items.put(key, item.unusable("has several files with different extensions; keep only one"));
      }
    } catch (RejectedException e) {
      skip(product + "/" + name, e.reason());
    }
  }

  private Item inspect(Item item) {
    try {
      Path file = target(item.file());
      if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
        return item.unusable("is not a regular file; replace it with one, or remove it");
      }
      FileFingerprint fingerprint = FileFingerprint.withStatusTime(file, LinkOption.NOFOLLOW_LINKS);
      return fingerprint.size() > Update.MAX_FILE_BYTES
          ? item.unusable(Update.tooLong(fingerprint.size()))
          : new Item(item.key(), item.format(), file, fingerprint, "");
    } catch (IOException e) {
      return item.unusable(problem(e));
    }
  }

  /**
   * Resolves a symbolic link, whose target must be inside the tree. Other paths are returned
   * unchanged.
   */
  private Path target(Path entry) throws IOException {
    if (!Files.isSymbolicLink(entry)) {
      return entry;
    }
    Path target = entry.toRealPath();
    if (!target.startsWith(root)) {
      throw new FileSystemException(
          entry.toString(), null, "it is a symbolic link that points outside the directory");
    }
    return target;
  }

  /**
   * Looks up the file of one key.
   *
   * @throws SourceException if its product cannot be read
   */
  static Optional<Item> find(Path root, Key key) throws SourceException {
    DirectoryScan scan = new DirectoryScan(root);
    Path product = scan.root.resolve(key.product());
    try {
      Path folder = scan.target(product);
      // Appending "." avoids blocking if the path is a named pipe.
      try (DirectoryStream<Path> names = Files.newDirectoryStream(folder.resolve("."))) {
        if (!names.iterator().hasNext()) {
          return Optional.empty();
        }
      }
      for (String extension : ValueFormat.ENDINGS.keySet()) {
        Path file = folder.resolve(key.name() + extension);
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
          scan.add(key.product(), file, any -> Optional.empty());
        }
      }
    } catch (IOException e) {
      // A missing product directory means that the key is absent only if the root still exists.
      if (!(e instanceof NoSuchFileException)
          || Files.isSymbolicLink(product)
          || !Files.isDirectory(scan.root, LinkOption.NOFOLLOW_LINKS)) {
        throw unreadable(product, e);
      }
    }
    return Optional.ofNullable(scan.items.get(key));
  }

  private static String name(Path entry) {
    return entry.getFileName().toString();
  }

  private static String extension(Path file) {
    String name = name(file);
    return name.substring(Math.max(0, name.lastIndexOf('.')));
  }

  private static SourceException unreadable(Path directory, IOException e) {
    return new SourceException("the directory " + directory + " " + problem(e), e);
  }

  /** Describes why a file or directory cannot be read, and the remedy, without naming the path. */
  static String problem(IOException e) {
    String reason = "cannot be read";
    if (e instanceof NoSuchFileException) {
      reason = "it does not exist; create it, or specify another directory";
    } else if (e instanceof NotDirectoryException) {
      reason = "it is not a directory; specify a directory";
    } else if (e instanceof AccessDeniedException) {
      reason = "permission denied; give the user of this process read permission";
    } else if (e instanceof FileSystemException fault && fault.getReason() != null) {
      reason = fault.getReason();
    }
    return "cannot be read: " + reason;
  }
}
