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
 * A batch of file changes whose directories are synced together. Thread-safe.
 *
 * <p>The content of a file reaches the disk before its directory entry does. An entry is durable
 * after a {@link #sync} that started after the change. If the machine crashes earlier, any subset
 * of the changes may survive.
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
   * Writes a file. If the file is new, it gets a previously saved mode and owner, where {@code
   * access} does not specify them and the current user may set them.
   *
   * @param earlier the result of {@link FileStore#access}; empty for the defaults
   */
  public WriteResult write(Path file, ByteBuffer bytes, FileAccess access, String earlier) {
    return write(file, bytes, new StagedFile.Options(access, false, false, false, earlier));
  }

  /** Writes a file. If the file is new, only its owner can access it. */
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
   * Renames a file if it exists, replacing any file that has the new name.
   *
   * @param other the new path, in the same directory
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

  /**
   * Replaces a file with another one, if that exists.
   *
   * @param source relative to the directory of the file
   */
  void replace(Path file, String source) {
    try {
      Path unused =
          Directories.with(
              file,
              path ->
                  Files.move(path.resolveSibling(source), path, StandardCopyOption.ATOMIC_MOVE));
    } catch (NoSuchFileException e) {
      // An earlier process has moved it.
    } catch (IOException e) {
      throw new StoreException(StoreException.CANNOT_WRITE, file, e);
    }
  }

  /**
   * Syncs all changed directories, which makes the changes durable. Only one thread at a time may
   * call this.
   */
  public void sync() {
    for (Path directory : List.copyOf(unsynced)) {
      // Remove the entry before syncing, so that a concurrent change is synced again.
      if (unsynced.remove(directory)) {
        try {
          store.syncDirectory(directory);
        } catch (IOException e) {
          // The changes are in place; some network file systems cannot sync a directory.
          store.warnOnce(directory, "cannot be synced to the disk: " + e.getMessage());
        }
      }
    }
  }
}
