package io.github.serfhandler.files.managed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.exec.Program;
import io.github.serfhandler.files.DebounceDelay;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.files.TextRenderer;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests managed files with real programs and threads. */
@Timeout(600)
class ManagedFilesIT {
  @TempDir Path folder;
  private final RecordingLog log = new RecordingLog();
  private final FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
  private Path path;

  @BeforeEach
  void name() {
    path = folder.resolve("a.cfg");
  }

  private ManagedFiles start(FileSpec... files) {
    return FilesWithoutRules.start(List.of(files), store, folder, log);
  }

  /** Creates a program from shell lines. {@code $0} is the test's directory. */
  private Program script(Duration timeout, String lines, String... args) {
    List<String> argv =
        Stream.concat(Stream.of("/bin/sh", "-c", lines, folder.toString()), Stream.of(args))
            .toList();
    return Program.of(argv, timeout);
  }

  private Program script(String lines, String... args) {
    return script(Duration.ofSeconds(20), lines, args);
  }

  /** Creates a check program that rejects files that contain "bad". */
  private Program checkProgram() {
    return script("if grep -q bad \"$1\"; then echo it is bad; exit 3; fi", "{}");
  }

  /** Creates a reload program that appends the content of a.cfg to the file {@code loaded}. */
  private Program reload() {
    return script("cat \"$0/a.cfg\" >> \"$0/loaded\"; echo >> \"$0/loaded\"");
  }

  private static void awaitThat(Path file, String content) {
    await().untilAsserted(() -> assertThat(file).exists().hasContent(content));
  }

  private boolean isPending() throws IOException {
    try (Stream<Path> files = Files.list(folder.resolve(".serf-handler"))) {
      return files.anyMatch(file -> file.getFileName().toString().startsWith("reload-files-"));
    }
  }

  @Test
  void checksReplacesAndReloads() throws IOException {
    FileSpec spec =
        TextRenderer.file(path)
            .check(checkProgram())
            .reload(reload())
            .waits(DebounceDelay.NONE)
            .build();
    try (ManagedFiles outputs = start(spec)) {
      outputs.offer(TextRenderer.snapshot("one"));
      awaitThat(folder.resolve("loaded"), "one\n");
      outputs.offer(TextRenderer.snapshot("bad"));
      await()
          .until(
              () -> outputs.status().get(0).files().get(0).state() == GroupStatus.State.REJECTED);
      assertThat(path).hasContent("one");
      outputs.offer(TextRenderer.snapshot("two"));
      awaitThat(folder.resolve("loaded"), "one\ntwo\n");
      // The status is still that of the previous step; the end of the reload removes the marker.
      await().until(() -> !isPending());
    }
    assertThat(log.visibleLines())
        .anyMatch(
            line -> line.endsWith("/bin/sh -c 'if ...' exited with status 3: it is bad (retrying)"))
        .contains("INFO " + path + " is up to date again");
    assertThat(isPending()).isFalse();
    try (Stream<Path> files = Files.list(folder)) {
      assertThat(files.map(file -> file.getFileName().toString()))
          .containsExactlyInAnyOrder("a.cfg", "loaded", ".serf-handler");
    }
  }

  @Test
  void killsACheckAfterItsTimeout() {
    Program hangs = script(Duration.ofMillis(300), "sleep 1000", "{}");
    try (ManagedFiles outputs = start(TextRenderer.file(path).check(hangs).build())) {
      outputs.offer(TextRenderer.snapshot("one"));
      await().until(() -> outputs.status().get(0).counters().checksFailed() > 0);
      assertThat(outputs.status().get(0).files().get(0).reason())
          .contains("/bin/sh -c 'sleep ...' timed out");
      assertThat(path).doesNotExist();
    }
  }

  @Test
  void limitsTheLoggedOutputOfACheck() {
    Program floods = script("yes it is bad | head -n 200000; exit 1", "{}");
    try (ManagedFiles outputs = start(TextRenderer.file(path).check(floods).build())) {
      outputs.offer(TextRenderer.snapshot("one"));
      await().until(() -> outputs.status().get(0).counters().checksFailed() > 0);
    }
    assertThat(log.visibleLines())
        .singleElement()
        .asString()
        .endsWith(": it is bad | it is bad | it is bad | it is bad | it is bad (retrying)");
  }

  @Test
  void reportsACheckThatCannotBeStarted() {
    Program missing = TextRenderer.program(folder.resolve("missing").toString(), "{}");
    try (ManagedFiles outputs = start(TextRenderer.file(path).check(missing).build())) {
      outputs.offer(TextRenderer.snapshot("one"));
      await().until(() -> outputs.status().get(0).counters().checksFailed() > 0);
      assertThat(outputs.status().get(0).files().get(0).reason())
          .contains("there is no file yet: cannot start " + folder.resolve("missing"));
    }
  }

