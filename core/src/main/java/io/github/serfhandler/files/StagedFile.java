package io.github.serfhandler.files;

import io.github.serfhandler.util.FileFingerprint;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The new content of a file, on the disk beside it, that may replace it. Confined to one thread.
 * The caller must not change the buffer until this is closed.
 *
 * <p>A file that cannot be replaced, or must keep its inode, is overwritten instead. Then there is
 * a new file only if a program checks it.
 */
public final class StagedFile implements AutoCloseable {
  /**
   * How a file is written. Immutable.
   *
   * @param access mode and owner, if they change
   * @param secret whether a new file is for its owner alone, and none is ever overwritten
   * @param checked whether a program reads the new file before it replaces the old one
   * @param inPlace whether an existing file is overwritten, so that it keeps its inode
   * @param earlier mode and owner of a new file as far as {@code access} leaves them open, see
   *     {@link FileStore#access}; empty for the default
   * @param synced whether it waits for the disk
   */
  public record Options(
      FileAccess access,
      boolean secret,
      boolean checked,
      boolean inPlace,
      String earlier,
      boolean synced) {
    public Options(FileAccess access, boolean secret, boolean checked, boolean inPlace) {
      this(access, secret, checked, inPlace, "");
    }

    public Options(
        FileAccess access, boolean secret, boolean checked, boolean inPlace, String earlier) {
      this(access, secret, checked, inPlace, earlier, /* synced= */ true);
    }
  }

  private static final int SET_ID_BITS = 06000;
  private static final FileAttribute<?>[] BY_UMASK = {};
  static final FileAttribute<?>[] PRIVATE = {
    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
  };

  private final FileStore store;
  private final Path named;
  private final SafePath target;
  private final Optional<FileStat> existing;
  private final ByteBuffer bytes;
  private final Options options;

  /** The file whose mode and owner the new one gets: the present one, or an earlier one. */
  private final Optional<FileStat> model;

  /** Contains the new file; null if there is none. */
  private @Nullable PrivateDirectory directory;

  /** Whether the new file becomes the target, or only shows its content to a check. */
  private final boolean replaces;

  private Path temp = Path.of("");
  private Path visible = Path.of("");
  private boolean committed;

  /**
   * Writes the content to the disk. After an exception, nothing is left behind.
   *
   * @param named the file as the caller named it
   * @param target where it leads to
   * @param existing the present file
   */
  StagedFile(
      FileStore store,
      Path named,
      SafePath target,
      Optional<FileStat> existing,
      ByteBuffer bytes,
      Options options)
      throws IOException {
    this.store = store;
    this.named = named;
    this.target = target;
    this.existing = existing;
    this.bytes = bytes;
    this.options = options;
    this.model = existing.isPresent() ? existing : FileStat.ofAccess(options.earlier);
    SafePath parent = target.parent();
    boolean overwrites =
        existing.isPresent()
            && (options.inPlace || FileStat.read(parent.file()).forbidsToReplace(existing.get()));
    // Only the file may be writable: it is mounted into a read-only directory, or belongs to this
    // user. Overwriting is not for records of serf-handler, which must survive a crash.
    boolean isClosed =
        existing.isPresent()
            && !options.secret
            && !Files.isWritable(parent.file())
            && Files.isWritable(target.file());
    this.replaces = !overwrites && !isClosed;
    if (replaces || options.checked) {
      fill(isClosed ? SafePath.of(Path.of(System.getProperty("java.io.tmpdir"))) : parent);
    }
  }

  private void fill(SafePath parent) throws IOException {
    store.temps().sweep(parent.file());
    boolean keepsAccess = options.access.isAsItIs();
    // A copy of the old file might allow others to read the new content.
    boolean isHidden = parent.shared() || (existing.isPresent() && !keepsAccess);
    PrivateDirectory own = isHidden ? PrivateDirectory.in(parent) : PrivateDirectory.itself(parent);
    directory = own;
    temp = own.newName();
    try {
      boolean beside = parent.file().equals(target.parent().file());
      // Nobody else has a right to a private file, so there is none to keep.
      boolean copies = existing.isPresent() && beside && !options.secret;
      try (FileChannel channel = create(own, copies)) {
        FileContents.write(channel, bytes);
        if (beside) {
          setAccess(own);
        }
        if (options.synced) {
          channel.force(true);
        }
      }
      if (options.checked) {
        // The program may look for other files beside it, and may need its extension.
        Path name = TempFiles.nameToCheck(named);
        Files.move(temp, own.beside(name), StandardCopyOption.ATOMIC_MOVE);
        temp = own.beside(name);
        visible = parent.file().resolve(name);
      }
    } catch (IOException e) {
      TempFiles.delete(temp, e);
      own.close();
      throw e;
    }
  }

  private FileChannel create(PrivateDirectory own, boolean copies) throws IOException {
    try {
      return createOnce(own, copies);
    } catch (NoSuchFileException e) {
      // The copy of an old file looks like a leftover for a moment; another process removed it.
      return createOnce(own, copies);
    }
  }

  private FileChannel createOnce(PrivateDirectory own, boolean copies) throws IOException {
    if (copies && copyOldFile(own)) {
      Path unused = Files.setLastModifiedTime(temp, FileTime.from(Instant.now()));
    } else {
      boolean isPrivate = options.secret || model.isPresent() || !options.access.isAsItIs();
      Path unused = Files.createFile(temp, isPrivate ? PRIVATE : BY_UMASK);
    }
    return FileChannel.open(
        temp,
        StandardOpenOption.WRITE,
        StandardOpenOption.TRUNCATE_EXISTING,
        LinkOption.NOFOLLOW_LINKS);
  }

