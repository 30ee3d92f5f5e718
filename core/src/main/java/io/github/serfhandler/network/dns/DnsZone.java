package io.github.serfhandler.network.dns;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.SharedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.NSRecord;
import org.xbill.DNS.Name;
import org.xbill.DNS.NameTooLongException;
import org.xbill.DNS.PTRRecord;
import org.xbill.DNS.Record;
import org.xbill.DNS.ReverseMap;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.SRVRecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.TextParseException;

/**
 * All DNS records of a snapshot, by name. Service records are looked up through {@link
 * ServiceNames}. Thread-safe; the result of a lookup never changes.
 *
 * <p>Names are case-insensitive, so the records of two services whose names differ only in case are
 * merged. A service or node whose name is not valid in DNS (a label over 63 bytes, or a node name
 * with spaces) has no records of its own. The target of an SRV record is the node. If the service
 * has its own address or the node has no DNS name, the target is {@code HEX.addr.DOMAIN} instead.
 */
final class DnsZone {
  /** The negative caching TTL in seconds. */
  private static final long NEGATIVE_TTL = 5;

  /** HAProxy divides the weight of an SRV record by this. */
  private static final int WEIGHT_FACTOR = 256;

  private static final int MAX_WEIGHT = 65_535;

  private static final Name SERVICE = Name.fromConstantString("service");

