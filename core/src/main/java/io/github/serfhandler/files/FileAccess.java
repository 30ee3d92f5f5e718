package io.github.serfhandler.files;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Mode and owner of a file. Immutable. What is empty stays as it is, or is the default of a new
 * file.
 *
 * @param mode permission bits, 0 to 07777
 * @param owner a name or number
 * @param group a name or number
 */
public record FileAccess(OptionalInt mode, Optional<String> owner, Optional<String> group) {
  /** Changes nothing. */
  public static final FileAccess AS_IT_IS =
      new FileAccess(OptionalInt.empty(), Optional.empty(), Optional.empty());

  private static final LinkOption NO_LINK = LinkOption.NOFOLLOW_LINKS;

  /** Returns only a mode. */
  public static FileAccess mode(int mode) {
    return new FileAccess(OptionalInt.of(mode), Optional.empty(), Optional.empty());
  }

  /** Returns whether a file exists that not every user may read. */
  public static boolean isPrivate(Path file) {
    try {
      return (FileStat.read(file).permissions() & 0004) == 0;
    } catch (IOException e) {
      return false;
    }
  }

  /** Returns the mode of a file without the rights of all users; 0600 if it cannot be read. */
  public static int withoutOthers(Path file) {
    try {
      return FileStat.read(file).permissions() & ~0007;
    } catch (IOException e) {
      return 0600;
    }
  }

  /**
   * Checks before a file is written that this machine has its owner and group.
   *
   * @throws StoreException if it has not
   */
  public void requireOwners(Path file) {
    try {
      Map<String, UserPrincipal> unused = owners(file);
    } catch (IOException e) {
      throw new StoreException("cannot write", file, e);
    }
  }

  /** Returns whether this is {@link #AS_IT_IS}. */
  boolean isAsItIs() { // Java's own method needs 10 ms for its first call in a process.
    return mode.isEmpty() && owner.isEmpty() && group.isEmpty();
  }

  /** Returns whether a file, which is no link, has all of it. */
  public boolean isSet(Path file) throws IOException {
    if (mode.isPresent() && mode.getAsInt() != permissions(file)) {
      return false;
    }
    for (Map.Entry<String, UserPrincipal> wanted : owners(file).entrySet()) {
      if (!wanted.getValue().equals(Files.getAttribute(file, wanted.getKey(), NO_LINK))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Applies it to a file, which is no link. At no moment does the file allow more than before and
   * after.
   */
  void apply(Path file) throws IOException {
    if (isAsItIs()) {
      return;
    }
    int before = permissions(file);
    int after = mode.orElse(before);
    Map<String, UserPrincipal> owners = owners(file);
    try {
      if ((before & ~after) != 0) {
        Files.setAttribute(file, "unix:mode", before & after, NO_LINK);
      }
      for (Map.Entry<String, UserPrincipal> wanted : owners.entrySet()) {
        Files.setAttribute(file, wanted.getKey(), wanted.getValue(), NO_LINK);
      }
      if (permissions(file) != after) { // Last, since chown clears the set-id bits.
        Files.setAttribute(file, "unix:mode", after, NO_LINK);
      }
    } catch (FileSystemException e) {
      String reason = e.getReason() == null ? "not permitted" : e.getReason();
      String problem = "its mode, owner or group cannot be set: " + reason;
      throw FileStat.problem(file, problem + "; run as root, or drop owner and group");
    }
  }

  /** Returns the wanted group and owner by the names of their attributes. */
  private Map<String, UserPrincipal> owners(Path file) throws IOException {
    Map<String, UserPrincipal> owners = new LinkedHashMap<>();
    UserPrincipalLookupService names = file.getFileSystem().getUserPrincipalLookupService();
    String wanted = "";
    try {
      // The group first: who gives a file away cannot change its group afterwards.
      if (group.isPresent()) {
        wanted = "group " + group.get();
        owners.put("posix:group", names.lookupPrincipalByGroupName(group.get()));
      }
      if (owner.isPresent()) {
        wanted = "user " + owner.get();
        owners.put("posix:owner", names.lookupPrincipalByName(owner.get()));
      }
      return owners;
    } catch (UserPrincipalNotFoundException e) {
      String problem = "there is no " + wanted + " here";
      throw FileStat.problem(
          file, problem + "; name one that exists, by name or number, or drop it");
    }
  }

  private static int permissions(Path file) throws IOException {
    return FileStat.read(file, NO_LINK).permissions();
  }
}
