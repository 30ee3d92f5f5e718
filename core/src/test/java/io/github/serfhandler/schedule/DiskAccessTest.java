package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.WriteResult;
import io.github.serfhandler.util.FileFingerprint;
import java.nio.file.Path;
import java.time.Clock;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskAccessTest {
  private static final Path FILE = Path.of("/data/file");

  private final DiskAccess.Tracker tracker = new DiskAccess.Tracker();

  private static long seconds(double count) {
    return (long) (count * 1e9);
  }

  private DiskAccess begin(double second, boolean isSync) {
    DiskAccess access = new DiskAccess(FILE, isSync, seconds(second));
    tracker.began(access);
    return access;
  }

  private void sync(double from, double to) {
    tracker.ended(begin(from, /* isSync= */ true), seconds(to));
  }

  @Test
  void reportsABlockedOperationUntilASyncIsFastAgain() {
    DiskAccess blocked = begin(0, /* isSync= */ false);
    assertThat(tracker.stalled(seconds(7))).isEmpty();
    sync(7, 7.1); // Another disk responds.
    assertThat(tracker.stalled(seconds(8))).contains(FILE);
    tracker.ended(blocked, seconds(60));
    assertThat(tracker.stalled(seconds(61))).contains(FILE);
    sync(61, 61.1);
    assertThat(tracker.stalled(seconds(62))).isEmpty();
  }

  @Test
  void reportsASlowDiskOfAnIdleNode() {
    sync(0, 3);
    sync(10, 13);
    assertThat(tracker.stalled(seconds(14))).isEmpty();
    tracker.ended(begin(15, /* isSync= */ false), seconds(15)); // A read from the cache.
    sync(20, 23);
    assertThat(tracker.stalled(seconds(24))).contains(FILE);
    assertThat(tracker.stalled(seconds(54))).as("without further operations").isEmpty();
  }

  @Test
  void countsOnePauseOfSeveralThreadsOnce() {
    List<DiskAccess> all = List.of(begin(0, true), begin(0, true), begin(0, true), begin(0, true));
    all.forEach(access -> tracker.ended(access, seconds(3)));
    assertThat(tracker.stalled(seconds(3))).isEmpty();
  }

  @Test
  void failsAFileOperationInATaskThatMustNotWait(@TempDir Path folder) {
    FileStore store = new FileStore(Clock.systemUTC(), warning -> {});
    Path file = folder.resolve("file");
    assertThatThrownBy(() -> DiskAccess.forbidIn(() -> store.write(file, new byte[1]).ordinal()))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining(file.toString());
    assertThat(store.write(file, new byte[1])).isEqualTo(WriteResult.UPDATED);
  }

  @Test
  void failsAFileOperationUnderALockThatMustNotWait(@TempDir Path folder) {
    Object lock = new Object();
    DiskAccess.forbidUnder(lock);
    synchronized (lock) {
      assertThatThrownBy(() -> FileFingerprint.of(folder)).isInstanceOf(AssertionError.class);
    }
    assertThat(FileFingerprint.of(folder).exists()).isTrue();
  }
}
