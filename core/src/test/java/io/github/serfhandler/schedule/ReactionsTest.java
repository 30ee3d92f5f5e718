package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReactionsTest {
  private long now;
  private final Semaphore wakes = new Semaphore(0);
  private final Reactions reactions = new Reactions(() -> now, wakes::release);
  private final Tracked<Integer> input = new Tracked<>(0);
  private final List<Integer> seen = new ArrayList<>();

  private Duration after(long millis) {
    now += Duration.ofMillis(millis).toNanos();
    return Duration.ofNanos(reactions.run());
  }

  @Test
  void runsASingleChangeAtOnceAndCombinesABurst() {
    reactions.add("copy", Duration.ofSeconds(1), () -> seen.add(input.get()));
    assertThat(after(0)).isEqualTo(Reactions.COMPARISON);
    input.set(0);
    after(5000);
    assertThat(wakes.availablePermits()).isZero();
    for (int i = 1; i <= 9; i++) {
      input.set(i);
      after(10);
    }
    assertThat(seen).containsExactly(0, 1);
    after(after(0).toMillis());
    assertThat(seen).containsExactly(0, 1, 9);
    assertThat(wakes.availablePermits()).isEqualTo(2);
  }

  @Test
  void runsAtADeadline() {
    reactions.add(
        "expiry", Duration.ZERO, () -> input.set(Reactions.isDue(7_000_000 - now) ? 1 : 0));
    assertThat(after(0)).hasMillis(7);
    after(7);
    assertThat(input.get()).isOne();
  }

  @Test
  void retriesAFailedTaskAndRunsTheOthers() {
    reactions.add("divide", Duration.ZERO, () -> seen.add(6 / seen.size()));
    reactions.add("copy", Duration.ZERO, () -> seen.add(input.get()));
    assertThatThrownBy(() -> after(0)).isInstanceOf(ArithmeticException.class);
    after(1000);
    assertThat(seen).containsExactly(0, 6);
  }

  @Test
  void countsOnlyAChangeThatNoEventExplains() {
    Trigger late = new Trigger();
    Map<String, Runnable> inputs =
        Map.of(
            "lost",
            () -> {},
            "late",
            late::track,
            "polled",
            () -> Reactions.pollIn(Duration.ofHours(1)));
    List<Tracked<Integer>> results = new ArrayList<>();
    inputs.forEach((name, track) -> {
      Tracked<Integer> result = new Tracked<>(0);
      results.add(result);
      reactions.add(
          name,
          Duration.ZERO,
          () -> {
            track.run();
            result.set(seen.size());
          });
    });
    after(0);
    seen.add(1);
    after(Reactions.COMPARISON.toMillis());
    assertThat(results).extracting(Tracked::get).containsOnly(1);
    late.fire();
    after(1000);
    after(Reactions.COMPARISON.toMillis());
    after(1000);
    assertThat(Reactions.repairs()).containsEntry("lost", 1L).doesNotContainKeys("late", "polled");
  }

  @Test
  void waitsForALateEventAfterASlowComparison() {
    Trigger late = new Trigger();
    reactions.add("slow", Duration.ZERO, () -> now += Duration.ofSeconds(2).toNanos());
    reactions.add("after the slow task", Duration.ZERO, late, () -> input.set(seen.size()));
    after(0);
    seen.add(1);
    after(Reactions.COMPARISON.toMillis());
    assertThat(input.get()).isOne();
    after(500);
    late.fire();
    after(1000);
    assertThat(Reactions.repairs()).doesNotContainKey("after the slow task");
  }

  @Test
  void followsAFileWhoseDirectoryComesAndGoes(@TempDir Path temp) throws Exception {
    Path file = temp.resolve("a/b/file");
    reactions.add(
        "size",
        Duration.ZERO,
        () -> {
          FileEvents.track(file);
          input.set((int) file.toFile().length());
        });
    after(0);
    for (int round = 0; round < 2; round++) {
      Files.createDirectories(temp.resolve("a/b"));
      Files.writeString(file, "1");
      awaitSize(1);
      Files.writeString(file, "12");
      awaitSize(2);
      Files.delete(file);
      Files.delete(temp.resolve("a/b"));
      awaitSize(0);
    }
  }

  private void awaitSize(int size) throws InterruptedException {
    for (Duration next = after(0); input.get() != size; next = after(0)) {
      assertThat(next.isZero() || wakes.tryAcquire(1, TimeUnit.MINUTES)).isTrue();
    }
  }

  @Test
  void reportsTheExceptionOfEachFailedTask() {
    reactions.add("divide", Duration.ZERO, () -> seen.add(6 / seen.size()));
    reactions.add("copy", Duration.ZERO, () -> seen.add(seen.get(0)));
    assertThatThrownBy(() -> after(0))
        .isInstanceOf(ArithmeticException.class)
        .satisfies(first ->
            assertThat(first.getSuppressed())
                .hasExactlyElementsOfTypes(IndexOutOfBoundsException.class));
  }

  @Test
  void aTaskRunsForEachChangeOfAnInputThatItHasSubscribedTo() {
    Trigger changes = new Trigger();
    List<Long> times = new ArrayList<>();
    reactions.add("subscriber", Duration.ZERO, changes, () -> times.add(now));
    for (now = 0; now < 4; now++) {
      if (now != 2) {
        changes.fire();
      }
      long unused = reactions.run();
    }
    assertThat(times).containsExactly(0L, 1L, 3L);
  }

  @Test
  void aTaskThatReadsAnotherInputMustPoll() {
    Tracked<Boolean> polls = new Tracked<>(true);
    Runnable work =
        () -> {
          if (polls.get()) {
            Reactions.pollIn(Duration.ofNanos(1));
          }
        };
    reactions.add("careless", Duration.ZERO, Input.NONE, work);
    assertThat(reactions.run()).isOne();
    polls.set(false);
    now++;
    assertThatThrownBy(reactions::run).hasMessage("the task careless" + Reactions.UNDECLARED);
  }
}
