package io.github.serfhandler.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.SocketChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.UserPrincipal;
import java.nio.file.attribute.UserPrincipalLookupService;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import jdk.net.ExtendedSocketOptions;
import jdk.net.UnixDomainPrincipal;

/**
 * Determines which users may change this node over a Unix socket without a token. Thread-safe.
 *
 * <p>Root and the user of this process may do everything. Other allowed users are given by name or
 * UID, and groups by name or GID with a {@code %} prefix, as in sudoers. They are looked up for
 * each connection, because a package may create its user later. The kernel reports the peer's
 * credentials and translates them from a container's user namespace, so root in such a container is
 * an ordinary user here.
 */
final class SocketUsers {
  private static final String GROUP = "%";
  private static final String ROOT = "0";

  /**
   * The overflow UID, which the kernel reports for users that are not mapped in the user namespace
   * of this process.
   */
  private static final String UNMAPPED = "65534";

  private static final String ALL_MAPPED = "0 0 4294967295";

  private final UserPrincipalLookupService lookup =
      FileSystems.getDefault().getUserPrincipalLookupService();

  private final List<String> allowed;
  private final Path groups;
  private final Path mapping;

  /** Creates an instance from names such as {@code www-data} and {@code %deploy}. */
  SocketUsers(List<String> allowed) {
    this(allowed, Path.of("/etc/group"), Path.of("/proc/self/uid_map"));
  }

  /**
   * Creates an instance for tests, with substitutes for {@code /etc/group} and {@code
   * /proc/self/uid_map}.
   */
  SocketUsers(List<String> allowed, Path groups, Path mapping) {
    this.allowed = List.copyOf(allowed);
    this.groups = groups;
    this.mapping = mapping;
  }

  /** Returns the identity and privileges of a connection's peer. */
  Sender sender(SocketChannel connection) {
    try {
      UnixDomainPrincipal peer = connection.getOption(ExtendedSocketOptions.SO_PEERCRED);
      return sender(peer.user(), peer.group());
    } catch (IOException | UnsupportedOperationException e) {
      return Sender.UNKNOWN;
    }
  }

  Sender sender(UserPrincipal user, GroupPrincipal group) {
    if (isUser(UNMAPPED, user) && !areAllUsersMapped()) {
      return Sender.UNKNOWN; // The overflow UID stands for many different users.
    }
    boolean trusted = isUser(ROOT, user) || isOwn(user);
    return new Sender(
        trusted,
        trusted || allowed.stream().anyMatch(one -> has(one, user, group)),
        user.getName());
  }

  private boolean areAllUsersMapped() {
    try {
      return Files.readString(mapping).strip().replaceAll("\\s+", " ").equals(ALL_MAPPED);
    } catch (IOException e) {
      return true; // The kernel has no user namespaces.
    }
  }

  private static boolean isOwn(UserPrincipal user) {
    try {
      return Files.getOwner(Path.of("/proc/self")).equals(user);
    } catch (IOException e) {
      return false;
    }
  }

  private boolean has(String one, UserPrincipal user, GroupPrincipal group) {
    return one.startsWith(GROUP)
        ? isGroup(one.substring(GROUP.length()), user, group)
        : isUser(one, user);
  }

  private boolean isUser(String name, UserPrincipal user) {
    try {
      return lookup.lookupPrincipalByName(name).equals(user);
    } catch (IOException e) {
      return false; // The user does not exist yet.
    }
  }

  /**
   * Returns whether a user belongs to a group. The kernel reports only the primary group, so
   * supplementary groups are read from the group file.
   */
  private boolean isGroup(String name, UserPrincipal user, GroupPrincipal first) {
    try {
      if (lookup.lookupPrincipalByGroupName(name).equals(first)) {
        return true;
      }
    } catch (IOException e) {
      return false;
    }
    try (Stream<String> lines = Files.lines(groups, UTF_8)) {
      return lines
          .map(line -> line.split(":", -1))
          .filter(line -> line.length > 3 && (line[0].equals(name) || line[2].equals(name)))
          .flatMap(line -> Arrays.stream(line[3].split(",", -1)))
          .anyMatch(user.getName()::equals);
    } catch (IOException | UncheckedIOException e) {
      return false;
    }
  }
}
