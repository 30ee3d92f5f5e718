package io.github.serfhandler.client.internal;

import io.github.serfhandler.client.SafeText;
import java.net.InetSocketAddress;
import java.time.Duration;

/** Formats values for one-line messages. */
public final class Texts {
  private static final int MAX_LENGTH = 2000;

  private Texts() {}

  /**
   * Folds a message from the Serf agent into one line of at most 2000 characters. Lines are joined
   * with {@code "; "}, indentation and Go's list markers are removed, and other control characters
   * are escaped.
   */
  public static String folded(String text) {
    StringBuilder out = new StringBuilder();
    boolean head = false;
    for (String line : text.split("[\r\n]+", -1)) {
      String part = line.strip();
      if (part.startsWith("* ")) {
        part = part.substring(2);
      }
      if (part.isEmpty()) {
        continue;
      }
      if (out.length() > 0) {
        out.append(head ? " " : "; ");
      }
      out.append(escaped(part));
      head = part.endsWith(":");
    }
    return truncated(out);
  }

  /** Escapes a text with {@link SafeText#escape} and truncates it to 2000 characters. */
  public static String escaped(String text) {
    return truncated(new StringBuilder(SafeText.escape(text)));
  }

  /** Returns bytes as quoted ASCII with {@code .} for other bytes. */
  static String ascii(byte[] bytes) {
    StringBuilder out = new StringBuilder("'");
    for (byte b : bytes) {
      out.append(b >= ' ' && b < 0x7f ? (char) b : '.');
    }
    return out.append("'").toString();
  }

  /**
   * Formats an address as {@code 127.0.0.1:7373}, {@code [::1]:7373} or {@code host:7373}, without
   * a DNS lookup.
   */
  public static String address(InetSocketAddress address) {
    String host = address.getHostString();
    return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + address.getPort();
  }

  /** Formats a duration as {@code 3 s} or {@code 250 ms}. */
  static String duration(Duration duration) {
    long millis = Deadline.nanos(duration) / 1_000_000;
    return millis % 1000 == 0 ? millis / 1000 + " s" : millis + " ms";
  }

  private static String truncated(StringBuilder out) {
    if (out.length() > MAX_LENGTH) {
      out.setLength(MAX_LENGTH);
      out.append("...");
    }
    return out.toString();
  }
}
