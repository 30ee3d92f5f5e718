package io.github.serfhandler.files;

import io.github.serfhandler.schedule.DiskAccess;
import io.github.serfhandler.util.Content;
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
 * The new content of a file, written to disk next to it and ready to replace it. Confined to one
 * thread. The caller must not modify the buffer until this object is closed.
 *
 * <p>A target that cannot be replaced, or that must keep its inode, is overwritten in place
 * instead. In that case a temporary file exists only if a check command needs one.
 */
public final class StagedFile implements AutoCloseable {
  /**
   * Options for writing a file. Immutable.
   *
   * @param access the mode and owner to set, if any
   * @param secret whether a new file is accessible only to its owner, and an existing file is never
   *     overwritten in place as a fallback
   * @param checked whether a check command reads the new file before it replaces the old one
   * @param inPlace whether an existing file is overwritten in place, so that it keeps its inode
   * @param earlier the saved mode and owner from {@link FileStore#access}, applied to a new file
   *     where {@code access} does not specify them; empty for the defaults
   * @param synced whether to fsync the file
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
  private final Content content;
  private final Options options;

  /**
   * The attributes from which the new file takes its mode and owner: those of the existing file, or
   * the saved ones of a removed file.
   */
  private final Optional<FileStat> inheritedAttributes;

  /** The directory that contains the temporary file; null if there is no temporary file. */
  private @Nullable PrivateDirectory directory;

  /**
   * Whether the temporary file is renamed to the target. Otherwise it exists only for the check
   * command.
   */
  private final boolean replaces;

  private Path temp = Path.of("");
  private Path visible = Path.of("");
  private boolean committed;

  /**
   * Writes the content to a temporary file if one is needed. Nothing is left behind after an
   * exception.
   *
   * @param named the path as the caller gave it
   * @param target the resolved path
   * @param existing the attributes of the existing file
   * @param given a directory for the temporary file, which the caller removes instead of closing
   *     this object; null for none
   */
  StagedFile(
      FileStore store,
      Path named,
      SafePath target,
      Optional<FileStat> existing,
      Content content,
      Options options,
      @Nullable PrivateDirectory given)
      throws IOException {
    this.store = store;
    this.named = named;
    this.target = target;
    this.existing = existing;
    this.content = content;
    this.options = options;
    this.inheritedAttributes =
        existing.isPresent() ? existing : FileStat.parseAccess(options.earlier);
    SafePath parent = target.parent();
    boolean overwrites =
        existing.isPresent()
            && (options.inPlace || FileStat.read(parent.file()).forbidsToReplace(existing.get()));
    // The file may be writable although its directory is not, because it is mounted into a
    // read-only directory or belongs to this user. The private state files of serf-handler must
    // survive a crash, so they are never overwritten in place.
    boolean isClosed =
        existing.isPresent()
            && !options.secret
            && !Files.isWritable(parent.file())
            && Files.isWritable(target.file());
    this.replaces = !overwrites && !isClosed;
    if (replaces || options.checked) {
      fill(isClosed ? SafePath.of(Path.of(System.getProperty("java.io.tmpdir"))) : parent, given);
    }
  }

  private void fill(SafePath parent, @Nullable PrivateDirectory given) throws IOException {
    store.temps().sweep(parent.file());
    boolean keepsAccess = options.access.isAsItIs();
    // A copy of the old file has the old permissions, which might let other users read the new
    // content.
    boolean isHidden = parent.shared() || (existing.isPresent() && !keepsAccess);
    PrivateDirectory own =
        given != null
            ? given
            : isHidden ? PrivateDirectory.in(parent) : PrivateDirectory.itself(parent);
    directory = own;
    temp = own.newName();
    try {
      boolean beside = parent.file().equals(target.parent().file());
      // A secret file grants no access to other users, so there is no access control list to
      // preserve.
      boolean copies = existing.isPresent() && beside && !options.secret;
      try (FileChannel channel = create(own, copies)) {
        for (ByteBuffer part : content) {
          FileContents.write(channel, part);
        }
        // Emptying the copy first would make ext4 write it to the disk when it is closed.
        channel.truncate(content.length());
        if (beside) {
          setAccess(own);
        }
        if (options.synced) {
          channel.force(true);
        }
      }
      if (options.checked) {
        // The check command may look for other files in the same directory, and may depend on the
        // extension.
        Path name = TempFiles.nameToCheck(named);
        Files.move(temp, own.beside(name), StandardCopyOption.ATOMIC_MOVE);
        temp = own.beside(name);
        visible = parent.file().resolve(name);
      }
    } catch (IOException e) {
      TempFiles.delete(temp, e);
      if (given == null) {
        own.close();
      }
      throw e;
    }
  }

