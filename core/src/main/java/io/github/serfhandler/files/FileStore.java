package io.github.serfhandler.files;

import io.github.serfhandler.schedule.Deferral;
import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.util.Content;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads and atomically writes whole files on a POSIX system. Thread-safe, and safe when other
 * processes write the same files: a reader always sees a complete file, and the last writer wins. A
 * failed operation throws {@link StoreException} and leaves the file unchanged.
 *
 * <p>A write does nothing if the file already has the content. Otherwise it fills a temporary file
 * in the same directory, syncs it, renames it to the target and syncs the directory. It preserves
 * the mode, owner, access control list and other attributes, but not other hard links. Missing
 * directories are created.
 *
 * <p>A symbolic link is preserved, and the file that it points to is replaced. Only links owned by
 * root or the current user are followed, and other users of a shared directory cannot redirect a
 * write.
 *
 * <p>A file that cannot be replaced by a rename is overwritten in place. This applies to a mount
 * point, such as {@code /etc/hosts} in a container, and to a file in a directory that is not
 * writable. A reader may then briefly see a mix of old and new content, and a crash at that moment
 * leaves the mix behind.
 */
public final class FileStore {
  private static final StagedFile.Options TEMPORARY =
      new StagedFile.Options(FileAccess.mode(0600), /* secret= */ true, /* checked= */ true, false);

  private final Consumer<String> warnings;
  private final Set<Path> warned = ConcurrentHashMap.newKeySet();
  private final TempFiles temps;
  private final DirectorySync directories;

  /** The directories whose last sync has failed, although their file system supports it. */
  private final Set<Path> unsynced = ConcurrentHashMap.newKeySet();

  /**
   * Creates a store.
   *
   * @param clock used to determine the age of temporary files
   * @param warnings receives one-line warnings on the writing thread, each once per file
   */
  public FileStore(Clock clock, Consumer<String> warnings) {
    this(clock, warnings, Directories::sync);
  }

  /** Syncs a directory, which tests can make fail. */
  interface DirectorySync {
    void sync(Path directory) throws IOException;
  }

  FileStore(Clock clock, Consumer<String> warnings, DirectorySync directories) {
    this.directories = directories;
    this.warnings = warnings;
    this.temps = new TempFiles(clock, this::warnOnce);
  }

  /** Makes the file contain exactly these bytes. */
  public WriteResult write(Path file, byte[] bytes) {
    return write(file, ByteBuffer.wrap(bytes));
  }

  /** Makes the file contain exactly the remaining bytes of the buffer, whose position stays. */
  public WriteResult write(Path file, ByteBuffer bytes) {
    return write(file, bytes, FileAccess.AS_IT_IS);
  }

  /**
   * Makes the file contain exactly the remaining bytes of the buffer, and sets its mode and owner.
   * A change of mode or owner alone also counts as an update.
   */
  public WriteResult write(Path file, ByteBuffer bytes, FileAccess access) {
    WriteBatch batch = batch();
    WriteResult result = batch.write(file, bytes, access);
    batch.sync();
    return result;
  }

  /**
   * Writes a file without fsync, so after a machine crash it may be outdated, empty or missing. Use
   * this for data that is worthless after a crash, or call {@link #sync} later.
   */
  public WriteResult writeUnsynced(Path file, byte[] bytes, FileAccess access) {
    return batch()
        .write(
            file,
            ByteBuffer.wrap(bytes),
            new StagedFile.Options(access, false, false, false, "", /* synced= */ false));
  }

