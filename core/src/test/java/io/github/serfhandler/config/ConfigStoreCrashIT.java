package io.github.serfhandler.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.ConfigStore.KeyState;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Kills a process at random moments while it applies updates. */
class ConfigStoreCrashIT {
  private static final int KILLS = 15;
  private static final int WARM = 3;

  @TempDir Path folder;

  private final Deque<Process> waiting = new ArrayDeque<>();
  private final Map<String, Long> seen = new HashMap<>();
  private int begun;

  @AfterEach
  void endThem() throws InterruptedException {
    for (Process process : waiting) {
      kill(process);
    }
  }

  private static void kill(Process process) throws InterruptedException {
    process.destroyForcibly(); // SIGKILL
    assertThat(process.waitFor(2, TimeUnit.MINUTES)).isTrue();
  }

  /**
   * Returns an already started process that is waiting to begin. Each process updates its own key
   * in addition to the shared keys.
   */
  private Process next() throws IOException {
    while (waiting.size() < WARM && begun < KILLS) {
      waiting.add(
          new ProcessBuilder(ConfigProbe.command("loop", folder.toString(), "own" + begun))
              .redirectErrorStream(true)
              .start());
      begun++;
    }
    return waiting.remove();
  }

  @Test
  void neverLosesOrTruncatesAFileWhenKilled() throws Exception {
    Random random = new Random(1);
    List<String> notices = new ArrayList<>();
    for (int kill = 0; kill < KILLS; kill++) {
      String own = "own" + kill;
      Process writer = next();
      try (BufferedReader output = writer.inputReader(UTF_8);
          OutputStream go = writer.getOutputStream()) {
        go.write('\n');
        go.flush();
        assertThat(output.readLine()).isEqualTo("started 10");
        assertThat(output.readLine()).isEqualTo("at work");
        long end = System.nanoTime() + TimeUnit.MICROSECONDS.toNanos(random.nextInt(60_000));
        do {
          look(own);
        } while (System.nanoTime() < end);
      } finally {
        kill(writer);
      }
      look(own);
      recover(own, notices);
    }
    System.getLogger("test")
        .log(System.Logger.Level.INFO, notices.size() + " updates were left half done");
    assertThat(notices)
        .allMatch(notice -> notice.contains("probably after a crash; "))
        .hasSizeLessThanOrEqualTo(KILLS * (ConfigProbe.KEYS.size() + 1));
  }

  /**
   * Checks what an application would read: every file is complete and its version never decreases.
   */
  private void look(String own) throws IOException {
    for (String key : List.of("a", "b", "c", own)) {
      byte[] bytes;
      try {
        bytes = Files.readAllBytes(folder.resolve("product1/" + key + ".json"));
      } catch (NoSuchFileException e) {
        continue;
      }
      long version = Update.ofFile(new Key("product1", key), bytes).version().number();
      assertThat(bytes).isEqualTo(ConfigProbe.of(key, version).fileBytes());
      assertThat(version).isGreaterThanOrEqualTo(seen.getOrDefault(key, 0L));
      seen.put(key, version);
    }
  }

  /**
   * Opens the store as a restart would, and checks that each file matches its history file and that
   * no version seen earlier is lost.
   */
  private void recover(String own, List<String> notices) throws Exception {
    LocalStore store = Updates.store(folder, notices::add);
    SortedMap<String, KeyState> states = store.states("product1");
    for (String key : List.of("a", "b", "c", own)) {
      List<Entry> found = store.history(new Key("product1", key));
      Path file = folder.resolve("product1/" + key + ".json");
      if (found.isEmpty()) {
        assertThat(file).doesNotExist();
        assertThat(seen).doesNotContainKey(key);
        continue;
      }
      Version newest = found.get(0).version();
      Update expected = ConfigProbe.of(key, newest.number());
      assertThat(newest).isEqualTo(expected.version());
      assertThat(newest.number()).isGreaterThanOrEqualTo(seen.getOrDefault(key, 0L));
      seen.put(key, newest.number());
      if (expected.isDeletion()) {
        assertThat(file).doesNotExist();
      } else {
        assertThat(file).hasBinaryContent(expected.fileBytes());
      }
      assertThat(states)
          .containsEntry(key, new KeyState(Optional.of(found.get(0)), Optional.empty()));
    }
  }
}
