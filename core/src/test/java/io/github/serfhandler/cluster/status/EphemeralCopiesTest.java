package io.github.serfhandler.cluster.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.client.Member;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.cluster.status.NodeStatus.Flag;
import io.github.serfhandler.cluster.status.NodeStatus.Keys;
import io.github.serfhandler.discovery.FailedMembers;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class EphemeralCopiesTest {
  private static final Keys KEYS = new Keys("a", 3, 0, false);

  private final Map<String, NodeStatus> answers =
      new HashMap<>(Map.of("worker", status("jobs", KEYS)));

  private static NodeStatus status(String product, Keys keys) {
    FailedMembers none = new FailedMembers(List.of(), false);
    return NodeStatus.parse(
        new NodeStatus(
                "1",
                List.of(),
                0,
                none,
                Map.of(product, keys),
                "",
                List.of(),
                false,
                Map.of(),
                Set.of())
            .payload());
  }

  private List<Problem> problems(String productOfLb, MemberStatus statusOfLb) {
    InetAddress address = InetAddress.getLoopbackAddress();
    return EphemeralCopies.problems(
        new ClusterStatus(answers, Set.of(), Set.of(), Map.of(), List.of()),
        Catalog.of(
            List.of(
                new Member("worker", address, 1, Map.of("ephemeral", "true"), MemberStatus.ALIVE),
                new Member("lb", address, 2, Map.of("products", productOfLb), statusOfLb))));
  }

  private List<Problem> problems(NodeStatus ofLb) {
    answers.put("lb", ofLb);
    return problems("shop", MemberStatus.ALIVE);
  }

  @Test
  void warnsUnlessAPermanentNodeListsTheProduct() {
    assertThat(problems(status("shop", KEYS)))
        .singleElement()
        .returns(ProblemCode.CONFIG_ONLY_EPHEMERAL, Problem::code)
        .returns("jobs", Problem::about);
    assertThat(problems(status("jobs", KEYS))).isEmpty();
  }

  @Test
  void ignoresAProductWithoutKeysOrWithOnlyTombstones() {
    for (Keys none : List.of(new Keys("a", 0, 0, true), new Keys("a", 2, 0, true))) {
      answers.put("worker", status("jobs", none));
      assertThat(problems(status("shop", KEYS))).isEmpty();
    }
  }

  @Test
  void aFailedMemberHasACopyButNotOneThatLeftOrRunsOnlySerf() {
    assertThat(problems("jobs", MemberStatus.FAILED)).isEmpty();
    assertThat(problems("jobs", MemberStatus.LEFT)).hasSize(1);
    assertThat(problems("jobs", MemberStatus.ALIVE)).hasSize(1);
  }

  @Test
  void anIncompleteListMayOmitTheProduct() {
    assertThat(problems(status("blog", KEYS).withFlag(Flag.KEYS_UNKNOWN, true)))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.STATUS_INCOMPLETE);
    assertThat(problems(status("blog", KEYS).withFlag(Flag.KEYS_OMITTED, true)))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.STATUS_INCOMPLETE);
    assertThat(problems(status("shop", KEYS).withFlag(Flag.KEYS_OMITTED, true)))
        .extracting(Problem::code)
        .containsExactly(ProblemCode.CONFIG_ONLY_EPHEMERAL);
  }

  @Test
  void aMemberThatIsStartingHasACopy() {
    answers.put("lb", status("blog", KEYS).withFlag(Flag.KEYS_UNKNOWN, true));
    assertThat(problems("jobs", MemberStatus.ALIVE)).isEmpty();
  }
}
