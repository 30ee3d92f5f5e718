package io.github.serfhandler.app.settings;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalInt;

/** Checks what users other than root and this process's user may do with a file. Stateless. */
public final class FilePermissions {
  private static final int READ = 04;
  private static final int WRITE = 022;
  private static final int GROUP_WRITE = 020;
  private static final int STICKY = 01000;

  private static final int TYPE = 0170000;
  private static final int CHARACTER_DEVICE = 0020000;
  private static final int DIRECTORY = 0040000;
  private static final int LINK = 0120000;

  private static final int MAX_LINKS = 10;

  /** Length of a mode string such as {@code -rw-rw-r--}. */
  private static final int MODE_LENGTH = 10;

  private FilePermissions() {}

  /** Whether this process runs as root. */
  public static boolean isRoot() {
    return owner(Path.of("/proc/self")).orElse(-1) == 0;
  }

  /** Returns the user ID of a file's owner; empty if it is unknown. */
  public static OptionalInt owner(Path file) {
    try {
      return OptionalInt.of(number(file, "uid"));
    } catch (IOException | UnsupportedOperationException e) {
      return OptionalInt.empty();
    }
  }

  /**
   * Returns whether this process runs as root and the non-root owner of a directory cannot read a
   * file; {@code false} if that is unknown. The directory's group is assumed to be that user's only
   * group.
   */
  public static boolean isHiddenFromOwner(Path file, Path directory) {
    try {
      int user = number(directory, "uid");
      if (user == 0 || !isRoot()) {
        return false;
      }
      int group = number(directory, "gid") == number(file, "gid") ? READ << 3 : 0;
      int readable = number(file, "uid") == user ? READ << 6 : READ | group;
      return (number(file, "mode") & readable) == 0;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  /** Whether every user may read a file; {@code false} if that is unknown. */
  public static boolean isReadableByOthers(Path file) {
    try {
      return (number(file, "mode") & READ) != 0;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  /**
   * Describes how another user can modify or replace a file; empty if none can. All directories and
   * links in its path are checked.
   *
   * @return a text such as {@code /etc/a.yml is writable for other users}
   */
  public static Optional<String> otherWriter(Path file) {
    return otherWriter(file, owner(Path.of("/proc/self")).orElse(0));
  }

  /**
   * Describes how a user other than root and the given user ID can modify or replace a file; empty
   * if none can.
   */
  public static Optional<String> otherWriter(Path file, int user) {
    try {
      return otherWriter(file.toAbsolutePath(), user, MAX_LINKS);
    } catch (IOException | UnsupportedOperationException e) {
      return Optional.empty();
    }
  }

  private static Optional<String> otherWriter(Path path, int user, int maxLinks)
      throws IOException {
    Path parent = path.getParent();
    if (parent == null || maxLinks == 0) {
      return writer(path, user);
    }
    Optional<String> writer = otherWriter(parent, user, maxLinks);
    if (writer.isPresent()) {
      return writer;
    }
    if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return (number(parent, "mode") & WRITE) == 0
          ? Optional.empty()
          : Optional.of(path + " does not exist, and other users can create it");
    }
    writer = writer(path, user, LinkOption.NOFOLLOW_LINKS);
    if (writer.isPresent() || !Files.isSymbolicLink(path)) {
      return writer;
    }
    // For an open file or pipe, such as /dev/stdin, the target's path is irrelevant.
    return path.startsWith("/proc")
        ? writer(path, user)
        : otherWriter(
            parent.toRealPath().resolve(Files.readSymbolicLink(path)), user, maxLinks - 1);
  }

  private static Optional<String> writer(Path path, int user, LinkOption... options)
      throws IOException {
    int mode = number(path, "mode", options);
    int type = mode & TYPE;
    if (type == CHARACTER_DEVICE) {
      // For example /dev/null or a terminal.
      return Optional.empty();
    }
    int owner = number(path, "uid", options);
    if (owner != 0 && owner != user) {
      return Optional.of(
          path + " belongs to " + Files.getOwner(path, options) + ", who can change it");
    }
    if (type == LINK || (type == DIRECTORY && (mode & STICKY) != 0)) {
      // Other users cannot replace entries in a sticky directory, and a link's mode is irrelevant.
      return Optional.empty();
    }
    // On Debian, each user has a private group with the same ID.
    boolean isOwnGroup = number(path, "gid", options) == owner;
    int others =
        isOwnGroup && ((mode & GROUP_WRITE) == 0 || !hasAcl(path)) ? WRITE & ~GROUP_WRITE : WRITE;
    return (mode & others) != 0 && !Files.getFileStore(path).isReadOnly()
        ? Optional.of(path + " is writable by other users, who can change it")
        : Optional.empty();
  }

  /**
   * Returns whether a file has an access control list (acl(5)). If so, its group permission bits
   * are the upper limit for every user and group in the list. Java cannot read the list, but {@code
   * ls} marks it with a plus sign.
   */
  private static boolean hasAcl(Path path) {
    try {
      Process ls =
          new ProcessBuilder("/bin/ls", "-ld", "--", path.toString())
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      ls.getOutputStream().close();
      byte[] start = ls.getInputStream().readNBytes(MODE_LENGTH + 1);
      ls.destroy();
      return start.length > MODE_LENGTH && start[MODE_LENGTH] == '+';
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns a numeric Unix attribute of a file, such as {@code uid} or {@code mode}. */
  public static int number(Path path, String attribute, LinkOption... options) throws IOException {
    return (int) Files.getAttribute(path, "unix:" + attribute, options);
  }
}
