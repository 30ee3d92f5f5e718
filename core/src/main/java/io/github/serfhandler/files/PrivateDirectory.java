package io.github.serfhandler.files;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HexFormat;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A temporary directory, accessible only to the current user, inside the directory of a target
 * file. New files get their content and attributes here and are then renamed into place. Confined
 * to one thread.
 *
 * <p>In a shared directory, other users can replace any entry at any moment. They cannot affect the
 * files in this directory, because all paths go through its open file descriptor. Even {@code ..}
 * is safe, since only the owner of a directory can move it to another parent.
 *
 * <p>A file that root creates in another user's directory is given to that user, so that a service
 * can replace what an administrator's command left there. Its permissions follow that directory and
 * not the administrator's umask, because the service would otherwise preserve the administrator's
 * mode forever.
 */
final class PrivateDirectory implements AutoCloseable {
  private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

  /** The kernel reuses the lowest free number, so trying this one first usually saves a search. */
  private static volatile @Nullable Path lastDescriptor;

  private final Path path;

  /** A path to this directory that other users cannot redirect. */
  private final Path pinnedPath;

  private final @Nullable DirectoryStream<Path> open;
  private final FileStat parent;
  private int names;

  private PrivateDirectory(
      Path path, Path pinnedPath, @Nullable DirectoryStream<Path> open, FileStat parent) {
    this.path = path;
    this.pinnedPath = pinnedPath;
    this.open = open;
    this.parent = parent;
  }

