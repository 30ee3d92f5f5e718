package io.github.serfhandler.util;

import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * An IPv4 or IPv6 network, such as {@code 10.0.0.0/24}. Immutable.
 *
 * @param address any address in the network
 * @param prefix the prefix length in bits
 */
public record IpNetwork(InetAddress address, int prefix) {
  /** Parses CIDR notation or the address of one host; null if the text is neither. */
  public static @Nullable IpNetwork parse(String text) {
    String[] parts = text.split("/", 2);
    InetAddress address = Addresses.parse(parts[0]);
    if (address == null || (parts.length == 1 && address.isAnyLocalAddress())) {
      return null;
    }
    int bits = address.getAddress().length * Byte.SIZE;
    int prefix = parts.length == 1 ? bits : Addresses.number(parts[1]);
    return prefix < 0 || prefix > bits ? null : new IpNetwork(address, prefix);
  }

  /** Returns whether an address is in this network. An address of the other IP version is not. */
  public boolean contains(InetAddress other) {
    byte[] own = address.getAddress();
    byte[] theirs = other.getAddress();
    if (own.length != theirs.length) {
      return false;
    }
    for (int bit = 0; bit < prefix; bit++) {
      if (((own[bit / 8] ^ theirs[bit / 8]) & (0x80 >> bit % 8)) != 0) {
        return false;
      }
    }
    return true;
  }

  /** Returns the CIDR notation. */
  @Override
  public String toString() {
    return Addresses.text(address) + "/" + prefix;
  }
}
