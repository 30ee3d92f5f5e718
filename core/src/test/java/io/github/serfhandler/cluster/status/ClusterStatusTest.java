package io.github.serfhandler.cluster.status;

import static io.github.serfhandler.catalog.Fixtures.member;
import static io.github.serfhandler.cluster.status.ProblemAssertions.problem;
import static io.github.serfhandler.problem.Problem.Severity.CRITICAL;
import static io.github.serfhandler.problem.Problem.Severity.WARNING;
import static io.github.serfhandler.problem.ProblemCode.CONFIG_DIVERGED;
import static io.github.serfhandler.problem.ProblemCode.DAEMON_UNAVAILABLE;
import static io.github.serfhandler.problem.ProblemCode.FAIL_OPEN_MISMATCH;
import static io.github.serfhandler.problem.ProblemCode.FLEET_MISMATCH;
import static io.github.serfhandler.problem.ProblemCode.MORE_PROBLEMS;
import static io.github.serfhandler.problem.ProblemCode.NODE_FAILED;
import static io.github.serfhandler.problem.ProblemCode.NODE_ISOLATED;
import static io.github.serfhandler.problem.ProblemCode.NODE_LOST_MEMBERS;
import static io.github.serfhandler.problem.ProblemCode.NODE_UNREACHABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.catalog.View;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.KnownNodes.Port;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.RolloutProgress;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Kind;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ClusterStatusTest {
  private static final Key DB = new Key("shop", "db");

  private static final Problem FILE = Problem.critical(Kind.FILE, "haproxy.cfg is out of date");

  private final Map<String, NodeStatus> answers = new HashMap<>();
  private Snapshot snapshot =
      snapshot(
          member("web1", MemberStatus.ALIVE),
          member("web2", MemberStatus.ALIVE),
          member("web3", MemberStatus.ALIVE));

  private static Snapshot snapshot(Member... members) {
    return new Snapshot("web1", Catalog.of(List.of(members)), View.EMPTY, Map.of());
  }

  private void answer(String node, Keys keys, Problem... problems) {
    FailedMembers none = new FailedMembers(List.of(), false);
    answers.put(
        node,
        new NodeStatus(
            "1",
            List.of(problems),
            0,
            none,
            Map.of("shop", keys),
            "",
            List.of(),
            false,
            Map.of(),
            Set.of()));
  }

  private ClusterStatus status(String... asked) {
    return new ClusterStatus(answers, Set.of(asked), Set.of(), Map.of(), List.of());
  }

  @Test
  void namesNodesThatShouldHaveResponded() {
    answer("web1", new Keys("a", 1, 0, false));
    assertThat(status("web2", "web3").problems(snapshot))
        .singleElement()
        .satisfies(problem(CRITICAL, DAEMON_UNAVAILABLE, "web2", "web3"))
        .returns("serf-handler does not respond", Problem::text);
    assertThat(status("web3").incomplete()).containsExactly("web3");
    // The other nodes run only Serf, so no response is expected.
    assertThat(status().problems(snapshot)).isEmpty();
    snapshot = snapshot(member("web1", MemberStatus.ALIVE), member("web3", MemberStatus.FAILED));
    assertThat(status("web2", "web3").problems(snapshot)).isEmpty();
  }

  /** Only that node knows whether Serf rejects its key. */
  @Test
  void advisesNoRestartOfASilentNode() {
    assertThat(status("web2").problems(snapshot))
        .singleElement()
        .asString()
        .contains("Serf rejects its key (rpc.auth)", "give it the rpc_auth of its Serf agent")
        .doesNotContain("restart");
  }

  @Test
  void missesNoNodeThatWasJustRenamedOrDrained() {
    Member self = member("web1", MemberStatus.ALIVE);
    Member before = member("old", "10.0.0.2", MemberStatus.ALIVE);
    snapshot = snapshot(self, before, member("new", "10.0.0.2", MemberStatus.ALIVE));
    assertThat(status("old").problems(snapshot)).isEmpty();
    assertThat(status("old", "new").problems(snapshot)).hasSize(1);
    Member down = member("web2", "10.0.0.2", MemberStatus.ALIVE, "svc=a/b:1", "down=a/b:1");
    for (String reason : List.of("drained since noon", "check failed at noon")) {
      Catalog catalog = ClusterProblemsTest.withReason(Catalog.of(List.of(self, down)), reason);
      assertThat(status("web2").problems(new Snapshot("web1", catalog, View.EMPTY, Map.of())))
          .extracting(Problem::isNote)
          .containsExactly(reason.startsWith("drained"));
    }
  }

  @Test
  void reportsThatTheAgentOfThisNodeHangs() {
    answer("web2", new Keys("a", 1, 0, false));
    assertThat(status("web1", "web2").problems(snapshot))
        .singleElement()
        .satisfies(problem(CRITICAL, DAEMON_UNAVAILABLE, "web1"))
        .extracting(Problem::remedy)
        .asString()
        .endsWith("systemctl status serf-handler");
  }

  @Test
  void looksAtItsOwnNetworkFirstIfNobodyCanBeReached() {
    answer("web1", new Keys("a", 1, 0, false));
    Set<String> others = Set.of("web1", "web2", "web3");
    ClusterStatus status =
        new ClusterStatus(
            answers, others, Set.of(), Map.of("web2", Port.CLOSED, "web3", Port.CLOSED), List.of());
    assertThat(status.problems(snapshot))
        .singleElement()
        .satisfies(problem(CRITICAL, NODE_ISOLATED, "web1"))
        .extracting(Problem::reason)
        .asString()
        .startsWith("Serf reports the other nodes as alive, but this node cannot connect");
    status =
        new ClusterStatus(
            answers, others, Set.of(), Map.of("web2", Port.CLOSED, "web3", Port.OPEN), List.of());
    assertThat(status.problems(snapshot))
        .satisfiesExactly(
            one ->
                assertThat(one)
                    .returns(NODE_UNREACHABLE, Problem::code)
                    .returns(List.of("web2"), Problem::nodes)
                    .returns("cannot be reached from web1", Problem::text),
            problem(CRITICAL, DAEMON_UNAVAILABLE, "web3"));
  }

  @Test
  void reportsTheProblemsOfOtherNodes() {
    answer("web1", new Keys("a", 1, 0, false), FILE);
    answer("web2", new Keys("a", 1, 0, false), FILE);
    assertThat(status().problems(snapshot)).containsExactly(FILE.on(List.of("web2")));
    NodeStatus many =
        new NodeStatus(
            "1",
            List.of(),
            3,
            new FailedMembers(List.of(), false),
            Map.of(),
            "",
            List.of(),
            false,
            Map.of(),
            Set.of());
    answers.put("web2", many);
    assertThat(status().problems(snapshot))
        .singleElement()
        .satisfies(problem(WARNING, MORE_PROBLEMS, "web2"))
        .hasToString(
            "web2: the node has more problems than fit in its response; run on that"
                + " node: serf-handler status");
  }

  @Test
  void findsKeysThatDifferOnceTheyHadTimeToSpread() {
    answer("web1", new Keys("new", 8, 1, false)); // web1 has just published a change.
    answer("web2", new Keys("old", 7, 0, false));
    answer("web3", new Keys("old", 7, 0, false));
    assertThat(status().incomplete()).isEmpty();
    answer("web1", new Keys("new", 8, 0, false));
    assertThat(status().incomplete()).containsExactly("web2", "web3");
    answer("web1", new Keys("new", 5000, 10, false)); // Changes are being published continuously.
    answer("web2", new Keys("newer", 5001, 11, false));
    assertThat(status().problems(snapshot))
        .singleElement()
        .returns(CONFIG_DIVERGED, Problem::code)
        .returns(List.of("web3"), Problem::nodes)
        .returns("configuration of shop is not in sync", Problem::text)
        .extracting(Problem::remedy)
        .asString()
        .endsWith("serf-handler config status shop");
    Problem cause = Problem.critical(Kind.CONFIG, "shop/db is missing").naming("shop/db");
    answer("web3", answers.get("web3").keys().get("shop"), cause);
    assertThat(status().problems(snapshot)).containsExactly(cause.on(List.of("web3")));
  }

  @Test
  void takesTheMajorityForRightIfAllAreEquallyNew() {
    answer("web1", new Keys("b", 7, 0, false));
    answer("web2", new Keys("a", 7, 0, false));
    answer("web3", new Keys("b", 7, 0, false));
    assertThat(status().incomplete()).containsExactly("web2");
    answer("web3", new Keys("b", 7, 1, false));
    assertThat(status().incomplete()).isEmpty();
  }

  @Test
  void comparesWhichMembersHaveFailed() {
    answers.put("web1", failed(List.of("web5", "web6"), false));
    answers.put("web2", failed(List.of("web5"), false));
    answers.put("web3", failed(List.of("web5"), true));
    ClusterStatus status =
        new ClusterStatus(answers, Set.of(), Set.of("web5", "web6"), Map.of(), List.of());
    assertThat(status.isFailedForOthers("web1")).isEqualTo(Map.of("web5", true, "web6", false));
  }

  @Test
  void findsANodeThatHasLostOthersAlone() {
    answers.put("web1", failed(List.of(), false));
    answers.put("web2", failed(List.of(), false));
    answers.put("web3", failed(List.of("web2"), false));
    assertThat(status().incomplete()).containsExactly("web3");
    assertThat(status().problems(snapshot))
        .singleElement()
        .returns(NODE_LOST_MEMBERS, Problem::code)
        .returns(List.of("web3"), Problem::nodes)
        .asString()
        .startsWith(
            "web3: the node cannot reach members that other nodes can reach: only this"
                + " node reports as failed: web2");
  }

  @Test
  void reportsAFailedNodeThatTheLocalSerfAgentForgotOnRestart() {
    answers.put("web1", failed(List.of(), false));
    answers.put("web2", failed(List.of(), false));
    answers.put("web3", failed(List.of("db1"), false));
    assertThat(status().problems(snapshot))
        .singleElement()
        .satisfies(problem(WARNING, NODE_FAILED, "db1"))
        .returns(
            "web3 reports it as failed; the local Serf agent has restarted and no longer"
                + " lists it",
            Problem::reason)
        .extracting(Problem::remedy)
        .asString()
        .endsWith("run: serf-handler remove db1");
    snapshot = snapshot(member("web1", MemberStatus.ALIVE), member("db1", MemberStatus.LEFT));
    assertThat(status().problems(snapshot)).isEmpty();
  }

  /** This happens when a new machine gets the address of a machine from another cluster. */
  @Test
  void findsNodesWithAnotherClusterIdentity() {
    FailedMembers none = new FailedMembers(List.of(), false);
    List.of("web1", "web2", "web3")
        .forEach(node ->
            answers.put(
                node,
                new NodeStatus(
                    "1",
                    List.of(),
                    0,
                    none,
                    Map.of(),
                    node.equals("web3") ? "b" : "a",
                    List.of(),
                    false,
                    Map.of(),
                    Set.of())));
    assertThat(status().problems(snapshot))
        .singleElement()
        .returns(FLEET_MISMATCH, Problem::code)
        .returns(List.of("web3"), Problem::nodes)
        .returns(
            "the cluster name (config.fleet) differs from that of the other nodes", Problem::text);
  }

  @Test
  void aVersionInProgressIsNoProblem() {
    answers.put("web1", heard(new RolloutProgress(DB, 13, 3, 20, "web1", false)));
    answers.put("web2", heard(new RolloutProgress(DB, 13, 7, 20, "web1", false)));
    assertThat(status().problems(snapshot)).isEmpty();
    assertThat(status().rollouts())
        .containsExactly(new RolloutProgress(DB, 13, 7, 20, "web1", false));
    answers.put("web1", heard(new RolloutProgress(DB, 13, 4, 20, "web1", true)));
    assertThat(status().rollouts())
        .containsExactly(new RolloutProgress(DB, 13, 4, 20, "web1", true));
  }

  private static NodeStatus heard(RolloutProgress rollout) {
    FailedMembers none = new FailedMembers(List.of(), false);
    return new NodeStatus(
        "1", List.of(), 0, none, Map.of(), "", List.of(rollout), false, Map.of(), Set.of());
  }

  private static NodeStatus failed(List<String> names, boolean more) {
    return new NodeStatus(
        "1",
        List.of(),
        0,
        new FailedMembers(names, more),
        Map.of(),
        "",
        List.of(),
        false,
        Map.of(),
        Set.of());
  }

  private void answerWithFailOpen(String node, boolean isOn) {
    answer(node, new Keys("a", 1, 0, false));
    answers.computeIfPresent(
        node,
        (name, one) ->
            NodeStatus.parse(one.withFlag(NodeStatus.Flag.FAIL_OPEN_OFF, !isOn).payload()));
  }

  @Test
  void warnsOnlyWhileAliveNodesDifferInFailOpen() {
    for (boolean isOn : List.of(true, false)) {
      List.of("web1", "web2", "web3").forEach(node -> answerWithFailOpen(node, isOn));
      answerWithFailOpen("gone", !isOn);
      assertThat(status().problems(snapshot)).isEmpty();
      answerWithFailOpen("web2", !isOn);
      assertThat(status().problems(snapshot))
          .singleElement()
          .satisfies(problem(WARNING, FAIL_OPEN_MISMATCH, "web2"));
    }
  }
}
