package io.github.serfhandler.catalog;

import io.github.serfhandler.catalog.InstanceMetadata.Weights;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A service that a node runs, as described by the node's tags. Immutable.
 *
 * @param product the product, a legal name
 * @param service the service, a legal name
 * @param port the port; 0 if the service has none
 * @param weight the load-balancing weight, from 0 (no traffic) to {@value #MAX_WEIGHT}
 * @param check the health check for load balancers: {@link #CHECK_TCP}, {@link #CHECK_OFF} or an
 *     HTTP path such as {@code /health}
 * @param addr the service's own address; null if it uses the node's address
 * @param down whether the instance is unhealthy or drained
 * @param starting whether the instance is down and excluded from fail-open: it has never been
 *     healthy, it failed while another instance was healthy, or its service is active/standby
 * @param metadata further details that the application has registered
 * @param reason why the instance is down or has a warning, as reported by its node; empty if the
 *     node gives no reason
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
  /** The weight that applies if no tag sets one. */
  public static final int DEFAULT_WEIGHT = 100;

  /**
   * The maximum weight, which is HAProxy's limit ({@code weight} in section 5.2 of its
   * configuration manual).
   */
  public static final int MAX_WEIGHT = 256;

  /** The TCP connect check, which applies if no tag sets a check. */
  public static final String CHECK_TCP = "tcp";

  /** Disables the load balancer's health check. */
  public static final String CHECK_OFF = "off";

  /** Creates a registration that is not down and has no metadata. */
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

  /** Creates a registration at the node's address with the default weight and check. */
  public ServiceRegistration(String product, String service, int port) {
    this(product, service, port, DEFAULT_WEIGHT, CHECK_TCP, null);
  }

  /** Returns a service with the default weight and check; a null address is that of the node. */
  static ServiceRegistration at(
      String product, String service, int port, @Nullable InetAddress addr) {
    return new ServiceRegistration(product, service, port, DEFAULT_WEIGHT, CHECK_TCP, addr);
  }

  /** Returns a copy with the given weight. */
  public ServiceRegistration withWeight(int share) {
    return new ServiceRegistration(
        product, service, port, share, check, addr, down, starting, metadata, reason);
  }

  /** Returns the weights that apply while all checks pass and while a check warns. */
  public Weights weights() {
    return metadata.hasWeights() ? metadata.weights() : new Weights(weight, weight);
  }

  /**
   * Returns a copy with the metadata that the application has registered. An existing listing and
   * check profile are kept. For a UDP service, the default TCP check of load balancers is turned
   * off.
   */
  public ServiceRegistration with(InstanceMetadata registered) {
    InstanceMetadata next =
        metadata.listing().equals(Listing.NONE) ? registered : registered.with(metadata.listing());
    next = metadata.checks().isEmpty() ? next : next.with(metadata.checks());
    String nextCheck = next.checks().isUdp() && check.equals(CHECK_TCP) ? CHECK_OFF : check;
    return new ServiceRegistration(
        product, service, port, weight, nextCheck, addr, down, starting, next, reason);
  }

  /**
   * Returns whether this is a standby instance of an active/standby service, for which being down
   * is normal.
   */
  public boolean isStandby() {
    return down && metadata.checks().isStandby();
  }

  /** Returns whether the instance is out of rotation because of Consul's maintenance mode. */
  public boolean isInMaintenance() {
    return down && metadata.listing().isInMaintenance();
  }

  /** Decodes {@link #reason}, which is in the form of the service record. */
  public Reason decodedReason() {
    return LegacyReasons.readDown(reason);
  }

  /** Returns a copy with the given reason for being down or having a warning. */
  public ServiceRegistration withReason(String why) {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, down, starting, metadata, why);
  }

  /** Returns a copy whose metadata is {@link InstanceMetadata#withoutDetails}. */
  public ServiceRegistration withoutDetails() {
    InstanceMetadata brief = metadata.withoutDetails();
    return new ServiceRegistration(
        product, service, port, weight, check, addr, down, starting, brief, reason);
  }

  ServiceRegistration withDown() {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, true, false, metadata, reason);
  }

  /** Like {@link Node#allowsTcpProbe}, for an instance whose node's tags are unknown. */
  public boolean allowsTcpProbe() {
    return port != 0
        && !check.equals(CHECK_OFF)
        && !metadata.checks().isUdp()
        && !metadata.labels().tags().contains("udp");
  }

  /** Returns a copy that is excluded from fail-open if the instance is down. */
  ServiceRegistration withStarting() {
    return new ServiceRegistration(
        product, service, port, weight, check, addr, down, down, metadata, reason);
  }

  /**
   * Splits the {@code svc} tag into entries, which are separated by {@code ,}, {@code :} or
   * whitespace. Entries are trimmed, and empty entries are dropped. {@code ;} is not a separator
   * and is kept so that it can be reported as an error.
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

  /**
   * Given the slash after a product name, returns the index at which the previous entry ends, or
   * -1.
   */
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

  // Faster than the generated record methods, which matters with ten thousand nodes.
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
    int name = product.hashCode() * 31 + service.hashCode();
    return (name * 31 + port) * 31 + Objects.hashCode(addr);
  }

  /** Returns the name of the service with its product, such as {@code shop/web}. */
  public String path() {
    return product + "/" + service;
  }

  /**
   * Returns the entry for the {@code svc} tag, such as {@code shop/web:80} or {@code
   * shop/db:[::1]:5432}.
   */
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
