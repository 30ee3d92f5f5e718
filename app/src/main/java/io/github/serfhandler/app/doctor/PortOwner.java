package io.github.serfhandler.app.doctor;

import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.settings.FilePermissions;
import io.github.serfhandler.app.settings.LocalPorts;
import io.github.serfhandler.util.SocketTable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalInt;

/** Finds the user whose process listens on a local port. Stateless. */
public final class PortOwner {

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
    OptionalInt owner = of(address, SocketTable.LOCAL);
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

  /** Looks up the user that listens on an address in a directory of socket tables. */
  static OptionalInt of(InetSocketAddress address, Path tables) {
    InetAddress ip = LocalPorts.resolve(address).getAddress();
    try {
      return SocketTable.read(tables, "tcp", address.getPort()).stream()
          .filter(SocketTable.Entry::isListening)
          .filter(
              one -> ip == null || ip.equals(one.address()) || one.address().isAnyLocalAddress())
          .mapToInt(SocketTable.Entry::uid)
          .findFirst();
    } catch (IOException e) {
      return OptionalInt.empty(); // This user cannot tell.
    }
  }
}
