package io.github.serfhandler.source.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.source.KeyLayout;
import io.github.serfhandler.source.etcd.KeyCounts.Part;
import io.github.serfhandler.source.etcd.WatchProgress.Start;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests {@code WatchProgress} with a watch on 3 keys of the product shop. The newest key has
 * revision 70, and the listing was made at revision 100.
 */
class WatchProgressTest {
  private static final KeyRange SHOP = KeyRange.withPrefix("/shop/");
  private static final KeyRange BLOG = KeyRange.withPrefix("/blog/");

  private final List<KeyRange> compared = new ArrayList<>();
  private long nanos;
  private long newest = 70;
  private final WatchProgress watch = watch(3);

  private WatchProgress watch(long count) {
    return new WatchProgress(
        List.of(new Part(KeyLayout.DEFAULT, SHOP, count)), 100, Duration.ofSeconds(5), () -> nanos);
  }

  private static KeyCounts keys(long revision, long count) {
    return new KeyCounts("1", revision, List.of(new Part(KeyLayout.DEFAULT, SHOP, count)));
  }

  private boolean isCurrent(WatchProgress progress, KeyCounts now) throws Exception {
    nanos += progress.untilCheck().toNanos();
    return progress.isCurrent(
        now,
        range -> {
          compared.add(range);
          return newest;
        });
  }

  private boolean isCurrent(KeyCounts now) throws Exception {
    return isCurrent(watch, now);
  }

  @Test
  void theStartMovesOnWhileOthersWrite() throws Exception {
    assertThat(watch.starts()).containsExactly(new Start(SHOP, 101));
    for (long revision : List.of(100_000, 200_000, 300_000)) {
      assertThat(isCurrent(keys(revision, 3))).isTrue();
      assertThat(watch.starts()).containsExactly(new Start(SHOP, revision + 1));
    }
  }

  @Test
  void asksForNothingMoreWhileNobodyWrites() throws Exception {
    assertThat(isCurrent(keys(100, 3))).isTrue();
    assertThat(compared).isEmpty();
    assertThat(isCurrent(keys(101, 3))).isTrue();
    assertThat(compared).containsExactly(SHOP);
  }

  @Test
  void thePauseGrowsWhileNothingIsMissed() throws Exception {
    List<Long> pauses = new ArrayList<>();
    for (int revision = 101; revision < 106; revision++) {
      assertThat(isCurrent(keys(revision, 3))).isTrue();
      pauses.add(watch.untilCheck().toSeconds());
    }
    assertThat(pauses).containsExactly(5L, 10L, 20L, 30L, 30L);
    newest = 110;
    assertThat(isCurrent(keys(110, 3))).isTrue();
    assertThat(watch.untilCheck()).isEqualTo(Duration.ofSeconds(5));
  }

  @Test
  void aChangeThatIsNotReportedWithinAPauseEndsTheWatch() throws Exception {
    newest = 150;
    assertThat(isCurrent(keys(150, 3))).isTrue();
    assertThat(watch.starts()).containsExactly(new Start(SHOP, 101));
    assertThat(isCurrent(keys(150, 3))).isFalse();
  }

  @Test
  void aDeletionThatIsNotReportedEndsTheWatchToo() throws Exception {
    assertThat(isCurrent(keys(150, 2))).isTrue();
    assertThat(isCurrent(keys(151, 2))).isFalse();
  }

  @Test
  void aChangeInTransitDoesNotMarkTheWatchAsDead() throws Exception {
    newest = 150;
    assertThat(isCurrent(keys(150, 4))).isTrue();
    watch.changed(0, 150, 1);
    assertThat(isCurrent(keys(160, 4))).isTrue();
    assertThat(watch.starts()).containsExactly(new Start(SHOP, 161));
    watch.changed(0, 170, -2);
    newest = 70;
    assertThat(isCurrent(keys(180, 2))).isTrue();
    assertThat(isCurrent(keys(190, 2))).isTrue();
  }

  @Test
  void aRestoredEtcdNeedsANewListing() throws Exception {
    assertThat(isCurrent(keys(99, 3))).isFalse();
  }

  @Test
  void otherPermissionsNeedANewListing() throws Exception {
    KeyCounts both =
        new KeyCounts(
            "1",
            100,
            List.of(new Part(KeyLayout.DEFAULT, SHOP, 3), new Part(KeyLayout.DEFAULT, BLOG, 0)));
    assertThat(isCurrent(both)).isFalse();
    assertThat(isCurrent(new KeyCounts("1", 100, List.of(new Part(KeyLayout.DEFAULT, BLOG, 3)))))
        .isFalse();
  }

  @Test
  void theNewestOfVeryManyKeysIsNeverAskedFor() throws Exception {
    WatchProgress large = watch(1_000_000);
    newest = 150;
    nanos = Duration.ofMinutes(10).toNanos();
    large.answered();
    long revision = 200;
    while (isCurrent(large, keys(revision, 1_000_000))) {
      revision++;
    }
    assertThat(Duration.ofNanos(nanos).toMinutes()).isEqualTo(10 + 25);
    assertThat(compared).isEmpty();
  }
}
