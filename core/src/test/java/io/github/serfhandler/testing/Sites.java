package io.github.serfhandler.testing;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.client.MemberStatus.ALIVE;
import static io.github.serfhandler.client.MemberStatus.FAILED;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** Builds snapshots in which the node lb, in zone a, consumes shop/web. */
public final class Sites {
  private Sites() {}

  /**
   * Returns a snapshot from a description such as {@code a1 a2:down b1:retained}. The first letter
   * of a node's name is its zone, except that x means none. The states are down, starting,
   * retained, failed, idle (weight 0), unchecked, failing (for lb only) and active (of an
   * active/standby service).
   */
  public static Snapshot of(String description) {
    return of(description, /* allowsFailOpen= */ true);
  }

  /** Like {@link #of(String)}, with a value for the setting {@code fail_open}. */
  public static Snapshot of(String description, boolean allowsFailOpen) {
    List<Member> members =
        new ArrayList<>(List.of(member("lb", "127.0.0.1", ALIVE, "zone=a", "products=shop")));
    Map<String, String> states = new TreeMap<>();
    for (String one : description.split(" +", -1)) {
      String[] parts = (one + ":").split(":", -1);
      states.put(parts[0], parts[1]);
      members.add(web(parts[0], parts[1]));
    }
    Catalog tags = Catalog.of(members).withFailOpen(allowsFailOpen);
    InstanceMetadata active =
        new InstanceMetadata(
            new ServiceMetadata(List.of(), Map.of(ServiceMetadata.ACTIVE_STANDBY, "true")));
    Catalog catalog =
        tags.with(
            tags.nodes().stream()
                .filter(node -> Objects.equals(states.get(node.name()), "active"))
                .map(node -> node.with(service -> service.with(active)))
                .toList());
    View view = catalog.view(ProductSubscription.of(List.of("shop"), List.of()));
    List<Instance> all = new ArrayList<>(view.instances("shop", "web"));
    List<RetainedInstance> retained = new ArrayList<>();
    for (Node node : catalog.nodes()) {
      if (Objects.equals(states.get(node.name()), "retained")) {
        Instance instance = node.instance(node.services().get(0));
        all.add(instance);
        retained.add(new RetainedInstance("shop", "web", instance, Instant.EPOCH));
      }
    }
    SortedMap<String, SortedMap<String, List<Instance>>> products = new TreeMap<>();
    products.put("shop", new TreeMap<>(Map.of("web", all)));
    Set<InetSocketAddress> failing = new HashSet<>();
    states.forEach((node, state) -> {
      if (state.equals("failing")) {
        failing.add(endpoint(node));
      }
    });
    return new Snapshot("lb", catalog, new View(products, view.down(), retained), Map.of())
        .select(Reachability.NONE.withFailing(failing), ZonePreference.NONE);
  }

  /** Applies a zone preference to a result of {@link #of}. */
  public static Snapshot prefer(ZonePreference zones, Snapshot all) {
    return all.select(Reachability.NONE.withFailing(all.rotation().failing()), zones);
  }

  private static Member web(String name, String state) {
    return member(
        name,
        endpoint(name).getAddress().getHostAddress(),
        List.of("retained", "failed").contains(state) ? FAILED : ALIVE,
        "svc=shop/web:80",
        "zone=" + name.substring(0, 1).replace("x", ""),
        "down=" + (List.of("down", "starting").contains(state) ? "shop/web" : ""),
        "starting=" + (state.equals("starting") ? "shop/web" : ""),
        "shop.web.weight=" + (state.equals("idle") ? 0 : 100),
        "shop.web.check=" + (state.equals("unchecked") ? "off" : "tcp"));
  }

  /** Returns the endpoint of a node's instance. */
  public static InetSocketAddress endpoint(String node) {
    return new InetSocketAddress("127.0." + (int) node.charAt(0) + "." + node.substring(1), 80);
  }

  /** Returns the nodes whose instances are in rotation, separated by spaces. */
  public static String used(Snapshot snapshot) {
    return String.join(" ", snapshot.view().all().stream().map(Instance::node).toList());
  }
}
