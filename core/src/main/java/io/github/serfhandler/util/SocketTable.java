package io.github.serfhandler.util;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the tables of sockets in {@code /proc/net}, which proc(5) describes. Stateless. */
public final class SocketTable {
  /** The directory with the tables of this machine. */
  public static final Path LOCAL = Path.of("/proc/net");

  /**
   * A socket.
   *
   * @param address its local address
   * @param isListening whether it is a listening TCP socket or an unconnected UDP socket
   */
  public record Entry(InetAddress address, boolean isListening, int uid) {}

  private SocketTable() {}

  /**
   * Returns the IPv4 and then the IPv6 sockets with a local port. A missing table has none.
   *
   * @param protocol {@code tcp} or {@code udp}
   */
  public static List<Entry> read(Path directory, String protocol, int port) throws IOException {
    // Captures the local address, the state and the user ID.
    Pattern pattern =
        Pattern.compile(" *\\d+: (\\w+):%04X \\S+ (\\w+)(?: \\S+){3} +(\\d+)".formatted(port));
    List<Entry> entries = new ArrayList<>();
    for (String table : List.of(protocol, protocol + "6")) {
      try (BufferedReader lines = Files.newBufferedReader(directory.resolve(table))) {
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
          Matcher fields = pattern.matcher(line);
          if (fields.lookingAt()) {
            boolean isListening = fields.group(2).equals(protocol.equals("tcp") ? "0A" : "07");
            int uid = Integer.parseUnsignedInt(fields.group(3));
            entries.add(new Entry(address(fields.group(1)), isListening, uid));
          }
        }
      } catch (NoSuchFileException e) {
        // This system is not Linux, or has no IPv6.
      }
    }
    return entries;
  }

  /** Parses hexadecimal 32-bit words in the machine's byte order. */
  private static InetAddress address(String text) throws IOException {
    ByteBuffer words = ByteBuffer.wrap(HexFormat.of().parseHex(text));
    ByteBuffer bytes = ByteBuffer.allocate(words.capacity()).order(ByteOrder.nativeOrder());
    bytes.asIntBuffer().put(words.asIntBuffer());
    return InetAddress.getByAddress(bytes.array());
  }
}
