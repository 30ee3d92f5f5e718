package io.github.serfhandler.files;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.render.Renderer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Backs up files that serf-handler did not write, before it replaces them for the first time. A
 * list in the state directory records the paths of the files that serf-handler has written.
 * Thread-safe, and safe to use from several processes.
 */
public final class Originals {
  /** The name of the file that lists the files written by serf-handler. */
  static final String LIST = "written";

  /** The suffix of a backup file. No program reads files with this extension. */
  static final String BACKUP_SUFFIX = ".before-serf-handler";

  private static final int MAX_COPIES = 99;
  private static final int MAX_LIST_BYTES = 1024 * 1024;
  private static final int MAX_ADOPTED_BYTES = 64 * 1024 * 1024;

  private final FileStore store;
  private final Path list;
  private final Set<Path> written = ConcurrentHashMap.newKeySet();

  Originals(FileStore store, Path ownFolder) {
    this.store = store;
    this.list = ownFolder.resolve(LIST);
  }

  /**
   * Returns a block name that is unique to this state directory: the path of its configuration
   * directory. The name is used when several processes manage blocks in the same file.
   */
  public String blockName() {
    return blockName(list.resolve("../.."));
  }

  /** Returns the name of the block of a configuration directory. */
  public static String blockName(Path confDir) {
    return confDir.toAbsolutePath().normalize().toString();
  }

  /**
   * Backs up a file if serf-handler did not write it. Call this before replacing the file, and do
   * not replace it if the call fails.
   *
   * @param replaces whether the file will get a new inode, so that a hard link suffices as the
   *     backup
   */
  public void keep(Path target, boolean replaces) {
    try {
      // The state directory was deleted, so rebuild the list.
      if (!written.isEmpty() && Files.notExists(list)) {
        for (Path own : written) {
          boolean unused = append(line(SafePath.of(own).file()));
        }
      }
      if (written.contains(target)) {
        return;
      }
      Path file = SafePath.of(target).file();
      if (!isListed(file)) {
        Optional<FileStat> existing = FileStat.of(file);
        boolean isForeign = existing.isPresent() && existing.get().size() > 0;
        // If the list is not writable, back up only once; otherwise every process would make
        // another backup.
        if (isForeign && (append("") || !Files.exists(copyName(file, 1)))) {
          Path copy = copyAnywhere(file, replaces);
          if (!hasHeader(copy)) {
            store.warnOnce(
                target, "was not written by serf-handler; the old file is kept as " + copy);
          }
        }
        // Done last, so that a crash before this point causes only another backup.
        boolean unused = append(line(file));
      }
      written.add(target);
    } catch (IOException e) {
      throw new StoreException("cannot keep a copy of", target, e);
    }
  }

  /**
   * Records a file written by an older release that kept no list, so that it is not backed up as a
   * foreign file. Formats that support comments must contain serf-handler's marker; files in other
   * formats are assumed to be serf-handler's.
   */
  public void adopt(FileSpec spec) {
    try {
      Path file = SafePath.of(spec.path()).file();
      if (!spec.isBlock()
          && FileStat.of(file).filter(FileStat::isRegular).isPresent()
          && !isListed(file)
          && (!spec.renderer().isMarked()
              || new String(store.read(file, MAX_ADOPTED_BYTES).orElse(new byte[0]), ISO_8859_1)
                  .contains(Renderer.MARK))) {
        boolean unused = append(line(file));
      }
    } catch (IOException | StoreException e) {
      // The file is then backed up like a foreign one.
    }
  }

  /**
   * Removes an obsolete file, and fails unless serf-handler wrote it. A file that has to be
   * overwritten in place, for example because it is bind-mounted, is truncated instead. Returns
   * whether anything was removed.
   *
   * @param reason why the file is obsolete
   * @param inPlace whether the file must keep its inode
   */
  public boolean remove(Path target, String reason, boolean inPlace, WriteBatch batch) {
    try {
      Path file = SafePath.of(target).file();
      Optional<FileStat> existing = FileStat.of(file);
      if (existing.isEmpty()) {
        return false;
      }
      if (!isListed(file)) {
        throw FileStat.problem(
            file,
            reason + ", and serf-handler did not write the file; remove it if it is not needed");
      }
      if (!inPlace && isRemoved(file, batch)) {
        store.warn(target, "removed: " + reason);
        return true;
      }
      if (existing.get().size() == 0) {
        return false;
      }
      try (FileChannel channel =
          Directories.open(SafePath.of(target), Set.of(StandardOpenOption.WRITE))) {
        channel.truncate(0).force(true);
      }
      store.warn(target, "emptied: " + reason);
      return true;
    } catch (IOException e) {
      throw new StoreException("cannot update", target, e);
    }
  }

  private static boolean isRemoved(Path file, WriteBatch batch) {
    try {
      return batch.remove(file);
    } catch (StoreException e) {
      return false; // A mount point, or a file in a directory that this user cannot change.
    }
  }

