package io.github.serfhandler.app.commands;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.provider.Arguments;

/** A cluster with one node for each verdict, named after it. */
public final class VerdictExamples {
  private static final InetAddress HOST = InetAddress.getLoopbackAddress();

  private VerdictExamples() {}

  /** Returns each verdict in the manual, whether it is in rotation, and whether HAProxy uses it. */
  public static Stream<Arguments> rows() throws IOException {
    return Pattern.compile("(?m)^\\| `(\\w+)` \\|.*\\| (yes|no) \\| (yes|no) \\| \\w+ \\|$")
        .matcher(Files.readString(Path.of("../docs/concepts.md")))
        .results()
        .map(row ->
            Arguments.of(row.group(1), row.group(2).equals("yes"), row.group(3).equals("yes")));
  }

  public static Snapshot snapshot() {
    Catalog catalog =
        Catalog.of(
            List.of(
                alive("healthy", Map.of("svc", "shop/web:1", "zone", "a")),
                alive("ejected", Map.of("svc", "shop/web:2", "zone", "a")),
                alive("unreachable", Map.of("svc", "shop/web:3")),
                alive("not_preferred", Map.of("svc", "shop/web:4")),
                alive("down", Map.of("svc", "shop/web:5", "down", "shop/web")),
                alive(
                    "excluded",
                    Map.of("svc", "shop/db:6", "down", "shop/db", "starting", "shop/db")),
                alive("fail_open", Map.of("svc", "shop/db:7,shop/db:8", "down", "shop/db")),
                new Member("node_gone", HOST, 2, Map.of("svc", "shop/web:9"), MemberStatus.FAILED),
                new Member(
                    "retained", HOST, 3, Map.of("svc", "shop/api:10"), MemberStatus.FAILED)));
    Node lost = catalog.node("retained").orElseThrow();
    GuardState.Loss loss =
        new GuardState.Loss(
            "shop",
            "api",
            lost.instance(lost.services().get(0)),
            GuardState.Cause.FAILED,
            Instant.EPOCH,
            1,
            true,
            false);
    View alive = catalog.view(ProductSubscription.of(List.of("shop"), List.of()));
    View guarded =
        new GuardState(alive, List.of(loss), List.of(), GuardState.EMPTY.wave())
            .addRetained(alive, Duration.ofMinutes(1), Instant.EPOCH);
    return new Snapshot("healthy", catalog, guarded, Map.of())
        .select(
            new Reachability(port(1), port(3), Set.of(), Map.of("shop/web", port(2))),
            new ZonePreference(Set.of("shop/web"), 1));
  }

  private static Set<InetSocketAddress> port(int port) {
    return Set.of(new InetSocketAddress(HOST, port));
  }

  private static Member alive(String name, Map<String, String> tags) {
    return new Member(name, HOST, 1, tags, MemberStatus.ALIVE);
  }
}
