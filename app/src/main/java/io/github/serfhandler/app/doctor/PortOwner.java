package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.FilePermissions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * Finds the user whose process listens on a local port. Linux lists all sockets with their user IDs
 * in {@code /proc/net/tcp} and {@code tcp6} (proc(5)). Stateless.
 */
public final class PortOwner {
  private static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

  private static final int LOCAL = 1;
  private static final int STATE = 3;
  private static final int UID = 7;
  private static final String LISTENS = "0A";

  private PortOwner() {}

  /**
   * Returns the user of a foreign process that listens on one of serf-handler's ports. Empty if the
   * port is free or its user could be serf-handler's: root, the current user, the daemon's user, or
   * the owner of the configuration directory.
   *
   * @param address a port of this machine
   * @return the user ID
   */
  public static OptionalInt foreignUser(InetSocketAddress address, Path confDir) {
    OptionalInt owner = of(address, TABLES);
    return isForeignUser(owner, confDir) ? owner : OptionalInt.empty();
  }

  /** Returns whether a user cannot be serf-handler's user, see {@link #foreignUser}. */
  static boolean isForeignUser(OptionalInt user, Path confDir) {
    return user.isPresent()
        && user.getAsInt() != 0
        && !FilePermissions.owner(Path.of("/proc/self")).equals(user)
        && !FilePermissions.owner(confDir).equals(user)
        && !daemonUser(confDir).equals(user);
  }

  /**
   * Returns the user of the daemon that uses a directory, even if the directory has the wrong
   * owner.
   */
  static OptionalInt daemonUser(Path confDir) {
    try {
      Path lock = AgentClient.lockFile(confDir);
      String pid = Files.readString(lock).strip().replaceFirst(" .*", "");
      boolean isAgent =
          ProcessHandle.of(Long.parseLong(pid))
              .flatMap(process -> process.info().commandLine())
              .filter(line -> line.contains("serf-handler"))
              .isPresent();
      return isAgent ? FilePermissions.owner(Path.of("/proc", pid)) : OptionalInt.empty();
    } catch (IOException | NumberFormatException e) {
      return OptionalInt.empty(); // No daemon has run here.
    }
  }

  /** Looks up the user that listens on an address in the given socket tables. */
  static OptionalInt of(InetSocketAddress address, List<Path> tables) {
    InetAddress ip = new InetSocketAddress(address.getHostString(), address.getPort()).getAddress();
    String port = ":" + HexFormat.of().withUpperCase().toHexDigits((short) address.getPort());
    String there = ip == null ? "" : text(ip);
    for (Path table : tables) {
      try (Stream<String> lines = Files.lines(table)) {
        Optional<Integer> owner =
            lines
                .map(line -> line.strip().split(" +", UID + 2))
                .filter(fields -> fields.length > UID && fields[STATE].equals(LISTENS))
                .filter(fields -> fields[LOCAL].endsWith(port))
                // In the IPv6 table an IPv4 address has a prefix. All zeros is the wildcard
                // address.
                .filter(
                    fields ->
                        fields[LOCAL].endsWith(there + port)
                            || fields[LOCAL].replace("0", "").equals(port.replace("0", "")))
                .map(fields -> Integer.parseUnsignedInt(fields[UID]))
                .findFirst();
        if (owner.isPresent()) {
          return OptionalInt.of(owner.get());
        }
      } catch (IOException | UncheckedIOException | NumberFormatException e) {
        // This system is not Linux, or has no IPv6.
      }
    }
    return OptionalInt.empty();
  }

  /**
   * Formats an address as in the socket tables: hexadecimal 32-bit words in little-endian order.
   */
  private static String text(InetAddress address) {
    byte[] bytes = address.getAddress();
    byte[] turned = new byte[bytes.length];
    for (int i = 0; i < bytes.length; i++) {
      turned[i] = bytes[i / 4 * 4 + 3 - i % 4];
    }
    return HexFormat.of().withUpperCase().formatHex(turned);
  }
}
