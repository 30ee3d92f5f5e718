package io.github.serfhandler.config.sync;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PartitionHealDetectorTest {
  private final PartitionHealDetector detector = new PartitionHealDetector();

  @Test
  void comparesAtTheStartAndAfterALoss() {
    assertThat(detector.seen(5)).isTrue();
    assertThat(detector.seen(5)).isFalse();
    detector.lost();
    assertThat(detector.seen(5)).isTrue();
  }

  @Test
  void comparesOnTheSmallerSideOfASplit() {
    assertThat(detector.seen(100)).isTrue();
    assertThat(detector.seen(10)).isFalse();
    for (int alive = 11; alive < 20; alive++) {
      assertThat(detector.seen(alive)).isFalse();
    }
    assertThat(detector.seen(20)).isTrue();
    assertThat(detector.seen(100)).isTrue();
  }

  @Test
  void onlyTheNodeThatReturnsToASmallClusterCompares() {
    assertThat(detector.seen(3)).isTrue();
    assertThat(detector.seen(2)).isFalse();
    assertThat(detector.seen(3)).isFalse();
    assertThat(detector.seen(1)).isFalse();
    assertThat(detector.seen(2)).isTrue();
  }

  @Test
  void ignoresARollingRestartOfALargeCluster() {
    assertThat(detector.seen(1000)).isTrue();
    for (int i = 0; i < 1000; i++) {
      assertThat(detector.seen(999)).isFalse();
      assertThat(detector.seen(1000)).isFalse();
    }
  }
}
