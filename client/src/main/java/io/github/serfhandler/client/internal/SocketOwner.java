package io.github.serfhandler.client.internal;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * Finds the user that owns the other end of a local TCP connection. Linux lists all sockets with
 * their user IDs in {@code /proc/net/tcp} and {@code tcp6} (proc(5)).
 */
final class SocketOwner {
  private static final int UID = 7;

  private SocketOwner() {}

  /**
   * Returns the peer's user ID; empty if the peer is not on this machine or is unknown. The peer
   * must already have sent data, because Linux reports root for a connection that has not been
   * accepted yet.
   */
  static OptionalInt of(Socket socket) {
    InetAddress remote = socket.getInetAddress();
    if (remote == null) {
      return OptionalInt.empty();
    }
    String there = text(new InetSocketAddress(remote, socket.getPort()));
    String here = text(new InetSocketAddress(socket.getLocalAddress(), socket.getLocalPort()));
    for (String table : new String[] {"/proc/net/tcp", "/proc/net/tcp6"}) {
      try (Stream<String> lines = Files.lines(Path.of(table))) {
        for (String line : (Iterable<String>) lines::iterator) {
          String[] fields = line.strip().split(" +", UID + 2);
          // In the IPv6 table an IPv4 address has a prefix.
          if (fields.length > UID && fields[1].endsWith(there) && fields[2].endsWith(here)) {
            // Match any TCP state, because a peer that has half-closed its side can still receive.
            return OptionalInt.of(Integer.parseUnsignedInt(fields[UID]));
          }
        }
      } catch (IOException | java.io.UncheckedIOException | NumberFormatException e) {
        // This system is not Linux, or has no IPv6.
      }
    }
    return OptionalInt.empty();
  }

  /** Returns the user ID of this process; empty if unknown. */
  static OptionalInt self() {
    try {
      return OptionalInt.of((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
    } catch (IOException | UnsupportedOperationException e) {
      return OptionalInt.empty();
    }
  }

  /**
   * Formats an address as in the socket tables: hexadecimal 32-bit words in little-endian order,
   * followed by the port.
   */
  private static String text(InetSocketAddress address) {
    byte[] bytes = address.getAddress().getAddress();
    byte[] turned = new byte[bytes.length];
    for (int i = 0; i < bytes.length; i++) {
      turned[i] = bytes[i / 4 * 4 + 3 - i % 4];
    }
    return HexFormat.of().withUpperCase().formatHex(turned)
        + ":"
        + HexFormat.of().withUpperCase().toHexDigits((short) address.getPort());
  }
}
