package io.github.serfhandler.haproxy;

import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An address on which HAProxy listens for a service. Immutable.
 *
 * @param addr {@code *}, an IPv4 address, or an IPv6 address in brackets
 * @param port 1 to 65535
 */
public record Bind(ServiceName service, String addr, int port) {
  private static final Pattern FORM =
      Pattern.compile("(?:([^/=]+)/)?([^/=]+)=(.+):([1-9][0-9]{0,4})");

  /**
   * Parses {@code PRODUCT/SERVICE=ADDR:PORT}. The product may be omitted if the file covers only
   * one.
   *
   * @param product the only product in the file; empty if the file covers all products
   * @throws IllegalArgumentException if the text is invalid; the message explains how to fix it
   */
  public static Bind parse(String text, Optional<String> product) {
    Matcher parts = FORM.matcher(text);
    String addr = parts.matches() ? canonical(parts.group(3)) : null;
    int port = addr == null ? 0 : Integer.parseInt(parts.group(4));
    String owner = addr == null || parts.group(1) == null ? product.orElse("") : parts.group(1);
    if (addr == null || port > Addresses.MAX_PORT || owner.isEmpty()) {
      throw new IllegalArgumentException(
          text
              + " is not a valid bind; use PRODUCT/SERVICE=ADDR:PORT, where ADDR is * or an "
              + "address such as 10.0.0.1 or [2001:db8::1], for example shop/web=*:80");
    }
    if (!owner.equals(product.orElse(owner))) {
      throw new IllegalArgumentException(
          text
              + " belongs to a different product than its file, which contains only "
              + product.get());
    }
    return new Bind(new ServiceName(owner, parts.group(2)), addr, port);
  }

  /** Returns an address in canonical form for HAProxy; null if it is invalid. */
  private static @Nullable String canonical(String addr) {
    if (addr.equals("*")) {
      return addr;
    }
    boolean inBrackets = addr.startsWith("[") && addr.endsWith("]");
    InetAddress parsed = Addresses.parse(inBrackets ? addr.substring(1, addr.length() - 1) : addr);
    if (parsed == null || inBrackets != addr.indexOf(':') >= 0) {
      return null;
    }
    String text = Addresses.text(parsed);
    return text.indexOf(':') < 0 ? text : "[" + text + "]";
  }

  /** Returns whether the ports are equal, and the addresses are equal or one includes the other. */
  public boolean overlaps(Bind other) {
    return port == other.port
        && (addr.equals(other.addr)
            || addr.equals("[::]")
            || other.addr.equals("[::]")
            || (isAnyIpv4(addr) && !other.addr.startsWith("["))
            || (isAnyIpv4(other.addr) && !addr.startsWith("[")));
  }

  private static boolean isAnyIpv4(String addr) {
    return addr.equals("*") || addr.equals("0.0.0.0");
  }

  @Override
  public String toString() {
    return service + "=" + addr + ":" + port;
  }
}
