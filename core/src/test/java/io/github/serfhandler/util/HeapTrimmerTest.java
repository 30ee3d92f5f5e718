package io.github.serfhandler.util;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HeapTrimmerTest {
  private long heap = 800;
  private long needed = 800;
  private long now;
  private int collections;

  private final HeapTrimmer trimmer =
      new HeapTrimmer(
          () -> heap,
          () -> {
            collections++;
            heap = needed;
            now += 10;
          },
          () -> now);

  private int collectionsAt(long time, long size) {
    now = time;
    heap = size;
    trimmer.trim();
    return collections;
  }

  @Test
  void collectsWhenTheHeapHasGrownButOnlyForAHundredthOfTheTime() {
    assertThat(collectionsAt(0, 900)).isZero();
    assertThat(collectionsAt(0, 901)).isEqualTo(1);
    assertThat(collectionsAt(999, 1000)).isEqualTo(1);
    assertThat(collectionsAt(1000, 1000)).isEqualTo(2);
  }

  @Test
  void collectsForAFifthOfTheTimeOnceTheHeapHasGrownByAQuarter() {
    assertThat(collectionsAt(0, 901)).isEqualTo(1);
    assertThat(collectionsAt(49, 1001)).isEqualTo(1);
    assertThat(collectionsAt(50, 1001)).isEqualTo(2);
  }

  @Test
  void leavesAHeapAloneThatIsNeededAndTracksOneThatShrinks() {
    needed = 2000;
    assertThat(collectionsAt(0, 2000)).isEqualTo(1);
    assertThat(collectionsAt(10_000, 2000)).isEqualTo(1);
    assertThat(collectionsAt(20_000, 800)).isEqualTo(1);
    assertThat(collectionsAt(30_000, 1000)).isEqualTo(2);
  }
}