  private FileChannel create(PrivateDirectory own, boolean copies) throws IOException {
    try {
      return createOnce(own, copies);
    } catch (NoSuchFileException e) {
      // A copy of an old file briefly looks like a stale temporary file, and another process
      // removed it.
      return createOnce(own, copies);
    }
  }

  private FileChannel createOnce(PrivateDirectory own, boolean copies) throws IOException {
    if (copies && copyOldFile(own)) {
      if (!Files.isWritable(temp)) {
        // The copy of a read-only file is read-only too. setAccess restores the mode.
        int mode = FileStat.read(temp, LinkOption.NOFOLLOW_LINKS).permissions();
        Files.setAttribute(temp, "unix:mode", mode | 0200, LinkOption.NOFOLLOW_LINKS);
      }
      Path unused = Files.setLastModifiedTime(temp, FileTime.from(Instant.now()));
      return FileChannel.open(temp, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS);
    }
    boolean isPrivate =
        options.secret || inheritedAttributes.isPresent() || !options.access.isAsItIs();
    return FileChannel.open(
        temp,
        Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
        isPrivate ? PRIVATE : BY_UMASK);
  }

  /**
   * Gives the new file the mode and owner of the old one, and then applies those that the caller
   * requested.
   */
  private void setAccess(PrivateDirectory own) throws IOException {
    Optional<FileStat> like =
        inheritedAttributes.isPresent() ? inheritedAttributes : own.inheritedOwner();
    if (like.isPresent()) {
      FileStat old = like.get();
      FileStat now = FileStat.read(temp, LinkOption.NOFOLLOW_LINKS);
      boolean keptOwner = old.copyOwnerTo(temp, now);
      boolean keptMode = true;
      // Skip this if a mode was requested, because the old mode could be more permissive.
      if (inheritedAttributes.isPresent() && options.access.mode().isEmpty()) {
        // Set the mode after chown, which clears the set-id bits. Keep those bits only if the owner
        // was kept.
        int mode = keptOwner ? old.permissions() : old.permissions() & ~SET_ID_BITS;
        if (now.uid() != old.uid() || now.gid() != old.gid()) {
          now = FileStat.read(temp, LinkOption.NOFOLLOW_LINKS);
        }
        keptMode = FileStat.setIfChanged(temp, "unix:mode", mode, now.permissions());
      }
      if (inheritedAttributes.isEmpty() && !options.secret && options.access.isAsItIs()) {
        keptMode = FileStat.setIfChanged(temp, "unix:mode", old.permissions() & 0666, -1);
      }
      if (!keptOwner || !keptMode) {
        store.warnOnce(
            target.file(),
            (keptOwner ? "its mode" : "owner " + old.uid() + " and group " + old.gid())
                + " cannot be preserved, because this user lacks the permission");
      }
    }
    options.access.apply(temp);
  }

  /**
   * Creates the temporary file as a copy of the old file, and returns whether that succeeded. Java
   * has no other way to preserve the access control list, the SELinux type and other extended
   * attributes.
   */
  private boolean copyOldFile(PrivateDirectory own) throws IOException {
    Path old = target.file();
    if (!target.shared()) {
      return copy(old);
    }
    // Other users can replace the file, for example with a pipe, but not a hard link in the private
    // directory.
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
      return false; // The file is unreadable or was just removed.
    }
  }

  /**
   * Returns the path at which a check command can read the new content. Valid only for a file
   * staged with {@code checked}.
   */
  public Path path() {
    return visible;
  }

  /**
   * Returns whether the target gets a new inode, so that hard links to the old inode keep the old
   * content.
   */
  public boolean replaces() {
    return replaces;
  }

  /**
   * Replaces the target or overwrites it in place.
   *
   * @param journal records an in-place overwrite, so that the next start can roll back an
   *     incomplete one
   * @param unsynced receives the directory that the caller must sync to make the rename durable
   * @return the fingerprint of the new file, unless another process has already changed it again
   */
  @SuppressWarnings("try") // The body does not reference the access.
  public FileFingerprint commit(Optional<OverwriteJournal> journal, Set<Path> unsynced) {
    try (DiskAccess access = DiskAccess.begin(named)) {
      if (replaces && directory != null) {
        // Take the fingerprint before the rename, because afterwards another process may replace
        // the file.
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

  /** Returns the name of the file that can replace the target; empty if it must be overwritten. */
  Optional<Path> temporaryName() {
    return replaces ? Optional.ofNullable(temp.getFileName()) : Optional.empty();
  }

  /**
   * Renames the temporary file. Returns false if an existing file cannot be replaced, for example a
   * mount point (EBUSY).
   */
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
            "its mode or owner cannot be changed in place, as other users may replace it;"
                + " set them manually, or remove the settings mode, owner and in_place");
      }
      // Set the permissions before writing the content, which may be secret.
      options.access.apply(target.file());
    }
    ByteBuffer bytes = content.toBuffer();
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
