package io.github.serfhandler.source.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.schedule.FileEvents;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FolderWatchTest {
  @TempDir Path folder;

  @Test
  void reportsWhichFilesWereWrittenInPlace() throws Exception {
    Path file = Files.writeString(folder.resolve("db.json"), "{}");
    try (FolderWatch watch = new FolderWatch()) {
      assertThat(watch.written()).isEmpty();
      watch.add(List.of(folder));
      watch.add(List.of(folder)); // The directory is added again after each listing.
      Files.writeString(file, "{\"port\":1}");
      await().until(() -> watch.written().equals(Set.of(file)));
      Files.writeString(file, "{\"port\":2}");
      await().until(() -> watch.written().equals(Set.of(file)));
    }
  }

  @Test
  void isAHintAndFailsSilently() {
    FolderWatch watch = new FolderWatch();
    watch.add(List.of(folder.resolve("missing")));
    assertThat(watch.written()).isEmpty();
    watch.close();
    watch.add(List.of(folder));
    assertThat(watch.written()).isEmpty();
  }

  @Test
  void pausesOnlyTheDirectoryWithABusyLog(@TempDir Path quiet) {
    try (FolderWatch watch = new FolderWatch()) {
      watch.add(List.of(folder, quiet));
      await()
          .pollInSameThread()
          .until(() -> {
            for (int i = 0; i < 3 * FileEvents.MAX_OTHER_WRITES; i++) {
              Files.writeString(folder.resolve("log" + i % 2), "a request");
            }
            Path file = Files.writeString(quiet.resolve("db.json"), "{}");
            return watch.written().equals(Set.of(file));
          });
      await()
          .pollInSameThread()
          .pollInterval(Duration.ofMillis(1))
          .until(() -> {
            Path file = Files.writeString(folder.resolve("db.json"), "{}");
            return watch.written().contains(file);
          });
    }
  }
}
