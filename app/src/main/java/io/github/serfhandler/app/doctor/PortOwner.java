package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.FileRights;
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
 * Finds out whose program listens at a port of this machine. Linux lists all sockets with their
 * users in {@code /proc/net/tcp} and {@code tcp6} (proc(5)). Stateless.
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
   * Returns the user of another program at a port of serf-handler; empty if it is free, or belongs
   * to a user that can be that of serf-handler: root, this one, or the owner of its directory.
   *
   * @param address a port of this machine
   * @return the number of the user
   */
  public static OptionalInt stranger(InetSocketAddress address, Path confDir) {
    OptionalInt owner = of(address, TABLES);
    return isStranger(owner, confDir) ? owner : OptionalInt.empty();
  }

  /** Returns whether a user cannot be that of serf-handler, see {@link #stranger}. */
  static boolean isStranger(OptionalInt user, Path confDir) {
    return user.isPresent()
        && user.getAsInt() != 0
        && !FileRights.owner(Path.of("/proc/self")).equals(user)
        && !FileRights.owner(confDir).equals(user)
        && !userOfAgent(confDir).equals(user);
  }

  /** Returns the user of the agent that keeps a directory, whoever owns that by mistake. */
  static OptionalInt userOfAgent(Path confDir) {
    try {
      Path lock = AgentClient.lockFile(confDir);
      String pid = Files.readString(lock).strip().replaceFirst(" .*", "");
      boolean isAgent =
          ProcessHandle.of(Long.parseLong(pid))
              .flatMap(process -> process.info().commandLine())
              .filter(line -> line.contains("serf-handler"))
              .isPresent();
      return isAgent ? FileRights.owner(Path.of("/proc", pid)) : OptionalInt.empty();
    } catch (IOException | NumberFormatException e) {
      return OptionalInt.empty(); // None has run here.
    }
  }

  /** Returns the user whose program listens at an address, as the tables say. */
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
                // An IPv4 address in the table of IPv6 has a prefix; zeros are any address.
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
        // Another system than Linux, or one without IPv6.
      }
    }
    return OptionalInt.empty();
  }

  /** As in the tables: words of four bytes, each with its last byte first. */
  private static String text(InetAddress address) {
    byte[] bytes = address.getAddress();
    byte[] turned = new byte[bytes.length];
    for (int i = 0; i < bytes.length; i++) {
      turned[i] = bytes[i / 4 * 4 + 3 - i % 4];
    }
    return HexFormat.of().withUpperCase().formatHex(turned);
  }
}
