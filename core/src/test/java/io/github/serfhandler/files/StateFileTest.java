package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.testing.RecordingLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
    assertThat(path).hasContent("second");
  }

  @Test
  void showsATextBeforeItIsOnTheDisk(@TempDir Path folder) throws IOException {
    RecordingLog log = new RecordingLog();
    FileStore store = new FileStore(Clock.systemUTC(), log::add);
    StateFile file = new StateFile(store, folder, "state.json", log);
    Path path = folder.resolve(".serf-handler/state.json");
    file.writeUnsynced("first");
    assertThat(path).hasContent("first");
    file.retry();
    file.writeUnsynced("second");
    assertThat(path).hasContent("second");
    Files.delete(path);
    file.retry();
    assertThat(path).hasContent("second");
    assertThat(log.take()).isEmpty();
  }
}
