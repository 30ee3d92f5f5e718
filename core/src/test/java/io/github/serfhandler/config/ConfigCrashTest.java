package io.github.serfhandler.config;

import static io.github.serfhandler.config.Updates.deletion;
import static io.github.serfhandler.config.Updates.store;
import static io.github.serfhandler.config.Updates.update;
import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.config.ConfigStore.KeyState;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Crashes the process between any two steps, and checks that the next process completes the work.
 */
@Tag("slow")
class ConfigCrashTest {
  private static final class Crash extends Error {
    private static final long serialVersionUID = 1;
  }

  /** Executes only a limited number of steps. */
  private static final class Limited extends ConfigFiles {
    private int left;

    Limited(Path confDir, int steps) {
      super(confDir, Updates.files(), OptionalInt.empty());
      left = steps;
    }

    private void step() {
      if (left-- == 0) {
        throw new Crash();
      }
    }

    @Override
    void keepEdited(Key key, byte[] bytes) {
      step();
      super.keepEdited(key, bytes);
    }

    @Override
    Path setRecordAside(Key key) {
      step();
      return super.setRecordAside(key);
    }

    @Override
    void writeRecord(Key key, KeyHistoryFile record) {
      step();
      super.writeRecord(key, record);
    }

    @Override
    void writeFile(Key key, byte[] bytes, String access) {
      step();
      super.writeFile(key, bytes, access);
    }
  }

  private interface Preparation {
    void in(Path confDir) throws Exception;
  }

  @TempDir Path folder;

  private int made;

  /** Applies the updates repeatedly, each time with one more step, until all steps are executed. */
  private void crashEverywhere(Preparation before, List<Update> updates) throws Exception {
    for (int history : List.of(1, 10)) {
      crashEverywhere(before, updates, history);
    }
  }

  private void crashEverywhere(Preparation before, List<Update> updates, int history)
      throws Exception {
    int steps = 0;
    boolean crashed = true;
    while (crashed) {
      Path confDir = folder.resolve("conf" + made++);
      before.in(confDir);
      Path file = confDir.resolve("product1/security.json");
      List<String> notices = new ArrayList<>();
      Optional<String> old = text(file);
      LocalStore store =
          new LocalStore(
              new Limited(confDir, steps),
              Duration.ofSeconds(5),
              1000,
              Updates.CLOCK,
              history,
              notices::add);
      crashed = false;
      try {
        List<UpdateResult> unused = store.applyAll(updates, "test");
      } catch (Crash e) {
        crashed = true;
      }
      LocalStore next = store(confDir, notices::add);
      List<Entry> began = next.history(Updates.SECURITY);
      Object unused = next.states("product1");
      List<Entry> found = next.history(Updates.SECURITY);
      assertThat(found).isEqualTo(began);
      Update last = updates.get(updates.size() - 1);
      if (!found.isEmpty() && found.get(0).version().equals(last.version())) {
        assertHolds(file, last);
        assertThat(next.states("product1").get("security"))
            .isEqualTo(new KeyState(Optional.of(found.get(0)), Optional.empty()));
      } else if (updates.size() == 1) {
        if (!text(file)
            .equals(old)) { // The update first replaces a file that the store did not write.
          assertHolds(file, found.isEmpty() ? last : update(1, "a"));
        }
      }
      assertThat(notices).hasSizeLessThanOrEqualTo(updates.size() + 1);
      // The next attempt ends at the same step.
      List<UpdateResult> again = next.applyAll(updates, "test");
      assertThat(again).noneMatch(one -> one.result() == UpdateResult.Result.FAILED);
      assertHolds(file, last);
      steps++;
    }
    assertThat(steps).isGreaterThan(2);
  }

  private static void assertHolds(Path file, Update update) {
    if (update.isDeletion()) {
      assertThat(file).doesNotExist();
    } else {
      assertThat(file).hasBinaryContent(update.fileBytes());
    }
  }

  private static Optional<String> text(Path file) throws Exception {
    return Files.exists(file) ? Optional.of(Files.readString(file)) : Optional.empty();
  }

  private static void given(Path confDir, String text) throws Exception {
    Path directory = Files.createDirectories(confDir.resolve("product1"));
    Files.writeString(directory.resolve("security.json"), text);
  }

  @Test
  void recoversFromACrashInAFirstUpdate() throws Exception {
    crashEverywhere(conf -> {}, List.of(update(1, "a")));
  }

  @Test
  void recoversFromACrashInAnUpdateOrDeletion() throws Exception {
    for (Update next : List.of(update(2, "b"), deletion(2))) {
      crashEverywhere(conf -> store(conf).apply(update(1, "a"), "test"), List.of(next));
    }
  }

  @Test
  void recoversFromACrashWhileADeletedKeyReturns() throws Exception {
    crashEverywhere(conf -> store(conf).apply(deletion(1), "test"), List.of(update(2, "b")));
  }

  @Test
  void recoversFromACrashWithoutHistory() throws Exception {
    crashEverywhere(
        conf -> store(conf).apply(update(1, "x".repeat(1_048_000)), "test"),
        List.of(update(2, "y".repeat(1_048_000)), update(3, "b")),
        10);
  }

  @Test
  void recoversFromACrashWhileReplacingAnEditedFile() throws Exception {
    for (String text : List.of("hand", "{\"_version\":3,\"user\":\"hand\"}")) {
      for (Update next : List.of(update(2, "b"), deletion(2))) {
        crashEverywhere(
            conf -> {
              store(conf).apply(update(1, "a"), "test");
              given(conf, text);
            },
            List.of(next));
      }
    }
  }

  @Test
  void recoversFromACrashWhileReplacingAnUnknownFile() throws Exception {
    for (String text : List.of("hand", "{\"_version\":1,\"user\":\"hand\"}")) {
      for (Update next : List.of(update(2, "b"), deletion(2))) {
        crashEverywhere(conf -> given(conf, text), List.of(next));
      }
    }
  }

  @Test
  void recoversFromACrashWithABrokenRecord() throws Exception {
    crashEverywhere(
        conf -> {
          store(conf).apply(update(1, "a"), "test");
          Files.writeString(
              conf.resolve(".serf-handler/config/product1/security.record"), "broken");
        },
        List.of(update(2, "b")));
  }

  @Test
  void recoversFromACrashDuringABatch() throws Exception {
    crashEverywhere(
        conf -> store(conf).apply(update(1, "a"), "test"),
        List.of(
            update("product1", "a", 1, "a"),
            update("product2", "b", 1, "b"),
            update(2, "b"),
            update("product1", "c", 1, "c"),
            deletion(3),
            update(4, "d")));
  }
}
