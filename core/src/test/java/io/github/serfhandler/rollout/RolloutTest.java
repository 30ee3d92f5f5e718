package io.github.serfhandler.rollout;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.rollout.BatchResponse.State;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import io.github.serfhandler.rollout.Rollout.Kind;
import io.github.serfhandler.rollout.Rollout.Member;
import io.github.serfhandler.rollout.Rollout.Step;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests rolling updates of very small clusters in which a node lacks the content, does not respond
 * or leaves.
 */
class RolloutTest {
  private static final BatchResponse READY = new BatchResponse(State.READY, true, 0, -1, "");
  private static final BatchResponse FETCHING =
      new BatchResponse(State.FETCHING, true, 0, -1, "connection refused");

  private final Rollout rollout =
      new Rollout(new Key("shop", "db"), Duration.ofSeconds(10), Duration.ofMinutes(1));

  /**
   * Makes both nodes respond to each message until the rolling update fails.
   *
   * @param loser the node without the content
   * @param accepted that node's response before the first batch
   * @return the seconds until the failure
   */
  private long secondsUntilItFails(String loser, BatchResponse accepted) {
    rollout.members(
        List.of(
            new Member("web3", true, List.of(), List.of()),
            new Member(loser, true, List.of(), List.of())),
        0);
    Duration time = Duration.ZERO;
    boolean hasBegun = false;
    while (rollout.failure().isEmpty() && time.toMinutes() < 10) {
      Step step = rollout.step(time.toNanos());
      assertThat(step.kind()).isNotEqualTo(Kind.PUBLISH);
      hasBegun |= step.batch() > 0;
      BatchResponse works = new BatchResponse(State.LENT, true, 1, time.toSeconds(), "");
      rollout.answered("web3", hasBegun ? works : READY, time.toNanos());
      rollout.answered(loser, hasBegun ? FETCHING : accepted, time.toNanos());
      time = time.plus(Rollout.ROUND);
    }
    assertThat(rollout.failure())
        .hasValue(loser + " does not have the content yet: connection refused");
    return time.toSeconds();
  }

  @ParameterizedTest
  @CsvSource({"READY, true", "RETURNED, false"})
  void anAbortIsUnconfirmedIfOnlyASilentNodeCanHaveTheVersion(State other, boolean isUnconfirmed) {
    Rollout abort = Rollout.ofRollback(new Key("shop", "db"));
    abort.members(
        List.of(
            new Member("web1", true, List.of(), List.of()),
            new Member("silent", true, List.of(), List.of())),
        0);
    for (long now = 0; abort.step(now).kind() != Kind.END; now += Rollout.ROUND.toNanos()) {
      abort.answered("web1", new BatchResponse(other, true, 0, 0, ""), now);
    }
    assertThat(abort.unreached()).isEqualTo(isUnconfirmed ? List.of("silent") : List.of());
  }

  @Test
  void explainsThatAnOlderNodeCannotStageALargeSet() {
    var answer = new BatchResponse(State.READY, true, 0, -1, "more than 500 keys in one update");
    assertThat(RolloutFailure.rejection("web2", answer))
        .startsWith("web2 runs an older serf-handler, which cannot stage");
  }

  @Test
  void startsOnlyWhenAllNodesHaveTheContent() {
    assertThat(secondsUntilItFails("web2", FETCHING)).isBetween(10L, 20L);
    assertThat(rollout.batches()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"web2", "web4"}) // These nodes come first and last in the update order.
  void endsIfANodeHasLostTheContentDuringItsBatch(String loser) {
    assertThat(secondsUntilItFails(loser, READY)).isBetween(80L, 100L);
  }

