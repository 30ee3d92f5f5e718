package io.github.serfhandler.app.commands.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.commands.VerdictExamples;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardSettings;
import io.github.serfhandler.catalog.GuardState;
import io.github.serfhandler.catalog.InstanceMetadata;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.catalog.MassLossGuard;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceMetadata;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.problem.Reason;
import io.github.serfhandler.problem.Reason.Code;
import io.github.serfhandler.service.DownReasons;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the output of {@code services} and {@code nodes}. */
class CatalogCommandsTest {
  private static final Instant NOW = Instant.parse("2026-11-23T15:00:00Z");

  private static final List<Member> MEMBERS =
      List.of(
          new Member(
              "test10",
              address(10),
              7946,
              Map.of("svc", "product1/web:80,product2/public:90", "down", "product1/web"),
              MemberStatus.ALIVE),
          member("test2", 2, MemberStatus.FAILED, "svc", "product1/web:80"),
          member("te\nst3", 3, MemberStatus.LEFT, "svc", "product1/web:80,product1/x:y"),
          member("bare", 4, MemberStatus.ALIVE, "role", "web:mysql"),
          member("lost", 0, MemberStatus.ALIVE, "svc", "product1/web:80"));

  @Test
  void showsWhatApplicationsHaveRegisteredAsJson() {
    ServiceMetadata labels = new ServiceMetadata(List.of("canary"), Map.of("version", "3"));
    Catalog members = Catalog.of(List.of(member("a", 1, MemberStatus.ALIVE, "svc", "p/web:80")));
    Node node = members.nodes().get(0).with(one -> one.with(new InstanceMetadata(labels)));
    Catalog catalog = members.with(List.of(node));
    Rows table =
        CatalogCommands.table(
            rows(catalog, GuardState.EMPTY, NOW), catalog, DownReasons.NONE, true);
    assertThat(table.json().compact())
        .contains("\"labels\":[\"canary\"]", "\"meta\":{\"version\":\"3\"}");
  }

  @Test
  void printsEveryInstanceWithTheStateOfItsNode() {
    assertThat(
            printed(
                CatalogCommands.table(
                    rows(Catalog.of(MEMBERS), GuardState.EMPTY, NOW),
                    Catalog.of(MEMBERS),
                    DownReasons.NONE,
                    false)))
        .isEqualTo(
            """
            PRODUCT    SERVICE   NODE      ADDR        PORT   STATUS        REASON
            product1   web       te\\nst3   10.0.0.3    80     node left     -
            product1   web       test2     10.0.0.2    80     node failed   -
            product1   web       test10    10.0.0.10   80     unknown       no response from test10; run on that node: serf-handler checks
            product2   public    test10    10.0.0.10   90     healthy       -
            """);
  }

  private static Listing.Entry worker(String id, String status) {
    Listing.Check check = new Listing.Check("c", "", "ttl", status, "", "", false);
    return new Listing.Entry(id, "", false, List.of(check), JsonObject.EMPTY, ServiceMetadata.NONE);
  }

  @Test
  void showsTheNameAndHealthOfEachWorker() {
    Listing listing =
        new Listing(
            List.of(worker("a:job-1:0", "passing"), worker("app:prod:1", "critical")), false);
    Catalog members = Catalog.of(List.of(member("a", 1, MemberStatus.ALIVE, "svc", "p/job")));
    Node node = members.nodes().get(0).with(one -> one.with(InstanceMetadata.NONE.with(listing)));
    Catalog catalog = members.with(List.of(node));
    List<CatalogCommands.Row> rows = rows(catalog, GuardState.EMPTY, NOW);
    assertThat(printed(CatalogCommands.table(rows, catalog, DownReasons.NONE, false)))
        .containsPattern(
            "REASON +NAME\n.* healthy +- +job-1\n.* unhealthy +check c is critical +app:prod:1\n");
    assertThat(CatalogCommands.table(rows, catalog, DownReasons.NONE, true).json().elements())
        .map(one -> one.compact())
        .singleElement()
        .asString()
        .contains("\"status\":\"alive\"", "\"id\":\"a:job-1:0\"", "\"state\":\"unhealthy\"");
  }

