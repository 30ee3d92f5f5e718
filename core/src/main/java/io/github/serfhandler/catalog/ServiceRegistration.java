package io.github.serfhandler.catalog;

import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A service that a node runs, as its tags describe it. Immutable.
 *
 * @param product the product, a legal name
 * @param service the service, a legal name
 * @param port its port; 0 if it has none
 * @param weight its share of the load beside the others of its service, 0 (none) to {@value
 *     #MAX_WEIGHT}
 * @param check how load balancers find out whether it works: {@link #CHECK_TCP}, {@link #CHECK_OFF}
 *     or the path of an HTTP request, {@code /health}
 * @param addr its own address; null for the node's
 * @param down whether it is out of service: a check fails, or it is drained
 * @param starting whether it is down and excluded from fail-open: it has never been healthy, it has
 *     failed while another instance was healthy, or its service is active/standby
 * @param metadata what its application has registered beyond that
 * @param reason why it is down or warns, as its own node says; empty if it does not say so
 */
public record ServiceRegistration(
    String product,
    String service,
    int port,
    int weight,
    String check,
    @Nullable InetAddress addr,
    boolean down,
    boolean starting,
    InstanceMetadata metadata,
    String reason) {
  /** The weight if no tag sets one. */
  public static final int DEFAULT_WEIGHT = 100;

  /** The largest weight: HAProxy's ({@code weight} in its configuration manual, 5.2). */
  public static final int MAX_WEIGHT = 256;

  /** Connects to the port; the check if no tag sets one. */
  public static final String CHECK_TCP = "tcp";

  /** No check. */
  public static final String CHECK_OFF = "off";

  /** One in service. */
  public ServiceRegistration(
      String product,
      String service,
      int port,
      int weight,
      String check,
      @Nullable InetAddress addr) {
    this(
        product,
        service,
        port,
        weight,
        check,
        addr,
        /* down= */ false,
        /* starting= */ false,
        InstanceMetadata.NONE,
        /* reason= */ "");
  }

  /** One at the node's address with the default weight and check. */
  public ServiceRegistration(String product, String service, int port) {
    this(product, service, port, DEFAULT_WEIGHT, CHECK_TCP, null);
  }

  /** Returns the same with another share of the load. */
  public ServiceRegistration withWeight(int share) {
    return new ServiceRegistration(
        product, service, port, share, check, addr, down, starting, metadata, reason);
  }

  /** Returns its shares of the load while all checks pass, and while one warns. */
  public Weights weights() {
    return metadata.hasWeights() ? metadata.weights() : new Weights(weight, weight);
  }

  /**
   * Returns the same with what its application has registered. An existing listing and check
   * profile are kept. A UDP service loses the default TCP check of load balancers.
   */
  public ServiceRegistration with(InstanceMetadata registered) {
    InstanceMetadata next =
        metadata.listing().equals(Listing.NONE) ? registered : registered.with(metadata.listing());
    next = metadata.checks().isEmpty() ? next : next.with(metadata.checks());
    String nextCheck = next.checks().isUdp() && check.equals(CHECK_TCP) ? CHECK_OFF : check;
    return new ServiceRegistration(
        product, service, port, weight, nextCheck, addr, down, starting, next, reason);
  }

  /** Returns whether it is a standby of an active/standby service, so that being down is normal. */
  public boolean isStandby() {
    return down && metadata.checks().isStandby();
  }

  /** Returns whether somebody has taken it out of use with Consul's maintenance mode. */
  public boolean isInMaintenance() {
    return down && metadata.listing().isInMaintenance();
  }

  /** Returns the same with why it is down or warns. */
  public ServiceRegistration withReason(String why) {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, down, starting, metadata, why);
  }

  ServiceRegistration withDown() {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, true, false, metadata, reason);
  }

  /** Returns the same as one that is excluded from fail-open, if it is down. */
  ServiceRegistration withStarting() {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, down, down, metadata, reason);
  }

  /**
   * Splits the tag {@code svc} into its entries: {@code ,}, {@code :} or blanks between them,
   * blanks around a part and empty entries ignored. {@code ;} is no separator and stays, so that it
   * can be reported.
   */
  public static List<String> entries(String svc) {
    List<String> entries = new ArrayList<>();
    for (String part : svc.split(",", -1)) {
      int from = 0;
      int slash = part.indexOf('/');
      for (int next = part.indexOf('/', slash + 1); next > 0; next = part.indexOf('/', next + 1)) {
        int end = endBefore(part, next);
        int start = end > 0 && part.charAt(end) == ':' ? end + 1 : end;
        if (end > slash && !isPort(part, slash, start, next)) {
          entries.add(part.substring(from, end).strip());
          from = start;
          slash = next;
        }
      }
      if (!part.substring(from).isBlank()) {
        entries.add(part.substring(from).strip());
      }
    }
    return entries;
  }

  /** Returns the end of the entry before the product whose name ends at a slash, or -1. */
  private static int endBefore(String part, int slash) {
    int start = skipBlanks(part, slash);
    while (start > 0 && " \t\r\n:;/".indexOf(part.charAt(start - 1)) < 0) {
      start--;
    }
    int end = skipBlanks(part, start);
    char last = end > 0 ? part.charAt(end - 1) : '/';
    return last == '/' ? -1 : last == ':' ? end - 1 : end;
  }

  private static int skipBlanks(String part, int end) {
    int i = end;
    while (i > 0 && Character.isWhitespace(part.charAt(i - 1))) {
      i--;
    }
    return i;
  }

  /** Returns whether the text before a slash is the port of an entry, as in {@code a/b:80/tcp}. */
  private static boolean isPort(String part, int slash, int start, int end) {
    int colon = part.lastIndexOf(':', start - 2);
    return Addresses.port(part.substring(start, end)) > 0
        && (colon < slash || Addresses.port(part.substring(colon + 1, start - 1)) == 0);
  }

  // Faster than a record's own methods, which matters with ten thousand nodes.
  @Override
  public boolean equals(Object other) {
    return other instanceof ServiceRegistration that
        && port == that.port
        && weight == that.weight
        && down == that.down
        && starting == that.starting
        && service.equals(that.service)
        && product.equals(that.product)
        && check.equals(that.check)
        && Objects.equals(addr, that.addr)
        && reason.equals(that.reason)
        && metadata.equals(that.metadata);
  }

  @Override
  public int hashCode() {
    return (product.hashCode() * 31 + service.hashCode()) * 31 + port;
  }

  /** Returns it as in the tag {@code svc}: {@code shop/web:80}, {@code shop/db:[::1]:5432}. */
  @Override
  public String toString() {
    String text = product + "/" + service;
    if (addr != null) {
      String literal = Addresses.text(addr);
      text += ":" + (literal.indexOf(':') < 0 ? literal : "[" + literal + "]");
    }
    return port == 0 ? text : text + ":" + port;
  }
}
