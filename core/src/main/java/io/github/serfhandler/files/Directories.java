package io.github.serfhandler.files;

import io.github.serfhandler.schedule.DaemonThreads;
import io.github.serfhandler.schedule.DiskAccess;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Creates directories and opens files in a way that is safe even in directories that other users
 * can write to.
 */
public final class Directories {
  private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(10);

  /** Limits concurrent opens. An open that is blocked on a named pipe keeps its permit. */
  private static final Semaphore OPENING = new Semaphore(64);

  private static final Set<OpenOption> READ =
      Set.of(StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS);

  private Directories() {}

  /** Loaded only if it is needed. Opening many files takes one thread, which then ends. */
  private static final class Openers {
    static final Executor THREADS =
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            200,
            TimeUnit.MILLISECONDS,
            new SynchronousQueue<>(),
            DaemonThreads.named("open-file"));
  }

  /**
   * Creates a directory and any missing parents. A directory that root creates inside another
   * user's directory is given to that user.
   */
  static void make(SafePath directory) throws IOException {
    Optional<FileStat> existing = FileStat.of(directory.file());
    if (existing.isPresent() && existing.get().isDirectory()) {
      return;
    }
    SafePath parent = directory.parent();
    make(parent);
    if (directory.shared()) {
      try (PrivateDirectory own = PrivateDirectory.in(parent)) {
        own.makeDirectory(directory.file().getFileName());
      }
    } else {
      // Unlike createDirectory, this tolerates another process creating the directory first.
      Files.createDirectories(directory.file());
    }
    sync(parent.file());
  }

  /**
   * Opens a regular file, refusing a symbolic link. Creates the file and its directory if they are
   * missing.
   *
   * @param mode the permissions of a new file, for example {@code rw-------}
   */
  public static FileChannel open(Path file, String mode, Set<OpenOption> options)
      throws IOException {
    SafePath path = SafePath.ofEntry(file);
    try {
      return open(path, options);
    } catch (NoSuchFileException e) {
      make(path.parent());
      try (PrivateDirectory own = PrivateDirectory.in(path.parent())) {
        own.makeFile(
            path.file().getFileName(),
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode)));
      }
      return open(path, options);
    }
  }

  /** Opens an existing regular file for reading, refusing a symbolic link. */
  public static FileChannel openToRead(Path file) throws IOException {
    SafePath path = SafePath.ofEntry(file);
    // Skip the further checks if no other user can change the path; they take longer than the read.
    return !path.shared() && Files.isRegularFile(path.file(), LinkOption.NOFOLLOW_LINKS)
        ? FileChannel.open(path.file(), READ)
        : open(path, Set.of(StandardOpenOption.READ));
  }

  /**
   * Returns the path of a directory with symbolic links resolved.
   *
   * @throws IOException if the directory is missing or the path contains a link of another user
   */
  public static Path real(Path directory) throws IOException {
    return SafePath.of(directory).file().toRealPath(LinkOption.NOFOLLOW_LINKS);
  }

  /** An operation on a file. */
  @FunctionalInterface
  interface Operation<T> {
    /** Applies the operation to the file at the given path. */
    T apply(Path file) throws IOException;
  }

  /** Applies an operation to a directory entry, through a path that other users cannot redirect. */
  static <T> T with(Path file, Operation<T> operation) throws IOException {
    DiskAccess.check(file);
    SafePath path = SafePath.ofEntry(file);
    if (!path.shared() || !Files.exists(path.file(), LinkOption.NOFOLLOW_LINKS)) {
      return operation.apply(path.file());
    }
    try (PrivateDirectory own = PrivateDirectory.in(path.parent())) {
      return operation.apply(own.beside(path.file().getFileName()));
    }
  }

  /** Opens an existing regular file. */
  static FileChannel open(SafePath path, Set<OpenOption> options) throws IOException {
    Path file = path.file();
    DiskAccess.check(file);
    Optional<FileStat> existing = FileStat.of(file);
    if (existing.isPresent()) {
      requireOpenable(file, existing.get(), options);
    }
    Set<OpenOption> all = new HashSet<>(options);
    all.add(LinkOption.NOFOLLOW_LINKS);
    return path.shared() ? openWithTimeout(file, all, OPEN_TIMEOUT) : FileChannel.open(file, all);
  }

  private static void requireOpenable(Path file, FileStat stat, Set<OpenOption> options)
      throws IOException {
    if (stat.isLink()) {
      throw SafePath.untrustedLink(file);
    } else if (!stat.isRegular() && !stat.isDirectory()) {
      throw FileStat.problem(file, "it is a device, pipe or socket"); // Opening a pipe would block.
    } else if (stat.links() > 1 && !options.equals(Set.of(StandardOpenOption.READ))) {
      FileStat parent = FileStat.read(SafePath.parent(file));
      if (!parent.isTrusted() && parent.uid() != stat.uid()) {
        throw FileStat.problem(file, "it is a hard link to a file of another user");
      }
    }
  }

  /**
   * Opens a file that another user could replace with a named pipe at any moment. Opening a pipe
   * blocks uninterruptibly until its other end is opened, so a separate thread opens the file.
   */
  static FileChannel openWithTimeout(Path file, Set<OpenOption> options, Duration timeout)
      throws IOException {
    FutureTask<FileChannel> opened = new FutureTask<>(() -> openHeld(file, options));
    try {
      Openers.THREADS.execute(opened);
    } catch (OutOfMemoryError e) {
      throw FileStat.problem(file, "cannot start a thread to open it: " + e.getMessage());
    }
    try {
      return opened.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw FileStat.problem(
          file, "opening it timed out; another user may have replaced it with a pipe");
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ClosedByInterruptException();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    }
  }

  private static FileChannel openHeld(Path file, Set<OpenOption> options) throws IOException {
    Path directory = SafePath.parent(file);
    if (!OPENING.tryAcquire()) {
      throw FileStat.problem(file, "too many files of other users were replaced with pipes");
    }
    try (SecureDirectoryStream<Path> open = PrivateDirectory.openHandle(directory)) {
      Path unused = PrivateDirectory.descriptor(directory, open);
      return (FileChannel) open.newByteChannel(file.getFileName(), options);
    } catch (AccessDeniedException e) {
      return FileChannel.open(file, options); // This user may open the file, but not its directory.
    } finally {
      OPENING.release();
    }
  }

  /** Calls fsync on a directory, which makes its new entries durable. */
  @SuppressWarnings("try") // The body does not reference the access.
  public static void sync(Path directory) throws IOException {
    try (DiskAccess access = DiskAccess.beginSync(directory);
        FileChannel channel = FileChannel.open(directory.resolve("."), StandardOpenOption.READ)) {
      channel.force(true);
    }
  }
}
