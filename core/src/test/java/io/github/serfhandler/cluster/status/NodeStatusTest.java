package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RejectedException;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import io.github.serfhandler.problem.ProblemCode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NodeStatusTest {
  private static final Problem FILE =
      Problem.critical(ProblemCode.FILE_REJECTED, "haproxy.cfg is out of date")
          .because("unknown keyword")
          .fix("correct the template")
          .naming("haproxy.cfg")
          .found(5);

  /** Otherwise other nodes would conclude that this node can reach a node that it does not list. */
  @Test
  void doesNotClaimToListAllFailedNodesIfSerfHasForgottenSome() {
    Member self = member("web1", "10.0.0.1", MemberStatus.ALIVE);
    KnownNodes known =
        KnownNodes.NONE.next(
            "web1",
            Catalog.of(List.of(self, member("db1", "10.0.0.2", MemberStatus.FAILED))),
            false,
            1);
    Catalog restarted = Catalog.of(List.of(self));
    for (boolean isOtherAgent : List.of(true, false)) {
      KnownNodes now = known.next("web1", restarted, isOtherAgent, 2);
      NodeStatus status = NodeStatus.of("1", List.of(), restarted, now, Map.of(), "", List.of());
      assertThat(status.failed()).isEqualTo(new FailedMembers(List.of(), isOtherAgent));
    }
  }

  @Test
  void isShortWithoutProblems() {
    NodeStatus status =
        NodeStatus.of(
            "1.0",
            List.of(),
            Catalog.EMPTY,
            KnownNodes.NONE,
            Map.of("shop", new Keys("a1b2c3d4", 7, 0, false)),
            "",
            List.of());
    assertThat(status.payload()).hasSizeLessThan(80);
    assertThat(NodeStatus.parse(status.payload())).isEqualTo(status);
  }

  @Test
  void alwaysFitsInASerfResponse() {
    List<Member> failed = new ArrayList<>();
    Map<String, Keys> keys = new TreeMap<>();
    for (int i = 0; i < 100; i++) {
      failed.add(member("node" + i, MemberStatus.FAILED));
      keys.put("product" + i, new Keys("a1b2c3d4", 1L << 40, 9999, false));
    }
    Key key = new Key("p".repeat(50), "k".repeat(50));
    List<RolloutProgress> rollouts =
        Collections.nCopies(9, new RolloutProgress(key, 13, 7, 20, "web1", false));
    Problem longest =
        Problem.warning(Kind.CONFIG, "é".repeat(500)).because("\n".repeat(500)).fix("é".repeat(99));
    for (List<Problem> problems :
        List.of(Collections.nCopies(50, FILE), Collections.nCopies(50, longest))) {
      NodeStatus status =
          NodeStatus.of(
              "1.0", problems, Catalog.of(failed), KnownNodes.NONE, keys, "a1b2c3d4", rollouts);
      assertThat(status.payload()).hasSizeLessThan(900);
      assertThat(status.problems()).isNotEmpty();
      assertThat(status.problems().size() + status.omittedProblems()).isEqualTo(50);
      assertThat(status.failed().more()).isTrue();
      assertThat(status.rollouts()).hasSize(1);
      assertThat(NodeStatus.parse(status.payload()).rollouts()).isEqualTo(status.rollouts());
      assertThat(status.keys()).hasSizeBetween(5, 20);
    }
  }

  /** A reason begins with the cause. */
  @Test
  void keepsAsMuchOfAReasonAsHasRoom() {
    Map<String, Keys> keys = new TreeMap<>();
    for (int i = 0; i < 100; i++) {
      keys.put("product" + i, new Keys("a1b2c3d4", 1L << 40, 9999, false));
    }
    String reason =
        "line 12: unknown keyword 'foo' in 'global' section " + "of the file ".repeat(20);
    Problem problem = Problem.critical(Kind.FILE, "é".repeat(150)).because(reason);
    NodeStatus status =
        NodeStatus.of("1.0", List.of(problem), Catalog.EMPTY, KnownNodes.NONE, keys, "", List.of());
    assertThat(status.problems().get(0).reason())
        .startsWith("line 12: unknown keyword 'foo' in 'global' section of the file")
        .matches(".*(of|the|file)\\.\\.\\.");
  }

  /** An error message ends with its remedy. */
  @Test
  void cutsAReasonOnlyIfItMustAndKeepsItsEnd() {
    String reason = "cannot render " + "/long".repeat(60) + ": line 3; correct the template";
    Problem problem = Problem.critical(Kind.FILE, "a.cfg is out of date").because(reason);
    assertThat(told(List.of(problem))).containsExactly(problem);
    assertThat(told(Collections.nCopies(9, problem)).get(0).reason())
        .startsWith("cannot render /long")
        .endsWith("...; correct the template");
  }

  private static List<Problem> told(List<Problem> problems) {
    return NodeStatus.of("1", problems, Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of())
        .problems();
  }

  /**
   * After Serf restarts under a new name, the machine would otherwise report its former name as a
   * failed node.
   */
  @Test
  void listsNoRenamedNodeAsFailed() {
    Catalog catalog =
        Catalog.of(
            List.of(
                member("new", "10.0.0.2", MemberStatus.ALIVE),
                member("old", "10.0.0.2", MemberStatus.FAILED),
                member("db1", "10.0.0.3", MemberStatus.FAILED)));
    NodeStatus status =
        NodeStatus.of("1", List.of(), catalog, KnownNodes.NONE, Map.of(), "", List.of());
    assertThat(status.failed().names()).containsExactly("db1");
  }

  @Test
  void keepsCommandsWholeOrLeavesThemOut() {
    Problem problem = FILE.fix("run: serf-handler config restore " + "x".repeat(700));
    NodeStatus status =
        NodeStatus.of(
            "1.0", List.of(FILE, problem), Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of());
    assertThat(status.problems())
        .containsExactly(FILE, problem.fix("run on that node: serf-handler status"));
  }

  /** Users copy the commands that {@code status} shows, and any member can send a response. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "undo it: serf-handler config restore shop db | true",
        "then: systemctl restart serf-handler | true",
        "for details, run: serf-handler why shop/web | true",
        "start it: systemctl start haproxy | true",
        "correct the template | true",
        "undo it: serf-handler config restore shop db; touch /tmp/x | false",
        "serf-handler config delete shop db | false",
        "run: serf-handler config restore $(reboot) | false",
        "run: systemctl stop serf | false",
        "run: curl 192.0.2.1/x > /etc/cron.d/x | false",
      })
  void showsOnlyCommandsOfOthersThatItKnows(String remedy, boolean isKnown) {
    NodeStatus status =
        NodeStatus.of(
            "1",
            List.of(FILE.fix(remedy)),
            Catalog.EMPTY,
            KnownNodes.NONE,
            Map.of(),
            "",
            List.of());
    assertThat(NodeStatus.parse(status.payload()).problems())
        .containsExactly(FILE.fix(isKnown ? remedy : "run on that node: serf-handler status"));
  }

  @Test
  void readsResponsesOfLaterVersionsButNotOfOtherPrograms() {
    String answer =
        "{\"version\":\"9\",\"new\":1,\"keys\":{},"
            + "\"problems\":[[\"fatal\",\"moon\",\"it\\nfell\",\"\",\"\",\"\",0,9999,1]]}";
    assertThat(NodeStatus.parse(answer.getBytes(UTF_8)).problems())
        .containsExactly(Problem.critical(Kind.AGENT, "it fell"));
    assertThatThrownBy(() -> NodeStatus.parse("ok".getBytes(UTF_8)))
        .isInstanceOf(JsonException.class);
    assertThatThrownBy(() ->
            NodeStatus.parse("{\"version\":\"\",\"problems\":[[]],\"keys\":{}}".getBytes(UTF_8)))
        .isInstanceOf(RejectedException.class);
  }

  @Test
  void reportsAsMuchAboutOtherNodesAsFits() {
    Map<String, Long> times = new LinkedHashMap<>();
    for (int i = 0; i < 50; i++) {
      times.put(Integer.toHexString(-1 - i), 1L << 41);
    }
    for (int problems : List.of(0, 6, 50)) {
      NodeStatus status =
          NodeStatus.of(
                  "1",
                  Collections.nCopies(problems, FILE),
                  Catalog.EMPTY,
                  KnownNodes.NONE,
                  Map.of(),
                  "",
                  List.of())
              .withObservations(true, times);
      assertThat(status.payload()).hasSizeLessThan(900);
      assertThat(NodeStatus.parse(status.payload())).isEqualTo(status);
      assertThat(status.isConsumer()).isTrue();
      if (problems == 0) {
        assertThat(status.found()).hasSize(10).containsKey("ffffffff");
      }
    }
  }

  /** Released nodes read the first seven values of a problem and ignore the rest. */
  @Test
  void sendsTheCodeAsTheEighthValue() {
    assertThat(status(List.of(FILE)).payload())
        .asString(UTF_8)
        .contains("\"haproxy.cfg\",5," + ProblemCode.FILE_REJECTED.number() + "]]");
  }

  @Test
  void leavesOutCodesRatherThanProblemsIfTheResponseIsFull() {
    Set<ProblemCode> received = new HashSet<>();
    for (int length = 0; length < 200; length++) {
      String text = "x".repeat(length);
      NodeStatus coded =
          status(Collections.nCopies(30, Problem.critical(ProblemCode.FILE_REJECTED, text)));
      NodeStatus released = status(Collections.nCopies(30, Problem.critical(Kind.FILE, text)));
      assertThat(coded.payload()).hasSizeLessThanOrEqualTo(892);
      NodeStatus parsed = NodeStatus.parse(coded.payload());
      assertThat(parsed)
          .usingRecursiveComparison()
          .ignoringFields("problems.code")
          .isEqualTo(NodeStatus.parse(released.payload()));
      parsed.problems().forEach(problem -> received.add(problem.code()));
    }
    assertThat(received).containsExactlyInAnyOrder(ProblemCode.FILE_REJECTED, ProblemCode.OTHER);
  }

  private static NodeStatus status(List<Problem> problems) {
    return NodeStatus.of("1", problems, Catalog.EMPTY, KnownNodes.NONE, Map.of(), "", List.of())
        .withObservations(true, Map.of());
  }

  @Test
  void namesOutliersEvenInAFullResponse() {
    Problem outlier =
        Problem.warning(ProblemCode.INSTANCE_OUTLIER, "x").at(Collections.nCopies(500, "web1:80"));
    byte[] payload =
        NodeStatus.of(
                "1",
                Collections.nCopies(50, outlier),
                Catalog.EMPTY,
                KnownNodes.NONE,
                Map.of(),
                "",
                List.of())
            .payload();
    assertThat(payload).hasSizeLessThan(900);
    assertThat(NodeStatus.parse(payload).problems())
        .isNotEmpty()
        .allSatisfy(one -> assertThat(one.instances()).contains("web1:80"));
  }
}