  @Test
  void killsARunningReloadAndLeavesItPending() throws IOException {
    // This program ends before the test times out only if closing kills it.
    Program hangs =
        script(
            Duration.ofMinutes(10), "echo $$ > \"$0/pid\"; [ -e \"$0/free\" ] || exec sleep 1000");
    FileSpec spec = TextRenderer.file(path).reload(hangs).build();
    ManagedFiles first = start(spec);
    first.offer(TextRenderer.snapshot("one"));
    await().until(() -> Files.exists(folder.resolve("pid")) && isPending());
    await().until(() -> Files.size(folder.resolve("pid")) > 0);
    long pid = Long.parseLong(Files.readString(folder.resolve("pid")).strip());
    first.close();
    assertThat(ProcessHandle.of(pid).map(ProcessHandle::isAlive).orElse(false)).isFalse();
    assertThat(log.visibleLines())
        .contains(
            "WARNING the reload of a.cfg is pending and will run at the next start, if it is still"
                + " configured");
    assertThat(isPending()).isTrue();

    Files.createFile(folder.resolve("free"));
    try (ManagedFiles second = start(TextRenderer.file(path).reload(hangs).build())) {
      await().until(() -> second.status().get(0).counters().reloads() == 1);
    }
    assertThat(isPending()).isFalse();
  }

  @Test
  void updatesAllFilesInOnePass() throws Exception {
    Path other = folder.resolve("b.cfg");
    FileSpec one = TextRenderer.file(path).check(checkProgram()).reload(reload()).build();
    FileSpec two = TextRenderer.file(other).check(checkProgram()).reload(reload()).build();
    List<FileSpec> both = List.of(one, two);
    ManagedFiles.Result result =
        ManagedFiles.updateOnce(both, store, folder, TextRenderer.snapshot("one"));
    assertThat(result.updated()).containsExactly(path, other);
    assertThat(result.failures()).isEmpty();
    assertThat(folder.resolve("loaded")).hasContent("one\n");
    result = ManagedFiles.updateOnce(both, store, folder, TextRenderer.snapshot("one"));
    assertThat(result.updated()).isEmpty();
    assertThat(folder.resolve("loaded")).hasContent("one\n");
    result = ManagedFiles.updateOnce(both, store, folder, TextRenderer.snapshot("bad"));
    assertThat(result.failures())
        .hasSize(2)
        .anyMatch(line -> line.startsWith("the check command rejected " + other))
        .noneMatch(line -> line.contains("retrying"));
  }

  @Test
  void runsPendingReloadsInOnePass() throws Exception {
    Program once = script("[ -e \"$0/free\" ] && echo >> \"$0/loaded\"");
    List<FileSpec> files = List.of(TextRenderer.file(path).reload(once).build());
    ManagedFiles.Result result =
        ManagedFiles.updateOnce(files, store, folder, TextRenderer.snapshot("one"));
    assertThat(result.failures()).isEmpty();
    assertThat(result.warnings())
        .hasSize(1)
        .first()
        .asString()
        .contains("/bin/sh -c '...' exited with status 1");
    assertThat(isPending()).isTrue();
    Files.createFile(folder.resolve("free"));
    result = ManagedFiles.updateOnce(files, store, folder, TextRenderer.snapshot("one"));
    assertThat(result).isEqualTo(new ManagedFiles.Result(List.of(), List.of(), List.of()));
    assertThat(folder.resolve("loaded")).hasContent("\n");
    assertThat(isPending()).isFalse();
  }

  @Test
  void doesNotDisturbARunningDaemon() throws Exception {
    FileSpec spec =
        TextRenderer.file(path)
            .check(checkProgram())
            .reload(reload())
            .waits(DebounceDelay.NONE)
            .build();
    try (ManagedFiles outputs = start(spec)) {
      outputs.offer(TextRenderer.snapshot("one"));
      awaitThat(folder.resolve("loaded"), "one\n");
      FileSpec same = TextRenderer.file(path).check(checkProgram()).reload(reload()).build();
      for (int i = 0; i < 10; i++) {
        // The one-shot process sees the same cluster, but in one iteration an older state.
        ManagedFiles.Result result =
            ManagedFiles.updateOnce(
                List.of(same), store, folder, TextRenderer.snapshot(i == 5 ? "zero" : "one"));
        assertThat(result.failures()).isEmpty();
        outputs.offer(TextRenderer.snapshot("one"));
      }
      await()
          .untilAsserted(() -> {
            outputs.offer(TextRenderer.snapshot("one"));
            assertThat(path).hasContent("one");
          });
      // Only the daemon writes this content, and the marker is removed only when its reload ends.
      outputs.offer(TextRenderer.snapshot("two"));
      await().until(() -> Files.readString(path).equals("two") && !isPending());
    }
    assertThat(Files.readAllLines(folder.resolve("loaded"))).endsWith("two");
    assertThat(log.visibleLines()).noneMatch(line -> !line.startsWith("INFO "));
  }

  @Test
  void doesNothingAfterClose() {
    ManagedFiles outputs = start(TextRenderer.file(path).waits(DebounceDelay.DEFAULT).build());
    outputs.offer(TextRenderer.snapshot("one"));
    awaitThat(path, "one");
    outputs.close();
    outputs.close();
    outputs.offer(TextRenderer.snapshot("two"));
    assertThat(path).hasContent("one");
  }
}
