package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * An absolute path with symbolic links resolved. Only links owned by root or the current user are
 * followed. Immutable.
 *
 * @param file the resolved path, which need not exist
 * @param shared whether other users can replace a component of the path, so that it may lead
 *     elsewhere at any moment
 */
public record SafePath(Path file, boolean shared) {
  /** The limit of Linux (path_resolution(7)). */
  private static final int MAX_LINKS = 40;

  /**
   * How long a resolved directory is cached, so that writing many files into it does not resolve it
   * each time.
   */
  private static final long MAX_AGE_NANOS = 100_000_000;

  private static final int MAX_KNOWN = 1000;

  /**
   * A cache of directories whose paths contain no links and can be changed only by root and the
   * current user.
   */
  private static final Map<Path, Known> CACHE = new ConcurrentHashMap<>();

  private record Known(Path path, FileStat stat, long readAt) {}

  /** Resolves all symbolic links in a path. */
  public static SafePath of(Path path) throws IOException {
    return resolve(path, true);
  }

  /** Resolves the symbolic links in all but the last component of a path. */
  static SafePath ofEntry(Path path) throws IOException {
    return resolve(path, false);
  }

  /** Returns the directory that contains the file. */
  SafePath parent() throws IOException {
    return new SafePath(parent(file), shared);
  }

  static Path parent(Path file) throws IOException {
    Path parent = file.getParent();
    if (parent == null) {
      throw new NotDirectoryException(file.toString());
    }
    return parent;
  }

  private static SafePath resolve(Path path, boolean followLast) throws IOException {
    Path absolute = path.toAbsolutePath();
    Path parent = absolute.getParent();
    Known known = parent == null ? null : CACHE.get(parent);
    if (known != null && System.nanoTime() - known.readAt >= MAX_AGE_NANOS) {
      known = null;
    }
    if (known != null && !followLast && known.stat.isPrivate()) {
      Path entry = known.path.resolve(absolute.getFileName());
      if (entry.normalize().equals(entry)) { // Neither "." nor "..".
        return new SafePath(entry, false);
      }
    }
    Path current = known == null ? absolute.getRoot() : known.path;
    FileStat directory = known == null ? FileStat.read(current) : known.stat;
    Deque<Path> names = new ArrayDeque<>();
    prepend(names, absolute, current.getNameCount());
    boolean untrusted = false;
    boolean shared = false;
    int links = 0;
    while (!names.isEmpty()) {
      if (known == null && !shared && !untrusted && links == 0 && current.equals(parent)) {
        if (CACHE.size() >= MAX_KNOWN) {
          CACHE.clear();
        }
        CACHE.put(current, new Known(current, directory, System.nanoTime()));
      }
      Path next = current.resolve(names.pop()).normalize();
      if (next.equals(current) || current.startsWith(next)) { // "." and ".."
        current = next;
        directory = FileStat.read(current);
        continue;
      }
      Optional<FileStat> found = FileStat.of(next);
      boolean replaceable = directory.othersCanReplace(found, FileStat.OTHERS);
      boolean nextShared =
          shared || replaceable || directory.othersCanReplace(found, FileStat.GROUP_OR_OTHERS);
      if (found.isEmpty()) {
        for (Path missing : names) {
          next = next.resolve(missing);
        }
        return new SafePath(next.normalize(), nextShared);
      }
      if (found.get().isLink() && (followLast || !names.isEmpty())) {
        if (untrusted || replaceable || !found.get().isTrusted()) {
          throw untrustedLink(next);
        }
        if (++links > MAX_LINKS) {
          throw FileStat.problem(path, "too many symbolic links");
        }
        Path target = Files.readSymbolicLink(next);
        prepend(names, target, 0);
        if (target.isAbsolute()) {
          current = target.getRoot();
          directory = FileStat.read(current);
        }
        continue;
      }
      untrusted |= replaceable;
      shared = nextShared;
      current = next;
      directory = found.get();
    }
    return new SafePath(current, shared);
  }

  /**
   * Pushes the components of a path, starting at index {@code first}, onto the front of the deque.
   */
  private static void prepend(Deque<Path> names, Path path, int first) {
    for (int i = path.getNameCount() - 1; i >= first; i--) {
      names.push(path.getName(i));
    }
  }

  static FileSystemException untrustedLink(Path link) {
    return FileStat.problem(
        link,
        "the symbolic link "
            + link
            + " belongs to another user, or other users can replace it; specify the"
            + " file that it points to");
  }
}