  /** Creates a private directory inside the given directory. */
  static PrivateDirectory in(SafePath directory) throws IOException {
    Path path = directory.file().resolve(randomName());
    Files.createDirectory(
        path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    try {
      return open(path, directory.shared());
    } catch (NoSuchFileException e) {
      throw replaced(directory.file());
    } catch (IOException e) {
      TempFiles.delete(path, e);
      throw e;
    }
  }

  /**
   * Uses the given directory itself, in which only the current user must be able to replace
   * entries. Other users can see the temporary files, but no subdirectory has to be created and
   * removed.
   */
  static PrivateDirectory itself(SafePath directory) throws IOException {
    Path file = directory.file();
    return new PrivateDirectory(file.resolve(TempFiles.PREFIX), file, null, FileStat.read(file));
  }

  /** Removes a private directory that a crashed process left behind, including its files. */
  static void remove(Path path) throws IOException {
    open(path, true).release(/* removes= */ true);
  }

  /** Stops using the directory, and either keeps it or removes it with its files. */
  void release(boolean removes) throws IOException {
    if (!removes) {
      if (open != null) {
        open.close();
      }
      return;
    }
    try (PrivateDirectory left = this;
        DirectoryStream<Path> files =
            Files.newDirectoryStream(left.pinnedPath, TempFiles.PREFIX + "*")) {
      for (Path file : files) {
        Files.deleteIfExists(file);
      }
    }
  }

  Path name() {
    return Objects.requireNonNull(path.getFileName());
  }

  /** Gives the directory to the user who owns its files. No file may be added afterwards. */
  void handOver() {
    inheritedOwner()
        .ifPresent(owner -> {
          try {
            Files.setAttribute(pinnedPath, "unix:uid", owner.uid());
          } catch (IOException e) {
            throw new StoreException(StoreException.CANNOT_WRITE, path, e);
          }
        });
  }

  private static PrivateDirectory open(Path path, boolean shared) throws IOException {
    if (!shared) {
      return new PrivateDirectory(path, path, null, FileStat.read(SafePath.parent(path)));
    }
    SecureDirectoryStream<Path> open = openHandle(path);
    try {
      Path pinnedPath = descriptor(path, open);
      FileStat now = FileStat.read(pinnedPath);
      if (!now.isOwn() || (now.permissions() & 0777) != 0700) {
        throw FileStat.problem(path, "it was replaced right after its creation");
      }
      return new PrivateDirectory(path, pinnedPath, open, FileStat.read(pinnedPath.resolve("..")));
    } catch (IOException e) {
      open.close();
      throw e;
    }
  }

  /**
   * Opens a directory handle, which keeps referring to the same directory even if the path is
   * redirected.
   */
  @SuppressWarnings("StreamResourceLeak") // The caller closes it.
  static SecureDirectoryStream<Path> openHandle(Path directory) throws IOException {
    // Appending "." prevents blocking if the directory was replaced with a pipe.
    DirectoryStream<Path> open = Files.newDirectoryStream(directory.resolve("."));
    if (open instanceof SecureDirectoryStream<Path> secure) {
      return secure;
    }
    open.close();
    throw FileStat.problem(
        directory, "other users can write to this directory, which is not safe on this system");
  }

  /**
   * Returns the path under {@code /proc/self/fd} of an open directory.
   *
   * @throws FileSystemException if the directory is no longer at the given path
   */
  static Path descriptor(Path path, SecureDirectoryStream<Path> open) throws IOException {
    Object key = open.getFileAttributeView(BasicFileAttributeView.class).readAttributes().fileKey();
    Path likely = lastDescriptor;
    if (likely != null && refersTo(likely, path, key)) {
      return likely;
    }
    try (DirectoryStream<Path> all = Files.newDirectoryStream(DESCRIPTORS)) {
      for (Path descriptor : all) {
        if (refersTo(descriptor, path, key)) {
          lastDescriptor = descriptor;
          return descriptor;
        }
      }
    }
    throw replaced(path);
  }

  private static boolean refersTo(Path descriptor, Path path, @Nullable Object key)
      throws IOException {
    try {
      return Files.readSymbolicLink(descriptor).equals(path)
          && Objects.equals(
              key, Files.readAttributes(descriptor, BasicFileAttributes.class).fileKey());
    } catch (NoSuchFileException e) {
      return false; // Another thread closed it.
    }
  }

  private static FileSystemException replaced(Path directory) {
    return FileStat.problem(directory, "another user replaced a directory in its path");
  }

  /** Returns a temporary name that other users cannot predict. */
  private static String randomName() throws IOException {
    try (InputStream random = Files.newInputStream(Path.of("/dev/urandom"))) {
      return TempFiles.PREFIX + HexFormat.of().formatHex(random.readNBytes(8)) + TempFiles.SUFFIX;
    }
  }

  /**
   * Returns the attributes of the parent directory if its owner must own new files; empty if the
   * current user owns them.
   */
  Optional<FileStat> inheritedOwner() {
    return FileStat.isRoot() && !parent.isOwn() ? Optional.of(parent) : Optional.empty();
  }

  /** Returns an unused path in this directory. */
  Path newName() throws IOException {
    boolean isOwn = !name().toString().equals(TempFiles.PREFIX); // See itself().
    return pinnedPath.resolve(isOwn ? TempFiles.PREFIX + names++ + TempFiles.SUFFIX : randomName());
  }

  /** Returns the path of an entry in the target's directory. */
  Path beside(Path name) {
    return open == null ? path.resolveSibling(name) : pinnedPath.resolve("..").resolve(name);
  }

  /** Creates a directory in the target's directory, unless it already exists. */
  void makeDirectory(Path name) throws IOException {
    Path made = Files.createDirectory(newName());
    applyInheritedOwner(made);
    if (inheritedOwner().isPresent()) {
      Files.setAttribute(made, "unix:mode", parent.permissions() & 0777, LinkOption.NOFOLLOW_LINKS);
    }
    try {
      Files.move(made, beside(name), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      TempFiles.delete(made, e);
      if (!Files.isDirectory(beside(name), LinkOption.NOFOLLOW_LINKS)) {
        throw e;
      }
    }
  }

  /** Creates an empty file in the target's directory, unless it already exists. */
  void makeFile(Path name, FileAttribute<?>... attributes) throws IOException {
    Path made = Files.createFile(newName(), attributes);
    try {
      applyInheritedOwner(made);
      Files.createLink(beside(name), made); // A rename would replace another process's lock file.
    } catch (FileAlreadyExistsException e) {
      // Another process created the file first.
    } finally {
      Files.delete(made);
    }
  }

  private void applyInheritedOwner(Path made) throws IOException {
    if (inheritedOwner().isPresent()) {
      boolean unused =
          inheritedOwner().get().copyOwnerTo(made, FileStat.read(made, LinkOption.NOFOLLOW_LINKS));
    }
  }

  /** Removes the directory. */
  @SuppressWarnings("try") // The stream is only closed.
  @Override
  public void close() throws IOException {
    try {
      Files.deleteIfExists(beside(path.getFileName()));
    } finally {
      if (open != null) {
        open.close();
      }
    }
  }
}
