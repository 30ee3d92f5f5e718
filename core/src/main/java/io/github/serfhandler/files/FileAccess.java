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
 * The desired mode, owner and group of a file. Immutable. An empty component leaves the attribute
 * unchanged, or at its default for a new file.
 *
 * @param mode the permission bits, 0 to 07777
 * @param owner a user name or numeric ID
 * @param group a group name or numeric ID
 */
public record FileAccess(OptionalInt mode, Optional<String> owner, Optional<String> group) {
  /** Leaves mode, owner and group unchanged. */
  public static final FileAccess AS_IT_IS =
      new FileAccess(OptionalInt.empty(), Optional.empty(), Optional.empty());

  private static final LinkOption NO_LINK = LinkOption.NOFOLLOW_LINKS;

  /** Returns an instance that sets only the mode. */
  public static FileAccess mode(int mode) {
    return new FileAccess(OptionalInt.of(mode), Optional.empty(), Optional.empty());
  }

  /** Returns whether a file exists and is not world-readable. */
  public static boolean isPrivate(Path file) {
    try {
      return (FileStat.read(file).permissions() & 0004) == 0;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns the mode of a file without the permission bits for others; 0600 if the mode cannot be
   * read.
   */
  public static int withoutOthers(Path file) {
    try {
      return FileStat.read(file).permissions() & ~0007;
    } catch (IOException e) {
      return 0600;
    }
  }

  /**
   * Verifies, before a file is written, that the desired owner and group exist on this machine.
   *
   * @throws StoreException if one of them does not exist
   */
  public void requireOwners(Path file) {
    try {
      Map<String, UserPrincipal> unused = owners(file);
    } catch (IOException e) {
      throw new StoreException("cannot write", file, e);
    }
  }

  /** Returns whether this is {@link #AS_IT_IS}. */
  boolean isAsItIs() { // The first call of a record's generated equals takes 10 ms.
    return mode.isEmpty() && owner.isEmpty() && group.isEmpty();
  }

  /**
   * Returns whether a file already has the desired mode, owner and group. The path must not be a
   * symbolic link.
   */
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
   * Sets the mode, owner and group of a file, which must not be a symbolic link. No intermediate
   * state grants more access than the old and the new state.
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
      throw FileStat.problem(
          file, problem + "; run as root, or remove the settings owner and group");
    }
  }

  /** Returns the desired group and owner, keyed by file attribute name. */
  private Map<String, UserPrincipal> owners(Path file) throws IOException {
    Map<String, UserPrincipal> owners = new LinkedHashMap<>();
    UserPrincipalLookupService names = file.getFileSystem().getUserPrincipalLookupService();
    String wanted = "";
    try {
      // Set the group first, because a user cannot change it after giving the file away.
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
      String problem = "there is no " + wanted + " on this machine";
      throw FileStat.problem(
          file, problem + "; specify an existing name or numeric ID, or remove the setting");
    }
  }

  private static int permissions(Path file) throws IOException {
    return FileStat.read(file, NO_LINK).permissions();
  }
}