  private static final Pattern HOST_NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]*");

  private static final Pattern HEX = Pattern.compile("[0-9A-Fa-f]{8}|[0-9A-Fa-f]{32}");

  /** A resource record in wire format, without its owner name. Immutable. */
  static final class Data {
    /** The type, for example {@code Type.A}. */
    final int type;

    /** Type, class, TTL, length and data; never changed. */
    final byte[] bytes;

    /** The target of an SRV record; null for other types. */
    final @Nullable Name target;

    /** The service of an instance, as in {@code shop/web}; empty for other records. */
    final String service;

    Data(Record record) {
      this(record, "");
    }

    Data(Record record, String service) {
      this.service = service;
      byte[] wire = record.toWire(Section.ANSWER);
      this.type = record.getType();
      this.bytes = Arrays.copyOfRange(wire, record.getName().length(), wire.length);
      this.target = record instanceof SRVRecord srv ? srv.getTarget() : null;
    }

    boolean isInstanceAddress() {
      return !service.isEmpty() && target == null;
    }
  }

  private final Map<Name, List<Data>> records = new HashMap<>();

  /**
   * The services under each suffix: {@code service.DOMAIN}, {@code service.PRODUCT.DOMAIN} and
   * {@code service.PRODUCT.dc.…}.
   */
  private final Map<Name, ServiceNames> services = new HashMap<>();

  private final Map<Name, Data> origins = new LinkedHashMap<>();

  /** The SOA record for names with a tag that no instance has. */
  private final Data unknownTagSoa;

  private final Name domain;
  private final long ttl;
  private final long nodeTtl;
  private final int addressLimit;
  private final boolean refusesUnknownAddresses;

  DnsZone(Snapshot snapshot, DnsSettings settings) {
    this.domain = Name.fromConstantString(settings.domain() + ".");
    this.ttl = settings.ttl().toSeconds();
    this.nodeTtl = settings.nodeTtl().toSeconds();
    this.addressLimit = settings.addressLimit();
    this.refusesUnknownAddresses = settings.refusesUnknownAddresses();
    for (String origin : List.of(settings.domain(), "in-addr.arpa", "ip6.arpa")) {
      addOrigin(Name.fromConstantString(origin + "."));
    }
    this.unknownTagSoa = soa(domain, Math.min(ttl, NEGATIVE_TTL));
    addEmptyNonTerminal("node");
    addEmptyNonTerminal("addr");
    List<Node> nodes = new ArrayList<>(snapshot.nodes());
    // Live nodes sort first.
    nodes.sort(Comparator.comparing(node -> node.status() != MemberStatus.ALIVE));
    nodes.forEach(this::addNode);
    snapshot.node(snapshot.self()).map(Node::addr).ifPresent(addr -> addAddress(name("ns"), addr));
    addServices("service", new ServiceNames());
    String first = snapshot.defaultProduct().orElse("");
    for (String product : snapshot.view().products().keySet()) {
      ServiceNames found = new ServiceNames();
      snapshot
          .allZones()
          .services(product)
          .forEach((service, instances) -> {
            instances.forEach(this::addReverse);
            String name = product + "/" + service;
            List<Instance> used = snapshot.view().instances(product, service);
            found.add(service, () -> entries(snapshot, name, used));
            if (used.size() < instances.size()) {
              found.addAllZones(service, () -> entries(snapshot, name, instances));
            }
          });
      for (String datacenter : List.of(product, product + ".dc")) {
        addEmptyNonTerminal("node." + datacenter);
        addEmptyNonTerminal("addr." + datacenter);
        addServices("service." + datacenter, found);
      }
      if (product.equals(first)) {
        addServices("service", found);
      }
    }
  }

  /** Returns {@link DnsSettings#addressLimit}. */
  int addressLimit() {
    return addressLimit;
  }

  /** Returns the records of a name; empty if only names below it exist, null if it is unknown. */
  @Nullable List<Data> records(Name name) {
    List<Data> found = records.get(name);
    boolean exists = found != null;
    int own = name.labels() - domain.labels();
    for (int i = 1; (found == null || found.isEmpty()) && i <= own; i++) {
      found = records(name, i);
      exists |= found != null;
    }
    return found == null && exists ? List.of() : found;
  }

  /**
   * Returns the records of a name whose first {@code count} labels identify a node, an address or a
   * service.
   */
  private @Nullable List<Data> records(Name name, int count) {
    Name end = new Name(name, count);
    if (name.getLabelString(count).equalsIgnoreCase("node") && records.containsKey(end)) {
      // NODE.node.PRODUCT.DOMAIN is the same as NODE.node.DOMAIN, as in Consul.
      Name node = name(name.relativize(new Name(name, count + 1)).toString());
      return node == null ? null : records.get(node);
    }
    String start = text(name, count);
    if (count == 1
        && name.getLabelString(1).equalsIgnoreCase("addr")
        && HEX.matcher(start).matches()
        && services.containsKey(joined(SERVICE, new Name(name, 2)))) {
      return List.of(new Data(address(name, nodeTtl, fromHex(start))));
    }
    ServiceNames direct = services.get(end);
    if (direct != null) {
      List<Data> found = direct.find(start);
      return found.isEmpty() && !direct.isEmptyNonTerminal(start) ? null : found;
    }
    // _web._tcp.PRODUCT.DOMAIN is the same as _web._tcp.service.PRODUCT.DOMAIN.
    Name full = start.startsWith("_") ? joined(SERVICE, end) : null;
    ServiceNames implied = full == null ? null : services.get(full);
    if (implied != null) {
      List<Data> found = implied.findByProtocol(start);
      return found.isEmpty() && start.indexOf('.') >= 0 ? null : found;
    }
    return null;
  }

  private static InetAddress fromHex(String digits) {
    try {
      return InetAddress.getByAddress(HexFormat.of().parseHex(digits));
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException(e);
    }
  }

  /** Returns the first {@code count} labels of a name, joined with dots and without DNS escapes. */
  private static String text(Name name, int count) {
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < count; i++) {
      byte[] label = name.getLabel(i); // The first byte of a label is its length.
      text.append(i == 0 ? "" : ".").append(new String(label, 1, label[0], UTF_8));
    }
    return text.toString();
  }

  /** Returns the zone that a name belongs to; null if this server is not authoritative for it. */
  @Nullable Name origin(Name name) {
    if (refusesUnknownAddresses && !name.subdomain(domain) && !records.containsKey(name)) {
      return null;
    }
    for (Name origin : origins.keySet()) {
      if (name.subdomain(origin)) {
        return origin;
      }
    }
    return null;
  }

  /**
   * Returns the SOA record for a negative response, which sets the negative caching TTL. For a name
   * with a tag, this is at most the service TTL, because the tag may just be moving from one
   * instance to another.
   */
  Data soa(Name origin, Name name) {
    for (int i = 2; i <= name.labels() - domain.labels(); i++) {
      if (services.containsKey(new Name(name, i))) {
        return unknownTagSoa;
      }
    }
    return Objects.requireNonNull(origins.get(origin));
  }

  private Data soa(Name origin, long negativeTtl) {
    Name server = Name.fromConstantString("ns." + domain);
    Name contact = Name.fromConstantString("hostmaster." + domain);
    return new Data(
        new SOARecord(
            origin, DClass.IN, negativeTtl, server, contact, 1, 3600, 600, 86_400, negativeTtl));
  }

  private void addOrigin(Name origin) {
    Data soa = soa(origin, NEGATIVE_TTL);
    origins.put(origin, soa);
    add(origin, List.of(soa));
    add(origin, new NSRecord(origin, DClass.IN, nodeTtl, Name.fromConstantString("ns." + domain)));
  }

  private void addNode(Node node) {
    InetAddress addr = node.addr();
    Name name = hostName(node.name());
    if (addr != null && name != null && node.status() != MemberStatus.LEFT) {
      addAddress(name, addr);
      Name reverse = ReverseMap.fromAddress(addr);
      // A new node may have the address of one that has failed.
      if (node.status() == MemberStatus.ALIVE || !records.containsKey(reverse)) {
        add(reverse, new PTRRecord(reverse, DClass.IN, nodeTtl, name));
      }
    }
  }

  private @Nullable Name hostName(String node) {
    return HOST_NAME.matcher(node).matches() ? name(node + ".node") : null;
  }

  private void addAddress(@Nullable Name name, InetAddress addr) {
    if (name != null) {
      add(name, address(name, nodeTtl, addr));
    }
  }

  private static Record address(Name name, long ttl, InetAddress addr) {
    return addr instanceof Inet4Address
        ? new ARecord(name, DClass.IN, ttl, addr)
        : new AAAARecord(name, DClass.IN, ttl, addr);
  }

  /** Returns the records of a service's instances. */
  private List<ServiceNames.Entry> entries(
      Snapshot snapshot, String service, List<Instance> instances) {
    int max = 0;
    for (Instance instance : instances) {
      max = Math.max(max, instance.source().weights().max());
    }
    int factor = max <= ServiceRegistration.MAX_WEIGHT ? WEIGHT_FACTOR : MAX_WEIGHT / max;
    boolean hasPorts = instances.stream().anyMatch(instance -> instance.port() > 0);
    // A resolver that caches a sample sends all its clients there. A longer TTL is the user's
    // choice.
    long addressTtl = ttl == 1 && addressLimit > 0 && instances.size() > addressLimit ? 0 : ttl;
    Map<InetAddress, Data> addresses = new HashMap<>();
    Map<Record, Data> servers = new HashMap<>(); // Two nodes can share a virtual address.
    List<ServiceNames.Entry> entries = new ArrayList<>(instances.size());
    for (Instance instance : instances) {
      InstanceMetadata metadata = instance.source().metadata();
      int weight = factor * instance.source().weights().now(metadata);
      Name target = instance.port() == 0 && hasPorts ? null : target(snapshot, instance);
      entries.add(
          new ServiceNames.Entry(
              SharedInstance.tags(instance.source()),
              addresses.computeIfAbsent(
                  instance.addr(), addr -> new Data(address(domain, addressTtl, addr), service)),
              target == null
                  ? null
                  : servers.computeIfAbsent(
                      srv(target, instance, weight), srv -> new Data(srv, service)),
              weight > 0));
    }
    return entries;
  }

  private Record srv(Name target, Instance instance, int weight) {
    int limited = Math.min(weight, MAX_WEIGHT);
    return new SRVRecord(domain, DClass.IN, ttl, 1, limited, instance.port(), target);
  }

  /** Returns an SRV target name that resolves to the instance's address and to no other. */
  private @Nullable Name target(Snapshot snapshot, Instance instance) {
    Name name = hostName(instance.node());
    InetAddress nodeAddr = snapshot.node(instance.node()).map(Node::addr).orElse(null);
    if (name != null && instance.addr().equals(nodeAddr) && isUnique(name)) {
      return name;
    }
    return name(HexFormat.of().formatHex(instance.addr().getAddress()) + ".addr");
  }

  /**
   * Adds a PTR record that points to the service, for an instance address that belongs to no node.
   */
  private void addReverse(Instance instance) {
    ServiceRegistration source = instance.source();
    if (source.addr() != null) {
      Name reverse = ReverseMap.fromAddress(instance.addr());
      Name service = name(source.service() + ".service." + source.product());
      if (service != null && !records.containsKey(reverse)) {
        add(reverse, new PTRRecord(reverse, DClass.IN, nodeTtl, service));
      }
    }
  }

  private boolean isUnique(Name name) {
    List<Data> list = records.get(name);
    return list != null && list.size() == 1;
  }

  private void addServices(String suffix, ServiceNames found) {
    Name full = name(suffix);
    if (full != null) {
      add(full, List.of());
      services.merge(full, found, ServiceNames::with);
    }
  }

  /** Adds an empty non-terminal: a name that exists but has no records. */
  private void addEmptyNonTerminal(String name) {
    Name full = name(name);
    if (full != null) {
      add(full, List.of());
    }
  }

  private void add(Name name, Record record) {
    add(name, List.of(new Data(record)));
  }

  /** Adds records to a name, and adds its ancestors as empty non-terminals (RFC 8020). */
  private void add(Name name, List<Data> added) {
    List<Data> present = records.get(name);
    if (present == null) {
      records.put(name, added);
      for (int i = 1; i < name.labels() - 1; i++) {
        if (records.putIfAbsent(new Name(name, i), List.of()) != null) {
          return;
        }
      }
    } else if (present.isEmpty()) {
      records.put(name, added);
    } else {
      List<Data> all = new ArrayList<>(present);
      all.addAll(added);
      records.put(name, all);
    }
  }

  /** Returns a name in the domain; null if DNS does not allow it. */
  private @Nullable Name name(String relative) {
    try {
      return joined(Name.fromString(relative), domain);
    } catch (TextParseException e) {
      return null;
    }
  }

  private static @Nullable Name joined(Name start, Name end) {
    try {
      return Name.concatenate(start, end);
    } catch (NameTooLongException e) {
      return null;
    }
  }
}
