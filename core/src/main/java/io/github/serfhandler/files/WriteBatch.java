package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Changes of files whose directories are synced together. Thread-safe.
 *
 * <p>The bytes of a file are on the disk before its name. The names are durable after a {@link
 * #sync} that began later; if the machine crashes before, any part of the changes may be there.
 */
public final class WriteBatch {
  private final FileStore store;
  public final Set<Path> unsynced = ConcurrentHashMap.newKeySet();

  WriteBatch(FileStore store) {
    this.store = store;
  }

  /** Like {@link FileStore#write(Path, ByteBuffer, FileAccess)}. */
  public WriteResult write(Path file, ByteBuffer bytes, FileAccess access) {
    return write(file, bytes, new StagedFile.Options(access, false, false, false));
  }

  /**
   * The same, but a new file gets the mode and owner of an earlier one, as far as the access leaves
   * them open and this user may set them.
   *
   * @param earlier as {@link FileStore#access} has returned it; empty for the defaults
   */
  public WriteResult write(Path file, ByteBuffer bytes, FileAccess access, String earlier) {
    return write(file, bytes, new StagedFile.Options(access, false, false, false, earlier));
  }

  /** The same, but a new file is for its owner alone. */
  public WriteResult writePrivate(Path file, ByteBuffer bytes) {
    return write(
        file, bytes, new StagedFile.Options(FileAccess.AS_IT_IS, /* secret= */ true, false, false));
  }

  WriteResult write(Path file, ByteBuffer bytes, StagedFile.Options options) {
    Optional<StagedFile> staged = store.stage(file, bytes, options);
    if (staged.isEmpty()) {
      return WriteResult.UNCHANGED;
    }
    try (StagedFile next = staged.get()) {
      var unused = next.commit(Optional.empty(), unsynced);
    }
    return WriteResult.UPDATED;
  }

  /** Removes a file, or a symbolic link itself. Returns whether it existed. */
  public boolean remove(Path file) {
    try {
      boolean removed = Directories.with(file, Files::deleteIfExists);
      if (removed) {
        unsynced.add(SafePath.parent(file.toAbsolutePath()));
      }
      return removed;
    } catch (IOException e) {
      throw new StoreException("cannot remove", file, e);
    }
  }

  /**
   * Renames a file, if it exists, and replaces a file that has the new name.
   *
   * @param other in the same directory
   */
  public void rename(Path file, Path other) {
    try {
      Path unused =
          Directories.with(
              file,
              path ->
                  Files.move(
                      path,
                      path.resolveSibling(other.getFileName()),
                      StandardCopyOption.ATOMIC_MOVE));
      unsynced.add(SafePath.parent(file.toAbsolutePath()));
    } catch (NoSuchFileException e) {
      // Another process renamed it.
    } catch (IOException e) {
      throw new StoreException("cannot rename", file, e);
    }
  }

  /** Makes all names durable. Call it from one thread at a time. */
  public void sync() {
    for (Path directory : List.copyOf(unsynced)) {
      if (unsynced.remove(directory)) { // First, so that later changes are synced again.
        try {
          Directories.sync(directory);
        } catch (IOException e) {
          // The changes are in place; some network file systems cannot sync a directory.
          store.warnOnce(directory, "cannot be synced to the disk: " + e.getMessage());
        }
      }
    }
  }
}