  /** An unresponsive node takes up room in a batch, wherever it is in the update order. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void runsAsManyBatchesAsItHasPlanned(boolean hasOnlySerf) {
    Set<Integer> counts = new HashSet<>();
    for (int silent = 0; silent < 20; silent++) {
      Rollout one = new Rollout(new Key("shop", "db"), Duration.ZERO, Duration.ofMinutes(1));
      List<String> nodes = List.of("web1", "web2", "web3", "db" + silent);
      one.members(
          nodes.stream().map(name -> new Member(name, true, List.of(), List.of())).toList(), 0);
      one.serfOnly(hasOnlySerf ? Set.of("db" + silent) : Set.of());
      for (int now = 0; now < 100 && one.step(now).kind() == Kind.ASK; now++) {
        for (String node : nodes.subList(0, 3)) {
          boolean hasIt = one.stagedNodes().contains(node);
          one.answered(node, hasIt ? new BatchResponse(State.LENT, true, 1, 1, "") : READY, now);
        }
      }
      assertThat(one.batches()).hasSize(one.planned());
      counts.add(one.planned());
    }
    assertThat(counts).isEqualTo(hasOnlySerf ? Set.of(2) : Set.of(2, 3));
  }

  /** The publisher of those keys has exited, and another publisher wants to change more keys. */
  @Test
  void aNodeWithSomeOfTheKeysRollsThemBackFirst() {
    BatchResponse part = new BatchResponse(State.LENT, true, 0, -1, "");
    rollout.members(
        List.of(
            new Member("web3", true, List.of(), List.of()),
            new Member("web4", true, List.of(), List.of())),
        0);
    assertThat(rollout.step(0).window()).isEqualTo(Window.STATUS_REQUEST);
    rollout.answered("web3", part, 1);
    rollout.answered("web4", READY, 1);
    Step step = rollout.step(2);
    assertThat(step.window().isRollback()).isTrue();
    assertThat(step.expected()).containsExactly("web3");
    rollout.answered("web3", new BatchResponse(State.RETURNED, true, 0, 0, ""), 3);
    assertThat(rollout.step(4).kind()).isEqualTo(Kind.END);
    assertThat(rollout.failureKind())
        .hasValue(FailureKind.BUSY); // BUSY makes the publisher retry soon.
  }

  /** The canary's failure leaves the other node with the last instance, which blocks its batch. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void waitsBrieflyForTheVerdictOfTheNodeThatBlocksTheNextBatch(boolean sendsVerdict) {
    List<String> web = List.of("shop/web");
    Member last = new Member("web4", true, web, List.of());
    rollout.members(List.of(new Member("web3", true, web, List.of()), last), 0);
    assertThat(rollout.step(0).window()).isEqualTo(Window.STATUS_REQUEST);
    rollout.answered("web3", READY, 1);
    rollout.answered("web4", READY, 1);
    assertThat(rollout.step(2).expected()).containsExactly("web3");
    rollout.members(List.of(new Member("web3", true, List.of(), web), last), 3);
    for (int second = 2; second < 90 && rollout.failure().isEmpty(); second += 2) {
      long now = Duration.ofSeconds(second).toNanos();
      State state = sendsVerdict && second > 64 ? State.RETURNED : State.LENT;
      rollout.answered("web3", new BatchResponse(state, true, 1, -1, "status 500"), now);
      assertThat(rollout.step(now).kind()).isEqualTo(Kind.ASK);
    }
    assertThat(rollout.failure().orElseThrow())
        .contains(sendsVerdict ? "failed on web3: status 500" : "only web4");
  }

  @Test
  void aNodeThatLeavesDuringItsBatchDoesNotPassTheHealthGate() {
    List<Member> both =
        List.of(
            new Member("web3", true, List.of(), List.of()),
            new Member("web4", true, List.of(), List.of()));
    rollout.members(both, 0);
    assertThat(rollout.step(0).window()).isEqualTo(Window.STATUS_REQUEST);
    both.forEach(member -> rollout.answered(member.name(), READY, 1));
    Set<String> first = rollout.step(2).expected();
    rollout.members(both.stream().filter(member -> !first.contains(member.name())).toList(), 3);
    assertThat(rollout.step(3).expected()).hasSize(1).doesNotContainAnyElementsOf(first);
    assertThat(rollout.batches()).isEmpty();
  }

  @Test
  void aCanaryThatDiesAfterReportingHealthBlocksTheNextBatch() {
    List<String> nodes = List.of("web3", "web4");
    rollout.members(membersWithFailed(nodes, ""), 0);
    assertThat(rollout.step(0).window()).isEqualTo(Window.STATUS_REQUEST);
    nodes.forEach(node -> rollout.answered(node, READY, 1));
    assertThat(rollout.step(2).expected()).hasSize(1);
    String canary = rollout.current().get(0);
    String other = nodes.get(1 - nodes.indexOf(canary));

    rollout.answered(canary, new BatchResponse(State.LENT, true, 1, 60, ""), 3);
    rollout.members(membersWithFailed(nodes, canary), 4);

    for (long now = 5; rollout.failure().isEmpty(); now += Rollout.ROUND.toNanos()) {
      rollout.answered(other, READY, now);
      assertThat(rollout.step(now).kind()).isNotEqualTo(Kind.PUBLISH);
      assertThat(rollout.stagedNodes()).doesNotContain(other);
    }
    assertThat(rollout.failure()).hasValue(canary + " stopped responding");
  }

  private static List<Member> membersWithFailed(List<String> nodes, String failed) {
    return nodes.stream()
        .map(name -> new Member(name, !name.equals(failed), List.of(), List.of()))
        .toList();
  }

  /** The version breaks shop/api without failing its check, and shop/web depends on it. */
  @ParameterizedTest
  @CsvSource({"shop/api, false", "shop/web, true"})
  void aRollbackWaitsOnlyForTheRecoveryOfTheSameService(String service, boolean waits) {
    rollout.members(
        List.of(
            new Member("web3", true, List.of(service), List.of()),
            new Member("web4", true, List.of("shop/web"), List.of())),
        0);
    assertThat(rollout.step(0).window()).isEqualTo(Window.STATUS_REQUEST);
    rollout.answered("web3", new BatchResponse(State.LENT, true, 1, 60, ""), 1);
    rollout.answered("web4", new BatchResponse(State.LENT, true, 2, -1, "status 500"), 1);
    rollout.fail(new RolloutFailure(FailureKind.NOT_NOW, "interrupted"));
    assertThat(rollout.step(2).expected()).containsExactly("web4");
    rollout.answered("web4", new BatchResponse(State.RETURNED, true, 0, -1, ""), 3);
    assertThat(rollout.step(4).expected().contains("web3")).isNotEqualTo(waits);
  }

