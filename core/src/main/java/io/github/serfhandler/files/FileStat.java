package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * The attributes of a file as in stat(2). Immutable.
 *
 * @param mode its type and permission bits
 * @param links the number of its hard links
 */
record FileStat(int mode, int uid, int gid, long size, int links) {
  /** The write permission bit for others. */
  static final int OTHERS = 0002;

  /** The write permission bits for the group and for others. */
  static final int GROUP_OR_OTHERS = 0022;

  private static final int TYPE = 0170000;
  private static final int REGULAR = 0100000;
  private static final int DIRECTORY = 0040000;
  private static final int LINK = 0120000;
  private static final int STICKY = 01000;

  /** The effective user of this process; -1 if unknown. */
  private static final int USER = user();

  private static int user() {
    try {
      return read(Path.of("/proc/self")).uid;
    } catch (IOException e) {
      return -1;
    }
  }

  static boolean isRoot() {
    return USER == 0;
  }

  /**
   * Reads the attributes of a file without following a symbolic link; empty if the file does not
   * exist.
   */
  static Optional<FileStat> of(Path path) throws IOException {
    try {
      return Optional.of(read(path, LinkOption.NOFOLLOW_LINKS));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  static FileStat read(Path path, LinkOption... options) throws IOException {
    Map<String, Object> found = Files.readAttributes(path, "unix:mode,uid,gid,size,nlink", options);
    return new FileStat(
        number(found, "mode").intValue(),
        number(found, "uid").intValue(),
        number(found, "gid").intValue(),
        number(found, "size").longValue(),
        number(found, "nlink").intValue());
  }

  /**
   * Parses a string produced by {@link #access}; empty if it is malformed.
   *
   * @param text the saved attributes of a file that has since been removed
   */
  static Optional<FileStat> parseAccess(String text) {
    int owner = text.indexOf(' ') + 1;
    int group = text.indexOf(' ', owner) + 1;
    if (owner == 0 || group == 0) {
      return Optional.empty();
    }
    try {
      int mode = Integer.parseInt(text.substring(0, owner - 1), 8);
      int uid = Integer.parseInt(text.substring(owner, group - 1));
      int gid = Integer.parseInt(text.substring(group));
      return Optional.of(new FileStat(REGULAR | (mode & 07777), uid, gid, 0, 1));
    } catch (NumberFormatException e) {
      return Optional.empty();
    }
  }

  /** Serializes the mode, owner and group for storage. */
  String access() {
    // A formatter would take longer to load than the whole update.
    return Integer.toOctalString(permissions()) + " " + uid + " " + gid;
  }

  private static Number number(Map<String, Object> found, String name) throws IOException {
    if (found.get(name) instanceof Number number) {
      return number;
    }
    throw new IOException("the file system has no attribute " + name);
  }

  /** Returns an exception for a file with the given reason. */
  static FileSystemException problem(Path file, String reason) {
    return new FileSystemException(file.toString(), null, reason);
  }

  /** Returns the permission bits, with set-user-id, set-group-id and sticky bit. */
  int permissions() {
    return mode & 07777;
  }

  boolean isRegular() {
    return (mode & TYPE) == REGULAR;
  }

  boolean isLink() {
    return (mode & TYPE) == LINK;
  }

  boolean isDirectory() {
    return (mode & TYPE) == DIRECTORY;
  }

  boolean isOwn() {
    return uid == USER;
  }

  /** Returns whether the file is owned by root or the current user. */
  boolean isTrusted() {
    return uid == 0 || uid == USER;
  }

  /** Returns whether only root and this user can change this directory. */
  boolean isPrivate() {
    return isTrusted() && (mode & GROUP_OR_OTHERS) == 0;
  }

  /**
   * Returns whether other users can replace an entry of this directory.
   *
   * @param entry the entry's attributes; empty for an entry that the current user is about to
   *     create
   * @param writers the permission bits that count as write access for other users: {@link #OTHERS}
   *     or {@link #GROUP_OR_OTHERS}
   */
  boolean othersCanReplace(Optional<FileStat> entry, int writers) {
    boolean isProtected = (mode & STICKY) != 0 && (entry.isEmpty() || entry.get().isTrusted());
    return !isTrusted() || ((mode & writers) != 0 && !isProtected);
  }

  /**
   * Returns whether this directory's sticky bit prevents the current user from replacing the entry.
   */
  boolean forbidsToReplace(FileStat entry) {
    return (mode & STICKY) != 0 && !isRoot() && !isOwn() && !entry.isOwn();
  }

  /**
   * Copies this owner and group to a new file, and returns whether the file has both afterwards.
   *
   * @param now the current attributes of the new file
   */
  boolean copyOwnerTo(Path file, FileStat now) {
    // Set the group first: users may change it to one of their groups, but may not change the
    // owner.
    boolean hasGroup = setIfChanged(file, "unix:gid", gid, now.gid);
    return setIfChanged(file, "unix:uid", uid, now.uid) && hasGroup;
  }

  /**
   * Sets an attribute unless it already has the value. Returns false if the change is not
   * permitted.
   */
  static boolean setIfChanged(Path file, String attribute, int value, int present) {
    if (value == present) {
      return true;
    }
    try {
      Files.setAttribute(file, attribute, value, LinkOption.NOFOLLOW_LINKS);
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
