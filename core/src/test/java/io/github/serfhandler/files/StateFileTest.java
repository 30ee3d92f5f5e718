package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.github.serfhandler.json.JsonObject;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.schedule.Reactions;
import io.github.serfhandler.testing.Damage;
import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StateFileTest {
  @Test
  void warnsOnceWhenItCannotWriteAndTriesAgain(@TempDir Path folder) throws IOException {
    Path path = Files.createDirectories(folder.resolve(".serf-handler/state.json"));
    RecordingLog log = new RecordingLog();
    FileStore store = new FileStore(Clock.systemUTC(), log::add);
    StateFile file = new StateFile(store, folder, "state.json", log);
    file.write("first");
    file.write("second");
    assertThat(log.take()).singleElement().asString().startsWith("WARNING cannot write " + path);
    Files.delete(path);
    file.retry();
    assertThat(path).hasContent(Checksum.add("second"));
  }

  @Test
  void showsATextBeforeItIsOnTheDisk(@TempDir Path folder) throws IOException {
    RecordingLog log = new RecordingLog();
    FileStore store = new FileStore(Clock.systemUTC(), log::add);
    StateFile file = new StateFile(store, folder, "state.json", log);
    Path path = folder.resolve(".serf-handler/state.json");
    file.writeUnsynced("first");
    assertThat(path).hasContent(Checksum.add("first"));
    file.retry();
    file.writeUnsynced("second");
    assertThat(path).hasContent(Checksum.add("second"));
    Files.delete(path);
    file.retry();
    assertThat(path).hasContent(Checksum.add("second"));
    assertThat(log.take()).isEmpty();
  }

  @Test
  void restoresADeletedStatusWithoutTheSafetyNet(@TempDir Path folder) throws IOException {
    StateFile file = open(folder, "status.json");
    Path path = Files.createDirectory(folder.resolve(StateFile.FOLDER)).resolve("status.json");
    Reactions tasks = new Reactions(() -> 0, () -> {});
    tasks.add("status", Duration.ZERO, () -> file.writeStatus(JsonObject.builder()));
    tasks.run();
    Files.delete(path);
    await()
        .pollInSameThread()
        .untilAsserted(() -> {
          tasks.run();
          assertThat(path).exists();
        });
  }

  private static StateFile open(Path folder, String name) {
    return new StateFile(
        new FileStore(Clock.systemUTC(), notice -> {}), folder, name, new RecordingLog());
  }

  @Test
  void aDamagedFileIsIntactOrReported(@TempDir Path folder) throws Exception {
    StateFile file = open(folder, "nodes.json");
    file.write("{\"port\": 8080}\n");
    Damage.assertIntactOrReported(folder, "nodes.json", () -> file.read("", JsonValue::compact));
  }

  @Test
  void keepsThreeCopiesOfAFile(@TempDir Path folder) {
    StateFile file = open(folder, "nodes.json");
    for (int i = 0; i < 5; i++) {
      file.write("[" + i);
      assertThat(file.read("", JsonValue::compact)).isEmpty();
    }
    assertThat(folder.resolve(".serf-handler/damaged").toFile().list()).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"checks.json, 1970, 0", "checks.json, 2200, 0", "nodes.json, 1970, 1"})
  void aMachineCrashExplainsOnlyAnEmptyFileThatWasNotSynced(
      String name, int year, int problems, @TempDir Path folder) throws IOException {
    Path path = Files.createDirectory(folder.resolve(StateFile.FOLDER)).resolve(name);
    Files.setLastModifiedTime(
        Files.createFile(path), FileTime.from(Instant.parse(year + "-01-01T00:00:00Z")));
    assertThat(open(folder, name).read("", JsonValue::compact)).isEmpty();
    assertThat(DamagedFiles.problems(folder)).hasSize(problems);
  }
}
