package io.github.serfhandler.rollout;

import static io.github.serfhandler.rollout.SimulatedRollout.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.Key;
import io.github.serfhandler.config.Update;
import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.rollout.Backlog.Item;
import io.github.serfhandler.rollout.Rollout.FailureKind;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RolloutPlanTest implements RolloutQueue.Owner {
  private final RolloutPlan plan = new RolloutPlan();
  private Backlog backlog = Backlog.EMPTY;
  private long now;

  @Override
  public void succeeded(List<Update> updates) {}

  @Override
  public void ended(Update update, FailureKind how, String reason) {}

  private void change(int value, String... keys) {
    JsonObject content = JsonObject.builder().put("v", value).build();
    List<Update> updates =
        Stream.of(keys).map(name -> Update.of(new Key("shop", name), 1, content)).toList();
    backlog = backlog.with(updates, /* isFirst= */ false, this, now);
  }

  private List<Item> next() {
    plan.update(backlog);
    return plan.candidates(backlog, now);
  }

  private void assertNext(boolean wasInconclusive, String... keys) {
    assertThat(next()).map(one -> one.update().key().name()).containsExactly(keys);
    assertThat(plan.wasInconclusive(next())).isEqualTo(wasInconclusive);
  }

  @Test
  void aChangeOfAnotherKeyGoesFirstAndLeavesTheMemoryOfAnInconclusiveUpdate() {
    change(1, "a", "b");
    plan.backOff(next(), /* isInconclusive= */ true, backlog, now);
    assertThat(next()).isEmpty();
    change(1, "c");
    assertNext(false, "c");
    backlog = backlog.without(next());
    assertNext(true, "a", "b");
  }

  @Test
  void aNewValueOfAnInconclusiveSetIsANewUpdate() {
    change(1, "a", "b");
    plan.backOff(next(), /* isInconclusive= */ true, backlog, now);
    change(1, "b");
    assertThat(next()).as("the same value again").isEmpty();
    change(2, "b");
    assertNext(false, "a", "b");
  }

  @Test
  void aChangeEndsTheBackOffAndJoinsAnUpdateThatHadNoResult() {
    change(1, "a");
    plan.backOff(next(), /* isInconclusive= */ false, backlog, now);
    now += 15 * SECOND;
    plan.backOff(next(), /* isInconclusive= */ false, backlog, now);
    now += 29 * SECOND;
    assertThat(next()).isEmpty();
    change(1, "b");
    assertNext(false, "a", "b");
  }

  @Test
  void eachHalfOfAFailedSetHasItsOwnAttempts() {
    change(1, "a", "b");
    plan.backOff(next(), /* isInconclusive= */ true, backlog, now);
    now += 15 * SECOND;
    plan.halve(next());
    assertNext(false, "a");
    plan.backOff(next(), /* isInconclusive= */ true, backlog, now);
    now += 30 * SECOND;
    assertNext(false, "b");
    backlog = backlog.without(next());
    assertNext(true, "a");
  }
}
