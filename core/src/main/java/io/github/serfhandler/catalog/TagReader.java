package io.github.serfhandler.catalog;

import io.github.serfhandler.client.Member;
import io.github.serfhandler.util.Addresses;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses the Serf tags of a node into its products and services. Each reader is used for one node
 * and by one thread.
 *
 * <p>The long form starts at the tag {@code products}. For each product P, {@code P.service_type}
 * lists the services, and for each service S, {@code P.S.service_port} gives the port. With {@code
 * products=*}, every product that has a {@code P.service_type} tag is read. The compact form is the
 * tag {@code svc} with entries {@code P/S:PORT}, {@code P/S:ADDR:PORT} or {@code P/S}, and does not
 * need {@code products}. Both forms are merged, and the long form may omit what the compact form
 * provides. {@code P.S.weight}, {@code P.S.check} and {@code P.S.addr} apply to both forms.
 *
 * <p>The tag {@code down} lists the services that are down, in the syntax of {@code svc}; {@code
 * P/S} matches all ports. The tag {@code starting} lists those among them that are excluded from
 * fail-open.
 *
 * <p>An error affects only the service concerned and is reported as a {@link TagProblem}.
 */
public final class TagReader {
  /** Maximum number of problems reported for one node. The last one states that there are more. */
  static final int MAX_PROBLEMS = 32;

  /**
   * Maximum length of a list-valued tag, in characters. Serf limits all tags of a node to 512 bytes
   * ({@code MetaMaxSize} in memberlist's {@code net.go}).
   */
  static final int MAX_LIST = 1_024;

  /** The maximum number of services of one node. */
  static final int MAX_SERVICES = 256;

  public static final String CHECK_RULE =
      "not tcp, off or a path such as /health with at most 128 visible ASCII "
          + "characters, none of them \" ' \\ # % $ ; { } ` < > | ^";

  private static final String SERVICE_TYPE = ".service_type";

  private static final String ADDRESS_RULE =
      "not an address that a client can connect to; write 10.0.0.1:5432 or [2001:db8::1]:5432";

  private static final String LOOPBACK_RULE =
      "every node would connect to itself at this address; the node's address is used instead";

  private final Member member;
  private final Map<String, String> tags;

  /** Whether the tags are exempt from the size limits because they did not come from Serf. */
  private final boolean isUnlimited;

  /** Whether a tag describes services in the long form, as {@code PRODUCT.service_type}. */
  private final boolean hasLongForm;

  /**
   * Whether any tag might set the address, weight or check of a service. Few nodes have such a tag.
   */
  private final boolean hasDetails;

  private final List<ServiceRegistration> services = new ArrayList<>();
  private final Set<ServiceRegistration> distinct = new HashSet<>();
  private final List<TagProblem> problems = new ArrayList<>();

  /** Whether the {@code products} tag contains {@code *}. */
  private boolean hasWildcard;

  private TagReader(Member member, Map<String, String> tags) {
    this.member = member;
    this.tags = tags;
    this.isUnlimited = !tags.equals(member.tags());
    boolean longForm = false;
    boolean details = false;
    for (String tag : tags.keySet()) {
      if (tag.indexOf('.') >= 0) {
        boolean isPort = tag.endsWith(SERVICE_TYPE) || tag.endsWith(".service_port");
        longForm |= isPort;
        details |= !isPort;
      }
    }
    this.hasLongForm = longForm;
    this.hasDetails = details;
  }

  /** Parses a member's tags. Never throws, whatever the tags contain. */
  static Node read(Member member) {
    return new TagReader(member, member.tags()).read();
  }

  /** Parses the given tags in place of the member's own. They may exceed Serf's size limit. */
  static Node read(Member member, Map<String, String> tags) {
    return new TagReader(member, tags).read();
  }

