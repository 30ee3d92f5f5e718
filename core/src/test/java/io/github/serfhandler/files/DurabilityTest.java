package io.github.serfhandler.files;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.Comparator;
import java.util.List;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Records file operations with Java Flight Recorder, because no read reveals a missing fsync. */
class DurabilityTest {
  private static final String WRITE = "jdk.FileWrite";
  private static final String SYNC = "jdk.FileForce";

  @TempDir Path folder;
  private final FileStore store = new FileStore(Clock.systemUTC(), warning -> {});

  /** In a group-writable directory, files are opened in a way that records no path. */
  @BeforeEach
  void createPrivateStateDirectory() throws IOException {
    Files.createDirectory(
        folder.resolve(StateFile.FOLDER),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
  }

  @Test
  void syncsTheContentOfANewFileAndThenItsDirectory() throws IOException {
    assertThat(operations(() -> store.write(folder.resolve("file"), new byte[] {1})))
        .containsExactly("write temporary", "sync temporary", "sync .");
  }

  @Test
  void syncsAnAppendedChangeBeforeItRecordsTheLengthOfTheJournal() throws IOException {
    JournaledFile file = new JournaledFile(store, folder, "state", System.getLogger("test"));
    String large = JsonArray.ofTexts(List.of("x".repeat(20_000))).compact();
    Runnable append =
        () -> assertThat(file.append(List.of(JsonValue.of(1)), large.length())).isTrue();
    file.write(large);
    append.run(); // The first change creates the journal.

    assertThat(operations(append))
        .containsExactly("write state.journal", "sync state.journal", "write state.length");
  }

  /** Returns the writes and syncs of a task in their order. */
  private List<String> operations(Runnable task) throws IOException {
    Path dump = folder.resolve("recording.jfr");
    try (Recording recording = new Recording()) {
      recording.enable(WRITE).withoutThreshold().withoutStackTrace();
      recording.enable(SYNC).withoutThreshold().withoutStackTrace();
      recording.start();
      task.run();
      recording.stop();
      recording.dump(dump);
    }
    String prefix = folder.toRealPath().toString();
    return RecordingFile.readAllEvents(dump).stream()
        .filter(event ->
            event.hasField("path") && String.valueOf(event.getString("path")).startsWith(prefix))
        .sorted(Comparator.comparing(RecordedEvent::getStartTime))
        .map(DurabilityTest::describe)
        .toList();
  }

  private static String describe(RecordedEvent event) {
    Path file = Path.of(event.getString("path"));
    String operation = event.getEventType().getName().equals(SYNC) ? "sync " : "write ";
    return operation + (TempFiles.isTemporary(file) ? "temporary" : file.getFileName());
  }
}