  /** Returns the journal for overwriting a file in place. */
  public OverwriteJournal journal(Path target) {
    return new OverwriteJournal(store, target, own("overwriting-", target));
  }

  /**
   * Returns the path of the state file that stores data about a target which the target's own
   * content cannot hold.
   */
  public Path memory(Path target) {
    return own("services-", target.toAbsolutePath().normalize());
  }

  /**
   * Returns the path of the state file that stores the mode and owner of a target that serf-handler
   * removed.
   */
  public Path access(Path target) {
    return own("access-", target.toAbsolutePath().normalize());
  }

  private Path own(String prefix, Path target) {
    return list.resolveSibling(prefix + UUID.nameUUIDFromBytes(target.toString().getBytes(UTF_8)));
  }

  /** Recognises a generated file that is not listed, such as that of {@code haproxy setup}. */
  private static boolean hasHeader(Path file) {
    try (FileChannel in = Directories.openToRead(file)) {
      byte[] start = Channels.newInputStream(in).readNBytes(Renderer.HEADER.length());
      return new String(start, ISO_8859_1).matches("(?s)# [Ww]" + Renderer.MARK + "[,;].*");
    } catch (IOException e) {
      return false; // The caller warns about the file.
    }
  }

  private boolean isListed(Path file) {
    try {
      Optional<byte[]> bytes = store.read(list, MAX_LIST_BYTES);
      return bytes.isPresent()
          && ("\n" + new String(bytes.get(), UTF_8)).contains("\n" + line(file));
    } catch (StoreException e) {
      return false; // Writing the list will also fail, and that produces a warning.
    }
  }

  private static String line(Path file) {
    return file.toString().replace('\n', '?') + "\n";
  }

  /**
   * Appends to the list and returns whether that succeeded. A full or read-only state directory
   * must not prevent writes elsewhere.
   */
  private boolean append(String text) {
    try (FileChannel out = Directories.open(list, "rw-r--r--", Set.of(StandardOpenOption.APPEND))) {
      int unused = out.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
      out.force(true);
      store.syncEntry(list);
      return true;
    } catch (IOException e) {
      store.warnOnce(list, "cannot be written: " + e.getMessage());
      return false;
    }
  }

  /** Backs up a file in its own directory, or in the state directory if its own is not writable. */
  private Path copyAnywhere(Path file, boolean replaces) throws IOException {
    try {
      return copy(file, file, replaces);
    } catch (IOException e) {
      return copy(file, list.resolveSibling(file.getFileName()), false);
    }
  }

  /**
   * Backs up a file with its attributes and returns the backup's path. An existing backup with the
   * same content is reused. Only the last of the {@link #MAX_COPIES} backups is ever replaced,
   * because without a backup the file could not be written.
   *
   * @param beside the path of the backup without its suffix
   * @param link whether a hard link suffices
   */
  static Path copy(Path file, Path beside, boolean link) throws IOException {
    for (int number = 1; ; number++) {
      Path copy = copyName(beside, number);
      try {
        copyTo(copy, file, link);
        return copy;
      } catch (FileAlreadyExistsException e) {
        // In a shared directory, the file may have been replaced with a pipe.
        if (!SafePath.of(file).shared()
            && Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)
            && Files.mismatch(copy, file) < 0) {
          return copy;
        }
        if (number == MAX_COPIES) {
          Files.delete(copy);
          copyTo(copy, file, link);
          return copy;
        }
      }
    }
  }

  private static Path copyName(Path file, int number) {
    return file.resolveSibling(
        file.getFileName() + BACKUP_SUFFIX + (number == 1 ? "" : "." + number));
  }

  private static void copyTo(Path copy, Path file, boolean link) throws IOException {
    if (link) {
      try {
        Files.createLink(copy, file);
        return;
      } catch (FileAlreadyExistsException e) {
        throw e;
      } catch (IOException | UnsupportedOperationException e) {
        // A mount point, which is overwritten in place, or a file system without hard links.
      }
    }
    if (SafePath.ofEntry(file).shared() || SafePath.ofEntry(copy).shared()) {
      copyShared(copy, file);
      return;
    }
    Files.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES, LinkOption.NOFOLLOW_LINKS);
    try (FileChannel channel = FileChannel.open(copy, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  /**
   * Copies a file that other users could replace at any moment, for example with a link to a secret
   * or with a pipe. Only the current user can read the copy.
   */
  private static void copyShared(Path copy, Path file) throws IOException {
    try (FileChannel in = Directories.openToRead(file);
        PrivateDirectory own = PrivateDirectory.in(SafePath.ofEntry(copy).parent())) {
      Path made = Files.createFile(own.newName(), StagedFile.PRIVATE);
      try (FileChannel out = FileChannel.open(made, StandardOpenOption.WRITE)) {
        long unused = Channels.newInputStream(in).transferTo(Channels.newOutputStream(out));
        out.force(true);
        // Unlike a rename, this never replaces an existing file.
        Files.createLink(own.beside(copy.getFileName()), made);
      } finally {
        Files.delete(made);
      }
    }
  }
}