  /** Gives the new file the mode and owner of the old one, and what the caller wants. */
  private void setAccess(PrivateDirectory own) throws IOException {
    Optional<FileStat> like = model.isPresent() ? model : own.heir();
    if (like.isPresent()) {
      FileStat old = like.get();
      FileStat now = FileStat.read(temp, LinkOption.NOFOLLOW_LINKS);
      boolean keptOwner = old.giveOwnerTo(temp, now);
      boolean keptMode = true;
      // Otherwise the old mode could be more open than the wanted one.
      if (model.isPresent() && options.access.mode().isEmpty()) {
        // After chown, which clears the set-id bits. Those are for the old owner alone.
        int mode = keptOwner ? old.permissions() : old.permissions() & ~SET_ID_BITS;
        if (now.uid() != old.uid() || now.gid() != old.gid()) {
          now = FileStat.read(temp, LinkOption.NOFOLLOW_LINKS);
        }
        keptMode = FileStat.setIfChanged(temp, "unix:mode", mode, now.permissions());
      }
      if (model.isEmpty() && !options.secret && options.access.isAsItIs()) {
        keptMode = FileStat.setIfChanged(temp, "unix:mode", old.permissions() & 0666, -1);
      }
      if (!keptOwner || !keptMode) {
        store.warnOnce(
            target.file(),
            (keptOwner ? "its mode" : "owner " + old.uid() + " and group " + old.gid())
                + " cannot be kept, because this user may not set it");
      }
    }
    options.access.apply(temp);
  }

  /**
   * Begins with a copy of the old file: Java has no other way to keep its access control list,
   * SELinux type and other extended attributes.
   */
  private boolean copyOldFile(PrivateDirectory own) throws IOException {
    Path old = target.file();
    if (!target.shared()) {
      return copy(old);
    }
    // Other users can replace the file, for example by a pipe, but not a second name in here.
    Path link = own.newName();
    try {
      Files.createLink(link, own.beside(old.getFileName()));
    } catch (FileSystemException | UnsupportedOperationException e) {
      return false; // A mount point, or a file of another user.
    }
    try {
      if (!FileStat.read(link, LinkOption.NOFOLLOW_LINKS).isRegular()) {
        throw FileStat.problem(old, "another user replaced it just now");
      }
      return copy(link);
    } finally {
      Files.delete(link);
    }
  }

  private boolean copy(Path file) throws IOException {
    try {
      Files.copy(file, temp, StandardCopyOption.COPY_ATTRIBUTES, LinkOption.NOFOLLOW_LINKS);
      return true;
    } catch (AccessDeniedException | NoSuchFileException e) {
      return false; // It can be written but not read, or was removed just now.
    }
  }

  /** Returns the new file, if a program checks it. */
  public Path path() {
    return visible;
  }

  /** Returns whether the target gets a new inode, so that hard links to the old one stay. */
  public boolean replaces() {
    return replaces;
  }

  /**
   * Replaces or overwrites the target.
   *
   * @param journal records an overwrite, so that the next start can undo half of one
   * @param unsynced receives the directory whose names must be made durable
   * @return the new file, unless somebody has already changed it again
   */
  public FileFingerprint commit(Optional<OverwriteJournal> journal, Set<Path> unsynced) {
    try {
      if (replaces && directory != null) {
        // Before the rename: afterwards it may be the file of another process.
        FileFingerprint fingerprint = FileFingerprint.of(temp);
        if (rename(directory.beside(target.file().getFileName()))) {
          unsynced.add(target.parent().file());
          return fingerprint;
        }
      }
      overwrite(journal);
      return FileFingerprint.of(target.file());
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, named, e);
    }
  }

  /** Returns false if an existing file cannot be replaced, as a mount point (EBUSY). */
  private boolean rename(Path to) throws IOException {
    try {
      Files.move(temp, to, StandardCopyOption.ATOMIC_MOVE);
      committed = true;
      return true;
    } catch (IOException e) {
      if (existing.isEmpty() || options.secret) {
        throw e;
      }
      return false;
    }
  }

  private void overwrite(Optional<OverwriteJournal> journal) throws IOException {
    if (!options.access.isSet(target.file())) {
      if (target.shared()) {
        throw FileStat.problem(
            target.file(),
            "its mode or owner cannot be changed in place, as other users may replace it; set them"
                + " by hand, or drop mode, owner and in_place");
      }
      options.access.apply(target.file()); // Before the content, which may be secret.
    }
    try (FileChannel channel = Directories.open(target, Set.of(StandardOpenOption.WRITE))) {
      if (journal.isPresent()) {
        journal.get().begin(bytes);
      }
      FileContents.overwrite(channel, bytes);
    }
    if (journal.isPresent()) {
      journal.get().end();
    }
  }

  /** Removes temporary files. */
  @SuppressWarnings("try") // The directory is only closed.
  @Override
  public void close() {
    PrivateDirectory own = directory;
    if (own == null) {
      return;
    }
    try (own) {
      if (!committed) {
        Files.deleteIfExists(temp);
      }
    } catch (IOException e) {
      throw new StoreException("cannot remove", visible, e);
    }
  }
}