  private Node read() {
    for (String entry : ServiceRegistration.entries(list("svc"))) {
      ServiceRegistration service = entry("svc", entry);
      if (service != null) {
        add(service.product(), service.service(), service.port(), service.addr());
      }
    }
    List<String> products = names("products");
    if (hasLongForm) {
      Collection<String> described = hasWildcard ? withServiceTypes(products) : products;
      for (String product : described) {
        readLongForm(product, described);
      }
    }
    if (tags.containsKey("down")) {
      readDown();
    }
    if (!Addresses.isUsable(member.addr()) && services.removeIf(one -> one.addr() == null)) {
      String text = member.addr() == null ? "" : Addresses.text(member.addr());
      report("addr", text, "no address that a client could connect to; its services are not shown");
    }
    return new Node(
        member,
        NameRules.parts(list("role")),
        products,
        services,
        problems,
        /* isRecorded= */ false);
  }

  /** Returns these products and all others that have a tag {@code PRODUCT.service_type}. */
  private Set<String> withServiceTypes(List<String> products) {
    Set<String> all = new LinkedHashSet<>(products);
    for (String tag : new TreeSet<>(tags.keySet())) {
      if (tag.endsWith(SERVICE_TYPE)) {
        String product = tag.substring(0, tag.length() - SERVICE_TYPE.length());
        if (NameRules.isLegal(product)) {
          all.add(product);
        } else {
          report(tag, "", NameRules.RULE);
        }
      }
    }
    return all;
  }

  /**
   * Reads the long form of one product. Tags may be missing for services that the compact form has
   * already defined.
   */
  private void readLongForm(String product, Collection<String> products) {
    String typeTag = product + SERVICE_TYPE;
    if (!tags.containsKey(typeTag)) {
      // A node that lists a product without services is only a consumer of that product.
      if (hasOtherPort(product, products)) {
        report(typeTag, "", "missing; set it to the product's services");
      }
      return;
    }
    for (String service : names(typeTag)) {
      String portTag = product + "." + service + ".service_port";
      String text = tags.get(portTag);
      int port = text == null ? 0 : Addresses.port(text);
      if (port > 0) {
        add(product, service, port, null);
      } else if (text != null) {
        report(portTag, text, Addresses.PORT_RULE);
      } else if (!hasServiceForPortTag(portTag)) {
        report(portTag, "", "missing; set it to the service's port");
      }
    }
  }

