package io.github.serfhandler.app.commands.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.app.commands.VerdictExamples;
import io.github.serfhandler.app.commands.service.WhyInstance.Knowledge;
import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.GuardState.Cause;
import io.github.serfhandler.catalog.Instance;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.RetainedInstance;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.discovery.PassResult;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.legacy.LegacyReasons;
import io.github.serfhandler.service.DownReasons;
import java.net.InetAddress;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class WhyInstanceTest {
  private static final String WEB = "shop/web:80 on web1 ";

  private String subscribed = "shop";
  private String observed = "";
  private MemberStatus status = MemberStatus.ALIVE;
  private MemberStatus other = MemberStatus.ALIVE;
  private Map<String, String> tags = Map.of("svc", "shop/web:80");
  private boolean isRetained;
  private String reason = "";
  private List<String> servers = List.of();
  private Map<Instance, String> refusals = Map.of();
  private String agentFault = "";

  private static List<String> names(String name) {
    return name.isEmpty() ? List.of() : List.of(name);
  }

  private static Member member(String name, MemberStatus status, Map<String, String> tags) {
    return new Member(name, InetAddress.getLoopbackAddress(), 7946, tags, status);
  }

  /** Returns the diagnosis of the instance on web1. A second instance runs on web2. */
  private WhyInstance why(WhyFile... files) {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("web1", status, tags), member("web2", other, Map.of("svc", "shop/web:81"))));
    ProductSubscription subscription = ProductSubscription.of(names(subscribed), names(observed));
    Node node = catalog.node("web1").orElseThrow();
    View view = catalog.view(subscription);
    if (isRetained) {
      Instance instance = node.instance(node.services().get(0));
      RetainedInstance retained =
          new RetainedInstance("shop", "web", instance, Instant.EPOCH, Cause.FAILED);
      TreeMap<String, List<Instance>> services = new TreeMap<>(view.services("shop"));
      services.put("web", List.of(instance));
      view = new View(new TreeMap<>(Map.of("shop", services)), List.of(retained));
    }
    DownReasons reasons =
        reason.isEmpty()
            ? DownReasons.NONE
            : new DownReasons(
                Map.of("web1", Map.of("shop/web:80", LegacyReasons.readDown(reason))));
    Snapshot snapshot = new Snapshot("lb", catalog, view, Map.of(), Map.of(), subscription);
    return WhyInstance.of(
        node,
        node.services().get(0),
        List.of(),
        new Knowledge(
            snapshot,
            new WhyIndex(snapshot),
            reasons,
            Set.of(),
            List.of(files),
            servers,
            refusals,
            agentFault,
            /* isDaemonless= */ false));
  }

  private static Instance web1() {
    Node node =
        Catalog.of(List.of(member("web1", MemberStatus.ALIVE, Map.of("svc", "shop/web:80"))))
            .nodes()
            .get(0);
    return node.instance(node.services().get(0));
  }

  /** Returns a generated file, which lists web1 if {@code isShown} is true. */
  private static WhyFile file(boolean isCurrent, boolean isShown, String problem) {
    Set<Instance> shown = isShown ? Set.of(web1()) : Set.of();
    return new WhyFile("lb.cfg", true, true, isCurrent, shown, true, problem, Optional.empty());
  }

  private static WhyFile haproxy(Problem... unused) {
    Map<Instance, Problem> problems = unused.length == 0 ? Map.of() : Map.of(web1(), unused[0]);
    return new WhyFile("lb.cfg", true, true, true, Set.of(web1()), true, "", Optional.of(problems));
  }

  @Test
  void isInRotationIfEveryOutputIsCurrent() {
    servers = List.of("DNS");
    WhyInstance why = why(file(true, true, ""), haproxy());
    assertThat(why.answer()).isEqualTo(WEB + "is in rotation");
    assertThat(why.isUsed()).isTrue();
    assertThat(why.remedy()).isEmpty();
    assertThat(why.faults()).isEmpty();
  }

  @Test
  void saysThatItsPortRefusesConnections() {
    refusals = Map.of(web1(), "Connection refused");
    WhyInstance why = why(file(true, true, ""));
    assertThat(why.answer())
        .isEqualTo(
            WEB
                + "is in rotation, but this node cannot connect to 127.0.0.1:80: Connection refused");
    assertThat(why.remedy()).endsWith("on web1: ss -ltn 'sport = :80'");
  }

  /** Each row has the reason that the node sends, the text that is shown, and the remedy. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          drained since 2026-01-01T00:00:00Z | drained since 2026-01-01T00:00:00Z | to put it back into rotation, run on web1: serf-handler undrain shop/web
          check failed at 02:00: 500 | unhealthy: check failed at 02:00: 500 | for the check results, run on web1: serf-handler checks
          works again, announced within seconds | starting: its checks pass again; it returns to rotation within seconds | wait a few seconds
          set by hand in the tag down | drained: added to the Serf tag down manually | remove it from the Serf agent's configuration, then run on web1: systemctl restart serf
          """)
  void namesTheReasonOfAServiceThatIsDown(String why, String shown, String remedy) {
    tags = Map.of("svc", "shop/web:80", "down", "shop/web");
    reason = why;
    WhyInstance down = why(file(true, false, ""));
    assertThat(down.answer()).isEqualTo(WEB + "is out of rotation: " + shown);
    assertThat(down.remedy()).isEqualTo(remedy);
    assertThat(down.isUsed()).isFalse();
  }

  @Test
  void findsOutputsThatKeepADrainedServiceInRotation() {
    tags = Map.of("svc", "shop/web:80", "down", "shop/web");
    reason = "drained since today";
    String out = WEB + "is out of rotation (drained since today), but ";
    assertThat(why(file(false, true, "its check rejects it")).answer())
        .isEqualTo(out + "lb.cfg still lists it: its check rejects it");
    assertThat(why(file(true, false, "the reload failed")).answer())
        .isEqualTo(
            out + "the program that reads lb.cfg may still have it in rotation: the reload failed");
    assertThat(why(haproxy()).answer()).isEqualTo(out + "HAProxy still has it in rotation");
  }

  @Test
  void namesNodesThatSerfDoesNotReach() {
    status = MemberStatus.FAILED;
    WhyInstance failed = why();
    assertThat(failed.answer()).startsWith(WEB + "is out of rotation: web1 has failed: ");
    assertThat(failed.remedy())
        .endsWith("web1 is running, and its Serf agent: systemctl status serf");
    isRetained = true;
    assertThat(why().isUsed()).isTrue();
    assertThat(why().answer())
        .contains("is in rotation, but web1 has failed", "the mass-loss guard");
    isRetained = false;
    other = MemberStatus.FAILED;
    assertThat(why().remedy())
        .isEqualTo("this node cannot reach any other node; " + PassResult.CUT_OFF_REMEDY);
    status = MemberStatus.LEFT;
    assertThat(why().answer()).isEqualTo(WEB + "is out of rotation: web1 has left the cluster");
  }

  @Test
  void namesProductsThatThisNodeDoesNotSee() {
    subscribed = "blog";
    assertThat(why().answer())
        .isEqualTo(WEB + "is out of rotation: this node does not subscribe to the product shop");
    observed = "shop";
    assertThat(why().answer())
        .isEqualTo(
            WEB
                + "is out of rotation: this node only observes shop, so it sees only the"
                + " service named public");
  }

  @Test
  void namesOutdatedOutputs() {
    String rejected = "its check rejects the new one: unknown keyword 'foo'";
    assertThat(why(file(false, false, rejected)).answer())
        .isEqualTo(WEB + "is out of rotation: lb.cfg does not list it: " + rejected);
    WhyInstance old = why(file(false, true, rejected));
    assertThat(old.answer())
        .isEqualTo(WEB + "is in rotation, but lb.cfg is out of date: " + rejected);
    assertThat(old.isUsed()).isTrue();
    assertThat(why(file(true, true, "the reload failed"), file(true, true, "")).answer())
        .isEqualTo(
            WEB
                + "is partly out of rotation: the program that reads lb.cfg may not have it in"
                + " rotation yet: the reload failed");
    Problem check =
        Problem.critical(Problem.Kind.FILE, "HAProxy's own check of a fails").fix("curl a");
    assertThat(why(haproxy(check)).answer())
        .isEqualTo(WEB + "is out of rotation: HAProxy's own check of a fails");
    assertThat(why(haproxy(check)).remedy()).isEqualTo("curl a");
  }

  @Test
  void saysThatTheAgentIsStopped() {
    agentFault = "no agent runs";
    assertThat(why(file(true, true, "")).answer())
        .isEqualTo(WEB + "is in rotation, but no agent runs");
    servers = List.of("DNS");
    WhyInstance stopped = why(file(true, true, ""));
    assertThat(stopped.answer()).isEqualTo(WEB + "is partly out of rotation: DNS does not respond");
    assertThat(stopped.remedy()).isEqualTo("start the daemon: systemctl start serf-handler");
  }

  @Test
  void findsInstancesThatLoadBalancersLeaveOut() {
    tags = Map.of("svc", "shop/web:80", "shop.web.weight", "0");
    assertThat(why(file(true, true, "")).answer())
        .isEqualTo(
            WEB + "is partly out of rotation: load balancers send it no requests: its weight is 0");
  }

  @ParameterizedTest
  @MethodSource("io.github.serfhandler.app.commands.VerdictExamples#rows")
  void followsTheTableInTheManual(String verdict, boolean isInRotation, boolean isBalanced) {
    Snapshot snapshot = VerdictExamples.snapshot();
    Node node = snapshot.node(verdict).orElseThrow();
    Knowledge known =
        new Knowledge(
            snapshot,
            new WhyIndex(snapshot),
            DownReasons.NONE,
            Set.of(),
            List.of(),
            List.of("DNS"),
            Map.of(),
            "",
            /* isDaemonless= */ false);

    WhyInstance why = WhyInstance.of(node, node.services().get(0), List.of(), known);

    assertThat(why.isUsed()).isEqualTo(isBalanced);
    assertThat(why.answer())
        .contains(
            isBalanced ? "is in rotation" : isInRotation ? "is partly out" : "is out of rotation");
  }
}
