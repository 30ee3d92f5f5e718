package io.github.serfhandler.util;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses and formats IP addresses and ports. */
public final class Addresses {
  /** The largest port. */
  public static final int MAX_PORT = 65_535;

  /** The error text for a value that {@link #port} rejects. */
  public static final String PORT_RULE = "not a valid port: use a decimal number from 1 to 65535";

  private Addresses() {}

  /**
   * Returns an address as Serf prints it: dotted IPv4, or IPv6 in the short form of RFC 5952
   * without a scope ({@code ::1}, where Java writes {@code 0:0:0:0:0:0:0:1}).
   */
  public static String text(InetAddress address) {
    if (address instanceof Inet4Address) {
      return address.getHostAddress();
    }
    byte[] bytes = address.getAddress();
    int gap = -1;
    int gapEnd = -1;
    for (int i = 0; i < 8; i++) {
      int end = i;
      while (end < 8 && group(bytes, end) == 0) {
        end++;
      }
      if (end - i > Math.max(1, gapEnd - gap)) { // A single zero group is not shortened.
        gap = i;
        gapEnd = end;
      }
      i = Math.max(i, end);
    }
    StringBuilder out = new StringBuilder(39);
    for (int i = 0; i < 8; i++) {
      if (i == gap) {
        out.append("::");
        i = gapEnd - 1;
      } else {
        out.append(i == 0 || i == gapEnd ? "" : ":").append(Integer.toHexString(group(bytes, i)));
      }
    }
    return out.toString();
  }

  private static int group(byte[] bytes, int index) {
    return (bytes[2 * index] & 0xff) << 8 | (bytes[2 * index + 1] & 0xff);
  }

  /** Returns an address with its port, as {@code 10.0.0.1:7946} or {@code [::1]:7946}. */
  public static String text(InetSocketAddress address) {
    String host = text(address.getAddress());
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + address.getPort();
  }

  /**
   * Returns whether a client could connect to an address, meaning that it is not null, a wildcard
   * or multicast.
   */
  public static boolean isUsable(@Nullable InetAddress address) {
    return address != null && !address.isAnyLocalAddress() && !address.isMulticastAddress();
  }

  /**
   * Parses an IP address literal, or returns null if the text is not one. Never performs a DNS
   * lookup.
   */
  public static @Nullable InetAddress parse(String text) {
    try {
      if (text.indexOf(':') >= 0) {
        // Java never resolves a text that matches this pattern; it rejects an invalid literal.
        return Ipv6.PATTERN.matcher(text).matches() ? InetAddress.getByName(text) : null;
      }
      byte[] bytes = new byte[4];
      int from = 0;
      for (int i = 0; i < bytes.length; i++) {
        int end = i == bytes.length - 1 ? text.length() : text.indexOf('.', from);
        int part = end < 0 ? -1 : number(text.substring(from, end));
        if (part < 0 || part > 255) {
          return null;
        }
        bytes[i] = (byte) part;
        from = end + 1;
      }
      return InetAddress.getByAddress(bytes);
    } catch (UnknownHostException e) {
      return null;
    }
  }

  /** Parses the output of {@link #text(InetSocketAddress)}; null if the text is malformed. */
  public static @Nullable InetSocketAddress parseWithPort(String text) {
    int colon = text.lastIndexOf(':');
    InetAddress host = parse(text.substring(0, Math.max(0, colon)).replaceAll("[\\[\\]]", ""));
    int port = number(text.substring(colon + 1).strip());
    return host == null || port < 0 || port > MAX_PORT ? null : new InetSocketAddress(host, port);
  }

  /**
   * Parses a port from 1 to 65535, ignoring surrounding whitespace. Returns 0 if the text is not a
   * valid port.
   */
  public static int port(String text) {
    int port = number(text.strip());
    return port > 0 && port <= MAX_PORT ? port : 0;
  }

  /** Returns the value of one to five ASCII digits, or -1 for any other text. */
  public static int number(String text) {
    int number = text.isEmpty() || text.length() > 5 ? -1 : 0;
    for (int i = 0; i < text.length() && number >= 0; i++) {
      char c = text.charAt(i);
      number = c >= '0' && c <= '9' ? number * 10 + c - '0' : -1;
    }
    return number;
  }

  /**
   * Holder that compiles the pattern lazily, because the command {@code event} starts faster
   * without regular expressions.
   */
  private static final class Ipv6 {
    static final Pattern PATTERN = Pattern.compile("[0-9a-fA-F:][0-9a-fA-F:.]{1,63}");
  }
}
