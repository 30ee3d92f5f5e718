package io.github.serfhandler.catalog;

import static io.github.serfhandler.catalog.Fixtures.member;

import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonObject;
import java.util.List;
import java.util.Map;

/** Makes a cluster whose instances have one service ID for each role. */
public final class SharedInstances {
  private SharedInstances() {}

  /**
   * Returns the service {@code shop/pg} with a primary at 10.0.0.1 and a replica at 10.0.0.2.
   *
   * @param failsOpen whether both have failed in these roles
   */
  public static Snapshot primaryAndReplica(boolean failsOpen) {
    String down = failsOpen ? "down=shop/pg" : "down=";
    Catalog members =
        Catalog.of(
            List.of(
                member("db1", "10.0.0.1", MemberStatus.ALIVE, "svc=shop/pg:5432", down),
                member("db2", "10.0.0.2", MemberStatus.ALIVE, "svc=shop/pg:5432", down)));
    Catalog catalog =
        members.with(
            List.of(
                members.nodes().get(0).with(one -> one.with(inRole("primary", failsOpen))),
                members.nodes().get(1).with(one -> one.with(inRole("replica", failsOpen)))));
    View view = catalog.view(ProductSubscription.of(List.of("shop"), List.of()));
    return new Snapshot("db1", catalog, view, Map.of());
  }

  private static InstanceMetadata inRole(String role, boolean fails) {
    List<Listing.Entry> entries =
        List.of(
            entry("primary", !fails && role.equals("primary")),
            entry("replica", !fails && role.equals("replica")));
    return new InstanceMetadata(tag(role)).with(new Listing(entries, false));
  }

  private static Listing.Entry entry(String role, boolean passes) {
    String status = passes ? Listing.Check.PASSING : Listing.Check.CRITICAL;
    Listing.Check check = new Listing.Check(role, role, "http", status, "", "", false);
    return new Listing.Entry(role, "", false, List.of(check), JsonObject.EMPTY, tag(role));
  }

  private static ServiceMetadata tag(String tag) {
    return new ServiceMetadata(List.of(tag), Map.of());
  }
}
