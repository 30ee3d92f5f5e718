package io.github.serfhandler.render;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.util.Addresses;
import io.github.serfhandler.util.Utf8Buffer;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Renders {@code fakedhosts.txt} or a block of a real {@code hosts} file. Each service has a fixed
 * number of slots, to which its instances are assigned round robin. Each slot is one line, {@code
 * ADDR<TAB>svc-PRODUCT-SERVICE-SLOT}. Immutable.
 *
 * <p>In a block, all names are legal host names: {@code _} becomes {@code -}, and the original name
 * from {@code fakedhosts.txt} follows as an alias. If the names of two services collide, ignoring
 * case, the lower-case name wins, or else the first in order; a comment names the omitted service.
 * A node never gets the name of a service.
 */
public final class HostsRenderer implements Renderer {
  /** Default number of slots. */
  public static final int DEFAULT_SLOTS = 4;

  private static final int MAX_NAME = 253;
  private static final int MAX_LABEL = 63;

  private final int slots;
  private final boolean block;
  private final Scope scope;
  private final boolean nodes;

  /** Renders {@code fakedhosts.txt}. */
  public HostsRenderer(int slots) {
    this(slots, false, Scope.ALL, false);
  }

  private HostsRenderer(int slots, boolean block, Scope scope, boolean nodes) {
    this.slots = slots;
    this.block = block;
    this.scope = scope;
    this.nodes = nodes;
  }

  /** Renders all products for a {@link ManagedBlock} of a real {@code hosts} file. */
  public static HostsRenderer block(int slots) {
    return new HostsRenderer(slots, true, Scope.ALL, false);
  }

  /** Renders one product for a {@link ManagedBlock} of a real {@code hosts} file. */
  public static HostsRenderer block(int slots, String product) {
    return new HostsRenderer(slots, true, new Scope(product), false);
  }

  /**
   * Returns a copy that also lists the nodes that are alive or that the mass-loss guard retains.
   */
  public HostsRenderer withNodes() {
    return new HostsRenderer(slots, block, scope, true);
  }

  @Override
  public String fileName() {
    return block ? "hosts" : "fakedhosts.txt";
  }

  @Override
  public void render(Snapshot snapshot, Utf8Buffer out) {
    write(snapshot, out, new ArrayList<>());
  }

  @Override
  public List<String> warnings(Snapshot snapshot) {
    List<String> warnings = new ArrayList<>();
    write(snapshot, new Utf8Buffer(), warnings);
    return warnings;
  }

  /**
   * A service with its host name. Immutable.
   *
   * @param alias the name in {@code fakedhosts.txt}, without a slot
   * @param key the name in lower case
   */
  private record Host(Scope.Service service, String alias, String name, String key) {
    static Host of(Scope.Service service, boolean block) {
      String alias = "svc-" + service.product() + "-" + service.service();
      String name = block ? alias.replace('_', '-') : alias;
      return new Host(service, alias, name, name.toLowerCase(Locale.ROOT));
    }

    /**
     * Returns the winner of a name collision between this service, which comes first in order, and
     * another.
     */
    Host or(Host other) {
      return other.name.equals(key) && !name.equals(key) ? other : this;
    }
  }

  @SuppressWarnings("ReferenceEquality") // Each service has exactly one Host object.
  private void write(Snapshot snapshot, Utf8Buffer out, List<String> warnings) {
    List<Host> hosts = new ArrayList<>();
    Map<String, Host> owners = new HashMap<>();
    for (Scope.Service service : scope.services(snapshot.view())) {
      Host host = Host.of(service, block);
      hosts.add(host);
      owners.merge(host.key, host, Host::or);
    }
    String lastSlot = "-" + (slots - 1);
    for (Host host : hosts) {
      String name = host.name;
      // Product and service names cannot contain any other character that is illegal in a host
      // name.
      boolean simple = name.indexOf('.') < 0 && name.length() + lastSlot.length() <= MAX_LABEL;
      boolean legal = !block || simple || HostName.isLegal(name + lastSlot);
      Host owner = owners.getOrDefault(host.key, host);
      if (!legal || owner != host) {
        omit(host.service.path(), legal ? owner.service.path() : null, out, warnings);
        continue;
      }
      List<Instance> instances = Instance.withLoad(host.service.instances());
      for (int slot = 0; slot < slots; slot++) {
        out.address(instances.get(slot % instances.size()).addr()).ascii('\t').ascii(name);
        out.ascii('-').number(slot);
        if (!host.alias.equals(name)) {
          out.ascii('\t').ascii(host.alias).ascii('-').number(slot);
        }
        out.ascii('\n');
      }
    }
    if (nodes) {
      nodes(snapshot, owners, out, warnings);
    }
  }

  private static void nodes(
      Snapshot snapshot, Map<String, Host> services, Utf8Buffer out, List<String> warnings) {
    Set<String> held = new HashSet<>();
    for (RetainedInstance instance : snapshot.allZones().retained()) {
      held.add(instance.instance().node());
    }
    Map<String, String> owners = new HashMap<>();
    for (Node node : snapshot.nodes()) {
      InetAddress addr = node.addr();
      if (addr != null
          && Addresses.isUsable(addr)
          && (node.status() == MemberStatus.ALIVE || held.contains(node.name()))) {
        // Members choose their own node names, which can contain anything.
        String what = "node " + SafeText.quote(node.name());
        String name = node.name().replace('_', '-');
        String key = name.toLowerCase(Locale.ROOT);
        Host service = services.get(key.replaceFirst("-[0-9]+$", ""));
        String owner = service == null ? owners.putIfAbsent(key, what) : service.service.path();
        boolean legal = HostName.isLegal(name);
        if (legal && owner == null) {
          out.address(addr).ascii('\t').ascii(name).ascii('\n');
        } else {
          omit(what, legal ? owner : null, out, warnings);
        }
      }
    }
  }

  /**
   * Writes a comment and a warning for an omitted name.
   *
   * @param owner the service or node that already has the name; null if the name would be illegal
   */
  private static void omit(
      String what, @Nullable String owner, Utf8Buffer out, List<String> warnings) {
    String reason =
        owner == null ? "its host name would be illegal" : owner + " has the same host name";
    warnings.add(what + " is left out: " + reason);
    out.ascii("# ").text(what).ascii(" is left out: ").text(reason).ascii('\n');
  }

  /**
   * Validates host names. This is a separate class so that the pattern is compiled lazily, because
   * {@code event} starts faster without regular expressions.
   */
  private static final class HostName {
    private static final String LABEL = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";

    /**
     * Matches host names according to RFC 1123, except those whose last label is numeric or {@code
     * localhost}.
     */
    private static final Pattern PATTERN =
        Pattern.compile(
            "(?:" + LABEL + "\\.)*(?!localhost$|[0-9]+$)" + LABEL, Pattern.CASE_INSENSITIVE);

    static boolean isLegal(String name) {
      return name.length() <= MAX_NAME && PATTERN.matcher(name).matches();
    }
  }
}