  /**
   * Returns whether the product has a port tag for a service that the compact form does not define.
   * Tags of the product {@code shop.eu} do not belong to {@code shop}.
   */
  private boolean hasOtherPort(String product, Collection<String> products) {
    String prefix = product + ".";
    for (String tag : tags.keySet()) {
      if (tag.startsWith(prefix)
          && tag.endsWith(".service_port")
          && products.stream().noneMatch(one -> one.startsWith(prefix) && tag.startsWith(one + "."))
          && !hasServiceForPortTag(tag)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether the service to which a port tag refers has already been read. */
  private boolean hasServiceForPortTag(String portTag) {
    for (ServiceRegistration one : services) {
      if (portTag.equals(one.product() + "." + one.service() + ".service_port")) {
        return true;
      }
    }
    return false;
  }

  private void readDown() {
    Map<ServiceRegistration, List<Integer>> positions = positionsByEntry();
    for (String entry : ServiceRegistration.entries(list("down"))) {
      ServiceRegistration named = entry("down", entry);
      if (named != null && !change(positions.get(named), ServiceRegistration::withDown)) {
        report("down", entry, "this node has no such service; ignored");
      }
    }
    for (String entry : ServiceRegistration.entries(list("starting"))) {
      ServiceRegistration named = entry("starting", entry);
      if (named != null) {
        boolean unused = change(positions.get(named), ServiceRegistration::withStarting);
      }
    }
  }

  /** Returns the positions of the services that each possible entry of {@code down} matches. */
  private Map<ServiceRegistration, List<Integer>> positionsByEntry() {
    Map<ServiceRegistration, List<Integer>> positions = new HashMap<>();
    for (int i = 0; i < services.size(); i++) {
      ServiceRegistration one = services.get(i);
      InetAddress addr = one.addr() == null ? member.addr() : one.addr();
      // An entry may omit the port, the address, or both.
      for (int port : new int[] {0, one.port()}) {
        for (InetAddress written : Arrays.asList(null, addr)) {
          ServiceRegistration entry =
              ServiceRegistration.at(one.product(), one.service(), port, written);

          List<Integer> matches = positions.get(entry);
          if (matches == null) {
            matches = new ArrayList<>(1);
            positions.put(entry, matches);
          }
          matches.add(i);
        }
      }
    }
    return positions;
  }

  /** Applies {@code next} to the services at these positions, and returns whether there are any. */
  private boolean change(
      @Nullable List<Integer> positions, UnaryOperator<ServiceRegistration> next) {
    if (positions == null) {
      return false;
    }
    for (int i : positions) {
      services.set(i, next.apply(services.get(i)));
    }
    return true;
  }

  /**
   * Parses an entry of {@code svc} or {@code down}. An invalid entry is reported, and null is
   * returned. The protocol in {@code :PORT/tcp} is ignored.
   */
  private @Nullable ServiceRegistration entry(String tag, String entry) {
    int slash = entry.indexOf('/');
    if (entry.indexOf(';') >= 0) {
      report(tag, entry, "a semicolon does not separate services; use a comma");
      return null;
    } else if (slash < 0) {
      report(tag, entry, "not of the form PRODUCT/SERVICE:PORT");
      return null;
    }
    int colon = entry.indexOf(':', slash);
    String product = Interner.text(entry.substring(0, slash).strip());
    String service =
        Interner.text(entry.substring(slash + 1, colon < 0 ? entry.length() : colon).strip());
    if (!NameRules.isLegal(product) || !NameRules.isLegal(service)) {
      report(tag, entry, NameRules.RULE);
      return null;
    } else if (colon < 0) {
      return new ServiceRegistration(product, service, 0);
    }
    String endpoint = entry.substring(colon + 1).strip();
    if (endpoint.endsWith("/tcp") || endpoint.endsWith("/udp")) {
      endpoint = endpoint.substring(0, endpoint.length() - "/tcp".length());
    }
    int end = endpoint.lastIndexOf(':');
    if (endpoint.endsWith("]") || (end < 0 && endpoint.indexOf('.') >= 0)) {
      end = endpoint.length(); // An address without a port.
    }
    InetAddress addr = end < 0 ? null : address(endpoint.substring(0, end));
    int port = end == endpoint.length() ? 0 : Addresses.port(endpoint.substring(end + 1));
    if (end >= 0 && addr == null) {
      report(tag, entry, ADDRESS_RULE);
      return null;
    } else if (port == 0 && end < endpoint.length()) {
      report(tag, entry, Addresses.PORT_RULE);
      return null;
    }
    return ServiceRegistration.at(product, service, port, reachable(tag, entry, addr));
  }

  /**
   * Returns the service's own address, or null to use the node's address. A loopback address on a
   * node with a non-loopback address is reported and ignored.
   */
  private @Nullable InetAddress reachable(String tag, String text, @Nullable InetAddress addr) {
    InetAddress node = member.addr();
    if (addr == null || !addr.isLoopbackAddress() || node == null || node.isLoopbackAddress()) {
      return addr; // A cluster on one machine may have several loopback addresses.
    }
    report(tag, text, LOOPBACK_RULE);
    return null;
  }

  /** Parses an address, with IPv6 in brackets. Returns null if no client could connect to it. */
  private static @Nullable InetAddress address(String untrimmed) {
    String text = untrimmed.strip();
    boolean bracketed = text.startsWith("[") && text.endsWith("]");
    String literal = bracketed ? text.substring(1, text.length() - 1) : text;
    InetAddress addr = (literal.indexOf(':') >= 0) == bracketed ? Addresses.parse(literal) : null;
    return Addresses.isUsable(addr) ? addr : null;
  }

  private void add(String product, String service, int port, @Nullable InetAddress ownAddr) {
    if (!hasDetails) {
      add(ServiceRegistration.at(product, service, port, ownAddr));

      return;
    }
    String prefix = product + "." + service + ".";
    String text = tags.get(prefix + "addr");
    InetAddress addr = ownAddr;
    if (addr == null && text != null) {
      // IPv6 needs no brackets here because no port follows.
      boolean plain = text.indexOf(':') < 0 || text.indexOf('[') >= 0;
      addr = address(plain ? text : "[" + text.strip() + "]");
      if (addr == null) {
        report(prefix + "addr", text, ADDRESS_RULE);
        return;
      }
      addr = reachable(prefix + "addr", text, addr);
    }
    add(
        new ServiceRegistration(
            product, service, port, weight(prefix + "weight"), check(prefix + "check"), addr));
  }

  private void add(ServiceRegistration added) {
    if (distinct.contains(added)) {
      return;
    } else if (services.size() < MAX_SERVICES || isUnlimited) {
      services.add(added);
      distinct.add(added);
    } else {
      report("svc", added.toString(), "more than " + MAX_SERVICES + " services on one node");
    }
  }

  private int weight(String tag) {
    String text = tags.get(tag);
    int weight = text == null ? ServiceRegistration.DEFAULT_WEIGHT : Addresses.number(text);
    if (weight >= 0 && weight <= ServiceRegistration.MAX_WEIGHT) {
      return weight;
    }
    reportIgnored(tag, "not a number from 0 to " + ServiceRegistration.MAX_WEIGHT);
    return ServiceRegistration.DEFAULT_WEIGHT;
  }

  /** Returns whether a text is valid as the health check of a load balancer. */
  public static boolean isCheck(String text) {
    return Check.PATTERN.matcher(text).matches();
  }

  private String check(String tag) {
    String text = tags.get(tag);
    if (text == null || isCheck(text)) {
      return text == null ? ServiceRegistration.CHECK_TCP : text;
    }
    reportIgnored(tag, CHECK_RULE);
    return ServiceRegistration.CHECK_TCP;
  }

  /** Returns the legal names in a list-valued tag, and reports the illegal ones. */
  private List<String> names(String tag) {
    List<String> names = new ArrayList<>();
    for (String name : NameRules.names(list(tag))) {
      if (NameRules.isLegal(name)) {
        names.add(name);
      } else if (name.equals(ProductSubscription.ALL) && tag.equals("products")) {
        hasWildcard = true;
      } else {
        report(tag, name, NameRules.RULE);
      }
    }
    return names;
  }

  /** Returns the value of a list-valued tag; empty if the tag is missing or too long. */
  private String list(String tag) {
    String value = tags.getOrDefault(tag, "");
    if (value.length() <= MAX_LIST || isUnlimited) {
      return value;
    }
    report(tag, value.substring(0, 40), "longer than " + MAX_LIST + " characters; ignored");
    return "";
  }

  private void reportIgnored(String tag, String reason) {
    report(tag, tags.getOrDefault(tag, ""), reason + "; the default is used");
  }

  private void report(String tag, String value, String reason) {
    TagProblem problem = new TagProblem(member.name(), tag, value, reason);
    if (problems.size() < MAX_PROBLEMS - 1) {
      if (!problems.contains(problem)) {
        problems.add(problem);
      }
    } else if (problems.size() < MAX_PROBLEMS) {
      problems.add(
          new TagProblem(member.name(), tag, "", "further problems on this node are not listed"));
    }
  }

  /**
   * Holds the pattern so that it is compiled lazily. The {@code event} command starts faster
   * without regular expressions.
   */
  private static final class Check {
    static final Pattern PATTERN = Pattern.compile("tcp|off|/[!-~&&[^\"'\\\\#%$;{}`<>|^]]{0,127}");
  }
}
