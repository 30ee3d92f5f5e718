package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Reads and writes whole files on a POSIX system. Thread-safe, and safe beside other processes that
 * write the same files: a reader always sees a complete file, and the last writer wins. What is
 * impossible throws a {@link StoreException}; the file is then unchanged.
 *
 * <p>A write leaves a file alone that already has the content. Otherwise it fills a temporary file
 * in the same directory, syncs it, renames it to the target and syncs the directory. It keeps mode,
 * owner, access control list and other attributes, but not other hard links. Missing directories
 * are made.
 *
 * <p>A symbolic link stays, and the file that it points to is replaced. Only links that root or
 * this user made are followed, and other users of a shared directory cannot redirect a write.
 *
 * <p>A file that cannot be renamed to is overwritten in place: a mount point, such as {@code
 * /etc/hosts} in a container, or a file in a directory that is not writable. Then a reader may see
 * a mixture for a moment, and a crash in that moment leaves it.
 */
public final class FileStore {
  private static final StagedFile.Options TEMPORARY =
      new StagedFile.Options(FileAccess.mode(0600), /* secret= */ true, /* checked= */ true, false);

  private final Consumer<String> warnings;
  private final Set<Path> warned = ConcurrentHashMap.newKeySet();
  private final TempFiles temps;

  /**
   * Creates a store.
   *
   * @param clock for the age of temporary files
   * @param warnings receives one-line warnings, each once for a file, on the writing thread
   */
  public FileStore(Clock clock, Consumer<String> warnings) {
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

  /** The same, and sets mode and owner, which counts as an update. */
  public WriteResult write(Path file, ByteBuffer bytes, FileAccess access) {
    WriteBatch batch = batch();
    WriteResult result = batch.write(file, bytes, access);
    batch.sync();
    return result;
  }

  /**
   * The same without waiting for the disk: after a crash of the machine, the file may be old, empty
   * or missing. For what is of no use then, or before a {@link #sync}.
   */
  public WriteResult writeUnsynced(Path file, byte[] bytes, FileAccess access) {
    return batch()
        .write(
            file,
            ByteBuffer.wrap(bytes),
            new StagedFile.Options(access, false, false, false, "", /* synced= */ false));
  }

  /** Waits until a file that was written unsynced is on the disk. */
  void sync(Path file) {
    try (FileChannel channel =
        Directories.open(SafePath.of(file), Set.of(StandardOpenOption.READ))) {
      channel.force(true);
      Directories.sync(SafePath.parent(file.toAbsolutePath()));
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /** Begins changes whose directories are synced together. */
  public WriteBatch batch() {
    return new WriteBatch(this);
  }

  /**
   * Writes the new content beside the file, to replace it later. Empty if the file already has this
   * content and access.
   *
   * <p>The staged file has the mode and owner of the target. For a file in a directory that is not
   * writable, it is a private file in the directory for temporary files.
   */
  public Optional<StagedFile> stage(Path file, ByteBuffer bytes, StagedFile.Options options) {
    try {
      SafePath target = target(file);
      Optional<FileStat> existing = FileStat.of(target.file());
      return existing.isPresent()
              && FileContents.equal(target, bytes)
              && options.access().isSet(target.file())
          ? Optional.empty()
          : Optional.of(new StagedFile(this, file, target, existing, bytes, options));
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /**
   * Writes a temporary file that only this user can read, for a program. Closing it removes it.
   *
   * @param name a file that never exists; the temporary one is beside it and has its extension
   */
  public StagedFile temporary(Path name, byte[] bytes) {
    return stage(name, ByteBuffer.wrap(bytes), TEMPORARY)
        .orElseThrow(() -> new IllegalStateException(name + " exists"));
  }

  /** Makes missing directories, and returns where the path leads to. */
  private static SafePath target(Path file) throws IOException {
    SafePath target = SafePath.of(file);
    Optional<FileStat> existing = FileStat.of(target.file());
    if (existing.isEmpty()) {
      Directories.make(target.parent());
    } else if (existing.get().isDirectory()) {
      throw FileStat.problem(file, "it is a directory; move the directory away");
    } else if (!existing.get().isRegular()) {
      throw FileStat.problem(file, "it is a device, pipe or socket; name a regular file");
    }
    return target;
  }

  /**
   * Returns mode and owner of a file, to be saved for a later one in its place, see {@link
   * WriteBatch#write(Path, ByteBuffer, FileAccess, String)}; empty if it is missing or no regular
   * file.
   */
  public static String access(Path file) {
    try {
      return FileStat.of(file).filter(FileStat::isRegular).map(FileStat::access).orElse("");
    } catch (IOException e) {
      return "";
    }
  }

  /** Makes missing directories for a file. Only a regular file may be in its place. */
  public void prepare(Path file) {
    try {
      SafePath unused = target(file);
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /**
   * Returns the copies of files that somebody else wrote.
   *
   * @param ownFolder the folder for files of serf-handler itself
   */
  public Originals originals(Path ownFolder) {
    return new Originals(this, ownFolder);
  }

  /** Copies a file beside itself before it is replaced, and returns the copy. */
  public Path copyBeside(Path file) {
    try {
      return Originals.copy(file, file, true);
    } catch (IOException e) {
      throw new StoreException("cannot keep a copy of", file, e);
    }
  }

  /** Reads a file of at most so many bytes; empty if it does not exist. */
  public Optional<byte[]> read(Path file, int maxBytes) {
    try (FileChannel channel =
        Directories.open(SafePath.of(file), Set.of(StandardOpenOption.READ))) {
      long size = channel.size();
      if (size > maxBytes) {
        throw new IOException(size + " bytes are too long, the limit is " + maxBytes);
      }
      return Optional.of(FileContents.read(channel, (int) size));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (IOException e) {
      throw StoreException.reading(file, e);
    }
  }

  /** Reads the first bytes of a file, but not through a link; empty if it does not exist. */
  public Optional<Part> readStart(Path file, int maxBytes) {
    try (FileChannel channel = Directories.openToRead(file)) {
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

  /** Warns about a file, once for each file. */
  void warnOnce(Path file, String text) {
    if (warned.add(file)) {
      warn(file, text);
    }
  }

  void warn(Path file, String text) {
    warnings.accept(file + ": " + text);
  }

  /**
   * The first bytes of a file. Immutable, if nobody changes the array.
   *
   * @param size the size of the whole file in bytes
   */
  @SuppressWarnings("ArrayRecordComponent") // Never compared; a copy of a megabyte would cost.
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