  @Test
  void aRollbackNamesASilentNodeOnce() {
    rollout.members(
        IntStream.range(0, 12)
            .mapToObj(i -> new Member("web" + i, true, List.of(), List.of()))
            .toList(),
        0);
    List<String> rolledBack = new ArrayList<>();
    for (long now = 0; rollout.step(now).kind() == Kind.ASK; now += Rollout.ROUND.toNanos()) {
      assertThat(rollout.current()).doesNotHaveDuplicates();
      if (rollout.failure().isPresent()) {
        rolledBack.addAll(rollout.current());
      } else if (!rollout.current().isEmpty()) {
        rollout.fail(new RolloutFailure(FailureKind.NOT_NOW, "interrupted"));
      }
      for (int i = 1; i < 12; i++) {
        rollout.answered("web" + i, READY, now + 1);
      }
    }
    assertThat(rolledBack).contains("web0");
  }

  @Test
  void namesANodeThatFallsSilentBeforeItsBatch() {
    List<String> nodes = new ArrayList<>(List.of("web1", "web2", "web3", "web4"));
    rollout.members(
        nodes.stream().map(name -> new Member(name, true, List.of(), List.of())).toList(), 0);
    BatchResponse healthy = new BatchResponse(State.LENT, true, 1, 60, "");
    Set<String> details = new HashSet<>();
    for (long now = 0;
        rollout.step(now).kind() == Kind.ASK;
        now += Duration.ofSeconds(5).toNanos()) {
      for (String node : nodes) {
        rollout.answered(node, rollout.stagedNodes().contains(node) ? healthy : READY, now);
      }
      nodes.remove("web4");
      rollout.waiting().ifPresent(wait -> details.add(wait.detail()));
    }
    assertThat(rollout.failure()).isEmpty();
    assertThat(details).contains("waiting for a response from web4 of the next batch");
    assertThat(rollout.skippedNodes()).containsExactly("web4");
  }
}