  @Test
  void printsTheServicesAsJson() {
    List<CatalogCommands.Row> rows = rows(Catalog.of(MEMBERS), GuardState.EMPTY, NOW);
    assertThat(
            CatalogCommands.table(rows.subList(3, 4), Catalog.of(MEMBERS), DownReasons.NONE, true)
                .json()
                .indented())
        .isEqualTo(
            """
            [
                {
                    "addr": "10.0.0.10",
                    "node": "test10",
                    "port": 90,
                    "product": "product2",
                    "service": "public",
                    "status": "alive",
                    "verdict": "healthy"
                }
            ]\
            """);
  }

  @Test
  void reportsThatTheLastInstancesFailOpen() {
    Map<String, String> tags = Map.of("svc", "p/web:80", "down", "p/web:80");
    Catalog catalog =
        Catalog.of(
            List.of(
                new Member("a", address(1), 7946, tags, MemberStatus.ALIVE),
                new Member("b", address(2), 7946, tags, MemberStatus.ALIVE)));
    Map<String, Reason> drained =
        Map.of("p/web:80", Reason.verbatim(Code.DRAINED, "drained since noon"));
    DownReasons reasons = new DownReasons(Map.of("a", drained, "b", drained));
    assertThat(
            printed(
                CatalogCommands.table(
                    rows(catalog, GuardState.EMPTY, NOW), catalog, reasons, false)))
        .contains(
            "drained   drained since noon; it stays in rotation because no instance is"
                + " healthy (fail-open)");
  }

  @Test
  void marksHeldInstances() {
    List<Member> before =
        List.of(
            member("a", 1, MemberStatus.ALIVE, "svc", "p/web:80"),
            member("b", 2, MemberStatus.ALIVE, "svc", "p/web:80"));
    List<Member> after =
        List.of(
            member("a", 1, MemberStatus.FAILED, "svc", "p/web:80"),
            member("b", 2, MemberStatus.FAILED, "svc", "p/web:80"));
    MassLossGuard guard = new MassLossGuard(GuardSettings.DEFAULT, GuardState.EMPTY);
    ProductSubscription subscription = ProductSubscription.of(List.of("p"), List.of());
    guard.pass(Catalog.of(before), subscription, MassLossGuard.Own.UNKNOWN, false, NOW);
    guard.pass(
        Catalog.of(after), subscription, MassLossGuard.Own.UNKNOWN, false, NOW.plusSeconds(1));
    assertThat(rows(Catalog.of(after), guard.state(), NOW))
        .extracting(row -> row.verdict().status().word())
        .containsExactly("held", "held");
    Catalog lost = Catalog.of(after);
    List<CatalogCommands.Row> held = rows(lost, guard.state(), NOW);
    assertThat(printed(CatalogCommands.table(held, lost, DownReasons.NONE, false)))
        .contains(" retained\n");
    assertThat(CatalogCommands.table(held, lost, DownReasons.NONE, true).json().compact())
        .contains("\"status\":\"held\"");
    assertThat(rows(Catalog.of(before), guard.state(), NOW))
        .extracting(row -> row.verdict().status().word())
        .containsExactly("alive", "alive");
    assertThat(rows(Catalog.of(after.subList(0, 1)), guard.state(), NOW))
        .extracting(row -> row.instance() + " " + row.verdict().status().word())
        .containsExactly("a 10.0.0.1 80 held", "b 10.0.0.2 80 held");
    assertThat(rows(Catalog.of(after), guard.state(), NOW.plusSeconds(60)))
        .extracting(row -> row.verdict().status().word())
        .containsExactly("failed", "failed");
  }

  @Test
  void membersPointsToNodesOnlyOnATerminal() {
    assertThat(MembersCommand.terminalNote(/* isTerminal= */ true).orElseThrow())
        .contains("rewrites the generated files")
        .endsWith("serf-handler nodes");
    assertThat(MembersCommand.terminalNote(/* isTerminal= */ false)).isEmpty();
  }

  @Test
  void printsNodesWithTheirTags() {
    assertThat(
            printed(CatalogCommands.nodes(Catalog.of(MEMBERS), false)).lines().map(String::strip))
        .satisfiesExactly(
            line ->
                assertThat(line)
                    .matches("NAME +ADDR +STATUS +ROLES +PRODUCTS +SERVICES +DOWN +PROBLEMS"),
            line -> assertThat(line).matches("bare +10.0.0.4 +alive +web:mysql +- +0 +0 +0"),
            line -> assertThat(line).matches("lost +- +alive +- +- +0 +0 +1"),
            line -> assertThat(line).matches("te\\\\nst3 +10.0.0.3 +left +- +- +1 +0 +1"),
            line -> assertThat(line).matches("test2 +10.0.0.2 +failed +- +- +1 +0 +0"),
            line -> assertThat(line).matches("test10 +10.0.0.10 +alive +- +- +2 +1 +0"));
  }

