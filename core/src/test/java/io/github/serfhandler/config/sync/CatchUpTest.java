package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.catalog.Catalog;
import io.github.serfhandler.catalog.Fixtures;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.client.MemberStatus;
import io.github.serfhandler.schedule.WorkerThread;
import io.github.serfhandler.testing.RecordingLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CatchUpTest implements CatchUp.Cluster {
  private final RecordingLog log = new RecordingLog();
  private final List<String> asked = new ArrayList<>();
  private long now;
  private boolean remembersOthers;
  private boolean hasKeys = true;
  private final PartitionHealDetector healing = new PartitionHealDetector();
  private final CatchUp catchUp = new CatchUp(this, () -> now, log);

  @Override
  public boolean canAsk(Node node) {
    return !node.name().startsWith("plain");
  }

  @Override
  public void ask(String product, Node node, boolean isRepeated) {
    asked.add(node.name());
  }

  @Override
  public boolean remembersOthers() {
    return remembersOthers;
  }

  @Override
  public boolean hasKeys(String product) {
    return hasKeys;
  }

  /** Sets the other members, which belong to shop unless their name starts with "lb". */
  private void members(String... names) {
    Catalog catalog =
        Catalog.of(
            Stream.of(names)
                .map(name ->
                    Fixtures.member(
                        name,
                        MemberStatus.ALIVE,
                        name.startsWith("lb") ? "products=edge" : "products=shop"))
                .toList());
    catchUp.members(catalog.nodes(), healing.seen(names.length + 1));
    catchUp.subscribe(Set.of("shop"));
  }

  private boolean mayWriteAfter(Duration time) {
    CompletableFuture<Boolean> done = catchUp.await("shop");
    now += time.toNanos();
    catchUp.step();
    return done.getNow(false);
  }

  private boolean mayWrite() {
    return mayWriteAfter(Duration.ZERO);
  }

  @Test
  void aNodeThatIsAloneWritesAtOnceAndComparesWhenItJoins() {
    members();
    assertThat(mayWrite()).isTrue();
    members("a", "b");
    assertThat(mayWrite()).isFalse();
    assertThat(asked).containsExactlyInAnyOrder("a", "b");
    catchUp.compared("shop", "a", true);
    assertThat(mayWrite()).as("one node may be just as new").isFalse();
    catchUp.compared("shop", "b", true);
    assertThat(mayWrite()).isTrue();
    members("a", "b", "c");
    assertThat(mayWrite()).as("a newcomer does not stop the others").isTrue();
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void aProductIsNoLongerDoneAsSoonAsAPartitionHasHealed() {
    members();
    assertThat(catchUp.isDone("shop")).isFalse();
    assertThat(mayWrite()).isTrue();
    assertThat(catchUp.isDone("shop")).isTrue();
    catchUp.members(List.of(), /* hasHealed= */ true);
    assertThat(catchUp.isDone("shop")).as("before the loop has run").isFalse();
  }

  @Test
  void aLateClientDoesNotDependOnTheLoop() {
    members("a");
    catchUp.step();
    assertThat(catchUp.isDone("shop")).isFalse();
    now += CatchUp.LIMIT.toNanos();
    assertThat(catchUp.isDone("shop")).isTrue();
    assertThat(catchUp.isDone("mail")).isFalse();
  }

  @Test
  void aWaitThatBeganBeforeTheRejoinLastsUntilTheComparison() {
    remembersOthers = true;
    members();
    CompletableFuture<Boolean> write = catchUp.await("shop");
    members("a");
    assertThat(mayWriteAfter(CatchUp.GRACE)).isFalse();
    assertThat(write).isNotDone();
    catchUp.compared("shop", "a", true);
    catchUp.step();
    assertThat(write).isCompletedWithValue(true);
  }

  @Test
  void aNodeThatIsCutOffKeepsWorking() {
    remembersOthers = true;
    members("a");
    assertThat(mayWrite()).isFalse();
    healing.lost();
    catchUp.lost();
    assertThat(mayWrite()).isTrue();
    members();
    assertThat(mayWriteAfter(CatchUp.GRACE)).isTrue();
    assertThat(log.lines()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "lb"})
  void waitsOnlyBrieflyForANodeThatMayHaveNoCopy(String other) {
    members(other);
    assertThat(mayWrite()).isFalse();
    assertThat(mayWriteAfter(CatchUp.GRACE)).isTrue();
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void waitsWhileGossipDeliversTheVersionsOfNodesThatCannotBeAsked() {
    members("plain");
    for (int i = 0; i < 30; i++) {
      assertThat(mayWriteAfter(Duration.ofSeconds(1))).isFalse();
      catchUp.advanced("shop");
    }
    assertThat(mayWriteAfter(CatchUp.GRACE)).isTrue();
    assertThat(log.lines()).isEmpty();
  }

  @Test
  void reportsThatItHasGivenUpOnASilentDaemon() {
    members("a");
    assertThat(mayWriteAfter(CatchUp.GRACE)).isFalse();
    catchUp.advanced("shop"); // The writes of other nodes do not prolong the wait.
    assertThat(mayWriteAfter(CatchUp.PATIENCE.minus(CatchUp.GRACE))).isTrue();
    assertThat(log.lines()).singleElement().asString().contains("configuration of shop on a");
  }

  @Test
  void waitsForANodeThatIsAheadWhileVersionsArriveButNotForever() {
    members("a", "b");
    catchUp.compared("shop", "a", true);
    catchUp.compared("shop", "b", false);
    while (!mayWriteAfter(Duration.ofSeconds(10))) {
      catchUp.compared("shop", "b", false);
      catchUp.advanced("shop");
    }
    assertThat(Duration.ofNanos(now)).isEqualTo(CatchUp.LIMIT);
    assertThat(asked).containsOnly("b");
  }

  @Test
  void asksThreeOfAThousandNodesAndOnlyForAClient() {
    members(IntStream.range(0, 1000).mapToObj(i -> "n" + i).toArray(String[]::new));
    assertThat(catchUp.step()).isEqualTo(WorkerThread.NEVER);
    assertThat(asked).isEmpty();
    assertThat(mayWrite()).isFalse();
    assertThat(asked).hasSize(3);
    asked.forEach(node -> catchUp.compared("shop", node, true));
    hasKeys = false;
    assertThat(mayWrite()).as("three empty nodes may all be new").isFalse();
    hasKeys = true;
    assertThat(mayWrite()).isTrue();
  }
}
