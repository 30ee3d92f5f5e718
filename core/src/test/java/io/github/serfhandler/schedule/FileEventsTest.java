package io.github.serfhandler.schedule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The clock stands still unless a test sets it, so neither polling nor the safety net can find a
 * change.
 */
class FileEventsTest {
  @TempDir Path folder;
  private volatile long now;
  private final Reactions tasks = new Reactions(() -> now, () -> {});

  private Path write(String name, String text) throws IOException {
    Path file = folder.resolve(name);
    Files.createDirectories(file.resolveSibling(""));
    return Files.writeString(file, text);
  }

  private void link(String name, String target) throws IOException {
    Files.move(
        Files.createSymbolicLink(folder.resolve("new"), Path.of(target)),
        folder.resolve(name),
        StandardCopyOption.ATOMIC_MOVE);
  }

  private List<String> watch(String name) {
    List<String> seen = new ArrayList<>();
    tasks.add(
        name,
        Duration.ZERO,
        () -> {
          FileEvents.track(folder.resolve(name));
          try {
            seen.add(Files.readString(folder.resolve(name)));
          } catch (IOException e) {
            seen.add("missing");
          }
        });
    tasks.run();
    return seen;
  }

  private void expect(List<String> seen, String text) {
    await()
        .pollInSameThread()
        .untilAsserted(() -> {
          tasks.run();
          assertThat(seen).endsWith(text);
        });
  }

  @Test
  void followsTheLinksOfAConfigMap() throws IOException {
    write("v1/file", "1");
    link("..data", "v1");
    link("file", "..data/file");
    List<String> seen = watch("file");
    write("v2/file", "2");
    link("..data", "v2");
    expect(seen, "2");
    write("v2/file", "3");
    expect(seen, "3");
  }

  @Test
  void followsAReplacedLinkToADirectory() throws IOException {
    write("v1/etc/file", "1");
    link("current", "v1");
    List<String> seen = watch("current/etc/file");
    write("v2/etc/file", "2");
    link("current", folder + "/v1/../v2");
    expect(seen, "2");
  }

  @Test
  void followsARenamedParent() throws IOException {
    write("a/b/file", "1");
    List<String> seen = watch("a/b/file");
    Files.move(folder.resolve("a"), folder.resolve("old"));
    write("a/b/file", "2");
    expect(seen, "2");
  }

  @Test
  void survivesTheRemovalOfAFileAndItsDirectory() throws IOException {
    List<String> seen = watch("a/file");
    for (int i = 0; i < 3; i++) {
      Path file = write("a/file", "v" + i);
      expect(seen, "v" + i);
      Files.delete(file);
      Files.delete(folder.resolve("a"));
    }
    expect(seen, "missing");
  }

  @Test
  void notifiesEachPathOfOneFile() throws IOException {
    write("a/file", "1");
    link("b", "a");
    List<String> direct = watch("a/file");
    List<String> linked = watch("b/file");
    write("a/file", "2");
    expect(direct, "2");
    expect(linked, "2");
  }

  @Test
  void pollsAFileWithAnotherHardLink() throws IOException {
    Files.createLink(folder.resolve("file"), write("a/file", "1"));
    assertThat(watch("file")).contains("1");
    assertThat(Duration.ofNanos(tasks.run())).isLessThan(Reactions.COMPARISON);
  }

  @Test
  void ignoresOtherFilesDevicesAndLoopsOfLinks() throws IOException {
    Files.createSymbolicLink(folder.resolve("loop"), Path.of("loop"));
    write("file", "1");
    List<List<String>> idle = List.of(watch("file"), watch("/dev/null"), watch("loop"));
    List<String> other = watch("other");
    Files.writeString(Path.of("/dev/null"), "text");
    write("other", "2");
    expect(other, "2");
    assertThat(idle).allSatisfy(seen -> assertThat(seen).hasSize(1));
  }

  @Test
  void collectsNamesAndAdmitsAnOverflow() throws Exception {
    try (FileEvents.Changes changes =
        new FileEvents.Changes(folder, name -> name.startsWith("k"))) {
      changes.track();
      assertThat(changes.take()).isEmpty();
      write("k", "");
      write("other", "");
      await().until(changes::flush);
      assertThat(changes.take()).contains(Set.of("k"));
      synchronized (changes) { // This blocks the thread that delivers the events.
        for (int i = 0; i < 2000; i++) {
          write("k" + i, "");
        }
      }
      await().until(changes::flush);
      assertThat(changes.take().map(Set::size).orElse(2000)).isEqualTo(2000);
    }
  }

  @Test
  void pollsOnlyForWritesBesideABusyLog() throws IOException {
    write("busy/file", "1");
    write("quiet/file", "1");
    List<String> busy = watch("busy/file");
    List<String> quiet = watch("quiet/file");
    writeLogsUntilPolled();

    write("quiet/file", "2");
    expect(quiet, "2");
    Files.move(write("next", "2"), folder.resolve("busy/file"), StandardCopyOption.ATOMIC_MOVE);
    expect(busy, "2");
    write("busy/file", "3");
    now = Duration.ofSeconds(3).toNanos();
    expect(busy, "3");
  }

  @Test
  void admitsThatNamesAreUnknownBesideABusyLog() throws IOException {
    write("busy/key", "1");
    try (FileEvents.Changes changes =
        new FileEvents.Changes(folder.resolve("busy"), "key"::equals)) {
      tasks.add("changes", Duration.ZERO, changes::track);
      writeLogsUntilPolled();
      assertThat(changes.take()).isEmpty();
      changes.track();
      assertThat(changes.take()).isEmpty();
    }
  }

  private void writeLogsUntilPolled() {
    await()
        .pollInSameThread()
        .until(() -> {
          for (int i = 0; i <= FileEvents.MAX_OTHER_WRITES; i++) {
            write("busy/log" + i % 2, "a request"); // inotify merges equal consecutive events.
          }
          return tasks.run() == Duration.ofSeconds(3).toNanos();
        });
  }
}