  @Test
  void printsNodesAsJsonWithTheirProblems() {
    Member member = member("n", 3, MemberStatus.ALIVE, "svc", "product1/web:80,product1/x:y");
    assertThat(CatalogCommands.nodes(Catalog.of(List.of(member)), true).json().compact())
        .startsWith(
            """
            [{"addr":"10.0.0.3","down":[],"name":"n","problems":[{"reason":\
            """)
        .endsWith(
            """
            "tag":"svc","value":"product1/x:y"}],"products":[],"roles":[],\
            "services":["product1/web:80"],"status":"alive"}]\
            """);
  }

  private static Member member(
      String name, int host, MemberStatus status, String tag, String value) {
    return new Member(name, address(host), 7946, Map.of(tag, value), status);
  }

  private static @Nullable InetAddress address(int host) {
    try {
      return host == 0 ? null : InetAddress.getByAddress(new byte[] {10, 0, 0, (byte) host});
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }

  private static String printed(Rows rows) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream output = new PrintStream(bytes, false, StandardCharsets.UTF_8);
    rows.printTable(output);
    output.flush();
    return bytes.toString(StandardCharsets.UTF_8);
  }

  @ParameterizedTest
  @CsvSource({
    "web, shop/web,",
    "blog, blog/db,",
    "db, '', 'db is ambiguous; specify one of blog/db, shop/db'"
  })
  void selectsAProductOrAnUnambiguousService(String typed, String selected, String message) {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("a", 1, MemberStatus.ALIVE, "svc", "shop/web,shop/blog,shop/db,blog/db")));
    List<CatalogCommands.Row> rows = rows(catalog, GuardState.EMPTY, NOW);
    assertThat(CatalogCommands.select(rows, typed, catalog).orElse(null)).isEqualTo(message);
    assertThat(rows.stream().map(row -> row.product() + "/" + row.service()).toList())
        .hasToString("[" + selected + "]");
  }

  @Test
  void completesOnlyPlainNames() {
    List<Node> nodes = Catalog.of(MEMBERS).nodes();
    assertThat(NamesCommand.names(nodes, "NODE", "bare,te"))
        .containsExactly("bare,test10", "bare,test2");
    assertThat(NamesCommand.names(nodes, "SERVICE", ""))
        .containsExactly("product1/web", "product2/public");
    assertThat(NamesCommand.names(nodes, "SERVICE", "w")).containsExactly("web");
    assertThat(NamesCommand.names(nodes, "PRODUCT/SERVICE[,...]", "w")).isEmpty();
  }

  private static List<CatalogCommands.Row> rows(Catalog catalog, GuardState state, Instant now) {
    View view = catalog.view(ProductSubscription.of(catalog.products(), List.of()));
    return CatalogCommands.rows(
        new Snapshot("", catalog, state.addRetained(view, Duration.ofSeconds(30), now), Map.of()));
  }

  @ParameterizedTest
  @MethodSource("io.github.serfhandler.app.commands.VerdictExamples#rows")
  void followsTheTableInTheManual(String verdict, boolean isInRotation, boolean isBalanced) {
    Snapshot snapshot = VerdictExamples.snapshot();
    List<CatalogCommands.Row> rows = CatalogCommands.rows(snapshot);
    rows.removeIf(row -> !row.instance().node().equals(verdict));

    assertThat(
            CatalogCommands.table(rows, snapshot.catalog(), DownReasons.NONE, true)
                .json()
                .compact())
        .contains("\"verdict\":\"" + verdict + "\"");
    assertThat(CatalogCommands.counts(rows, snapshot.catalog())).hasSize(isInRotation ? 0 : 1);
    if (!isBalanced) {
      assertThat(printed(CatalogCommands.table(rows, snapshot.catalog(), DownReasons.NONE, false)))
          .doesNotEndWith(" healthy\n");
    }
  }
}