  /** Makes a file durable that was written with {@link #writeUnsynced}. */
  void sync(Path file) {
    syncContent(file);
    try {
      Directories.sync(SafePath.parent(file.toAbsolutePath()));
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /** Makes the content of a file durable, but not its directory entry. */
  @SuppressWarnings("try") // The body does not reference the access.
  void syncContent(Path file) {
    try (DiskAccess access = DiskAccess.beginSync(file);
        FileChannel channel =
            Directories.open(SafePath.of(file), Set.of(StandardOpenOption.READ))) {
      channel.force(true);
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /** Makes the creation or deletion of a file durable. A failure causes only a warning. */
  void syncEntry(Path file) throws IOException {
    WriteBatch batch = batch();
    batch.unsynced.add(SafePath.parent(file.toAbsolutePath()));
    batch.sync();
  }

  void syncDirectory(Path directory) throws IOException {
    try {
      directories.sync(directory);
      unsynced.remove(directory);
    } catch (ClosedByInterruptException e) {
      // Later writes rely on this sync, so the interrupt is deferred.
      boolean unused = Thread.interrupted();
      try {
        syncDirectory(directory);
      } finally {
        Thread.currentThread().interrupt();
      }
    } catch (IOException e) {
      if (StoreException.isDiskFault(e)) {
        unsynced.add(directory);
      }
      throw e;
    }
  }

  /**
   * Requires that the completed writes in a directory are durable. A write only warns if it cannot
   * sync the directory, because the file has been replaced by then. This method repeats that sync.
   */
  public void requireSynced(Path directory) {
    try {
      for (Path failed : unsynced) {
        if (Files.exists(failed) && Files.isSameFile(failed, directory)) {
          syncDirectory(failed);
        }
      }
    } catch (IOException e) {
      throw new StoreException("cannot sync", directory, e);
    }
  }

  /** Starts a batch of changes whose directories are synced together. */
  public WriteBatch batch() {
    return new WriteBatch(this);
  }

  /**
   * Writes new content next to a file, so that it can replace the file later. Returns empty if the
   * file already has this content, mode and owner.
   *
   * <p>The staged file has the mode and owner of the target. If the target's directory is not
   * writable, the staged file is a private file in the system's temporary directory.
   */
  public Optional<StagedFile> stage(Path file, ByteBuffer bytes, StagedFile.Options options) {
    return stage(file, Content.of(bytes), options);
  }

  /** Like {@link #stage(Path, ByteBuffer, StagedFile.Options)}, for content of any size. */
  public Optional<StagedFile> stage(Path file, Content content, StagedFile.Options options) {
    return stage(file, content, options, null);
  }

  /** Stages a file in a directory of the caller, if there is one. */
  @SuppressWarnings("try") // The body does not reference the access.
  Optional<StagedFile> stage(
      Path file, Content content, StagedFile.Options options, @Nullable PrivateDirectory given) {
    try (DiskAccess access = DiskAccess.begin(file)) {
      SafePath target = SafePath.of(file);
      Optional<FileStat> existing = prepare(file, target);
      return existing.isPresent()
              && FileContents.equal(target, content)
              && options.access().isSet(target.file())
          ? Optional.empty()
          : Optional.of(new StagedFile(this, file, target, existing, content, options, given));
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /**
   * Writes a temporary file for an external program, readable only by the current user. Closing the
   * result deletes the file.
   *
   * @param name a path that must not exist; the temporary file is created in the same directory
   *     with the same extension
   */
  public StagedFile temporary(Path name, byte[] bytes) {
    return stage(name, ByteBuffer.wrap(bytes), TEMPORARY)
        .orElseThrow(() -> new IllegalStateException(name + " exists"));
  }

  /**
   * Creates the missing directories of a file that is about to be written, and returns its state.
   */
  private static Optional<FileStat> prepare(Path file, SafePath target) throws IOException {
    Optional<FileStat> existing = FileStat.of(target.file());
    if (existing.isEmpty()) {
      Directories.make(target.parent());
    } else if (existing.get().isDirectory()) {
      throw FileStat.problem(file, "it is a directory; move the directory away");
    } else if (!existing.get().isRegular()) {
      throw FileStat.problem(file, "it is a device, pipe or socket; specify a regular file");
    }
    return existing;
  }

  /**
   * Returns the serialized mode and owner of a file, so that {@link WriteBatch#write(Path,
   * ByteBuffer, FileAccess, String)} can restore them when the file is recreated; empty if it is
   * missing or not a regular file.
   */
  public static String access(Path file) {
    try {
      return FileStat.of(file).filter(FileStat::isRegular).map(FileStat::access).orElse("");
    } catch (IOException e) {
      return "";
    }
  }

  /**
   * Creates the missing parent directories of a file. Fails if the path exists and is not a regular
   * file.
   */
  public void prepare(Path file) {
    try {
      Optional<FileStat> unused = prepare(file, SafePath.of(file));
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /**
   * Returns a manager for backups of files that serf-handler did not write.
   *
   * @param ownFolder the state directory of serf-handler
   */
  public Originals originals(Path ownFolder) {
    return new Originals(this, ownFolder);
  }

  /**
   * Backs up a file in its own directory before it is replaced, and returns the path of the backup.
   */
  public Path copyBeside(Path file) {
    try {
      return Originals.copy(file, file, true);
    } catch (IOException e) {
      throw new StoreException("cannot keep a copy of", file, e);
    }
  }

  /**
   * Reads a whole file, and fails if it is larger than {@code maxBytes}. Returns empty if it does
   * not exist.
   */
  @SuppressWarnings("try") // The body does not reference the access.
  public Optional<byte[]> read(Path file, int maxBytes) {
    try (DiskAccess access = DiskAccess.begin(file);
        FileChannel channel =
            Directories.open(SafePath.of(file), Set.of(StandardOpenOption.READ))) {
      long size = channel.size();
      if (size > maxBytes) {
        throw new IOException(size + " bytes exceed the size limit of " + maxBytes);
      }
      return Optional.of(FileContents.read(channel, (int) size));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw StoreException.reading(file, e);
    }
  }

  /**
   * Reads up to {@code maxBytes} from the start of a file, which must not be a symbolic link.
   * Returns empty if it does not exist.
   */
  @SuppressWarnings("try") // The body does not reference the access.
  public Optional<Part> readStart(Path file, int maxBytes) {
    try (DiskAccess access = DiskAccess.begin(file);
        FileChannel channel = Directories.openToRead(file)) {
      long size = channel.size();
      return Optional.of(
          new Part(FileContents.read(channel, (int) Math.min(size, maxBytes)), size));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw StoreException.reading(file, e);
    }
  }

  TempFiles temps() {
    return temps;
  }

  /** Emits a warning, unless this method has already warned about the file. */
  void warnOnce(Path file, String text) {
    if (warned.add(file)) {
      warn(file, text);
    }
  }

  void warn(Path file, String text) {
    Deferral.run(() -> warnings.accept(file + ": " + text));
  }

  /**
   * The first bytes of a file. Immutable, provided that callers do not modify the array.
   *
   * @param size the size of the whole file in bytes
   */
  // Never compared, and copying a megabyte would be expensive.
  @SuppressWarnings("ArrayRecordComponent")
  public record Part(byte[] bytes, long size) {
    /** Returns whether this is the whole file. */
    public boolean isWhole() {
      return bytes.length == size;
    }

    @Override
    public String toString() {
      return bytes.length + " of " + size + " bytes";
    }
  }
}
