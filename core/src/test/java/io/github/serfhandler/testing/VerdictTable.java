package io.github.serfhandler.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Reachability;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.ZonePreference;
import io.github.serfhandler.haproxy.HaproxyOutput;
import io.github.serfhandler.network.api.ApiOutput;
import io.github.serfhandler.network.dns.DnsOutput;
import io.github.serfhandler.network.metrics.Metrics;
import io.github.serfhandler.network.ui.DashboardOutput;
import io.github.serfhandler.render.JsonRenderer;
import io.github.serfhandler.render.NginxRenderer;
import io.github.serfhandler.render.Renderer;
import io.github.serfhandler.util.Utf8Buffer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Compares the outputs for a cluster with the table of verdicts in the manual, which supplies the
 * order of the rows and the effect of each.
 *
 * @param states the state of each node, as in {@link Sites#of}
 * @param minimum the minimum of the zone preference; 0 for no preference
 */
public record VerdictTable(
    SortedMap<String, String> states,
    int minimum,
    Set<String> unreachable,
    Set<String> ejected,
    boolean allowsFailOpen) {
  /** A row of the table. */
  public record Row(String verdict, boolean isInRotation, boolean isBalanced, boolean isPassing) {}

  public static final List<Row> ROWS = read();

  private static List<Row> read() {
    try {
      return Pattern.compile("(?m)^\\| `(\\w+)` \\|.*\\| (yes|no) \\| (yes|no) \\| (yes|no) \\|$")
          .matcher(Files.readString(Path.of("../docs/concepts.md")))
          .results()
          .map(row ->
              new Row(
                  row.group(1),
                  row.group(2).equals("yes"),
                  row.group(3).equals("yes"),
                  row.group(4).equals("yes")))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private boolean is(String node, String... any) {
    return List.of(any).contains(states.getOrDefault(node, ""));
  }

  private List<String> nodes(Predicate<String> filter) {
    return states.keySet().stream().filter(filter).toList();
  }

  private boolean isOffered(String node) {
    boolean failsOpen =
        nodes(one -> is(one, "", "failing")).isEmpty() && nodes(one -> is(one, "down")).size() > 1;
    return is(node, "", "failing", "retained") || (is(node, "down") && failsOpen && allowsFailOpen);
  }

  private boolean isCutOff(String node) {
    return unreachable.contains(node) && !unreachable.containsAll(nodes(this::isOffered));
  }

  private boolean isPreferred(String node) {
    List<String> working = nodes(one -> is(one, "") && !isCutOff(one));
    boolean isZoneEnough = working.stream().filter(one -> one.startsWith("a")).count() >= minimum;
    return working.isEmpty()
        || (is(node, "", "failing") && (!isZoneEnough || node.startsWith("a")));
  }

  private boolean applies(Row row, String node) {
    return switch (row.verdict) {
      case "node_gone" -> is(node, "failed");
      case "excluded" -> is(node, "starting");
      case "down" -> is(node, "down", "starting") && !isOffered(node);
      case "unreachable" -> isCutOff(node);
      case "not_preferred" -> minimum > 0 && !isPreferred(node);
      case "ejected" -> ejected.contains(node);
      case "retained" -> is(node, "retained");
      case "fail_open" -> is(node, "down");
      default -> true;
    };
  }

  /** Returns the first row that applies to the instance on a node. */
  public Row row(String node) {
    return ROWS.stream().filter(row -> applies(row, node)).findFirst().orElseThrow();
  }

  private Set<InetSocketAddress> endpoints(Predicate<String> filter) {
    return nodes(filter).stream().map(Sites::endpoint).collect(Collectors.toSet());
  }

  private Snapshot snapshot() {
    Reachability seen =
        new Reachability(
            endpoints(one -> !unreachable.contains(one)),
            endpoints(unreachable::contains),
            endpoints(one -> is(one, "failing")),
            ejected.isEmpty() ? Map.of() : Map.of("shop/web", endpoints(ejected::contains)));
    return Sites.of(
            states.keySet().stream()
                .map(one -> one + ":" + states.get(one))
                .collect(Collectors.joining(" ")),
            allowsFailOpen)
        .select(
            seen, minimum == 0 ? ZonePreference.NONE : new ZonePreference(Set.of("*"), minimum));
  }

  /** Asserts that files, DNS, the API, HAProxy, the metrics and the dashboard follow the table. */
  public void assertOutputs() {
    Snapshot snapshot = snapshot();
    List<Instance> all = snapshot.withFailed().all();
    String dashboard = DashboardOutput.verdicts(snapshot);
    for (Instance one : all) {
      Row row = row(one.node());
      assertThat(snapshot.verdict(one).word()).as("%s in %s", one, this).isEqualTo(row.verdict);
      assertThat(
              dashboard.contains(
                  "[\"%s\",\"shop/web:80\",\"%s\",%s]"
                      .formatted(one.node(), row.verdict, row.isInRotation)))
          .as("dashboard for %s in %s", one, this)
          .isEqualTo(!List.of("node_gone", "excluded", "down", "healthy").contains(row.verdict));
    }
    List<String> dns = DnsOutput.addresses(snapshot);
    assertNodes(
        "DNS", nodes(one -> dns.contains(Sites.endpoint(one).getHostString())), Row::isInRotation);
    assertNodes("JSON", listed(new JsonRenderer(), snapshot, "\""), Row::isInRotation);
    assertNodes("nginx", listed(new NginxRenderer(), snapshot, ":80 weight"), Row::isInRotation);
    assertNodes("API", ApiOutput.passing(snapshot, false), Row::isInRotation);
    assertNodes("catalog", ApiOutput.passing(snapshot, true), Row::isPassing);
    assertThat(ApiOutput.critical(snapshot))
        .as("monitoring for %s", this)
        .containsExactlyInAnyOrderElementsOf(
            nodes(one -> !is(one, "", "failing") || isCutOff(one)));
    Set<Instance> outliers =
        all.stream().filter(one -> ejected.contains(one.node())).collect(Collectors.toSet());
    assertNodes("HAProxy", HaproxyOutput.balanced(snapshot, outliers), Row::isBalanced);
    Metrics metrics = new Metrics(Clock.systemUTC(), () -> 0);
    metrics.read(snapshot);
    assertThat(new String(metrics.text(), UTF_8))
        .as("%s", this)
        .contains("_in_rotation{product=\"shop\",service=\"web\"} " + dns.size() + ".0\n");
  }

  private void assertNodes(String output, List<String> actual, Predicate<Row> column) {
    assertThat(actual)
        .as("%s for %s", output, this)
        .containsExactlyInAnyOrderElementsOf(nodes(one -> column.test(row(one))));
  }

  private List<String> listed(Renderer renderer, Snapshot snapshot, String suffix) {
    Utf8Buffer out = new Utf8Buffer();
    renderer.render(snapshot, out);
    String text = UTF_8.decode(out.bytes()).toString();
    return nodes(one -> text.contains(Sites.endpoint(one).getHostString() + suffix));
  }
}
